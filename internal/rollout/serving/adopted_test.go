// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/internal/rollout/adoption"
	. "github.com/countersign/countersign/internal/rollout/internal/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
)

func firstPromoted(p *Case) {
	p.Status.Active = &v1alpha2.ActiveStatus{}
	p.Status.Active.Sources = p.SourceVersions()
}

func TestPausingTheDeployment(t *testing.T) {
	step := func(p *Case, s *State) { adoption.PauseSources(s.in, &s.out, s.promoted()) }
	resumed := func(p *Case) {
		p.Source.Labeled, p.Source.Paused = false, false
		p.Source.ReplicaSets = []world.ReplicaSet{{Name: "shop-1"}}
	}
	rollsOut := All(resumed, func(p *Case) { p.Source.RollingOut = true })
	tables.Step(t, Adopting, step, []Row{
		{"it is paused", AsIs, NoEffect},
		{"it runs", resumed, "PauseSource"},
		{"it has lost only the label", func(p *Case) { p.Source.Labeled = false }, "PauseSource"},
		{"it rolls out", rollsOut, "wake 2s"},
		{"Kubernetes has not seen its spec", All(resumed, func(p *Case) { p.Source.StatusIsCurrent = false }), "wake 2s"},
		{"it gets no ReplicaSet", All(resumed, func(p *Case) { p.Source.StatusIsCurrent, p.Source.ReplicaSets = false, nil }), "PauseSource"},
		{"somebody paused its rollout", All(rollsOut, func(p *Case) { p.Source.Paused = true }), "PauseSource"},
		{"it rolls out after the first promotion", All(rollsOut, firstPromoted), "PauseSource"},
		{"it is missing", func(p *Case) { p.Source = world.Source{} }, "wake 30s"},
		{"the Release names another one now", func(p *Case) { p.FormerSources = []world.Source{{}} }, "OrphanSource"},
	})
}

