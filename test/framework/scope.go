// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

// T is the part of [testing.TB] that the framework uses. Shared fixtures and commands get one from [Share] and [Run].
type T interface {
	Cleanup(func())
	Context() context.Context
	Errorf(format string, args ...any)
	Failed() bool
	Fatalf(format string, args ...any)
	Helper()
	Logf(format string, args ...any)
	Name() string
	Output() io.Writer
	Skipf(format string, args ...any)
	TempDir() string
}

// Must fails the test immediately if err is not nil.
func Must(t T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// Context returns the context for requests. It is canceled when the process is interrupted. Unlike the context of a
// test, it remains valid in cleanup functions.
func Context() context.Context { return processContext }

var (
	processContext, interrupt = context.WithCancelCause(context.Background())
	// processScope owns the shared fixtures.
	processScope = &scope{name: "setup"}
)

// Main runs the tests of a package, and then tears down the fixtures of [Share]. Call it from TestMain.
func Main(m *testing.M) {
	flag.Parse()
	// At its timeout, go test panics without running any cleanup, which would leave a cluster behind.
	timeout := flag.Lookup("test.timeout").Value.(flag.Getter).Get().(time.Duration)
	if timeout > 0 {
		time.AfterFunc(timeout-min(timeout/10, time.Minute), func() { interrupt(errors.New("go test is about to time out")) })
	}
	exitAfter(func() bool { return m.Run() == 0 })
}

// Run is [Main] for a command, such as the demo. It exits with code 1 if body fails or skips.
func Run(name string, body func(T)) {
	exitAfter(func() bool {
		s := &scope{name: name}
		completed := s.call(func() { body(s) })
		s.close()
		return completed && !s.Failed()
	})
}

func exitAfter(run func() (passed bool)) {
	ctrllog.SetLogger(logr.Discard()) // controller-runtime prints a stack trace if no logger is set
	signaled, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	context.AfterFunc(signaled, func() {
		interrupt(errors.New("interrupted"))
		stop() // a second signal skips the cleanup
	})
	passed := run()
	processScope.close()
	if !passed || processScope.Failed() {
		os.Exit(1)
	}
	os.Exit(0)
}

// Share returns a fixture that the first caller sets up, and that lives until [Main] or [Run] ends. If the setup fails or
// skips, so does every test that uses the fixture.
func Share[V any](setUp func(T) V) func(T) V { return ShareWithin(processScope, setUp) }

// ShareWithin is [Share] for the subtests of one test. The fixture lives until that test ends.
func ShareWithin[V any](owner T, setUp func(T) V) func(T) V {
	var value V
	s := &scope{name: "setup"}
	setUpOnce := sync.OnceValue(func() bool {
		completed := s.call(func() { value = setUp(s) })
		owner.Cleanup(func() {
			s.close()
			if s.Failed() {
				owner.Errorf("a shared fixture failed")
			}
		})
		return completed
	})
	return func(t T) V {
		t.Helper()
		if setUpOnce() {
			return value
		}
		if s.Failed() {
			t.Fatalf("set up a shared fixture: %s", s.stopReason)
		}
		t.Skipf("%s", s.stopReason)
		return value
	}
}

// scope implements T outside a test.
type scope struct {
	name   string
	failed atomic.Bool

	mu         sync.Mutex
	cleanups   []func()
	stopReason string // the message of Fatalf or Skipf
}

// call runs f in its own goroutine, which Fatalf and Skipf end. It reports whether f returned normally.
func (s *scope) call(f func()) (completed bool) {
	var running sync.WaitGroup
	running.Go(func() {
		f()
		completed = true
	})
	running.Wait()
	return completed
}

func (s *scope) close() {
	for cleanup := s.popCleanup(); cleanup != nil; cleanup = s.popCleanup() {
		s.call(cleanup)
	}
}

func (s *scope) popCleanup() func() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.cleanups) == 0 {
		return nil
	}
	last := s.cleanups[len(s.cleanups)-1]
	s.cleanups = s.cleanups[:len(s.cleanups)-1]
	return last
}

func (s *scope) Cleanup(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanups = append(s.cleanups, f)
}

func (s *scope) Context() context.Context { return Context() }
func (s *scope) Failed() bool             { return s.failed.Load() }
func (s *scope) Helper()                  {}
func (s *scope) Name() string             { return s.name }
func (s *scope) Output() io.Writer        { return os.Stdout }

func (s *scope) Logf(format string, args ...any) { fmt.Printf(format+"\n", args...) }

func (s *scope) Errorf(format string, args ...any) {
	s.failed.Store(true)
	fmt.Fprintf(os.Stderr, "%s: %s\n", s.name, fmt.Sprintf(format, args...))
}

func (s *scope) Fatalf(format string, args ...any) {
	s.failed.Store(true)
	s.Skipf(format, args...)
}

func (s *scope) Skipf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopReason = fmt.Sprintf(format, args...)
	fmt.Fprintf(os.Stderr, "%s: %s\n", s.name, s.stopReason)
	runtime.Goexit()
}

func (s *scope) TempDir() string {
	dir, err := os.MkdirTemp("", "countersign-")
	Must(s, err)
	s.Cleanup(func() { Must(s, os.RemoveAll(dir)) })
	return dir
}
