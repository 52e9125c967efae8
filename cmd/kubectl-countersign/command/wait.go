// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// waitCommand waits where Helm and kubectl cannot. Helm 3 waits for no Release, and no Helm waits for a paused
// Deployment. kubectl wait does not know whether the status describes the newest template of a Deployment.
func (p *plugin) waitCommand() *cobra.Command {
	var state string
	var timeout time.Duration
	run := func(ctx context.Context, s *session.Session, name string) error {
		if state != "tested" && state != "released" && state != "stable" {
			return fmt.Errorf("unknown state %q: use tested, released or stable", state)
		}
		if err := p.waitForState(ctx, s, name, state, timeout); err != nil {
			return err
		}
		p.reportReachedState(ctx, s, name, state)
		return nil
	}
	cmd := p.newReleaseCommand("wait", "Wait until the newest revision is tested, released or stable", run)
	cmd.Flags().StringVar(&state, "for", "released",
		"State to wait for: tested (it only waits for people), released (it has the traffic) or stable (its observation has ended)")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "Fail after this time. By default, wait without a limit")
	return cmd
}

// waitForState polls a Release until it is in a state, and prints each new reason to wait. A timeout of 0 means no limit.
func (p *plugin) waitForState(ctx context.Context, s *session.Session, name, state string, timeout time.Duration) error {
	// The requests use ctx, so the timeout interrupts none of them, and the error can say what the Release waits for.
	pollCtx := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		pollCtx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	lastReason := ""
	err := wait.PollUntilContextCancel(pollCtx, time.Second, true, func(context.Context) (bool, error) {
		reason, err := reasonToWait(ctx, s, name, state)
		if reason != "" && reason != lastReason {
			p.printLine("Waiting for %s", reason)
		}
		lastReason = reason
		return reason == "", err
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the newest revision is not %s yet\nRelease %s waits for %s", state, name, lastReason)
	}
	return err
}

// reportReachedState prints the warnings of a Release, and the state that it has reached.
func (p *plugin) reportReachedState(ctx context.Context, s *session.Session, name, state string) {
	if rel, err := s.Release(ctx, name); err == nil {
		for _, warning := range rel.Status.Warnings {
			p.printLine("Warning: %s", approval.OneLine(warning))
		}
		if state == "tested" && (&view.World{Release: *rel}).Unstarted() {
			state = "ready for votes. It is not tested, because it starts after the approval"
		}
	}
	p.printLine("The newest revision of Release %s is %s.", name, state)
}

// reasonToWait says what a Release waits for. The result is empty if the Release is in the state, or in a later state.
// It fails if people have to fix something.
func reasonToWait(ctx context.Context, s *session.Session, name, state string) (string, error) {
	rel, err := s.Release(ctx, name)
	if err != nil {
		return "", err
	}
	st := &rel.Status

	// The status has the sum of the generations of the referenced Deployments and CronJobs.
	var generations int64
	for _, ref := range rel.Spec.References() {
		var o client.Object = &appsv1.Deployment{}
		if ref.Kind == v1alpha1.CronJobKind {
			o = &batchv1.CronJob{}
		}
		if err := s.Client.Get(ctx, s.Key(ref.Name), o); client.IgnoreNotFound(err) != nil { // the status names a missing one
			return "", s.Explain(err, "get", ref.Resource())
		}
		generations += o.GetGeneration()
	}
	if st.ObservedGeneration != rel.Generation || st.WorkloadObservedGeneration != generations {
		return "the operator to see the newest change", nil
	}

	if st.Active != nil && st.Previous != nil && rel.Annotations[v1alpha1.RollbackAnnotation] == st.Active.RollbackRequest() {
		return "the operator to finish the requested rollback", nil
	}
	if c := meta.FindStatusCondition(st.Conditions, v1alpha1.ConditionStalled); c != nil {
		return "", fmt.Errorf("the Release is stalled (%s): %s\nDetails: %s",
			c.Reason, approval.OneLine(c.Message), view.CommandLine(rel, "status"))
	}
	if hasReachedState(st, state) {
		return "", nil
	}
	return approval.OneLine(cmp.Or(st.WaitingFor, "the operator")), nil
}

// hasReachedState reports whether the newest revision is in a state, or in a later state.
func hasReachedState(st *v1alpha1.ReleaseStatus, state string) bool {
	released := meta.IsStatusConditionTrue(st.Conditions, v1alpha1.ConditionReleased) &&
		meta.IsStatusConditionTrue(st.Conditions, v1alpha1.ConditionReady)
	switch state {
	case "tested":
		return released || st.Phase == v1alpha1.PhaseAwaitingApproval
	case "stable":
		return released && st.Phase == v1alpha1.PhaseStable
	}
	return released
}
