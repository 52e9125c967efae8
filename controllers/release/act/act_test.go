// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act_test

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/act"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// cluster is a fake API server that records writes and can refuse them. Tests in test/demo cover
// the behavior of a real one.
type cluster struct {
	*testing.T
	client.WithWatch
	actor act.Actor
	// refuse is the error for every write. read is the error for every read from the API server.
	refuse, read error
	writes       []string
}

func newCluster(t *testing.T, objects ...client.Object) *cluster {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha2.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	c := &cluster{T: t}
	write := func(verb string, o client.Object) error {
		c.writes = append(c.writes, verb+" "+o.GetName())
		return c.refuse
	}
	c.WithWatch = fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).WithStatusSubresource(&v1alpha2.Release{}).
		WithInterceptorFuncs(interceptor.Funcs{
			Create: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.CreateOption) error {
				if slices.Contains(opts, client.CreateOption(client.DryRunAll)) {
					return nil
				}
				if err := write("create", o); err != nil {
					return err
				}
				return w.Create(ctx, o, opts...)
			},
			Patch: func(ctx context.Context, w client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
				if slices.Contains(opts, client.PatchOption(client.DryRunAll)) {
					return dryRunPatch(ctx, w, o, p)
				}
				if err := write("patch", o); err != nil {
					return err
				}
				return asServer(w.Patch(ctx, o, p, opts...))
			},
			SubResourcePatch: func(ctx context.Context, w client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
				if err := write(sub, o); err != nil {
					return err
				}
				patched := o.DeepCopyObject().(client.Object) // the fake has no scale subresource, but the field has the same path
				err := w.Patch(ctx, patched, p)
				(&client.SubResourcePatchOptions{}).ApplyOptions(opts).SubResourceBody.SetResourceVersion(patched.GetResourceVersion())
				return err
			},
			Delete: func(ctx context.Context, w client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
				if err := write("delete", o); err != nil {
					return err
				}
				if err := sameUID(ctx, w, o, opts); err != nil {
					return err
				}
				return w.Delete(ctx, o, opts...)
			},
			List: func(ctx context.Context, w client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
				if c.read != nil {
					return c.read
				}
				return w.List(ctx, l, opts...)
			},
		}).Build()
	c.actor = act.Actor{Client: c, Live: c, Now: time.Now, Written: map[v1alpha2.Slot]world.TemplateWrite{}}
	return c
}

// dryRunPatch patches a copy, because the fake client returns no result for a dry run.
func dryRunPatch(ctx context.Context, r client.Reader, o client.Object, p client.Patch) error {
	if err := r.Get(ctx, client.ObjectKeyFromObject(o), o); err != nil {
		return err
	}
	return asServer(fake.NewClientBuilder().WithObjects(o).Build().Patch(ctx, o, p))
}

// asServer returns the error of the API server for a failed test in a JSON patch.
func asServer(err error) error {
	if err != nil && apierrors.ReasonForError(err) == metav1.StatusReasonUnknown {
		return apierrors.NewGenericServerResponse(http.StatusUnprocessableEntity, "", schema.GroupResource{}, "", err.Error(), 0, false)
	}
	return err
}

// sameUID checks the UID precondition, because the fake client ignores it.
func sameUID(ctx context.Context, r client.Reader, o client.Object, opts []client.DeleteOption) error {
	var d client.DeleteOptions
	d.ApplyOptions(opts)
	have := o.DeepCopyObject().(client.Object)
	if d.Preconditions == nil || d.Preconditions.UID == nil || r.Get(ctx, client.ObjectKeyFromObject(o), have) != nil || have.GetUID() == *d.Preconditions.UID {
		return nil
	}
	return apierrors.NewConflict(schema.GroupResource{}, o.GetName(), errors.New("it is another object"))
}

func (c *cluster) carry(rel *v1alpha2.Release, actions ...effect.Action) error {
	return c.actor.Do(c.Context(), rel, actions)
}

