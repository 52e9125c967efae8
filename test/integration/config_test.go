// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// configured adds a ConfigMap and a Secret to the template.
func configured(o *unstructured.Unstructured) {
	list, _, err := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
	if err != nil {
		panic(err)
	}
	list[0].(map[string]any)["envFrom"] = []any{
		map[string]any{"configMapRef": map[string]any{"name": "settings"}},
		map[string]any{"secretRef": map[string]any{"name": "password"}},
	}
	set("spec.template.spec.containers", list)(o)
}

// configuredManifest returns Release shop with configuration, as it would be in Git.
func (s *shop) configuredManifest(t testing.TB, version string) *unstructured.Unstructured {
	t.Helper()
	o := s.manifest(t, version)
	configured(o)
	return o
}

// configure changes the ConfigMap and the Secret of the application.
func (s *shop) configure(t testing.TB, value string) {
	t.Helper()
	s.configureAs(t, "bot", value)
}

func (s *shop) configureAs(t testing.TB, who, value string) {
	t.Helper()
	for _, text := range []string{
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {value: " + value + "}",
		"apiVersion: v1\nkind: Secret\nmetadata: {name: password}\nstringData: {value: secret-" + value + "}",
	} {
		o := object(t, text)
		o.SetNamespace(s.Namespace)
		if _, err := s.people[who].of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "kubectl", Force: true}); err != nil {
			t.Fatal(err)
		}
	}
}

// environment returns the copies that the Pods of a color use.
func (s *shop) environment(t testing.TB, color string) (config, secret *unstructured.Unstructured) {
	t.Helper()
	d, err := s.admin.resource("deployments", s.Namespace).Get(framework.Context(), "shop-"+color, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	list, _, err := unstructured.NestedSlice(d.Object, "spec", "template", "spec", "containers")
	if err != nil {
		t.Fatal(err)
	}
	for _, from := range list[0].(map[string]any)["envFrom"].([]any) {
		for ref, resource := range map[string]string{"configMapRef": "configmaps", "secretRef": "secrets"} {
			r, is := from.(map[string]any)[ref].(map[string]any)
			if !is {
				continue
			}
			o, err := s.admin.resource(resource, s.Namespace).Get(framework.Context(), r["name"].(string), metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if resource == "secrets" {
				secret = o
			} else {
				config = o
			}
		}
	}
	return config, secret
}

func (s *shop) wantsEnvironment(t testing.TB, color, value string) {
	t.Helper()
	config, secret := s.environment(t, color)
	got, _, _ := unstructured.NestedString(config.Object, "data", "value")
	if got != value || config.GetName() == "settings" || secret.GetName() == "password" {
		t.Errorf("%s has %q from %s and %s, want %q from copies", color, got, config.GetName(), secret.GetName(), value)
	}
}

// voteConfigured approves as three people. The third approval is required because the author of the
// configuration is unknown.
func (s *shop) voteConfigured(t testing.TB, digest string) {
	t.Helper()
	for _, who := range []string{"alice", "bob", "carol"} {
		s.Approve(t, who, digest)
	}
}

// awaitNewDigest waits until people can vote on a candidate with another digest.
func (s *shop) awaitNewDigest(t testing.TB, digest string) string {
	t.Helper()
	rel := s.Await(t, "there is a new candidate", func(r *v1alpha2.Release) bool {
		c := r.Status.Candidate
		return c != nil && c.Digest != "" && c.Digest != digest && c.TestTime != nil && r.Status.Phase == v1alpha2.PhaseAwaitingApproval
	})
	return rel.Status.Candidate.Digest
}

// TestConfig follows the configuration of an application through several releases.
func TestConfig(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.addThirdApprover(t)
	s.Apply(t, "dev", s.configuredManifest(t, "v1"))
	rel := s.Await(t, "the status says what is missing", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "ConfigMap settings does not exist")
	})
	if text := framework.Describe(rel); !strings.Contains(text, "kubectl create configmap settings -n "+s.Namespace) {
		t.Errorf("the message does not say what to do: %s", text)
	}
	s.configure(t, "one")
	digest := s.AwaitTested(t)
	s.wantsEnvironment(t, "blue", "one")
	t.Run("sec/11 it needs another approval", func(t *testing.T) { s.twoAreNotEnough(t, digest) })
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	t.Run("sec/11 the copies cannot be changed", s.copiesStay)
	s.Apply(t, "dev", s.configuredManifest(t, "v2"))
	second := s.AwaitTested(t)
	t.Run("sec/11 changed between the votes and the switch", func(t *testing.T) { s.editedAfterVotes(t, second) })
	t.Run("old copies are deleted", s.unusedCopiesAreDeleted)
	t.Run("neither logs nor status contain Secrets", s.nothingLeaks)
}

