// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Event is a Kubernetes Event of the Release.
type Event struct {
	Time            time.Time
	Reason, Message string
	Level           Level
}

// maxEvents is how many events a report has.
const maxEvents = 8

// AddEvent keeps an event if it is among the latest. It keeps only the first sentence of its message.
func (w *World) AddEvent(event *corev1.Event) {
	// The operator appends advice and the URL of the Release's page. That advice is outdated by now, or the page has it too.
	message := strings.TrimSpace(strings.TrimSuffix(event.Message, w.status().URL))
	message, _, _ = strings.Cut(message, ". ")
	added := Event{Time: cmp.Or(event.LastTimestamp.Time, event.EventTime.Time), Reason: event.Reason, Message: message}
	if event.Series != nil {
		added.Time = event.Series.LastObservedTime.Time
	}
	if event.Type == corev1.EventTypeWarning {
		added.Level = doubtful
	}
	w.Events = append(w.Events, added)
	slices.SortStableFunc(w.Events, func(a, b Event) int { return b.Time.Compare(a.Time) })
	w.Events = w.Events[:min(len(w.Events), maxEvents)]
}

// WithVersions replaces the short digests in a message by the names of their versions.
func (r Report) WithVersions(message string) string {
	return shortDigest.ReplaceAllStringFunc(message, func(digest string) string { return cmp.Or(r.versions[digest], digest) })
}
