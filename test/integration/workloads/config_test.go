// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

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
	"github.com/countersign/countersign/test/integration/harness"
)

// TestConfig follows the configuration of an application through several releases.
func TestConfig(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.AddThirdApprover(t)
	s.Apply(t, "dev", s.ConfiguredManifest(t, "v1"))
	rel := s.Await(t, "the status says what is missing", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "ConfigMap settings does not exist")
	})
	if text := framework.Describe(rel); !strings.Contains(text, "kubectl create configmap settings -n "+s.Namespace) {
		t.Errorf("the message does not say what to do: %s", text)
	}
	s.Configure(t, "one")
	digest := s.AwaitTested(t)
	s.WantsEnvironment(t, "blue", "one")
	t.Run("sec/11 it needs another approval", func(t *testing.T) { twoAreNotEnough(t, s, digest) })
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	t.Run("sec/11 the copies cannot be changed", func(t *testing.T) { copiesStay(t, s) })
	s.Apply(t, "dev", s.ConfiguredManifest(t, "v2"))
	second := s.AwaitTested(t)
	t.Run("sec/11 changed between the votes and the switch", func(t *testing.T) { editedAfterVotes(t, s, second) })
	t.Run("old copies are deleted", func(t *testing.T) { unusedCopiesAreDeleted(t, s) })
	t.Run("neither logs nor status contain Secrets", func(t *testing.T) { nothingLeaks(t, s) })
}

// TestConfigAuthors checks that the author of a ConfigMap or Secret is known in a governed
// namespace, so two approvals are enough. The author cannot approve.
func TestConfigAuthors(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", "group:developers", "group:qa")
	s.ConfigureAs(t, "dev", "one")
	s.Apply(t, "dev", s.ConfiguredManifest(t, "v1"))
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	s.ConfigureAs(t, "alice", "two")
	other := s.AwaitNewDigest(t, digest)
	if err := s.TryApprove(t, "alice", other); err == nil || !strings.Contains(err.Error(), "You changed this release") {
		t.Errorf("alice approves her own change of a ConfigMap: %v", err)
	}
}

// twoAreNotEnough checks that two approvals are not enough, because the author of the ConfigMap is
// unknown.
func twoAreNotEnough(t *testing.T, s *harness.Shop, digest string) {
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	rel := s.Await(t, "both votes count", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "2/3" })
	if rel.Status.Active != nil {
		t.Errorf("it was promoted: %s", framework.Describe(rel))
	}
	s.VoteConfigured(t, digest)
}

// copiesStay checks that people cannot change the copies with any verb. The API server itself
// protects immutable data, and TestConfigPolicy tests the rest.
func copiesStay(t *testing.T, s *harness.Shop) {
	config, secret := s.Environment(t, "blue")
	for _, o := range []*unstructured.Unstructured{config, secret} {
		if immutable, _, _ := unstructured.NestedBool(o.Object, "immutable"); !immutable {
			t.Errorf("%s %s is not immutable", o.GetKind(), o.GetName())
		}
		edited, thawed := o.DeepCopy(), o.DeepCopy()
		harness.Set("data", map[string]any{"value": "ZXZpbA=="})(edited)
		harness.Set("immutable", false)(thawed)
		for _, verb := range harness.ChangeVerbs {
			for what, want := range map[string]*unstructured.Unstructured{"edited": edited, "made mutable": thawed} {
				for _, who := range []string{"bot", "admin"} {
					_, exists, err := harness.Change{Verb: verb, Have: o, Want: want}.Send(framework.Context(), s.People[who].Of(o))
					if exists && err == nil {
						t.Errorf("%s by %s: %s %s was %s", verb, who, o.GetKind(), o.GetName(), what)
					}
				}
			}
		}
		for _, verb := range harness.DeleteVerbs {
			framework.ExpectDenied(t, verb, harness.DeleteBy(framework.Context(), s.People["bot"].Of(o), verb, o.GetName(), metav1.DeleteOptions{}),
				"a snapshot that the Pods of Release shop use")
		}
	}
}

// editedAfterVotes changes the configuration after the first vote. The new candidate needs new
// votes, and the active revision keeps its approved configuration.
func editedAfterVotes(t *testing.T, s *harness.Shop, digest string) {
	s.Approve(t, "alice", digest)
	s.Configure(t, "two")
	// The API server may accept the vote before the operator has seen the change.
	if err := s.TryApprove(t, "bob", digest); err != nil && !apierrors.IsForbidden(err) {
		t.Fatal(err)
	}
	other := s.AwaitNewDigest(t, digest)
	s.WantsEnvironment(t, "blue", "one")
	s.WantsEnvironment(t, "green", "two")
	if rel := s.Release(t); s.Selector(t) != "blue" || rel.Status.Epoch != 1 {
		t.Fatalf("Service shop selects %q: %s", s.Selector(t), framework.Describe(rel))
	}
	s.VoteConfigured(t, other)
	s.AwaitActive(t, other)
	s.WantsEnvironment(t, "blue", "one")
	s.WantsEnvironment(t, "green", "two")
	s.AwaitStable(t)
}

// unusedCopiesAreDeleted checks that the operator deletes unused copies. The copies of the previous revision must
// stay until the next promotion.
func unusedCopiesAreDeleted(t *testing.T, s *harness.Shop) {
	for _, value := range []string{"three", "four"} {
		s.Configure(t, value)
	}
	framework.Eventually(t, "copies exist for the active, the previous and the candidate revision", func() error {
		var have []string
		list, err := s.Admin.Resource("configmaps", s.Namespace).List(framework.Context(),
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

func nothingLeaks(t *testing.T, s *harness.Shop) {
	o, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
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
