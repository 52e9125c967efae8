// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestMetrics checks that metrics are served over TLS with the webhook's certificate, and only to
// clients with the RBAC right to read them.
func TestMetrics(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	admin, err := kubernetes.NewForConfig(s.Admin.Config)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := admin.CoreV1().Secrets(framework.SystemNamespace).Get(framework.Context(), "countersign-webhook-certificate",
		metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	_, err = admin.CoreV1().ServiceAccounts(s.Namespace).Create(framework.Context(),
		&corev1.ServiceAccount{Name: "scraper"}, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	binding := &rbacv1.ClusterRoleBinding{
		Name:     s.Namespace + "-scraper",
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "countersign-metrics"},
		Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Namespace: s.Namespace, Name: "scraper"}},
	}
	if _, err := admin.RbacV1().ClusterRoleBindings().Create(framework.Context(), binding, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(secret.Data["ca.crt"]) {
		t.Fatal("the Secret has no CA certificate")
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots,
		ServerName: "countersign-webhook." + framework.SystemNamespace + ".svc"}}
	defer transport.CloseIdleConnections()
	get := func(of *framework.Process, token string) (int, string, error) {
		request, err := http.NewRequestWithContext(framework.Context(), http.MethodGet, "https://"+of.Metrics+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		if token != "" {
			request.Header.Set("Authorization", "Bearer "+token)
		}
		response, err := (&http.Client{Transport: transport}).Do(request)
		if err != nil {
			return 0, "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		return response.StatusCode, string(body), err
	}
	token := s.AsAccount(t, s.Namespace, "scraper").Config.BearerToken
	for _, of := range []struct {
		*framework.Process
		metric string
	}{{s.Operator, "countersign_gate_intact"}, {s.Webhook, "countersign_admission_decisions_total"}} {
		for _, row := range []struct {
			who, token string
			want       int
		}{
			{"nobody", "", http.StatusUnauthorized},
			{"a made-up token", "made-up", http.StatusUnauthorized},
			{"an account without the role", s.People["bot"].Config.BearerToken, http.StatusForbidden},
		} {
			t.Run(of.Name+" asked by "+row.who, func(t *testing.T) {
				status, body, err := get(of.Process, row.token)
				if err != nil || status != row.want {
					t.Errorf("status %d %v, want %d", status, err, row.want)
				}
				if strings.Contains(body, "countersign_") {
					t.Error("the response contains metrics")
				}
			})
		}
		t.Run(of.Name+" asked by an account with the role", func(t *testing.T) {
			framework.Eventually(t, "it can read the metrics", func() error {
				status, body, err := get(of.Process, token)
				if err != nil || status != http.StatusOK || !strings.Contains(body, of.metric) {
					return fmt.Errorf("got %v (error: %q)", status, harness.Text(err))
				}
				return nil
			})
		})
	}
}
