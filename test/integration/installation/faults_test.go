// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestWebhookDown checks that without the webhook nobody can vote or change a Release, but a
// rollback still works.
func TestWebhookDown(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitDigest(t)
	s.WithoutProcesses(t, s.Operator, s.Webhook)

	framework.ExpectDenied(t, "a vote", s.TryApprove(t, "alice", digest), "failed calling webhook")
	framework.ExpectDenied(t, "a changed spec", s.TryApply(t, "dev", s.ManifestInGit(t, "v2")), "failed calling webhook")
	mustWrite(t, s, "scale", "dev", "scale", harness.Set("spec.replicas", int64(2)))
	operator := s.AsAccount(t, framework.SystemNamespace, framework.OperatorName)
	s.AddActor(t, "operator", operator)
	mustWrite(t, s, "the operator's status", "operator", "status", harness.Set("status.waitingFor", "the webhook"))
	if err := write(t, s, "dev", "status", harness.Set("status.waitingFor", "nobody")); err == nil {
		t.Error("dev changed the status")
	}
}

// TestWebhookComesBack checks that votes work again after the outage.
func TestWebhookComesBack(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.StopProcesses(t, s.Operator, s.Webhook)
	harness.StartProcesses(t, s.Operator, s.Webhook)
	s.Promote(t, "v1")
}

// write changes the Release or one of its subresources, without a dry run.
func write(t *testing.T, s *harness.Shop, who, subresource string, change func(*unstructured.Unstructured)) error {
	t.Helper()
	client := s.People[who].Resource("releases", s.Namespace)
	o, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{}, subresource)
	if err != nil {
		t.Fatal(err)
	}
	change(o)
	patch, err := o.MarshalJSON()
	framework.Must(t, err)
	_, err = client.Patch(framework.Context(), harness.ShopName, types.MergePatchType, patch, metav1.PatchOptions{}, subresource)
	return err
}

func mustWrite(t *testing.T, s *harness.Shop, what, who, subresource string, change func(*unstructured.Unstructured)) {
	t.Helper()
	if err := write(t, s, who, subresource, change); err != nil {
		t.Errorf("%s, by %s: %v; want it admitted", what, who, err)
	}
}

// TestWithoutWebhook checks that the API server itself refuses changes and votes without receipts.
func TestWithoutWebhook(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	s.WithoutWebhook(t)
	framework.ExpectDenied(t, "bob's vote", s.TryAnnotate(t, "bob", v1alpha2.VotePrefix+"bob", v1alpha2.RejectPrefix+digest),
		"The webhook countersign did not sign the vote of ")
	framework.ExpectDenied(t, "a vote", s.TryApprove(t, "alice", digest), "The webhook countersign did not sign the vote of ")
	framework.ExpectDenied(t, "a changed spec", s.TryApply(t, "dana", s.ManifestInGit(t, "v2")), "The webhook countersign did not record ")
	framework.ExpectDenied(t, "a changed spec with a list of authors", s.TryApply(t, "dana", s.ManifestInGit(t, "v2", harness.Stamp(harness.Email("dev")))),
		"The webhook countersign did not record ")
	t.Run("a forged receipt passes the policy, but does not count", func(t *testing.T) {
		err := s.TryPatch(t, "alice", harness.Annotations(harness.Cast("alice", harness.Email("alice"), digest)))
		if err != nil {
			t.Fatalf("%v: the test needs an admitted request", err)
		}
		s.AwaitIgnored(t, "alice")
	})
}

// TestForgedAuthorsBlockPromotion checks that a revision with a forged list of authors is not promoted.
// Otherwise, its real author could approve it.
func TestForgedAuthorsBlockPromotion(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	before := s.AwaitTested(t)
	t.Run("without the webhook", func(t *testing.T) {
		s.WithoutWebhook(t)
		if err := s.TryApply(t, "dana", s.ManifestInGit(t, "v2", harness.Stamp(harness.Email("dana"), harness.Email("dev")))); err != nil {
			t.Fatalf("%v: the test needs an admitted request", err)
		}
	})
	digest := s.AwaitTested(t)
	if digest == before {
		t.Fatal("the spec did not change")
	}
	for _, who := range []string{"alice", "bob"} {
		framework.ExpectDenied(t, "a vote of "+who, s.TryApprove(t, who, digest), "it is unknown who changed this release")
	}
	neverSwitches(t, s)
	if got := s.Release(t); got.Status.Active != nil {
		t.Errorf("it was promoted: %s", framework.Describe(got))
	}
}

// neverSwitches waits longer than a switch takes, and checks that nothing is promoted.
func neverSwitches(t *testing.T, s *harness.Shop) {
	t.Helper()
	framework.Consistently(t, time.Second, "nothing is promoted", func() error {
		if got := s.Selector(t); got == "blue" || got == "green" {
			return fmt.Errorf("Service shop selects %s: %s", got, framework.Describe(s.Release(t)))
		}
		return nil
	})
}

// TestForgedVotesDoNotCountWithoutAdmission checks that forged votes do not count, even without policies and
// webhook.
func TestForgedVotesDoNotCountWithoutAdmission(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	s.WithoutPolicies(t)
	t.Run("with the webhook, votes still need receipts", func(t *testing.T) {
		framework.ExpectDenied(t, "the author approves", s.TryApprove(t, "dev", digest), "cannot approve it")
		framework.ExpectDenied(t, "a client certificate", s.TryApprove(t, "admin", digest), "signed in personally")
		s.Approve(t, "alice", digest)
		framework.ExpectDenied(t, "mallory in alice's slot", s.TryAnnotate(t, "mallory", v1alpha2.VotePrefix+"alice", "reject:"+digest),
			"belongs to "+harness.Email("alice"))
	})
	s.WithoutWebhook(t)
	receiptOfAlice := s.Release(t).Annotations[v1alpha2.ReceiptPrefix+"alice"]
	for what, change := range map[string]func(*unstructured.Unstructured){
		"a forged receipt":              harness.Cast("bob", harness.Email("bob"), digest),
		"no receipt":                    harness.Vote("bare", digest),
		"alice's receipt in a new slot": harness.All(harness.Vote("copy", digest), harness.Annotate(v1alpha2.ReceiptPrefix+"copy", receiptOfAlice)),
		"alice's receipt for bob": harness.All(harness.Vote("forged", digest), harness.Annotate(v1alpha2.ReceiptPrefix+"forged",
			strings.Replace(receiptOfAlice, harness.Email("alice"), harness.Email("bob"), 1))),
	} {
		if err := s.TryPatch(t, "mallory", harness.Annotations(change)); err != nil {
			t.Errorf("%s: %v; want it admitted without the policies", what, err)
		}
	}
	for _, suffix := range []string{"bob", "bare", "copy", "forged"} {
		s.AwaitIgnored(t, suffix)
	}
	neverSwitches(t, s)
	if got := s.Release(t).Status.Approvals; got != "1/2" {
		t.Errorf("the approvals are %s, want only alice's: %s", got, framework.Describe(s.Release(t)))
	}
}