func (c *cluster) must(rel *v1alpha2.Release, actions ...effect.Action) {
	c.Helper()
	if err := c.carry(rel, actions...); err != nil {
		c.Fatal(err)
	}
}

func get[T any, P interface {
	*T
	client.Object
}](c *cluster, name string) *T {
	c.Helper()
	var o T
	if err := c.Get(c.Context(), client.ObjectKey{Namespace: "prod", Name: name}, P(&o)); err != nil {
		c.Fatal(err)
	}
	return &o
}

func release() *v1alpha2.Release {
	return &v1alpha2.Release{
		Namespace: "prod", Name: "shop", UID: "u1", ResourceVersion: "7",
		Spec: v1alpha2.ReleaseSpec{
			ProgressDeadlineSeconds: 600, MinReadySeconds: 5,
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "shop"}},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "v1"}}},
			},
		},
	}
}

func service(name string) *corev1.Service {
	return &corev1.Service{
		Namespace: "prod", Name: name, UID: "u", ResourceVersion: "7",
		Spec: corev1.ServiceSpec{
			Selector: map[string]string{"app": "shop", "tier": "web"},
			Ports:    []corev1.ServicePort{{Name: "http", Port: 80, NodePort: 30080}},
		},
	}
}

var (
	blueSlot  = v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "shop", Color: v1alpha2.Blue}
	greenSlot = v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "shop", Color: v1alpha2.Green}
)

// allTo routes both Services of these tests to one slot.
func allTo(slot v1alpha2.Slot) map[string]v1alpha2.Slot {
	return map[string]v1alpha2.Slot{"shop": slot, "admin": slot}
}

func ours(color string) map[string]string {
	if color == v1alpha2.ColorNone {
		return v1alpha2.Slot{}.Labels("shop")
	}
	return map[string]string{v1alpha2.ReleaseLabel: "shop", v1alpha2.WorkloadLabel: "shop", v1alpha2.ColorLabel: color}
}

// seen returns a Service that no Release owns, as the operator read it.
func seen(name string) world.Seen {
	return world.Seen{Service: name, ResourceVersion: "7", Selector: service(name).Spec.Selector}
}

func writes(names ...string) (out []world.Seen) {
	for _, n := range names {
		out = append(out, seen(n))
	}
	return out
}

// routed returns a Service that selects blue since epoch 3, and how the operator read it.
func routed(name string) (*corev1.Service, world.Seen) {
	svc := service(name)
	svc.Labels = map[string]string{v1alpha2.ReleaseLabel: "shop", v1alpha2.RoleLabel: v1alpha2.RoleActive}
	svc.Annotations = map[string]string{v1alpha2.EpochAnnotation: "3"}
	svc.Spec.Selector = ours("blue")
	return svc, world.Seen{Service: name, UID: "u", Selector: ours("blue"), SeenEpoch: 3}
}

func TestTakeOwnership(t *testing.T) {
	planted := service("shop")
	planted.Labels = map[string]string{v1alpha2.DeletableLabel: "true"}
	planted.Annotations = map[string]string{v1alpha2.PortsAnnotation: "x", v1alpha2.ConfigAuthorsAnnotation: "x", v1alpha2.SelectorAnnotation: "x"}
	c := newCluster(t, planted, service("admin"))
	c.must(release(),
		effect.TakeOwnership{Seen: seen("shop"), Epoch: 3},
		effect.TakeOwnership{Seen: seen("admin"), Unroute: true})
	shop, admin := get[corev1.Service](c, "shop"), get[corev1.Service](c, "admin")
	if shop.Labels[v1alpha2.ReleaseLabel] != "shop" || shop.Labels[v1alpha2.RoleLabel] != v1alpha2.RoleActive || shop.Annotations[v1alpha2.EpochAnnotation] != "3" {
		t.Errorf("it is marked %v %v", shop.Labels, shop.Annotations)
	}
	if _, still := shop.Labels[v1alpha2.DeletableLabel]; still {
		t.Error("sec/128: people may delete it, because of a label from before")
	}
	if len(shop.Annotations) != 3 || shop.Annotations[v1alpha2.ConfigAuthorsAnnotation] != "x" || shop.Annotations[v1alpha2.SelectorAnnotation] != `{"app":"shop","tier":"web"}` {
		t.Errorf("records from before count: %v", shop.Annotations)
	}
	if !reflect.DeepEqual(shop.Spec.Selector, service("shop").Spec.Selector) {
		t.Errorf("its selector is now %v", shop.Spec.Selector)
	}
	if !reflect.DeepEqual(admin.Spec.Selector, servicespec.Join(service("admin").Spec.Selector, ours("none"))) || admin.Annotations[v1alpha2.EpochAnnotation] != "0" {
		t.Errorf("the unrouted Service has %v %v", admin.Spec.Selector, admin.Annotations)
	}
}

