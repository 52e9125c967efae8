// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// These scenarios have the programs and objects that run beside an application. The programs run in the network of the node.

// neighborOf names the program that a scenario needs.
var neighborOf = map[string]string{"proxy-pool": "traefik", "rare-scrapes": "prometheus", "shared-cause": "prometheus", "plain-prometheus": "prometheus"}

func findNeighbors(ctx context.Context, chosen []scenario) error {
	programs := local.WithNode()
	for _, s := range chosen {
		if program := neighborOf[s.name]; program != "" {
			programs = append(programs, program)
		}
	}
	return local.EnsurePrograms(ctx, os.Stderr, programs...)
}

// neighborPorts counts the ports that the scenarios use on the node.
var neighborPorts atomic.Int32

func nextNeighborPort() int32 { return 19090 + neighborPorts.Add(1) }

func (a *app) startNeighbor(program string, args ...string) {
	a.startCommand(exec.Command(program, args...))
}

// startCommand starts a program beside the API server. It runs until the witness is dismissed.
func (a *app) startCommand(cmd *exec.Cmd) {
	program := filepath.Base(cmd.Path)
	a.must("start "+program, func() error {
		log, err := os.Create(a.file(program + ".log"))
		if err != nil {
			return err
		}
		defer log.Close()
		cmd.Stdout = log
		cmd.Stderr = log
		if _, err := a.cluster.Start(cmd); err != nil {
			return err
		}
		a.neighbors = append(a.neighbors, cmd)
		return nil
	})
}

func (a *app) stopNeighbors() {
	for _, cmd := range a.neighbors {
		_ = cmd.Process.Kill() // it may have ended
	}
	a.neighbors = nil
}

func (a *app) file(name string) string {
	return filepath.Join(a.drill.dir, a.Release.Namespace+"-"+name)
}

func (a *app) write(name, content string) string {
	a.must("write "+name, func() error { return os.WriteFile(a.file(name), []byte(content), 0o600) })
	return a.file(name)
}

func (a *app) adminKubeconfig() string {
	return a.write("kubeconfig", a.kubectlOutput("config", "view", "--raw", "--minify", "--flatten"))
}

// kubectlOutput runs kubectl as an administrator, and keeps its output out of the log.
func (a *app) kubectlOutput(args ...string) string {
	return framework.Output(a.ctx, a.cluster, ".", args...)
}

// startPrometheus returns the address of a Prometheus with this configuration.
func (a *app) startPrometheus(config string) string {
	host := a.kubectlOutput("get", "nodes", "-o", `jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}`)
	address := fmt.Sprintf("%s:%d", strings.TrimSpace(host), nextNeighborPort())
	config = strings.ReplaceAll(config, "- role: pod\n", "- role: pod\n    kubeconfig_file: "+a.adminKubeconfig()+"\n")
	a.startNeighbor("prometheus", "--config.file="+a.write("prometheus.yaml", config), "--storage.tsdb.path="+a.file("data"), "--web.listen-address="+address)
	return "http://" + address
}

const scrapePods = `global: {scrape_interval: INTERVAL}
scrape_configs:
- job_name: shop
  kubernetes_sd_configs:
  - role: pod
    namespaces: {names: [NAMESPACE]}
  relabel_configs:
  - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
  - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
`

const errorsTemplate = `
apiVersion: v1
kind: Service
metadata: {namespace: kube-public, name: NAMESPACE}
spec: {ports: [{port: 9090, targetPort: PORT}]}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: kube-public, name: NAMESPACE, labels: {kubernetes.io/service-name: NAMESPACE}}
addressType: IPv4
endpoints: [{addresses: [HOST]}]
ports: [{name: "", port: PORT}]
---
apiVersion: countersign.dev/v1alpha1
kind: CheckTemplate
metadata: {name: NAMESPACE}
spec:
  timeoutSeconds: 5
  prometheus:
    address: http://NAMESPACE.kube-public.svc:9090
    query: sum(rate(http_requests_total{namespace="${namespace}",pod=~"${pods}",code=~"5.."}[1m])) or vector(0)
    max: "0.1"
`

