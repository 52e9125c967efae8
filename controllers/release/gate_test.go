// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// fakeSelfTest has passed the last periodic test. fault is the result of the test before a promotion, if that fails.
type fakeSelfTest struct {
	fault *world.SelfTest
	tried int
}

func (g *fakeSelfTest) State() world.SelfTest { return world.SelfTest{Passed: true} }
func (g *fakeSelfTest) Try(context.Context) world.SelfTest {
	if g.tried++; g.fault != nil {
		return *g.fault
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
		if slices.Equal(r.log, []string{"sync 0", "report 0"}) {
			return
		}
		if slices.Equal(r.log, []string{"sync 0"}) { // a write is postponed
			r.now = r.now.Add(5 * time.Second)
		}
	}
	r.Fatalf("it keeps writing: %v", r.log)
}

func prodPolicy() *v1alpha2.ApprovalPolicy {
	return &v1alpha2.ApprovalPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: "prod"},
		Spec: v1alpha2.ApprovalPolicySpec{
			Namespaces: []string{"prod"}, ValidFor: metav1.Duration{Duration: time.Hour},
			Rules: []v1alpha2.ApprovalRule{{Name: "qa", RequiredApprovals: 1, Users: []string{"bob"}}},
		},
	}
}

// newApprovedRig returns a rig whose next decision promotes the first candidate.
func newApprovedRig(t *testing.T, g *fakeSelfTest) *rig {
	t.Helper()
	all := objects()
	rel := all[0].(*v1alpha2.Release)
	rel.Spec.Template.Labels = map[string]string{"app": "shop"}
	r := newRig(t, append(all, prodPolicy())...)
	signer := receipt.NewSigner(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, ed25519.SeedSize)))
	r.Verifier, r.SelfTest = receipt.NewVerifier(signer.Public()), g
	r.author(signer, "dev")
	r.settle()
	r.start()
	r.settle()
	r.approve(signer, "bob")
	return r
}

// annotate changes annotations of the Release.
func (r *rig) annotate(annotations func(*v1alpha2.Release) map[string]string) {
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
	r.annotate(func(rel *v1alpha2.Release) map[string]string {
		revision, err := digest.SpecHash(rel.Spec)
		r.must(err)
		list, err := receipt.FormatAuthors([]string{name})
		r.must(err)
		envelope, err := signer.SignAuthors(r.Context(), receipt.Authors{
			Cluster: "c1", Namespace: "prod", Name: "shop", UID: "u1", Revision: revision, Authors: []string{name}, At: r.now, Nonce: "n1",
		})
		r.must(err)
		return map[string]string{v1alpha2.AuthorsAnnotation: list, v1alpha2.AuthorsReceiptAnnotation: receipt.FormatAuthorsReceipt(envelope)}
	})

	// The same person has created the Service.
	svc := &corev1.Service{}
	r.must(r.Client.Get(r.Context(), shop, svc))
	ports, err := signer.AddConfigAuthors(r.Context(), "", name, receipt.ConfigAuthors{
		Cluster: "c1", Namespace: "prod", Kind: servicespec.Kind, Name: "shop",
		Change: configcopy.Change{Hash: servicespec.ManifestHash(svc), Authors: []string{name}},
	})
	r.must(err)
	metav1.SetMetaDataAnnotation(&svc.ObjectMeta, v1alpha2.ConfigAuthorsAnnotation, ports)
	r.must(r.Client.Update(r.Context(), svc))
}

func (r *rig) approve(signer *receipt.Signer, user string) {
	r.Helper()
	r.annotate(func(rel *v1alpha2.Release) map[string]string {
		d := rel.Status.Candidate.Digest
		envelope, err := signer.Sign(r.Context(), receipt.Vote, receipt.Statement{
			Cluster: "c1", Namespace: "prod", Name: "shop", UID: "u1", Suffix: user, Digest: d, Decision: receipt.Approve, User: user, At: r.now, Nonce: "n2",
		})
		r.must(err)
		return map[string]string{v1alpha2.VotePrefix + user: d, v1alpha2.ReceiptPrefix + user: receipt.Format(user, d, envelope)}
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
		}, OwnerReferences: []metav1.OwnerReference{{Kind: "Service", Name: "shop-preview"}}},
		Endpoints: []discoveryv1.Endpoint{{TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "shop-blue-0"}}},
	}))
}

// release returns the Release as it is stored.
func (r *rig) release() *v1alpha2.Release {
	r.Helper()
	rel := &v1alpha2.Release{}
	r.must(r.Client.Get(r.Context(), shop, rel))
	return rel
}

