// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/controllers/webhook"
	receipts "github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestKeyRotation checks that a new key needs no restart. Earlier votes remain valid while the old
// key is trusted. A rotation because of a compromised key invalidates them.
func TestKeyRotation(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	s.Approve(t, "alice", digest)
	rotate(t, s, digest, "now")
	s.Approve(t, "bob", digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	digest = s.AwaitTested(t)
	s.Approve(t, "alice", digest)
	rotate(t, s, digest, signingkey.Compromised)
	s.Await(t, "alice's vote no longer counts", func(r *v1alpha2.Release) bool {
		return len(r.Status.Votes) > 0 && !r.Status.Votes[0].Counted && strings.Contains(r.Status.Votes[0].Message, "no longer trusted")
	})
}

// TestReleasesContinueAfterACompromisedKey has a Release that only lists its Deployments, so no later version changes its own spec.
func TestReleasesContinueAfterACompromisedKey(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenWholeChart(t)
	s.AddThirdApprover(t)
	s.Ship(t, "v1", harness.WebOnly)
	s.DeployChart(t, "v2", harness.WebOnly)
	digest := s.AwaitGate(t).Digest
	rotate(t, s.Shop, digest, signingkey.Compromised)

	s.Await(t, "the author of the waiting change is unknown", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/3" })
	for _, approver := range []string{"alice", "bob", "carol"} {
		s.Approve(t, approver, digest)
	}
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	s.Ship(t, "v3", harness.WebOnly)
}

// TestForeignKey checks that promotions stop if an attacker adds a key to the ConfigMap, until
// somebody requests a new key from the operator.
func TestForeignKey(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	digest := approveWhilePaused(t, s)
	t.Run("sec/53 an attacker adds a trusted key", func(t *testing.T) {
		framework.ExpectDenied(t, "the webhook changes the keys",
			writeKeys(t, s, s.AsAccount(t, framework.SystemNamespace, framework.WebhookName)), "forbidden")
		framework.ExpectDenied(t, "admin changes the keys", writeKeys(t, s, s.Admin), "only-the-operator-writes.countersign.dev")
		t.Run("without the policy", func(t *testing.T) {
			s.WithoutObject(t, "validatingadmissionpolicybindings", "only-the-operator-writes.countersign.dev")
			framework.Eventually(t, "admin writes the keys", func() error { return writeKeys(t, s, s.Admin) })
		})
		s.AwaitApproved(t, v1alpha2.ReasonGateBroken, "does not have the keys that the operator trusts")
		rotate(t, s, digest, signingkey.Compromised)
		// The list of authors was signed with the previous key too.
		s.AwaitApproved(t, v1alpha2.ReasonAuthorsUnknown)
		framework.Must(t, s.Operator.AwaitReady(framework.Context()))
		for _, v := range s.Release(t).Status.Votes {
			if v.Counted || !strings.Contains(v.Message, "no longer trusted") {
				t.Errorf("vote %s counted=%t: %s", v.Key, v.Counted, v.Message)
			}
		}
	})
}

// writeKeys changes the ConfigMap of trusted keys, as an attacker would.
func writeKeys(t *testing.T, s *harness.Shop, by *harness.Actor) error {
	t.Helper()
	patch := `{"data":{"keys.json":"{\"keys\": []}"}}`
	_, err := by.Resource("configmaps", framework.SystemNamespace).Patch(framework.Context(), receipts.KeysConfigMap, types.MergePatchType,
		[]byte(patch), metav1.PatchOptions{})
	return err
}

// rotate requests a new key and waits until the webhook uses it.
func rotate(t *testing.T, s *harness.Shop, digest, how string) {
	t.Helper()
	before := currentKey(t, s.ControlPlane)
	patch := `{"metadata":{"annotations":{"` + signingkey.RotateAnnotation + `":"` + how + `"}}}`
	_, err := s.Admin.Resource("configmaps", framework.SystemNamespace).Patch(framework.Context(), receipts.KeysConfigMap,
		types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
	awaitOtherKey(t, s.ControlPlane, before)
	framework.Eventually(t, "the webhook signs with the new key", func() error {
		if got := dryRunReceipt(t, s, "bob", "reject:"+digest).keyID(t); got != currentKey(t, s.ControlPlane) {
			return errors.New("it signs with " + got)
		}
		return nil
	})
}

func awaitOtherKey(t *testing.T, plane *harness.ControlPlane, before string) {
	t.Helper()
	framework.Eventually(t, "a new key is created", func() error {
		if currentKey(t, plane) == before {
			return errors.New("it is still the old key")
		}
		return nil
	})
}

// currentKey returns the ID of the key that the webhook signs with.
func currentKey(t *testing.T, plane *harness.ControlPlane) string {
	t.Helper()
	o, err := plane.Admin.Resource("configmaps", framework.SystemNamespace).Get(framework.Context(), receipts.KeysConfigMap,
		metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := unstructured.NestedString(o.Object, "data", "keys.json")
	var set receipts.KeySet
	if err := json.Unmarshal([]byte(text), &set); err != nil {
		t.Fatal(err)
	}
	if len(set.Keys) == 0 {
		return ""
	}
	return set.Current().ID
}

// savedReceipt is a receipt in the format of its annotation.
type savedReceipt string

func (h savedReceipt) keyID(t *testing.T) string {
	t.Helper()
	annotation, err := receipts.Parse(string(h))
	if err != nil {
		t.Fatal(err)
	}
	raw, err := base64.RawURLEncoding.DecodeString(annotation.Envelope)
	if err != nil {
		t.Fatal(err)
	}
	var envelope struct{ Signatures []struct{ KeyID string } }
	if err := json.Unmarshal(raw, &envelope); err != nil {
		t.Fatal(err)
	}
	return envelope.Signatures[0].KeyID
}

// dryRunReceipt returns the webhook's receipt for a vote that is only a dry run.
func dryRunReceipt(t *testing.T, s *harness.Shop, who, value string) savedReceipt {
	t.Helper()
	o, err := s.People[who].Resource("releases", s.Namespace).Patch(framework.Context(), harness.ShopName, types.MergePatchType,
		harness.Raw(t, harness.Annotations(harness.Vote(who, value))), metav1.PatchOptions{DryRun: harness.DryRun, FieldManager: "kubectl-annotate"})
	if err != nil {
		t.Fatal(err)
	}
	return savedReceipt(o.GetAnnotations()[v1alpha2.ReceiptPrefix+who])
}

// TestSigningOracle checks that a receipt alone is useless. The webhook signs the requests of all
// clients, but a vote must also pass the API server.
func TestSigningOracle(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	forged := askDirectly(t, s, "alice", digest)
	both := harness.All(harness.Vote("alice", digest), harness.Annotate(v1alpha2.ReceiptPrefix+"alice", forged))
	t.Run("sec/40 with policies and webhook", func(t *testing.T) {
		framework.ExpectDenied(t, "mallory copies alice's signed vote", s.TryPatch(t, "mallory", harness.Annotations(both)),
			harness.Email("mallory"))
	})
	t.Run("sec/40 without the webhook", func(t *testing.T) {
		s.WithoutWebhook(t)
		framework.ExpectDenied(t, "mallory copies alice's signed vote", s.TryPatch(t, "mallory", harness.Annotations(both)),
			"The webhook countersign did not sign the vote of ")
	})
	if got := s.Release(t); len(got.Status.Votes) != 0 {
		t.Errorf("the refused request changed something: %s", framework.Describe(got))
	}
}

// askDirectly sends a forged admission review to the webhook, as any Pod could.
func askDirectly(t *testing.T, s *harness.Shop, as, digest string) string {
	t.Helper()
	was, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	now := was.DeepCopy()
	harness.Vote(as, digest)(now)
	review := admissionv1.AdmissionReview{
		APIVersion: "admission.k8s.io/v1", Kind: "AdmissionReview",
		Request: &admissionv1.AdmissionRequest{
			UID: "made-up", Namespace: s.Namespace, Name: harness.ShopName, Operation: admissionv1.Update,
			UserInfo: authenticationv1.UserInfo{
				Username: harness.Email(as), Groups: []string{"qa"},
				Extra: map[string]authenticationv1.ExtraValue{"authentication.kubernetes.io/credential-id": {"JTI=made-up"}},
			},
		},
	}
	review.Request.Options.Raw = harness.Raw(t, metav1.UpdateOptions{FieldManager: "kubectl-annotate"})
	review.Request.Object.Raw, review.Request.OldObject.Raw = harness.Raw(t, now), harness.Raw(t, was)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} // as an attacker would
	response, err := client.Post(s.Webhook.WebhookURL+webhook.Path, "application/json", bytes.NewReader(harness.Raw(t, review)))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var answer admissionv1.AdmissionReview
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		t.Fatal(err)
	}
	var operations []struct {
		Path  string
		Value any
	}
	if err := json.Unmarshal(answer.Response.Patch, &operations); err != nil {
		t.Fatalf("the webhook returned no receipt: %v, %+v", err, answer.Response.Result)
	}
	for _, o := range operations {
		if text, is := o.Value.(string); is && strings.Contains(o.Path, "receipts.approvals") {
			return text
		}
	}
	t.Fatalf("the webhook returned no receipt: %s; the test needs one", answer.Response.Patch)
	return ""
}

// TestDryRunReceipts checks that receipts of dry runs never count.
func TestDryRunReceipts(t *testing.T) {
	harness.ExclusivePool.Join(t)
	t.Run("sec/26 a receipt from a dry run", func(t *testing.T) {
		s := harness.OpenShop(t)
		s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
		digest := s.AwaitTested(t)
		harvest := dryRunReceipt(t, s, "alice", digest)
		s.WithoutWebhook(t)
		err := s.TryPatch(t, "alice", harness.Annotations(harness.All(harness.Vote("alice", digest), harness.Annotate(v1alpha2.ReceiptPrefix+"alice", string(harvest)))))
		if err != nil {
			t.Fatalf("%v; the test needs an admitted request", err)
		}
		s.AwaitIgnored(t, "alice")
		if why := s.Release(t).Status.Votes[0].Message; !strings.Contains(why, "dry run") {
			t.Errorf("the reason is %q", why)
		}
	})
}
