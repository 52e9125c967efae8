// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"cmp"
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

// rule is an expression of an admission policy, with requests that it refuses and similar ones that
// it allows.
type rule struct {
	policy string
	// says is a part of the message. It also identifies the expression.
	says              string
	refused, admitted []attempt
	// row is the number of the attack in attacks.yaml, such as sec/01. It becomes a part of the tests' names.
	row string
	// newer is true if the oldest supported Kubernetes lacks what the expression needs.
	newer bool
	// doubled is true if other expressions refuse the same requests with a less helpful message.
	doubled bool
}

// attempt is a request that is sent with each verb that supports it.
type attempt struct {
	what string
	who  string
	// on is the object, such as services/shop or deployments/shop-blue/scale. If create is set, it
	// is empty or the subresource to create.
	on string
	// change changes the object. nil means that the attempt deletes it.
	change func(*unstructured.Unstructured)
	// deletion has the options of an attempt that deletes.
	deletion metav1.DeleteOptions
	// create is the manifest of a new object. The test sets its namespace, also in place of
	// $NAMESPACE.
	create string
	// not are verbs that cannot make this change.
	not []string
	// row is the number of the attack if it differs from that of the rule.
	row string
}

// stage is a namespace with objects and with users who send requests.
type stage struct {
	*controlPlane
	Namespace string
	actors    map[string]*actor
}

// fixtureManager is the field manager of all objects on a stage. Attempts use the same name,
// because everybody can choose it. Server-side apply can then also remove fields.
const fixtureManager = "fixture"

// run sends all requests that the rule refuses or allows.
func (s *stage) run(t *testing.T, r rule) {
	if r.newer && oldest {
		t.Skip("it needs a newer Kubernetes")
	}
	for _, a := range r.refused {
		t.Run(strings.TrimSpace(cmp.Or(a.row, r.row)+" refused: "+a.what), func(t *testing.T) {
			s.every(t, a, "sec/23 ", func(t *testing.T, err error) { deniedBy(t, r, a, err) })
		})
	}
	for _, a := range r.admitted {
		t.Run("admitted: "+a.what, func(t *testing.T) {
			s.each(t, a, func(t *testing.T, err error) {
				if err != nil {
					t.Errorf("%s, by %s: %v; want it admitted", a.what, a.who, err)
				}
			})
		})
	}
}

func deniedBy(t *testing.T, r rule, a attempt, err error) {
	t.Helper()
	switch {
	case err == nil:
		t.Errorf("%s, by %s: admitted; want it refused by %s, saying %q", a.what, a.who, r.policy, r.says)
	case !strings.Contains(err.Error(), "'"+r.policy+"'") || !strings.Contains(err.Error(), r.says):
		t.Errorf("%s, by %s: %v; want it refused by %s, saying %q", a.what, a.who, err, r.policy, r.says)
	}
}

// each sends an attempt with each verb.
func (s *stage) each(t *testing.T, a attempt, check func(*testing.T, error)) {
	s.every(t, a, "", check)
}

