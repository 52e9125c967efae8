// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
)

// sendRequest writes a request as an annotation.
func (p *plugin) sendRequest(ctx context.Context, s *session.Session, rel *v1alpha2.Release, key, value, confirmation string) error {
	if err := s.Request(ctx, rel, key, value); err != nil {
		return err
	}
	p.printLine("%s", confirmation)
	p.printLine("Watch the progress: %s", wording.PluginCommand(rel, "status", "--watch"))
	return nil
}

func (p *plugin) rollbackCommand() *cobra.Command {
	o := &batchOptions{batch: session.Batch{Verb: session.VerbRollback}}
	rollBack := func(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
		request, err := session.RollbackOf(rel, o.irreversible, s.Now())
		if errors.Is(err, session.ErrRolledBack) { // A second person on call, or a script that retries, has what it wants.
			p.printLine("Note: %s", err)
			return nil
		}
		if err != nil {
			return err
		}
		versions := summary.VersionsOf(&rel.Status)
		if err := p.confirmMove(ctx, s, rel, view.ToPrevious, "This moves %s. Roll back?"); err != nil {
			return err
		}
		confirmation := fmt.Sprintf("Requested a rollback from %s to %s.", versions.Rollback.From, versions.Rollback.To)
		if left := summary.DescribeWhatRollbackLeaves(rel.Status.UnmanagedWorkloads, rel.Status.Active.Digest); left != "" {
			confirmation += " " + left + "."
		}
		request = session.WithReason(request, o.batch.Comment)
		if err := p.sendRequest(ctx, s, rel, v1alpha2.RollbackAnnotation, request, confirmation); err != nil {
			return err
		}
		p.warnOfRestarts(ctx, s, rel, view.ToPrevious)
		return nil
	}
	cmd := p.newReleaseCommand("rollback", "Roll back to the previous version (needs no approval)", withRelease(rollBack))
	cmd.Aliases = []string{"undo"} // as in kubectl rollout undo
	cmd.Flags().Func("to-revision", "", func(string) error {
		return errors.New("a rollback goes only to the previous version. For an older one, apply its manifests and get them approved")
	})
	cmd.Flag("to-revision").Hidden = true
	cmd.Flags().BoolVar(&o.irreversible, "irreversible", false, "Roll back even if the active revision is marked irreversible")
	cmd.Flags().StringVarP(&o.batch.Comment, "reason", "m", "", "Reason for the rollback, in one line. The AuditRecord keeps it")
	return p.acceptSeveralReleases(cmd, o)
}

func (p *plugin) reinstateCommand() *cobra.Command {
	const short = "Reinstate a rolled-back version, if its rollback was a mistake"
	return p.withYesFlag(p.newReleaseCommand("reinstate", short, withRelease(p.reinstate)))
}

func (p *plugin) reinstate(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
	if active := rel.Status.Active; active != nil && active.Reinstated && rel.Status.RolledBack == nil {
		p.printLine("Release %s has already reinstated %s.", rel.Name, summary.VersionsOf(&rel.Status).Active)
		return nil
	}
	version := summary.VersionsOf(&rel.Status).RolledBack
	if rel.Status.WhyNotReinstatable(s.Now()) == "" { // otherwise, PrepareReinstatement says why
		if err := p.confirmMove(ctx, s, rel, view.ToRolledBack, "This moves %s again. Reinstate?"); err != nil {
			return err
		}
	}
	if err := s.PrepareReinstatement(ctx, rel); err != nil {
		return err
	}
	confirmation := fmt.Sprintf("Requested to reinstate %s. It gets the traffic again when its checks have passed.", version)
	if err := p.sendRequest(ctx, s, rel, v1alpha2.ReinstateAnnotation, rel.Status.RolledBack.Digest, confirmation); err != nil {
		return err
	}
	p.warnOfRestarts(ctx, s, rel, view.ToRolledBack)
	return nil
}

func (p *plugin) endObservationCommand() *cobra.Command {
	end := func(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
		if active := rel.Status.Active; active != nil && active.EndedEarly {
			p.printLine("%s has already ended the observation of %s.", active.EndedBy, summary.VersionsOf(&rel.Status).Active)
			return nil
		}
		if !approval.WaitsForObservation(&rel.Status) {
			return fmt.Errorf("no candidate of Release %s waits for an observation\nSee its state: %s",
				rel.Name, wording.PluginCommand(rel, "status"))
		}
		versions := summary.VersionsOf(&rel.Status)
		p.printLine("%s will replace the Pods of %s. The operator then no longer rolls back automatically, and a rollback has to start "+
			"Pods first.", versions.Candidate, versions.Previous)
		p.printLine("If %s is broken, roll back instead, which also lets %s start: %s",
			versions.Active, versions.Candidate, wording.PluginCommand(rel, "rollback"))
		if !p.yes {
			move := s.ReadMove(ctx, rel, view.ToCandidate)
			p.printLine("%s", move.Text(p.outputStyle()))
			p.printLine("When the candidate has its checks and approvals, the operator moves %s.", describeMove(rel, move.From, move.To))
			if err := p.askToConfirm("End the observation of "+versions.Active+"?", "--yes", "Add --yes if you want this"); err != nil {
				return err
			}
		}
		request := rel.Status.Active.EndObservationRequest()
		return p.sendRequest(ctx, s, rel, v1alpha2.EndObservationAnnotation, request, "Requested to end the observation.")
	}
	cmd := p.newReleaseCommand("end-observation", "End the observation period, so that a hotfix starts now", withRelease(end))
	return p.withYesFlag(cmd)
}

