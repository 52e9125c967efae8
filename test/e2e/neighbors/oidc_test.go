// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package neighbors

import (
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

var configurationReloaded = regexp.MustCompile(`authentication_config_controller_automatic_reloads_total\{.*status="success"`)

// testSignIn lets a user sign in at an OIDC provider, and approve in Chromium.
func testSignIn(t *testing.T, a *testapp.App) {
	enableWebUI(t, a)
	a.BootstrapChart(t)
	a.StartWitness(t, "v1")
	digest := a.SetImage(t, "v2")
	framework.Eventually(t, "the API server has reloaded its authentication configuration", func() error {
		metrics, err := a.QuietKubectl(t, "get", "--raw", "/metrics")
		if err == nil && !configurationReloaded.MatchString(metrics) {
			return errors.New("its metrics show no successful reload")
		}
		return err
	})
	const approver = "olivia@example.com" // only this provider knows her
	a.Exec(t, framework.Command{Path: browser(t).path, Args: []string{a.Release(t).Status.URL, approver}})
	a.ExpectApprovalKept(t, digest)
	a.Reconnect(t, "v2")
}

// enableWebUI follows docs/operations/web-ui.md.
func enableWebUI(t *testing.T, a *testapp.App) {
	certificates := newCertificates(t)
	address := nextAddress()
	site := "https://" + address.String()
	issuer := "https://" + nextAddress().String()
	web := client.ObjectKey{Namespace: framework.SystemNamespace, Name: "countersign-web"}

	a.StartProcess(t, "node", nil, oidcProvider(t).path, issuer, site+"/callback", certificates)
	trustIssuer(t, a.Local, issuer, certificates+"/ca.crt")
	a.Kubectl(t, framework.Admin, "create", "secret", "generic", web.Name, "-n", web.Namespace, "--from-file="+certificates+"/ca.crt",
		"--from-literal=cookie-key="+strings.Repeat("test", 8), "--from-literal=client-secret=only-for-tests")
	installChart(t, a.Cluster, "--reset-then-reuse-values",
		"--set", "web.enabled=true,web.url="+site+",web.issuer="+issuer+",web.clientID=countersign",
		"--set", "web.namespaces={"+a.Namespace+"}")
	a.Kubectl(t, framework.Admin, "create", "secret", "tls", "front", "-n", web.Namespace,
		"--cert="+certificates+"/tls.crt", "--key="+certificates+"/tls.key")
	startGateway(t, a, address, web, "protocol: HTTPS, tls: {certificateRefs: [{name: front}]}")
	a.Kubectl(t, framework.Admin, "create", "clusterrolebinding", "qa-views-policies", "--clusterrole=countersign-policy-viewer", "--group=qa")
}

// trustIssuer adds the example of docs/security/authentication.md to the configuration of the API server, which reads that file each minute.
func trustIssuer(t *testing.T, c *local.Cluster, issuer, caFile string) {
	t.Helper()
	var config, example struct {
		metav1.TypeMeta `json:",inline"`
		JWT             []map[string]any `json:"jwt"`
	}
	stored, err := os.ReadFile(c.AuthenticationConfiguration())
	framework.Must(t, err)
	framework.Must(t, json.Unmarshal(stored, &config))
	framework.Must(t, yaml.Unmarshal([]byte(codeBlockWith(t, "docs/security/authentication.md", "claims.sub")), &example))
	ca, err := os.ReadFile(caFile)
	framework.Must(t, err)

	example.JWT[0]["issuer"] = map[string]any{"url": issuer, "audiences": []string{"countersign"}, "certificateAuthority": string(ca)}
	config.JWT = append(config.JWT, example.JWT...)
	changed, err := json.Marshal(config)
	framework.Must(t, err)
	framework.Must(t, os.WriteFile(c.AuthenticationConfiguration(), changed, 0o600))
}
