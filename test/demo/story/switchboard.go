// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package story

import (
	"fmt"
	"slices"
	"sync"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Switchboard records each change of the color that a Service selects.
type Switchboard struct {
	mu   sync.Mutex
	last string
	seen []string
}

// WatchSwitches records the switches of a Service in the Release's namespace until the story's
// context ends.
func (s *Story) WatchSwitches(service string) (*Switchboard, error) {
	w, err := s.Client.Watch(s.ctx, &corev1.ServiceList{}, client.InNamespace(s.Release.Namespace), client.MatchingFields{"metadata.name": service})
	if err != nil {
		return nil, fmt.Errorf("watch Service %s: %w", service, err)
	}
	board := &Switchboard{}
	go func() {
		defer w.Stop()
		for event := range w.ResultChan() {
			if svc, ok := event.Object.(*corev1.Service); ok && event.Type != watch.Deleted {
				board.record(svc)
			}
		}
	}()
	return board, nil
}

func (b *Switchboard) record(svc *corev1.Service) {
	b.mu.Lock()
	defer b.mu.Unlock()
	color := svc.Spec.Selector[v1alpha1.ColorLabel]
	if color == b.last {
		return
	}
	b.last = color
	if color != "" && color != v1alpha1.ColorNone {
		b.seen = append(b.seen, fmt.Sprintf("epoch %s %s", svc.Annotations[v1alpha1.EpochAnnotation], color))
	}
}

// Seen returns the switches so far, for example "epoch 2 green".
func (b *Switchboard) Seen() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.seen)
}
