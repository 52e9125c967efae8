// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) { framework.Main(m) }

const clientSecret = "of-the-client"

var (
	cookieKey = strings.Repeat("k", 32)
	// discardLog hides the errors that servers log when Chromium drops a connection.
	discardLog = log.New(io.Discard, "", 0)
)

// installation is Countersign with the web UI and chat notifications.
type installation struct {
	*framework.Cluster
	// URL and certificate belong to the proxy in front of the replicas.
	URL         string
	certificate *x509.Certificate
	// metricsURL belongs to one of the replicas.
	metricsURL string
	chat       *chatServer
}

var webUI = framework.Share(func(t framework.T) *installation {
	cluster := framework.StartControlPlane(t, local.Options{FakeNodes: 2})
	replicas := []string{freeAddress(t), freeAddress(t)}
	proxy := startProxy(t, replicas)
	ui := &installation{Cluster: cluster, URL: proxy.URL, certificate: proxy.Certificate(), chat: startChat(t)}
	ui.Install(t, framework.InstallOptions{Args: []string{"--web-url=" + ui.URL, "--chat-file=" + ui.chat.file}})
	ui.registerClient(ui.URL, nil)
	for _, address := range replicas {
		ui.metricsURL = ui.startReplica(t, address)
	}
	return ui
})

// startProxy terminates TLS, and sends each request to the next backend, so that no session can depend on one replica.
func startProxy(t framework.T, backends []string) *httptest.Server {
	var requests atomic.Int64
	roundRobin := func(r *httputil.ProxyRequest) {
		count := int(requests.Add(1))
		r.Out.URL.Scheme = "http"
		r.Out.URL.Host = backends[count%len(backends)]
		if r.Out.Body != nil { // Without a buffer, a fast response can be cut off: https://go.dev/issue/40747
			body, _ := io.ReadAll(r.Out.Body) // An incomplete body fails the request, because of its Content-Length.
			r.Out.Body = io.NopCloser(bytes.NewReader(body))
		}
	}
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{Rewrite: roundRobin, ErrorLog: discardLog})
	proxy.Config.ErrorLog = discardLog
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	return proxy
}

// startReplica starts countersign-web, and returns the URL of its probes and metrics.
func (ui *installation) startReplica(t framework.T, address string) string {
	dir := t.TempDir()
	secrets := map[string]string{"cookie-key": cookieKey, "client-secret": clientSecret + "\n", "ca.crt": string(ui.Plane.CA())}
	for name, content := range secrets {
		framework.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	probeAddress := freeAddress(t)
	args := []string{
		"--url=" + ui.URL,
		"--issuer=" + ui.Plane.Issuer().URL,
		"--client-id=" + identity.Audience,
		"--secrets=" + dir,
		"--api-server=" + ui.Config(t, framework.Admin).Host,
		"--api-server-ca=" + filepath.Join(dir, "ca.crt"),
		"--cluster-name=prod-eu",
		"--namespaces=default narrow",
		"--bind-address=" + address,
		"--health-probe-bind-address=" + probeAddress,
	}
	replica, err := process.Start(process.Spec{Name: "web", Path: framework.WebBinary(t), Args: args, Log: filepath.Join(dir, "log")})
	framework.Must(t, err)
	t.Cleanup(func() { replica.Stop(time.Second) })

	probeURL := "http://" + probeAddress
	framework.Eventually(t, "countersign-web responds", func() error {
		response, err := http.Get(probeURL + "/healthz")
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	return probeURL
}

func (ui *installation) registerClient(site string, edit func(*identity.Claims)) {
	ui.Plane.Issuer().Register(identity.Client{Redirect: site + "/callback", Secret: clientSecret, Edit: edit})
}

// editIDTokens changes the ID tokens that the issuer gives to a site, until t ends. With nil, it issues normal tokens.
func editIDTokens(t *testing.T, site string, edit func(*identity.Claims)) {
	ui := webUI(t)
	ui.registerClient(site, edit)
	t.Cleanup(func() { ui.registerClient(site, nil) })
}

func freeAddress(t framework.T) string { return fmt.Sprint("127.0.0.1:", framework.FreePort(t)) }
