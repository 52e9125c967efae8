// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/signingkey"
	receipts "github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/test/framework"
)

// TestIncompleteGateStopsPromotions checks that promotions stop when a part of the approval gate is missing, even at
// the moment of a promotion. They continue when it is restored.
func TestIncompleteGateStopsPromotions(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.AwaitTested(t)
	s.pause(t, true)
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	for _, row := range []struct {
		name   string
		says   string
		tamper func(*testing.T)
	}{
		{"sec/53 a binding is deleted", "votes-are-personal", func(t *testing.T) {
			s.withoutObject(t, "validatingadmissionpolicybindings", "votes-are-personal.countersign.dev")
		}},
		{"sec/53 a policy is deleted", "pods-run-as-approved", func(t *testing.T) {
			s.withoutObject(t, "validatingadmissionpolicies", "pods-run-as-approved.countersign.dev")
		}},
		{"sec/53 a binding warns only", "validationActions", func(t *testing.T) {
			s.tampered(t, "validatingadmissionpolicybindings", "", "votes-are-personal.countersign.dev", set("spec.validationActions", []any{"Warn", "Audit"}))
		}},
		{"sec/53 a policy ignores errors", "failurePolicy", func(t *testing.T) {
			s.tampered(t, "validatingadmissionpolicies", "", "workloads-run-as-approved.countersign.dev", set("spec.failurePolicy", "Ignore"))
		}},
		{"sec/53 a policy never matches", "matchConditions", func(t *testing.T) {
			never := map[string]any{"name": "never", "expression": "false"}
			s.tampered(t, "validatingadmissionpolicies", "", "only-releases-route-traffic.countersign.dev", set("spec.matchConditions", []any{never}))
		}},
		{"sec/53 the webhook may fail", "MutatingWebhookConfiguration", func(t *testing.T) {
			s.tampered(t, "mutatingwebhookconfigurations", "", webhookName, func(o *unstructured.Unstructured) {
				webhooks, _, _ := unstructured.NestedSlice(o.Object, "webhooks")
				webhooks[0].(map[string]any)["failurePolicy"] = "Ignore"
				set("webhooks", webhooks)(o)
			})
		}},
		{"sec/53 the webhook is not called", "MutatingWebhookConfiguration", func(t *testing.T) { s.withoutWebhook(t) }},
	} {
		t.Run(row.name, func(t *testing.T) { s.stopsPromotion(t, row.says, row.tamper) })
		s.awaitApproved(t, v1alpha2.ReasonQuorumMet)
	}
	s.pause(t, false)
	s.AwaitActive(t, digest)
}

// TestOtherRulesKeepTheGateOpen adds rules of the cluster that refuse everything in the namespace of the self-test.
func TestOtherRulesKeepTheGateOpen(t *testing.T) {
	exclusivePool.join(t)
	const everything = `
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ` + v1alpha2.ProbeNamespace + `}}
    %s: [{apiGroups: ["", apps, batch, discovery.k8s.io, countersign.dev], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: ["*/*"], scope: Namespaced}]`
	const head = "apiVersion: admissionregistration.k8s.io/v1\nmetadata: {name: allowed-registries}\nkind: "
	for name, manifests := range map[string][]string{
		"a validating policy": {
			head + "ValidatingAdmissionPolicy\nspec:\n  validations: [{expression: 'false'}]\n  matchConstraints:" + fmt.Sprintf(everything, "resourceRules"),
			head + "ValidatingAdmissionPolicyBinding\nspec: {policyName: allowed-registries, validationActions: [Deny]}",
		},
		"a mutating webhook": {
			head + "MutatingWebhookConfiguration\nwebhooks:\n  - name: images.example.com\n    admissionReviewVersions: [v1]\n    sideEffects: None\n" +
				"    clientConfig: {url: 'https://127.0.0.1:1'}" + fmt.Sprintf(everything, "rules"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openShop(t)
			digest := s.approveWhilePaused(t)
			for _, manifest := range manifests {
				rule := object(t, manifest)
				s.install(t, rule)
				t.Cleanup(func() { s.delete(t, rule) })
			}
			s.awaitPolicies(t)
			// Only a new self-test clears this fault, so one has passed under the rule before the promotion.
			t.Run("sec/53 a missing policy is still found", func(t *testing.T) {
				s.stopsPromotion(t, "pods-run-as-approved", func(t *testing.T) {
					s.withoutObject(t, "validatingadmissionpolicies", "pods-run-as-approved.countersign.dev")
				})
			})
			s.pause(t, false)
			s.AwaitActive(t, digest)
		})
	}
}

