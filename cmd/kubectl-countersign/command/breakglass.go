// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/spf13/cobra"
)

func (p *plugin) breakGlassCommand() *cobra.Command {
	var ticket, reason string
	o := &several{batch: session.Batch{Verb: session.VerbBreakGlass}}
	cmd := p.about("break-glass", "Promote the candidate in an emergency, without the missing approvals", nil)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if ticket == "" || reason == "" {
			return fmt.Errorf("a ticket and a reason are required\nUsage: kubectl countersign break-glass %s --ticket INC-1 --reason \"...\"", args[0])
		}
		o.batch.Comment = ticket + ";" + reason
		return p.decide(cmd, o, args)
	}
	cmd.Flags().StringSliceVar(&o.digests, "digest", nil, "Full digest of the candidate that you reviewed. Without it, the plugin shows the changes and asks you to confirm")
	cmd.Flags().StringVar(&ticket, "ticket", "", "Ticket of the emergency")
	cmd.Flags().StringVar(&reason, "reason", "", "Reason, in one line")
	return cmd
}

func (p *plugin) reviewCommand() *cobra.Command {
	var id string
	cmd := p.about("review", "Confirm that you have looked at a use of break-glass by another person", withWorld(func(ctx context.Context, s *session.Session, w *view.World) error {
		rel := &w.Release
		person, err := s.WhoAmI(ctx)
		if err != nil {
			return err
		}
		named := slices.DeleteFunc(slices.Clone(rel.Status.Reviews), func(r v1alpha1.PendingReview) bool { return id != "" && id != r.ID })
		if len(named) == 0 {
			return fmt.Errorf("Release %s has no use of break-glass that %s can review\nSee its state: %s", rel.Name, person.User, view.Line(rel, "status"))
		}
		i := slices.IndexFunc(named, func(r v1alpha1.PendingReview) bool {
			return r.By != person.User && !slices.Contains(r.Authors, person.User)
		})
		if i < 0 {
			return fmt.Errorf("%s used this break-glass or is an author, so they cannot review it\nAsk another person to run: %s", person.User, view.Line(rel, "review"))
		}
		r := named[i]
		if id == "" {
			if err := s.Changes(ctx, w, w.Before(r), r.Digest); err != nil {
				return err
			}
			p.say("%s\n%s", view.ReviewOf(w, r).Text(p.style()), view.Review(r))
			if err := p.confirm("Confirm your review?", "--id", "Review this use of break-glass, then name its ID: "+view.Line(rel, "review", "--id", "ID")); err != nil {
				return err
			}
		}
		if err := s.Review(ctx, rel, person.User, r.ID); err != nil {
			return err
		}
		p.say("%s reviewed the break-glass for %s by %s (%s: %s).", person.User, p.style().Digest(r.Digest), r.By, r.Ticket, r.Reason)
		return nil
	}))
	cmd.Flags().StringVar(&id, "id", "", "ID of the use of break-glass that you reviewed. Without it, the plugin asks you to confirm")
	return cmd
}
