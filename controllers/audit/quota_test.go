// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// recording is an API server that keeps the records which it gets.
type recording struct {
	stalling
	records []*record.Record
}

func (s *recording) Create(_ context.Context, o client.Object, _ ...client.CreateOption) error {
	line, _ := record.Unpack(o.(*v1alpha2.AuditRecord).Data)
	r, err := record.Parse(line)
	s.records = append(s.records, r)
	return err
}

func TestAbandonedCandidatesHaveAQuotaForEachNamespace(t *testing.T) {
	server, now := &recording{}, time.Date(2027, 3, 1, 9, 0, 0, 0, time.UTC)
	chain := &Chain{Client: server, Now: func() time.Time { return now }}
	store := func(kind record.Type, namespace string, times int) string {
		server.records = nil
		for n := range times {
			candidate := &record.Candidate{Votes: []record.Vote{{Receipt: strings.Repeat("x", quotaBytes/4)}}, Keys: []receipt.Key{{ID: "k"}}}
			r := &record.Record{Type: kind, Release: record.Release{Namespace: namespace, Name: "shop", UID: fmt.Sprint(n)}, Details: &record.Details{Candidate: candidate}}
			if err := chain.Append(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for _, r := range server.records {
			if r.Details != nil && r.Details.Overflow {
				r.Type = "Overflow"
			}
			got = append(got, string(r.Type))
		}
		return strings.Join(got, " ")
	}

	if got := store(record.TypeAbandonment, "noisy", 10); got != "Control Abandonment Abandonment Abandonment Overflow" {
		t.Errorf("a flood from ten Releases has the records %q", got)
	}
	if got := store(record.TypeVeto, "noisy", 2); got != "Overflow" {
		t.Errorf("another type has the records %q", got)
	}
	if got := store(record.TypeAbandonment, "quiet", 1); got != "Abandonment" {
		t.Errorf("another namespace has the records %q", got)
	}
	now = now.AddDate(0, 0, 1)
	if got := store(record.TypeAbandonment, "noisy", 1); got != "Abandonment" {
		t.Errorf("the next day has the records %q", got)
	}
}
