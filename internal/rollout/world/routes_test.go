// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// deployments converts words such as "web=shop", which is the workload web with the label app=shop. Only web is blue/green.
func deployments(words string) (workloads []v1alpha2.Workload) {
	for word := range strings.FieldsSeq(words) {
		name, source, _ := strings.Cut(word, "=")
		workload := v1alpha2.Workload{Kind: v1alpha2.Deployment, Name: name, Strategy: v1alpha2.InPlace, Source: name}
		if name == "web" {
			workload.Strategy = v1alpha2.BlueGreen
		}
		workload.Template.Labels = map[string]string{"app": source, "chart": "shop"}
		workloads = append(workloads, workload)
	}
	return workloads
}

func TestCounterpartOf(t *testing.T) {
	// Each word is NAME=IMAGE, and a star marks an in-place workload.
	parse := func(words string) (workloads []v1alpha2.Workload) {
		for word := range strings.FieldsSeq(words) {
			word, isInPlace := strings.CutPrefix(word, "*")
			name, image, _ := strings.Cut(word, "=")
			workload := v1alpha2.Workload{Kind: v1alpha2.Deployment, Name: name, Strategy: v1alpha2.BlueGreen}
			if isInPlace {
				workload.Strategy = v1alpha2.InPlace
			}
			if image != "" {
				workload.Template.Spec.Containers = []corev1.Container{{Image: image}}
			}
			workloads = append(workloads, workload)
		}
		return workloads
	}
	for name, c := range map[string]struct{ backend, from, to, want string }{
		"it moves in the list":               {"api", "web=a api=b", "api=b web=a", "api"},
		"it becomes in-place":                {"web", "web=a api=b", "api=b *web=a", "*web"},
		"it becomes blue/green":              {"api", "web=a *api=b", "web=a api=b", "api"},
		"the first workload is renamed":      {"web", "web=a", "store=c", "store"},
		"its revision is lost":               {"mail", "*mail", "*web=a", "*mail"},
		"another one is renamed":             {"api", "web=a *api=b:1", "web=a *backend=b:2", "*backend"},
		"another application replaces it":    {"api", "web=a api=b", "web=a search=c", "api"},
		"a known workload takes its place":   {"web", "web=a api=a", "api=a", "web"},
		"the last workload is removed":       {"api", "web=a *api=b", "web=a", "*api"},
		"its image appears at another place": {"api", "web=a api=b", "web=a search=c backend=b", "api"},
	} {
		from := parse(c.from)
		want := parse(c.want)[0].Backend()
		if got := CounterpartOf(DeploymentNamed(c.backend, from).Backend(), from, parse(c.to)); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestServiceOfRemovedWorkloadHasNoPreview(t *testing.T) {
	w := worldWithAPI()
	w.Spec.Workloads[1].Strategy = v1alpha2.BlueGreen
	w.Release.Status.Active.Services = w.SpecServices()
	if !w.HasPreview(&w.Services[0]) {
		t.Error("the Service of a blue/green workload has no preview")
	}

	w.Spec.Workloads = w.Spec.Workloads[:1]
	w.Spec.Written.Services = nil
	if w.HasPreview(&w.Services[0]) {
		t.Error("the Service of a removed workload has a preview")
	}
}

// The new workload has the place and the image of the removed one, so it looks like that one under another name.
func TestAServiceStaysWithTheDeploymentThatItsTeamKeeps(t *testing.T) {
	for teamKeepsIt, want := range map[bool]string{true: "api", false: "mail"} {
		w := worldWithAPI()
		active := w.Release.Status.Active
		pod := corev1.PodSpec{Containers: []corev1.Container{{Image: "shop"}}}
		w.WorkloadsOf(&active.RevisionStatus)[1].Template.Spec = pod
		w.Spec.Workloads[1].Workload = deployments("mail=mail")[0]
		w.Spec.Workloads[1].Template.Spec = pod
		w.Spec.Written.Services = nil
		if teamKeepsIt {
			w.FormerWorkloads = []FormerWorkload{{Slot: active.SlotBehind("api"), Source: "api", PodLabels: map[string]string{"app": "api"}}}
		}
		got := w.NewestBackendOf(&w.Services[0]).Workload
		if returns := w.ReturnsToTeam(active, &w.Services[0]); got != want || returns != teamKeepsIt {
			t.Errorf("if the team keeps it is %t, the Service reaches %s, and returns to the team is %t", teamKeepsIt, got, returns)
		}
	}
}

// worldWithAPI has an active revision and a spec whose Service api selects the worker api.
func worldWithAPI() *World {
	w := &World{}
	workloads := deployments("web=shop api=api")
	for _, workload := range workloads {
		w.Spec.Workloads = append(w.Spec.Workloads, resolved.Workload{Workload: workload})
	}
	w.Spec.Written.Services = []v1alpha2.ServiceRef{{Name: "api"}}
	w.Services = []Service{{Name: "api", Exists: true, Manifest: Manifest{Selector: map[string]string{"app": "api"}}}}
	w.Release.Status.Active = &v1alpha2.ActiveStatus{Digest: "d1", Services: w.SpecServices()}
	w.Revisions = []RevisionObject{{Name: revision.ObjectName("", "d1"), Stored: &revision.Stored{Revision: w.NewestRevision()}}}
	return w
}

func TestWhatAServiceReaches(t *testing.T) {
	for selector, want := range map[string]string{"app=api": "api", "app=shop": "web", "chart=shop": "web", "app=renamed": "api"} {
		w := worldWithAPI()
		before := w.NewestRevision()
		w.Services[0].Manifest.Selector, _ = labels.ConvertSelectorToLabelsMap(selector)
		after := w.NewestRevision()
		if got := after.Services[0].Workload; got != want || (after.Hash() == before.Hash()) != (want == "api") {
			t.Errorf("%s reaches %q, and the hash changes from %s to %s", selector, got, before.Hash(), after.Hash())
		}
	}
}

func TestWhichSelectorNeedsAnApproval(t *testing.T) {
	for app, want := range map[string]bool{"api": false, "renamed": false, "shop": true} {
		w := worldWithAPI()
		active := w.Release.Status.Active
		active.PortHashes = w.PortHashes(active.Services)
		active.SelectorHashes = map[string]string{"api": "api"}
		w.Services[0].Manifest = Manifest{Selector: map[string]string{"app": app}, SelectorHash: app}
		if got := len(w.ChangedConfig(active)) > 0; got != want {
			t.Errorf("with app=%s, the Service counts as changed: %t", app, got)
		}
	}
}

func TestAServiceKeepsOnlyTheKeysThatAllPodsOfItsWorkerHave(t *testing.T) {
	w := worldWithAPI()
	svc := &w.Services[0]
	svc.Manifest.Selector = map[string]string{"app": "api", "chart": "shop", "version": "2"}
	svc.Selector = map[string]string{"app": "api"}
	w.Instances = []Instance{{Slot: v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "api"}, StatusIsCurrent: true, Total: 2}}
	w.Instances[0].Template.Labels = svc.Manifest.Selector
	for updated, want := range map[int32]string{1: "app=api", 2: "app=api,chart=shop"} {
		w.Instances[0].Updated = updated
		if got := labels.Set(w.ManifestKeysIn(&w.Release.Status.Active.RevisionStatus, svc)).String(); got != want {
			t.Errorf("with %d new Pods, the selector has %s, want %s", updated, got, want)
		}
	}
}

func TestAServiceThatIsListedAgainHoldsNoColor(t *testing.T) {
	for name, c := range map[string]struct {
		service, revision string
		want              bool
	}{
		"it selects an earlier revision":     {"cart", "earlier", false},
		"it selects the candidate":           {"cart", "newest", true},
		"it selects each revision":           {"cart", "", true},
		"the active revision routes it, too": {"api", "earlier", true},
	} {
		w := worldWithAPI()
		w.RevisionHash = "newest"
		w.Services = []Service{{Name: c.service, Exists: true, Color: v1alpha2.Green, Revision: c.revision}}
		if got := w.ColorIsInUse(v1alpha2.Green); got != c.want {
			t.Errorf("%s: the color is in use: %t", name, got)
		}
	}
}

func TestAnEmptyDeploymentOfAnInPlaceWorkloadHoldsNoColor(t *testing.T) {
	for name, c := range map[string]struct {
		workload string
		replicas int32
		want     bool
	}{
		"it is empty":         {"api", 0, false},
		"it was renamed":      {"backend", 0, false},
		"it wants Pods":       {"api", 1, true},
		"it can be scaled up": {"web", 0, true},
	} {
		w := worldWithAPI()
		w.Release.Status.Active = nil
		selector := map[string]string{"app": c.workload}
		w.Services = []Service{{Name: "api", Exists: true, Selector: selector}}
		slot := v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: c.workload, Color: v1alpha2.Blue}
		w.Instances = []Instance{{Slot: slot, Exists: true, Replicas: c.replicas}}
		w.Instances[0].Template.Labels = selector
		if got := w.ColorIsInUse(v1alpha2.Blue); got != c.want {
			t.Errorf("%s: the color is in use: %t", name, got)
		}
	}
}

func TestAServiceThatOutlivesItsWorkloadWaitsForIt(t *testing.T) {
	w := worldWithAPI()
	w.Services = []Service{{Name: "kept", Exists: true, Workload: "api"}}
	if got := w.NewestBackendOf(&w.Services[0]).Workload; got != "api" {
		t.Errorf("when its workload returns, the Service reaches %q", got)
	}

	w.Spec.Workloads = w.Spec.Workloads[:1]
	w.Spec.Absent = []v1alpha2.WorkloadSpec{{Name: "api"}}
	if w.HasPresentWorkload("kept") {
		t.Error("while its workload is absent, the Service belongs to another one")
	}
}