// I1, I14: The operator tests the gate and reads the Pods for each promotion. If they do not allow it, the operator
// records no switch, and the status says why.
func TestPromotionsAreConfirmed(t *testing.T) {
	earlier := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "prod", Name: "slow", Labels: map[string]string{v1alpha2.ReleaseLabel: "shop", v1alpha2.WorkloadLabel: "shop", v1alpha2.ColorLabel: "blue", v1alpha2.RevisionLabel: "r0"},
	}}
	for name, tc := range map[string]struct {
		finds      *world.SelfTest
		missed     *corev1.Pod
		says       string
		waitingFor string
	}{
		"broken":           {finds: &world.SelfTest{Why: "a policy is missing"}, says: v1alpha2.ReasonGateBroken},
		"sec/80 no answer": {finds: &world.SelfTest{Untested: true, Why: "no answer"}, says: v1alpha2.ReasonGateNotVerified},
		"sec/67 a Pod of an earlier revision that the cache missed": {missed: earlier, says: v1alpha2.ReasonQuorumMet, waitingFor: "Pod slow to terminate"},
	} {
		t.Run(name, func(t *testing.T) {
			g := &fakeSelfTest{fault: tc.finds}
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
				if color := r.color(); color != v1alpha2.ColorNone {
					t.Fatalf("the Service selects %s", color)
				}
			}
			st := r.release().Status
			c := meta.FindStatusCondition(st.Conditions, v1alpha2.ConditionApproved)
			if st.Switch != nil || st.Epoch != 0 || c.Reason != tc.says || !strings.Contains(st.WaitingFor, tc.waitingFor) {
				t.Errorf("the switch is %+v, the condition %+v, and it waits for %s", st.Switch, c, st.WaitingFor)
			}
			if tc.finds != nil && result.RequeueAfter != 2*time.Second {
				t.Errorf("it asks again in %s", result.RequeueAfter)
			}
			g.fault, g.tried, tc.missed = nil, 0, nil
			result, err := r.reconcile()
			if r.must(err); r.color() != "blue" || g.tried != 1 || result.RequeueAfter == 2*time.Second {
				t.Errorf("then the Service selects %s after %d tests of the gate, and the result is %+v", r.color(), g.tried, result)
			}
		})
	}
}

// While the policy only-releases-route-traffic is missing, people can give a Service the selector and the epoch of a promotion.
// The operator has recorded none, so it unroutes the Service.
func TestMovedServiceDoesNotFinishABlockedPromotion(t *testing.T) {
	t.Run("sec/237", func(t *testing.T) {
		r := newApprovedRig(t, &fakeSelfTest{fault: &world.SelfTest{Why: "a policy is missing"}})
		_, err := r.reconcile()
		r.must(err)
		r.moveService()
		for range 4 {
			r.now = r.now.Add(time.Second)
			_, err := r.reconcile()
			r.must(err)
		}
		if st := r.release().Status; r.color() != v1alpha2.ColorNone || st.Active != nil {
			t.Errorf("the Service selects %s, %+v is active, and the switch is %+v", r.color(), st.Active, st.Switch)
		}
	})
}

// I1, I14: A slow commit hides no change freeze and no expiry. The next decision cancels the promotion.
func TestChangeDuringTheCommitStopsAPromotion(t *testing.T) {
	for name, change := range map[string]func(*rig){
		"the approval expires": func(r *rig) { r.now = r.now.Add(time.Hour) },
		"a change freeze begins": func(r *rig) {
			policy := &v1alpha2.ApprovalPolicy{}
			r.must(r.Client.Get(r.Context(), client.ObjectKey{Name: "prod"}, policy))
			policy.Spec.ChangeFreeze = &v1alpha2.ChangeFreeze{Reason: "INC-1"}
			r.must(r.Client.Update(r.Context(), policy))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newApprovedRig(t, &fakeSelfTest{})
			plain := r.Client
			r.Client = interceptor.NewClient(plain.(client.WithWatch), interceptor.Funcs{
				SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, _ ...client.SubResourcePatchOption) error {
					defer change(r)
					return c.SubResource(sub).Patch(ctx, o, p)
				},
			})
			for range 3 {
				_, err := r.reconcile()
				r.must(err)
				r.Client = plain
			}
			if sw := r.release().Status.Switch; r.color() != v1alpha2.ColorNone || sw.CancelTime == nil {
				t.Errorf("the Service selects %s, and the switch is %+v", r.color(), sw)
			}
		})
	}
}

// moveService gives the Service the selector and the epoch of the first promotion.
func (r *rig) moveService() {
	r.Helper()
	svc := &corev1.Service{}
	r.must(r.Client.Get(r.Context(), shop, svc))
	svc.Spec.Selector[v1alpha2.ColorLabel], svc.Annotations[v1alpha2.EpochAnnotation] = "blue", "1"
	svc.Spec.Selector[v1alpha2.WorkloadLabel] = "shop"
	svc.Spec.Selector[v1alpha2.RevisionLabel] = r.release().Status.Candidate.RevisionHash
	r.must(r.Client.Update(r.Context(), svc))
}