func TestRecordingTheAdoptedDeployment(t *testing.T) {
	step := func(p *Case, s *State) { s.Adoption = adoption.Track(s.in, &s.out, s.promoted()) }
	const unusable = "block AdoptedUnusable, wake 30s"
	promoted := func(p *Case) {
		firstPromoted(p)
		p.Status.Adopted = nil
		p.Status.AdoptedDigest = ""
	}
	tables.Step(t, Adopting, step, []Row{
		{"it is read again regularly", AsIs, "wake 30s"},
		{"first reading", func(p *Case) { p.Status.Adopted = nil }, "wake 30s, +adopted"},
		{"Kubernetes has not seen the pause", func(p *Case) { p.Status.Adopted, p.Source.StatusIsCurrent = nil, false }, "wake 30s"},
		{"Kubernetes has not seen a later change", func(p *Case) { p.Source.StatusIsCurrent = false }, "wake 30s"},
		{"it is not paused", func(p *Case) { p.Status.Adopted, p.Source.Paused = nil, false }, "wake 30s"},
		{"it is missing", func(p *Case) { p.Source, p.SpecProblems = world.Source{}, []string{"missing"} }, NoEffect},
		{"the reference is removed", func(p *Case) { p.Release.Spec.Workloads, p.InitialRevision = nil, nil }, "-adopted, -adoptedDigest"},
		{"the reference is removed during a switch", All(Promoting, func(p *Case) { p.Release.Spec.Workloads = nil }), NoEffect},
		{"after the first promotion", firstPromoted, "-adoptedDigest"},
		{"after its Pods are gone", promoted, NoEffect},
		{"somebody created it again", All(promoted, func(p *Case) { p.Source.Paused = false }), "+adopted"},
		{"it has a ReplicaSet again", All(promoted, func(p *Case) { p.Source.ReplicaSets = []world.ReplicaSet{{}} }), "+adopted"},
		{"another Deployment replaces the entry", func(p *Case) { p.Source.Name = "other" },
			"wake 30s, +adopted.deployments.other, -adopted.deployments.shop, adopted.services.shop.deployment=other"},
		{"a change invalidates the copy", func(p *Case) { p.InitialRevision.SpecHash = "other" }, "StoreRevision, wake 30s, -adopted.copyTemplateHash, adopted.revisionHash=..."},
		{"the same revision needs no copy", func(p *Case) { p.RevisionHash = p.InitialRevision.Hash() }, "wake 30s, -adopted.copyTemplateHash, -adopted.revisionHash"},
		{"the status gets the digest after the revision is stored", func(p *Case) { p.Status.AdoptedDigest, p.Revisions = "", nil }, "StoreRevision, wake 30s"},
		{"the revision is stored", func(p *Case) { p.Status.AdoptedDigest = "" }, "wake 30s, adoptedDigest=..."},
		{"its copies come first", func(p *Case) { p.InitialRevision.Config = SettingsOnly }, "CopyConfig, StoreRevision(Config), wake 30s, -adopted.copyTemplateHash, adopted.revisionHash=..."},
		{"a ConfigMap is missing", func(p *Case) { p.InitialRevision.Missing = []string{"settings"} }, unusable},
		{"too many containers", func(p *Case) {
			p.Source.Adopted.Template.Spec.Containers = slices.Repeat(p.Source.Adopted.Template.Spec.Containers, 200)
			p.Source.Adopted.TemplateHash = "other"
		}, unusable},
		{"a volume has an image by a tag", func(p *Case) {
			image := &corev1.ImageVolumeSource{Reference: "data:1"}
			p.Source.Adopted.Template.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{Image: image}}}
			p.Source.Adopted.TemplateHash = "other"
		}, unusable},
		{"the old Pods have an annotation of the operator", func(p *Case) {
			p.Source.Adopted.Template.Annotations = map[string]string{v1alpha2.RestartsAnnotation: "1"}
			p.Source.Adopted.TemplateHash = "other"
		}, unusable},
		{"too many ConfigMaps", func(p *Case) { p.InitialRevision.Config = make([]v1alpha2.ConfigSnapshot, speccheck.MaxCopies+1) },
			unusable + ", -adopted.copyTemplateHash, adopted.revisionHash=..."},
		{"a Service also selects another Deployment", func(p *Case) { p.WorkloadBesideAdopted = "deployment/canary" }, unusable},
		{"the old Pods violate the Pod Security level", func(p *Case) { p.Policies[0].PodSecurity = "restricted" },
			"warn The adopted Pods do not meet the Pod Security level restricted of policy prod, so the first promotion has no rollback, wake 30s, -adopted.copyTemplateHash, -adopted.revisionHash"},
		{"a tool has deleted a ConfigMap of the old Pods", All(WithCopy, func(p *Case) {
			p.InitialRevision.CopiesOfDeletedOriginals, p.Source.ReplicaSets = SettingsOnly, []world.ReplicaSet{{}}
		}), "RestoreOriginal, event ConfigRestored, wake 30s"},
		{"their user may not create it", All(WithCopy, Requested(v1alpha2.NeverRestoreAnnotation, "ConfigMap"), func(p *Case) {
			p.InitialRevision.CopiesOfDeletedOriginals, p.Source.ReplicaSets = SettingsOnly, []world.ReplicaSet{{}}
		}), "warn ConfigMap settings was deleted, so Kubernetes cannot replace the adopted Pods. The operator does not restore it, " +
			"because the user who adopted them may not create it, wake 30s"},
		{"a selector is too large for the status", func(p *Case) {
			p.Services[0].Selector = map[string]string{}
			for i := range adoption.SelectorLimit + 1 {
				p.Services[0].Selector[string(rune('A'+i))] = ""
			}
		}, "block AdoptedUnusable, wake 30s"},
		{"the Service was not read", ServiceNotRead, "wake 30s, -adopted.copyTemplateHash, -adopted.revisionHash, adopted.services=[]"},
		{"the Service belongs to another Release", OtherOwner, "wake 30s, -adopted.copyTemplateHash, -adopted.revisionHash, adopted.services=[]"},
		{"the Service selects other Pods", func(p *Case) { p.Services[0].Selector = nil }, "wake 30s, -adopted.copyTemplateHash, -adopted.revisionHash, adopted.services=[]"},
	})
}