// stopsPromotion changes a part of the gate and resumes the approved candidate at the same time. The
// candidate must not be promoted.
func (s *shop) stopsPromotion(t *testing.T, says string, tamper func(*testing.T)) {
	s.awaitApproved(t, v1alpha2.ReasonQuorumMet)
	tamper(t)
	start := time.Now()
	s.pause(t, false)
	s.awaitApproved(t, v1alpha2.ReasonGateBroken, says)
	t.Logf("reported after %s", time.Since(start).Round(time.Millisecond))
	s.neverSwitches(t)
	s.pause(t, true) // before the gate is restored
}

// pause sets spec.paused, which does not affect votes. It returns when people can vote on the
// candidate, unless it can be promoted.
func (s *shop) pause(t *testing.T, paused bool) {
	t.Helper()
	if err := s.TryPatch(t, "dev", map[string]any{"spec": map[string]any{"paused": paused}}); err != nil {
		t.Fatalf("pause %t: %v", paused, err)
	}
	if paused {
		s.AwaitDigest(t)
	}
}

// approveWhilePaused applies a first version and gives all approvals while the Release is paused.
func (s *shop) approveWhilePaused(t *testing.T) (digest string) {
	t.Helper()
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest = s.AwaitTested(t)
	s.pause(t, true)
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.awaitApproved(t, v1alpha2.ReasonQuorumMet)
	return digest
}

func (s *shop) awaitApproved(t *testing.T, reason string, says ...string) {
	t.Helper()
	s.Await(t, "Approved says "+reason, func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved)
		return c != nil && c.Reason == reason && c.ObservedGeneration == r.Generation && !slices.ContainsFunc(says, func(part string) bool {
			return !strings.Contains(c.Message, part)
		})
	})
}

