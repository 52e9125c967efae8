// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/records"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func migratesWith(version string) func(*unstructured.Unstructured) {
	return harness.Set("spec.template.spec.initContainers", []any{harness.FieldsOf{"name": "configure", "image": "countersign.local/demoapp:" + version}})
}

var mountsData = harness.Set("spec.template.spec.volumes", []any{harness.FieldsOf{"name": "data", "persistentVolumeClaim": harness.FieldsOf{"claimName": "data"}}})

// bindClaim creates the claim data, with a volume that the scheduler accepts.
func bindClaim(t *testing.T, s *harness.Shop, mode string) {
	t.Helper()
	s.Apply(t, framework.Admin, harness.Object(t, `{apiVersion: v1, kind: PersistentVolume, metadata: {name: `+s.Namespace+`}, spec: {
 capacity: {storage: 1Mi}, accessModes: [`+mode+`], hostPath: {path: /data}, claimRef: {namespace: `+s.Namespace+`, name: data}}}`))
	s.Apply(t, "dev", harness.Object(t, `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: `+s.Namespace+`},
 spec: {accessModes: [`+mode+`], storageClassName: "", volumeName: `+s.Namespace+`, resources: {requests: {storage: 1Mi}}}}`))
}

// wantsNeverScaled checks the generation, which Kubernetes increases with each change of the replicas. So it also finds Pods that have ended.
func wantsNeverScaled(t *testing.T, s *harness.Shop, color string) {
	t.Helper()
	for _, set := range s.List(t, "replicasets") {
		replicas, _, _ := unstructured.NestedInt64(set.Object, "spec", "replicas")
		if set.GetLabels()[v1alpha2.ColorLabel] == color && (replicas != 0 || set.GetGeneration() != 1) {
			t.Errorf("ReplicaSet %s has %d replicas in generation %d", set.GetName(), replicas, set.GetGeneration())
		}
	}
}

func TestAnInitContainerDoesNotRunBeforeTheApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	plugin := harness.NewPlugin(t, s)
	s.Promote(t, "v1")
	s.AwaitStable(t)

	s.Apply(t, "dev", s.ManifestInGit(t, "v2", migratesWith("v2")))
	digest := s.AwaitCandidate(t)
	out := plugin.Says(t, "alice", true, harness.Words("diff shop"), "through init container configure", "Its Pods and configuration, but no data")
	if strings.Contains(harness.Unwrap(out), "has already run") {
		t.Errorf("approvers read that its code has run:\n%s", out)
	}
	plugin.Says(t, "admin", true, harness.Words("doctor shop"), "set startBeforeApproval: true in spec")
	s.Reject(t, "bob", digest)
	s.AwaitPhase(t, v1alpha2.PhaseRejected)
	wantsNeverScaled(t, s, "green")

	t.Log("the team allows the early start, so the summary and the records say that its code has run")
	s.Apply(t, "dev", s.ManifestInGit(t, "v3", migratesWith("v3"), harness.Set("spec.startBeforeApproval", true)))
	digest = s.AwaitCandidate(t)
	plugin.Says(t, "alice", true, harness.Words("diff shop"), "Asks to start before the approval", "Its code has already run")
	s.Reject(t, "bob", digest)
	s.AwaitPhase(t, v1alpha2.PhaseRejected)
	s.Apply(t, "dev", s.ManifestInGit(t, "v4", migratesWith("v4")))
	s.PromoteCandidate(t, s.AwaitCandidate(t))

	for i, r := range s.AwaitRecorded(t, "Promote Veto Abandonment Veto Abandonment Promote")[1:5] {
		hasRun := i >= 2
		if r.Details.CodeHasRun != hasRun || strings.Contains(records.RowOf(r).Message, "had already run") != hasRun {
			t.Errorf("record %d is %+v, and the candidate has run: %t", i+1, r.Details, hasRun)
		}
	}
}

func TestAWritableClaimDelaysTheStart(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	bindClaim(t, s, "ReadWriteMany")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", mountsData))
	digest := s.AwaitCandidate(t)
	wantsNeverScaled(t, s, "blue")
	s.PromoteCandidate(t, digest)
}

func TestAnUnsafeWorkloadNeedsAStrategy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare  func(*testing.T, *harness.Shop)
		template func(*unstructured.Unstructured)
		says     string
	}{
		"a ReadWriteOnce volume": {
			func(t *testing.T, s *harness.Shop) { bindClaim(t, s, "ReadWriteOnce") }, mountsData, "mounts PersistentVolumeClaim data",
		},
		"a data store": {
			func(*testing.T, *harness.Shop) {}, harness.Set("spec.template.metadata.labels.component", "cache"), "looks like a data store",
		},
		"peers behind a listed Service": {
			func(t *testing.T, s *harness.Shop) {
				_, err := s.TryKubectl(t, "dev", "patch", "service", "shop", "-n", s.Namespace, "-p", `{"spec":{"publishNotReadyAddresses":true}}`)
				framework.Must(t, err)
			}, harness.All(), "finds its peers through Service shop",
		},
		"peers behind another Service": {
			func(t *testing.T, s *harness.Shop) {
				s.Apply(t, "dev", harness.Object(t, `{apiVersion: v1, kind: Service, metadata: {name: ring, namespace: `+s.Namespace+`},
 spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {ring: member}}}`))
			}, harness.Set("spec.template.metadata.labels.ring", "member"), "finds its peers through Service ring",
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenShop(t)
			c.prepare(t, s)
			s.Apply(t, "dev", s.ManifestInGit(t, "v1", c.template))
			blocker := s.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonStrategyRequired).Status.Blockers[0]
			if !strings.Contains(blocker.WaitingFor, c.says) || !strings.Contains(blocker.Advice, "Set strategy: InPlace in spec ") {
				t.Errorf("the blocker is %+v", blocker)
			}
			harness.NewPlugin(t, s).Says(t, "admin", true, harness.Words("doctor shop"), "Release shop: workload shop needs a strategy", c.says)
			wantsNeverScaled(t, s, "blue")

			s.Apply(t, "dev", s.ManifestInGit(t, "v1", c.template, harness.Set("spec.strategy", "InPlace")))
			s.PromoteCandidate(t, s.AwaitCandidate(t))
			s.AwaitStable(t)
			if got := s.ServiceNamed(t, harness.ShopName).Spec.Selector[v1alpha2.InPlaceLabel]; got != harness.ShopName {
				t.Errorf("the Service selects the in-place workload %q", got)
			}
		})
	}
}
