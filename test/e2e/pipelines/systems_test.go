// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pipelines

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/e2e/pipelines/gitea"
	"github.com/countersign/countersign/test/framework"
)

// externalSystems are the servers that the samples in config/samples/checktemplates query. They listen on loopback.
type externalSystems struct {
	tickets *gitea.Host
	// alertmanager and influxDB are addresses with a port.
	alertmanager, influxDB string
}

const alertmanagerSettings = "route: {receiver: none}\nreceivers: [{name: none}]\n"

const influxSettings = `reporting-disabled = true
reporting-enabled = false
bind-address = %[2]q
meta = {dir = "%[1]s/meta"}
data = {dir = "%[1]s/data", wal-dir = "%[1]s/wal"}
http = {bind-address = %[3]q}
`

func startExternalSystems(t *testing.T) *externalSystems {
	framework.RequirePackages(t, "alertmanager", "influxd", "git", "gitea")
	s := &externalSystems{alertmanager: freeAddress(t), influxDB: freeAddress(t)}
	dir := t.TempDir()

	alertmanagerFile := filepath.Join(dir, "alertmanager.yaml")
	writeFile(t, alertmanagerFile, alertmanagerSettings)
	debianPath, _ := exec.LookPath("prometheus-alertmanager") // empty on other distributions
	startServer(t, cmp.Or(debianPath, "alertmanager"), "--config.file="+alertmanagerFile, "--storage.path="+filepath.Join(dir, "alerts"),
		"--web.listen-address="+s.alertmanager, "--cluster.listen-address=")

	influxFile := filepath.Join(dir, "influxdb.toml")
	writeFile(t, influxFile, fmt.Sprintf(influxSettings, filepath.Join(dir, "influxdb"), freeAddress(t), s.influxDB))
	startServer(t, "influxd", "-config", influxFile)

	s.tickets = gitea.Start(t, dir)
	s.tickets.Call(gitea.Admin, "POST", "orgs/acme/repos", map[string]any{"name": "changes", "private": true}, nil)
	s.tickets.Call(gitea.Admin, "POST", "repos/acme/changes/labels", map[string]any{"name": "approved", "color": "#00aa00"}, nil)

	framework.Eventually(t, "Alertmanager accepts an alert", func() error { return s.fireAlert(t.Context(), "Watchdog") })
	framework.Eventually(t, "InfluxDB has a database", func() error {
		return post(t.Context(), "http://"+s.influxDB+"/query?q=CREATE+DATABASE+metrics", "")
	})
	go wait.UntilWithContext(t.Context(), func(ctx context.Context) {
		_ = s.writeRequestMetrics(ctx, 0) // a later point follows
	}, time.Second)
	return s
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", framework.FreePort(t)) }

func startServer(t *testing.T, path string, args ...string) {
	name := filepath.Base(path)
	server, err := process.Start(process.Spec{Name: name, Path: path, Args: args, Log: filepath.Join(framework.ArtifactDir(t), name+".log")})
	framework.Must(t, err)
	t.Cleanup(func() { server.Stop(0) })
}

// fireAlert does what Prometheus does for a rule that holds.
func (s *externalSystems) fireAlert(ctx context.Context, name string) error {
	alerts, _ := json.Marshal([]map[string]any{{ // it has only plain values
		"labels":   map[string]string{"alertname": name, "namespace": "shop", "service": "shop"},
		"startsAt": time.Now(),
		"endsAt":   time.Now().Add(time.Hour),
	}})
	return post(ctx, "http://"+s.alertmanager+"/api/v2/alerts", string(alerts))
}

// writeRequestMetrics does what the agent of an application does: it writes 100 requests of each color, with some errors.
func (s *externalSystems) writeRequestMetrics(ctx context.Context, failed int) error {
	const point = "requests,namespace=shop,deployment=shop-%s total=100,errors=%d\n"
	return post(ctx, "http://"+s.influxDB+"/write?db=metrics", fmt.Sprintf(point+point, "blue", failed, "green", failed))
}

func post(ctx context.Context, address, body string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("POST %s: %s", address, resp.Status)
	}
	return nil
}

// openTicket opens an issue for a digest, and returns its number.
func (s *externalSystems) openTicket(digest string) int {
	var issue struct{ Number int }
	s.tickets.Call(gitea.Admin, "POST", "repos/acme/changes/issues", map[string]any{"title": "Release shop " + digest}, &issue)
	return issue.Number
}

func (s *externalSystems) approveTicket(number int) {
	path := fmt.Sprint("repos/acme/changes/issues/", number, "/labels")
	s.tickets.Call(gitea.Admin, "POST", path, map[string]any{"labels": []string{"approved"}}, nil)
}

// ticketAuthorization returns the Authorization header of a token that can only read issues.
func (s *externalSystems) ticketAuthorization() string {
	var token struct{ Sha1 string }
	request := map[string]any{"name": "reader", "scopes": []string{"read:issue"}}
	s.tickets.Call(gitea.Admin, "POST", "users/"+gitea.Admin+"/tokens", request, &token)
	return "token " + token.Sha1
}

const externalService = `---
{apiVersion: v1, kind: Service, metadata: {namespace: %[1]s, name: %[2]s}, spec: {ports: [{port: %[3]d}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: %[1]s, name: %[2]s, labels: {kubernetes.io/service-name: %[2]s}}
addressType: IPv4
endpoints: [{addresses: [%[4]s]}]
ports: [{name: "", port: %[5]d}]
`

// expose creates a Service for a loopback address of this machine. The cluster has its own network, so the test forwards the
// connections from a port of the node.
func expose(t *testing.T, c *framework.Cluster, namespace, name string, port int, address string) {
	node := local.Ranges()[0].Addr().Next().String()
	listener, err := c.Local.Listen(node + ":0")
	framework.Must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			inside, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(inside, address)
		}
	}()
	c.KubectlApply(t, framework.Admin, fmt.Sprintf(externalService, namespace, name, port, node, listener.Addr().(*net.TCPAddr).Port))
}

func forward(inside net.Conn, address string) {
	defer inside.Close()
	outside, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	var requests sync.WaitGroup
	requests.Go(func() {
		_, _ = io.Copy(outside, inside)
		_ = outside.Close()
	})
	_, _ = io.Copy(inside, outside)
	_ = inside.Close()
	requests.Wait()
}
