// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// GuardOthers is the line of doctor about workloads that belong to no Release.
const GuardOthers = "other workloads"

// othersShown is how many workloads a report names.
const othersShown = 10

// Others are the workloads of a namespace whose Pods belong to no Release and have no exception.
type Others struct {
	Namespace string
	// Workloads has the exception that each of them would need, by names such as deployment/redis.
	Workloads map[string]unmanaged.Proposal
	// DeniedBy is a policy that denies new ones, or empty.
	DeniedBy string
	// Unread says why the list may be incomplete, or is empty.
	Unread string
	// ListsAll is true if the report names each workload, and not only the first ones.
	ListsAll bool
}

// checkUnmanagedWorkloads never fails, because other workloads stop no promotion.
func (c *Checkup) checkUnmanagedWorkloads(o *Others) {
	switch {
	case o == nil:
	case len(o.Workloads) > 0:
		names := slices.Sorted(maps.Keys(o.Workloads))
		shown := len(names)
		if !o.ListsAll {
			shown = min(shown, othersShown)
		}
		for _, name := range names[:shown] {
			c.WorkloadExceptions = append(c.WorkloadExceptions, o.Workloads[name])
		}
		denied := formatUnlessEmpty(o.DeniedBy, "They keep running, but ApprovalPolicy %s denies their replacements")
		c.addFinding(GuardOthers, StateWarn, "Namespace %s has Pods that no Release runs: %s. %s",
			o.Namespace, wording.Few(names, shown),
			cmp.Or(o.Unread, denied, "They can change without approval"))
		c.advise("add them to a Release, or to unmanagedWorkloads.except of an ApprovalPolicy; see docs/user-guide/workloads.md", "")
	case o.Unread != "":
		c.addFinding(GuardOthers, StateWarn, "%s", o.Unread)
	default:
		policy := cmp.Or(formatUnlessEmpty(o.DeniedBy, "ApprovalPolicy %s"), "no policy")
		c.addFinding(GuardOthers, StatePass, "Namespace %s has no Pods outside a Release, and %s denies new ones", o.Namespace, policy)
	}
}

// printProposals prints YAML that a policy owner can paste.
func (p *page) printProposals(proposals []unmanaged.Proposal) {
	if len(proposals) == 0 {
		return
	}
	p.printHeading("Exceptions for the other workloads, if no Release can run them: entries of spec.unmanagedWorkloads.except")
	for _, proposal := range proposals {
		p.text.WriteString("    - name: " + quoteForYAML(proposal.Name) + "\n")
		if len(proposal.Tags) > 0 {
			p.text.WriteString("      # The workload has a tag without a digest. It matches only if it names each image with its digest.\n")
		}
		p.printYAMLList("images", proposal.Images)
		p.printYAMLList("commands", proposal.Commands)
		p.printYAMLList("env", proposal.Env)
		p.printYAMLList("paths", proposal.Paths)
	}
}

func (p *page) printYAMLList(field string, values []string) {
	if len(values) > 0 {
		p.text.WriteString("      " + field + ":\n")
	}
	for _, value := range values {
		item := quoteForYAML(value)
		if value == "*" {
			item += " # This wildcard allows every value, and with that arbitrary code in most images."
		}
		p.text.WriteString("      - " + item + "\n")
	}
}

// quoteForYAML keeps an author's text exact and visible, within the width of the report. YAML has all escapes that Go writes, and joins
// lines that end in a backslash: https://yaml.org/spec/1.2.2/#731-double-quoted-style
func quoteForYAML(value string) string {
	const indent, width = "        ", 100
	lines := []string{""}
	for _, char := range value {
		quoted := strconv.QuoteToASCII(string(char))
		escaped := quoted[1 : len(quoted)-1]
		last := len(lines) - 1
		if len(lines[last]) < width {
			lines[last] += escaped
			continue
		}
		lines = append(lines, strings.Replace(escaped, " ", `\ `, 1)) // YAML drops the spaces at the start of a line.
	}
	return `"` + strings.Join(lines, "\\\n"+indent) + `"`
}