func TestUnroutingKeepsAServiceDeletable(t *testing.T) {
	removed, read := routed("api")
	removed.Labels[v1alpha2.DeletableLabel] = "true"
	c := newCluster(t, removed)
	c.must(release(), effect.TakeOwnership{Seen: read, Unroute: true, Epoch: 4})
	if got := get[corev1.Service](c, "api"); got.Labels[v1alpha2.DeletableLabel] != "true" || got.Spec.Selector[v1alpha2.ColorLabel] != "none" {
		t.Errorf("it has the labels %v and the selector %v", got.Labels, got.Spec.Selector)
	}
}

// TestOverlap checks that only a Service that selects the other color selects both.
func TestOverlap(t *testing.T) {
	from, read := routed("shop")
	c := newCluster(t, from, service("admin"))
	c.must(release(), effect.ShiftTraffic{Epoch: 4, To: v1alpha2.Green, Revision: "r2", Slots: allTo(greenSlot), Overlap: true, Services: append(writes("admin"), read)})
	both := map[string]string{v1alpha2.ReleaseLabel: "shop", v1alpha2.WorkloadLabel: "shop", v1alpha2.RoutableLabel: "true"}
	if shop, admin := get[corev1.Service](c, "shop"), get[corev1.Service](c, "admin"); !reflect.DeepEqual(shop.Spec.Selector, both) || !reflect.DeepEqual(admin.Spec.Selector, ofRevision("green", "r2")) {
		t.Errorf("I4: they select %v and %v", shop.Spec.Selector, admin.Spec.Selector)
	}
}

func TestShiftTraffic(t *testing.T) {
	c := newCluster(t, service("shop"), service("admin"))
	c.must(release(), effect.ShiftTraffic{Epoch: 4, To: v1alpha2.Green, Revision: "r2", Slots: allTo(greenSlot), Services: writes("shop", "admin")})
	for _, name := range []string{"shop", "admin"} {
		svc := get[corev1.Service](c, name)
		if !reflect.DeepEqual(svc.Spec.Selector, ofRevision("green", "r2")) || svc.Annotations[v1alpha2.EpochAnnotation] != "4" || svc.Labels[v1alpha2.ReleaseLabel] != "shop" {
			t.Errorf("I4: %s is %v %v %v", name, svc.Spec.Selector, svc.Labels, svc.Annotations)
		}
		if svc.Spec.Ports[0].NodePort != 30080 {
			t.Errorf("its ports are now %v", svc.Spec.Ports)
		}
	}
}

