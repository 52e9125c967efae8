// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/spf13/cobra"
)

var breakGlass, review = decision{verb: "break-glass"}, decision{verb: "review"}

func (p *plugin) breakGlassCommand() *cobra.Command {
	var digest, ticket, reason string
	cmd := p.about("break-glass", "Promote the candidate in an emergency, without the missing approvals", func(cmd *cobra.Command, s *session.Session, name string) error {
		if ticket == "" || reason == "" {
			return fmt.Errorf("a ticket and a reason are required\nUsage: kubectl countersign break-glass %s -n %s --ticket INC-1 --reason \"...\"", name, s.Namespace)
		}
		w, current, err := p.examine(cmd.Context(), s, breakGlass, name, digest)
		if err != nil {
			return err
		}
		slot := session.SlotOf(&w.Release, w.Person.User, receipt.BreakGlass)
		if err := s.Annotate(cmd.Context(), &w.Release, map[string]any{v1alpha1.BreakGlassPrefix + slot: current + ";" + ticket + ";" + reason}); err != nil {
			return err
		}
		p.say("%s uses break-glass for candidate %s of Release %s.", w.Person.User, p.style().Digest(current), name)
		p.say("Watch the progress: %s", view.Line(&w.Release, "status", "--watch"))
		p.say("Ask another person to review it: %s", view.Line(&w.Release, "review"))
		return nil
	})
	cmd.Flags().StringVar(&digest, "digest", "", "Full digest of the candidate that you reviewed. Without it, the plugin shows the changes and asks you to confirm")
	cmd.Flags().StringVar(&ticket, "ticket", "", "Ticket of the emergency")
	cmd.Flags().StringVar(&reason, "reason", "", "Reason, in one line")
	return cmd
}

func (p *plugin) reviewCommand() *cobra.Command {
	var id string
	cmd := p.about("review", "Confirm that you have looked at a use of break-glass by another person", func(cmd *cobra.Command, s *session.Session, name string) error {
		rel, err := s.Release(cmd.Context(), name)
		if err != nil {
			return err
		}
		person, err := s.WhoAmI(cmd.Context())
		if err != nil {
			return err
		}
		i := slices.IndexFunc(rel.Status.Reviews, func(r v1alpha1.PendingReview) bool {
			return r.By != person.User && !slices.Contains(r.Authors, person.User) && (id == "" || id == r.ID)
		})
		if i < 0 && slices.ContainsFunc(rel.Status.Reviews, func(r v1alpha1.PendingReview) bool { return id == "" || id == r.ID }) {
			return fmt.Errorf("%s used this break-glass or is an author, so they cannot review it\nAsk another person to run: %s", person.User, view.Line(rel, "review"))
		}
		if i < 0 {
			return fmt.Errorf("Release %s has no use of break-glass that %s can review\nSee its state: %s", name, person.User, view.Line(rel, "status"))
		}
		r := rel.Status.Reviews[i]
		if id == "" {
			p.say("%s", view.Review(r))
			if err := p.confirm(review, rel, r.ID); err != nil {
				return err
			}
		}
		if err := s.Review(cmd.Context(), rel, person.User, r.ID); err != nil {
			return err
		}
		p.say("%s reviewed the break-glass for %s by %s (%s: %s).", person.User, p.style().Digest(r.Digest), r.By, r.Ticket, r.Reason)
		return nil
	})
	cmd.Flags().StringVar(&id, "id", "", "ID of the use of break-glass that you reviewed. Without it, the plugin asks you to confirm")
	return cmd
}
