// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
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
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
)

// wait has an exit code for each of these errors, so that a pipeline can tell them apart.
var (
	errTimeout = errors.New("the time is up")
	errVetoed  = errors.New("the candidate is vetoed")
	errStalled = errors.New("the Release is stalled")
	// errSuperseded shares its exit code with errStalled.
	errSuperseded = errors.New("a newer change has superseded it")
)

// ExitCode returns the exit code for the error of a command: 2 for a timeout of wait, 3 for a veto, 4 for a revision that cannot
// continue for another reason, and otherwise 1.
func ExitCode(err error) int {
	switch {
	case errors.Is(err, errTimeout):
		return 2
	case errors.Is(err, errVetoed):
		return 3
	case errors.Is(err, errStalled), errors.Is(err, errSuperseded):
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
		var revisions []*followedRevision
		for _, chosen := range releases {
			revisions = append(revisions, &followedRevision{chosenRelease: chosen})
		}
		if err := p.waitForState(ctx, revisions, state, timeout); err != nil {
			return err
		}
		for _, followed := range revisions {
			p.reportReachedState(followed, state)
		}
		return nil
	}
	cmd := p.newSelectionCommand("wait", "Wait until the newest revision is tested, released or stable", run)
	cmd.Long = cmd.Short + ".\n\n" +
		"It follows the revision that is the newest when the command begins.\n" +
		"The exit code is 2 after the timeout, 3 after a veto, and 4 if the revision has failed or is superseded."
	cmd.Flags().StringVar(&state, "for", "released",
		"State to wait for: tested (it only awaits approval), released (it has the traffic) or stable (its observation has ended)")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "Timeout, such as 10m. By default, there is none")
	return cmd
}

// waitForState polls Releases until all revisions are in a state, and prints each new reason to wait. A timeout of 0 means no limit.
func (p *plugin) waitForState(ctx context.Context, revisions []*followedRevision, state string, timeout time.Duration) error {
	// The requests use ctx, so the timeout interrupts none of them, and the error can say what the Releases wait for.
	pollCtx := ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		pollCtx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	began := time.Now()
	var waiting []string // has a sentence for each Release that is not in the state
	err := wait.PollUntilContextCancel(pollCtx, time.Second, true, func(context.Context) (bool, error) {
		printed := waiting
		waiting = nil
		reasons, err := parallel.Map(session.ReleasesAtOnce, revisions, func(followed *followedRevision) (string, error) {
			reason, err := followed.reasonToWait(ctx, state, began)
			return reason, followed.explain(err)
		})
		for i, reason := range reasons {
			if reason == "" {
				continue
			}
			sentence := fmt.Sprintf("Release %s waits for %s", revisions[i].label(), reason)
			waiting = append(waiting, sentence)
			if !slices.Contains(printed, sentence) {
				p.printLine("%s", sentence)
			}
		}
		return len(waiting) == 0, err
	})
	if errors.Is(err, context.DeadlineExceeded) && pollCtx.Err() != nil {
		return fmt.Errorf("%w, and the newest revision is not %s yet\n%s", errTimeout, state, strings.Join(waiting, "\n"))
	}
	return err
}

// reportReachedState prints the warnings of a Release, and the state that its revision has reached.
func (p *plugin) reportReachedState(followed *followedRevision, state string) {
	rel := followed.release
	for _, warning := range rel.Status.Warnings {
		p.printLine("Warning: %s", wording.OneLine(warning))
	}
	switch review := rel.Status.Review; {
	case state != "tested":
	case review != nil && len(review.NotRun) > 0:
		state = "ready for approval. It is not tested. " + summary.DescribeNotRun(review.NotRun)
	case (&view.World{Release: *rel}).Unstarted():
		state = "ready for approval. It is not tested, because it starts after the approval"
	}
	p.printLine("Revision %s of Release %s is %s.", followed.describe(), followed.label(), state)
}