// sec/76: Other people can write a Service that the Release owns at any time. Only a changed
// selector or epoch is a conflict, because only the operator may write these.
func TestServicesThatOthersWrite(t *testing.T) {
	for name, tc := range map[string]struct {
		change   func(*corev1.Service)
		conflict bool
	}{
		"nothing":       {change: func(*corev1.Service) {}},
		"an annotation": {change: func(svc *corev1.Service) { svc.Annotations["note"] = "x" }},
		"a label":       {change: func(svc *corev1.Service) { svc.Labels["note"] = "x" }},
		"the epoch":     {change: func(svc *corev1.Service) { svc.Annotations[v1alpha2.EpochAnnotation] = "4" }, conflict: true},
		"the selector":  {change: func(svc *corev1.Service) { svc.Spec.Selector = ours("green") }, conflict: true},
		"another one":   {change: func(svc *corev1.Service) { svc.UID = "u2" }, conflict: true},
		"our marks":     {change: func(svc *corev1.Service) { svc.Labels, svc.Annotations = nil, nil }, conflict: true},
	} {
		t.Run("sec/76 "+name, func(t *testing.T) {
			svc, read := routed("shop")
			c := newCluster(t, svc)
			changed := get[corev1.Service](c, "shop")
			tc.change(changed)
			if err := c.Update(t.Context(), changed); err != nil {
				t.Fatal(err)
			}
			err := c.carry(release(), effect.ShiftTraffic{Epoch: 5, To: v1alpha2.Green, Revision: "r2", Slots: allTo(greenSlot), Services: []world.Seen{read}})
			if apierrors.IsConflict(err) != tc.conflict || (err != nil) != tc.conflict {
				t.Errorf("got %v, want a conflict: %t", err, tc.conflict)
			}
			got := get[corev1.Service](c, "shop")
			if moved := got.Annotations[v1alpha2.EpochAnnotation] == "5" && reflect.DeepEqual(got.Spec.Selector, ofRevision("green", "r2")); moved == tc.conflict {
				t.Errorf("it is %v %v", got.Annotations, got.Spec.Selector)
			}
			if got.Labels["note"] != changed.Labels["note"] || got.Annotations["note"] != changed.Annotations["note"] {
				t.Errorf("what others wrote is gone: %v %v", got.Labels, got.Annotations)
			}
		})
	}
}

// After a Service with a conflict, a promotion writes no further Service, because it may be canceled. A
// rollback writes them all.
func TestShiftTrafficOfAnotherVersion(t *testing.T) {
	for name, policies := range map[string][]approval.Policy{"promotion": {}, "sec/168 rollback": nil} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, service("shop"), service("admin"))
			w := writes("shop", "admin")
			w[0].ResourceVersion = "6"
			err := c.carry(release(), effect.ShiftTraffic{Epoch: 4, To: v1alpha2.Green, Revision: "r2", Slots: allTo(greenSlot), Services: w, Policies: policies})
			if !apierrors.IsConflict(err) || !strings.Contains(err.Error(), "patch Service prod/shop") {
				t.Errorf("got %v", err)
			}
			for name, moves := range map[string]bool{"shop": false, "admin": policies == nil} {
				if svc := get[corev1.Service](c, name); reflect.DeepEqual(svc.Spec.Selector, ofRevision("green", "r2")) != moves {
					t.Errorf("%s selects %v", name, svc.Spec.Selector)
				}
			}
		})
	}
}

func policy() *v1alpha2.ApprovalPolicy {
	return &v1alpha2.ApprovalPolicy{
		Name: "prod",
		Spec: v1alpha2.ApprovalPolicySpec{Namespaces: []string{"prod"}, Rules: []v1alpha2.ApprovalRule{{Name: "qa", RequiredApprovals: 1, Users: []string{"bob"}}}},
	}
}