func (p *plugin) restartCommand() *cobra.Command {
	restart := func(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
		active := rel.Status.Active
		if active == nil {
			return fmt.Errorf("Release %s has no active revision, so there are no Pods to restart\nSee its state: %s",
				rel.Name, wording.PluginCommand(rel, "status"))
		}
		confirmation := fmt.Sprintf("Requested a restart of the Pods of %s.", summary.VersionsOf(&rel.Status).Active)
		for _, warning := range view.WarnOfRestart(&rel.Status) {
			confirmation += "\nWarning: " + wording.OneLine(warning)
		}
		return p.sendRequest(ctx, s, rel, v1alpha2.RestartAnnotation, active.RestartRequest(), confirmation)
	}
	return p.newReleaseCommand("restart", "Restart the Pods of the active revision", withRelease(restart))
}

func (p *plugin) runCommand() *cobra.Command {
	var name string
	runCronJob := func(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
		job, err := s.RunOnce(ctx, rel, name)
		if err != nil {
			return err
		}
		p.printLine("Requested Job %s.\nRead its logs: kubectl logs job/%[1]s -n %s", job, rel.Namespace)
		return nil
	}
	cmd := p.newReleaseCommand("run", "Run the approved Job of a CronJob once", withRelease(runCronJob))
	cmd.Flags().StringVar(&name, "cronjob", "", "Name of the CronJob. Optional if the Release has only one")
	return cmd
}

// candidateCommand sends a request about the candidate. The webhook denies requests that are not possible in
// the current phase.
func (p *plugin) candidateCommand(verb, short, key string) *cobra.Command {
	return p.newReleaseCommand(verb, short, withRelease(func(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
		c := rel.Status.Candidate
		versions := summary.VersionsOf(&rel.Status)
		if c == nil && key == v1alpha2.AbortAnnotation && rel.Status.RollbackTarget() != "" { // Argo Rollouts would roll back
			return fmt.Errorf("Release %s has no candidate, because users already get %s\nTo return to %s: %s",
				rel.Name, versions.Active, versions.Previous, wording.PluginCommand(rel, "rollback"))
		}
		if c == nil {
			return fmt.Errorf("Release %s has no candidate\nSee its state: %s", rel.Name, wording.PluginCommand(rel, "status"))
		}
		if isFulfilled(key, &rel.Status) {
			p.printLine("Candidate %s needs no further %s.", versions.Candidate, verb)
			return nil
		}
		if key == v1alpha2.RetryAnnotation && c.Halted != nil && c.Halted.Retryable() {
			const question = "After new checks and the approvals that the policy requires, this moves %s. Retry?"
			if err := p.confirmMove(ctx, s, rel, view.ToCandidate, question); err != nil {
				return err
			}
		}
		if key == v1alpha2.AbortAnnotation && rel.Status.Phase == v1alpha2.PhasePromoting && versions.Active != "" {
			const question = "The switch has begun, so this can move %s. Abort?"
			if err := p.confirmMove(ctx, s, rel, view.ToActive, question); err != nil {
				return err
			}
		}
		confirmation := fmt.Sprintf("Requested to %s candidate %s.", verb, versions.Candidate)
		return p.sendRequest(ctx, s, rel, key, c.Name(), confirmation)
	}))
}

// isFulfilled reports whether the candidate is already aborted, or is already a retry, if that is what an annotation requests.
func isFulfilled(key string, status *v1alpha2.ReleaseStatus) bool {
	if halted := status.Candidate.Halted; halted != nil {
		return key == v1alpha2.AbortAnnotation && halted.Reason == v1alpha2.ReasonAborted
	}
	isRetriedFailure := func(attempt v1alpha2.FailedAttempt) bool {
		return attempt.Repeated && (attempt.Kind == v1alpha2.AttemptFailedCheck || attempt.Kind == v1alpha2.AttemptFailedJob)
	}
	return key == v1alpha2.RetryAnnotation && slices.ContainsFunc(status.FailedAttempts, isRetriedFailure)
}

func (p *plugin) pauseCommand(verb, short string, paused bool) *cobra.Command {
	return p.newReleaseCommand(verb, short, withRelease(func(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
		if rel.Spec.Paused == paused {
			p.printLine("spec.paused of Release %s is already %t.", rel.Name, paused)
			return nil
		}
		if !paused {
			if err := p.confirmRemovalOfBlocker(ctx, s, rel); err != nil {
				return err
			}
		}
		if err := s.Act(ctx, rel, verb, ""); err != nil {
			return err
		}
		p.printLine("spec.paused of Release %s is now %t.\nIf a GitOps tool manages the Release, make the same change in Git.",
			rel.Name, paused)
		return nil
	}))
}
