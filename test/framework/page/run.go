// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package page

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/test/framework"
)

// outputTimeout is how long a read-only command is repeated until it prints the expected output. A reader would repeat it too.
const outputTimeout = 90 * time.Second

// readOnly matches the commands that can be repeated.
var readOnly = regexp.MustCompile(
	`^(curl \S+$|kubectl( --context \S+)? (get|describe|events|logs|auth|countersign (status|diff|history|policies|doctor))\b)`)

// denial matches the error of a refused request.
var denial = regexp.MustCompile(`denied the request|denied request|Forbidden|forbidden|is invalid|refuses`)

// step is a command with its expected output, if the page shows any.
type step struct {
	line    int
	command string
	shown   *string
	whole   bool // shown is the whole output, and not only its end
	refused bool
}

// Exchange is a command that a reader sees, with its output.
type Exchange struct{ Command, Output string }

// Examples returns the commands that the page shows with a prompt, and the output below each. That includes blocks that do not run.
func (d Page) Examples() (examples []Exchange, err error) {
	for _, p := range d.parts {
		if !strings.HasPrefix(p.text, prompt) {
			continue
		}
		steps, err := session(p.text, p.line+1)
		if err != nil {
			return nil, fmt.Errorf("%s:%w", d.Name, err)
		}
		for _, s := range steps {
			examples = append(examples, Exchange{s.command, *s.shown})
		}
	}
	return examples, nil
}

// Options configure [Open].
type Options struct {
	// Dir is the first working directory.
	Dir string
	// Env has additional variables, as NAME=VALUE.
	Env []string
	// With has words to replace in all commands, each followed by its value.
	With []string
}

// Terminal runs the blocks of a page in one shell. Each method fails the test at the first unexpected result.
type Terminal struct {
	t      framework.T
	page   Page
	shell  *shell
	values *strings.Replacer
	// next is the index of the first part that has not run.
	next  int
	spent effort
}

// Open starts a shell. The caller must close it.
func Open(t framework.T, d Page, options Options) *Terminal {
	sh, err := newShell(framework.Context(), options.Dir, options.Env)
	framework.Must(t, err)
	return &Terminal{t: t, page: d, shell: sh, values: strings.NewReplacer(options.With...)}
}

// Close ends the shell. It fails the test if a block has not run.
func (term *Terminal) Close() {
	term.shell.close()
	if !term.t.Failed() && slices.ContainsFunc(term.page.parts[term.next:], part.isExecutable) {
		term.t.Errorf("%s: the blocks from line %d have not run", term.page.Name, term.page.parts[term.next].line)
	}
}

// RunAll runs the remaining blocks.
func (term *Terminal) RunAll() (transcript []Exchange) {
	for term.next < len(term.page.parts) {
		transcript = append(transcript, term.runNextPart()...)
	}
	return transcript
}

// RunSection runs the blocks under a heading, which must be the next one with blocks.
func (term *Terminal) RunSection(heading string) {
	first := term.next
	for term.next < len(term.page.parts) && term.page.parts[term.next].section == heading {
		term.runNextPart()
	}
	if term.next == first {
		term.t.Fatalf("%s: the next block is not under the heading %q", term.page.Name, heading)
	}
}

// RunAgain repeats the blocks under an earlier heading.
func (term *Terminal) RunAgain(heading string) {
	next := term.next
	term.next = slices.IndexFunc(term.page.parts[:next], func(p part) bool { return p.section == heading })
	if term.next < 0 {
		term.next = next
		term.t.Fatalf("%s: no block under the heading %q has run", term.page.Name, heading)
	}
	term.RunSection(heading)
	term.next = next
}

// Run runs a command that the page does not show, and returns its output.
func (term *Terminal) Run(command string) string {
	return term.runStep(step{command: command}, "")
}

// RunDenied is [Terminal.Run] for a command that the API server must deny.
func (term *Terminal) RunDenied(command string) string {
	return term.runStep(step{command: command, refused: true}, "")
}

