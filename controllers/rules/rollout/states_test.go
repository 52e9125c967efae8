// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	blue  = v1alpha1.Blue
	green = v1alpha1.Green
)

var (
	noon         = time.Date(2026, 11, 24, 12, 0, 0, 0, time.UTC)
	settings     = v1alpha1.ConfigCopy{Kind: v1alpha1.ConfigMap, Name: "settings", Copy: "settings-1", Hash: "c1"}
	settingsOnly = []v1alpha1.ConfigCopy{settings}
	pinnedImage  = "app@sha256:" + strings.Repeat("a", 64)
)

func ago(seconds time.Duration) *metav1.Time { return wholeSeconds(noon.Add(-seconds * time.Second)) }

func microAgo(seconds time.Duration) *metav1.MicroTime {
	return &metav1.MicroTime{Time: ago(seconds).Time}
}

func serviceRefs(names ...string) (refs []v1alpha1.ServiceRef) {
	for _, name := range names {
		refs = append(refs, v1alpha1.ServiceRef{Name: name})
	}
	return refs
}

// revisionIn is revision n. Revision 1 has the name r1, the digest d1 and the template hash h1.
func revisionIn(c v1alpha1.Color, n string) v1alpha1.Content {
	return v1alpha1.Content{
		Color: c, Revision: "r" + n, Digest: "d" + n, TemplateHash: "h" + n, Services: serviceRefs("shop"),
		ObservationSeconds: 60, ProgressDeadlineSeconds: 300, ReadinessGraceSeconds: 15,
	}
}

// running is a Deployment with three ready Pods of revision n.
func running(n string) Workload {
	w := Workload{
		Exists: true, ResourceVersion: "1", Revision: "r" + n, TemplateHash: "h" + n, Settled: true,
		Replicas: 3, Total: 3, Updated: 3, Ready: 3, Available: 3,
	}
	w.Template.Labels = map[string]string{v1alpha1.RoutableLabel: "true"}
	w.Template.Spec.Containers = []corev1.Container{{Name: "app", Image: pinnedImage}}
	for _, name := range []string{"1", "2", "3"} {
		w.Pods = append(w.Pods, Pod{Name: name, IP: "10.0.0." + name, Revision: w.Revision, Ready: true, Images: map[string]string{"app": pinnedImage}})
	}
	return w
}

func blueService(name string) Service {
	return Service{
		Name: name, Exists: true, Owner: "shop", Listed: true, Color: blue, Epoch: 1,
		Endpoints: Endpoints{Blue: 3}, Preview: Preview{Name: name + "-preview"},
	}
}

// stable is a Release whose revision 1 is active in blue and has passed its observation. Green has no Deployment.
func stable() *plan {
	s := &World{
		Now: noon, Cluster: "c1", Revision: "r1", Blue: running("1"), Services: []Service{blueService("shop")},
		Authors: Authors{Known: true}, Gate: Gate{Intact: true},
		Policies: []approval.Policy{{
			Name: "prod", ValidFor: time.Hour, Rules: []approval.Rule{{Name: "qa", RequiredApprovals: 1, Users: []string{"bob"}, CanVeto: true}},
		}},
	}
	s.Release.ObjectMeta = metav1.ObjectMeta{Namespace: "prod", Name: "shop", UID: "uid-1", Finalizers: []string{v1alpha1.Finalizer}}
	s.Release.Spec = v1alpha1.ReleaseSpec{Replicas: new(int32(3)), Services: serviceRefs("shop"), Template: running("1").Template}
	s.Release.Spec.Template.Labels = map[string]string{"app": "shop"}
	s.Release.Status = v1alpha1.ReleaseStatus{Epoch: 1, Sequence: 1, Active: &v1alpha1.ActiveStatus{
		Content: revisionIn(blue, "1"), Epoch: 1, StartTime: *ago(120), CompletionTime: ago(60), ObservedSeconds: 60,
	}}
	return recordedPlan(s)
}

// Revisions.

func noActive(p *plan) { p.serving.active = nil }

func observed(p *plan) { p.serving.active.CompletionTime = nil }

func irreversible(p *plan) { p.serving.active.Irreversible = true }

func newSpec(p *plan) { p.Revision = "r2" }

func scaledUp(p *plan) { *p.Release.Spec.Replicas = 5 }

func withPrevious(p *plan) {
	p.Green, p.serving.previous = running("0"), &v1alpha1.PreviousStatus{Content: revisionIn(green, "0")}
}

func noPrevious(p *plan) { p.serving.previous = nil }

// withCandidate adds revision 2 in green. It has passed its checks.
func withCandidate(p *plan) {
	p.Revision, p.Green, p.candidate.sequence = "r2", running("2"), 2
	p.candidate.status = &v1alpha1.CandidateStatus{
		Color: green, Revision: "r2", Digest: "d2", TemplateHash: "h2", Sequence: 2, Authors: []string{"dev"}, StartTime: *ago(30),
		Size: v1alpha1.FullSize, ReadyTime: ago(20), TestTime: ago(10), TestedReplicas: 3,
	}
	p.Services[0].Preview = Preview{Name: "shop-preview", Exists: true, Color: green, Endpoints: Endpoints{Green: 3}}
}

func noCandidate(p *plan) { p.candidate.status = nil }

