// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"errors"
	"maps"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// denials are single writes of the operator that fail permanently, as they do for an object at a size limit, or with a quota. The
// operator then need not make progress or finish a repair, but each other invariant still holds.
type denials struct {
	part
	// armed has the kind whose next write is denied.
	armed map[kind]bool
	// writes are the denied requests, such as "patch Service/shop".
	writes map[string]bool
	// lifted are the requests that were denied earlier.
	lifted map[string]bool
}

func newDenials(seed uint64) denials {
	return denials{part: newPart(seed, 0x64656e79, 3), armed: map[kind]bool{}, writes: map[string]bool{}, lifted: map[string]bool{}}
}

// armDenial chooses a kind n times in 1000. A choice among the writes would nearly always be the status of the Release.
func (s *sim) armDenial(n int) {
	d := s.parts.denials
	if !d.chance(n) {
		return
	}
	k := kindService
	if d.chance(600) {
		k = kind(d.rng.IntN(int(kindCount)))
	}
	d.armed[k] = true
}

// deny returns the error of a denied write, or nil.
func (s *sim) deny(what string) error {
	d := s.parts.denials
	for k := range d.armed {
		if strings.Contains(what, " "+k.String()+"/") {
			delete(d.armed, k)
			d.writes[what] = true
			s.logf("the API server denies each request to %s", what)
			s.seen.add("writes denied permanently")
		}
	}
	if !d.writes[what] {
		return nil
	}
	return apierrors.NewForbidden(kindRelease.resource(), what, errors.New("denied permanently"))
}

// liftDenials first shows the judges what the operator does about its denied writes when nothing else is wrong. Then people remove the
// cause, because the stories of the final phase need progress.
func (s *sim) liftDenials() {
	d := s.parts.denials
	if len(d.writes) > 0 {
		s.wait(2 * goneWithin)
		s.logf("the API server allows all writes again")
		s.oracle.calmAt = s.clock
	}
	maps.Copy(d.lifted, d.writes)
	clear(d.armed)
	clear(d.writes)
}

// canRepair reports whether nothing keeps the operator from making progress. Only then does a judge set it a deadline.
func (s *sim) canRepair() bool {
	return s.calm && len(s.parts.denials.writes) == 0 && len(s.running()) > 0
}

// canRepairService ignores the denied writes that the operator does not need to end a leak of this Service. Otherwise an attacker could
// keep her traffic by making any other object unwritable.
func (s *sim) canRepairService(name string) bool {
	for what := range s.parts.denials.writes {
		object := strings.Fields(what)[1]
		if object == serviceKey(name).String() || object == s.releaseKey().String() || strings.HasPrefix(object, kindPod.String()+"/") {
			return false
		}
	}
	return s.calm && len(s.running()) > 0
}
