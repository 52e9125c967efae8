// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// TestWebhookDown checks that without the webhook nobody can vote or change a Release, but a
// rollback still works.
func TestWebhookDown(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.AwaitDigest(t)
	s.withoutProcesses(t, s.Operator, s.Webhook)

	framework.ExpectDenied(t, "a vote", s.TryApprove(t, "alice", digest), "failed calling webhook")
	framework.ExpectDenied(t, "a changed spec", s.TryApply(t, "dev", s.manifest(t, "v2")), "failed calling webhook")
	s.mustWrite(t, "scale", "dev", "scale", set("spec.replicas", int64(2)))
	operator := s.asAccount(t, framework.SystemNamespace, framework.OperatorName)
	s.addUser(t, "operator", operator)
	s.mustWrite(t, "the operator's status", "operator", "status", set("status.waitingFor", "the webhook"))
	if err := s.write(t, "dev", "status", set("status.waitingFor", "nobody")); err == nil {
		t.Error("dev changed the status")
	}
}

// TestWebhookComesBack checks that votes work again after the outage.
func TestWebhookComesBack(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	s.stopProcesses(t, s.Operator, s.Webhook)
	startProcesses(t, s.Operator, s.Webhook)
	s.Promote(t, "v1")
}

// write changes the Release or one of its subresources, without a dry run.
func (s *shop) write(t *testing.T, who, subresource string, change func(*unstructured.Unstructured)) error {
	t.Helper()
	client := s.people[who].resource("releases", s.Namespace)
	o, err := s.admin.resource("releases", s.Namespace).Get(framework.Context(), shopName, metav1.GetOptions{}, subresource)
	if err != nil {
		t.Fatal(err)
	}
	change(o)
	patch, err := o.MarshalJSON()
	framework.Must(t, err)
	_, err = client.Patch(framework.Context(), shopName, types.MergePatchType, patch, metav1.PatchOptions{}, subresource)
	return err
}

func (s *shop) mustWrite(t *testing.T, what, who, subresource string, change func(*unstructured.Unstructured)) {
	t.Helper()
	if err := s.write(t, who, subresource, change); err != nil {
		t.Errorf("%s, by %s: %v; want it admitted", what, who, err)
	}
}

// TestWithoutWebhook checks that the API server itself refuses changes and votes without receipts.
func TestWithoutWebhook(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.AwaitTested(t)
	s.withoutWebhook(t)
	framework.ExpectDenied(t, "bob's vote", s.TryAnnotate(t, "bob", v1alpha2.VotePrefix+"bob", v1alpha2.RejectPrefix+digest),
		"The webhook countersign did not sign the vote of ")
	framework.ExpectDenied(t, "a vote", s.TryApprove(t, "alice", digest), "The webhook countersign did not sign the vote of ")
	framework.ExpectDenied(t, "a changed spec", s.TryApply(t, "dana", s.manifest(t, "v2")), "The webhook countersign did not record ")
	framework.ExpectDenied(t, "a changed spec with a list of authors", s.TryApply(t, "dana", s.manifest(t, "v2", stamp(email("dev")))),
		"The webhook countersign did not record ")
	t.Run("a forged receipt passes the policy, but does not count", func(t *testing.T) {
		err := s.TryPatch(t, "alice", annotations(cast("alice", email("alice"), digest)))
		if err != nil {
			t.Fatalf("%v: the test needs an admitted request", err)
		}
		s.awaitIgnored(t, "alice")
	})
}

// TestForgedAuthorsBlockPromotion checks that a revision with a forged list of authors is not promoted.
// Otherwise, its real author could approve it.
func TestForgedAuthorsBlockPromotion(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	s.Apply(t, "dev", s.manifest(t, "v1"))
	before := s.AwaitTested(t)
	t.Run("without the webhook", func(t *testing.T) {
		s.withoutWebhook(t)
		if err := s.TryApply(t, "dana", s.manifest(t, "v2", stamp(email("dana"), email("dev")))); err != nil {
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
	s.neverSwitches(t)
	if got := s.Release(t); got.Status.Active != nil {
		t.Errorf("it was promoted: %s", framework.Describe(got))
	}
}

// annotations returns the annotations that a change adds to an empty object.
func annotations(change func(*unstructured.Unstructured)) map[string]any {
	o := &unstructured.Unstructured{Object: map[string]any{}}
	change(o)
	return o.Object
}

// awaitIgnored waits until the status explains a vote, and checks that the vote does not count.
func (s *shop) awaitIgnored(t *testing.T, suffix string) {
	t.Helper()
	rel := s.Await(t, "the vote in slot "+suffix+" is explained", func(r *v1alpha2.Release) bool {
		for _, v := range r.Status.Votes {
			if v.Key == suffix {
				return true
			}
		}
		return false
	})
	for _, v := range rel.Status.Votes {
		if v.Key == suffix && (v.Counted || v.Message == "") {
			t.Errorf("%s; want the vote in slot %s not to count", framework.Describe(rel), suffix)
		}
	}
}

// neverSwitches waits longer than a switch takes, and checks that nothing is promoted.
func (s *shop) neverSwitches(t *testing.T) {
	t.Helper()
	framework.Consistently(t, time.Second, "nothing is promoted", func() error {
		if got := s.selector(t); got == "blue" || got == "green" {
			return fmt.Errorf("Service shop selects %s: %s", got, framework.Describe(s.Release(t)))
		}
		return nil
	})
}

// TestForgedVotesDoNotCountWithoutAdmission checks that forged votes do not count, even without policies and
// webhook.
func TestForgedVotesDoNotCountWithoutAdmission(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.AwaitTested(t)
	s.withoutPolicies(t)
	t.Run("with the webhook, votes still need receipts", func(t *testing.T) {
		framework.ExpectDenied(t, "the author approves", s.TryApprove(t, "dev", digest), "cannot approve it")
		framework.ExpectDenied(t, "a client certificate", s.TryApprove(t, "admin", digest), "signed in personally")
		s.Approve(t, "alice", digest)
		framework.ExpectDenied(t, "mallory in alice's slot", s.TryAnnotate(t, "mallory", v1alpha2.VotePrefix+"alice", "reject:"+digest),
			"belongs to "+email("alice"))
	})
	s.withoutWebhook(t)
	receiptOfAlice := s.Release(t).Annotations[v1alpha2.ReceiptPrefix+"alice"]
	for what, change := range map[string]func(*unstructured.Unstructured){
		"a forged receipt":              cast("bob", email("bob"), digest),
		"no receipt":                    vote("bare", digest),
		"alice's receipt in a new slot": all(vote("copy", digest), annotate(v1alpha2.ReceiptPrefix+"copy", receiptOfAlice)),
		"alice's receipt for bob": all(vote("forged", digest), annotate(v1alpha2.ReceiptPrefix+"forged",
			strings.Replace(receiptOfAlice, email("alice"), email("bob"), 1))),
	} {
		if err := s.TryPatch(t, "mallory", annotations(change)); err != nil {
			t.Errorf("%s: %v; want it admitted without the policies", what, err)
		}
	}
	for _, suffix := range []string{"bob", "bare", "copy", "forged"} {
		s.awaitIgnored(t, suffix)
	}
	s.neverSwitches(t)
	if got := s.Release(t).Status.Approvals; got != "1/2" {
		t.Errorf("the approvals are %s, want only alice's: %s", got, framework.Describe(s.Release(t)))
	}
}