func (term *Terminal) runNextPart() (transcript []Exchange) {
	p := term.page.parts[term.next]
	shown := term.page.outputAfter(term.next)
	term.next++
	if p.mark.kind == within {
		term.spent.check(term.t, term.page.Name, p)
		term.spent = effort{}
	}
	if !p.isExecutable() {
		return nil
	}

	steps, err := stepsOf(p, shown)
	framework.Must(term.t, err)
	isVisible := p.mark.kind != prepare
	if isVisible {
		term.spent.start = cmp.Or(term.spent.start, time.Now())
		term.spent.commands += len(steps)
	}
	printed := ""
	for _, s := range steps {
		out := term.runStep(s, printed)
		printed += out
		if isVisible {
			transcript = append(transcript, Exchange{s.command, out})
		}
	}
	return transcript
}

// effort measures the visible commands since the last mark "within".
type effort struct {
	start    time.Time
	commands int
}

func (e effort) check(t framework.T, page string, p part) {
	took := time.Since(e.start)
	result := fmt.Sprintf("%s:%d: %s took %.1f s and %d commands", page, p.line, p.mark.what, took.Seconds(), e.commands)
	hasTooManyCommands := p.mark.most > 0 && e.commands > p.mark.most
	if took > p.mark.limit || hasTooManyCommands {
		t.Fatalf("%s; the limits are %s and %d", result, p.mark.limit, p.mark.most)
	}
	t.Logf("%s", result)
}

// stepsOf returns the commands of a block. In a block with prompts, each command is followed by its
// output. Otherwise, after is the output of the last command.
func stepsOf(p part, after *string) ([]step, error) {
	read := split
	if strings.HasPrefix(p.text, prompt) {
		read = session
	}
	steps, err := read(p.text, p.line+1)
	if last := len(steps) - 1; last >= 0 && after != nil {
		steps[last].shown = after
	}
	values := strings.NewReplacer(p.mark.with...)
	for i := range steps {
		steps[i].command = values.Replace(steps[i].command)
		steps[i].refused = p.mark.kind == refused
	}
	return steps, err
}

const prompt = "$ "

func session(text string, line int) ([]step, error) {
	var steps []step
	for at, l := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if command, ok := strings.CutPrefix(l, prompt); ok {
			if _, err := split(command, line+at); err != nil {
				return nil, err
			}
			shown := ""
			steps = append(steps, step{line: line + at, command: command, shown: &shown, whole: true})
			continue
		}
		if len(steps) == 0 {
			return nil, fmt.Errorf("%d: output before the first command", line+at)
		}
		*steps[len(steps)-1].shown += l + "\n"
	}
	return steps, nil
}

// runStep runs one command, and returns its output. printed is the output of the earlier commands in the same block.
func (term *Terminal) runStep(s step, printed string) (out string) {
	t := term.t
	s.command = term.values.Replace(s.command)
	start := time.Now()
	location := fmt.Sprint(term.page.Name, ":", s.line)
	attempt := func() error {
		result, code, err := term.shell.run(framework.Context(), s.command)
		if err != nil {
			t.Fatalf("%s: %s: %v\n%s", location, s.command, err, result)
		}
		out = result
		return s.judge(out, code, printed)
	}
	if s.shown != nil && readOnly.MatchString(s.command) {
		framework.EventuallyWithin(t, outputTimeout, location+" prints the documented output", attempt)
	} else if err := attempt(); err != nil {
		t.Fatalf("%s: %v", location, err)
	}
	firstLine, _, _ := strings.Cut(s.command, "\n")
	t.Logf("%6.1f s  %s  %s\n%s", time.Since(start).Seconds(), location, firstLine, out)
	return out
}

func (s step) judge(out string, code int, printed string) error {
	switch {
	case s.refused && code == 0:
		return fmt.Errorf("%s\nwas not refused; it printed:\n%s", s.command, out)
	case s.refused && !denial.MatchString(out):
		return fmt.Errorf("%s\nfailed, but was not refused:\n%s", s.command, out)
	case !s.refused && code != 0:
		return fmt.Errorf("%s\nended with exit code %d; it printed:\n%s", s.command, code, out)
	}
	if s.shown == nil {
		return nil
	}
	shown := *s.shown
	printed += out
	if s.whole {
		printed = out
	}
	if !fits(shown, printed, s.whole) {
		return errors.New(s.command + "\nprinted:\n" + printed + "but the page shows:\n" + shown)
	}
	return nil
}
