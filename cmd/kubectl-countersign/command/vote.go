// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/spf13/cobra"
)

type decision struct {
	verb, done, short, prefix string
}

var (
	approve = decision{"approve", "approved", "Approve the candidate", ""}
	reject  = decision{"reject", "rejected", "Reject the candidate (blocks it if you have a veto)", v1alpha1.RejectPrefix}
)

func (p *plugin) voteCommand(d decision) *cobra.Command {
	o := &several{batch: session.Batch{Verb: session.Verb(d.verb)}}
	cmd := p.about(d.verb, d.short, func(cmd *cobra.Command, s *session.Session, name string) error {
		return p.vote(cmd.Context(), s, d, name, strings.Join(o.digests, ","), o.batch.Comment)
	})
	cmd.Flags().StringVarP(&o.batch.Comment, "comment", "m", "", "Comment on your vote, in one line")
	return p.forSeveral(cmd, o)
}

// examine returns the digest of the candidate that the user has seen. Without a digest from the
// user, it shows the changes and asks.
func (p *plugin) examine(ctx context.Context, s *session.Session, d decision, name, digest string) (*view.World, string, error) {
	w, err := s.World(ctx, name)
	if err != nil {
		return nil, "", err
	}
	current, err := session.Votable(&w.Release, d == reject)
	if err != nil {
		return nil, "", err
	}
	if digest != "" && digest != current {
		return nil, "", fmt.Errorf("%s is not the full digest of the current candidate\nReview the candidate: %s", digest, view.Line(&w.Release, "diff"))
	}
	if err := s.Contents(ctx, w); err != nil {
		return nil, "", err
	}
	diff := view.DiffOf(w)
	if digest == "" {
		_, _ = fmt.Fprintln(p.Out, diff.Text(p.style()))
	}
	if d != reject && diff.Digest.Differs() {
		return nil, "", fmt.Errorf("the digest does not match the candidate in the cluster, so the plugin did not vote\nSee the details: %s", view.Line(&w.Release, "diff"))
	}
	if digest == "" {
		if err := p.confirm(d, &w.Release, current); err != nil {
			return nil, "", err
		}
		// The candidate can change while the user reads.
		if w.Release, err = unchanged(ctx, s, d, name, current); err != nil {
			return nil, "", err
		}
	}
	return w, current, nil
}

func (p *plugin) vote(ctx context.Context, s *session.Session, d decision, name, digest, comment string) error {
	w, current, err := p.examine(ctx, s, d, name, digest)
	if err != nil {
		return err
	}
	slot, err := s.Vote(ctx, w, d.prefix+current, comment)
	if err != nil {
		return err
	}
	p.say("%s %s candidate %s of Release %s (slot %s).", w.Person.User, d.done, p.style().Digest(current), name, slot)
	p.say("See the result: %s", view.Line(&w.Release, "explain"))
	p.say("Withdraw the vote: %s", view.Line(&w.Release, "withdraw"))
	return nil
}

// confirm asks the user. A script has no terminal, so it must pass --digest.
func (p *plugin) confirm(d decision, rel *v1alpha1.Release, digest string) error {
	what, next, flags := "candidate", "Review the changes, then name their digest", []string{"--digest", "DIGEST"}
	if d == review {
		what, next, flags = "break-glass", "Review this use of break-glass, then name its ID", []string{"--id", "ID"}
	}
	if !p.terminal.Asks {
		if d.verb == breakGlass.verb {
			flags = append(flags, "--ticket", "TICKET", "--reason", "REASON")
		}
		return fmt.Errorf("%s is required without a terminal\n%s: %s", flags[0], next, view.Line(rel, d.verb, flags...))
	}
	if d != review && d != reject { // a long diff has scrolled its beginning away
		for _, says := range view.Ahead(rel) {
			p.say("%s.", says)
		}
	}
	_, _ = fmt.Fprintf(p.Out, "%s%s %s %s of Release %s in namespace %s? [y/N] ", strings.ToUpper(d.verb[:1]), d.verb[1:], what, digest, rel.Name, rel.Namespace)
	answer, _ := bufio.NewReader(p.In).ReadString('\n') // no answer is no
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errors.New("canceled: the plugin did not vote")
	}
	return nil
}

// unchanged returns the Release if its candidate is still the one that the user saw.
func unchanged(ctx context.Context, s *session.Session, d decision, name, digest string) (v1alpha1.Release, error) {
	rel, err := s.Release(ctx, name)
	if err != nil {
		return v1alpha1.Release{}, err
	}
	current, err := session.Votable(rel, d == reject)
	if err != nil {
		return *rel, fmt.Errorf("the candidate changed, so the plugin did not vote: %w", err)
	}
	if current != digest {
		return *rel, fmt.Errorf("the candidate changed, so the plugin did not vote\nReview the new candidate: %s", view.Line(rel, "diff"))
	}
	return *rel, nil
}

func (p *plugin) withdrawCommand() *cobra.Command {
	cmd := p.about("withdraw", "Withdraw your vote", func(cmd *cobra.Command, s *session.Session, name string) error {
		rel, slot, err := s.OwnVote(cmd.Context(), name)
		if err != nil {
			return err
		}
		voted := rel.Annotations[v1alpha1.VotePrefix+slot]
		if err := s.Withdraw(cmd.Context(), rel, slot); err != nil {
			return err
		}
		p.say("Your vote on Release %s is withdrawn (slot %s).", name, slot)
		if a := rel.Status.Active; a != nil && a.Digest == voted {
			p.say("The revision already receives traffic. To roll it back: %s", view.Line(rel, "rollback"))
			return nil
		}
		p.say("See the result: %s", view.Line(rel, "explain"))
		return nil
	})
	return p.forSeveral(cmd, &several{batch: session.Batch{Verb: session.VerbWithdraw}})
}

func (p *plugin) commentCommand() *cobra.Command {
	var message string
	cmd := p.about("comment", "Add a comment to your vote", func(cmd *cobra.Command, s *session.Session, name string) error {
		if message == "" {
			return fmt.Errorf("a comment is required\nUsage: kubectl countersign comment %s -n %s -m \"...\"", name, s.Namespace)
		}
		rel, slot, err := s.OwnVote(cmd.Context(), name)
		if err != nil {
			return err
		}
		if err := s.Annotate(cmd.Context(), rel, map[string]any{v1alpha1.CommentPrefix + slot: message}); err != nil {
			return err
		}
		p.say("Added the comment to your vote on Release %s (slot %s).", name, slot)
		return nil
	})
	cmd.Flags().StringVarP(&message, "comment", "m", "", "Comment, in one line")
	return cmd
}
