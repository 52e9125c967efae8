// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testapp

import (
	"fmt"
	"strings"

	"github.com/countersign/countersign/test/framework"
)

const scrapePods = `global: {scrape_interval: %s}
scrape_configs:
- job_name: shop
  kubernetes_sd_configs:
  - role: pod
    namespaces: {names: [%s]}
    selectors: [{role: pod, label: app=shop}]
  relabel_configs:
  - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
  - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
`

// ScrapeConfig configures Prometheus to scrape the Pods with the label app=shop, by default in all namespaces.
func ScrapeConfig(interval string, namespaces ...string) string {
	return fmt.Sprintf(scrapePods, interval, strings.Join(namespaces, ","))
}

// StartPrometheus runs Prometheus on the node, and returns its IP:PORT.
func (a *App) StartPrometheus(t framework.T, config string) string {
	t.Helper()
	host := a.Kubectl(t, framework.Admin, "get", "nodes", "-o", `jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}`)
	address := fmt.Sprintf("%s:%d", strings.TrimSpace(host), NextPort())
	kubeconfig := a.SaveKubectlOutput(t, "config", "view", "--raw", "--minify", "--flatten")
	config = strings.ReplaceAll(config, "- role: pod\n", "- role: pod\n    kubeconfig_file: "+kubeconfig+"\n")
	configFile := WriteFile(t, "prometheus.yaml", config)
	a.StartProcess(t, "prometheus", nil, "--config.file="+configFile, "--storage.tsdb.path="+t.TempDir(), "--web.listen-address="+address)
	return address
}

const prometheusService = `
apiVersion: v1
kind: Service
metadata: {namespace: %[1]s, name: %[2]s}
spec: {ports: [{port: 9090, targetPort: %[4]s}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: %[1]s, name: %[2]s, labels: {kubernetes.io/service-name: %[2]s}}
addressType: IPv4
endpoints: [{addresses: [%[3]s]}]
ports: [{name: "", port: %[4]s}]
`

// ExposePrometheus makes the address of [App.StartPrometheus] reachable as http://NAME.NAMESPACE.svc:9090.
func (a *App) ExposePrometheus(t framework.T, address, namespace, name string) {
	t.Helper()
	host, port, _ := strings.Cut(address, ":")
	a.KubectlApply(t, framework.Admin, fmt.Sprintf(prometheusService, namespace, name, host, port))
}

// SaveKubectlOutput writes the output of [App.QuietKubectl] to a temporary file.
func (a *App) SaveKubectlOutput(t framework.T, args ...string) (path string) {
	t.Helper()
	output, err := a.QuietKubectl(t, args...)
	framework.Must(t, err)
	return WriteFile(t, "output", output)
}
