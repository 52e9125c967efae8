// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/wait"
)

// sendRequest writes a request as an annotation.
func (p *plugin) sendRequest(ctx context.Context, s *session.Session, rel *v1alpha1.Release, key, value, confirmation string) error {
	if err := s.Request(ctx, rel, key, value); err != nil {
		return err
	}
	p.printLine("%s", confirmation)
	p.printLine("Watch the progress: %s", view.CommandLine(rel, "status", "--watch"))
	return nil
}

func (p *plugin) rollbackCommand() *cobra.Command {
	o := &batchOptions{batch: session.Batch{Verb: session.VerbRollback}}
	rollBack := func(ctx context.Context, s *session.Session, rel *v1alpha1.Release) error {
		request, target, err := session.RollbackOf(rel, o.irreversible, s.Now())
		if err != nil {
			return err
		}
		style := p.outputStyle()
		confirmation := fmt.Sprintf("Requested a rollback from %s to %s.", style.Digest(rel.Status.Active.Digest), style.Digest(target))
		return p.sendRequest(ctx, s, rel, v1alpha1.RollbackAnnotation, request, confirmation)
	}
	cmd := p.newReleaseCommand("rollback", "Roll back to the previous revision (needs no approval)", withRelease(rollBack))
	cmd.Flags().BoolVar(&o.irreversible, "irreversible", false, "Roll back even if the active revision is marked irreversible")
	return p.acceptSeveralReleases(cmd, o)
}

func (p *plugin) undoCommand() *cobra.Command {
	return p.newReleaseCommand("undo", "Undo the last rollback (needs no new approvals)", withRelease(p.undoRollback))
}

func (p *plugin) undoRollback(ctx context.Context, s *session.Session, rel *v1alpha1.Release) error {
	if why := rel.Status.WhyNoUndo(s.Now()); why != "" {
		return fmt.Errorf("you cannot undo a rollback of Release %s\n%s\nSee its state: %s", rel.Name, why, view.CommandLine(rel, "status"))
	}
	rolledBack := rel.Status.RolledBack
	earlierUndoFailed := rolledBack.AskedBy != "" && rel.Status.Candidate.Halted != nil
	if earlierUndoFailed {
		if err := withdrawUndo(ctx, s, rel); err != nil {
			return err
		}
	}
	confirmation := fmt.Sprintf("Requested to undo the rollback. Revision %s gets the traffic again when its checks have passed.",
		p.outputStyle().Digest(rolledBack.Digest))
	return p.sendRequest(ctx, s, rel, v1alpha1.UndoAnnotation, rolledBack.Digest, confirmation)
}

// withdrawUndo removes an earlier request to undo the rollback. It waits until the operator has seen the removal,
// because only then does a new request count.
func withdrawUndo(ctx context.Context, s *session.Session, rel *v1alpha1.Release) error {
	removal := map[string]any{v1alpha1.UndoAnnotation: nil, v1alpha1.UndoAnnotation + v1alpha1.RequesterSuffix: nil}
	if err := s.Annotate(ctx, rel, removal); err != nil {
		return err
	}
	err := wait.PollUntilContextTimeout(ctx, 100*time.Millisecond, 10*time.Second, true, func(ctx context.Context) (bool, error) {
		current, err := s.Release(ctx, rel.Name)
		if err != nil {
			return false, err
		}
		return current.Status.RolledBack == nil || current.Status.RolledBack.AskedBy == "", nil
	})
	if wait.Interrupted(err) {
		return fmt.Errorf("the operator has not finished with an earlier request to undo the rollback\n"+
			"Check that it runs: %s", view.CommandLine(rel, "doctor"))
	}
	return err
}

func (p *plugin) restartCommand() *cobra.Command {
	restart := func(ctx context.Context, s *session.Session, rel *v1alpha1.Release) error {
		active := rel.Status.Active
		if active == nil {
			return fmt.Errorf("Release %s has no active revision, so there are no Pods to restart\nSee its state: %s",
				rel.Name, view.CommandLine(rel, "status"))
		}
		confirmation := fmt.Sprintf("Requested a restart of the %s Pods.", active.Color)
		return p.sendRequest(ctx, s, rel, v1alpha1.RestartAnnotation, active.RestartRequest(), confirmation)
	}
	return p.newReleaseCommand("restart", "Restart the Pods of the active revision", withRelease(restart))
}

func (p *plugin) runCommand() *cobra.Command {
	var name string
	runCronJob := func(ctx context.Context, s *session.Session, rel *v1alpha1.Release) error {
		job, err := s.RunOnce(ctx, rel, name)
		if err != nil {
			return err
		}
		p.printLine("Requested Job %s.\nRead its logs: kubectl logs job/%[1]s -n %s", job, rel.Namespace)
		return nil
	}
	cmd := p.newReleaseCommand("run", "Run the approved Job of a CronJob once", withRelease(runCronJob))
	cmd.Flags().StringVar(&name, "cronjob", "", "Name of the entry in spec.cronJobs. Optional if the Release has only one")
	return cmd
}

// candidateCommand sends a request about the candidate. The webhook refuses requests that
// are not possible in the current phase.
func (p *plugin) candidateCommand(verb, short, key string) *cobra.Command {
	return p.newReleaseCommand(verb, short, withRelease(func(ctx context.Context, s *session.Session, rel *v1alpha1.Release) error {
		c := rel.Status.Candidate
		if c == nil {
			return fmt.Errorf("Release %s has no candidate\nSee its state: %s", rel.Name, view.CommandLine(rel, "status"))
		}
		confirmation := fmt.Sprintf("Requested to %s candidate %s.", verb, p.outputStyle().Digest(c.Name()))
		return p.sendRequest(ctx, s, rel, key, c.Name(), confirmation)
	}))
}

func (p *plugin) pauseCommand(verb, short string, paused bool) *cobra.Command {
	return p.newReleaseCommand(verb, short, withRelease(func(ctx context.Context, s *session.Session, rel *v1alpha1.Release) error {
		if rel.Spec.Paused == paused {
			p.printLine("spec.paused of Release %s is already %t.", rel.Name, paused)
			return nil
		}
		if err := s.Patch(ctx, rel, map[string]any{"spec": map[string]any{"paused": paused}}); err != nil {
			return err
		}
		p.printLine("spec.paused of Release %s is now %t.\nIf a GitOps tool manages the Release, make the same change in Git.",
			rel.Name, paused)
		return nil
	}))
}