// I1: A promotion stops if the policies in the API server differ from those of the decision. A
// rollback does not read them.
func TestPoliciesAreReadAgain(t *testing.T) {
	judged := approval.Applicable([]v1alpha2.ApprovalPolicy{*policy()}, "prod")
	stricter, second, withStatus := policy(), policy(), policy()
	withStatus.Status.Conditions = []metav1.Condition{{Type: v1alpha2.ConditionValid}}
	stricter.Spec.Rules[0].RequiredApprovals, second.Name = 2, "another"
	for name, tc := range map[string]struct {
		live   []client.Object
		judged []approval.Policy
		read   error
		holds  bool
	}{
		"the same":                              {live: []client.Object{policy()}, judged: judged},
		"the policy has a new status":           {live: []client.Object{withStatus}, judged: judged},
		"a policy is stricter":                  {live: []client.Object{stricter}, judged: judged, holds: true},
		"a policy is added":                     {live: []client.Object{policy(), second}, judged: judged, holds: true},
		"the policy is deleted":                 {judged: judged, holds: true},
		"the decision had no policy":            {live: []client.Object{policy()}, judged: []approval.Policy{}, holds: true},
		"they cannot be read":                   {live: []client.Object{policy()}, judged: judged, read: errors.New("no answer"), holds: true},
		"a rollback ignores changed policies":   {live: []client.Object{stricter}},
		"a rollback does not read the policies": {read: errors.New("no answer")},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, append(tc.live, service("shop"))...)
			c.read = tc.read
			err := c.carry(release(), effect.ShiftTraffic{Epoch: 4, To: v1alpha2.Green, Revision: "r2", Slots: allTo(greenSlot), Policies: tc.judged, Services: writes("shop")})
			if (err != nil) != tc.holds || len(c.writes) > 0 == tc.holds {
				t.Errorf("got %v and writes %v, want held %v", err, c.writes, tc.holds)
			}
			if err != nil && tc.read == nil != errors.Is(err, act.ErrPoliciesChanged) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// I1: A promotion that comes too late does not start. A promotion that has started continues.
func TestPromotionComesTooLate(t *testing.T) {
	judged := approval.Applicable([]v1alpha2.ApprovalPolicy{*policy()}, "prod")
	until := time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)
	for name, tc := range map[string]struct {
		until, now time.Time
		holds      bool
	}{
		"just before":     {until: until, now: until.Add(-time.Nanosecond)},
		"D30 just then":   {until: until, now: until, holds: true},
		"D30 later":       {until: until, now: until.Add(time.Hour), holds: true},
		"it never lapses": {now: until},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, policy(), service("shop"))
			c.actor.Now = func() time.Time { return tc.now }
			err := c.carry(release(), effect.ShiftTraffic{Epoch: 4, To: v1alpha2.Green, Revision: "r2", Slots: allTo(greenSlot), Policies: judged, ValidUntil: tc.until, Services: writes("shop")})
			if errors.Is(err, act.ErrTooLate) != tc.holds || err != nil != tc.holds || act.IsOutdated(err) != tc.holds || len(c.writes) > 0 == tc.holds {
				t.Errorf("got %v and writes %v, want held %v", err, c.writes, tc.holds)
			}
		})
	}
}

func TestFence(t *testing.T) {
	c := newCluster(t, service("shop"))
	c.must(release(), effect.Fence{Epoch: 5, Services: []world.Seen{seen("shop")}})
	svc := get[corev1.Service](c, "shop")
	if svc.Annotations[v1alpha2.EpochAnnotation] != "5" || !reflect.DeepEqual(svc.Spec.Selector, service("shop").Spec.Selector) {
		t.Errorf("it is %v %v", svc.Annotations, svc.Spec.Selector)
	}
}