// watchErrorRate returns the change that makes a query with the range [1m] the only check after the switch.
func (a *app) watchErrorRate(scrapeInterval string) change {
	address := a.startPrometheus(strings.NewReplacer("INTERVAL", scrapeInterval, "NAMESPACE", a.Release.Namespace).Replace(scrapePods))
	host, port, _ := strings.Cut(strings.TrimPrefix(address, "http://"), ":")
	values := strings.NewReplacer("HOST", host, "PORT", port, "NAMESPACE", a.Release.Namespace)
	a.Apply(identity.Admin, "the query", values.Replace(errorsTemplate))
	return func(spec *v1alpha1.ReleaseSpec) {
		spec.Checks.AfterSwitch = []v1alpha1.Check{{Name: "errors", TemplateRef: &v1alpha1.CheckTemplateRef{Name: a.Release.Namespace}}}
	}
}

// rareScrapes uses the scrape interval that Prometheus has by default.
func (a *app) rareScrapes() {
	a.release("v2", a.watchErrorRate("1m"), observeFor(20))
	a.promote()
	a.sicken("v2")
	a.tryFor(4*time.Minute, "the check should say that its range is too short", func() error {
		status := a.current().Status
		if status.Active != nil && status.Active.CompletionTime != nil {
			a.Fail("a version that fails every request has passed its observation")
		}
		if !strings.Contains(fmt.Sprint(status.Checks), "too rarely for a range") {
			return fmt.Errorf("the checks are %v", status.Checks)
		}
		return nil
	})
}

// sharedCause imitates a database that fails for both versions. Only v2 has the query.
func (a *app) sharedCause() {
	a.release("v2", a.watchErrorRate("5s"))
	a.promote()
	a.sicken("v2")
	a.Await("v2 is rolled back", func(r *v1alpha1.Release) bool { return activeVersion(r) == "v1" })
	a.Await("the observation of v1 is over", func(r *v1alpha1.Release) bool { return r.Status.Active.CompletionTime != nil })
	a.sicken("v1")
	a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonRollbackImpossible)
	if conditions := fmt.Sprint(a.current().Status.Conditions); !strings.Contains(conditions, "The rollback did not help") {
		a.Fail("the conditions are %s", conditions)
	}
}

func (a *app) plainPrometheus() {
	shipped, err := os.ReadFile(filepath.Join(a.root, "config", "observability", "scrape.yaml"))
	a.must("read the job", func() error { return err })
	a.Do(identity.Admin, "create", "clusterrolebinding", "plain-prometheus", "--clusterrole=countersign-metrics", "--serviceaccount="+a.Release.Namespace+":default")
	token := a.kubectlOutput("create", "token", "default", "-n", a.Release.Namespace)
	authority := a.kubectlOutput("get", "secret", "countersign-webhook-certificate", "-n", framework.Namespace, "-o", `go-template={{index .data "ca.crt" | base64decode}}`)
	address := a.startPrometheus("global: {scrape_interval: 5s}\n" + strings.NewReplacer(
		"/var/run/secrets/kubernetes.io/serviceaccount/token", a.write("token", token),
		"/etc/prometheus/countersign/ca.crt", a.write("ca.crt", authority),
	).Replace(string(shipped)))

	inside := &http.Client{Transport: &http.Transport{DialContext: a.cluster.DialContext, DisableKeepAlives: true}, Timeout: 5 * time.Second}
	query := fmt.Sprintf(`count(up == 1) == 4 and count(countersign_release_active_info{namespace=%q}) == 1`, a.Release.Namespace)
	a.try("Prometheus should scrape all four Pods, and know this Release", func() error {
		response, err := inside.Get(address + "/api/v1/query?query=" + url.QueryEscape(query))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err == nil && !strings.Contains(string(body), `"value"`) {
			err = fmt.Errorf("the answer is %s", body)
		}
		return err
	})
}

