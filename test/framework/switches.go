// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
)

// SwitchLog records each change of the color that a Service selects.
type SwitchLog struct {
	mu   sync.Mutex
	last string
	seen []string
}

// WatchSwitches records the switches of a Service until t ends.
func (a *App) WatchSwitches(t T, service string) *SwitchLog {
	t.Helper()
	w, err := a.Client(t, Admin).Watch(t.Context(), &corev1.ServiceList{}, client.InNamespace(a.Namespace), client.MatchingFields{"metadata.name": service})
	Must(t, err)
	switches := &SwitchLog{}
	go func() {
		defer w.Stop()
		for event := range w.ResultChan() {
			if svc, ok := event.Object.(*corev1.Service); ok && event.Type != watch.Deleted {
				switches.record(svc)
			}
		}
	}()
	return switches
}

func (l *SwitchLog) record(svc *corev1.Service) {
	l.mu.Lock()
	defer l.mu.Unlock()
	color := svc.Spec.Selector[v1alpha1.ColorLabel]
	if color == l.last {
		return
	}
	l.last = color
	if color != "" && color != v1alpha1.ColorNone {
		l.seen = append(l.seen, fmt.Sprintf("epoch %s %s", svc.Annotations[v1alpha1.EpochAnnotation], color))
	}
}

// Seen returns the switches so far, for example "epoch 2 green".
func (l *SwitchLog) Seen() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.seen)
}