func TestApplyingADeployment(t *testing.T) {
	c := newCluster(t)
	c.must(release(), effect.ApplyDeployment{Slot: blueSlot, RevisionHash: "r1", Replicas: 3, Template: release().Spec.Template, MinReadySeconds: 5, ProgressDeadlineSeconds: 600})
	d := get[appsv1.Deployment](c, "shop-blue")
	if len(d.OwnerReferences) > 0 {
		t.Errorf("I17: it goes with the Release: %v", d.OwnerReferences)
	}
	if l := d.Spec.Template.Labels; l["app"] != "shop" || l[v1alpha2.RevisionLabel] != "r1" || l[v1alpha2.ColorLabel] != "blue" || *d.Spec.Replicas != 3 {
		t.Errorf("it has %v and %d replicas", l, *d.Spec.Replicas)
	}
	if links := d.Spec.Template.Spec.EnableServiceLinks; links != nil {
		t.Errorf("enableServiceLinks is %t, want the default of Kubernetes", *links)
	}
	if u := d.Spec.Strategy.RollingUpdate.MaxUnavailable.IntValue(); u != 0 || d.Spec.MinReadySeconds != 5 || *d.Spec.ProgressDeadlineSeconds != 600 {
		t.Errorf("it rolls with %+v", d.Spec)
	}
	rel := release()
	rel.Spec.Template.Spec.Containers[0].Image = "v2"
	d.Generation = 4 // the API server would increase it
	if err := c.Update(t.Context(), d); err != nil {
		t.Fatal(err)
	}
	again := effect.ApplyDeployment{Slot: blueSlot, Generation: 4, RevisionHash: "r2", Replicas: 2, Template: rel.Spec.Template}
	c.must(rel, again)
	next := get[appsv1.Deployment](c, "shop-blue")
	if next.Spec.Template.Spec.Containers[0].Image != "v2" || next.Spec.Template.Labels[v1alpha2.RevisionLabel] != "r2" || *next.Spec.Replicas != 2 {
		t.Errorf("it is now %+v", next.Spec)
	}
	again.Generation = 3
	if err := c.carry(rel, again); !apierrors.IsConflict(err) {
		t.Errorf("of another generation: %v", err)
	}
	again.Generation = 0
	if err := c.carry(rel, again); !apierrors.IsAlreadyExists(err) {
		t.Errorf("made twice: %v", err)
	}
	if rel.Spec.Template.Labels[v1alpha2.RevisionLabel] != "" {
		t.Errorf("the spec was changed: %v", rel.Spec.Template.Labels)
	}
}

// standing returns the Deployment of blue with three Pods. It sets the generation, because the
// fake client does not.
func standing(c *cluster, generation int64) *appsv1.Deployment {
	c.Helper()
	c.must(release(), effect.ApplyDeployment{Slot: blueSlot, RevisionHash: "r1", Template: release().Spec.Template, Replicas: 3})
	d := get[appsv1.Deployment](c, "shop-blue")
	d.Generation = generation
	if err := c.Update(c.Context(), d); err != nil {
		c.Fatal(err)
	}
	return d
}

func TestScale(t *testing.T) {
	c := newCluster(t)
	d := standing(c, 4)
	d.Spec.Paused = true
	if err := c.Update(c.Context(), d); err != nil {
		t.Fatal(err)
	}
	c.must(release(), effect.Scale{Slot: blueSlot, Generation: 4, Replicas: 0, Resume: true})
	next := get[appsv1.Deployment](c, "shop-blue")
	if *next.Spec.Replicas != 0 || next.Spec.Paused || !reflect.DeepEqual(next.Spec.Template, d.Spec.Template) {
		t.Errorf("it is now %+v", next.Spec)
	}
	if err := c.carry(release(), effect.Scale{Slot: blueSlot, Generation: 3, Replicas: 3, Resume: true}); !apierrors.IsConflict(err) {
		t.Errorf("of another generation: %v", err)
	}
	c.writes = nil
	c.must(release(), effect.Scale{Slot: blueSlot, ResourceVersion: next.ResourceVersion, Replicas: 5})
	if n := *get[appsv1.Deployment](c, "shop-blue").Spec.Replicas; n != 5 || !slices.Equal(c.writes, []string{"scale shop-blue"}) ||
		!slices.Equal(c.actor.Outdated, []string{next.ResourceVersion}) {
		t.Errorf("it has %d replicas after the writes %v, and outdated are %v", n, c.writes, c.actor.Outdated)
	}
	if err := c.carry(release(), effect.Scale{Slot: blueSlot, ResourceVersion: next.ResourceVersion}); !apierrors.IsConflict(err) {
		t.Errorf("of another resourceVersion: %v", err)
	}
}

