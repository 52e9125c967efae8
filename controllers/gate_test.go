// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/caches"
	"github.com/countersign/countersign/controllers/digest"
	"github.com/countersign/countersign/controllers/receipt"
	"github.com/countersign/countersign/controllers/rollout"
	"github.com/countersign/countersign/controllers/selftest"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// gate worked in the last test. err is the result of the next test.
type gate struct {
	err   error
	tried int
}

func (g *gate) State() rollout.Gate { return rollout.Gate{Intact: true} }
func (g *gate) Try(context.Context, time.Time) error {
	g.tried++
	return g.err
}

// must fails the test for an error that should never happen here.
func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// settle reconciles until nothing changes.
func (r *rig) settle() {
	r.Helper()
	for range 10 {
		_, err := r.reconcile()
		r.must(err)
		if slices.Equal(r.log, []string{"sync 0", "tell 0"}) {
			return
		}
	}
	r.Fatalf("it does not come to rest: %v", r.log)
}

// newApprovedRig returns a rig whose next decision promotes the first candidate.
func newApprovedRig(t *testing.T, g *gate) *rig {
	t.Helper()
	all := objects()
	rel := all[0].(*v1alpha1.Release)
	rel.Spec.Template.Labels = map[string]string{"app": "shop"}
	r := newRig(t, append(all, &v1alpha1.ApprovalPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: "prod"},
		Spec: v1alpha1.ApprovalPolicySpec{
			Namespaces: []string{"prod"}, ValidFor: metav1.Duration{Duration: time.Hour}, MinDistinctApprovers: 1,
			Rules: []v1alpha1.ApprovalRule{{Name: "qa", RequiredApprovals: 1, Users: []string{"bob"}}},
		},
	})...)
	signer := receipt.NewSigner(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, ed25519.SeedSize)))
	r.Verifier, r.Gate = receipt.NewVerifier(signer.Public()), g
	r.author(signer, "dev")
	r.settle()
	r.start()
	r.settle()
	r.approve(signer, "bob")
	return r
}

// annotate changes annotations of the Release.
func (r *rig) annotate(annotations func(*v1alpha1.Release) map[string]string) {
	r.Helper()
	rel := &v1alpha1.Release{}
	r.must(r.Client.Get(r.Context(), shop, rel))
	if rel.Annotations == nil {
		rel.Annotations = map[string]string{}
	}
	for key, value := range annotations(rel) {
		rel.Annotations[key] = value
	}
	r.must(r.Client.Update(r.Context(), rel))
}

func (r *rig) author(signer *receipt.Signer, name string) {
	r.Helper()
	r.annotate(func(rel *v1alpha1.Release) map[string]string {
		revision, err := digest.Revision(rel.Spec)
		r.must(err)
		list, err := receipt.FormatAuthors([]string{name})
		r.must(err)
		envelope, err := signer.SignAuthors(r.Context(), receipt.Authors{
			Cluster: "c1", Namespace: "prod", Name: "shop", UID: "u1", Revision: revision, Authors: []string{name}, At: r.now, Nonce: "n1",
		})
		r.must(err)
		return map[string]string{v1alpha1.AuthorsAnnotation: list, v1alpha1.AuthorsReceiptAnnotation: receipt.FormatAuthorsReceipt(envelope)}
	})
}

func (r *rig) approve(signer *receipt.Signer, user string) {
	r.Helper()
	r.annotate(func(rel *v1alpha1.Release) map[string]string {
		d := rel.Status.Candidate.Digest
		envelope, err := signer.SignVote(r.Context(), receipt.Vote{
			Cluster: "c1", Namespace: "prod", Name: "shop", UID: "u1", Slot: user, Digest: d, Decision: receipt.Approve, User: user, At: r.now, Nonce: "n2",
		})
		r.must(err)
		return map[string]string{v1alpha1.VotePrefix + user: d, v1alpha1.ReceiptPrefix + user: receipt.FormatVote(user, d, envelope)}
	})
}

// start simulates a ready Pod behind the preview Service.
func (r *rig) start() {
	r.Helper()
	d := &appsv1.Deployment{}
	r.must(r.Client.Get(r.Context(), types.NamespacedName{Namespace: "prod", Name: "shop-blue"}, d))
	d.Status = appsv1.DeploymentStatus{ObservedGeneration: d.Generation, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: 1, AvailableReplicas: 1}
	r.must(r.Client.Status().Update(r.Context(), d))
	r.must(r.Client.Create(r.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "shop-blue-1", UID: "r", Controller: new(true)}}, Namespace: "prod", Name: "shop-blue-0", Labels: d.Spec.Template.Labels},
		Spec:       d.Spec.Template.Spec,
		Status: corev1.PodStatus{
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}, ContainerStatuses: []corev1.ContainerStatus{{Name: "app"}},
		},
	}))
	r.must(r.Client.Create(r.Context(), &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Namespace: "prod", Name: "x", Labels: map[string]string{
			discoveryv1.LabelServiceName: "shop-preview", discoveryv1.LabelManagedBy: caches.SliceManager,
		}},
		Endpoints: []discoveryv1.Endpoint{{TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "shop-blue-0"}}},
	}))
}

