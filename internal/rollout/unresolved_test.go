// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

var pinnedWorker = "mail:2@sha256:" + strings.Repeat("c", 64)

func losesItsPod(job *world.Job, _ corev1.PodSpec) { job.Done = true }

// withTaggedWorker has a candidate whose in-place workload names its image by a tag.
func withTaggedWorker(t *testing.T, pulls func(*world.Job, corev1.PodSpec), changes ...func(*model)) *model {
	t.Helper()
	w := stableWithParts(t, append(changes, onCall)...)
	w.pulls = pulls
	w.editParts("v1")
	w.parts.workerTemplate = tagged("mail:2")
	w.edit("v2")
	w.run()
	w.pass(25 * time.Second)
	return w
}

func (w *model) wantsBlockedByTag() {
	w.t.Helper()
	w.wants(v1alpha2.PhasePreparing)
	w.wantsWaiting("the digest of image mail:2 (add the digest to the image, or find the cause: kubectl describe jobs,pods")
	w.wantsTraffic(blue)
	w.wantsStarts("")
	if meta.IsStatusConditionTrue(w.rel.Status.Conditions, v1alpha2.ConditionApproved) {
		w.t.Errorf("the condition Approved is true")
	}
}

func (w *model) wantsPromotedWorker(image string) {
	w.t.Helper()
	w.pass(time.Minute)
	w.wantsTraffic(green)
	if got := w.parts.objects[mail].Template.Spec.Containers[0].Image; got != image {
		w.t.Errorf("the worker runs %s, want %s", got, image)
	}
}

func TestAFullQuotaIsNamedBeforeTheTagThatItLeavesUnresolved(t *testing.T) {
	w := withTaggedWorker(t, func(job *world.Job, _ corev1.PodSpec) { job.CannotCreatePod = true })
	w.colors[green].quota = "exceeded quota: team"
	w.approve("bob")
	w.pass(time.Minute)
	w.wantsWaiting("the candidate's Pods: Kubernetes cannot create its Pods: exceeded quota: team")
	w.wantsTraffic(blue)

	w.colors[green].quota = ""
	w.pass(time.Minute)
	w.wantsBlockedByTag()
}

func TestAnUnresolvedTagBlocksTheCandidate(t *testing.T) {
	for name, fails := range map[string]func(*world.Job, corev1.PodSpec){
		"sec/88 the Pod is deleted": losesItsPod,
		"sec/88 the Pod is evicted": reportsNoDigest,
		"a quota denies the Pod":    func(job *world.Job, _ corev1.PodSpec) { job.CannotCreatePod = true },
		"the Pod fits on no node":   func(job *world.Job, _ corev1.PodSpec) { job.Unschedulable = true },
		"the node reports a digest that is not SHA-256": func(job *world.Job, pod corev1.PodSpec) {
			reportsNoDigest(job, pod)
			job.Images["app"] = "registry.example.com/mail@sha512:" + strings.Repeat("c", 128)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := withTaggedWorker(t, fails)
			w.approve("bob")
			w.pass(time.Hour)
			w.wantsBlockedByTag()

			t.Log("a retry resolves the tag, and the earlier approval did not cover the result")
			w.pulls = reportsDigests
			w.pass(11 * time.Minute)
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsTraffic(blue)
			w.approve("bob")
			w.wantsPromotedWorker(pinnedWorker)
		})
	}
}

