// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

// A developer gives a paused Deployment and its ReplicaSet a variable that no Pod has.
func TestThePodsSayWhatRunsAtAnAdoption(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRunningChart(t)
	s.AwaitKubectlSays(t, "create secret generic payments-admin --from-literal=KEY=made-up", "created")
	s.AwaitKubectlSays(t, "rollout pause deployment/shop", "paused")
	s.AwaitKubectlSays(t, "set env deployments,replicasets --all --from=secret/payments-admin", "replicaset")
	s.Arrive(t)
	s.AwaitTested(t)
	harness.NewPlugin(t, s.Shop).Says(t, "alice", true, harness.Words("diff shop"), "Can read a new Secret: payments-admin", "KEY (valueFrom")
}

func TestApproversSeeChangedRulesOfTheChart(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	create := func(text string) *unstructured.Unstructured {
		o := harness.Object(t, text)
		o.SetNamespace(s.Namespace)
		s.InstallObjects(t, o)
		return o
	}
	const role = "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: %s, labels: {version: %s}}, " +
		"rules: [{apiGroups: [''], verbs: [get], resources: [%s]}]}"
	create(fmt.Sprintf(ingressText, "shop"))
	create(fmt.Sprintf(role, "reader", "v1", "pods"))
	create(fmt.Sprintf(role, "labeled", "v1", "pods"))
	policy := create("{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	s.Await(t, "the operator has read the rules", func(r *v1alpha2.Release) bool { return len(r.Status.UnmanagedWorkloads) > 0 })
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)

	create(fmt.Sprintf(ingressText, "shop-preview"))
	create(fmt.Sprintf(role, "reader", "v2", "secrets"))
	create(fmt.Sprintf(role, "labeled", "v2", "pods"))
	s.Delete(t, policy)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	s.AwaitTested(t)
	s.Await(t, "the operator has read them again", func(r *v1alpha2.Release) bool {
		return strings.Contains(fmt.Sprint(r.Status.UnmanagedWorkloads), "Removed")
	})

	plugin := harness.NewPlugin(t, s)
	out := plugin.Says(t, "alice", true, harness.Words("diff shop"), "! Ingress shop has changed", "! Role reader has changed", "! NetworkPolicy deny was deleted",
		"spec.defaultBackend.service.name")
	if strings.Contains(out, "labeled") || strings.Contains(out, "could not check") {
		t.Errorf("the summary has a false warning:\n%s", out)
	}
	plugin.Says(t, "admin", true, harness.Words("doctor"), "Ingress shop reaches unapproved versions through shop-preview")
}

const ingressText = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}, " +
	"spec: {defaultBackend: {service: {name: %s, port: {number: 80}}}}}"
