// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/text/wording"
)

// batchOptions has the flags of one decision for one or more Releases.
type batchOptions struct {
	selection
	batch session.Batch
	// digests are the candidates that the user has reviewed.
	digests []string
	// irreversible is a flag of a rollback.
	irreversible bool
}

// acceptSeveralReleases lets a command take several names, a selector and several clusters. If the command already
// has a RunE, that function still handles a single name without --digest.
func (p *plugin) acceptSeveralReleases(cmd *cobra.Command, o *batchOptions) *cobra.Command {
	verb := o.batch.Verb
	runForOne := cmd.RunE
	cmd.Use += "..."
	cmd.Args = nil
	cmd.ValidArgsFunction = p.completeNames
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.requireChoice(cmd, args); err != nil {
			return err
		}
		if runForOne != nil && o.namesOneRelease(args) && len(o.digests) == 0 {
			return runForOne(cmd, args)
		}
		return p.runBatch(cmd, o, args)
	}
	o.addFlags(cmd)
	if verb != session.VerbReject {
		p.withYesFlag(cmd)
	}
	if verb == session.VerbRollback {
		return cmd // a Release or a cluster that fails never stops the other rollbacks
	}
	cmd.Flags().StringSliceVar(&o.digests, "digest", nil,
		"Full digest of each candidate that you reviewed, separated by commas. "+
			"Without it, the plugin shows what it would do, and asks you to confirm")
	cmd.Flags().BoolVar(&o.batch.Partial, "partial", false,
		"Continue with the other Releases if some would deny the request, or a cluster is unreachable")
	return cmd
}

// runBatch evaluates the selection once, shows it, asks once, and sends the decision to exactly those Releases.
//
// For example, kubectl countersign approve -l team=shop finds the Releases cart and search. The plugin shows their changes, sends
// both votes as a dry run, and asks. After the answer, it reads cart and search again and repeats the dry run, because a candidate
// can have changed meanwhile. If cart would deny the vote, search gets no vote either, except with --partial.
func (p *plugin) runBatch(cmd *cobra.Command, o *batchOptions, args []string) error {
	ctx := cmd.Context()
	b := &o.batch
	isVote := b.Verb != session.VerbRollback
	clusters, missing, err := p.findReleases(cmd, &o.selection, args)
	if err != nil {
		return err
	}
	for _, err := range missing {
		b.AddFailure("", err)
	}
	o.addReleases(ctx, clusters)

	// A user who names digests has already reviewed the candidates. Other users see the changes now.
	hasDigests := len(o.digests) > 0
	switch {
	case hasDigests:
		o.expectDigests()
		p.printSummariesOfReady(b)
	case o.namesOneRelease(args) && b.Items[0].Diff != nil:
		p.printLine("%s", b.Items[0].Diff.Text(p.outputStyle()))
	default:
		_, _ = fmt.Fprint(p.Out, view.TogetherOf(b.Members()).Text(p.outputStyle()))
	}
	if isVote {
		b.DryRun(ctx)
	}

	// --yes never stands for a review, and a digest does not show that a person expects the traffic to move.
	confirmedByFlag := p.yes
	if isVote {
		confirmedByFlag = hasDigests && (b.Verb == session.VerbReject || !p.asksAboutTraffic())
	}
	if !confirmedByFlag && !b.Blocked() && b.Count(view.StateReady) > 0 {
		if err := p.confirmBatch(ctx, b); err != nil {
			return err
		}
		if isVote {
			b.Reread(ctx)
			b.DryRun(ctx)
		}
	}

	b.Send(ctx)
	if o.namesOneRelease(args) && b.Items[0].Err != nil {
		return b.Items[0].Err
	}
	_, _ = fmt.Fprint(p.Out, b.Members().Text(p.outputStyle()))
	if !isVote && confirmedByFlag {
		p.warnOfRestartsIn(ctx, b)
	}
	return p.reportOutcome(b)
}

func (p *plugin) printSummariesOfReady(b *session.Batch) {
	for _, it := range b.Items {
		if it.State == view.StateReady && it.Diff != nil && it.Diff.Summary != nil {
			p.printLine("%s", it.Diff.SummaryText(p.outputStyle()))
		}
	}
}

func (o *batchOptions) addReleases(ctx context.Context, clusters []*clusterReleases) {
	for _, c := range clusters {
		if c.err == nil && len(c.releases) == 0 {
			c.err = errNoMatch
		}
		if c.err != nil {
			o.batch.AddFailure(c.context, c.err)
		}
		var votes []client.ObjectKey
		for i := range c.releases {
			rel := &c.releases[i]
			if o.batch.Verb == session.VerbRollback {
				o.batch.AddRollback(c.session.In(rel.Namespace), c.context, rel, o.irreversible)
			} else {
				votes = append(votes, client.ObjectKeyFromObject(rel))
			}
		}
		o.batch.AddVotes(ctx, c.session, c.context, votes)
	}
}

