// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
)

const (
	day = 24 * time.Hour
	// limitOf100 holds about 100 small records.
	limitOf100 = 125 << 10
)

// trail is a cluster without a bucket.
type trail struct {
	*testing.T
	*Keeper
	client client.Client
	now    time.Time
}

func newTrail(t *testing.T) *trail {
	scheme := runtime.NewScheme()
	s := &trail{T: t, now: time.Date(2027, 3, 1, 9, 0, 0, 0, time.UTC)}
	s.must(corev1.AddToScheme(scheme))
	s.must(v1alpha2.AddToScheme(scheme))
	s.client = fake.NewClientBuilder().WithScheme(scheme).Build()
	s.restart(limitOf100)
	return s
}

func (s *trail) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *trail) restart(limit int64) {
	s.Keeper = &Keeper{
		Chain:   &Chain{Client: s.client, Now: func() time.Time { return s.now }, Limit: limit},
		Exports: client.ObjectKey{Namespace: "system", Name: record.ExportConfigMap},
	}
}

func (s *trail) promote(times int) {
	for n := range times {
		s.must(s.Chain.Append(s.Context(), &record.Record{Type: record.TypeSwitch, ID: fmt.Sprint(n)}))
	}
}

// export returns what an export of all records would confirm.
func (s *trail) export() record.Export {
	return record.Export{First: s.oldest(), Last: s.Chain.headNumber, Head: s.Chain.headHash}
}

func (s *trail) confirm(export record.Export) {
	confirmation := &corev1.ConfigMap{Data: export.Data()}
	confirmation.Namespace, confirmation.Name = s.Exports.Namespace, s.Exports.Name
	s.must(client.IgnoreNotFound(s.client.Delete(s.Context(), confirmation)))
	s.must(s.client.Create(s.Context(), confirmation))
}

func (s *trail) records() (all []*record.Record) {
	var list v1alpha2.AuditRecordList
	s.must(s.client.List(s.Context(), &list))
	for _, item := range list.Items {
		line, err := record.Unpack(item.Data)
		s.must(err)
		r, err := record.Parse(line)
		s.must(err)
		all = append(all, r)
	}
	return all
}

func (s *trail) oldest() int64 { return s.records()[0].Number }

// wants lets time pass and the Keeper work. state is free, warns or waits.
func (s *trail) wants(after time.Duration, state string, oldest int64) {
	s.Helper()
	s.now = s.now.Add(after)
	s.must(s.UploadAndPrune(s.Context()))
	capacity, got := s.Chain.Capacity(), "free"
	if capacity.WhyFull != "" {
		got = "waits"
	} else if capacity.WhyNearlyFull != "" {
		got = "warns"
	}
	if got != state || s.oldest() != oldest {
		s.Fatalf("the trail begins at %d and has %+v, want %d and the state %q", s.oldest(), capacity, oldest, state)
	}
	if len(capacity.WhyFull+capacity.WhyNearlyFull) > 256 {
		s.Errorf("the API server could truncate %+v", capacity)
	}
}

func TestPromotionsWaitAtTheLimitAfter30DaysOfWarnings(t *testing.T) {
	s := newTrail(t)
	s.promote(60)
	s.wants(0, "free", 1)
	s.promote(20)
	s.wants(100*day, "warns", 1)
	s.promote(50)
	s.wants(10*day, "warns", 1)
	if why := s.Chain.Capacity().WhyNearlyFull; !strings.Contains(why, "will wait from 2027-07-09 09:00 UTC") {
		t.Errorf("the warning is %q", why)
	}
	s.restart(limitOf100)
	if !s.Chain.Capacity().SizeUnknown {
		t.Error("a new leader knows the size before it has read it")
	}
	s.wants(20*day-time.Second, "warns", 1)
	count := len(s.records())
	s.wants(time.Second, "waits", 1)
	s.restart(limitOf100)
	s.wants(365*day, "waits", 1)
	if got := len(s.records()); got != count {
		t.Errorf("time and restarts have added %d records", got-count)
	}
}

func TestNoPromotionWaitsBelowTheLimit(t *testing.T) {
	s := newTrail(t)
	s.promote(80)
	s.wants(0, "warns", 1)
	s.wants(90*day, "warns", 1)
	s.promote(30)
	s.wants(0, "waits", 1)
}

func TestFullClusterGets30DaysAfterTheUpgrade(t *testing.T) {
	s := newTrail(t)
	s.promote(120)
	// Version 0.5.0 has announced a drop, and was replaced before it deleted the records.
	s.must(s.Chain.Append(t.Context(), newControlRecord(record.Control{Kind: record.ControlDropped, Through: 30})))
	s.restart(limitOf100)
	s.wants(400*day, "warns", 1)
	s.wants(30*day-time.Second, "warns", 1)
	s.wants(time.Second, "waits", 1)
}

func waitingTrail(t *testing.T) *trail {
	s := newTrail(t)
	s.promote(130)
	s.wants(0, "warns", 1)
	s.wants(30*day, "waits", 1)
	return s
}

