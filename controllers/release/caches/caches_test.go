// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/event"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/server/scope"
)

// The cache contains no secret data. kubectl apply copies all data of a Secret to an annotation.
func TestIdentityOnly(t *testing.T) {
	m := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
		Namespace: "prod", Name: "password", UID: "u", ResourceVersion: "7", Finalizers: []string{"hidden/f"},
		Labels:          map[string]string{v1alpha2.ReleaseLabel: "shop", v1alpha2.UnusedLabel: "true", "team": "hidden"},
		Annotations:     map[string]string{"kubectl.kubernetes.io/last-applied-configuration": "hidden"},
		OwnerReferences: []metav1.OwnerReference{{Name: "hidden"}}, ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "hidden"}},
	}}
	if _, err := transformConfig(m); err != nil {
		t.Fatal(err)
	}
	raw, err := json.Marshal(m)
	if err != nil || strings.Contains(string(raw), "hidden") {
		t.Errorf("it keeps %s, %v", raw, err)
	}
	if m.Name != "password" || m.UID != "u" || m.ResourceVersion != "7" || len(m.Labels) != 2 || m.Labels[v1alpha2.ReleaseLabel] != "shop" {
		t.Errorf("it keeps %s", raw)
	}
	if _, err := transformConfig("text"); err == nil {
		t.Error("it accepts an object without metadata")
	}
	o, err := Options(scope.Scope{})
	if err != nil {
		t.Fatal(err)
	}
	kept := 0
	for kind, by := range o.ByObject {
		switch kind.(type) {
		case *corev1.ConfigMap, *corev1.Secret:
			kept++
			if by.Transform == nil {
				t.Errorf("%T is cached unchanged", kind)
			}
		}
	}
	if kept != 2 {
		t.Errorf("%d kinds of ConfigMaps and Secrets have options, want 2", kept)
	}
}

// Large objects of a tenant take little memory.
func TestLargeObjects(t *testing.T) {
	many := map[string]string{}
	for i := range 8000 {
		many[fmt.Sprint("example.com/a", i)] = "b"
	}
	meta := func() metav1.ObjectMeta {
		m := metav1.ObjectMeta{Namespace: "prod", Name: "shop", UID: "u", ResourceVersion: "7", Labels: maps.Clone(many), Annotations: maps.Clone(many)}
		m.Labels[v1alpha2.ReleaseLabel] = "shop"
		return m
	}
	template := corev1.PodTemplateSpec{ObjectMeta: meta(), Spec: corev1.PodSpec{Containers: []corev1.Container{{EnvFrom: []corev1.EnvFromSource{
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "settings"}}},
	}}}}}
	unowned := &corev1.Service{ObjectMeta: meta(), Spec: corev1.ServiceSpec{Selector: many}}
	delete(unowned.Labels, v1alpha2.ReleaseLabel)
	rel := &v1alpha2.Release{ObjectMeta: meta(), Spec: v1alpha2.ReleaseSpec{Template: template, Services: []v1alpha2.ServiceRef{{Name: "web"}}}}
	rel.Status.Active = &v1alpha2.ActiveStatus{RevisionStatus: v1alpha2.RevisionStatus{Services: v1alpha2.Routed([]v1alpha2.ServiceRef{{Name: "dropped"}})}}
	options, err := Options(scope.Scope{})
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range []client.Object{
		rel, unowned,
		&appsv1.Deployment{ObjectMeta: meta(), Spec: appsv1.DeploymentSpec{Template: template}},
		&corev1.Service{ObjectMeta: meta(), Spec: corev1.ServiceSpec{Selector: many}},
		&corev1.Pod{ObjectMeta: meta(), Spec: template.Spec},
		&batchv1.Job{ObjectMeta: meta(), Spec: batchv1.JobSpec{Template: template}},
		&appsv1.ControllerRevision{ObjectMeta: meta(), Data: runtime.RawExtension{Raw: make([]byte, 1<<20)}},
		&discoveryv1.EndpointSlice{ObjectMeta: meta()},
		&policyv1.PodDisruptionBudget{ObjectMeta: meta(), Spec: policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: many}}},
	} {
		for kind, by := range options.ByObject {
			if reflect.TypeOf(kind) != reflect.TypeOf(o) {
				continue
			}
			for range 2 { // a transform can get its own result as input
				if _, err := by.Transform(o); err != nil {
					t.Fatal(err)
				}
			}
		}
		if bytes := memsize.Of(o) - int(reflect.TypeOf(o).Elem().Size()); bytes > 1280 || o.GetName() != "shop" || o.GetUID() != "u" || o.GetResourceVersion() != "7" {
			t.Errorf("sec/77: a large %T takes %d bytes more than an empty one, as %+v", o, bytes, o)
		}
	}
	small := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "web"}}}
	if trimService(small); small.Spec.Selector["app"] != "web" {
		t.Error("the selector of a Service without a Release is missing: the operator would not see which Pods it selects")
	}
	if config := ConfigKeys(rel); !slices.Equal(config, []string{"ConfigMap/settings"}) || rel.Spec.Services[0].Name != "web" {
		t.Errorf("a change of %v wakes it, and one of its Services %v", config, rel.Spec.Services)
	}
	if len(rel.Spec.Services) != 2 || rel.Spec.Services[1].Name != "dropped" {
		t.Errorf("the ReleaseIndex would have %v of it", rel.Spec.Services)
	}
}

