// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/signingkey"
	receipts "github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestIncompleteGateStopsPromotions checks that promotions stop when a part of the approval gate is missing, even at
// the moment of a promotion. They continue when it is restored.
func TestIncompleteGateStopsPromotions(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	s.Pause(t, true)
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	for _, row := range []struct {
		name   string
		says   string
		tamper func(*testing.T)
	}{
		{"sec/53 a binding is deleted", "votes-are-personal", func(t *testing.T) {
			s.WithoutObject(t, "validatingadmissionpolicybindings", "votes-are-personal.countersign.dev")
		}},
		{"sec/53 a policy is deleted", "pods-run-as-approved", func(t *testing.T) {
			s.WithoutObject(t, "validatingadmissionpolicies", "pods-run-as-approved.countersign.dev")
		}},
		{"sec/53 a binding warns only", "validationActions", func(t *testing.T) {
			s.Tampered(t, "validatingadmissionpolicybindings", "", "votes-are-personal.countersign.dev", harness.Set("spec.validationActions", []any{"Warn", "Audit"}))
		}},
		{"sec/53 a policy ignores errors", "failurePolicy", func(t *testing.T) {
			s.Tampered(t, "validatingadmissionpolicies", "", "workloads-run-as-approved.countersign.dev", harness.Set("spec.failurePolicy", "Ignore"))
		}},
		{"sec/53 a policy never matches", "matchConditions", func(t *testing.T) {
			never := map[string]any{"name": "never", "expression": "false"}
			s.Tampered(t, "validatingadmissionpolicies", "", "only-releases-route-traffic.countersign.dev", harness.Set("spec.matchConditions", []any{never}))
		}},
		{"sec/53 the webhook may fail", "MutatingWebhookConfiguration", func(t *testing.T) {
			s.Tampered(t, "mutatingwebhookconfigurations", "", harness.WebhookName, func(o *unstructured.Unstructured) {
				webhooks, _, _ := unstructured.NestedSlice(o.Object, "webhooks")
				webhooks[0].(map[string]any)["failurePolicy"] = "Ignore"
				harness.Set("webhooks", webhooks)(o)
			})
		}},
		{"sec/53 the webhook is not called", "MutatingWebhookConfiguration", func(t *testing.T) { s.WithoutWebhook(t) }},
	} {
		t.Run(row.name, func(t *testing.T) { stopsPromotion(t, s, row.says, row.tamper) })
		s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	}
	s.Pause(t, false)
	s.AwaitActive(t, digest)
}

// TestOtherRulesKeepTheGateOpen adds rules of the cluster that refuse everything in the namespace of the self-test.
func TestOtherRulesKeepTheGateOpen(t *testing.T) {
	harness.ExclusivePool.Join(t)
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
			s := harness.OpenShop(t)
			digest := approveWhilePaused(t, s)
			for _, manifest := range manifests {
				rule := harness.Object(t, manifest)
				s.InstallObjects(t, rule)
				t.Cleanup(func() { s.Delete(t, rule) })
			}
			s.AwaitPolicies(t)
			// Only a new self-test clears this fault, so one has passed under the rule before the promotion.
			t.Run("sec/53 a missing policy is still found", func(t *testing.T) {
				stopsPromotion(t, s, "pods-run-as-approved", func(t *testing.T) {
					s.WithoutObject(t, "validatingadmissionpolicies", "pods-run-as-approved.countersign.dev")
				})
			})
			s.Pause(t, false)
			s.AwaitActive(t, digest)
		})
	}
}

// stopsPromotion changes a part of the gate and resumes the approved candidate at the same time. The
// candidate must not be promoted.
func stopsPromotion(t *testing.T, s *harness.Shop, says string, tamper func(*testing.T)) {
	s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	tamper(t)
	start := time.Now()
	s.Pause(t, false)
	s.AwaitApproved(t, v1alpha2.ReasonGateBroken, says)
	t.Logf("reported after %s", time.Since(start).Round(time.Millisecond))
	neverSwitches(t, s)
	s.Pause(t, true) // before the gate is restored
}

// approveWhilePaused applies a first version and gives all approvals while the Release is paused.
func approveWhilePaused(t *testing.T, s *harness.Shop) (digest string) {
	t.Helper()
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest = s.AwaitTested(t)
	s.Pause(t, true)
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	return digest
}