// ConfigMaps and Secrets have no generation, so the status does not show whether it describes their newest data.
const (
	// configDelay is how long wait always lets the operator notice a change, because a pipeline may not be allowed to read them.
	configDelay = 5 * time.Second
	// maxConfigDelay is how long it does so if an object differs from its snapshot. That can last, for example after helm rollback.
	maxConfigDelay = time.Minute
)

// mayLackConfig reports whether the status may not have the ConfigMaps and Secrets of the apply that has ended at a time.
func (f *followedRevision) mayLackConfig(ctx context.Context, st *v1alpha2.ReleaseStatus, endOfApply time.Time) bool {
	usesConfig := (st.Active != nil && len(st.Active.Config) > 0) || (st.Candidate != nil && len(st.Candidate.Config) > 0)
	stalled := meta.FindStatusCondition(st.Conditions, v1alpha2.ConditionStalled)
	missesObject := stalled != nil && stalled.Reason == v1alpha2.ReasonObjectMissing // the last write of the apply may have created it
	switch waited := time.Since(endOfApply); {
	case f.hash != "" || waited >= maxConfigDelay:
		return false
	case waited < configDelay:
		return usesConfig || missesObject
	case !usesConfig:
		return false
	case st.Candidate != nil:
		return f.session.ConfigDiffers(ctx, st.Candidate.Config)
	}
	return meta.IsStatusConditionTrue(st.Conditions, v1alpha2.ConditionReleased) && f.session.ConfigDiffers(ctx, st.Active.Config)
}

// followedRevision is the revision that was the newest of a Release when wait began.
type followedRevision struct {
	chosenRelease
	// release is the Release as it was last read.
	release *v1alpha2.Release
	// content identifies the spec and the templates at that time. The status can be late, and must not stand for a later apply.
	content string
	// hash, number and version are set once the status has the revision.
	hash    string
	number  int64
	version string
	// settleTime is until when the operator expects more writes of the same apply. It can be zero.
	settleTime time.Time
	// unsealed is the candidate for as long as it has no digest, and otherwise nil.
	unsealed *v1alpha2.CandidateStatus
}

// describe returns, for example, "5 (v2)".
func (f *followedRevision) describe() string {
	if f.version == "" {
		return strconv.FormatInt(f.number, 10)
	}
	return fmt.Sprintf("%d (%s)", f.number, f.version)
}

// readContent identifies what users have written into a Release and its sources. generations is the sum of the sources' generations.
func readContent(ctx context.Context, s *session.Session, rel *v1alpha2.Release) (content string, generations int64, err error) {
	sources, err := parallel.Map(session.ObjectsAtOnce, rel.References(), func(ref v1alpha2.WorkloadSpec) (source client.Object, _ error) {
		switch ref.Kind {
		case v1alpha2.CronJobKind:
			source = &batchv1.CronJob{}
		case v1alpha2.StatefulSetKind:
			source = &appsv1.StatefulSet{}
		default:
			source = &appsv1.Deployment{}
		}
		err := client.IgnoreNotFound(s.Client.Get(ctx, s.Key(ref.Source), source)) // the status names a missing one
		return source, s.Explain(err, "get", ref.Resource())
	})
	if err != nil {
		return "", 0, err
	}
	content, _ = digest.SpecHash(rel.Spec) // the status says why something has no hash
	for _, source := range sources {
		hash, _ := digest.SourceHash(resolved.ContentOf(source))
		content += " " + hash
		generations += source.GetGeneration()
	}
	return content, generations, nil
}

