// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"testing"

	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// inventReview sends the test's own webhook a review of a policy in the name of a user. sent or stored can be nil.
func inventReview(t *testing.T, s *harness.Shop, user string, sent, stored *v1alpha2.ApprovalPolicy) *admissionv1.AdmissionResponse {
	t.Helper()
	req := &admissionv1.AdmissionRequest{UID: "invented", Operation: admissionv1.Create}
	req.UserInfo.Username = harness.Email(user)
	req.UserInfo.Extra = map[string]authenticationv1.ExtraValue{identity.CredentialID: {"JTI=1"}}
	if stored != nil {
		req.Operation = admissionv1.Delete
		req.OldObject.Object = stored
	}
	if sent != nil {
		req.Object.Object = sent
	}
	review := admissionv1.AdmissionReview{Request: req}
	body, err := json.Marshal(review)
	framework.Must(t, err)
	post, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.Server.Webhook.WebhookURL+webhook.PolicyPath, bytes.NewReader(body))
	framework.Must(t, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	response, err := transport.RoundTrip(post)
	framework.Must(t, err)
	defer response.Body.Close()
	framework.Must(t, json.NewDecoder(response.Body).Decode(&review))
	if !review.Response.Allowed {
		t.Fatalf("the invented review is denied: %+v", review.Response.Result)
	}
	return review.Response
}

func TestAnInventedReviewNamesNobody(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	admin := s.Client(t, framework.Admin)

	t.Run("sec/991 in the record of a deleted policy", func(t *testing.T) {
		policy := framework.NewPolicy(s.Namespace + "-deleted")
		framework.Must(t, admin.Create(t.Context(), policy))
		s.AwaitPolicyRecord(t, policy.Name, false)
		for _, user := range []string{"alice", "bob", "carol", "erin"} {
			inventReview(t, s, user, nil, policy)
		}
		framework.Must(t, admin.Delete(t.Context(), policy))
		if got := s.AwaitPolicyRecord(t, policy.Name, true); len(got.By) > 0 || !got.UnknownPerson {
			t.Errorf("the record names %q, and a person is unknown: %t", got.By, got.UnknownPerson)
		}
	})

	t.Run("sec/182 in the record of a policy that is written while the webhook is down", func(t *testing.T) {
		policy := framework.NewPolicy(s.Namespace + "-forged")
		framework.Must(t, admin.Create(t.Context(), policy, client.DryRunAll)) // for the defaults
		patch, err := jsonpatch.DecodePatch(inventReview(t, s, "alice", policy, nil).Patch)
		framework.Must(t, err)
		manifest, err := json.Marshal(policy)
		framework.Must(t, err)
		manifest, err = patch.Apply(manifest)
		framework.Must(t, err)
		forged := &v1alpha2.ApprovalPolicy{}
		framework.Must(t, json.Unmarshal(manifest, forged))

		s.WithoutProcesses(t, s.Webhook)
		framework.ExpectDenied(t, "alice's signature", admin.Create(t.Context(), forged), "You cannot write who changed ApprovalPolicy")
		framework.Must(t, admin.Create(t.Context(), framework.NewPolicy(policy.Name), client.DryRunAll))
	})
}