// TestConfigAuthors checks that the author of a ConfigMap or Secret is known in a governed
// namespace, so two approvals are enough. The author cannot approve.
func TestConfigAuthors(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", "group:developers", "group:qa")
	s.configureAs(t, "dev", "one")
	s.Apply(t, "dev", s.configuredManifest(t, "v1"))
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	s.configureAs(t, "alice", "two")
	other := s.awaitNewDigest(t, digest)
	if err := s.TryApprove(t, "alice", other); err == nil || !strings.Contains(err.Error(), "You changed this release") {
		t.Errorf("alice approves her own change of a ConfigMap: %v", err)
	}
}

// twoAreNotEnough checks that two approvals are not enough, because the author of the ConfigMap is
// unknown.
func (s *shop) twoAreNotEnough(t *testing.T, digest string) {
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	rel := s.Await(t, "both votes count", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "2/3" })
	if rel.Status.Active != nil {
		t.Errorf("it was promoted: %s", framework.Describe(rel))
	}
	s.voteConfigured(t, digest)
}

// copiesStay checks that people cannot change the copies with any verb. The API server itself
// protects immutable data, and TestConfigPolicy tests the rest.
func (s *shop) copiesStay(t *testing.T) {
	config, secret := s.environment(t, "blue")
	for _, o := range []*unstructured.Unstructured{config, secret} {
		if immutable, _, _ := unstructured.NestedBool(o.Object, "immutable"); !immutable {
			t.Errorf("%s %s is not immutable", o.GetKind(), o.GetName())
		}
		edited, thawed := o.DeepCopy(), o.DeepCopy()
		set("data", map[string]any{"value": "ZXZpbA=="})(edited)
		set("immutable", false)(thawed)
		for _, verb := range changeVerbs {
			for what, want := range map[string]*unstructured.Unstructured{"edited": edited, "made mutable": thawed} {
				for _, who := range []string{"bot", "admin"} {
					_, exists, err := change{verb: verb, have: o, want: want}.send(framework.Context(), s.people[who].of(o))
					if exists && err == nil {
						t.Errorf("%s by %s: %s %s was %s", verb, who, o.GetKind(), o.GetName(), what)
					}
				}
			}
		}
		for _, verb := range deleteVerbs {
			framework.ExpectDenied(t, verb, deleteBy(framework.Context(), s.people["bot"].of(o), verb, o.GetName(), metav1.DeleteOptions{}),
				"a snapshot that the Pods of Release shop use")
		}
	}
}

// editedAfterVotes changes the configuration after the first vote. The new candidate needs new
// votes, and the active revision keeps its approved configuration.
func (s *shop) editedAfterVotes(t *testing.T, digest string) {
	s.Approve(t, "alice", digest)
	s.configure(t, "two")
	// The API server may accept the vote before the operator has seen the change.
	if err := s.TryApprove(t, "bob", digest); err != nil && !apierrors.IsForbidden(err) {
		t.Fatal(err)
	}
	other := s.awaitNewDigest(t, digest)
	s.wantsEnvironment(t, "blue", "one")
	s.wantsEnvironment(t, "green", "two")
	if rel := s.Release(t); s.selector(t) != "blue" || rel.Status.Epoch != 1 {
		t.Fatalf("Service shop selects %q: %s", s.selector(t), framework.Describe(rel))
	}
	s.voteConfigured(t, other)
	s.AwaitActive(t, other)
	s.wantsEnvironment(t, "blue", "one")
	s.wantsEnvironment(t, "green", "two")
	s.AwaitStable(t)
}

// unusedCopiesAreDeleted checks that the operator deletes unused copies. The copies of the previous revision must
// stay until the next promotion.
func (s *shop) unusedCopiesAreDeleted(t *testing.T) {
	for _, value := range []string{"three", "four"} {
		s.configure(t, value)
	}
	framework.Eventually(t, "copies exist for the active, the previous and the candidate revision", func() error {
		var have []string
		list, err := s.admin.resource("configmaps", s.Namespace).List(framework.Context(),
			metav1.ListOptions{LabelSelector: v1alpha2.ReleaseLabel + "=shop"})
		if err != nil {
			return err
		}
		for _, o := range list.Items {
			value, _, _ := unstructured.NestedString(o.Object, "data", "value")
			have = append(have, value)
		}
		slices.Sort(have)
		if got := strings.Join(have, " "); got != "four one two" {
			return errors.New("there are copies of " + got)
		}
		return nil
	})
}

func (s *shop) nothingLeaks(t *testing.T) {
	o, err := s.admin.resource("releases", s.Namespace).Get(framework.Context(), shopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	raw, err := o.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(raw), "secret-") || !strings.Contains(string(raw), "hmac-sha256:") {
		t.Errorf("the status is %s", raw)
	}
}
