// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

const (
	// lookDeadline is how long a read-only command is repeated until it prints the expected output.
	// A reader would repeat it too.
	lookDeadline = 90 * time.Second
	lookEvery    = 300 * time.Millisecond
)

// looks matches read-only commands, which can be repeated.
var looks = regexp.MustCompile(`^(curl \S+$|kubectl( --context \S+)? (get|describe|events|logs|auth|countersign (status|explain|diff|history|policies|doctor))\b)`)

// denial matches the error of a refused request.
var denial = regexp.MustCompile(`denied the request|denied request|Forbidden|forbidden|is invalid|refuses`)

// tally counts blocks, commands and outputs.
type tally struct {
	run, left, commands, outputs int
	failed                       []error
	filmed                       []exchange // the visible commands of the screenplay
}

// step is a command with its expected output, if the document shows any.
type step struct {
	line    int
	command string
	shown   *string
	whole   bool // shown is the whole output, and not only its end
	refused bool
}

// document runs the marked blocks of a document in one shell. It stops at the first unexpected
// result.
func (t *tally) document(ctx context.Context, d document, dir string) error {
	var start time.Time // of the first command that a reader sees, after the last limit
	commands := 0
	var sh *shell
	defer func() {
		if sh != nil {
			sh.close()
		}
	}()
	for i, p := range d.parts {
		switch p.mark.kind {
		case notRun:
			t.left++
			continue
		case output:
			continue // checked together with the previous block
		case within:
			took := time.Since(start)
			fmt.Printf("%s: %s after %.1f s and %d commands\n", d.name, p.mark.what, took.Seconds(), commands)
			if took > p.mark.limit || p.mark.most > 0 && commands > p.mark.most {
				return fmt.Errorf("%d: %s took %.1f s and %d commands, more than %s and %d", p.line, p.mark.what, took.Seconds(), commands, p.mark.limit, p.mark.most)
			}
			start, commands = time.Time{}, 0
			continue
		}
		if sh == nil {
			var err error
			if sh, err = newShell(ctx, dir); err != nil {
				return err
			}
		}
		var after *string
		if i+1 < len(d.parts) && d.parts[i+1].mark.kind == output {
			after = &d.parts[i+1].text
		}
		steps, err := stepsOf(p, after)
		if err != nil {
			return err
		}
		if p.mark.kind != prepare {
			commands += len(steps)
			if start.IsZero() {
				start = time.Now()
			}
		}
		printed := ""
		for _, s := range steps {
			begin := time.Now()
			out, err := t.step(ctx, sh, s, printed)
			first, _, _ := strings.Cut(s.command, "\n")
			fmt.Printf("%-7s %6.1f s  %s:%d  %s\n", result(err, s), time.Since(begin).Seconds(), d.name, s.line, first)
			if err != nil {
				return err
			}
			t.commands++
			printed += out
			if d.name == screenplay && p.mark.kind != prepare {
				t.filmed = append(t.filmed, exchange{s.command, out})
			}
		}
		if p.mark.kind != prepare {
			t.run++
		}
	}
	return nil
}

func result(err error, s step) string {
	switch {
	case err != nil:
		return "FAILED"
	case s.refused:
		return "refused"
	default:
		return "ok"
	}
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

// step runs one command. printed is the output of the earlier commands in the same block.
func (t *tally) step(ctx context.Context, sh *shell, s step, printed string) (string, error) {
	deadline := time.Now().Add(lookDeadline)
	for {
		out, code, err := sh.run(ctx, s.command)
		if err != nil {
			return out, fmt.Errorf("%d: %s: %w\n%s", s.line, s.command, err, out)
		}
		err = s.judge(out, code, printed)
		if err == nil {
			if s.shown != nil {
				t.outputs++
			}
			return out, nil
		}
		if s.shown == nil || !looks.MatchString(s.command) || time.Now().After(deadline) {
			return out, fmt.Errorf("%d: %w", s.line, err)
		}
		select {
		case <-ctx.Done():
			return out, ctx.Err()
		case <-time.After(lookEvery):
		}
	}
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
	shown, printed := *s.shown, printed+out
	if s.whole {
		printed = out
	}
	if !fits(shown, printed, s.whole) {
		return errors.New(s.command + "\nprinted:\n" + printed + "but the document shows:\n" + shown)
	}
	return nil
}
