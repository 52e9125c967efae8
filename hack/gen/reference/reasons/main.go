// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command reasons generates docs/operations/troubleshooting.md from the comments in
// api/v1alpha2/conditions.go. The page explains each reason of a condition.
//
//	hack/run gen/reference/reasons docs/operations/troubleshooting.md
package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"slices"
	"strconv"
	"strings"
)

const source = "api/v1alpha2/conditions.go"

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: hack/run gen/reference/reasons FILE")
		os.Exit(2)
	}
	if err := write(source, os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "reasons:", err)
		os.Exit(1)
	}
}

// entry is a condition or a reason with the parts of its comment.
type entry struct {
	value string
	means string
	on    []string // such as Stalled=True
	next  string
	run   string
}

func (e entry) needsAction() bool {
	return !strings.HasPrefix(e.next, "nothing.")
}

func write(from, to string) error {
	conditions, reasons, err := read(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, page(conditions, reasons), 0o644)
}

// read returns the constants whose names begin with Condition and Reason.
func read(file string) (conditions, reasons []entry, err error) {
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
	if err != nil {
		return nil, nil, err
	}
	for _, d := range f.Decls {
		group, ok := d.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, s := range group.Specs {
			spec, ok := s.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				continue
			}
			name := spec.Names[0].Name
			value, err := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
			if err != nil {
				return nil, nil, err
			}
			e, err := parse(name, value, spec.Doc.Text())
			if err != nil {
				return nil, nil, err
			}
			if strings.HasPrefix(name, "Condition") {
				conditions = append(conditions, e)
				continue
			}
			if len(e.on) == 0 || e.next == "" || e.run == "" {
				return nil, nil, fmt.Errorf("%s: the comment of %s needs lines that begin with On:, Next: and Run:", file, name)
			}
			reasons = append(reasons, e)
		}
	}
	slices.SortFunc(reasons, func(a, b entry) int { return cmp.Compare(a.value, b.value) })
	return conditions, reasons, nil
}

// parse parses a comment: a sentence, and lines that begin with a word and a colon.
func parse(name, value, comment string) (entry, error) {
	e := entry{value: value}
	fields := map[string]string{}
	field := "means"
	for line := range strings.SplitSeq(strings.TrimSpace(comment), "\n") {
		word, rest, ok := strings.Cut(line, ": ")
		if ok && (word == "On" || word == "Next" || word == "Run") {
			field, line = word, rest
		}
		fields[field] = strings.TrimSpace(fields[field] + " " + strings.TrimSpace(line))
	}
	means, ok := strings.CutPrefix(fields["means"], name+": ")
	if !ok {
		return entry{}, fmt.Errorf("the comment of %s does not begin with %q", name, name+": ")
	}
	e.means, e.next, e.run = means, fields["Next"], fields["Run"]
	if on := strings.TrimSuffix(fields["On"], "."); on != "" {
		e.on = strings.Split(on, ", ")
	}
	return e, nil
}

const introduction = `# Troubleshooting

<!-- Generated from api/v1alpha2/conditions.go by make generate. -->

To troubleshoot a Release that is not progressing, start with its conditions. They report the cause and the next action:

<!-- prepare
. test/e2e/docs/stage.sh
stage trouble
release v1
-->
<!-- run -->
` + "```" + `
kubectl get release shop
kubectl get release shop -o jsonpath='{range .status.conditions[*]}{.type}={.status} {.reason}: {.message}{"\n"}{end}'
kubectl events --for release/shop
` + "```" + `

<!-- prepare
kubectl() { case "$*" in *--watch*) ;; *) command kubectl --context admin "$@" || { echo "kubectl $*"; exit 1; } ;; esac; }
commands=$(grep -oE '^.kubectl (get|describe) .*.$' docs/operations/troubleshooting.md | cut -c2- | sed -e 's/.$//' -e 's/RELEASE-COLOR\|DEPLOYMENT/shop-blue/g' -e 's/RELEASE\|SERVICE/shop/g' -e 's/NAMESPACE/trouble/g' | sort -u)
test "$(wc -l <<<"$commands")" -gt 15 && (eval "$commands")
unset -f kubectl
-->

With the [plugin](../reference/plugin.md), ` + "`kubectl countersign status`" + ` shows the same information in one view.
If a check fails, see [troubleshooting for checks](../user-guide/checks.md#common-failures).

If the status never changes, run ` + "`kubectl get deployment countersign-operator -n countersign-system`" + `.
If it has no available replica, [restore the operator](recovery.md#operator-recovery).

Look up the condition's reason below. In the commands, replace the uppercase placeholders with your own values.

`

func page(conditions, reasons []entry) []byte {
	var b bytes.Buffer
	b.WriteString(introduction)
	b.WriteString("## Conditions\n\n| Condition | Meaning |\n|---|---|\n")
	for _, c := range conditions {
		fmt.Fprintf(&b, "| `%s` | %s |\n", c.value, upper(c.means))
	}
	b.WriteString("\n## Reasons that need no action\n\n| Reason | Meaning |\n|---|---|\n")
	for _, r := range reasons {
		if !r.needsAction() {
			fmt.Fprintf(&b, "| `%s` | %s |\n", r.value, upper(r.means))
		}
	}
	b.WriteString("\n## Other reasons\n")
	for _, r := range reasons {
		if r.needsAction() {
			fmt.Fprintf(&b, "\n### %s\n\n%s\n\n**Next**: %s\n`%s`\n", r.value, upper(r.means), r.next, r.run)
		}
	}
	return b.Bytes()
}

// upper capitalizes the first letter.
func upper(s string) string {
	for _, name := range []string{"spec."} { // field names stay as they are
		if strings.HasPrefix(s, name) {
			return s
		}
	}
	return strings.ToUpper(s[:1]) + s[1:]
}
