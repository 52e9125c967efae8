// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/text/wording"
)

func (p *plugin) voteCommand(verb session.Verb, short string) *cobra.Command {
	o := &batchOptions{batch: session.Batch{Verb: verb}}
	cmd := &cobra.Command{Use: string(verb) + " RELEASE", Short: short}
	cmd.Flags().StringVarP(&o.batch.Comment, "comment", "m", "", "Comment, in one line. Repeat the command to change it")
	return p.acceptSeveralReleases(cmd, o)
}

// withdrawCommand also removes a vote on an earlier candidate.
func (p *plugin) withdrawCommand() *cobra.Command {
	cmd := p.newReleaseCommand("withdraw", "Withdraw your approval or "+
		"rejection", func(ctx context.Context, s *session.Session, name string) error {
		rel, suffix, err := s.OwnVote(ctx, name)
		if errors.Is(err, session.ErrNoVote) {
			p.printLine("You have no vote on Release %s, so there is nothing to withdraw.", name)
			return nil
		}
		if err != nil {
			return err
		}
		voted := rel.Annotations[v1alpha2.VotePrefix+suffix]
		if active := rel.Status.Active; active != nil && active.Digest == voted {
			return fmt.Errorf("it is too late, because the revision that you approved already receives traffic\nTo roll back: %s",
				wording.PluginCommand(rel, "rollback"))
		}
		if strings.HasPrefix(voted, v1alpha2.RejectPrefix) {
			if err := p.confirmRemovalOfBlocker(ctx, s, rel); err != nil {
				return err
			}
		}
		if err := s.Withdraw(ctx, rel, suffix); err != nil {
			return err
		}
		p.printLine("Your vote on Release %s is withdrawn.", name)
		p.printLine("See the result: %s", wording.PluginCommand(rel, "status"))
		return nil
	})
	return p.acceptSeveralReleases(cmd, &batchOptions{batch: session.Batch{Verb: session.VerbWithdraw}})
}
