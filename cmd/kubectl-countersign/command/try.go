// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
)

func (p *plugin) tryCommand() *cobra.Command {
	var name string
	run := func(ctx context.Context, s *session.Session, release string) error {
		template, err := s.Try(ctx, name, release)
		if err != nil {
			return err
		}
		trial := view.TrialOf(template)
		if err := p.printReport(trial); err != nil {
			return err
		}
		if trial.State == v1alpha2.CheckInconclusive {
			return errors.New("the CheckTemplate got no clear response")
		}
		return nil
	}
	cmd := p.newReleaseCommand("try", "Show the request of a CheckTemplate for a Release, and its verdict (for the platform team)", run)
	cmd.Flags().StringVar(&name, "template", "", "Name of a CheckTemplate of the kind api")
	_ = cmd.MarkFlagRequired("template") // the flag exists
	return cmd
}
