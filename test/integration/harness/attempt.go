// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

// Attempt is a request that is sent with each verb that supports it.
type Attempt struct {
	What string
	Who  string
	// On is the object, such as services/shop or deployments/shop-blue/scale. If create is set, it
	// is empty or the subresource to create.
	On string
	// Change changes the object. nil means that the attempt deletes it.
	Change func(*unstructured.Unstructured)
	// Deletion has the options of an attempt that deletes.
	Deletion metav1.DeleteOptions
	// Create is the manifest of a new object. The test sets its namespace, also in place of
	// $NAMESPACE.
	Create string
	// Not are verbs that cannot make this change.
	Not []string
	// Row is the number of the attack if it differs from that of the rule.
	Row string
}

// Stage is a namespace with objects and with users who send requests.
type Stage struct {
	*ControlPlane
	Namespace string
	Actors    map[string]*Actor
}

// FixtureManager is the field manager of all objects on a stage. Attempts use the same name,
// because everybody can choose it. Server-side apply can then also remove fields.
const FixtureManager = "fixture"

// Each sends an attempt with each verb.
func (s *Stage) Each(t *testing.T, a Attempt, check func(*testing.T, error)) {
	s.Every(t, a, "", check)
}

// Every is like each. row is the number of the attack for all verbs except the first one.
func (s *Stage) Every(t *testing.T, a Attempt, row string, check func(*testing.T, error)) {
	who := s.Actors[a.Who]
	if who == nil {
		t.Fatalf("the stage has no user %q", a.Who)
	}
	tried := 0
	for _, verb := range a.Verbs() {
		if slices.Contains(a.Not, verb) {
			continue
		}
		if verb == "server-side apply" && Oldest {
			continue // Kubernetes 1.32 does not remove all fields with server-side apply
		}
		err, exists := s.Try(t, who, a, verb)
		if !exists {
			continue
		}
		tried++
		t.Run(row+verb, func(t *testing.T) { check(t, err) })
	}
	if tried == 0 {
		t.Fatal("no verb can send this request")
	}
}

func (a Attempt) Verbs() []string {
	switch {
	case a.Create != "" && a.On != "":
		return CreateVerbs[:1]
	case a.Create != "":
		return CreateVerbs
	case a.Change == nil:
		return DeleteVerbs
	}
	return ChangeVerbs
}

// Try sends a request. exists is false if the object does not support the verb.
func (s *Stage) Try(t *testing.T, who *Actor, a Attempt, verb string) (err error, exists bool) {
	t.Helper()
	if a.Create != "" {
		o := Object(t, strings.ReplaceAll(a.Create, "$NAMESPACE", s.Namespace))
		if !slices.Contains(clusterWide, ResourceOf(o)) {
			o.SetNamespace(s.Namespace)
		}
		if verb == "create by update" && ResourceOf(o) != "services" {
			return nil, false // other kinds cannot be created this way
		}
		if parts := strings.Split(a.On, "/"); len(parts) == 3 {
			o.SetName(parts[1])
			_, err := who.Resource(parts[0], s.Namespace).Create(framework.Context(), o, metav1.CreateOptions{DryRun: DryRun}, parts[2])
			return err, true
		}
		return CreateBy(framework.Context(), who.Of(o), verb, o), true
	}
	resource, rest, _ := strings.Cut(a.On, "/")
	name, sub, _ := strings.Cut(rest, "/")
	client := who.Resource(resource, s.Namespace)
	if a.Change == nil {
		return DeleteBy(framework.Context(), client, verb, name, a.Deletion), true
	}
	have := s.Get(t, a.On)
	want := have.DeepCopy()
	a.Change(want)
	if reflect.DeepEqual(have.Object, want.Object) {
		t.Fatalf("%s changes nothing", a.What)
	}
	got, exists, err := Change{Verb: verb, Subresource: sub, Have: have, Want: want}.Send(framework.Context(), client)
	if verb == "server-side apply" && !Newest && err == nil && keepsRemovedField(have.Object, want.Object, got.Object) {
		return nil, false // Kubernetes 1.32 and 1.34 do not remove all fields with server-side apply
	}
	if exists && err == nil && unchanged(have, got) {
		t.Errorf("%s: %s changed nothing, so the test proves nothing", a.What, verb)
	}
	return err, exists
}

// keepsRemovedField reports whether the result of a change still has a field that the change was meant to remove.
func keepsRemovedField(have, want, got FieldsOf) bool {
	for key := range have {
		if want[key] == nil && got[key] != nil {
			return true
		}
		haveChild, _ := have[key].(FieldsOf)
		wantChild, _ := want[key].(FieldsOf)
		gotChild, _ := got[key].(FieldsOf)
		if keepsRemovedField(haveChild, wantChild, gotChild) {
			return true
		}
	}
	return false
}

func unchanged(have, got *unstructured.Unstructured) bool {
	have, got = have.DeepCopy(), got.DeepCopy()
	for _, o := range []*unstructured.Unstructured{have, got} {
		for _, field := range []string{"managedFields", "resourceVersion", "generation"} {
			unstructured.RemoveNestedField(o.Object, "metadata", field)
		}
	}
	return reflect.DeepEqual(have.Object, got.Object)
}

// SaysSoon waits until an attempt has this error, or succeeds if says is empty. The API server
// reads the parameters of policies from a cache.
func (s *Stage) SaysSoon(t *testing.T, a Attempt, says string) {
	t.Helper()
	framework.Eventually(t, "the answer is "+strconv.Quote(says), func() error {
		err, _ := s.Try(t, s.Actors[a.Who], a, a.Verbs()[0])
		if (err == nil) == (says == "") && strings.Contains(Text(err), says) {
			return nil
		}
		return fmt.Errorf("got the error %q", Text(err))
	})
}

// Get reads an object on the stage as admin.
func (s *Stage) Get(t testing.TB, on string) *unstructured.Unstructured {
	t.Helper()
	parts := strings.Split(on, "/")
	o, err := s.Admin.Resource(parts[0], s.Namespace).Get(framework.Context(), parts[1], metav1.GetOptions{}, parts[2:]...)
	if err != nil {
		t.Fatalf("get %s: %v", on, err)
	}
	return o
}

// Put creates or updates an object on the stage.
func (s *Stage) Put(t testing.TB, who string, o *unstructured.Unstructured, subresource ...string) {
	t.Helper()
	o = Applied(o)
	o.SetNamespace(s.Namespace)
	client := s.Actors[who].Of(o)
	if _, err := client.Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: FixtureManager, Force: true}, subresource...); err != nil {
		t.Fatalf("prepare the stage: %s as %s: %v", o.GetName(), who, err)
	}
}

// Alter changes an object on the stage without a dry run.
func (s *Stage) Alter(t testing.TB, who, on string, change func(*unstructured.Unstructured)) {
	t.Helper()
	o := s.Get(t, on)
	change(o)
	s.Put(t, who, o, strings.Split(on, "/")[2:]...)
}