// expectDigests leaves out each candidate that the user has not named, and reports each digest without a candidate.
func (o *batchOptions) expectDigests() {
	b := &o.batch
	for _, it := range b.Items {
		isNamed := it.Digest != "" && slices.Contains(o.digests, it.Digest)
		if it.State != view.StateReady || isNamed {
			continue
		}
		problem := "--digest does not name the full digest of the current candidate, which may have changed since your review"
		if it.Active != "" && slices.Contains(o.digests, it.Active) {
			problem = "--digest names the revision that is already promoted, and there is a newer candidate"
		}
		it.Fail(fmt.Errorf("%s\nReview it: kubectl countersign diff %s -n %s", problem, it.Name, it.Namespace))
	}
	if b.Count(view.StateFailed) > 0 {
		return // the other digests can belong to these failures
	}
	asksForPromotion := b.Verb == session.VerbApprove || b.Verb == session.VerbBreakGlass
	for _, digest := range o.digests {
		isCandidate := slices.ContainsFunc(b.Items, func(it *session.Item) bool { return it.Digest == digest })
		isActive := slices.ContainsFunc(b.Items, func(it *session.Item) bool { return it.Active == digest })
		switch {
		case isCandidate:
		case isActive && asksForPromotion: // the user has what they asked for
			for _, it := range b.Items {
				it.HasNoEffect = it.HasNoEffect && it.Active != digest
			}
		case isActive:
			b.AddFailure("", fmt.Errorf("%s is already promoted\nTo revert that, roll it back", digest))
		default:
			b.AddFailure("", fmt.Errorf("%s is not the full digest of a chosen candidate", digest))
		}
	}
}

// phrases has the texts of each decision.
var phrases = map[session.Verb]struct {
	// question begins the question before the decision, and report begins the sentence after it.
	question, report string
	// nextStep introduces nextCommand, which the plugin suggests after a decision about one Release.
	nextStep, nextCommand string
}{
	session.VerbApprove:    {"Approve", "Approved", "See the result", "status"},
	session.VerbReject:     {"Reject", "Rejected", "To take that back", "withdraw"},
	session.VerbWithdraw:   {"Withdraw your vote on", "Withdrew your vote on", "See the result", "status"},
	session.VerbRollback:   {"Roll back", "Requested a rollback of", "See the result", "status"},
	session.VerbBreakGlass: {"Use break-glass for", "Used break-glass for", "Ask another person to review it", wording.ReviewVerb},
}

func (p *plugin) printRollbacks(ctx context.Context, b *session.Batch) {
	for i, move := range b.ReadRollbacks(ctx) {
		if move.To != "" {
			p.printLine("== %s: %s", b.Items[i].Label(), move.Text(p.outputStyle()))
		}
	}
}

// warnOfRestartsIn is warnOfRestarts for several rollbacks.
func (p *plugin) warnOfRestartsIn(ctx context.Context, b *session.Batch) {
	for i, warnings := range b.ReadRestarts(ctx) {
		for _, warning := range warnings {
			_, _ = fmt.Fprintf(p.ErrOut, "Warning: %s: %s\n", b.Items[i].Label(), wording.OneLine(warning))
		}
	}
}

// confirmBatch lists the Releases, and asks the only question.
func (p *plugin) confirmBatch(ctx context.Context, b *session.Batch) error {
	if b.Verb == session.VerbRollback {
		p.printRollbacks(ctx, b)
	}
	_, _ = fmt.Fprint(p.Out, b.Members().Text(p.outputStyle()))
	what := wording.Plural(b.Count(view.StateReady), "Release")
	if b.Verb == session.VerbRollback {
		return p.askToConfirm("Roll back "+what+"?", "--yes", "Check the list, then add --yes")
	}
	if it := b.Items[0]; len(b.Items) == 1 {
		what = fmt.Sprintf("candidate %s of Release %s in namespace %s", it.Versions.Candidate, it.Name, it.Namespace)
	}
	for _, it := range b.Items {
		if it.Diff != nil && it.Diff.Summary != nil && it.Diff.Summary.LeftOut != "" {
			p.printLine("Release %s: %s. The command diff has the full diff.", it.Name, it.Diff.Summary.LeftOut)
		}
		if it.State == view.StateReady && b.Verb != session.VerbReject {
			step := it.Versions.ToCandidate()
			p.printLine("A promotion moves %s.", describeMove(it.Release, step.From, step.To))
		}
	}
	question := phrases[b.Verb].question + " " + what + "?"
	return p.askToConfirm(question, "--digest", "Review the changes, then add the full digest of each candidate: --digest DIGEST")
}

// reportOutcome says what the plugin did. It returns an error unless the decision has reached every Release.
func (p *plugin) reportOutcome(b *session.Batch) error {
	words := phrases[b.Verb]
	done := b.Count(view.StateDone)
	failed := b.Count(view.StateFailed)
	if it := b.Items[0]; it.NeedsSecondPerson && it.State == view.StateDone { // break-glass takes only one Release
		p.printLine("Nothing is promoted yet. An author is unknown, so a second person must request break-glass too: %s",
			wording.PluginCommand(it.Release, "break-glass", "--ticket", "TICKET", "--reason", "REASON"))
		return nil
	}
	if done > 0 {
		p.printLine("%s %s.", words.report, wording.Plural(done, "Release"))
	}
	switch {
	case failed > 0 && done > 0:
		return errors.New("the decision did not reach every Release\nFix the failures in the list, then repeat the command")
	case failed > 0 && b.Count(view.StateReady) > 0:
		return errors.New("the plugin changed no vote, because of the failures in the list\n" +
			"Fix them, or add --partial to continue with the Releases that are ready")
	case failed > 0:
		return errors.New("the plugin changed nothing\nFix the failures in the list, then repeat the command")
	case !slices.ContainsFunc(b.Items, func(it *session.Item) bool { return !it.HasNoEffect }):
		return errors.New("the plugin changed nothing, because no candidate awaits a decision\n" +
			"A change of the manifests creates one. To see what is active: kubectl countersign status")
	case done == 0:
		p.printLine("There is nothing to do.")
	case len(b.Items) == 1 && b.Items[0].Context == "":
		command := wording.PluginCommand(b.Items[0].Release, words.nextCommand)
		if words.nextCommand == wording.ReviewVerb {
			command = wording.ReviewCommand(b.Items[0].Release)
		}
		p.printLine("%s: %s", words.nextStep, command)
	}
	return nil
}
