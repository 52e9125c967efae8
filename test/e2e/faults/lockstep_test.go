// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"sync"
	"testing"
)

// lockstep is a group of subtests whose steps the parent test schedules, so that all of them can be prepared before a fault
// that they share. t.Parallel cannot do that: with more subtests than -parallel allows, a barrier would deadlock.
//
// A subtest that has failed fatally takes no further steps. The parent must defer abort.
type lockstep[S any] []*subtest[S]

type subtest[S any] struct {
	steps chan func(*testing.T, S)
	// idle gets a value whenever the subtest awaits a step. It is closed when the subtest has ended.
	idle      chan struct{}
	isRunning bool
}

// add starts a subtest, unless -run excludes it. Each of its steps gets the state.
func (l *lockstep[S]) add(parent *testing.T, name string, state S) {
	s := &subtest[S]{steps: make(chan func(*testing.T, S)), idle: make(chan struct{})}
	go func() {
		defer close(s.idle)
		parent.Run(name, func(t *testing.T) {
			s.idle <- struct{}{}
			for step := range s.steps {
				step(t, state)
				s.idle <- struct{}{}
			}
		})
	}()
	s.awaitIdle()
	if s.isRunning {
		*l = append(*l, s)
	}
}

// runConcurrently runs a step in all subtests, and waits for them.
func (l *lockstep[S]) runConcurrently(step func(*testing.T, S)) {
	var running sync.WaitGroup
	for _, s := range *l {
		running.Go(func() { s.run(step) })
	}
	running.Wait()
}

// finishInOrder runs the last step and the cleanup of one subtest after the other.
func (l *lockstep[S]) finishInOrder(step func(*testing.T, S)) {
	for _, s := range *l {
		s.run(step)
		close(s.steps)
		s.awaitIdle()
	}
}

// abort fails the subtests that have not finished.
func (l *lockstep[S]) abort() {
	l.runConcurrently(func(t *testing.T, _ S) { t.Fatal("the parent test has stopped early") })
}

func (s *subtest[S]) run(step func(*testing.T, S)) {
	if s.isRunning {
		s.steps <- step
		s.awaitIdle()
	}
}

func (s *subtest[S]) awaitIdle() { _, s.isRunning = <-s.idle }
