// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	. "github.com/countersign/countersign/controllers/rules/rollout/internal/stagetest"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
)

func TestRecordingTheAdoptedDeployment(t *testing.T) {
	step := func(p *Case, s *State) { s.adopt() }
	tables.Step(t, Adopting, step, []Row{
		{"it is read again regularly", AsIs, "wake 30s"},
		{"first reading", func(p *Case) { p.Status.Adopted = nil }, "wake 30s, +adopted"},
		{"the reference is removed", func(p *Case) { p.Release.Spec.AdoptedDeploymentRef = nil }, "-adopted"},
		{"the reference is removed during a switch", All(Promoting, func(p *Case) { p.Release.Spec.AdoptedDeploymentRef = nil }), NoEffect},
		{"after the first promotion", func(p *Case) { p.Status.Active = &v1alpha1.ActiveStatus{} }, NoEffect},
		{"another Deployment starts a new record", func(p *Case) {
			p.Release.Spec.AdoptedDeploymentRef.Name, p.AdoptedDeployment.RevisionHash = "other", "r5"
		},
			"wake 30s, -adopted.copyTemplateHash, adopted.name=other, adopted.revisionHash=r5"},
		{"a change invalidates the copy", func(p *Case) { p.AdoptedDeployment.RevisionHash = "r5" },
			"wake 30s, adopted.changed=true, -adopted.copyTemplateHash, adopted.revisionHash=r5"},
		{"an earlier change stays recorded", func(p *Case) { p.Status.Adopted.Changed = true }, "wake 30s"},
		{"terminating", func(p *Case) { p.AdoptedDeployment.Exists = false }, "block AdoptedUnusable, wake 30s"},
		{"it belongs to a Release", func(p *Case) { p.AdoptedDeployment.Foreign = true }, "block AdoptedUnusable, wake 30s"},
		{"paused", func(p *Case) { p.AdoptedDeployment.Paused = true }, "block AdoptedUnusable, wake 30s"},
		{"its status is stale", func(p *Case) { p.AdoptedDeployment.Settled = false }, "block AdoptedUnusable, wake 30s"},
		{"it has old Pods", func(p *Case) { p.AdoptedDeployment.Total = 4 }, "block AdoptedUnusable, wake 30s"},
		{"more Pods than the spec", func(p *Case) { p.AdoptedDeployment.Ready = 4 }, "block AdoptedUnusable, wake 30s"},
		{"a selector is too large for the status", func(p *Case) {
			p.Services[0].Selector = map[string]string{}
			for i := range SelectorLimit + 1 {
				p.Services[0].Selector[string(rune('A'+i))] = ""
			}
		}, "block AdoptedUnusable, wake 30s"},
		{"the Service was not read", ServiceNotRead, "block AdoptedUnusable, wake 30s, adopted.services=[]"},
		{"the Service belongs to another Release", OtherOwner, "block AdoptedUnusable, wake 30s, adopted.services=[]"},
		{"the Service selects other Pods", func(p *Case) { p.Services[0].Selector = nil }, "block AdoptedUnusable, wake 30s, adopted.services=[]"},
	})
}

