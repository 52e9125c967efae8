// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// deployments converts words such as "front=shop", which is the worker front from Deployment shop. The color has an empty name.
func deployments(words string) (workloads []v1alpha1.Workload) {
	for word := range strings.FieldsSeq(words) {
		name, source, _ := strings.Cut(word, "=")
		workload := v1alpha1.Workload{Kind: v1alpha1.Deployment, Name: name, Source: source}
		if name == "" {
			workload.Kind = v1alpha1.BlueGreen
		}
		workload.Template.Labels = map[string]string{"app": source, "chart": "shop"}
		workloads = append(workloads, workload)
	}
	return workloads
}

func TestCounterpartOf(t *testing.T) {
	for name, c := range map[string]struct{ worker, from, to, want string }{
		"the main Deployment is renamed":   {"", "=shop", "=store", ""},
		"it becomes a worker":              {"", "=shop", "=api front=shop", "front"},
		"a worker becomes the main one":    {"api", "=shop api=api", "=api", ""},
		"a neighbor has taken the color":   {"", "=api front=shop", "=shop", noWorker},
		"the entry of a worker is renamed": {"api", "=shop api=api", "=shop backend=api", "backend"},
		"a worker is removed":              {"api", "=shop api=api", "=shop", "api"},
	} {
		if got := CounterpartOf(c.worker, deployments(c.from), deployments(c.to)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// worldWithAPI has an active revision and a spec whose Service api selects the worker api.
func worldWithAPI() *World {
	w := &World{}
	workloads := deployments("=shop api=api")
	for _, workload := range workloads {
		w.Spec.Workloads = append(w.Spec.Workloads, resolved.Workload{Workload: workload})
	}
	w.Spec.Written.Services = []v1alpha1.ServiceRef{{Name: "api"}}
	w.Services = []Service{{Name: "api", Exists: true, Manifest: Manifest{Selector: map[string]string{"app": "api"}}}}
	w.Release.Status.Active = &v1alpha1.ActiveStatus{RevisionStatus: v1alpha1.RevisionStatus{Digest: "d1", Services: w.SpecServices()}}
	w.Revisions = []RevisionObject{{Name: revision.ObjectName("", "d1"), Stored: &revision.Stored{Revision: w.NewestRevision()}}}
	return w
}

func TestWhatAServiceReaches(t *testing.T) {
	for selector, want := range map[string]string{"app=api": "api", "app=shop": "", "chart=shop": "", "app=renamed": "api"} {
		w := worldWithAPI()
		before := w.NewestRevision()
		w.Services[0].Manifest.Selector, _ = labels.ConvertSelectorToLabelsMap(selector)
		after := w.NewestRevision()
		if got := after.Services[0].Worker; got != want || (after.Hash() == before.Hash()) != (want == "api") {
			t.Errorf("%s reaches %q, and the hash changes from %s to %s", selector, got, before.Hash(), after.Hash())
		}
	}
}

func TestACandidateOfVersion020KeepsItsRoutes(t *testing.T) {
	w := worldWithAPI()
	w.Release.Status.Candidate = &v1alpha1.CandidateStatus{Digest: "d2"}
	if got := w.NewestWorkerOf(&w.Services[0]); got != "" {
		t.Errorf("the upgrade gives the candidate the worker %q, and so another digest", got)
	}
}

func TestTheAuthorOfASelector(t *testing.T) {
	for _, signed := range [][]string{nil, {"mallory"}} {
		w := worldWithAPI()
		w.Services[0].Manifest = Manifest{Selector: map[string]string{"app": "shop"}, SelectorAuthors: signed}
		authors, known := w.AuthorsSince(v1alpha1.ConfigRef{Kind: servicespec.Kind, Name: "api"}, servicespec.Hash(nil))
		if !slices.Equal(authors, signed) || known != (signed != nil) {
			t.Errorf("with a receipt of %v, the authors are %v, and known is %t", signed, authors, known)
		}
	}
}

func TestAServiceKeepsOnlyTheKeysThatAllPodsOfItsWorkerHave(t *testing.T) {
	w := worldWithAPI()
	svc := &w.Services[0]
	svc.Manifest.Selector = map[string]string{"app": "api", "chart": "shop", "version": "2"}
	svc.Selector = map[string]string{"app": "api"}
	w.Parts = []Part{{ID: PartID{v1alpha1.Deployment, "api"}, Deployment: Deployment{StatusIsCurrent: true, Total: 2}}}
	w.Parts[0].Template.Labels = svc.Manifest.Selector
	for updated, want := range map[int32]string{1: "app=api", 2: "app=api,chart=shop"} {
		w.Parts[0].Updated = updated
		if got := labels.Set(w.ManifestKeysIn(&w.Release.Status.Active.RevisionStatus, svc)).String(); got != want {
			t.Errorf("with %d new Pods, the selector has %s, want %s", updated, got, want)
		}
	}
}
