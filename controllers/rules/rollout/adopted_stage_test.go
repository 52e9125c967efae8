// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
)

// adopting is a Release before its first promotion. Blue has the copy of the adopted Deployment.
func adopting(p *plan) {
	noActive(p)
	labels := map[string]string{"app": "old"}
	p.Release.Spec.AdoptedDeploymentRef = &v1alpha1.AdoptedDeploymentRef{Name: "old"}
	p.AdoptedDeployment.Workload = running("1")
	p.AdoptedDeployment.Template.Labels = labels
	p.Services[0].Color, p.Services[0].Selector, p.Services[0].Endpoints = v1alpha1.Adopted, labels, Endpoints{Other: 3}
	p.serving.adopted = &v1alpha1.AdoptedStatus{Name: "old", Revision: "r1", CopyTemplateHash: "h1", Services: []v1alpha1.AdoptedService{{Name: "shop", Selector: labels}}}
}

func adoptedByTag(p *plan) { p.AdoptedDeployment.Template.Spec.Containers[0].Image = "app:1" }

func TestRecordingTheAdoptedDeployment(t *testing.T) {
	step := func(p *plan) { p.serving.adopt() }
	testStep(t, adopting, step, []row{
		{"it is read again regularly", asIs, "wake 30s"},
		{"first reading", func(p *plan) { p.serving.adopted = nil }, "wake 30s, +adopted"},
		{"the reference is removed", func(p *plan) { p.Release.Spec.AdoptedDeploymentRef = nil }, "-adopted"},
		{"the reference is removed during a switch", all(promoting, func(p *plan) { p.Release.Spec.AdoptedDeploymentRef = nil }), noEffect},
		{"after the first promotion", func(p *plan) { p.serving.active = &v1alpha1.ActiveStatus{} }, noEffect},
		{"another Deployment starts a new record", func(p *plan) { p.Release.Spec.AdoptedDeploymentRef.Name, p.AdoptedDeployment.Revision = "other", "r5" },
			"wake 30s, -adopted.copyTemplateHash, adopted.name=other, adopted.revision=r5"},
		{"a change invalidates the copy", func(p *plan) { p.AdoptedDeployment.Revision = "r5" },
			"wake 30s, adopted.changed=true, -adopted.copyTemplateHash, adopted.revision=r5"},
		{"an earlier change stays recorded", func(p *plan) { p.serving.adopted.Changed = true }, "wake 30s"},
		{"terminating", func(p *plan) { p.AdoptedDeployment.Exists = false }, "block AdoptedUnusable, wake 30s"},
		{"it belongs to a Release", func(p *plan) { p.AdoptedDeployment.Foreign = true }, "block AdoptedUnusable, wake 30s"},
		{"paused", func(p *plan) { p.AdoptedDeployment.Paused = true }, "block AdoptedUnusable, wake 30s"},
		{"its status is stale", func(p *plan) { p.AdoptedDeployment.Settled = false }, "block AdoptedUnusable, wake 30s"},
		{"it has old Pods", func(p *plan) { p.AdoptedDeployment.Total = 4 }, "block AdoptedUnusable, wake 30s"},
		{"more Pods than the spec", func(p *plan) { p.AdoptedDeployment.Ready = 4 }, "block AdoptedUnusable, wake 30s"},
		{"a selector is too large for the status", func(p *plan) {
			p.Services[0].Selector = map[string]string{}
			for i := range selectorLimit + 1 {
				p.Services[0].Selector[string(rune('A'+i))] = ""
			}
		}, "block AdoptedUnusable, wake 30s"},
		{"the Service was not read", serviceNotRead, "block AdoptedUnusable, wake 30s, adopted.services=[]"},
		{"the Service belongs to another Release", otherOwner, "block AdoptedUnusable, wake 30s, adopted.services=[]"},
		{"the Service selects other Pods", func(p *plan) { p.Services[0].Selector = nil }, "block AdoptedUnusable, wake 30s, adopted.services=[]"},
	})
}

