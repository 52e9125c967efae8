// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

var argoCDScenarios = []scenario{
	{argoCD, "buttons", buttons},
	{argoCD, "restart-of-deployment", restartOfDeployment},
	{argoCD, "hook", hook},
	{argoCD, "presync-as-step", preSyncAsStep},
	{argoCD, "last-wave", lastWave},
	{argoCD, "orphans", orphans},
	{argoCD.with(serverSide), "server-side-apply", update},
	{argoCD.with("spec: {syncPolicy: {syncOptions: [Replace=true]}}"), "replace", update},
	{argoCD, "other-deployments", otherDeployments},
	{argoCDDefaults, "other-deployments", otherDeployments},
	{argoCDDefaults, "adoption-and-update", adoptionAndUpdate},
}

const serverSide = `
metadata: {annotations: {argocd.argoproj.io/compare-options: ServerSideDiff=true}}
spec: {syncPolicy: {syncOptions: [ServerSideApply=true]}}`

// adoptionAndUpdate has the steps in which a tool with its defaults could harm a running application.
func adoptionAndUpdate(s *story) {
	adoption(s)
	first := s.release().Status.Active.Digest
	s.commit(v2)
	s.approveSlowly(v2)
	s.revert()
	s.serves("shop", v1)
	s.stable(first)
}

// tryButton presses a button of a Release or a Deployment, as the server of Argo CD does.
func (s *story) tryButton(kind, name, button string) error {
	version := map[string]string{"Release": v1alpha1.GroupVersion.String(), "Deployment": "apps/v1"}[kind]
	kubeconfig, err := s.kubeconfig(s.ctx, "argocd", "argocd-server")
	s.must(err)
	cmd := exec.CommandContext(s.ctx, filepath.Join(s.dir, "argocd"), "press", version, kind, s.namespace, name, button)
	cmd.Env = append(os.Environ(), kubeconfig)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("press %s of %s %s: %w: %s", button, kind, name, err, out)
	}
	s.note("pressed %s of %s %s", button, kind, name)
	return nil
}

func (s *story) press(button string) { s.must(s.tryButton("Release", "shop", button)) }

// buttons presses each button of a Release. Self-healing must undo none of them.
func buttons(s *story) {
	s.start(v1)
	if err := s.tryButton("Release", "shop", "rollback"); err == nil || !strings.Contains(err.Error(), "not offered") {
		s.fail("without a previous revision, the button rollback gives: %v", err)
	}
	s.restarts(func() { s.press("restart") })
	s.commit(v2)
	s.candidate()
	s.press("abort")
	s.stalled(v1alpha1.ReasonAborted)
	s.shows("Degraded")
	s.press("retry")
	digest := s.candidate() // a retry has a new digest
	s.press("pause")
	s.vote("alice", digest)
	s.vote("bob", digest)
	s.heals()
	s.await("the approved candidate is paused", func(r v1alpha1.ReleaseStatus) bool { return r.Phase == v1alpha1.PhasePaused && r.Approvals == "2/2" })
	s.shows("Suspended")
	s.allow(v2)
	s.press("resume")
	s.stable(digest)
	s.press("rollback")
	s.stalled(v1alpha1.ReasonRolledBack)
	s.serves("shop", v1)
	s.shows("Degraded")
}

// restartOfDeployment presses Argo CD's own button on the Deployment of the workloadRef.
func restartOfDeployment(s *story) {
	first := s.start(v1)
	s.restarts(func() { s.must(s.tryButton("Deployment", "shop", "restart")) })
	s.heals()
	s.stable(first)
	s.shows("Healthy")
}

