// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// step describes a pre-promotion Job that runs the demo application.
type step struct {
	args                               string
	timeoutSeconds, gracePeriodSeconds int
}

var successfulStep = step{args: "[migrate]", timeoutSeconds: 300, gracePeriodSeconds: 1}

func withStep(s step) framework.ReleaseOption {
	return framework.WithSpec(fmt.Sprintf(`
prePromotionJobs:
- name: migrate
  job:
    timeoutSeconds: %d
    template:
      metadata: {labels: {mesh: enabled}}
      spec:
        terminationGracePeriodSeconds: %d
        containers:
        - name: step
          image: countersign.local/demoapp:v1
          imagePullPolicy: Never
          args: %s
          env: [{name: DRAIN_SECONDS, value: "600"}]`, s.timeoutSeconds, s.gracePeriodSeconds, s.args))
}

func TestStepCompletesDespiteSidecar(t *testing.T) {
	t.Parallel()
	app := newApp(t, framework.AppOptions{})
	injectSidecars(t, app)
	release := app.Promote(t, "v1", withStep(successfulStep))
	expectSwitch(t, release, 1, v1alpha2.SwitchPromote)
}

func TestStepTimeoutHaltsCandidate(t *testing.T) {
	t.Parallel()
	app := newApp(t, framework.AppOptions{})
	app.Promote(t, "v1", withStep(successfulStep))

	// Without arguments, the container serves until the kubelet kills it.
	deployAndApprove(t, app, "v2", withStep(step{args: "[]", timeoutSeconds: 15, gracePeriodSeconds: 1}))
	expectHalt(t, app, v1alpha2.ReasonJobFailed, "did not finish within job.timeoutSeconds", "kubectl logs")
}

// TestDeletedStepRunsAgain deletes the Pod of a step that exits with code 0 on SIGTERM, which must not count as success.
func TestDeletedStepRunsAgain(t *testing.T) {
	t.Parallel()
	app := newApp(t, framework.AppOptions{})
	deployAndApprove(t, app, "v1", withStep(step{args: "[work]", timeoutSeconds: 600, gracePeriodSeconds: 20}))

	admin := app.Client(t, framework.Admin)
	var pods corev1.PodList
	framework.Eventually(t, "the step has started", func() error {
		framework.Must(t, admin.List(t.Context(), &pods, client.InNamespace(app.Namespace), client.HasLabels{v1alpha2.PrePromotionJobLabel}))
		if len(pods.Items) != 1 || pods.Items[0].Status.Phase != corev1.PodRunning {
			return errors.New("it does not have exactly one running Pod")
		}
		return nil
	})
	framework.Must(t, admin.Delete(t.Context(), &pods.Items[0]))

	release := app.Await(t, "the step has completed or runs again", func(r *v1alpha2.Release) bool {
		status := r.Status.PrePromotionJobs[0]
		runsAgain := status.Job.Run == 2 && status.State == v1alpha2.JobRunning
		return status.CompletionTime != nil || runsAgain
	})
	if status := release.Status.PrePromotionJobs[0]; status.State != v1alpha2.JobRunning {
		t.Errorf("the step is %+v, want it to run again", status)
	}
	if approvals := release.Status.Approvals; approvals != "2/2" {
		t.Errorf("the approvals are %s, want 2/2", approvals)
	}
}