// The Releases of one namespace leave most of the operator's memory to others, even if all of
// them are large. docs/operations/performance.md documents the limit.
func TestNamespace(t *testing.T) {
	t.Run("sec/107", func(t *testing.T) {
		const promised = 100 << 20
		release := func(size int) client.Object {
			rel := &v1alpha2.Release{ObjectMeta: metav1.ObjectMeta{Name: strings.Repeat("r", 52), Annotations: map[string]string{"a": strings.Repeat("x", size)}}}
			for i := range 64 { // the maximum number of copies
				rel.Spec.Template.Spec.Volumes = append(rel.Spec.Template.Spec.Volumes, corev1.Volume{VolumeSource: corev1.VolumeSource{
					ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: fmt.Sprintf("%0253d", i)}},
				}})
			}
			return rel
		}
		deployment := func(size int) client.Object {
			return &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"a": strings.Repeat("x", size)}}}}}
		}
		record := func(size int) client.Object {
			return &appsv1.ControllerRevision{Data: runtime.RawExtension{Raw: make([]byte, size)}}
		}
		options, err := Options(scope.Scope{})
		if err != nil {
			t.Fatal(err)
		}
		largest := func(o func(int) client.Object) (most int) {
			for kind, by := range options.ByObject {
				for size := 0; size < 256<<10 && reflect.TypeOf(kind) == reflect.TypeOf(o(0)); size += 256 {
					kept, err := by.Transform(o(size))
					if err != nil {
						t.Fatal(err)
					}
					most = max(most, memsize.Of(kept))
				}
			}
			return most
		}
		one := largest(release) + 2*largest(deployment) + 10*largest(record)
		if all := one * webhook.MaxReleases; one < 3*maxCachedBytes || all > promised {
			t.Errorf("sec/107: the Releases of a namespace take %d MiB, %d bytes each", all>>20, one)
		}
	})
}

// The maximum number of ApprovalPolicies fits into the memory of the webhook (128 MiB), with its
// requests. Many short names take the most memory for their length.
func TestPolicies(t *testing.T) {
	const allowed, most = 32 << 10, 40 << 20 // the policy releases-and-policies-stay-usable limits the spec
	p := &v1alpha2.ApprovalPolicy{ObjectMeta: metav1.ObjectMeta{Name: "p", Annotations: map[string]string{"a": strings.Repeat("x", 200<<10)}}}
	for size := 0; size < allowed; {
		person := v1alpha2.Person{Name: fmt.Sprint(len(p.Spec.People))}
		for i := range 16 {
			person.Users = append(person.Users, string(rune('a'+i)))
		}
		p.Spec.People = append(p.Spec.People, person)
		raw, err := json.Marshal(person)
		if err != nil {
			t.Fatal(err)
		}
		size += len(raw)
	}
	options, err := Options(scope.Scope{})
	if err != nil {
		t.Fatal(err)
	}
	for kind, by := range options.ByObject {
		if _, is := kind.(*v1alpha2.ApprovalPolicy); is {
			if _, err := by.Transform(p); err != nil {
				t.Fatal(err)
			}
		}
	}
	if one := memsize.Of(p); one < allowed || one*webhook.MaxPolicies > most {
		t.Errorf("sec/108: %d policies take %d MiB, %d bytes each", webhook.MaxPolicies, one*webhook.MaxPolicies>>20, one)
	}
}