// reasonToWait says what the revision waits for. The result is empty if it is in the state, or in a later state. It fails if the revision
// will not get there without people.
func (f *followedRevision) reasonToWait(ctx context.Context, state string, began time.Time) (string, error) {
	rel, err := f.session.Release(ctx, f.name)
	if err != nil {
		return "", err
	}
	f.release = rel
	content, generations, err := readContent(ctx, f.session, rel)
	if err != nil {
		return "", err
	}
	f.content = cmp.Or(f.content, content)

	st := &rel.Status
	isOutdated := st.ObservedGeneration != rel.Generation || st.WorkloadObservedGeneration != generations
	switch {
	case f.hash == "" && content != f.content:
		return "", fmt.Errorf("the change that this command waited for will not be released, because %w", errSuperseded)
	case isOutdated || f.mayLackConfig(ctx, st, began):
		return "the operator to see the newest change", nil
	case st.Switch.IsPatchingServices() && !meta.IsStatusConditionTrue(st.Conditions, v1alpha2.ConditionStalled):
		// The operator selects no candidate meanwhile.
		return wording.OneLine(cmp.Or(st.WaitingFor, "the switch")), nil
	case f.followNewest(st, content):
		return reasonOfNewest(rel, state)
	}
	return f.reasonOfEarlier(rel, state)
}

// followNewest reports whether the revision is still the newest, and notes its present name. A retry gives it another number. A hook or a
// ConfigMap that arrives late in the same apply gives it another hash, and on a slow cluster also another number.
func (f *followedRevision) followNewest(st *v1alpha2.ReleaseStatus, content string) bool {
	var newest v1alpha2.RevisionStatus
	var settleTime time.Time
	var isRestOfApply bool
	switch candidate := st.Candidate; {
	case candidate != nil:
		newest.RevisionHash = candidate.RevisionHash
		newest.RevisionNumber = candidate.RevisionNumber
		newest.Version = candidate.Version
		settleTime = apply.CandidateSettlesAt(candidate, st.Active, st.Previous)
		hasOnlyOtherHooks := f.unsealed != nil && slices.Equal(f.unsealed.Config, candidate.Config) // The operator can store them late.
		isRestOfApply = hasOnlyOtherHooks || candidate.StartTime.Time.Before(f.settleTime)
	case meta.IsStatusConditionTrue(st.Conditions, v1alpha2.ConditionReleased):
		newest = st.Active.RevisionStatus
	default: // The newest change is no revision yet, for example because its spec is invalid.
		return content == f.content
	}

	isSameApply := (newest.RevisionNumber == f.number || isRestOfApply) && content == f.content
	if f.hash != "" && newest.RevisionHash != f.hash && !isSameApply {
		return false
	}
	f.hash = newest.RevisionHash
	f.number = newest.RevisionNumber
	f.version = newest.Version
	f.settleTime = settleTime
	f.unsealed = nil
	if st.Candidate != nil && st.Candidate.Digest == "" {
		f.unsealed = st.Candidate
	}
	return true
}

// reasonOfEarlier is reasonToWait after a newer change. The conditions are about that change, so only the revision's own entry counts.
func (f *followedRevision) reasonOfEarlier(rel *v1alpha2.Release, state string) (string, error) {
	details := "\nDetails: " + wording.PluginCommand(rel, "status")
	active := rel.Status.Active
	switch {
	case rel.Status.RolledBack != nil && rel.Status.RolledBack.RevisionHash == f.hash:
		return "", fmt.Errorf("revision %s was rolled back, and %w%s", f.describe(), errSuperseded, details)
	case active == nil || active.RevisionHash != f.hash:
		return "", fmt.Errorf("revision %s is not %s, because %w%s", f.describe(), state, errSuperseded, details)
	case active.Failed != "":
		return "", fmt.Errorf("revision %s has failed, and %w%s", f.describe(), errSuperseded, details)
	case state == "stable" && active.CompletionTime == nil:
		return "the end of the observation of revision " + f.describe(), nil
	}
	return "", nil
}

// reasonOfNewest is reasonToWait for the newest revision.
func reasonOfNewest(rel *v1alpha2.Release, state string) (string, error) {
	st := &rel.Status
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
	reason := cmp.Or(st.WaitingFor, "the operator")
	// These Pods may never get ready, and the pipeline's log is all that their author reads.
	if len(st.Blockers) > 0 && st.Blockers[0].Reason == v1alpha2.BlockerPods && st.Blockers[0].Advice != "" {
		reason += ". " + st.Blockers[0].Advice
	}
	return wording.OneLine(reason), nil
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