// I14: The gate is tested again before a promotion is recorded. If it does not work, the status says so, and
// nothing is promoted.
func TestGateIsTriedBeforeASwitch(t *testing.T) {
	for name, tc := range map[string]struct {
		finds error
		want  []string
		says  string
	}{
		"whole":            {nil, []string{"status shop", "sync 0", "patch Service shop", "tell 2"}, ""},
		"broken":           {errors.New("a vote of a program was let through"), []string{"status shop", "sync 0", "tell 2"}, v1alpha1.ReasonGateBroken},
		"sec/80 no answer": {fmt.Errorf("%w: too many requests", selftest.ErrNoAnswer), []string{"status shop", "sync 0", "tell 1"}, v1alpha1.ReasonGateNotVerified},
	} {
		t.Run(name, func(t *testing.T) {
			g := &gate{err: tc.finds}
			r := newApprovedRig(t, g)
			if g.tried != 0 {
				t.Errorf("it was tried %d times for nothing", g.tried)
			}
			result, err := r.reconcile()
			r.must(err)
			r.wants(tc.want...)
			if g.tried != 1 {
				t.Errorf("it was tried %d times, want once", g.tried)
			}
			if tc.finds == nil {
				return
			}
			rel := &v1alpha1.Release{}
			r.must(r.Client.Get(t.Context(), shop, rel))
			if c := meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionApproved); rel.Status.Switch != nil || c.Reason != tc.says {
				t.Errorf("the switch is %+v, and the condition %+v", rel.Status.Switch, c)
			}
			if result.RequeueAfter != 2*time.Second {
				t.Errorf("it asks again in %s", result.RequeueAfter)
			}
			g.err = nil
			_, err = r.reconcile()
			r.must(err)
			r.wants("status shop", "sync 0", "patch Service shop", "tell 1")
		})
	}
}

// Without a gate, the operator carries out no promotion.
func TestNoGate(t *testing.T) {
	r := newApprovedRig(t, &gate{})
	r.Gate = nil
	_, err := r.reconcile()
	r.must(err)
	if slices.Contains(r.log, "patch Service shop") {
		t.Errorf("it did %q", r.log)
	}
}

// The operator ignores the Release of the self-test.
func TestUnreleased(t *testing.T) {
	r := newRig(t, objects()...)
	r.ProbeNamespace = "prod"
	if result, err := r.reconcile(); err != nil || result.RequeueAfter != 0 {
		t.Errorf("got %v and %v", result, err)
	}
	r.wants()
}

// changingGate passes each test before a promotion. Its state comes from a function.
type changingGate func() rollout.Gate

func (g changingGate) State() rollout.Gate                { return g() }
func (changingGate) Try(context.Context, time.Time) error { return nil }

func TestGateChangesDuringADecision(t *testing.T) {
	for name, tc := range map[string]struct {
		intact   func(r *rig, call int) bool
		promotes bool
	}{
		"nothing changes":                                {func(*rig, int) bool { return true }, true},
		"the periodic test fails late":                   {func(_ *rig, call int) bool { return call == 1 }, false},
		"a new leader learns that its keys were revoked": {func(r *rig, _ int) bool { r.Verifier.Use(receipt.Keys{}); return true }, false},
	} {
		r, calls := newApprovedRig(t, &gate{}), 0
		r.Gate = changingGate(func() rollout.Gate { calls++; return rollout.Gate{Intact: tc.intact(r, calls)} })
		if _, err := r.reconcile(); err != nil || slices.Contains(r.log, "patch Service shop") != tc.promotes {
			t.Errorf("%s: it did %q, %v", name, r.log, err)
		}
	}
}

// Kubernetes can stop updating the EndpointSlices of a Service. They then never get the label that protects them.
func TestUnguardedEndpoints(t *testing.T) {
	t.Run("sec/224", func(t *testing.T) {
		for release, promotes := range map[string]bool{"": false, "shop": true} {
			r := newApprovedRig(t, &gate{})
			r.must(r.Client.Create(t.Context(), &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{
				Namespace: "prod", Name: "old",
				Labels: map[string]string{discoveryv1.LabelServiceName: "shop", discoveryv1.LabelManagedBy: caches.SliceManager, v1alpha1.ReleaseLabel: release},
			}}))
			if _, err := r.reconcile(); err != nil || slices.Contains(r.log, "patch Service shop") != promotes {
				t.Errorf("with the label %q, it did %q, %v", release, r.log, err)
			}
		}
	})
}
