// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// tenant changes a Release whose active revision has the Service shop and the rotating Secret tls.
type tenant struct{ world.World }

func newTenant() *tenant {
	w := &tenant{world.World{
		Now:     time.Date(2027, 3, 1, 9, 0, 0, 0, time.UTC),
		Routing: world.Routing{Services: []world.Service{{Name: "shop", UID: "1"}}},
	}}
	w.Release.Status.Active = &v1alpha2.ActiveStatus{RevisionStatus: v1alpha2.RevisionStatus{
		Digest: "active", Services: []v1alpha2.RoutedService{{ServiceRef: v1alpha2.ServiceRef{Name: "shop"}}},
		Config: []v1alpha2.ConfigSnapshot{secret("tls")},
	}}
	w.decide(w.Release.Status)
	return w
}

func secret(name string) (c v1alpha2.ConfigSnapshot) {
	c.Kind, c.Name, c.Rotates = v1alpha2.Secret, name, true
	return c
}

func (w *tenant) decide(st v1alpha2.ReleaseStatus, actions ...effect.Action) {
	w.Release.Status = Track(&w.World, effect.Decision{Status: st, Actions: actions}, nil).Status
}

func (w *tenant) rotate(name string) {
	w.Secrets.Originals = map[string]configcopy.Secret{name: {Values: configcopy.Values{"key": {Writer: "system:rotator"}}}}
	w.decide(w.Release.Status, effect.RotateSecret{ConfigSnapshot: secret(name), Keys: []string{"key"}})
}

// veto lets a user veto a digest and withdraw that. The veto of an author has no rule.
func (w *tenant) veto(user, rule, digest string) {
	st := w.Release.Status
	st.Candidate, st.Votes = &v1alpha2.CandidateStatus{Digest: digest}, []v1alpha2.VoteStatus{{User: user, Decision: "reject", Counted: true, Rule: rule}}
	w.decide(st)
	st = w.Release.Status
	st.Votes = nil
	w.decide(st)
}

func (w *tenant) replaceService(uid string) {
	w.Services[0].UID = uid
	w.decide(w.Release.Status)
}

// store stores the waiting records, and returns them.
func (w *tenant) store() []record.Record {
	missing, _ := Stored(w.Audit.Stored).Missing(&w.Release.Status)
	for _, r := range missing {
		w.Audit.Stored = append(w.Audit.Stored, r.ID)
	}
	return missing
}

func TestRepeatsShareARecord(t *testing.T) {
	for name, tc := range map[string]struct {
		// repeat is called 6 times, and 20 minutes pass after each call.
		repeat func(w *tenant, n string)
		want   string
	}{
		"a Secret of the active revision": {func(w *tenant, _ string) { w.rotate("tls") }, "Rotation tls active, Rotation tls active"},
		"other Secrets":                   {func(w *tenant, n string) { w.rotate("new-" + n) }, "Rotation new-0, Rotation new-3"},
		"one veto":                        {func(w *tenant, _ string) { w.veto("bob", "p/security", "d") }, "Veto d"},
		"vetoes of several digests":       {func(w *tenant, n string) { w.veto("bob", "p/security", n) }, "Veto 0, Veto 1, Veto 2, Veto 3, Veto 4, Veto 5"},
		"vetoes of an author":             {func(w *tenant, n string) { w.veto("dev", "", n) }, "Veto 0, Veto 3"},
		"a replaced Service":              {func(w *tenant, n string) { w.replaceService("new-" + n) }, "ServiceLoss shop active, ServiceLoss shop active"},
		"a Service that stays away":       {func(w *tenant, _ string) { w.replaceService("") }, "ServiceLoss shop active"},
		"a Service that stays":            {func(w *tenant, _ string) { w.replaceService("1") }, ""},
		"a Service that people have removed from the spec": {func(w *tenant, _ string) {
			w.Release.Status.Active.RemovedServices = []string{"shop"}
			w.replaceService("")
		}, ""},
	} {
		for _, stores := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", and the API server stores at once: ", stores), func(t *testing.T) {
				w := newTenant()
				var all []record.Record
				for n := range 6 {
					if tc.repeat(w, fmt.Sprint(n)); stores {
						all = append(all, w.store()...)
					}
					w.Now = w.Now.Add(20 * time.Minute)
				}
				var got []string
				for _, r := range append(all, w.store()...) {
					got = append(got, strings.Join(strings.Fields(fmt.Sprintln(r.Type, r.Details.Name, r.Details.Digest)), " "))
				}
				if strings.Join(got, ", ") != tc.want {
					t.Errorf("the records are %q, want %s", got, tc.want)
				}
			})
		}
	}
}

func TestWaitingRecordsAreBounded(t *testing.T) {
	w := newTenant()
	for n := range MaxWaiting {
		w.rotate("tls")
		w.veto("bob", "p/security", fmt.Sprint(n))
		w.Now = w.Now.Add(time.Hour)
	}
	all := w.store()
	if len(all) != MaxWaiting+2 || all[MaxWaiting-1].Details.Overflow || !all[MaxWaiting].Details.Overflow || !all[MaxWaiting+1].Details.Overflow {
		t.Errorf("%d records wait, and the last one has %+v", len(all), all[len(all)-1].Details)
	}
}

func TestRecordHasTheImagesOfSteps(t *testing.T) {
	var r revision.Revision
	pod := func(image string) string { return `{"spec":{"containers":[{"name":"main","image":"` + image + `"}]}}` }
	err := json.Unmarshal([]byte(`{"images":["app:1@sha256:a"],"workloads":[{"kind":"Worker","name":"mail","template":`+pod("app:1")+`}],`+
		`"spec":{"prePromotionJobs":[{"name":"migrate","job":{"template":`+pod("migrate@sha256:b")+`}}]}}`), &r)
	if got := strings.Join(imagesOf(&revision.Stored{Revision: r}), " "); err != nil || got != "app:1@sha256:a migrate@sha256:b" {
		t.Errorf("the images are %s: %v", got, err)
	}
}
