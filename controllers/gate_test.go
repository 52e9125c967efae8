// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers"
	"github.com/countersign/countersign/controllers/caches"
	"github.com/countersign/countersign/controllers/digest"
	"github.com/countersign/countersign/controllers/receipt"
	"github.com/countersign/countersign/controllers/rollout"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// gate worked in the last test. err is the result of the next test.
type gate struct {
	err   error
	tried int
}

func (g *gate) State() rollout.Gate { return rollout.Gate{Intact: true} }
func (g *gate) Try(context.Context) rollout.Gate {
	g.tried++
	if g.err != nil {
		return rollout.Gate{Untested: errors.Is(g.err, context.DeadlineExceeded), Why: g.err.Error()}
	}
	return g.State()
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
	rel := r.release()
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

// release returns the Release as it is stored.
func (r *rig) release() *v1alpha1.Release {
	r.Helper()
	rel := &v1alpha1.Release{}
	r.must(r.Client.Get(r.Context(), shop, rel))
	return rel
}

// I1, I14: The operator tests the gate and reads the Pods for each promotion. If they do not allow it, no traffic
// moves. The operator cancels the switch, starts no other one, and the status says why.
func TestPromotionsAreConfirmed(t *testing.T) {
	earlier := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "prod", Name: "slow", Labels: map[string]string{v1alpha1.ReleaseLabel: "shop", v1alpha1.ColorLabel: "blue", v1alpha1.RevisionLabel: "r0"},
	}}
	for name, tc := range map[string]struct {
		finds      error
		missed     *corev1.Pod
		says       string
		waitingFor string
	}{
		"broken":           {finds: errors.New("a vote of a program was accepted"), says: v1alpha1.ReasonGateBroken},
		"sec/80 no answer": {finds: context.DeadlineExceeded, says: v1alpha1.ReasonGateNotVerified},
		"sec/67 a Pod of an earlier revision that the cache missed": {missed: earlier, says: v1alpha1.ReasonQuorumMet, waitingFor: "Pod slow to end"},
	} {
		t.Run(name, func(t *testing.T) {
			g := &gate{err: tc.finds}
			r := newApprovedRig(t, g)
			if g.tried != 0 {
				t.Errorf("it was tried %d times for nothing", g.tried)
			}
			r.Live = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
				List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
					err := c.List(ctx, list, options...)
					if pods, is := list.(*corev1.PodList); is && tc.missed != nil {
						pods.Items = append(pods.Items, *tc.missed)
					}
					return err
				},
			})
			var result reconcile.Result
			for range 5 {
				var err error
				result, err = r.reconcile()
				r.must(err)
				if color := r.color(); color != v1alpha1.ColorNone {
					t.Fatalf("the Service selects %s", color)
				}
			}
			st := r.release().Status
			c := meta.FindStatusCondition(st.Conditions, v1alpha1.ConditionApproved)
			if st.Switch.CancelTime == nil || st.Epoch != 1 || c.Reason != tc.says || !strings.Contains(st.WaitingFor, tc.waitingFor) {
				t.Errorf("the switch is %+v, the condition %+v, and it waits for %s", st.Switch, c, st.WaitingFor)
			}
			if tc.finds != nil && result.RequeueAfter != 2*time.Second {
				t.Errorf("it asks again in %s", result.RequeueAfter)
			}
			g.err, tc.missed = nil, nil
			_, err := r.reconcile()
			r.must(err)
			r.wants("status shop", "sync 0", "patch Service shop", "tell 1")
		})
	}
}