func TestEachLargerLimitEndsTheWait(t *testing.T) {
	s := waitingTrail(t)
	s.restart(limitOf100 - 1)
	s.wants(0, "waits", 1)
	s.restart(limitOf100) // the records are still larger
	s.wants(0, "warns", 1)
	s.wants(30*day, "waits", 1)
	s.restart(10 * limitOf100)
	s.wants(0, "free", 1)
	s.restart(limitOf100)
	s.wants(0, "warns", 1)
}

func TestOnlyExportedRecordsAreDropped(t *testing.T) {
	s := newTrail(t)
	s.promote(10)
	early := s.export()
	s.confirm(early)
	s.wants(0, "free", 1) // the web UI shows them
	s.promote(120)
	s.wants(0, "warns", 11)
	s.wants(30*day, "waits", 11)

	s.confirm(s.export())
	s.must(s.UploadAndPrune(t.Context()))
	all := s.records()
	oldest := all[0].Number
	announces := func(r *record.Record) bool {
		return r.Control != nil && r.Control.Through == oldest-1 && r.Control.Hash == all[0].Previous
	}
	if len(all) > 25 || !slices.ContainsFunc(all, announces) {
		t.Errorf("%d records remain, or none announces the drop", len(all))
	}
	s.wants(0, "free", oldest)

	// The next warning gets its own 30 days.
	last := s.export()
	s.confirm(last)
	s.promote(130)
	s.wants(day, "warns", last.Last+1)
	s.wants(30*day, "waits", last.Last+1)
}

func TestWarningOutlivesTheDropOfItsRecord(t *testing.T) {
	s := newTrail(t)
	s.promote(80)
	s.wants(0, "warns", 1)
	export := s.export()
	s.promote(130)
	s.confirm(export)
	s.wants(29*day, "warns", export.Last+1)
	s.restart(limitOf100)
	s.wants(day, "waits", export.Last+1)
}

func TestConfirmationMustMatchTheChain(t *testing.T) {
	for name, change := range map[string]func(*record.Export){
		"another chain":           func(e *record.Export) { e.Head = record.Hash(nil) },
		"no hash":                 func(e *record.Export) { e.Head = "" },
		"the hash of another one": func(e *record.Export) { e.Last-- },
		"a future record":         func(e *record.Export) { e.Last += 1000 },
		"a late beginning":        func(e *record.Export) { e.First = 2 },
		"no beginning":            func(e *record.Export) { e.First = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			s := waitingTrail(t)
			export := s.export()
			change(&export)
			s.confirm(export)
			s.wants(0, "waits", 1)
		})
	}
}

func TestATestClusterDropsRecordsAndNeverWaits(t *testing.T) {
	s := waitingTrail(t)
	s.restart(limitOf100)
	s.Chain.DropsUnsaved = true
	s.must(s.UploadAndPrune(t.Context()))
	if s.oldest() == 1 {
		t.Error("it has dropped nothing")
	}
	s.wants(0, "free", s.oldest())
}

func TestFailingBucketWarnsBeforeTheLimit(t *testing.T) {
	s := newTrail(t)
	s.Chain.HasBucket = true
	s.promote(80)
	if got := s.Chain.Capacity(); !strings.Contains(got.WhyNearlyFull, "fix the bucket") {
		t.Errorf("near the limit: %+v", got)
	}
	s.promote(30)
	if got := s.Chain.Capacity(); !strings.Contains(got.WhyFull, "fix the bucket") {
		t.Errorf("at the limit: %+v", got)
	}
}

func TestQuotaSurvivesARestartAndOmitsNoSwitch(t *testing.T) {
	s := newTrail(t)
	store := func(r record.Record) (stored *record.Record) {
		before := len(s.records())
		r.Release = record.Release{Namespace: "noisy", Name: "shop"}
		s.must(s.Chain.Append(t.Context(), &r))
		if all := s.records(); len(all) > before {
			return all[before]
		}
		return nil
	}
	large := strings.Repeat("x", quotaBytes*2/5)
	switches := func() {
		for _, reason := range []v1alpha2.SwitchReason{v1alpha2.SwitchPromote, v1alpha2.SwitchRollback, v1alpha2.SwitchBreakGlass} {
			got := store(record.Record{Type: record.TypeSwitch, Switch: &record.Switch{Reason: reason, Message: large}})
			if got == nil || got.Switch.Message != large {
				t.Errorf("the record of %s is omitted", reason)
			}
		}
	}
	event := func(kind record.Type) string {
		s.restart(limitOf100)
		switch got := store(record.Record{Type: kind, Details: &record.Details{Reason: large}}); {
		case got == nil:
			return "omitted"
		case got.Details.Overflow:
			return "overflow"
		}
		return "stored"
	}

	switches()
	got := []string{
		event(record.TypeVeto), event(record.TypeRotation), event(record.TypeServiceLoss), event(record.TypeServiceLoss),
		event(record.TypeServiceJoin), event(record.TypeObservationEnd),
	}
	if want := strings.Fields("stored stored overflow omitted overflow stored"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	switches()
	s.now = s.now.Add(day)
	if got := event(record.TypeServiceLoss); got != "stored" {
		t.Errorf("on the next day, the record is %s", got)
	}
}
