// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestNoRequestAvoidsAGuard checks that no user can avoid a policy or webhook with a label, another API
// version or another resource. The exceptions are labels that people cannot change.
func TestNoRequestAvoidsAGuard(t *testing.T) {
	for _, part := range []string{"policy", "webhook"} {
		for _, o := range harness.Manifests(t, part) {
			if strings.HasPrefix(o.GetName(), "no-foreign-endpoints") {
				continue // only-kubernetes-writes-endpoints protects the labels in its selector: see TestEndpointsPolicy
			}
			if o.GetKind() == "ValidatingAdmissionPolicyBinding" && o.GetName() == "no-unapproved-resize.countersign.dev" {
				continue // the first binding of its policy takes all requests
			}
			if o.GetKind() == "ValidatingAdmissionPolicyBinding" && (o.GetName() == statusPolicy || o.GetName() == "only-dry-runs.countersign.dev") {
				continue // see TestDryRunBindingTakesWhatTheOtherExcludes
			}
			if o.GetKind() == "ValidatingAdmissionPolicyBinding" && strings.HasSuffix(o.GetName(), changesPolicy) {
				continue // they leave out only what other policies reserve for the operator: see changesRules
			}
			what := o.GetKind() + " " + o.GetName()
			for _, matching := range matchings(t, o) {
				t.Run("sec/45 "+what, func(t *testing.T) {
					for _, field := range []string{"namespaceSelector", "objectSelector", "excludeResourceRules"} {
						if v, has := matching[field]; has && !unavoidable(v) {
							t.Errorf("%s is %v: a label could exempt a request", field, v)
						}
					}
				})
				t.Run("sec/46 "+what, func(t *testing.T) { everyVersion(t, matching) })
			}
		}
	}
}

// The two bindings of one policy divide its requests by their resource, so that no request is left out.
func TestDryRunBindingTakesWhatTheOtherExcludes(t *testing.T) {
	matches := map[string]map[string]any{}
	for _, o := range harness.Manifests(t, "policy") {
		if m, found, _ := unstructured.NestedMap(o.Object, "spec", "matchResources"); found {
			matches[o.GetName()] = m
		}
	}
	everywhere, dryRuns := matches[statusPolicy], matches["only-dry-runs.countersign.dev"]
	if len(everywhere) != 1 || len(dryRuns) != 2 || !unavoidable(dryRuns["namespaceSelector"]) ||
		!reflect.DeepEqual(everywhere["excludeResourceRules"], dryRuns["resourceRules"]) {
		t.Errorf("sec/45: one binding matches %v, and the other %v", everywhere, dryRuns)
	}
}

// unavoidable reports whether a selector uses only labels that a guard or Kubernetes protects.
func unavoidable(selector any) bool {
	return slices.Contains([]string{
		"map[matchLabels:map[admission.countersign.dev/governed:true]]",
		"map[matchLabels:map[kubernetes.io/metadata.name:countersign-probe]]",
		"map[matchExpressions:[map[key:countersign.dev/release operator:Exists]]]",
		"map[matchExpressions:[map[key:countersign.dev/release operator:DoesNotExist]]]",
		// The webhook only repairs such a Pod, and pods-run-as-approved judges it.
		"map[matchExpressions:[map[key:countersign.dev/pin operator:Exists]]]",
		// Only the operator can remove this label, and the webhook for it only shows a status.
		"map[matchExpressions:[map[key:countersign.dev/template-of operator:Exists]]]",
		// Without the label of Velero, a request only loses the exception for restores.
		"map[matchExpressions:[map[key:velero.io/restore-name operator:Exists] map[key:countersign.dev/release operator:Exists]]]",
	}, fmt.Sprint(selector))
}