func noDigest(p *plan) { p.candidate.status.Digest = "" }

func untested(p *plan) { p.candidate.status.TestTime = nil }

func aborted(p *plan) {
	p.candidate.status.Halted = &v1alpha1.HaltedStatus{Reason: v1alpha1.ReasonAborted, Time: *ago(5)}
}

// inHistory adds revision n to the history, with its record.
func inHistory(n int64) func(*plan) {
	return func(p *plan) {
		c := revisionIn(green, fmt.Sprint(n))
		p.serving.revisions = append(p.serving.revisions, v1alpha1.PastRevision{Digest: c.Digest, Revision: c.Revision, Hash: "hash", Epoch: n})
		p.Records = append(p.Records, StoredRecord{Name: c.Revision, Hash: "hash", RevisionRecord: RevisionRecord{Content: c}})
	}
}

func restoring(p *plan) { p.serving.restoring = &v1alpha1.PastRevision{} }

func requested(key, value string) func(*plan) {
	return func(p *plan) {
		p.Release.Annotations = map[string]string{key: value, key + v1alpha1.RequesterSuffix: "bob"}
	}
}

func releaseDeleted(p *plan) { p.Release.DeletionTimestamp = ago(0) }

// Deployments.

func blueGone(p *plan) { p.Blue = Workload{} }

func blueTerminating(p *plan) { p.Blue.Exists = false }

func blueForeign(p *plan) { p.Blue.Foreign = true }

func blueChanged(p *plan) { p.Blue.TemplateHash = "changed" }

func blueDown(p *plan) { blueEvicted(p); p.Blue.Pods[0].Failed = true }

func blueEvicted(p *plan) {
	p.Blue.Ready, p.Blue.Available = 0, 0
	for i := range p.Blue.Pods {
		p.Blue.Pods[i].Ready = false
	}
}

func greenGone(p *plan) { p.Green = Workload{} }

func greenTerminating(p *plan) { p.Green.Exists = false }

func greenForeign(p *plan) { p.Green.Foreign = true }

func greenChanged(p *plan) { p.Green.TemplateHash = "changed" }

func greenDown(p *plan) { p.Green.Ready, p.Green.Available = 0, 0 }

func otherPodInGreen(p *plan) { p.Green.Pods[0].Revision = "other" }

// Services and switches.

func serviceGone(p *plan) { p.Services[0] = Service{Name: "shop", Listed: true} }

func serviceNotRead(p *plan) { p.Services = nil }

func noOwner(p *plan) { p.Services[0].Owner = "" }

func otherOwner(p *plan) { p.Services[0].Owner = "other" }

func greenInUse(p *plan) { p.Services[0].Endpoints.Green = 1 }

func selectsBoth(p *plan) { p.Services[0].Color, p.Services[0].Both = "", true }

func withAdminService(p *plan) {
	p.Services, p.serving.active.Services = append(p.Services, blueService("admin")), serviceRefs("shop", "admin")
}

func portsInSpec(p *plan) { p.Release.Spec.Services[0].Ports = []v1alpha1.ServicePort{{Port: 80}} }

func approvedPorts(p *plan) { p.serving.active.Services[0].Ports = []v1alpha1.ServicePort{{Port: 81}} }

func switchRequested(p *plan) {
	p.traffic.ask(move{reason: v1alpha1.SwitchRepair, to: revisionIn(blue, "1")})
}

// promoting records a switch to green that has not changed a Service yet.
func promoting(p *plan) {
	p.traffic.epoch = 2
	p.traffic.current = &v1alpha1.SwitchStatus{Epoch: 2, Reason: v1alpha1.SwitchPromote, To: revisionIn(green, "2"), StartTime: *microAgo(1)}
}

func asRepair(p *plan) { p.traffic.current.Reason = v1alpha1.SwitchRepair }

func asRollback(p *plan) { p.traffic.current.Reason = v1alpha1.SwitchRollback }

func shopSwitched(p *plan) { p.Services[0].Color, p.Services[0].Epoch = green, 2 }

// endpointsLag records a switch from green to blue that waits for the endpoints.
func endpointsLag(p *plan) {
	p.traffic.current = &v1alpha1.SwitchStatus{Epoch: 1, Reason: v1alpha1.SwitchPromote, From: new(green), To: revisionIn(blue, "1"), PatchTime: microAgo(2)}
}

func justLeftGreen(p *plan) { endpointsLag(p); p.traffic.current.SettleTime = microAgo(1) }

// canceled records a canceled switch that a slow process can still carry out.
func canceled(p *plan) { promoting(p); p.traffic.current.CancelTime = microAgo(1) }

// lateSwitchUndone is the state after the operator has undone the write of such a process.
func lateSwitchUndone(p *plan) { canceled(p); p.traffic.epoch, p.Services[0].Epoch = 3, 3 }

// ConfigMaps.

func settingsWanted(p *plan) { p.Config.Wanted = settingsOnly }

func withCopy(p *plan) {
	p.Config.Copies = []Copy{{ConfigRef: v1alpha1.ConfigRef{Kind: settings.Kind, Name: settings.Copy}, Hash: settings.Hash}}
}

func foreignCopy(p *plan) { withCopy(p); p.Config.Copies[0].Foreign = true }
