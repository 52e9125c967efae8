// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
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

// step is a command with its expected output, if the document shows any.
type step struct {
	line    int
	command string
	shown   *string
	whole   bool // shown is the whole output, and not only its end
	refused bool
}

// runDocument runs the marked blocks of a document in one shell, and stops at the first unexpected result. It returns the
// commands that a reader sees, with their output.
func runDocument(t framework.T, d document, dir string) (transcript []exchange) {
	sh, err := newShell(framework.Context(), dir)
	framework.Must(t, err)
	defer sh.close()
	defer func() {
		if t.Failed() {
			saveArtifacts(t)
		}
	}()

	var spent effort
	for i, p := range d.parts {
		if p.mark.kind == within {
			spent.check(t, d.name, p)
			spent = effort{}
		}
		if !p.isExecutable() {
			continue
		}
		steps, err := stepsOf(p, d.outputAfter(i))
		if err != nil {
			t.Fatalf("%s:%v", d.name, err)
		}
		isVisible := p.mark.kind != prepare
		if isVisible {
			spent.start = cmp.Or(spent.start, time.Now())
			spent.commands += len(steps)
		}
		printed := ""
		for _, s := range steps {
			out := runPrePromotionJob(t, sh, d.name, s, printed)
			printed += out
			if isVisible {
				transcript = append(transcript, exchange{s.command, out})
			}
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

// runPrePromotionJob runs one command, and returns its output. printed is the output of the earlier commands in the same block.
func runPrePromotionJob(t framework.T, sh *shell, page string, s step, printed string) (out string) {
	start := time.Now()
	location := fmt.Sprint(page, ":", s.line)
	attempt := func() error {
		result, code, err := sh.run(framework.Context(), s.command)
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
	t.Logf("%6.1f s  %s  %s", time.Since(start).Seconds(), location, firstLine)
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
		return errors.New(s.command + "\nprinted:\n" + printed + "but the document shows:\n" + shown)
	}
	return nil
}

func TestRunDocumentReturnsVisibleCommands(t *testing.T) {
	const page = "<!-- prepare\nname=shop\n-->\n" +
		"<!-- not run: it fails -->\n```\nfalse\n```\n" +
		"<!-- run -->\n```\necho $name\n```\n" +
		"<!-- output -->\n```\nshop\n```\n" +
		"<!-- within: 5m and 1 commands, the name -->\n"
	d, err := parse("page.md", []byte(page))
	framework.Must(t, err)
	got := runDocument(t, d, t.TempDir())
	want := []exchange{{command: "echo $name", output: "shop\n"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