func TestRefusedControllerRevisionDoesNotStopTheDeployment(t *testing.T) {
	c := newCluster(t)
	c.refuse = apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("another policy"))
	err := c.carry(release(), effect.StoreRevision{Stored: &revision.Stored{Digest: "1", Content: "{}"}}, effect.ApplyDeployment{Slot: greenSlot}, effect.RoutePreview{Service: "shop", Preview: "late"})
	if !act.IsDenied(err) || !slices.Equal(c.writes, []string{"create shop.countersign-revision-1", "create shop-green"}) {
		t.Errorf("it wrote %v, and returned %v", c.writes, err)
	}
}

func TestARefusedCleanupDoesNotStopTheDeployment(t *testing.T) {
	c := newCluster(t)
	c.refuse = apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("another policy"))
	unused := effect.Delete{Ref: effect.Ref{Kind: effect.ControllerRevision, Name: "old", UID: "1"}, IsCleanup: true}
	err := c.carry(release(), unused, effect.ApplyDeployment{Slot: greenSlot})
	if !act.IsDenied(err) || !slices.Contains(c.writes, "create shop-green") {
		t.Errorf("it wrote %v, and returned %v", c.writes, err)
	}
}

// The operator removes an annotation only if its value has not changed. Other changes do not
// matter.
func TestRemoveAnnotations(t *testing.T) {
	stored := release()
	stored.Annotations = map[string]string{"approvals.countersign.dev/a": "x", "receipts.approvals.countersign.dev/a": "y", "approvals.countersign.dev/b": "z", "team": "shop"}
	c := newCluster(t, stored)
	read := get[v1alpha2.Release](c, "shop")
	others := read.DeepCopy()
	others.Annotations["approvals.countersign.dev/b"] = "again"
	if err := c.Update(t.Context(), others); err != nil {
		t.Fatal(err)
	}
	keys := []string{"approvals.countersign.dev/a", "receipts.approvals.countersign.dev/a"}
	c.must(read, effect.RemoveAnnotations{Annotations: keys})
	want := map[string]string{"approvals.countersign.dev/b": "again", "team": "shop"}
	if got := get[v1alpha2.Release](c, "shop").Annotations; !reflect.DeepEqual(got, want) {
		t.Errorf("it has %v, want %v", got, want)
	}
	if err := c.carry(read, effect.RemoveAnnotations{Annotations: []string{"approvals.countersign.dev/b"}}); !apierrors.IsConflict(err) {
		t.Errorf("what was cast again since: %v, want a conflict", err)
	}
	read.UID = "u0"
	if err := c.carry(read, effect.RemoveAnnotations{Annotations: []string{"team"}}); !apierrors.IsConflict(err) {
		t.Errorf("of another Release of this name: %v, want a conflict", err)
	}
}

func ofRevision(color, revision string) map[string]string {
	return servicespec.Join(ours(color), map[string]string{v1alpha2.RevisionLabel: revision})
}

func TestOverlapAndInPlaceSelectorsDropTheRevision(t *testing.T) {
	inPlace := v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "mail"}
	for slot, want := range map[v1alpha2.Slot]map[string]string{greenSlot: world.SelectorOfBoth("shop", "shop"), inPlace: inPlace.Labels("shop")} {
		from, read := routed("shop")
		from.Spec.Selector = ofRevision("blue", "r1")
		read.Selector = from.Spec.Selector
		c := newCluster(t, from)
		c.must(release(), effect.ShiftTraffic{
			Epoch: 4, To: v1alpha2.Green, Revision: "r2", Slots: allTo(slot), Overlap: slot == greenSlot, Services: []world.Seen{read},
		})
		if got := get[corev1.Service](c, "shop").Spec.Selector; !reflect.DeepEqual(got, want) {
			t.Errorf("the Service selects %v, want %v", got, want)
		}
	}
}
