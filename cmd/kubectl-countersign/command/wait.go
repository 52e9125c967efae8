// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/text/wording"
)

// wait has an exit code for each of these errors, so that a pipeline can tell them apart.
var (
	errTimeout = errors.New("the time is up")
	errVetoed  = errors.New("the candidate is vetoed")
	errStalled = errors.New("the Release is stalled")
)

// ExitCode returns the exit code for the error of a command: 2 for a timeout of wait, 3 for a veto, 4 for a Release that is
// stalled for another reason, and otherwise 1.
func ExitCode(err error) int {
	switch {
	case errors.Is(err, errTimeout):
		return 2
	case errors.Is(err, errVetoed):
		return 3
	case errors.Is(err, errStalled):
		return 4
	}
	return 1
}

// waitCommand waits where Helm and kubectl cannot. Helm 3 waits for no Release, and no Helm waits for a paused
// Deployment. kubectl wait does not know whether the status describes the newest template of a Deployment.
func (p *plugin) waitCommand() *cobra.Command {
	var state string
	var timeout time.Duration
	run := func(ctx context.Context, releases []chosenRelease) error {
		if state != "tested" && state != "released" && state != "stable" {
			return fmt.Errorf("unknown state %q: use tested, released or stable", state)
		}
		if err := p.waitForState(ctx, releases, state, timeout); err != nil {
			return err
		}
		for _, chosen := range releases {
			p.reportReachedState(ctx, chosen, state)
		}
		return nil
	}
	cmd := p.newSelectionCommand("wait", "Wait until the newest revision is tested, released or stable", run)
	cmd.Long = cmd.Short + ".\n\n" +
		"The exit code is 2 after the timeout, 3 after a veto, and 4 if the Release cannot continue for another reason."
	cmd.Flags().StringVar(&state, "for", "released",
		"State to wait for: tested (it only awaits approval), released (it has the traffic) or stable (its observation has ended)")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "Timeout, such as 10m. By default, there is none")
	return cmd
}

// waitForState polls Releases until all are in a state, and prints each new reason to wait. A timeout of 0 means no limit.
func (p *plugin) waitForState(ctx context.Context, releases []chosenRelease, state string, timeout time.Duration) error {
	// The requests use ctx, so the timeout interrupts none of them, and the error can say what the Releases wait for.
	pollCtx := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		pollCtx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	configIsSeenAt := time.Now().Add(configDelay)
	var waiting []string // has a sentence for each Release that is not in the state
	err := wait.PollUntilContextCancel(pollCtx, time.Second, true, func(context.Context) (bool, error) {
		printed := waiting
		waiting = nil
		for _, chosen := range releases {
			reason, err := reasonToWait(ctx, chosen.session, chosen.name, state, configIsSeenAt)
			if err != nil {
				return false, chosen.explain(err)
			}
			if reason == "" {
				continue
			}
			sentence := fmt.Sprintf("Release %s waits for %s", chosen.label(), reason)
			waiting = append(waiting, sentence)
			if !slices.Contains(printed, sentence) {
				p.printLine("%s", sentence)
			}
		}
		return len(waiting) == 0, nil
	})
	if errors.Is(err, context.DeadlineExceeded) && pollCtx.Err() != nil {
		return fmt.Errorf("%w, and the newest revision is not %s yet\n%s", errTimeout, state, strings.Join(waiting, "\n"))
	}
	return err
}

// reportReachedState prints the warnings of a Release, and the state that it has reached.
func (p *plugin) reportReachedState(ctx context.Context, chosen chosenRelease, state string) {
	if rel, err := chosen.session.Release(ctx, chosen.name); err == nil {
		for _, warning := range rel.Status.Warnings {
			p.printLine("Warning: %s", wording.OneLine(warning))
		}
		if state == "tested" && (&view.World{Release: *rel}).Unstarted() {
			state = "ready for approval. It is not tested, because it starts after the approval"
		}
	}
	p.printLine("The newest revision of Release %s is %s.", chosen.label(), state)
}

// configDelay is how long wait lets the operator notice a changed ConfigMap or Secret. These have no generation, and a pipeline may
// not read Secrets. So nothing shows whether the status describes their newest data.
const configDelay = 5 * time.Second

func usesConfig(st *v1alpha2.ReleaseStatus) bool {
	return (st.Active != nil && len(st.Active.Config) > 0) || (st.Candidate != nil && len(st.Candidate.Config) > 0)
}

// reasonToWait says what a Release waits for. The result is empty if the Release is in the state, or in a later state.
// It fails if people have to fix something.
func reasonToWait(ctx context.Context, s *session.Session, name, state string, configIsSeenAt time.Time) (string, error) {
	rel, err := s.Release(ctx, name)
	if err != nil {
		return "", err
	}
	st := &rel.Status

	// The status has the sum of the generations of the referenced Deployments and CronJobs.
	var generations int64
	for _, ref := range rel.References() {
		var o client.Object = &appsv1.Deployment{}
		if ref.Kind == v1alpha2.CronJobKind {
			o = &batchv1.CronJob{}
		}
		if err := s.Client.Get(ctx, s.Key(ref.Source), o); client.IgnoreNotFound(err) != nil { // the status names a missing one
			return "", s.Explain(err, "get", ref.Resource())
		}
		generations += o.GetGeneration()
	}
	isOutdated := st.ObservedGeneration != rel.Generation || st.WorkloadObservedGeneration != generations
	if isOutdated || (usesConfig(st) && time.Now().Before(configIsSeenAt)) {
		return "the operator to see the newest change", nil
	}

	if st.Previous != nil && rel.HasPendingRollback() {
		return "the operator to finish the requested rollback", nil
	}
	if c := meta.FindStatusCondition(st.Conditions, v1alpha2.ConditionStalled); c != nil {
		outcome := errStalled
		if c.Reason == v1alpha2.ReasonRejected {
			outcome = errVetoed
		}
		return "", fmt.Errorf("%w (%s): %s\nDetails: %s",
			outcome, c.Reason, wording.OneLine(c.Message), wording.PluginCommand(rel, "status"))
	}
	if hasReachedState(st, state) {
		return "", nil
	}
	return wording.OneLine(cmp.Or(st.WaitingFor, "the operator")), nil
}

// hasReachedState reports whether the newest revision is in a state, or in a later state.
func hasReachedState(st *v1alpha2.ReleaseStatus, state string) bool {
	released := meta.IsStatusConditionTrue(st.Conditions, v1alpha2.ConditionReleased) &&
		meta.IsStatusConditionTrue(st.Conditions, v1alpha2.ConditionReady)
	switch state {
	case "tested":
		return released || st.Phase == v1alpha2.PhaseAwaitingApproval
	case "stable":
		return released && st.Phase == v1alpha2.PhaseStable
	}
	return released
}
