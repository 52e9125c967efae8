// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const namespacePolicy = "only-the-operator-writes.countersign.dev"

// labelStage has the namespaces labeled and plain. Its own namespace has no label either.
func labelStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Namespace = s.NewNamespaceWith(t, "{}")
	s.Allow(t, s.Namespace, "cluster-admin", harness.Email("dev"))
	for name, labels := range map[string]string{"labeled": harness.Governed, "plain": "{team: a}"} {
		s.Put(t, "admin", harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+name+", labels: "+labels+"}"))
	}
	s.Allow(t, "plain", "cluster-admin", harness.Email("dev"))
	return s
}

func labelRules() []rule {
	noApply := []string{"server-side apply"}
	return []rule{{
		policy: namespacePolicy, row: "sec/45",
		says: "You cannot remove the label admission.countersign.dev/governed ",
		refused: []harness.Attempt{
			{What: "removed", Who: "admin", On: "namespaces/labeled", Change: harness.Label(v1alpha2.GovernedLabel, "")},
			{What: "another value", Who: "admin", On: "namespaces/labeled", Change: harness.Label(v1alpha2.GovernedLabel, "false")},
			{What: "removed through the status", Who: "admin", On: "namespaces/labeled/status", Change: harness.Label(v1alpha2.GovernedLabel, ""), Not: noApply},
		},
		admitted: []harness.Attempt{
			{What: "removed by the operator", Who: "operator", On: "namespaces/labeled", Change: harness.Label(v1alpha2.GovernedLabel, ""),
				Not: []string{"update", "server-side apply"}},
			{What: "added by a tenant", Who: "dev", On: "namespaces/plain", Change: harness.Label(v1alpha2.GovernedLabel, "true")},
			{What: "another label", Who: "admin", On: "namespaces/labeled", Change: harness.Label("team", "b")},
			{What: "another label removed", Who: "dev", On: "namespaces/plain", Change: harness.Label("team", "")},
		},
	}, {
		policy: statusPolicy, row: "sec/703",
		says:     "The API server does not see the label ",
		refused:  []harness.Attempt{{What: "a ReleaseIndex before the label", Who: "operator", Create: harness.IndexText("shop", "shop"), Not: harness.CreateVerbs[1:]}},
		admitted: []harness.Attempt{{What: "another object", Who: "dev", Create: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: made}"}},
	}}
}

func TestNamespacePolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := labelStage(t)
	for _, r := range labelRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
	t.Run("sec/45 removed through the subresource finalize", func(t *testing.T) {
		o := s.Get(t, "namespaces/labeled")
		if _, err := s.Admin.Of(o).Update(framework.Context(), o, metav1.UpdateOptions{DryRun: harness.DryRun}, "finalize"); err != nil {
			t.Errorf("with the label: %v", err)
		}
		o.SetLabels(nil)
		_, err := s.Admin.Of(o).Update(framework.Context(), o, metav1.UpdateOptions{DryRun: harness.DryRun}, "finalize")
		framework.ExpectDenied(t, "without the label", err, namespacePolicy)
	})
	t.Run("no guard applies without the label", func(t *testing.T) {
		s.InstallObjects(t, harness.Documents(t, []byte("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default, namespace: "+s.Namespace+"}"))...)
		for _, text := range []string{
			harness.PodText("made", harness.OurLabels, ""), harness.WorkloadText("Deployment", "made", harness.OurLabels, harness.OurLabels), harness.JobText("made", testLabels, testLabels),
			configText("Secret", "made.countersign-copy", ""), byController("made", "shop", "shop"), serviceText("made", "active", "1", "blue"), trustedKeysText,
		} {
			s.Put(t, "dev", harness.Object(t, text))
		}
	})
}
