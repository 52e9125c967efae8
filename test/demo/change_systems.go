// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/e2e/pipelines/gitea"
	"github.com/countersign/countersign/test/framework"
)

// outsideSystems are the programs that the samples in config/samples/checktemplates ask. They listen on loopback.
type outsideSystems struct {
	tickets *gitea.Host
	// alertmanager and influxDB are addresses with a port.
	alertmanager, influxDB string
	stops                  []func()
}

// findOutsideSystems returns the path of Alertmanager, which has another name in Debian.
func findOutsideSystems(ctx context.Context) (alertmanager string, err error) {
	err = local.EnsurePrograms(ctx, os.Stderr, local.WithNode("alertmanager", "influxd", "git", "gitea")...)
	inDebian, _ := exec.LookPath("prometheus-alertmanager")
	upstream, _ := exec.LookPath("alertmanager")
	return cmp.Or(inDebian, upstream), err
}

const alertmanagerSettings = "route: {receiver: none}\nreceivers: [{name: none}]\n"

const influxSettings = `reporting-disabled = true
reporting-enabled = false
bind-address = %[2]q
meta = {dir = "%[1]s/meta"}
data = {dir = "%[1]s/data", wal-dir = "%[1]s/wal"}
http = {bind-address = %[3]q}
`

// start starts the programs with their files in dir. The caller has to call stop, also after an error.
func (o *outsideSystems) start(ctx context.Context, dir, alertmanager string) (err error) {
	var backupAddress string
	for _, address := range []*string{&o.alertmanager, &o.influxDB, &backupAddress} {
		port, err := process.FreePort()
		if err != nil {
			return err
		}
		*address = fmt.Sprint("127.0.0.1:", port)
	}
	alertsFile := filepath.Join(dir, "alertmanager.yaml")
	influxFile := filepath.Join(dir, "influxdb.toml")
	err = errors.Join(
		os.WriteFile(alertsFile, []byte(alertmanagerSettings), 0o600),
		os.WriteFile(influxFile, fmt.Appendf(nil, influxSettings, filepath.Join(dir, "influxdb"), backupAddress, o.influxDB), 0o600),
	)
	if err != nil {
		return err
	}

	for _, spec := range []process.Spec{
		{Name: "Alertmanager", Path: alertmanager, Args: []string{
			"--config.file=" + alertsFile, "--storage.path=" + filepath.Join(dir, "alerts"),
			"--web.listen-address=" + o.alertmanager, "--cluster.listen-address=",
		}},
		{Name: "InfluxDB", Path: "influxd", Args: []string{"-config", influxFile}},
	} {
		spec.Log = filepath.Join(dir, spec.Name+".log")
		running, err := process.Start(spec)
		if err != nil {
			return err
		}
		o.stops = append(o.stops, func() { running.Stop(0) })
	}

	if o.tickets, err = gitea.Start(ctx, dir); err != nil {
		return err
	}
	o.stops = append(o.stops, o.tickets.Stop)
	o.tickets.Call(gitea.Admin, "POST", "orgs/acme/repos", map[string]any{"name": "changes", "private": true}, nil)
	o.tickets.Call(gitea.Admin, "POST", "repos/acme/changes/labels", map[string]any{"name": "approved", "color": "#00aa00"}, nil)
	return cmp.Or(o.tickets.Err(), framework.Until(ctx, time.Minute, func(ctx context.Context) error {
		return errors.Join(post(ctx, "http://"+o.influxDB+"/query?q=CREATE+DATABASE+metrics", ""), o.fireAlert(ctx, "Watchdog"))
	}))
}

func (o *outsideSystems) stop() {
	for _, stop := range o.stops {
		stop()
	}
}

// fireAlert does what Prometheus does for a rule that holds.
func (o *outsideSystems) fireAlert(ctx context.Context, name string) error {
	alerts, _ := json.Marshal([]map[string]any{{ // it has only plain values
		"labels":   map[string]string{"alertname": name, "namespace": "shop", "service": "shop"},
		"startsAt": time.Now(),
		"endsAt":   time.Now().Add(time.Hour),
	}})
	return post(ctx, "http://"+o.alertmanager+"/api/v2/alerts", string(alerts))
}

