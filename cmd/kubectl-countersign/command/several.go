// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/spf13/cobra"
)

// several has the flags of one decision for one or more Releases.
type several struct {
	selection
	batch session.Batch
	// digests are the candidates that the user has reviewed.
	digests []string
	// yes and irreversible are flags of a rollback.
	yes, irreversible bool
}

// forSeveral lets a command take several names, a selector and several clusters. If the command can run already,
// it keeps handling a single name without a digest.
func (p *plugin) forSeveral(cmd *cobra.Command, o *several) *cobra.Command {
	verb, one := o.batch.Verb, cmd.RunE
	cmd.Use, cmd.Args, cmd.ValidArgsFunction = cmd.Use+"...", nil, p.moreNames
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && o.labels == "" && !o.everywhere {
			return fmt.Errorf("a Release name, --selector or --all-namespaces is required\nUsage: kubectl countersign %s RELEASE...", verb)
		}
		if _, err := o.check(cmd, args); err != nil {
			return err
		}
		if one != nil && o.isOne(args) && len(o.digests) == 0 {
			return one(cmd, args)
		}
		return p.decide(cmd, o, args)
	}
	o.addFlags(cmd)
	if verb == session.VerbRollback {
		cmd.Flags().BoolVar(&o.yes, "yes", false, "Roll back several Releases without a question")
		cmd.Flags().Bool("partial", false, "No effect: a Release or a cluster that fails never stops the other rollbacks")
		return cmd
	}
	cmd.Flags().StringSliceVar(&o.digests, "digest", nil, "Full digest of each candidate that you reviewed, separated by commas. Without it, the plugin shows what it would do, and asks you to confirm")
	cmd.Flags().BoolVar(&o.batch.Partial, "partial", false, "Continue with the other Releases if some would refuse, or if a cluster does not answer")
	return cmd
}

// decide evaluates the selection once, shows it, asks once, and sends the decision to exactly those Releases.
func (p *plugin) decide(cmd *cobra.Command, o *several, args []string) error {
	ctx, b, votes := cmd.Context(), &o.batch, o.batch.Verb != session.VerbRollback
	clusters, missing, err := p.find(cmd, &o.selection, args)
	if err != nil {
		return err
	}
	for _, err := range missing {
		b.AddFailure("", err)
	}
	o.add(ctx, clusters)
	named := len(o.digests) > 0
	if named {
		o.expectDigests()
	}
	if !named && o.isOne(args) && b.Items[0].Diff != nil {
		p.say("%s", b.Items[0].Diff.Text(p.style()))
	} else if !named {
		_, _ = fmt.Fprint(p.Out, view.TogetherOf(b.Members()).Text(p.style()))
	}
	if votes {
		b.DryRun(ctx)
	}
	if !named && !o.yes && !b.Blocked() && b.Count(view.StateReady) > 0 {
		if err := p.confirmBatch(b); err != nil {
			return err
		}
		if votes {
			b.Reread(ctx)
			b.DryRun(ctx)
		}
	}
	if b.Send(ctx); o.isOne(args) && b.Items[0].Err != nil {
		return b.Items[0].Err
	}
	_, _ = fmt.Fprint(p.Out, b.Members().Text(p.style()))
	return p.conclude(b)
}

func (o *several) add(ctx context.Context, clusters []*found) {
	for _, c := range clusters {
		if c.err == nil && len(c.releases) == 0 { // a wrong namespace or label must not look like success
			c.err = errors.New("no Release matches\nSee their namespaces and labels: kubectl get releases -A --show-labels")
		}
		if c.err != nil {
			o.batch.AddFailure(c.context, c.err)
		}
		for i := range c.releases {
			rel := &c.releases[i]
			if s := c.session.In(rel.Namespace); o.batch.Verb == session.VerbRollback {
				o.batch.AddRollback(s, c.context, rel, o.irreversible)
			} else {
				o.batch.AddVote(ctx, s, c.context, rel.Name)
			}
		}
	}
}

// expectDigests leaves out each candidate that the user has not named, and reports each digest without a candidate.
func (o *several) expectDigests() {
	b := &o.batch
	for _, it := range b.Items {
		if it.State == view.StateReady && (it.Digest == "" || !slices.Contains(o.digests, it.Digest)) {
			it.Fail(fmt.Errorf("--digest does not name the full digest of the current candidate\nReview it: kubectl countersign diff %s -n %s", it.Name, it.Namespace))
		}
	}
	if b.Count(view.StateFailed) > 0 {
		return // the other digests can belong to these failures
	}
	for _, digest := range o.digests {
		promoted := slices.ContainsFunc(b.Items, func(it *session.Item) bool { return it.Active == digest })
		switch waits := slices.ContainsFunc(b.Items, func(it *session.Item) bool { return it.Digest == digest }); {
		case waits || promoted && (b.Verb == session.VerbApprove || b.Verb == session.VerbBreakGlass):
		case promoted:
			b.AddFailure("", fmt.Errorf("%s is already promoted\nTo revert that, roll it back", digest))
		default:
			b.AddFailure("", fmt.Errorf("%s is not the full digest of a chosen candidate", digest))
		}
	}
}

// wording has the question about a decision, the sentence that reports it, and the command that follows for one Release.
var wording = map[session.Verb]struct{ ask, did, next, verb string }{
	session.VerbApprove:    {"Approve", "Approved", "See the result", "explain"},
	session.VerbReject:     {"Reject", "Rejected", "To take that back", "withdraw"},
	session.VerbWithdraw:   {"Withdraw your vote on", "Withdrew your vote on", "See the result", "explain"},
	session.VerbRollback:   {"Roll back", "Requested a rollback of", "See the result", "status"},
	session.VerbBreakGlass: {"Use break-glass for", "Used break-glass for", "Ask another person to review it", "review"},
}

// confirmBatch lists the Releases, and asks the only question.
func (p *plugin) confirmBatch(b *session.Batch) error {
	_, _ = fmt.Fprint(p.Out, b.Members().Text(p.style()))
	what := view.Plural(b.Count(view.StateReady), "Release")
	if b.Verb == session.VerbRollback {
		return p.confirm("Roll back "+what+"?", "--yes", "Check the list, then add --yes")
	}
	if it := b.Items[0]; len(b.Items) == 1 {
		what = fmt.Sprintf("candidate %s of Release %s in namespace %s", it.Digest, it.Name, it.Namespace)
	}
	return p.confirm(wording[b.Verb].ask+" "+what+"?", "--digest", "Review the changes, then add the full digest of each candidate: --digest DIGEST")
}

// conclude says what the plugin did. It returns an error unless the decision has reached every Release.
func (p *plugin) conclude(b *session.Batch) error {
	words, done, failed := wording[b.Verb], b.Count(view.StateDone), b.Count(view.StateFailed)
	if done > 0 {
		p.say("%s %s.", words.did, view.Plural(done, "Release"))
	}
	switch {
	case failed > 0 && done > 0:
		return errors.New("the decision did not reach every Release\nFix the failures in the list, then repeat the command")
	case failed > 0 && b.Count(view.StateReady) > 0:
		return errors.New("the plugin changed no vote, because of the failures in the list\nFix them, or add --partial to continue with the Releases that are ready")
	case failed > 0:
		return errors.New("the plugin changed nothing\nFix the failures in the list, then repeat the command")
	case done == 0:
		p.say("There is nothing to do.")
	case len(b.Items) == 1 && b.Items[0].Context == "":
		p.say("%s: kubectl countersign %s %s -n %s", words.next, words.verb, b.Items[0].Name, b.Items[0].Namespace)
	}
	return nil
}