// color returns the color that the Service selects.
func (r *rig) color() string {
	r.Helper()
	svc := &corev1.Service{}
	r.must(r.Client.Get(r.Context(), shop, svc))
	return svc.Spec.Selector[v1alpha2.ColorLabel]
}

// I10: A promotion that may have moved traffic is finished.
func TestPromotionSurvivesALostAnswer(t *testing.T) {
	r := newApprovedRig(t, &fakeSelfTest{})
	r.refuse["patch Service shop"] = io.EOF
	_, _ = r.reconcile()
	clear(r.refuse)
	r.moveService()
	r.tryFor(2) // The status waits that long for the endpoints.
	_, err := r.reconcile()
	r.must(err)
	if st := r.release().Status; r.color() != "blue" || st.Active == nil || st.Epoch != 1 {
		t.Errorf("the Service selects %s, %+v is active, and the switch is %+v", r.color(), st.Active, st.Switch)
	}
}

// A vote keeps its priority until its promotion is committed.
func TestPriorityOfAPromotion(t *testing.T) {
	r := newApprovedRig(t, &fakeSelfTest{})
	r.refuse["status shop"] = conflict
	retry, err := r.reconcile()
	r.must(err)
	clear(r.refuse)
	next, err := r.reconcile()
	if r.must(err); *retry.Priority <= 0 || *next.Priority != 0 {
		t.Errorf("the retry has priority %d, and the next step %d", *retry.Priority, *next.Priority)
	}
}

// If a read before or after the commit fails, the operator moves no traffic.
func TestFailedReadsStopAPromotion(t *testing.T) {
	for _, list := range []client.ObjectList{&corev1.PodList{}, &v1alpha2.ApprovalPolicyList{}} {
		r := newApprovedRig(t, &fakeSelfTest{})
		var failed atomic.Bool
		r.Live = interceptor.NewClient(r.Client.(client.WithWatch), interceptor.Funcs{
			List: func(ctx context.Context, c client.WithWatch, l client.ObjectList, options ...client.ListOption) error {
				if reflect.TypeOf(l) == reflect.TypeOf(list) && !failed.Swap(true) {
					return io.EOF
				}
				return c.List(ctx, l, options...)
			},
		})
		if _, err := r.reconcile(); !errors.Is(err, io.EOF) || r.color() != v1alpha2.ColorNone {
			t.Errorf("%T: got %v, and the Service selects %s", list, err, r.color())
		}
	}
}

// Without a gate, the operator carries out no promotion.
func TestNoGate(t *testing.T) {
	r := newApprovedRig(t, &fakeSelfTest{})
	r.SelfTest = nil
	_, err := r.reconcile()
	r.must(err)
	if slices.Contains(r.log, "patch Service shop") {
		t.Errorf("it did %q", r.log)
	}
}

// revokingSelfTest changes the trusted keys while the operator waits for its state, like the gate of a new leader.
type revokingSelfTest struct {
	fakeSelfTest
	verifier *receipt.Verifier
}

func (g *revokingSelfTest) State() world.SelfTest {
	g.verifier.Use(receipt.Keys{})
	return g.fakeSelfTest.State()
}

func TestVotesAreVerifiedAfterTheGateIsRead(t *testing.T) {
	r := newApprovedRig(t, &fakeSelfTest{})
	r.SelfTest = &revokingSelfTest{verifier: r.Verifier}
	if _, err := r.reconcile(); err != nil || r.color() != v1alpha2.ColorNone {
		t.Errorf("it did %q, %v", r.log, err)
	}
}

// Kubernetes can stop updating the EndpointSlices of a Service. They then never get the label that protects them.
func TestUnguardedEndpoints(t *testing.T) {
	t.Run("sec/224", func(t *testing.T) {
		for release, promotes := range map[string]bool{"": false, "shop": true} {
			r := newApprovedRig(t, &fakeSelfTest{})
			r.must(r.Client.Create(t.Context(), &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{
				Namespace: "prod", Name: "old", OwnerReferences: []metav1.OwnerReference{{Kind: "Service", Name: "shop"}},
				Labels: map[string]string{discoveryv1.LabelServiceName: "shop", discoveryv1.LabelManagedBy: caches.SliceManager, v1alpha2.ReleaseLabel: release},
			}}))
			if _, err := r.reconcile(); err != nil || slices.Contains(r.log, "patch Service shop") != promotes {
				t.Errorf("with the label %q, it did %q, %v", release, r.log, err)
			}
		}
	})
}