// countRequests does what the agent of an application does: it writes 100 requests of each color, with some errors.
func (o *outsideSystems) countRequests(ctx context.Context, failed int) error {
	const point = "requests,namespace=shop,deployment=shop-%s total=100,errors=%d\n"
	return post(ctx, "http://"+o.influxDB+"/write?db=metrics", fmt.Sprintf(point+point, "blue", failed, "green", failed))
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
func (o *outsideSystems) openTicket(digest string) int {
	var issue struct{ Number int }
	o.tickets.Call(gitea.Admin, "POST", "repos/acme/changes/issues", map[string]any{"title": "Release shop " + digest}, &issue)
	return issue.Number
}

func (o *outsideSystems) approveTicket(number int) error {
	path := fmt.Sprint("repos/acme/changes/issues/", number, "/labels")
	o.tickets.Call(gitea.Admin, "POST", path, map[string]any{"labels": []string{"approved"}}, nil)
	return o.tickets.Err()
}

// ticketLogin returns the header Authorization of a token that can only read issues.
func (o *outsideSystems) ticketLogin() string {
	var token struct{ Sha1 string }
	o.tickets.Call(gitea.Admin, "POST", "users/"+gitea.Admin+"/tokens", map[string]any{"name": "reader", "scopes": []string{"read:issue"}}, &token)
	return "token " + token.Sha1
}

const outsideService = `---
{apiVersion: v1, kind: Service, metadata: {namespace: %[1]s, name: %[2]s}, spec: {ports: [{port: %[3]d}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: %[1]s, name: %[2]s, labels: {kubernetes.io/service-name: %[2]s}}
addressType: IPv4
endpoints: [{addresses: [%[4]s]}]
ports: [{name: "", port: %[5]d}]
`

// A cluster has a network of its own, and cannot reach the loopback of this machine. expose forwards a port of its node to an
// address, and returns the manifest of a Service for that port.
func (o *outsideSystems) expose(c *local.Cluster, namespace, name string, port int, dial func() (net.Conn, error)) (string, error) {
	node := local.Ranges()[0].Addr().Next().String()
	listener, err := c.Listen(node + ":0")
	if err != nil {
		return "", err
	}
	o.stops = append(o.stops, func() { _ = listener.Close() })
	go func() {
		for {
			inside, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(inside, dial)
		}
	}()
	return fmt.Sprintf(outsideService, namespace, name, port, node, listener.Addr().(*net.TCPAddr).Port), nil
}

func forward(inside net.Conn, dial func() (net.Conn, error)) {
	defer inside.Close()
	outside, err := dial()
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

// exposeAll returns the Services that the samples name, and one for the API server of staging.
func (o *outsideSystems) exposeAll(ctx context.Context, production, staging *local.Cluster) (string, error) {
	config, err := staging.Config(identity.Admin)
	if err != nil {
		return "", err
	}
	server, err := url.Parse(config.Host)
	if err != nil {
		return "", err
	}
	dialLoopback := func(address string) func() (net.Conn, error) {
		return func() (net.Conn, error) { return net.Dial("tcp", address) }
	}
	dialStaging := func() (net.Conn, error) { return staging.DialContext(ctx, "tcp", server.Host) }

	alerts, alertsErr := o.expose(production, "monitoring", "alertmanager", 9093, dialLoopback(o.alertmanager))
	metrics, metricsErr := o.expose(production, "monitoring", "influxdb", 8086, dialLoopback(o.influxDB))
	tickets, ticketsErr := o.expose(production, "tickets", "gitea", 3000, dialLoopback(strings.TrimPrefix(o.tickets.URL, "http://")))
	api, apiErr := o.expose(production, "default", "staging", 6443, dialStaging)
	return alerts + metrics + tickets + api, errors.Join(alertsErr, metricsErr, ticketsErr, apiErr)
}