// TestOutages checks that promotions also stop when a part of the gate fails by accident.
func TestOutages(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	digest := approveWhilePaused(t, s)
	t.Run("sec/62 the webhook is down", func(t *testing.T) {
		s.StopProcesses(t, s.Webhook)
		s.AwaitApproved(t, v1alpha2.ReasonGateNotVerified, "the webhook does not respond")
		harness.StartProcesses(t, s.Webhook)
		s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	})
	t.Run("sec/62 the signing key is deleted", func(t *testing.T) {
		before := currentKey(t, s.ControlPlane)
		for _, suffix := range []string{"a", "b"} {
			err := s.Admin.Resource("secrets", framework.SystemNamespace).Delete(framework.Context(), signingkey.SecretPrefix+suffix,
				metav1.DeleteOptions{})
			if err != nil && !apierrors.IsNotFound(err) {
				t.Fatal(err)
			}
		}
		awaitOtherKey(t, s.ControlPlane, before)
		s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	})
	s.Pause(t, false)
	s.AwaitActive(t, digest)
}

// TestSlowIsNotBroken checks that promotions continue if the API server does not answer the
// self-test for some seconds.
func TestSlowIsNotBroken(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	digest := approveWhilePaused(t, s)
	t.Run("sec/80 the API server does not respond for some seconds", func(t *testing.T) {
		began := time.Now()
		for range 2 {
			awaitRenewal(t, s)
			triggerSelfTest(t, s)
			suspendAPIServer(t, s.ControlPlane, 5*time.Second)
		}
		s.Pause(t, false)
		s.AwaitActive(t, digest)
		list, err := s.Admin.Resource("events", v1alpha2.ProbeNamespace).List(framework.Context(),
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
func awaitRenewal(t *testing.T, s *harness.Shop) {
	t.Helper()
	since := time.Now()
	framework.Eventually(t, "the leader renews its Lease", func() error {
		lease, err := s.Admin.Resource("leases", framework.SystemNamespace).Get(framework.Context(), framework.OperatorName, metav1.GetOptions{})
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
func triggerSelfTest(t *testing.T, s *harness.Shop) {
	t.Helper()
	patch := fmt.Sprintf(`{"metadata":{"annotations":{"touched":"%d"}}}`, time.Now().UnixNano())
	_, err := s.Admin.Resource("validatingadmissionpolicybindings", "").
		Patch(framework.Context(), "votes-are-personal.countersign.dev", types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(150 * time.Millisecond) // until it has started
}

// suspendAPIServer suspends the API server for some time.
func suspendAPIServer(t *testing.T, plane *harness.ControlPlane, d time.Duration) {
	t.Helper()
	plane.RequireExclusive(t)
	pid := plane.Server.Plane.Pid("kube-apiserver")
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
	harness.ExclusivePool.Join(t)
	t.Run("sec/62 without policies and webhook", func(t *testing.T) {
		s := harness.OpenShop(t)
		s.Promote(t, "v1")
		s.AwaitStable(t)
		second := s.Promote(t, "v2", framework.WithObservation(300))
		s.WithoutPolicies(t)
		s.WithoutWebhook(t)
		s.StopProcesses(t, s.Webhook)
		t.Cleanup(func() { framework.Must(t, s.Webhook.Start()) })
		if err := harness.DeleteForGood(t, s.Admin.Resource("configmaps", framework.SystemNamespace), receipts.KeysConfigMap); err != nil {
			t.Fatal(err)
		}
		s.LoseReadiness(t, "green")
		rel := s.Await(t, "it has rolled back", func(r *v1alpha2.Release) bool {
			return r.Status.Epoch == second.Status.Epoch+1 && r.Status.Switch.SettleTime != nil
		})
		if got := s.Selector(t); got != "blue" || rel.Status.Switch.Reason != v1alpha2.SwitchRollback {
			t.Errorf("Service shop selects %q: %s", got, framework.Describe(rel))
		}
	})
}

// TestProbeChangesNothing checks that the account of the self-test can only send dry-run requests.
func TestProbeChangesNothing(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	probe := plane.AsAccount(t, v1alpha2.ProbeNamespace, v1alpha2.ProbeAccount)
	slice := harness.Object(t, "apiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\naddressType: IPv4\nmetadata: {name: mine, namespace: "+v1alpha2.ProbeNamespace+"}")
	_, err := probe.Of(slice).Create(framework.Context(), slice, metav1.CreateOptions{})
	framework.ExpectDenied(t, "the self-test's account creates an EndpointSlice", err, "only-the-operator-writes.countersign.dev")
	if _, err := probe.Of(slice).Create(framework.Context(), slice, metav1.CreateOptions{DryRun: harness.DryRun}); err != nil {
		t.Errorf("a dry run: %v; RBAC refuses it, so this test proves nothing about the policy", err)
	}
}
