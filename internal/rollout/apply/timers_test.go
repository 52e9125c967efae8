// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

func TestHowLongACandidateWaitsForMoreWrites(t *testing.T) {
	config := func(hash string) []v1alpha2.ConfigSnapshot {
		return []v1alpha2.ConfigSnapshot{{Name: "settings", Hash: hash}}
	}
	active := &v1alpha2.ActiveStatus{SpecHash: "s2", Config: config("c2")}
	previous := &v1alpha2.PreviousStatus{Config: config("c1")}
	sameConfig := &v1alpha2.PreviousStatus{RevisionStatus: active.RevisionStatus}

	for name, row := range map[string]struct {
		candidate v1alpha2.CandidateStatus
		active    *v1alpha2.ActiveStatus
		previous  *v1alpha2.PreviousStatus
		want      time.Duration
	}{
		"the first candidate":            {v1alpha2.CandidateStatus{Config: config("c1")}, nil, nil, 0},
		"a Release that has everything":  {v1alpha2.CandidateStatus{SpecHash: "s3"}, active, nil, 0},
		"another object has changed":     {v1alpha2.CandidateStatus{SpecHash: "s2"}, active, nil, 7 * time.Second},
		"it has a source":                {v1alpha2.CandidateStatus{Sources: make([]v1alpha2.Source, 1)}, active, nil, 7 * time.Second},
		"it has new config":              {v1alpha2.CandidateStatus{Config: config("c3")}, active, previous, 7 * time.Second},
		"it has the previous config":     {v1alpha2.CandidateStatus{Config: config("c1")}, active, previous, 30 * time.Second},
		"all revisions share the config": {v1alpha2.CandidateStatus{Config: config("c2")}, active, sameConfig, 7 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			row.candidate.StartTime = metav1.NewTime(noon)
			var got time.Duration
			if at := CandidateSettlesAt(&row.candidate, row.active, row.previous); !at.IsZero() {
				got = at.Sub(noon)
			}
			if got != row.want {
				t.Errorf("it waits for %s, want %s", got, row.want)
			}
		})
	}
}

func TestTimersKeepTheirPromises(t *testing.T) {
	candidate := &v1alpha2.CandidateStatus{StartTime: metav1.NewTime(noon)}
	if wait := RollbackSettlesAt(candidate).Sub(noon); wait <= 0 || wait > 2*time.Second {
		t.Errorf("a rollback waits for %s", wait)
	}

	// A time in the API can be a second early.
	afterPause := noon.Add(pause + time.Second)
	if wait := WorkloadSettlesAt(noon, time.Second).Sub(noon); wait < 30*time.Second || WorkloadSettlesAt(noon, time.Hour).Sub(noon) > 2*time.Minute {
		t.Errorf("on a slow cluster, a new workload waits for %s", wait)
	}
	if wait := ReleaseIsDueAt(noon, time.Hour).Sub(noon); wait >= statefulset.NewFor {
		t.Errorf("a StatefulSet can wait for %s, and then counts as one that has run", wait)
	}
	if !WorkloadSettlesAt(noon, 0).After(afterPause) {
		t.Errorf("a pause of %s outlasts a timer", pause)
	}
}
