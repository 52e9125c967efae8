// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// board records when each application reached the expected event.
type board struct {
	mu     sync.Mutex
	wanted event
	at     map[app]time.Time // zero while the event is still expected
	left   int
	// changed has an element if an event arrived since the last read.
	changed chan struct{}
}

func newBoard() *board { return &board{changed: make(chan struct{}, 1)} }

// expect clears the board and waits for an event of each application.
func (b *board) expect(e event, apps []app) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wanted, b.at, b.left = e, map[app]time.Time{}, len(apps)
	for _, a := range apps {
		b.at[a] = time.Time{}
	}
}

func (b *board) saw(a app, e event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if at, waits := b.at[a]; !waits || !at.IsZero() || e != b.wanted {
		return
	}
	b.at[a] = time.Now()
	b.left--
	select {
	case b.changed <- struct{}{}:
	default:
	}
}

// seen returns the time of each event, and the number of missing events.
func (b *board) seen() (at map[app]time.Time, left int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.at), b.left
}

// watchServices reports each change of a Service's selector. This is the moment at which users get
// the new version.
func (b *board) watchServices(ctx context.Context, objects cache.Cache) error {
	return follow(ctx, objects, &corev1.Service{}, func(before, s *corev1.Service) {
		if before != nil && !maps.Equal(before.Spec.Selector, s.Spec.Selector) {
			b.saw(app{s.Namespace, s.Name}, switched)
		}
	})
}

// follow calls changed for each new and each changed object of a kind. before is nil for a new
// object. follow returns after the first list.
func follow[T client.Object](ctx context.Context, objects cache.Cache, kind T, changed func(before, now T)) error {
	informer, err := objects.GetInformer(ctx, kind)
	if err != nil {
		return err
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) {
			var none T
			changed(none, o.(T))
		},
		UpdateFunc: func(before, now any) { changed(before.(T), now.(T)) },
	})
	return err
}
