// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/kubectl-countersign/session"
	"github.com/countersign/countersign/cmd/kubectl-countersign/show"
	"github.com/spf13/cobra"
)

// ask writes a request as an annotation.
func (p *plugin) ask(ctx context.Context, s *session.Session, rel *v1alpha1.Release, key, value, says string) error {
	if err := s.Annotate(ctx, rel, map[string]any{key: value}); err != nil {
		return err
	}
	p.say("%s", says)
	p.say("Watch the progress: %s", show.Line(rel, "status", "--watch"))
	return nil
}

func (p *plugin) rollbackCommand() *cobra.Command {
	var to string
	var irreversible bool
	cmd := p.about("rollback", "Roll back to the previous revision (needs no approval)", func(cmd *cobra.Command, s *session.Session, name string) error {
		rel, err := s.Release(cmd.Context(), name)
		if err != nil {
			return err
		}
		request, target, err := rollbackTo(rel, to)
		if err != nil {
			return err
		}
		if strings.HasPrefix(request, v1alpha1.IrreversiblePrefix) && !irreversible {
			return fmt.Errorf("the rollback would undo a revision that is marked irreversible, which can cause damage\nRoll back anyway: %s", show.Line(rel, "rollback", strings.Fields("--irreversible "+toFlag(to))...))
		}
		return p.ask(cmd.Context(), s, rel, v1alpha1.RollbackAnnotation, request,
			fmt.Sprintf("Requested a rollback from %s to %s.", p.style().Digest(rel.Status.Active.Digest), p.style().Digest(target)))
	})
	cmd.Flags().StringVar(&to, "to", "", "Revision to roll back to: its epoch, or the first characters of its digest. Defaults to the previous revision")
	cmd.Flags().BoolVar(&irreversible, "irreversible", false, "Roll back even if this undoes a revision that is marked irreversible")
	return cmd
}

func toFlag(to string) string {
	if to == "" {
		return ""
	}
	return "--to " + to
}

// rollbackTo returns the value of the annotation, and the digest of the target.
func rollbackTo(rel *v1alpha1.Release, to string) (request, target string, err error) {
	st := &rel.Status
	switch {
	case st.Active == nil:
		return "", "", fmt.Errorf("Release %s has no active revision, so there is nothing to roll back\nSee its state: %s", rel.Name, show.Line(rel, "status"))
	case to != "":
		return revisionBy(rel, to)
	case st.Previous != nil:
		return st.Active.RollbackRequest(), st.Previous.Digest, nil
	}
	last := int64(-1)
	for _, k := range st.Revisions {
		if st.RollbackRequestTo(k) != "" {
			last = max(last, k.Epoch)
		}
	}
	if last < 0 {
		return "", "", fmt.Errorf("Release %s has no earlier revision to roll back to\nTo change the version, apply it and ask for approvals", rel.Name)
	}
	return "", "", fmt.Errorf("the Pods of the previous revision no longer exist, so --to is required\nRoll back to the newest revision in the history: %s", show.Line(rel, "rollback", "--to", strconv.FormatInt(last, 10)))
}

// shortest is the minimum number of hex digits that --to accepts.
const shortest = 6

// revisionBy finds the only revision in the history that matches --to.
func revisionBy(rel *v1alpha1.Release, to string) (request, target string, err error) {
	var found []v1alpha1.PastRevision
	hex := strings.TrimPrefix(to, "sha256:")
	for _, k := range rel.Status.Revisions {
		byDigest := len(hex) >= shortest && strings.HasPrefix(k.Digest, "sha256:"+hex)
		if strconv.FormatInt(k.Epoch, 10) == to || byDigest {
			found = append(found, k)
		}
	}
	if len(found) != 1 {
		return "", "", fmt.Errorf("%s matches %d revisions in the history\nUse an epoch, or at least %d hex digits of a digest: %s", to, len(found), shortest, show.Line(rel, "history"))
	}
	if request = rel.Status.RollbackRequestTo(found[0]); request == "" {
		return "", "", fmt.Errorf("%s is already the active revision\nChoose another revision: %s", show.Style{}.Digest(found[0].Digest), show.Line(rel, "history"))
	}
	return request, found[0].Digest, nil
}

func (p *plugin) restartCommand() *cobra.Command {
	return p.about("restart", "Restart the Pods of the active revision", func(cmd *cobra.Command, s *session.Session, name string) error {
		rel, err := s.Release(cmd.Context(), name)
		if err != nil {
			return err
		}
		a := rel.Status.Active
		if a == nil {
			return fmt.Errorf("Release %s has no active revision, so there are no Pods to restart\nSee its state: %s", name, show.Line(rel, "status"))
		}
		return p.ask(cmd.Context(), s, rel, v1alpha1.RestartAnnotation, a.RestartRequest(), fmt.Sprintf("Requested a restart of the %s Pods.", a.Color))
	})
}

func (p *plugin) abortCommand() *cobra.Command {
	return p.candidateCommand("abort", "Abort the candidate", v1alpha1.AbortAnnotation)
}

func (p *plugin) retryCommand() *cobra.Command {
	return p.candidateCommand("retry", "Retry a halted candidate without changes", v1alpha1.RetryAnnotation)
}

// candidateCommand sends a request about the candidate. The webhook refuses requests that
// are not possible in the current phase.
func (p *plugin) candidateCommand(verb, short, key string) *cobra.Command {
	return p.about(verb, short, func(cmd *cobra.Command, s *session.Session, name string) error {
		rel, err := s.Release(cmd.Context(), name)
		if err != nil {
			return err
		}
		c := rel.Status.Candidate
		if c == nil {
			return fmt.Errorf("Release %s has no candidate\nSee its state: %s", name, show.Line(rel, "status"))
		}
		return p.ask(cmd.Context(), s, rel, key, c.Name(), fmt.Sprintf("Requested to %s candidate %s.", verb, p.style().Digest(c.Name())))
	})
}

func (p *plugin) pauseCommand(verb, short string, paused bool) *cobra.Command {
	return p.about(verb, short, func(cmd *cobra.Command, s *session.Session, name string) error {
		rel, err := s.Release(cmd.Context(), name)
		if err != nil {
			return err
		}
		if rel.Spec.Paused == paused {
			p.say("spec.paused of Release %s is already %t.", name, paused)
			return nil
		}
		if err := s.Patch(cmd.Context(), rel, map[string]any{"spec": map[string]any{"paused": paused}}); err != nil {
			return err
		}
		p.say("spec.paused of Release %s is now %t.\nIf a GitOps tool manages the Release, make the same change in Git.", name, paused)
		return nil
	})
}