// hook has a PostSync hook, so each sync waits for people. Terminating the sync lets a newer commit or a deletion pass.
func hook(s *story) {
	s.start(v1)
	terminate := func() {
		s.until("the sync waits for the Release", func() (bool, any) {
			sync := s.toolState().Status.OperationState
			return sync.Phase == "Running" && strings.Contains(sync.Message, "Release/shop"), sync
		})
		// This is what `argocd app terminate-op` makes the server write.
		s.patch(s.admin, s.syncer(), `{"status": {"operationState": {"phase": "Terminating"}}}`)
	}
	s.push(app{Image: "v2", Hook: true})
	s.candidate()
	s.push(app{Image: "v3", Hook: true})
	s.until("Argo CD has seen the newer commit", func() (bool, any) {
		sync := s.toolState().Status.Sync
		return sync.Revision == s.head, sync
	})
	if image := s.deployment("shop").Spec.Template.Spec.Containers[0].Image; !strings.HasSuffix(image, "v2") {
		s.fail("Argo CD applied %s while its sync waited, so docs/gitops.md is outdated", image)
	}
	terminate()
	digest, announce := s.candidate(), &batchv1.Job{ObjectMeta: s.named("announce")}
	if s.get(announce) {
		s.fail("the hook ran before the promotion")
	}
	s.approve(digest, v3)
	s.synced()
	if !s.get(announce) {
		s.fail("the hook did not run after the promotion")
	}
	s.push(app{Image: "v4", Hook: true})
	s.candidate()
	s.stopLoad()
	s.must(s.admin.Delete(s.ctx, s.syncer()))
	terminate()
	s.gone(s.syncer(), s.release())
}

// preSyncAsStep has a migration that Argo CD deletes when it has succeeded. It runs after the approval, and not for a revert.
func preSyncAsStep(s *story) {
	migrations := func(image string) (count int) {
		var pods corev1.PodList
		s.must(s.admin.List(s.ctx, &pods, client.InNamespace(s.namespace), client.MatchingLabels{"app": "migrate"}))
		for _, pod := range pods.Items {
			if strings.Contains(pod.Spec.Containers[0].Image, "demoapp:"+image) {
				count++
			}
		}
		return count
	}
	first := s.start(app{Image: "v1", Migration: true})
	s.commit(app{Image: "v2", Migration: true})
	digest := s.candidate()
	if others := s.release().Status.OtherWorkloads; migrations("v2") > 0 || len(others) > 0 {
		s.fail("the hook ran before the approval: %+v", others)
	}
	s.approve(digest, v2)
	if migrations("v2") != 1 {
		s.fail("the step has %d Pods, want 1", migrations("v2"))
	}
	s.revert()
	s.serves("shop", v1)
	s.stable(first)
}

// lastWave has the Release in the last of two sync waves. The sync then waits for nobody.
func lastWave(s *story) {
	first := s.start(app{Image: "v1", Setting: "red", Hashed: true, Waves: true})
	s.commit(app{Image: "v2", Setting: "blue", Hashed: true, Waves: true})
	s.candidate()
	s.revert()
	s.stable(first)
}

// orphans checks that the list of config/gitops ignores all objects of the operator, and no others.
func orphans(s *story) {
	s.start(app{Image: "v1", CronJob: true})
	s.commit(app{Image: "v2", CronJob: true})
	s.candidate()
	warns := func(want string) {
		s.until(fmt.Sprintf("the warning about orphans is %q", want), func() (bool, any) {
			s.resync()
			_, got := s.toolState().condition("OrphanedResourceWarning")
			return got == want, got
		})
	}
	patch, err := yaml.YAMLToJSON([]byte(s.read("config/gitops/argocd/orphans.yaml")))
	s.must(err)
	s.patch(s.admin, s.toolObject("AppProject", "", ""), string(patch))
	stray := &corev1.ConfigMap{ObjectMeta: s.named("stray")}
	s.must(s.admin.Create(s.ctx, stray))
	warns("Application has 1 orphaned resources")
	s.must(s.admin.Delete(s.ctx, stray))
	warns("")
}

// otherDeployments plays with and without our ConfigMap, because our health check replaces the built-in one for
// all Deployments of the cluster.
func otherDeployments(s *story) {
	s.startPlain(v1)
	s.shows("Healthy")
	for _, step := range []struct{ field, health string }{
		{"progressDeadlineSeconds: 600", "Progressing"}, {"progressDeadlineSeconds: 1", "Degraded"}, {"paused: true", "Suspended"},
	} {
		s.commit(app{Image: "missing", NoRelease: true, DeploymentField: step.field})
		s.shows(step.health)
	}
}
