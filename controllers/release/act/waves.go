// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"
	"maps"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/parallel"
)

// A large application needs the same write for dozens of objects. Such actions form a wave, whose requests run at the same time.

// nextWave returns the first action, and those after it that need no order among each other.
func (a *Actor) nextWave(actions []effect.Action) []effect.Action {
	kind, _ := waveOf(actions[0])
	objects := map[string]bool{}
	for i, action := range actions {
		own, object := waveOf(action)
		fitsWave := kind != "" && own == kind && !objects[object]
		if i > 0 && (!fitsWave || i >= a.Concurrency) {
			return actions[:i]
		}
		objects[object] = true
	}
	return actions
}

// waveOf returns the kind of wave that an action can join, and the object that it writes. The kind is empty if it has to run alone.
// The colors keep their order, because one may need the capacity that the other frees.
func waveOf(action effect.Action) (kind, object string) {
	switch action := action.(type) {
	case effect.Scale:
		return fmt.Sprint("scale ", action.Slot.Color), action.Slot.ObjectName()
	case effect.ApplyDeployment:
		return fmt.Sprint("template ", action.Slot.Color), action.Slot.ObjectName()
	case effect.TakeOwnership:
		return "ownership", action.Service
	case effect.RoutePreview:
		return "preview", action.Preview
	case effect.ShowPods:
		return "status", action.Name
	}
	return "", ""
}

// doWave returns the error of each action.
func (a *Actor) doWave(ctx context.Context, rel *v1alpha2.Release, wave []effect.Action) []error {
	if len(wave) == 1 {
		return []error{a.doAction(WithReason(ctx, wave[0].Why()), rel, wave[0])}
	}
	return forEach(a, wave, func(own *Actor, action effect.Action) error {
		return own.doAction(WithReason(ctx, action.Why()), rel, action)
	})
}

// forEach makes a write for each item, even if others fail, and returns the error of each. Each write has its own Actor, and a
// then learns what these have noted.
func forEach[T any](a *Actor, items []T, write func(*Actor, T) error) (errs []error) {
	type result struct {
		actor Actor
		err   error
	}
	results, _ := parallel.Map(a.Concurrency, items, func(item T) (result, error) {
		own := *a
		own.Written = map[v1alpha2.Slot]world.TemplateWrite{}
		own.Outdated = nil
		own.owned = nil
		err := write(&own, item)
		return result{own, err}, nil
	})
	for _, r := range results {
		maps.Copy(a.Written, r.actor.Written)
		a.Outdated = append(a.Outdated, r.actor.Outdated...)
		a.owned = append(a.owned, r.actor.owned...)
		errs = append(errs, r.err)
	}
	return errs
}

// canWait reports whether an action may be left to the next decision, so that a rollback does not wait for it.
func canWait(action effect.Action) bool {
	switch action := action.(type) {
	case effect.ShowPods, effect.RoutePreview, effect.MarkConfig:
		return true
	case effect.ApplyDeployment:
		return action.RevisionNumber > 0 // of a candidate
	case effect.Delete:
		return action.IsCleanup
	}
	return false
}