// While the policy service-guard is missing, people can give a Service the selector and the epoch of a recorded
// promotion. If the operator has stopped that promotion, it must not look finished.
func TestStoppedPromotionStaysStopped(t *testing.T) {
	broken := errors.New("a policy is missing")
	for name, tc := range map[string]struct {
		finds error
		// commit runs after the API server has applied the commit, and returns its answer.
		commit func(*rig) error
		says   string
	}{
		"sec/237":                          {broken, func(*rig) error { return nil }, "GateBroken"},
		"the answer to the commit is lost": {broken, func(*rig) error { return io.EOF }, "GateBroken"},
		"only that answer is lost":         {nil, func(*rig) error { return io.EOF }, "EOF"},
		"the approval expires meanwhile":   {nil, func(r *rig) error { r.now = r.now.Add(time.Hour); return nil }, "an approval expired"},
		"a change freeze begins meanwhile": {nil, func(r *rig) error {
			policy := &v1alpha1.ApprovalPolicy{}
			r.must(r.Client.Get(r.Context(), client.ObjectKey{Name: "prod"}, policy))
			policy.Spec.ChangeFreeze, r.now = &v1alpha1.ChangeFreeze{Reason: "INC-1"}, r.now.Add(time.Second)
			return r.Client.Update(r.Context(), policy)
		}, "a policy changed"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newApprovedRig(t, &gate{err: tc.finds})
			plain := r.Client
			r.Order = func(n int) []int { return []int{2, 1, 0}[3-n:] } // the commit comes last
			r.Client = interceptor.NewClient(plain.(client.WithWatch), interceptor.Funcs{
				SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, _ ...client.SubResourcePatchOption) error {
					r.must(c.SubResource(sub).Patch(ctx, o, p))
					return tc.commit(r)
				},
			})
			_, _ = r.reconcile()
			r.Client, r.Order = plain, nil
			r.moveService()
			for range 4 {
				r.now = r.now.Add(time.Second)
				_, err := r.reconcile()
				r.must(err)
			}
			st := r.release().Status
			if r.color() != v1alpha1.ColorNone || st.Active != nil || !strings.Contains(st.Switch.Message, tc.says) {
				t.Errorf("the Service selects %s, %+v is active, and the switch is %+v", r.color(), st.Active, st.Switch)
			}
		})
	}
}

// moveService gives the Service the selector and the epoch of the first promotion.
func (r *rig) moveService() {
	r.Helper()
	svc := &corev1.Service{}
	r.must(r.Client.Get(r.Context(), shop, svc))
	svc.Spec.Selector[v1alpha1.ColorLabel], svc.Annotations[v1alpha1.EpochAnnotation] = "blue", "1"
	r.must(r.Client.Update(r.Context(), svc))
}

// color returns the color that the Service selects.
func (r *rig) color() string {
	r.Helper()
	svc := &corev1.Service{}
	r.must(r.Client.Get(r.Context(), shop, svc))
	return svc.Spec.Selector[v1alpha1.ColorLabel]
}

// A promotion that may have moved traffic is finished, whatever the operator has stopped before.
func TestOnlyStoppedPromotionsAreCanceled(t *testing.T) {
	fails := func(r *rig, g *gate, at string, with error) {
		r.refuse[at] = with
		_, _ = r.reconcile()
		delete(r.refuse, at)
		g.err = nil
	}
	other := func(r *rig) { // another leader promotes, and this process leads again
		leader := &controllers.Reconciler{
			Client: r.Client, Live: r.Live, Slices: r.Slices, Checks: r, Verifier: r.Verifier, Gate: r.Gate, Cluster: r.Cluster, Now: r.Now,
		}
		_, err := leader.Reconcile(r.Context(), reconcile.Request{NamespacedName: shop})
		r.must(err)
	}
	for name, play := range map[string]func(*rig, *gate){
		"the answer of the Service is lost": func(r *rig, g *gate) { g.err = nil; fails(r, g, "patch Service shop", io.EOF); r.moveService() },
		"the commit is lost, and repeated":  func(r *rig, g *gate) { fails(r, g, "status shop", io.EOF) },
		"the commit has a conflict":         func(r *rig, g *gate) { fails(r, g, "status shop", conflict); other(r) },
		"the commit is lost, and another leader repeats it": func(r *rig, g *gate) {
			fails(r, g, "status shop", io.EOF)
			r.now = r.now.Add(time.Microsecond)
			other(r)
		},
	} {
		g := &gate{err: errors.New("a policy is missing")}
		r := newApprovedRig(t, g)
		play(r, g)
		for range 3 {
			_, err := r.reconcile()
			r.must(err)
			r.now = r.now.Add(time.Second)
		}
		if st := r.release().Status; r.color() != "blue" || st.Active == nil || st.Epoch != 1 {
			t.Errorf("%s: the Service selects %s, %+v is active, and the switch is %+v", name, r.color(), st.Active, st.Switch)
		}
	}
}

// A promotion that the operator stopped says nothing about a later Release of the same name.
func TestStopBelongsToOneRelease(t *testing.T) {
	g := &gate{err: errors.New("a policy is missing")}
	r := newApprovedRig(t, g)
	_, err := r.reconcile()
	r.must(err)
	r.moveService()
	restored := r.release()
	r.annotate(func(rel *v1alpha1.Release) map[string]string { rel.Finalizers = nil; return nil })
	r.must(r.Client.Delete(t.Context(), restored))
	restored.UID, restored.ResourceVersion = "u2", ""
	status := restored.Status
	r.must(r.Client.Create(t.Context(), restored))
	restored.Status = status
	r.must(r.Client.Status().Update(t.Context(), restored))
	r.now = r.now.Add(time.Second)
	_, err = r.reconcile()
	r.must(err)
	if sw := r.release().Status.Switch; sw.CancelTime != nil {
		t.Errorf("the switch is %+v", sw)
	}
}

