// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package page

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// commandDeadline is the time limit of a command. No command needs that long after the cluster's
// programs are built.
const commandDeadline = 20 * time.Minute

// shell is a bash process that runs all commands of a page, so that they share their variables.
type shell struct {
	cmd     *exec.Cmd
	in      io.WriteCloser
	codes   *bufio.Reader
	scratch string
}

func newShell(ctx context.Context, dir string, env []string) (*shell, error) {
	scratch, err := os.MkdirTemp("", "countersign-docs-")
	if err != nil {
		return nil, err
	}
	s := &shell{cmd: exec.CommandContext(ctx, "bash", "--noprofile", "--norc"), scratch: scratch}
	s.cmd.Dir = dir
	s.cmd.Env = append(slices.DeleteFunc(os.Environ(), isMakeVariable), env...)
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	s.cmd.Cancel = s.kill
	read, write, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	s.codes = bufio.NewReader(read)
	s.cmd.ExtraFiles = []*os.File{write}
	s.cmd.Stderr = os.Stderr
	if s.in, err = s.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	return s, errors.Join(write.Close(), s.say("set -o pipefail"))
}

// isMakeVariable reports whether a variable would pass the arguments of make test-e2e on to the make commands of a page.
func isMakeVariable(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return slices.Contains([]string{"MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "MFLAGS", "SUITE", "RUN", "FLAGS"}, name)
}

func (s *shell) say(line string) error {
	_, err := io.WriteString(s.in, line+"\n")
	return err
}

// run returns the output of a command on both streams, and its exit code.
func (s *shell) run(ctx context.Context, command string) (out string, code int, err error) {
	script := filepath.Join(s.scratch, "command")
	result := filepath.Join(s.scratch, "output")
	if err := os.WriteFile(script, []byte(command+"\n"), 0o600); err != nil {
		return "", 0, err
	}
	if err := s.say(fmt.Sprintf(". '%s' >'%s' 2>&1 </dev/null; echo $? >&3", script, result)); err != nil {
		return "", 0, err
	}
	// End a command that hangs together with its shell.
	late := time.AfterFunc(commandDeadline, func() { _ = s.kill() })
	line, readErr := s.codes.ReadString('\n')
	inTime := late.Stop()
	printed, err := os.ReadFile(result)
	switch {
	case ctx.Err() != nil:
		return string(printed), 0, ctx.Err()
	case !inTime:
		return string(printed), 0, fmt.Errorf("did not end within %s", commandDeadline)
	case readErr != nil:
		return string(printed), 0, errors.New("the command ended the shell")
	case err != nil:
		return "", 0, err
	}
	code, err = strconv.Atoi(strings.TrimSpace(line))
	return string(printed), code, err
}

func (s *shell) kill() error { return syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL) }

func (s *shell) close() {
	_ = s.in.Close()
	_ = s.cmd.Wait()
	_ = os.RemoveAll(s.scratch)
}

// split returns the commands of a block. A command ends at the line at which bash accepts it as
// complete.
func split(text string, line int) ([]step, error) {
	var steps []step
	var open []string
	for at, l := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		if len(open) == 0 && (strings.TrimSpace(l) == "" || strings.HasPrefix(strings.TrimSpace(l), "#")) {
			continue
		}
		open = append(open, l)
		if strings.HasSuffix(l, `\`) || !complete(strings.Join(open, "\n")) {
			continue
		}
		steps = append(steps, step{line: line + at + 1 - len(open), command: strings.Join(open, "\n")})
		open = nil
	}
	if len(open) > 0 {
		return nil, fmt.Errorf("%d: bash cannot parse this:\n%s", line, strings.Join(open, "\n"))
	}
	return steps, nil
}

// complete reports whether bash accepts a text. It does not if a loop or here-document has no end.
func complete(text string) bool {
	cmd := exec.Command("bash", "-n")
	cmd.Stdin = strings.NewReader(text + "\n")
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	return cmd.Run() == nil && complaint.Len() == 0
}