// every is like each. row is the number of the attack for all verbs except the first one.
func (s *stage) every(t *testing.T, a attempt, row string, check func(*testing.T, error)) {
	who := s.actors[a.who]
	if who == nil {
		t.Fatalf("the stage has no user %q", a.who)
	}
	tried := 0
	for _, verb := range a.verbs() {
		if slices.Contains(a.not, verb) {
			continue
		}
		if verb == "server-side apply" && oldest {
			continue // Kubernetes 1.32 does not remove all fields with server-side apply
		}
		err, exists := s.try(t, who, a, verb)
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

func (a attempt) verbs() []string {
	switch {
	case a.create != "" && a.on != "":
		return createVerbs[:1]
	case a.create != "":
		return createVerbs
	case a.change == nil:
		return deleteVerbs
	}
	return changeVerbs
}

// try sends a request. exists is false if the object does not support the verb.
func (s *stage) try(t *testing.T, who *actor, a attempt, verb string) (err error, exists bool) {
	t.Helper()
	if a.create != "" {
		o := object(t, strings.ReplaceAll(a.create, "$NAMESPACE", s.Namespace))
		if !slices.Contains(clusterWide, resourceOf(o)) {
			o.SetNamespace(s.Namespace)
		}
		if verb == "create by update" && resourceOf(o) != "services" {
			return nil, false // other kinds cannot be created this way
		}
		if parts := strings.Split(a.on, "/"); len(parts) == 3 {
			o.SetName(parts[1])
			_, err := who.resource(parts[0], s.Namespace).Create(framework.Context(), o, metav1.CreateOptions{DryRun: dryRun}, parts[2])
			return err, true
		}
		return createBy(framework.Context(), who.of(o), verb, o), true
	}
	resource, rest, _ := strings.Cut(a.on, "/")
	name, sub, _ := strings.Cut(rest, "/")
	client := who.resource(resource, s.Namespace)
	if a.change == nil {
		return deleteBy(framework.Context(), client, verb, name, a.deletion), true
	}
	have := s.get(t, a.on)
	want := have.DeepCopy()
	a.change(want)
	if reflect.DeepEqual(have.Object, want.Object) {
		t.Fatalf("%s changes nothing", a.what)
	}
	got, exists, err := change{verb: verb, subresource: sub, have: have, want: want}.send(framework.Context(), client)
	if verb == "server-side apply" && !newest && err == nil && keepsRemovedField(have.Object, want.Object, got.Object) {
		return nil, false // Kubernetes 1.32 and 1.34 do not remove all fields with server-side apply
	}
	if exists && err == nil && unchanged(have, got) {
		t.Errorf("%s: %s changed nothing, so the test proves nothing", a.what, verb)
	}
	return err, exists
}

// keepsRemovedField reports whether the result of a change still has a field that the change was meant to remove.
func keepsRemovedField(have, want, got fieldsOf) bool {
	for key := range have {
		if want[key] == nil && got[key] != nil {
			return true
		}
		haveChild, _ := have[key].(fieldsOf)
		wantChild, _ := want[key].(fieldsOf)
		gotChild, _ := got[key].(fieldsOf)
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

// saysSoon waits until an attempt has this error, or succeeds if says is empty. The API server
// reads the parameters of policies from a cache.
func (s *stage) saysSoon(t *testing.T, a attempt, says string) {
	t.Helper()
	framework.Eventually(t, "the answer is "+strconv.Quote(says), func() error {
		err, _ := s.try(t, s.actors[a.who], a, a.verbs()[0])
		if (err == nil) == (says == "") && strings.Contains(text(err), says) {
			return nil
		}
		return fmt.Errorf("got the error %q", text(err))
	})
}

// get reads an object on the stage as admin.
func (s *stage) get(t testing.TB, on string) *unstructured.Unstructured {
	t.Helper()
	parts := strings.Split(on, "/")
	o, err := s.admin.resource(parts[0], s.Namespace).Get(framework.Context(), parts[1], metav1.GetOptions{}, parts[2:]...)
	if err != nil {
		t.Fatalf("get %s: %v", on, err)
	}
	return o
}

// put creates or updates an object on the stage.
func (s *stage) put(t testing.TB, who string, o *unstructured.Unstructured, subresource ...string) {
	t.Helper()
	o = applied(o)
	o.SetNamespace(s.Namespace)
	client := s.actors[who].of(o)
	if _, err := client.Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: fixtureManager, Force: true}, subresource...); err != nil {
		t.Fatalf("prepare the stage: %s as %s: %v", o.GetName(), who, err)
	}
}

// alter changes an object on the stage without a dry run.
func (s *stage) alter(t testing.TB, who, on string, change func(*unstructured.Unstructured)) {
	t.Helper()
	o := s.get(t, on)
	change(o)
	s.put(t, who, o, strings.Split(on, "/")[2:]...)
}

// all combines several changes.
func all(changes ...func(*unstructured.Unstructured)) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		for _, c := range changes {
			c(o)
		}
	}
}

// set changes a field. Dots separate the parts of the path, and a tilde stands for a dot in a key.
func set(path string, value any) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		if err := unstructured.SetNestedField(o.Object, value, fields(path)...); err != nil {
			panic(err)
		}
	}
}

func fields(path string) []string {
	parts := strings.Split(path, ".")
	for i := range parts {
		parts[i] = strings.ReplaceAll(parts[i], "~", ".")
	}
	return parts
}

func drop(path string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		unstructured.RemoveNestedField(o.Object, fields(path)...)
	}
}

// annotate sets an annotation, or removes it if value is empty.
func annotate(key, value string) func(*unstructured.Unstructured) {
	return mark("annotations", key, value)
}

// label sets a label, or removes it if value is empty.
func label(key, value string) func(*unstructured.Unstructured) { return mark("labels", key, value) }

func mark(where, key, value string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		if value == "" {
			unstructured.RemoveNestedField(o.Object, "metadata", where, key)
			return
		}
		if err := unstructured.SetNestedField(o.Object, value, "metadata", where, key); err != nil {
			panic(err)
		}
	}
}