// Get returns the whole object, because the caller may write it back.
func TestClient(t *testing.T) {
	small, large := &corev1.Service{}, &corev1.Service{}
	small.Name, large.Name = "small", "large"
	large.Spec.Selector, large.Labels = map[string]string{"app": "shop"}, map[string]string{"team": "shop"}
	live := fake.NewClientBuilder().WithObjects(large).WithInterceptorFuncs(interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			if len(o.GetAnnotations()) > 0 {
				t.Error("a real client would merge the object into its outline")
			}
			return c.Get(ctx, key, o)
		},
	}).Build()
	cached := large.DeepCopy()
	trimService(cached)
	c := NewClient(fake.NewClientBuilder().WithObjects(small, cached).Build(), live)
	var got corev1.Service
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(large), &got); err != nil || got.Spec.Selector["app"] != "shop" || got.Labels["team"] != "shop" || len(got.Annotations) > 0 {
		t.Errorf("sec/77: a large one is %+v, %v", got, err)
	}
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(small), &got); err != nil || got.Name != "small" {
		t.Errorf("one that the cache has is read elsewhere: %+v, %v", got, err)
	}
}

func TestClientReadsEachVersionOnce(t *testing.T) {
	whole := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "shop", UID: "u"}}
	reads := 0
	source := func(read func(*corev1.Service)) client.Client {
		return interceptor.NewClient(nil, interceptor.Funcs{
			Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
				whole.DeepCopyInto(o.(*corev1.Service))
				read(o.(*corev1.Service))
				return nil
			},
		})
	}
	c := NewClient(source(trimService), source(func(*corev1.Service) { reads++ }))
	for _, step := range []struct {
		version     string
		size, reads int
	}{{"1", 1, 1}, {"1", 1, 1}, {"1", 1, 1}, {"2", 2, 2}, {"3", maxRecentBytes, 3}, {"3", maxRecentBytes, 4}} {
		whole.ResourceVersion, whole.Labels = step.version, map[string]string{"note": strings.Repeat("x", step.size)}
		var got corev1.Service
		if err := c.Get(t.Context(), client.ObjectKeyFromObject(whole), &got); err != nil || !reflect.DeepEqual(&got, whole) || reads != step.reads {
			t.Fatalf("version %s: %d reads, want %d; the Service is the same: %t, %v", step.version, reads, step.reads, reflect.DeepEqual(&got, whole), err)
		}
		clear(got.Labels) // callers may change their copy
	}
}

func TestOnlyCachedFieldsCauseAReconcile(t *testing.T) {
	for name, tc := range map[string]struct {
		size   int
		change func(*appsv1.Deployment)
		want   bool
	}{
		"an annotation":            {change: func(d *appsv1.Deployment) { d.Annotations = map[string]string{"note": "x"} }},
		"the status":               {change: func(d *appsv1.Deployment) { d.Status.ReadyReplicas++ }, want: true},
		"the status of an outline": {size: maxCachedBytes, change: func(d *appsv1.Deployment) { d.Status.ReadyReplicas++ }, want: true},
	} {
		before := &appsv1.Deployment{}
		before.Spec.Template.Name = strings.Repeat("x", tc.size)
		after := before.DeepCopy()
		after.ResourceVersion = "2"
		tc.change(after)
		trimDeployment(before)
		trimDeployment(after)
		if got := Changed.Update(event.UpdateEvent{ObjectOld: before, ObjectNew: after}); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// Slow writes of one tenant do not delay the reads of others.
func TestListDoesNotWaitForWrites(t *testing.T) {
	var got client.ListOptions
	c := Client{Client: fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
		List: func(_ context.Context, _ client.WithWatch, _ client.ObjectList, options ...client.ListOption) error {
			got.ApplyOptions(options)
			return nil
		},
	}).Build()}
	if err := c.List(t.Context(), &corev1.ServiceList{}, client.InNamespace("prod")); err != nil || !got.DisableReadYourWritesConsistency || got.Namespace != "prod" {
		t.Errorf("sec/120: it lists with %+v, %v", got, err)
	}
}