func TestCopyingTheAdoptedDeployment(t *testing.T) {
	step := func(p *Case, s *State) { *s = CopyAdopted(*s, slotOf(p)) }
	tables.Step(t, All(Adopting, WithCandidate), step, []Row{
		{"the copy is complete", AsIs, NoEffect},
		{"its hash is recorded", func(p *Case) { p.Status.Adopted.CopyTemplateHash = "" }, "adopted.copyTemplateHash=h1"},
		{"it follows spec.replicas", ScaledUp, "Scale(blue 5)"},
		{"it is missing", BlueGone, "ApplyDeployment(blue r1 3 Template), -adopted.copyTemplateHash"},
		{"it is missing and no revision is known", All(BlueGone, func(p *Case) { p.AdoptedDeployment.RevisionHash, p.Status.Adopted.CopyTemplateHash = "", "" }),
			"ApplyDeployment(blue 3 Template)"},
		{"somebody changed it", BlueChanged, "ApplyDeployment(blue r1 3 Template), -adopted.copyTemplateHash"},
		{"it has another revision", func(p *Case) { p.Blue.RevisionHash = "r0" }, "ApplyDeployment(blue r1 3 Template), -adopted.copyTemplateHash"},
		{"it is terminating", BlueTerminating, NoEffect},
		{"it is foreign", BlueForeign, "block AdoptedUnusable"},
		{"its color has traffic", All(BlueChanged, func(p *Case) { p.Services[0].Endpoints.Blue = 1 }), NoEffect},
		{"the candidate is halted", All(BlueGone, Aborted), NoEffect},
		{"the original has no ready Pod", All(BlueGone, func(p *Case) { p.AdoptedDeployment.Ready = 0 }), NoEffect},
		{"a ConfigMap is missing", func(p *Case) { p.AdoptedDeployment.Missing = []string{"settings"} }, "block AdoptedUnusable"},
		{"a ConfigMap cannot be copied", All(BlueGone, ForeignCopy, func(p *Case) { p.AdoptedDeployment.Config = SettingsOnly }), NoEffect},
		{"too many ConfigMaps", func(p *Case) { p.AdoptedDeployment.Config = make([]v1alpha1.ConfigCopy, speccheck.MaxCopies+1) },
			"block AdoptedUnusable"},
		{"too many containers", func(p *Case) {
			p.AdoptedDeployment.Template.Spec.Containers = slices.Repeat(p.AdoptedDeployment.Template.Spec.Containers, 200)
		},
			"block AdoptedUnusable"},
		{"a volume has an image by a tag", func(p *Case) {
			image := &corev1.ImageVolumeSource{Reference: "data:1"}
			p.AdoptedDeployment.Template.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Image: image}}}
		},
			"block AdoptedUnusable"},
		{"a tag needs a first Pod", AdoptedByTag, "ApplyDeployment(blue r1-first 1 Template)"},
		{"the first Pod shows the image", All(AdoptedByTag, func(p *Case) {
			p.Blue.RevisionHash, p.Blue.Pods[0].RevisionHash = "r1"+world.FirstPod, "r1"+world.FirstPod
		}),
			"ApplyDeployment(blue r1 3 Images Template), -adopted.copyTemplateHash, adopted.images=[...]"},
		{"recorded images are used again", All(AdoptedByTag, BlueGone, func(p *Case) { p.Status.Adopted.Images = []string{"app@1"} }),
			"ApplyDeployment(blue r1 3 Images Template), -adopted.copyTemplateHash"},
	})
}

func TestCopyHasNoRestartOfTheAdoptedDeployment(t *testing.T) {
	p := Stable()
	All(Adopting, WithCandidate, BlueGone)(p)
	p.AdoptedDeployment.Template.Annotations = map[string]string{v1alpha1.RestartsAnnotation: "1"}
	s := CopyAdopted(*tables(p.Commit()), slotOf(p))
	if got := s.Actions[0].(effect.ApplyDeployment).Template; len(got.Annotations) > 0 || got.Labels["app"] != "shop" {
		t.Errorf("the copy has annotations %v and labels %v, want only the labels of the spec", got.Annotations, got.Labels)
	}
}

func TestScalingDownTheAdoptedDeployment(t *testing.T) {
	step := func(p *Case, s *State) { s.scaleDownAdopted() }
	tables.Step(t, func(p *Case) {
		p.AdoptedDeployment.Workload, p.Status.Adopted = Running("0"), &v1alpha1.AdoptedStatus{ScaleDownTime: Ago(1)}
	}, step, []Row{
		{"the delay is over", AsIs, "ScaleDownAdopted"},
		{"the delay starts", func(p *Case) { p.Status.Adopted.ScaleDownTime, p.Status.Active.ScaleDownDelaySeconds = nil, 90 },
			"wake 30s, adopted.scaleDownTime=now+30s"},
		{"only once", func(p *Case) { p.Status.Adopted.DrainTime = Ago(1) }, NoEffect},
		{"nothing was adopted", func(p *Case) { p.Status.Adopted = nil }, NoEffect},
		{"before the first promotion", NoActive, NoEffect},
		{"during a switch", EndpointsLag, NoEffect},
		{"during the observation", Observed, NoEffect},
		{"terminating", func(p *Case) { p.AdoptedDeployment.Exists = false }, "event AdoptedScaledDown, adopted.drainTime=now"},
		{"it belongs to a Release", func(p *Case) { p.AdoptedDeployment.Foreign = true }, "event AdoptedScaledDown, adopted.drainTime=now"},
		{"it has no Pods", func(p *Case) { p.AdoptedDeployment.Replicas = 0 }, "event AdoptedScaledDown, adopted.drainTime=now"},
		{"another Service selects it", func(p *Case) { p.AdoptedDeployment.UsedBy = []string{"admin"} },
			"event AdoptedInUse, wake 30s, adopted.usedBy=admin"},
		{"that Service is reported once", func(p *Case) { p.AdoptedDeployment.UsedBy, p.Status.Adopted.UsedBy = []string{"admin"}, "admin" }, "wake 30s"},
		{"it still has endpoints", func(p *Case) { p.Services[0].Endpoints.Other = 1 }, "wake 30s"},
	})
}