func TestCopyingTheAdoptedDeployment(t *testing.T) {
	step := func(p *plan) { p.serving.copyAdopted(p.candidate) }
	testStep(t, all(adopting, withCandidate), step, []row{
		{"the copy is complete", asIs, noEffect},
		{"its hash is recorded", func(p *plan) { p.serving.adopted.CopyTemplateHash = "" }, "adopted.copyTemplateHash=h1"},
		{"it follows spec.replicas", scaledUp, "Scale(blue 5)"},
		{"it is missing", blueGone, "ApplyDeployment(blue r1 3 Template), -adopted.copyTemplateHash"},
		{"it is missing and no revision is known", all(blueGone, func(p *plan) { p.AdoptedDeployment.Revision, p.serving.adopted.CopyTemplateHash = "", "" }),
			"ApplyDeployment(blue 3 Template)"},
		{"somebody changed it", blueChanged, "ApplyDeployment(blue r1 3 Template), -adopted.copyTemplateHash"},
		{"it has another revision", func(p *plan) { p.Blue.Revision = "r0" }, "ApplyDeployment(blue r1 3 Template), -adopted.copyTemplateHash"},
		{"it is terminating", blueTerminating, noEffect},
		{"it is foreign", blueForeign, "block AdoptedUnusable"},
		{"its color has traffic", all(blueChanged, func(p *plan) { p.Services[0].Endpoints.Blue = 1 }), noEffect},
		{"the candidate is halted", all(blueGone, aborted), noEffect},
		{"the original has no ready Pod", all(blueGone, func(p *plan) { p.AdoptedDeployment.Ready = 0 }), noEffect},
		{"a ConfigMap is missing", func(p *plan) { p.AdoptedDeployment.Missing = []string{"settings"} }, "block AdoptedUnusable"},
		{"a ConfigMap cannot be copied", all(blueGone, foreignCopy, func(p *plan) { p.AdoptedDeployment.Config = settingsOnly }), noEffect},
		{"too many ConfigMaps", func(p *plan) { p.AdoptedDeployment.Config = make([]v1alpha1.ConfigCopy, speccheck.MaxCopies+1) },
			"block AdoptedUnusable"},
		{"too many containers", func(p *plan) {
			p.AdoptedDeployment.Template.Spec.Containers = slices.Repeat(p.AdoptedDeployment.Template.Spec.Containers, 200)
		},
			"block AdoptedUnusable"},
		{"a volume has an image by a tag", func(p *plan) {
			image := &corev1.ImageVolumeSource{Reference: "data:1"}
			p.AdoptedDeployment.Template.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Image: image}}}
		},
			"block AdoptedUnusable"},
		{"a tag needs a first Pod", adoptedByTag, "ApplyDeployment(blue r1-first 1 Template)"},
		{"the first Pod shows the image", all(adoptedByTag, func(p *plan) { p.Blue.Revision, p.Blue.Pods[0].Revision = "r1"+firstPod, "r1"+firstPod }),
			"ApplyDeployment(blue r1 3 Images Template), -adopted.copyTemplateHash, adopted.images=[...]"},
		{"recorded images are used again", all(adoptedByTag, blueGone, func(p *plan) { p.serving.adopted.Images = []string{"app@1"} }),
			"ApplyDeployment(blue r1 3 Images Template), -adopted.copyTemplateHash"},
	})
}

func TestCopyHasNoRestartOfTheAdoptedDeployment(t *testing.T) {
	p := stable()
	all(adopting, withCandidate, blueGone)(p)
	p.AdoptedDeployment.Template.Annotations = map[string]string{v1alpha1.RestartsAnnotation: "1"}
	p.serving.copyAdopted(p.candidate)
	if got := p.serving.actions[0].(ApplyDeployment).Template; len(got.Annotations) > 0 || got.Labels["app"] != "shop" {
		t.Errorf("the copy has annotations %v and labels %v, want only the labels of the spec", got.Annotations, got.Labels)
	}
}

func TestScalingDownTheAdoptedDeployment(t *testing.T) {
	step := func(p *plan) { p.serving.scaleDownAdopted() }
	testStep(t, func(p *plan) {
		p.AdoptedDeployment.Workload, p.serving.adopted = running("0"), &v1alpha1.AdoptedStatus{ScaleDownTime: ago(1)}
	}, step, []row{
		{"the delay is over", asIs, "ScaleDownAdopted"},
		{"the delay starts", func(p *plan) { p.serving.adopted.ScaleDownTime, p.serving.active.ScaleDownDelaySeconds = nil, 90 },
			"wake 30s, adopted.scaleDownTime=now+30s"},
		{"only once", func(p *plan) { p.serving.adopted.DrainTime = ago(1) }, noEffect},
		{"nothing was adopted", func(p *plan) { p.serving.adopted = nil }, noEffect},
		{"before the first promotion", noActive, noEffect},
		{"during a switch", endpointsLag, noEffect},
		{"during the observation", observed, noEffect},
		{"terminating", func(p *plan) { p.AdoptedDeployment.Exists = false }, "event AdoptedScaledDown, adopted.drainTime=now"},
		{"it belongs to a Release", func(p *plan) { p.AdoptedDeployment.Foreign = true }, "event AdoptedScaledDown, adopted.drainTime=now"},
		{"it has no Pods", func(p *plan) { p.AdoptedDeployment.Replicas = 0 }, "event AdoptedScaledDown, adopted.drainTime=now"},
		{"another Service selects it", func(p *plan) { p.AdoptedDeployment.UsedBy = []string{"admin"} },
			"event AdoptedInUse, wake 30s, adopted.usedBy=admin"},
		{"that Service is reported once", func(p *plan) { p.AdoptedDeployment.UsedBy, p.serving.adopted.UsedBy = []string{"admin"}, "admin" }, "wake 30s"},
		{"it still has endpoints", func(p *plan) { p.Services[0].Endpoints.Other = 1 }, "wake 30s"},
	})
}
