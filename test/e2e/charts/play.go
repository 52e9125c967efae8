// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
)

// playChart plays the changes of a chart in order. After a failure, it installs the chart again, so that one difference counts once.
func (l *lab) playChart(ctx context.Context, c *chart, r *report) error {
	changes, err := c.planChanges(ctx)
	if err != nil {
		return err
	}
	var planned scaffold.Manifests
	for _, next := range changes {
		if next.to != nil {
			planned = append(planned, next.to.manifests...)
		}
	}
	answerOnPorts(planned)

	s := &series{pair: l.newPair(c, planned), report: r, failsToInstall: sets.New[*state](), counted: sets.New[string]()}
	defer func() { s.remove(ctx) }()
	for _, next := range selectChanges(changes) {
		result, err := s.playInTime(ctx, next)
		if err != nil {
			return fmt.Errorf("%s: %w", next.name, err)
		}
		result.addTo(s.counted)
		r.addResult(c, result)
	}
	return nil
}

// A series plays the changes of one chart, in as many pairs of namespaces as it needs.
type series struct {
	*pair
	report *report
	// failsToInstall has the states whose installation has failed, and counted has the findings that the report has.
	failsToInstall sets.Set[*state]
	counted        sets.Set[string]
}

// playInTime plays a change again if it fails on a machine that was too busy. For example, after a timeout of the webhook,
// the operator rightly knows no author, and Helm prints no warning. The third attempt counts in any case.
func (s *series) playInTime(ctx context.Context, c change) (*result, error) {
	for attempt := 1; ; attempt++ {
		if err := s.prepareFor(ctx, c); err != nil {
			return nil, err
		}
		if !s.canPlay(c) {
			return &result{change: c, skipped: "the step before it has failed"}, nil
		}
		played, err := s.playChange(ctx, c)
		if err != nil {
			return nil, err
		}
		mayRepeat := played.disturbance != "" && attempt < 3 && c.verb != rollback
		if len(played.findings) > 0 && mayRepeat {
			s.report.addReplay(s.chart, played)
			s.state = nil
			continue
		}
		if c.verb == install && s.state == nil {
			s.failsToInstall.Insert(c.to)
		}
		return played, nil
	}
}

// prepareFor installs the state from which a change begins, unless that state already runs.
func (s *series) prepareFor(ctx context.Context, c change) error {
	if c.from == nil {
		s.remove(ctx)
		s.pair = s.lab.newPair(s.chart, s.planned)
		return nil
	}
	if s.canPlay(c) || c.verb == rollback || s.failsToInstall.Has(c.from) {
		return nil
	}
	result, err := s.playInTime(ctx, change{name: "install before " + c.name, verb: install, to: c.from})
	if err != nil {
		return err
	}
	hasNews := result.addTo(s.counted)
	if hasNews || result.skipped != "" {
		s.report.addResult(s.chart, result)
	}
	return nil
}

// selectChanges applies the flag --changes. A rollback needs the change before it.
func selectChanges(all []change) (selected []change) {
	isNamed := func(c change) bool {
		return slices.ContainsFunc(strings.Split(*onlyChanges, ","), func(text string) bool { return strings.Contains(c.name, text) })
	}
	for i, c := range all {
		isRolledBack := i+1 < len(all) && all[i+1].verb == rollback && isNamed(all[i+1])
		if isNamed(c) || isRolledBack {
			selected = append(selected, c)
		}
	}
	return selected
}

func (p *pair) canPlay(c change) bool {
	return p.state == c.from || (c.verb == uninstall && p.state != nil)
}