// connectionsMove promotes v2, and does nothing for the clients that keep their connections.
func (a *app) connectionsMove() {
	twoPods := func(spec *v1alpha1.ReleaseSpec) { spec.Replicas = new(int32(2)) }
	a.release("v2", twoPods)
	a.approveAll()
	switched := time.Now()
	a.tryFor(3*time.Minute, "all connections should reach v2", func() error {
		seen := a.testimony().Since(switched)
		return errors.Join(a.answered(seen.New, "v2"), a.answered(seen.Open, "v2"))
	})
	a.note("they reach v2 %.0f s after the switch", time.Since(switched).Seconds())
	a.rollBack()
	a.rolledBack()
}

const ingress = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {namespace: NAMESPACE, name: shop}
spec:
  rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}}]
`

func (a *app) proxyPool() {
	a.applyHere("the Ingress", ingress)
	address := fmt.Sprint("127.0.0.1:", nextNeighborPort())
	a.startNeighbor("traefik", "--entrypoints.web.address="+address, "--global.checknewversion=false",
		"--providers.kubernetesingress.namespaces="+a.Release.Namespace, "--providers.kubernetesingress.nativelbbydefault=true")
	a.try("Traefik should route the Ingress", func() error { return getFrom(a.cluster, "http://"+address) })
	a.url = "http://" + address + "/" // for the open connections; behind a pool, a new connection of a client is not new
	a.reconnect("v1")
	a.connectionsMove()
}

func (a *app) accountPruned() {
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: a.Release.Namespace, Name: "old"}}
	a.try("create the account", func() error { return a.Client.Create(a.ctx, account.DeepCopy()) })
	a.release("v2", observeFor(1), func(spec *v1alpha1.ReleaseSpec) { spec.Template.Spec.ServiceAccountName = account.Name })
	a.promote()
	a.AwaitPhase(v1alpha1.PhaseStable)

	a.submit("v3")
	const harm = "ServiceAccount old is gone, so the active revision cannot replace a Pod"
	if output := a.Do(identity.Admin, "delete", "serviceaccount", account.Name, "-n", account.Namespace); !strings.Contains(output, harm) {
		a.Fail("the deletion prints %q", output)
	}
	warns := func(r *v1alpha1.Release) bool { return strings.Contains(fmt.Sprint(r.Status.Warnings), harm) }
	a.Await("the status says what will fail", warns)
	a.try("create the account again", func() error { return a.Client.Create(a.ctx, account.DeepCopy()) })
	a.Await("the warning ends", func(r *v1alpha1.Release) bool { return !warns(r) })
	a.serves("v2")
}

const budgetOfChart = `
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {namespace: NAMESPACE, name: shop}
spec: {minAvailable: 1, selector: {matchLabels: {app: shop}}}
`

func (a *app) drainWithBudget() {
	slowPods := func(spec *v1alpha1.ReleaseSpec) {
		spec.Replicas = new(int32(2))
		spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "START_DELAY", Value: "15s"}}
	}
	a.applyHere("the budget of the chart", budgetOfChart)
	a.release("v2", slowPods, observeFor(1))
	a.promote()
	a.AwaitPhase(v1alpha1.PhaseStable)
	a.release("v3", func(spec *v1alpha1.ReleaseSpec) { spec.Replicas = new(int32(2)) })

	pods := a.running("v2")
	if a.Err() != nil {
		return
	}
	evict := func(pod client.Object) error {
		return a.Client.SubResource("eviction").Create(a.ctx, pod, &policyv1.Eviction{})
	}
	a.try("evict the first Pod", func() error { return evict(&pods[0]) })
	if err := evict(&pods[1]); !apierrors.IsTooManyRequests(err) {
		a.Fail("the eviction of the last active Pod gets the answer %v, want a refusal", err)
	}
	a.try("evict the second Pod when the first one is replaced", func() error { return evict(&pods[1]) })
	a.serves("v2")
}