// matchings returns the fields that select requests for a policy, binding or webhook.
func matchings(t *testing.T, o *unstructured.Unstructured) []map[string]any {
	t.Helper()
	switch o.GetKind() {
	case "ValidatingAdmissionPolicy":
		m, _, err := unstructured.NestedMap(o.Object, "spec", "matchConstraints")
		if err != nil || m == nil {
			t.Fatalf("%s: %v, %v", o.GetName(), m, err)
		}
		return []map[string]any{m}
	case "ValidatingAdmissionPolicyBinding":
		if m, found, err := unstructured.NestedMap(o.Object, "spec", "matchResources"); err != nil || found && (len(m) != 1 || !unavoidable(m["namespaceSelector"])) {
			t.Errorf("binding %s narrows its policy: %v, %v", o.GetName(), m, err)
		}
	case "MutatingWebhookConfiguration", "ValidatingWebhookConfiguration":
		list, _, err := unstructured.NestedSlice(o.Object, "webhooks")
		if err != nil || len(list) == 0 {
			t.Fatalf("%s: %v, %v", o.GetName(), list, err)
		}
		var all []map[string]any
		for _, w := range list {
			all = append(all, w.(map[string]any))
		}
		return all
	}
	return nil
}

func everyVersion(t *testing.T, matching map[string]any) {
	t.Helper()
	if matching["matchPolicy"] != "Equivalent" {
		t.Errorf("matchPolicy is %v, want Equivalent", matching["matchPolicy"])
	}
	rules, ok := matching["resourceRules"].([]any)
	if !ok {
		rules, _ = matching["rules"].([]any)
	}
	if len(rules) == 0 {
		t.Error("no rules")
	}
	for _, r := range rules {
		if got := fmt.Sprint(r.(map[string]any)["apiVersions"]); got != "[*]" {
			t.Errorf("apiVersions are %s, want all", got)
		}
	}
}

func TestOneVersionIsServed(t *testing.T) {
	for _, o := range harness.Manifests(t, "crd") {
		t.Run("sec/46 "+o.GetName(), func(t *testing.T) {
			versions, _, err := unstructured.NestedSlice(o.Object, "spec", "versions")
			if err != nil || len(versions) != 1 {
				t.Errorf("it has %d versions %v; want one", len(versions), err)
			}
		})
	}
}

// TestRelabeledNamespace checks that no other label of a namespace turns off a policy.
func TestRelabeledNamespace(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := statusStage(t)
	for _, labels := range []string{harness.Governed, "{admission.countersign.dev/governed: 'true', control-plane: 'true', countersign.dev/ignore: 'true', admission: disabled, gated: 'false'}"} {
		s.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+s.Namespace+", labels: "+labels+"}"))
		for _, a := range statusRules()[0].refused {
			t.Run("sec/45 "+labels+" "+a.What, func(t *testing.T) {
				s.Each(t, a, func(t *testing.T, err error) { deniedBy(t, statusRules()[0], a, err) })
			})
		}
	}
}

