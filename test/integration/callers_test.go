// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/webhook"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/test/framework"
)

// authenticatedPool is like exclusivePool, but its API server presents a client certificate to the webhook.
var authenticatedPool = newPool(1, func() planeFixture { return framework.Share(startAuthenticatedPlane) })

func startAuthenticatedPlane(t framework.T) *controlPlane {
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		framework.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		return filepath.Join(dir, name)
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	framework.Must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(24 * time.Hour), DNSNames: []string{"kube-apiserver"}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	framework.Must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	framework.Must(t, err)

	certificateFile := write("client.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
	keyFile := write("client.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	kubeconfig := write("kubeconfig", []byte(`{apiVersion: v1, kind: Config,
  users: [{name: "*", user: {client-certificate: "`+certificateFile+`", client-key: "`+keyFile+`"}}]}`))
	configuration := write("admission.yaml", []byte(`
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: MutatingAdmissionWebhook
  configuration: {apiVersion: apiserver.config.k8s.io/v1, kind: WebhookAdmissionConfiguration, kubeConfigFile: "`+kubeconfig+`"}
`))
	return startOperatorPlaneWith(t,
		[]string{"--admission-control-config-file=" + configuration}, []string{"--webhook-client-ca=" + certificateFile})
}

// inventReview sends the test's own webhook a review of a policy in the name of a user. sent or stored can be nil.
func (s *shop) inventReview(t *testing.T, user string, sent, stored *v1alpha2.ApprovalPolicy) *admissionv1.AdmissionResponse {
	t.Helper()
	req := &admissionv1.AdmissionRequest{UID: "invented", Operation: admissionv1.Create}
	req.UserInfo.Username = email(user)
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
	post, err := http.NewRequestWithContext(t.Context(), http.MethodPost, s.cluster.Webhook.WebhookURL+webhook.PolicyPath, bytes.NewReader(body))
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
	exclusivePool.join(t)
	s := openShop(t)
	admin := s.Client(t, framework.Admin)

	t.Run("sec/991 in the record of a deleted policy", func(t *testing.T) {
		policy := framework.NewPolicy(s.Namespace + "-deleted")
		framework.Must(t, admin.Create(t.Context(), policy))
		s.awaitPolicyRecord(t, policy.Name, false)
		for _, user := range []string{"alice", "bob", "carol", "erin"} {
			s.inventReview(t, user, nil, policy)
		}
		framework.Must(t, admin.Delete(t.Context(), policy))
		if got := s.awaitPolicyRecord(t, policy.Name, true); len(got.By) > 0 || !got.UnknownPerson {
			t.Errorf("the record names %q, and a person is unknown: %t", got.By, got.UnknownPerson)
		}
	})

	t.Run("sec/182 in the record of a policy that is written while the webhook is down", func(t *testing.T) {
		policy := framework.NewPolicy(s.Namespace + "-forged")
		framework.Must(t, admin.Create(t.Context(), policy, client.DryRunAll)) // for the defaults
		patch, err := jsonpatch.DecodePatch(s.inventReview(t, "alice", policy, nil).Patch)
		framework.Must(t, err)
		manifest, err := json.Marshal(policy)
		framework.Must(t, err)
		manifest, err = patch.Apply(manifest)
		framework.Must(t, err)
		forged := &v1alpha2.ApprovalPolicy{}
		framework.Must(t, json.Unmarshal(manifest, forged))

		s.withoutProcesses(t, s.Webhook)
		framework.ExpectDenied(t, "alice's signature", admin.Create(t.Context(), forged), "You cannot write who changed ApprovalPolicy")
		framework.Must(t, admin.Create(t.Context(), framework.NewPolicy(policy.Name), client.DryRunAll))
	})
}