// If a read beside the commit fails, the operator does not repeat it, and moves no traffic.
func TestFailedReadsStopAPromotion(t *testing.T) {
	for _, list := range []client.ObjectList{&corev1.PodList{}, &v1alpha1.ApprovalPolicyList{}} {
		r := newApprovedRig(t, &gate{})
		var failed atomic.Bool
		r.Live = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
			List: func(ctx context.Context, c client.WithWatch, l client.ObjectList, options ...client.ListOption) error {
				if reflect.TypeOf(l) == reflect.TypeOf(list) && !failed.Swap(true) {
					return io.EOF
				}
				return c.List(ctx, l, options...)
			},
		})
		if _, err := r.reconcile(); !errors.Is(err, io.EOF) || r.color() != v1alpha1.ColorNone {
			t.Errorf("%T: got %v, and the Service selects %s", list, err, r.color())
		}
	}
}

// The operator tests the gate once for each try of a promotion, and then waits for nothing but the endpoints.
func TestRetryIsConfirmedOnce(t *testing.T) {
	g := &gate{err: errors.New("a policy is missing")}
	r := newApprovedRig(t, g)
	for range 2 { // it records the promotion, and cancels it
		_, err := r.reconcile()
		r.must(err)
	}
	g.err, g.tried = nil, 0
	result, err := r.reconcile()
	if r.must(err); g.tried != 1 || r.color() != "blue" || result.RequeueAfter == 2*time.Second {
		t.Errorf("it tests the gate %d times, the Service selects %s, and the result is %+v", g.tried, r.color(), result)
	}
	result, err = r.reconcile()
	if r.must(err); result.RequeueAfter != 100*time.Millisecond {
		t.Errorf("it waits for the endpoints for %s", result.RequeueAfter)
	}
	r.wants()
}

// meeting is a gate, and a place where requests wait until all of them have begun.
type meeting struct{ all sync.WaitGroup }

func (m *meeting) arrive()             { m.all.Done(); m.all.Wait() }
func (m *meeting) State() rollout.Gate { return rollout.Gate{Intact: true} }
func (m *meeting) Try(context.Context) rollout.Gate {
	m.arrive()
	return m.State()
}

// After the deciding vote, the operator sends four requests at once, and then patches the Service. It reads the
// policies again only after a slow commit.
func TestSwitchTakesTwoRoundTrips(t *testing.T) {
	for commit, wantLists := range map[time.Duration]int{49 * time.Millisecond: 2, 50 * time.Millisecond: 3} {
		synctest.Test(t, func(t *testing.T) { // it fails if a request waits for another one
			r, m := newApprovedRig(t, &gate{}), &meeting{}
			m.all.Add(4)
			r.must(r.Client.Create(t.Context(), &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{ // Kubernetes creates an empty one
				Namespace: "prod", Name: "empty",
				Labels: map[string]string{discoveryv1.LabelServiceName: "shop", discoveryv1.LabelManagedBy: caches.SliceManager, v1alpha1.ReleaseLabel: "shop"},
			}}))
			var lists atomic.Int32
			began, start := time.Now(), r.now
			r.Gate, r.Now = m, func() time.Time { return start.Add(time.Since(began)) }
			r.Live = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
				List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
					if lists.Add(1) <= 2 {
						m.arrive()
						time.Sleep(commit) // the age of an answer counts from its request
					}
					return c.List(ctx, list, options...)
				},
			})
			r.Client = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
				SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, _ ...client.SubResourcePatchOption) error {
					m.arrive()
					time.Sleep(commit)
					return c.SubResource(sub).Patch(ctx, o, p)
				},
			})
			_, err := r.reconcile()
			r.must(err)
			r.wants("status shop", "sync 0", "patch Service shop", "tell 2")
			if int(lists.Load()) != wantLists {
				t.Errorf("a commit of %s: it sends %d lists, want %d", commit, lists.Load(), wantLists)
			}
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

func (g changingGate) State() rollout.Gate            { return g() }
func (changingGate) Try(context.Context) rollout.Gate { return rollout.Gate{Intact: true} }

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