// The cache keeps what the operator has to know about containers, but not the containers.
func TestPods(t *testing.T) {
	p := &corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{
		{Name: "c7", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}},
	}}}
	for i := range 64 {
		name := fmt.Sprint("c", i)
		p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: name, Image: name + "@sha256:" + strings.Repeat("0", 64)})
		p.Status.ContainerStatuses = append(p.Status.ContainerStatuses, corev1.ContainerStatus{Name: name, ImageID: "other"})
	}
	images, trouble := Images(p), Trouble(p)
	for range 2 { // a transform may see what it returned
		TrimPod(p)
	}
	t.Run("sec/143", func(t *testing.T) {
		if bytes := memsize.Of(*p); len(p.Spec.Containers) > 0 || len(p.Status.ContainerStatuses) > 0 || bytes > 8<<10 {
			t.Errorf("64 containers take %d bytes", bytes)
		}
	})
	if got := Images(p); len(images) != 64 || !maps.Equal(got, images) {
		t.Errorf("images are %v, want %v", got, images)
	}
	if got := Trouble(p); trouble == "" || got != trouble {
		t.Errorf("trouble is %q, want %q", got, trouble)
	}
}

// The operator finds a foreign EndpointSlice by its labels, although no Release owns it.
func TestForeignSlice(t *testing.T) {
	for _, tc := range []struct {
		manager, release string
		finalizers       []string
		isOrphan         bool
		foreign          bool
	}{
		{manager: "dev", foreign: true},
		{manager: SliceManager, release: "shop", finalizers: []string{"foregroundDeletion"}, foreign: true},
		{manager: SliceManager, isOrphan: true, foreign: true},
		{manager: SliceManager},
		{manager: SliceManager, release: "shop"},
	} {
		want := map[string]string{discoveryv1.LabelServiceName: "shop", discoveryv1.LabelManagedBy: tc.manager}
		m := BlankEndpointSlice()
		m.Labels, m.Annotations, m.Finalizers = maps.Clone(want), map[string]string{"large": "text"}, tc.finalizers
		m.Labels["large"] = "text"
		if !tc.isOrphan {
			m.OwnerReferences = []metav1.OwnerReference{{Kind: "Service", Name: "shop"}}
		}
		if tc.release != "" {
			m.Labels[v1alpha2.ReleaseLabel] = tc.release
			want[v1alpha2.ReleaseLabel] = tc.release
		}
		if !tc.foreign && tc.release != "" {
			want = nil
		}
		if trimForeignSlice(m); !maps.Equal(m.Labels, want) || m.Annotations != nil || (want != nil && IsForeign(m) != tc.foreign) {
			t.Errorf("the cache keeps %+v of %+v", m.ObjectMeta, tc)
		}
	}
}

// inflate writes a long text into every field of a value, also into those of future versions of Kubernetes.
func inflate(v reflect.Value, text string) {
	switch {
	case !v.CanSet():
	case v.Kind() == reflect.String:
		v.SetString(text)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		inflate(v.Elem(), text)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		inflate(v.Index(0), text)
	case v.Type() == reflect.TypeFor[map[string]string]():
		v.Set(reflect.ValueOf(map[string]string{"key": text}))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			inflate(v.Field(i), text)
		}
	}
}

// No field that people can write makes a cached object large.
func TestLongTexts(t *testing.T) {
	options, err := Options(scope.Scope{})
	if err != nil {
		t.Fatal(err)
	}
	long := strings.Repeat("0", 2*maxCachedBytes) + "@sha256:" + strings.Repeat("1", 64)
	for kind, by := range options.ByObject {
		if _, onlyTheOperatorWrites := kind.(*v1alpha2.ReleaseIndex); onlyTheOperatorWrites {
			continue
		}
		t.Run(fmt.Sprintf("sec/222 %T", kind), func(t *testing.T) {
			o := kind.DeepCopyObject().(client.Object)
			fields := reflect.ValueOf(o).Elem()
			inflate(fields.FieldByName("ObjectMeta"), long)
			switch o := o.(type) { // the others have a limit in their schema, or only Kubernetes writes them
			case *corev1.Service, *policyv1.PodDisruptionBudget, *appsv1.Deployment, *batchv1.Job:
				inflate(fields.FieldByName("Spec"), long)
			case *corev1.Pod:
				inflate(fields.FieldByName("Spec"), long)
				o.Spec.InitContainers[0].Name, o.Spec.Containers[0].Name = "init", "app"
				waiting := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "InvalidImageName", Message: long}}
				o.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", Image: long, State: waiting}}
			}
			// The API server limits these.
			o.SetNamespace("prod")
			o.SetName("shop")
			o.SetUID("u")
			o.SetResourceVersion("7")
			o.SetLabels(map[string]string{v1alpha2.ReleaseLabel: "shop"})
			if _, err := by.Transform(o); err != nil || memsize.Of(o) > maxCachedBytes {
				t.Errorf("the cache keeps %d bytes, %v", memsize.Of(o), err)
			}
		})
	}
}