// withoutObject deletes an object until the test ends.
func (plane *controlPlane) withoutObject(t *testing.T, resource, name string) {
	t.Helper()
	plane.requireExclusive(t)
	client := plane.admin.resource(resource, "")
	stored, err := client.Get(framework.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	plane.delete(t, stored)
	t.Cleanup(func() { plane.install(t, applied(stored)) })
}

// tampered changes an object until the test ends.
func (plane *controlPlane) tampered(t *testing.T, resource, namespace, name string, change func(*unstructured.Unstructured)) {
	t.Helper()
	client := plane.admin.resource(resource, namespace)
	write := func(change func(*unstructured.Unstructured)) {
		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { // a controller can write the status in between
			o, err := client.Get(framework.Context(), name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			change(o)
			_, err = client.Update(framework.Context(), o, metav1.UpdateOptions{})
			return err
		})
		if err != nil {
			t.Fatalf("write %s %s: %v", resource, name, err)
		}
	}
	var before *unstructured.Unstructured
	write(func(o *unstructured.Unstructured) {
		before = o.DeepCopy()
		change(o)
	})
	t.Cleanup(func() {
		write(func(o *unstructured.Unstructured) {
			version := o.GetResourceVersion()
			before.DeepCopyInto(o)
			o.SetResourceVersion(version)
		})
	})
}

// TestOutages checks that promotions also stop when a part of the gate fails by accident.
func TestOutages(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	digest := s.approveWhilePaused(t)
	t.Run("sec/62 the webhook is down", func(t *testing.T) {
		s.stopProcesses(t, s.Webhook)
		s.awaitApproved(t, v1alpha2.ReasonGateNotVerified, "the webhook does not respond")
		startProcesses(t, s.Webhook)
		s.awaitApproved(t, v1alpha2.ReasonQuorumMet)
	})
	t.Run("sec/62 the signing key is deleted", func(t *testing.T) {
		before := s.currentKey(t)
		for _, suffix := range []string{"a", "b"} {
			err := s.admin.resource("secrets", framework.SystemNamespace).Delete(framework.Context(), signingkey.SecretPrefix+suffix,
				metav1.DeleteOptions{})
			if err != nil && !apierrors.IsNotFound(err) {
				t.Fatal(err)
			}
		}
		s.awaitOtherKey(t, before)
		s.awaitApproved(t, v1alpha2.ReasonQuorumMet)
	})
	s.pause(t, false)
	s.AwaitActive(t, digest)
}

// TestSlowIsNotBroken checks that promotions continue if the API server does not answer the
// self-test for some seconds.
func TestSlowIsNotBroken(t *testing.T) {
	exclusivePool.join(t)
	s := openShop(t)
	digest := s.approveWhilePaused(t)
	t.Run("sec/80 the API server does not respond for some seconds", func(t *testing.T) {
		began := time.Now()
		for range 2 {
			s.awaitRenewal(t)
			s.triggerSelfTest(t)
			s.suspendAPIServer(t, 5*time.Second)
		}
		s.pause(t, false)
		s.AwaitActive(t, digest)
		list, err := s.admin.resource("events", v1alpha2.ProbeNamespace).List(framework.Context(),
			metav1.ListOptions{FieldSelector: "reason=GateBroken"})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range list.Items {
			if at := e.GetCreationTimestamp(); at.After(began) {
				note, _, _ := unstructured.NestedString(e.Object, "message")
				t.Errorf("promotions stopped: %s", note)
			}
		}
	})
}

// awaitRenewal waits until the leader has renewed its Lease. Two pauses without a renewal between them would end the leader.
func (s *shop) awaitRenewal(t *testing.T) {
	t.Helper()
	since := time.Now()
	framework.Eventually(t, "the leader renews its Lease", func() error {
		lease, err := s.admin.resource("leases", framework.SystemNamespace).Get(framework.Context(), framework.OperatorName, metav1.GetOptions{})
		if err != nil {
			return err
		}
		text, _, _ := unstructured.NestedString(lease.Object, "spec", "renewTime")
		if renewed, err := time.Parse(time.RFC3339Nano, text); err != nil || renewed.Before(since) {
			return errors.New("the last renewal was at " + text)
		}
		return nil
	})
}

// triggerSelfTest changes a policy, so that the operator starts a new self-test.
func (s *shop) triggerSelfTest(t *testing.T) {
	t.Helper()
	patch := fmt.Sprintf(`{"metadata":{"annotations":{"touched":"%d"}}}`, time.Now().UnixNano())
	_, err := s.admin.resource("validatingadmissionpolicybindings", "").
		Patch(framework.Context(), "votes-are-personal.countersign.dev", types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(150 * time.Millisecond) // until it has started
}

// suspendAPIServer suspends the API server for some time.
func (plane *controlPlane) suspendAPIServer(t *testing.T, d time.Duration) {
	t.Helper()
	plane.requireExclusive(t)
	pid := plane.cluster.Plane.Pid("kube-apiserver")
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	time.Sleep(d)
	if err := syscall.Kill(pid, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
}

// TestRollbackWithoutGate checks that a rollback works without the policies, the webhook and the
// keys.
func TestRollbackWithoutGate(t *testing.T) {
	exclusivePool.join(t)
	t.Run("sec/62 without policies and webhook", func(t *testing.T) {
		s := openShop(t)
		s.Promote(t, "v1")
		s.AwaitStable(t)
		second := s.Promote(t, "v2", framework.WithObservation(300))
		s.withoutPolicies(t)
		s.withoutWebhook(t)
		s.stopProcesses(t, s.Webhook)
		t.Cleanup(func() { framework.Must(t, s.Webhook.Start()) })
		if err := deleteForGood(t, s.admin.resource("configmaps", framework.SystemNamespace), receipts.KeysConfigMap); err != nil {
			t.Fatal(err)
		}
		s.loseReadiness(t, "green")
		rel := s.Await(t, "it has rolled back", func(r *v1alpha2.Release) bool {
			return r.Status.Epoch == second.Status.Epoch+1 && r.Status.Switch.SettleTime != nil
		})
		if got := s.selector(t); got != "blue" || rel.Status.Switch.Reason != v1alpha2.SwitchRollback {
			t.Errorf("Service shop selects %q: %s", got, framework.Describe(rel))
		}
	})
}

// TestProbeChangesNothing checks that the account of the self-test can only send dry-run requests.
func TestProbeChangesNothing(t *testing.T) {
	plane := sharedPool.join(t)
	probe := plane.asAccount(t, v1alpha2.ProbeNamespace, v1alpha2.ProbeAccount)
	slice := object(t, "apiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\naddressType: IPv4\nmetadata: {name: mine, namespace: "+v1alpha2.ProbeNamespace+"}")
	_, err := probe.of(slice).Create(framework.Context(), slice, metav1.CreateOptions{})
	framework.ExpectDenied(t, "the self-test's account creates an EndpointSlice", err, "only-the-operator-writes.countersign.dev")
	if _, err := probe.of(slice).Create(framework.Context(), slice, metav1.CreateOptions{DryRun: dryRun}); err != nil {
		t.Errorf("a dry run: %v; RBAC refuses it, so this test proves nothing about the policy", err)
	}
}