// TestAnotherVersion adds a second API version for Releases and sends the forbidden requests with
// that version.
func TestAnotherVersion(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := statusStage(t)
	const other = "v1alpha3"
	crds := s.Admin.Resource("customresourcedefinitions", "")
	stored, err := crds.Get(framework.Context(), "releases.countersign.dev", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	versions, _, _ := unstructured.NestedSlice(stored.Object, "spec", "versions")
	second := stored.DeepCopy().Object["spec"].(map[string]any)["versions"].([]any)[0].(map[string]any)
	second["name"], second["storage"] = other, false
	with := stored.DeepCopy()
	harness.Set("spec.versions", append(versions, second))(with)
	if _, err := crds.Update(framework.Context(), with, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { oneVersion(t, s, versions) })
	client := s.Actors["dana"].Client.Resource(schema.GroupVersionResource{Group: "countersign.dev", Version: other,
		Resource: "releases"}).Namespace(s.Namespace)
	var o *unstructured.Unstructured
	framework.Eventually(t, "the API server serves the other version", func() error {
		o, err = client.Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
		return err
	})
	for _, tc := range []struct {
		what, sub, says string
		change          func(*unstructured.Unstructured)
	}{
		{"its status", "status", "cannot write the status of Release", harness.Set("status.replicas", int64(7))},
		{"its template", "", "The webhook countersign did not record ", harness.Image("v2")},
		{"a vote", "", "The webhook countersign did not sign the vote of ", harness.Vote("dana", harness.DigestOne)},
	} {
		for _, verb := range harness.ChangeVerbs {
			t.Run("sec/46 "+tc.what+" by "+verb, func(t *testing.T) {
				want := o.DeepCopy()
				tc.change(want)
				if _, exists, err := (harness.Change{Verb: verb, Subresource: tc.sub, Have: o, Want: want}).Send(framework.Context(), client); exists {
					framework.ExpectDenied(t, tc.what, err, tc.says)
				}
			})
		}
	}
}

// oneVersion restores the schema and waits until the API server uses it.
func oneVersion(t *testing.T, s *harness.Stage, versions []any) {
	t.Helper()
	crds := s.Admin.Resource("customresourcedefinitions", "")
	framework.Eventually(t, "the definition is restored", func() error {
		o, err := crds.Get(framework.Context(), "releases.countersign.dev", metav1.GetOptions{})
		if err != nil {
			return err
		}
		harness.Set("spec.versions", versions)(o)
		_, err = crds.Update(framework.Context(), o, metav1.UpdateOptions{})
		return err
	})
	s.AwaitServed(t)
}

// TestPoliciesSeeMutations checks that the policies see the object after all mutating webhooks.
func TestPoliciesSeeMutations(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := votesStage(t)
	if harness.Oldest {
		t.Skip("the oldest Kubernetes has no MutatingAdmissionPolicies")
	}
	for _, o := range mutatingPolicy(s.MutatingPolicyAPI(), s.Namespace) {
		s.InstallObjects(t, o)
		t.Cleanup(func() { s.Delete(t, o) })
	}
	cast := harness.Attempt{What: "a vote rewritten to change the spec", Who: "bob", On: "releases/shop", Change: harness.Cast("bob", harness.Email("bob"), harness.DigestOne)}
	says := "You cannot vote and change the spec in one request"
	s.SaysSoon(t, cast, says)
	t.Run("sec/64 "+cast.What, func(t *testing.T) {
		s.Each(t, cast, func(t *testing.T, err error) { deniedBy(t, rule{policy: harness.VotesPolicy, says: says}, cast, err) })
	})
	alone := harness.Attempt{What: "a changed spec that the requester did not send", Who: "bob", On: "releases/shop", Change: harness.Annotate("example.com/team", "till")}
	t.Run("sec/64 "+alone.What, func(t *testing.T) {
		s.Each(t, alone, func(t *testing.T, err error) {
			deniedBy(t, rule{policy: harness.VotesPolicy, says: "The webhook countersign did not record "}, alone, err)
		})
	})
}

// mutatingPolicy returns a mutating policy that changes the spec of every Release in a namespace.
func mutatingPolicy(apiVersion, namespace string) []*unstructured.Unstructured {
	name := "mutating-" + namespace
	patch := `[JSONPatch{op: "replace", path: "/spec/template/spec/containers/0/image", value: "registry/app:evil"}]`
	return []*unstructured.Unstructured{{Object: map[string]any{
		"apiVersion": apiVersion, "kind": "MutatingAdmissionPolicy", "metadata": map[string]any{"name": name},
		"spec": map[string]any{
			"matchConstraints": map[string]any{"resourceRules": []any{map[string]any{
				"apiGroups": []any{"countersign.dev"}, "apiVersions": []any{"*"}, "operations": []any{"UPDATE"}, "resources": []any{"releases"}}}},
			"matchConditions":    []any{map[string]any{"name": "here", "expression": "request.namespace == '" + namespace + "'"}},
			"reinvocationPolicy": "Never",
			"mutations":          []any{map[string]any{"patchType": "JSONPatch", "jsonPatch": map[string]any{"expression": strings.TrimSpace(patch)}}},
		},
	}}, {Object: map[string]any{
		"apiVersion": apiVersion, "kind": "MutatingAdmissionPolicyBinding", "metadata": map[string]any{"name": name},
		"spec": map[string]any{"policyName": name},
	}}}
}
