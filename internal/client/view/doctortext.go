// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/countersign/countersign/internal/text/wording"
)

// doctorWidth is the length of the longest line. The logs of pipelines often cut or scroll longer ones.
const doctorWidth = 120

var levelOfState = map[string]Level{StateFail: bad, StateWarn: doubtful, StatePass: good}

// Text prints the report.
func (c Checkup) Text(style Style) string {
	p := &page{Style: style}
	headline := c.headline()
	for _, line := range wrap(makePrintable(headline.text), doctorWidth) {
		p.printLine(cell{line, headline.level})
	}
	p.printLine()
	p.printFindings(c.Findings)
	p.printProposals(c.WorkloadExceptions)
	p.printHeading("For information: these actions move traffic without an approval, and the audit trail records each use")
	p.printFindings(c.Exceptions)
	p.printHeading("Not checked: review these yourself (docs/security/threat-model.md)")
	p.printFindings(c.NotExamined)
	return p.String()
}

func (c Checkup) headline() cell {
	failed := c.Count(StateFail)
	warnings := c.Count(StateWarn)
	counts := fmt.Sprintf("Approval checks for namespace %s: %d failed, %s, %d passed.",
		c.Namespace, failed, wording.Plural(warnings, "warning"), c.Count(StatePass))
	switch {
	case c.IsPreflight:
		return cell{counts + " Countersign is not installed, so this report says what would apply after its installation.", doubtful}
	case c.operatorIsStopped:
		return cell{counts + " " + Stopped, bad}
	case failed > 0:
		return cell{counts + " Promotions may be blocked until you fix the failures. Automatic rollbacks still work.", bad}
	case warnings > 0:
		return cell{counts, doubtful}
	}
	return cell{counts, good}
}

// printFindings prints a table with the columns state, name and text. Only the text wraps, so a message cannot imitate a row.
func (p *page) printFindings(findings []Finding) {
	const stateAndGaps = len("  warn    ")
	nameWidth := 0
	for _, f := range findings {
		nameWidth = max(nameWidth, len(f.Name))
	}
	var rows [][]cell
	for _, f := range findings {
		label := newRow(cell{f.State, levelOfState[f.State]}, f.Name)
		for _, line := range f.lines(doctorWidth - stateAndGaps - nameWidth) {
			rows = append(rows, append(label, cell{text: line}))
			label = newRow("", "")
		}
	}
	p.printTable(rows)
}

// lines returns the text of a finding in lines of at most width characters.
func (f Finding) lines(width int) (lines []string) {
	paragraphs := []string{f.Says}
	for _, grant := range f.Grants {
		paragraphs = append(paragraphs, fmt.Sprintf("- %s (%s)", grant.Subject, grant.Binding))
	}
	if f.Remedy != "" {
		paragraphs = append(paragraphs, "Remedy: "+f.Remedy+formatUnlessEmpty(f.Decision, " (threat model, decision %d)"))
	}
	for _, paragraph := range paragraphs {
		lines = append(lines, wrap(makePrintable(paragraph), width)...)
	}

	// A backslash keeps a wrapped command usable in a shell.
	const indent, continuation = "  ", ` \`
	command := wrap(makePrintable(f.Command), width-len(indent+continuation))
	for i, line := range command {
		if i < len(command)-1 {
			line += continuation
		}
		lines = append(lines, indent+line)
	}
	return lines
}

// wrap breaks a text at spaces into lines of at most width characters. It splits only a word that is longer than a line.
func wrap(text string, width int) (lines []string) {
	for word := range strings.FieldsSeq(text) {
		last := len(lines) - 1
		if last >= 0 && utf8.RuneCountInString(lines[last]+" "+word) <= width {
			lines[last] += " " + word
			continue
		}
		for part := range slices.Chunk([]rune(word), width) {
			lines = append(lines, string(part))
		}
	}
	return lines
}
