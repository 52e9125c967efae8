// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gitops

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/framework"
)

// A Kustomization has no hooks. test/integration has the same steps for the Helm command.
var newHookScenarios = []scenario{
	{argoCD, "new-hooks", newHooks},
	{argoCD.with(serverSide), "new-hooks-server-side", newHooks},
	{helm, "new-hooks", newHooks},
}

// newHooks commits a version with a backup and a migration, and then does only what the denials say.
func newHooks(t *testing.T, s *shop) {
	first := s.start(t, v1)
	podsOf := func(app string) int { return len(s.allPods(t, client.MatchingLabels{"app": app})) }
	next := values{Image: "v2", NewHooks: true}
	s.push(t, next)

	for _, step := range []struct{ hook, field string }{{"backup", "immediateHooks"}, {"migrate", "prePromotionJobs"}} {
		message := s.awaitDenialOf(t, step.hook)
		image := s.deployment(t, "shop").Spec.Template.Spec.Containers[0].Image
		if podsOf(step.hook) > 0 || !strings.HasSuffix(image, "v1") {
			t.Fatalf("despite the denial, hook %s has %d Pods, and the Deployment has %s", step.hook, podsOf(step.hook), image)
		}
		if strings.Contains(message, "terminate a sync") {
			s.terminateSync(t)
		}
		command := regexp.MustCompile(`kubectl (patch release \S+ -n .* -p) '(.*/spec/` + step.field + `","value":(.*)}])'`).FindStringSubmatch(message)
		if command == nil {
			t.Fatalf("the denial has no command for %s:\n%s", step.field, message)
		}
		s.Kubectl(t, framework.Admin, append(strings.Fields(command[1]), command[2])...)
		next.ReleaseField = strings.TrimSpace(next.ReleaseField + "\n  " + step.field + ": " + command[3])
		s.push(t, next)
	}
	s.awaitSync(t)

	framework.Eventually(t, "the candidate is "+next.Image, func() error {
		if rel := s.Release(t); rel.Status.CandidateVersion != next.Image {
			return fmt.Errorf("got %s", framework.Describe(rel))
		}
		return nil
	})
	digest := s.awaitNewCandidate(t)
	if podsOf("backup") == 0 || podsOf("migrate") > 0 {
		t.Fatalf("before the approval, the backup has %d Pods, and the migration has %d", podsOf("backup"), podsOf("migrate"))
	}
	s.approveNow(t, digest, next)
	if podsOf("migrate") != 1 {
		t.Fatalf("the migration has %d Pods, want 1", podsOf("migrate"))
	}

	// The entries belong to the tool now, so it removes them with the commits.
	s.commit(t, v1)
	s.AwaitServing(t, "shop", v1.version())
	s.awaitStableAt(t, first)
	if spec := s.Release(t).Spec; len(spec.ImmediateHooks)+len(spec.PrePromotionJobs) > 0 {
		t.Errorf("the Release still has %v and %+v", spec.ImmediateHooks, spec.PrePromotionJobs)
	}
}

// awaitDenialOf returns the message in which the tool shows that the webhook has denied a hook.
func (s *shop) awaitDenialOf(t *testing.T, job string) (message string) {
	t.Helper()
	framework.EventuallyWithin(t, syncTimeout, "the tool shows the denial of "+job, func() error {
		state := s.toolState(t)
		_, released := state.condition("Released")
		message = state.Status.OperationState.Message + released
		if !strings.Contains(message, "You cannot run hook Job "+job) {
			return fmt.Errorf("its status is %+v", state.Status)
		}
		return nil
	})
	t.Log(message)
	return message
}

// terminateSync does what argocd app terminate-op does, and waits for the end of the sync.
func (s *shop) terminateSync(t *testing.T) {
	t.Helper()
	framework.Eventually(t, "the sync has ended", func() error {
		state := s.toolState(t)
		if state.Operation == nil {
			return nil
		}
		if state.Status.OperationState.Phase == "Running" {
			s.patch(t, s.syncer(t), `{"status": {"operationState": {"phase": "Terminating"}}}`)
		}
		return fmt.Errorf("the operation is %+v", state.Status.OperationState)
	})
}