func TestUnresolvedTags(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"a forged Job resolves nothing": func(t *testing.T) {
			w := withTaggedWorker(t, func(job *world.Job, pod corev1.PodSpec) {
				reportsImported(job, pod)
				job.Foreign = true
			})
			w.approve("bob")
			w.pass(time.Hour)
			w.wantsBlockedByTag()
		},
		"the retries slow down, and do not change the status": func(t *testing.T) {
			tries := 0
			w := withTaggedWorker(t, func(job *world.Job, pod corev1.PodSpec) {
				tries++
				losesItsPod(job, pod)
			})
			w.pass(time.Hour)
			tries = 0
			w.statuses = nil
			w.pass(time.Hour)
			if tries != 6 || len(w.statuses) > 0 {
				t.Errorf("an hour has %d Jobs and %d writes of the status, want 6 and 0", tries, len(w.statuses))
			}
		},
		"a tag that is resolved stays as it is while another one is retried": func(t *testing.T) {
			w := withTaggedWorker(t, losesItsPod, func(w *model) { w.colors[green].runs = inRegistry("v2", "a") })
			w.registry = func(lookup world.Lookup) world.LookupResult {
				if lookup.Image == "v2" {
					return registryWith("a")(lookup)
				}
				return emptyRegistry(lookup)
			}
			w.named = tagged
			w.edit("v2")
			w.pass(time.Minute)
			w.pass(time.Minute)
			w.wantsBlockedByTag()
			w.pulls = reportsDigests
			w.pass(11 * time.Minute)
			want := []string{"v2@sha256:" + strings.Repeat("a", 64), pinnedWorker}
			if got := w.rel.Status.Candidate.Images; !slices.Equal(got, want) {
				t.Errorf("the images are %q, want %q", got, want)
			}
		},
		"nothing starts, and nobody is asked to approve": func(t *testing.T) {
			w := stableWithParts(t)
			w.pulls = losesItsPod
			w.preview(0)
			w.parts.workerTemplate = tagged("mail:2")
			w.edit("v2")
			w.run()
			w.pass(time.Minute)
			w.wantsNoNotice(effect.EventApprovalRequested)
			w.approve("bob")
			w.pass(time.Minute)
			w.wantsBlockedByTag()
			w.wantsReplicas(green, 0)
		},
		"the Job is retried also where nothing may start before the approval": func(t *testing.T) {
			w := withTaggedWorker(t, reportsImported)
			w.policies[0].ApprovalBeforeStart = true
			w.pulls = losesItsPod
			w.edit("v3")
			w.run()
			w.pass(time.Minute)
			w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "cannot pin image mail:2")
			w.pulls = reportsDigests
			w.pass(11 * time.Minute)
			w.wants(v1alpha2.PhaseAwaitingApproval)
		},
		"an imported image is exempt, unless a policy requires the approval before the start": func(t *testing.T) {
			w := withTaggedWorker(t, reportsImported)
			w.policies[0].ApprovalBeforeStart = true
			w.run()
			w.wantsStalled(v1alpha2.ReasonRequirementNotMet, "cannot pin image mail:2")
			w.policies[0].ApprovalBeforeStart = false
			w.approve("bob")
			w.wantsPromotedWorker("mail:2")
		},
		"break-glass gets a warning, and no retry ends its request": func(t *testing.T) {
			w := withTaggedWorker(t, losesItsPod)
			w.frozen = "an admission policy is missing"
			w.breakGlass()
			w.pulls = reportsDigests
			w.pass(5 * time.Minute)
			w.wantsWarning("The tag of image mail:2 can move")
			w.frozen = ""
			w.wantsPromotedWorker("mail:2")
		},
		"a break-glass request does not let approvals promote it": func(t *testing.T) {
			w := withTaggedWorker(t, losesItsPod)
			w.approve("bob")
			w.breakGlass()
			w.wantsPromotedWorker("mail:2")
			if got := w.rel.Status.History[0].Reason; got != v1alpha2.SwitchBreakGlass {
				t.Errorf("the reason of the switch is %s", got)
			}
		},
		"no retry ends a veto": func(t *testing.T) {
			w := withTaggedWorker(t, losesItsPod)
			w.policies[0].Rules[0].CanVeto = true
			w.reject("bob")
			w.pulls = reportsDigests
			w.pass(time.Hour)
			w.wants(v1alpha2.PhaseRejected)
		},
		"a candidate from before the upgrade keeps its digest, and gets a warning": func(t *testing.T) {
			w := withTaggedWorker(t, losesItsPod)
			w.rel.Status.Candidate.PinJobFailed = false // 0.4.0 lacks this field
			digest := w.rel.Status.Candidate.Digest
			w.pulls = reportsDigests
			w.pass(time.Hour)
			w.wantsWarning("The tag of image mail:2 can move")
			w.approve("bob")
			w.wantsPromotedWorker("mail:2")
			if got := w.rel.Status.Active.Digest; got != digest {
				t.Errorf("the digest was %s, and is %s", digest, got)
			}
		},
		"a Job from before the upgrade is replaced": func(t *testing.T) {
			w := withTaggedWorker(t, func(*world.Job, corev1.PodSpec) {})
			old := w.theJob()
			old.Name = "shop-images-of-another-command"
			reportsImported(old, tagged("mail:2").Spec)
			w.jobs = map[string]*world.Job{old.Name: old}
			w.pulls = reportsDigests
			w.run()
			w.approve("bob")
			w.wantsPromotedWorker(pinnedWorker)
			if len(w.jobs) > 0 {
				t.Errorf("these Jobs are left: %v", w.jobs)
			}
		},
	})
}

func TestAnUnresolvedTagBlocksNoWayBack(t *testing.T) {
	promoted := func(t *testing.T) *model {
		w := withTaggedWorker(t, losesItsPod)
		w.breakGlass()
		w.wantsPromotedWorker("mail:2")
		return w
	}
	replaced := func(t *testing.T) *model {
		w := promoted(t)
		w.reviewFirstUse("bob")
		w.pass(11 * time.Minute)
		w.releaseParts("v3")
		w.wantsTraffic(blue)
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"a rollback": func(t *testing.T) {
			w := replaced(t)
			w.rollBack()
			w.wantsPromotedWorker("mail:2")
		},
		"a rollback by an apply": func(t *testing.T) {
			w := replaced(t)
			w.editParts("v1")
			w.parts.workerTemplate = tagged("mail:2")
			w.applies("v2")
			w.wantsPromotedWorker("mail:2")
		},
		"a reinstatement, also under a stricter policy": func(t *testing.T) {
			w := promoted(t)
			w.rollBack()
			w.policies[0].ApprovalBeforeStart = true
			w.reinstate()
			w.wantsPromotedWorker("mail:2")
		},
	})
}