func TestCopyingTheAdoptedDeployment(t *testing.T) {
	step := func(p *Case, s *State) { *s = CopyAdopted(*s, idleUseOf(p)) }
	deploys := func(p *Case) string {
		Adopting(p)
		return "ApplyDeployment(blue " + p.Blue.RevisionHash + " 3), -adopted.copyTemplateHash"
	}(Stable())
	tables.Step(t, All(Adopting, WithCandidate), step, []Row{
		{"the copy is complete", AsIs, NoEffect},
		{"the candidate has the same template now", func(p *Case) { p.Status.Adopted.RevisionHash = "" }, "Scale(blue 0)"},
		{"its hash is recorded", func(p *Case) { p.Status.Adopted.CopyTemplateHash = "" }, "adopted.copyTemplateHash=h1"},
		{"it follows spec.replicas", ScaledUp, "Scale(blue 5)"},
		{"it is missing", BlueGone, deploys},
		{"somebody changed it", BlueChanged, deploys},
		{"it has another revision", func(p *Case) { p.Blue.RevisionHash = "r0" }, deploys},
		{"it is terminating", BlueTerminating, NoEffect},
		{"it is foreign", BlueForeign, "block AdoptedUnusable"},
		{"its color has traffic", All(BlueChanged, func(p *Case) { p.Services[0].Endpoints.Blue = 1 }), NoEffect},
		{"the candidate is halted", All(BlueGone, Aborted), NoEffect},
		{"the original has no ready Pod", All(BlueGone, func(p *Case) { p.Source.Adopted.Ready = 0 }), NoEffect},
		{"its copies do not exist yet", All(BlueGone, func(p *Case) { p.StoredRevision(p.Status.AdoptedDigest).Config = SettingsOnly }), NoEffect},
		{"no old Pod has shown the image of a tag", All(AdoptedByTag, BlueGone), NoEffect},
		{"an old Pod has shown it", All(AdoptedByTag, BlueGone, func(p *Case) { p.StoredRevision(p.Status.AdoptedDigest).Images = []string{"app:1@sha256:1"} }), deploys},
	})
}

func TestScalingDownTheAdoptedDeployment(t *testing.T) {
	step := terminateAdoptedPods
	notInStatus := func(p *Case) { p.Status.Adopted = nil }
	noReplicaSets := func(p *Case) { p.Source.ReplicaSets = nil }
	pauseUnseen := func(p *Case) { p.Source.StatusIsCurrent = false }
	tables.Step(t, func(p *Case) {
		All(Referencing, ActiveStored)(p)
		p.Revisions[0].Stored.Workloads[0].Source = "shop"
		p.Status.Adopted = &v1alpha2.AdoptedStatus{Deployments: []v1alpha2.AdoptedDeployment{{Name: "shop"}}}
		p.Status.Active.Sources = p.SourceVersions()
		p.Source.ReplicaSets = []world.ReplicaSet{{}}
	}, step, []Row{
		{"the observation is over", AsIs, "DeleteReplicaSet, wake 2s"},
		{"nothing was adopted", All(notInStatus, noReplicaSets), NoEffect},
		{"the status lacks its ReplicaSets", notInStatus, "DeleteReplicaSet, wake 2s"},
		{"before the first promotion", NoActive, NoEffect},
		{"the active revision is from another Deployment", func(p *Case) { p.Revisions[0].Stored.Workloads[0].Source = "other" },
			"warn Deployment shop ran before the Release listed it, so its adopted Pods keep running until the next promotion"},
		{"during a switch", EndpointsLag, NoEffect},
		{"during the observation", Observed, NoEffect},
		{"it is not paused", func(p *Case) { p.Source.Paused = false }, NoEffect},
		{"Kubernetes has not seen the pause", pauseUnseen, "DeleteReplicaSet, wake 2s"},
		{"so it can still create a ReplicaSet", All(pauseUnseen, noReplicaSets), "wake 30s"},
		{"it has no ReplicaSets", noReplicaSets, "event AdoptedScaledDown, wake 30s, -adopted"},
		{"it still has endpoints", func(p *Case) { p.Services[0].Endpoints.Other = 1 }, "wake 30s"},
	})
}

func terminateAdoptedPods(_ *Case, s *State) {
	s.Adoption = adoption.TerminatePods(s.Adoption, &s.out, s.promoted(), s.hasTakenOver)
}
