// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/text/wording"
)

// askToConfirm asks the user a question. A script has no terminal, so it must pass a flag instead, as advice says.
func (p *plugin) askToConfirm(question, flag, advice string) error {
	if !p.terminal.Interactive {
		return fmt.Errorf("%s is required without a terminal\n%s", flag, advice)
	}
	_, _ = fmt.Fprintf(p.Out, "%s [y/N] ", question)
	answer, _ := bufio.NewReader(p.In).ReadString('\n') // no answer is no
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return errors.New("canceled: the plugin changed nothing")
	}
	return nil
}

// withYesFlag adds --yes, which skips the confirmation prompt of a command.
func (p *plugin) withYesFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVarP(&p.yes, "yes", "y", false, "Skip the confirmation prompt")
	return cmd
}

// asksAboutTraffic reports whether a person can answer, and has not answered yet. A script is not asked, so its rollback never waits.
func (p *plugin) asksAboutTraffic() bool { return p.terminal.Interactive && !p.yes }

// confirmTraffic asks a person in a terminal before a command moves traffic. The question has to name both versions.
func (p *plugin) confirmTraffic(format string, args ...any) error {
	if !p.asksAboutTraffic() {
		return nil
	}
	return p.askToConfirm(wording.OneLine(fmt.Sprintf(format, args...)), "", "")
}

// confirmMove is confirmTraffic with the consequences before the question.
func (p *plugin) confirmMove(ctx context.Context, s *session.Session, rel *v1alpha2.Release, to view.Destination, question string) error {
	if !p.asksAboutTraffic() {
		return nil
	}
	move := s.ReadMove(ctx, rel, to)
	p.printLine("%s", move.Text(p.outputStyle()))
	return p.confirmTraffic(question, describeMove(rel, move.From, move.To))
}

// warnOfRestarts names the databases that a move restarts, unless confirmMove has done so. It follows the request, so that
// no rollback waits for its reads.
func (p *plugin) warnOfRestarts(ctx context.Context, s *session.Session, rel *v1alpha2.Release, to view.Destination) {
	if p.asksAboutTraffic() {
		return
	}
	for _, warning := range s.ReadRestarts(ctx, rel, to) {
		_, _ = fmt.Fprintln(p.ErrOut, "Warning:", wording.OneLine(warning))
	}
}

// confirmRemovalOfBlocker is for a command that can end the last wait of a candidate, such as resume. It does not ask if the
// candidate still needs an approval, because the approver then gets that question.
func (p *plugin) confirmRemovalOfBlocker(ctx context.Context, s *session.Session, rel *v1alpha2.Release) error {
	candidate := rel.Status.Candidate
	blockers := rel.Status.Blockers
	switch {
	case candidate == nil || candidate.Halted != nil || blockers.Find(v1alpha2.ReasonAwaitingApproval) != nil:
		return nil
	case blockers.Find(v1alpha2.ReasonRejected) != nil: // A veto hides the other blockers.
		return p.confirmMove(ctx, s, rel, view.ToCandidate, "If the candidate has its approvals, this moves %s. Continue?")
	}
	return p.confirmMove(ctx, s, rel, view.ToCandidate, "The candidate waits for no approval, so this can move %s. Continue?")
}

// describeMove returns, for example, "the traffic of shop in namespace prod from 1.4 to 1.5". from is empty for a first version.
func describeMove(rel *v1alpha2.Release, from, to string) string {
	if from != "" {
		from = " from " + from
	}
	return wording.OneLine(fmt.Sprintf("the traffic of %s in namespace %s%s to %s", rel.Name, rel.Namespace, from, to))
}
