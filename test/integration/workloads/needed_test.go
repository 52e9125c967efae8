// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestAdoptedPodsKeepTheirAccountBeforeAnyApproval(t *testing.T) {
	t.Parallel()
	for tool, c := range map[string]struct{ owner, mark string }{
		"Helm":    {"annotate serviceaccount old meta.helm.sh/release-name=shop", "helm.sh/resource-policy: keep"},
		"Argo CD": {"annotate serviceaccount old argocd.argoproj.io/tracking-id=shop:/ServiceAccount:shop/old", "sync-options: Prune=false"},
		"Flux":    {"label serviceaccount old kustomize.toolkit.fluxcd.io/name=shop", "kustomize.toolkit.fluxcd.io/prune: disabled"},
	} {
		t.Run(tool, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenAuthorsShop(t, "deployments,services,serviceaccounts")
			await := func(what, command string, holds func(out string) bool) {
				t.Helper()
				framework.Eventually(t, what, func() error {
					out, err := s.Shell(t, "admin", command)
					if !holds(out) {
						return fmt.Errorf("got %s", out)
					}
					return err
				})
			}
			const get = "kubectl get serviceaccount old -o yaml"
			isMarked := func(out string) bool { return strings.Contains(out, c.mark) && !strings.Contains(out, "finalizers") }
			s.Says(t, "admin", "kubectl create serviceaccount old && kubectl create serviceaccount new && kubectl "+c.owner, true)
			s.Adopt(t, harness.FieldsOf{"serviceAccountName": "old"})
			await("the account has its mark", get, isMarked)

			number := s.Release(t).Status.RevisionNumber
			s.Apply(t, "tenant", s.Deployment(t, "shop", "v2", harness.Set("spec.template.spec.serviceAccountName", "new")))
			s.AwaitCandidateAfter(t, number)
			s.PromoteCandidate(t, s.AwaitTested(t))
			s.AwaitStable(t)
			await("the rollback target keeps it", get, isMarked)

			s.Says(t, "admin", "kubectl delete release shop", true)
			await("the mark ends with the Release", get, func(out string) bool { return !strings.Contains(out, c.mark) })
			if tool == "Flux" {
				await("an event names the account", "kubectl get events --field-selector reason=RiskDetected", func(out string) bool {
					return strings.Contains(out, "kubectl delete serviceaccount old")
				})
			}
		})
	}
}
