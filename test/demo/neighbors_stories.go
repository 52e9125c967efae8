// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

func (a *app) scaleRelease() {
	a.beginChart()
	a.patchRelease(`{"replicas":2}`)
	a.scaleToZeroAndBack("{apiVersion: countersign.dev/v1alpha1, kind: Release, name: shop}")
}

func (a *app) scaleDeployment() {
	a.beginChart()
	a.scaleToZeroAndBack("{name: shop}")
}

const scaledObject = `
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {namespace: NAMESPACE, name: shop}
spec:
  scaleTargetRef: %s
  pollingInterval: 2
  cooldownPeriod: 5
  triggers: [{type: metrics-api, metadata: {url: "http://%s", valueLocation: length, targetValue: "10"}}]
`

// scaleToZeroAndBack lets KEDA follow the length of a queue. While the queue is empty, the application has no users.
func (a *app) scaleToZeroAndBack(target string) {
	var length atomic.Int32
	address := besideAPIServer()
	queue := &http.Server{ReadHeaderTimeout: time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"length": %d}`, length.Load())
	})}
	defer queue.Close()
	a.must("start the queue", func() error {
		listener, err := a.cluster.Listen(address.String())
		if err == nil {
			go func() { _ = queue.Serve(listener) }()
		}
		return err
	})
	operator := exec.Command(keda.path, "--cert-dir="+a.newCertificates(), "--metrics-service-bind-address="+besideAPIServer().String(),
		"--metrics-bind-address=0", "--health-probe-bind-address=0")
	operator.Env = []string{"KUBECONFIG=" + a.kubeconfigOf(keda, "keda-operator"), "WATCH_NAMESPACE=" + a.Release.Namespace, "POD_NAMESPACE=keda", "KEDA_CLUSTER_OBJECT_NAMESPACE=keda"}
	a.startCommand(operator)

	length.Store(1)
	a.witness()
	a.applyHere("the ScaledObject", fmt.Sprintf(scaledObject, target, address))
	a.Do(identity.Admin, "wait", "--for=condition=Active", "scaledobject/shop", "-n", a.Release.Namespace, "--timeout=2m")
	a.stopWitness()

	length.Store(0)
	a.awaitNoWebPods()
	a.setImage("v2")
	a.approveAll()
	a.awaitNoWebPods()

	length.Store(1)
	a.awaitRoutes()
	a.witnessVersion("v2")
	a.Await("v2 has passed its observation", func(r *v1alpha1.Release) bool {
		return r.Status.Active.CompletionTime != nil && r.Status.Candidate == nil
	})
	a.keeps("v2")
}

func (a *app) webPods() []corev1.Pod {
	return a.podsOf(a.Release.Namespace, client.MatchingLabels{"app": "shop"})
}

func (a *app) awaitNoWebPods() {
	a.try("both colors should scale to zero", func() error {
		if names := a.kubectlOutput("get", "pods", "-n", a.Release.Namespace, "-l", "app=shop", "-o", "name"); names != "" {
			return errors.New(names)
		}
		return nil
	})
}

const certificate = `
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {namespace: NAMESPACE, name: own}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {namespace: NAMESPACE, name: shop}
spec: {secretName: shop-tls, commonName: shop.example.com, dnsNames: [shop.example.com], issuerRef: {name: own}}
`

const mountCertificate = `{spec: {template: {spec: {volumes: [{name: tls, secret: {secretName: shop-tls}}],
  containers: [{name: app, volumeMounts: [{name: tls, mountPath: /mounted}]}]}}}}`

func (a *app) renewCertificates() {
	a.startNeighbor(certManager.path, a.kubeconfigOf(certManager, "cert-manager"))
	a.beginChart()
	a.witness()
	a.Do(identity.Admin, "patch", "approvalpolicy", a.Release.Namespace, "--type=merge", "-p", a.blockOf("docs/policies.md", "cert-manager:cert-manager"))
	a.applyHere("the Certificate", certificate)
	a.Do(identity.Admin, "wait", "--for=condition=Ready", "certificate/shop", "-n", a.Release.Namespace, "--timeout=2m")
	a.develop("patch", "deployment", "shop", "-p", "---\n"+mountCertificate)
	a.setImage("v2")
	a.promote()
	a.AwaitPhase(v1alpha1.PhaseStable)

	a.renewCertificate("v2")
	if candidate := a.current().Status.Candidate; candidate != nil {
		a.Fail("the renewal has created revision %d", candidate.RevisionNumber)
	}

	candidate := a.setImage("v3")
	a.vote("alice")
	pods := a.runningContainers()
	a.renewCertificate("v2", "v3")
	a.keepsPods(pods)
	a.keepsVote(candidate)
	a.reconnect("v3")
}

// renewCertificate does what cmctl renew does, and waits until the Pods of some versions read the new certificate from their volume.
func (a *app) renewCertificate(versions ...string) {
	var old, renewed corev1.Secret
	key := client.ObjectKey{Namespace: a.Release.Namespace, Name: "shop-tls"}
	a.must("read the certificate", func() error { return a.Client.Get(a.ctx, key, &old) })
	a.Do(identity.Admin, "patch", "certificate", "shop", "-n", key.Namespace, "--subresource=status", "--type=json", "-p", fmt.Sprintf(
		`[{"op": "add", "path": "/status/conditions/-", "value": {"type": "Issuing", "status": "True", "reason": "ManuallyTriggered", "lastTransitionTime": %q}}]`,
		time.Now().UTC().Format(time.RFC3339)))
	a.try("cert-manager should renew the certificate", func() error {
		if err := a.Client.Get(a.ctx, key, &renewed); err != nil || bytes.Equal(old.Data[corev1.TLSCertKey], renewed.Data[corev1.TLSCertKey]) {
			return cmp.Or(err, errors.New("it has not"))
		}
		return nil
	})
	for _, version := range versions {
		for _, pod := range a.running(version) {
			a.try("Pod "+pod.Name+" should have the new certificate", func() error {
				if mounted, err := readFrom(a.cluster, podURL(&pod)+"/mounted/tls.crt"); !bytes.Equal(mounted, renewed.Data[corev1.TLSCertKey]) {
					return cmp.Or(err, errors.New("it has another one"))
				}
				return nil
			})
		}
	}
}

var codeBlock = regexp.MustCompile("(?s)```\\w*\n(.*?)```")

// blocksOf returns the blocks of code in a page of the docs.
func (a *app) blocksOf(page string) (blocks []string) {
	text, err := os.ReadFile(page)
	if err != nil {
		a.Fail("%w", err)
	}
	for _, match := range codeBlock.FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

// blockOf returns the first block of code in a page that has a word.
func (a *app) blockOf(page, word string) string {
	for _, block := range a.blocksOf(page) {
		if strings.Contains(block, word) {
			return block
		}
	}
	a.Fail("%s has no block with %q", page, word)
	return ""
}

const gateway = `
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: %[1]s}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: %[1]s, name: front}
spec: {gatewayClassName: %[1]s, listeners: [{name: front, port: %[3]d, %[4]s}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: %[1]s, name: front}
spec: {parentRefs: [{name: front}], rules: [{backendRefs: [{name: %[2]s, port: 80}]}]}
`

// startGateway lets Traefik route an address to a Service. listener has the further fields of the Gateway's listener.
func (a *app) startGateway(address netip.AddrPort, namespace, service, listener string) {
	a.Apply(identity.Admin, "the Gateway and its route", fmt.Sprintf(gateway, namespace, service, address.Port(), listener))
	a.startNeighbor("traefik", "--entrypoints.front.address="+address.String(), "--global.checknewversion=false", "--providers.kubernetesgateway.namespaces="+namespace)
	a.Do(identity.Admin, "wait", "--for=condition=Programmed", "gateway/front", "-n", namespace, "--timeout=2m")
}

func (a *app) routeWithGateway() {
	a.beginChart()
	address := besideAPIServer()
	a.startGateway(address, a.Release.Namespace, "shop", "protocol: HTTP")
	a.url = fmt.Sprintf("http://%s/", address)
	a.try("Traefik should serve the route", func() error { return getFrom(a.cluster, a.url) })
	a.witness()
	a.setImage("v2")
	a.serves("v1")
	a.approveAll()
	a.serves("v2") // Traefik sends requests directly to Pods, so its open connections follow too
	a.rollBack()
	a.rolledBack()
	a.try("the Pods of v2 should end", func() error {
		if images := a.kubectlOutput("get", "pods", "-n", a.Release.Namespace, "-l", "app=shop", "-o", "jsonpath={..spec..image}"); strings.Contains(images, ":v2") {
			return errors.New(images)
		}
		return nil
	})
	a.serves("v1")
}

// denyAll lets only the users in, whose requests come from the nodes.
const denyAll = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: NAMESPACE, name: users}
spec:
  podSelector: {matchLabels: {app: shop}}
  ingress: [{from: [{ipBlock: {cidr: %s}}], ports: [{port: 8080}]}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: NAMESPACE, name: deny-all}
spec: {podSelector: {}, policyTypes: [Ingress, Egress]}
`

const checksOfEachKind = `{"observationSeconds": 20, "checks": {
  "beforeSwitch": [
    {"name": "smoke", "http": {"path": "/healthz", "port": "http"}},
    {"name": "by-name", "job": {"template": {"spec": {"containers": [
      {"name": "test", "image": "countersign.local/demoapp:v1", "args": ["ask", "http://$(COUNTERSIGN_SERVICES)/healthz"]}]}}}}],
  "afterSwitch": [
    {"name": "live", "http": {"path": "/healthz", "port": "http"}},
    {"name": "mail", "worker": "mail", "http": {"path": "/healthz", "port": "http"}}]}}`

func (a *app) checkDespiteDenial() {
	a.beginChart()
	a.witness()
	a.applyHere("the NetworkPolicies", fmt.Sprintf(denyAll, local.Ranges()[0]))
	a.develop("set", "image", "deployment/shop", "app="+local.DemoImage("v2"))
	a.says(v1alpha1.ConditionStalled, v1alpha1.ReasonChecksUnreachable) // so the cluster enforces them
	a.must("allow the checks", func() error {
		return framework.Kubectl(a.ctx, a.cluster, "apply", "-n", a.Release.Namespace, "-f", "config/network/allow-checks.yaml")
	})
	a.AwaitCandidate(0)
	a.patchRelease(checksOfEachKind)
	a.promote()
	a.AwaitPhase(v1alpha1.PhaseStable)
	a.keeps("v2")
}

// voteInBrowser follows docs/web.md.
func (a *app) voteInBrowser() {
	certificates, pages := a.newCertificates(), besideAPIServer()
	issuer, site := "https://"+besideAPIServer().String(), "https://"+pages.String()
	a.startNeighbor("node", openIDProvider.path, issuer, site+"/callback", certificates)
	a.must("let the API server accept the provider", func() error { return a.trustIssuer(issuer, certificates+"/ca.crt") })
	a.Do(identity.Admin, "create", "secret", "generic", "countersign-web", "-n", framework.Namespace, "--from-file="+certificates+"/ca.crt",
		"--from-literal=cookie-key="+strings.Repeat("test", 8), "--from-literal=client-secret=only-for-tests")
	a.helmWith("upgrade", "--reset-then-reuse-values", "--set", "web.enabled=true,web.url="+site+",web.issuer="+issuer+",web.clientID=countersign",
		"--set", "web.namespaces={"+a.Release.Namespace+"}")
	a.Do(identity.Admin, "create", "secret", "tls", "front", "-n", framework.Namespace, "--cert="+certificates+"/tls.crt", "--key="+certificates+"/tls.key")
	a.startGateway(pages, framework.Namespace, "countersign-web", "protocol: HTTPS, tls: {certificateRefs: [{name: front}]}")
	a.Do(identity.Admin, "create", "clusterrolebinding", "qa-views-policies", "--clusterrole=policy-viewer", "--group=qa")

	a.beginChart()
	a.witness()
	candidate := a.setImage("v2")
	a.try("the API server should load its new configuration", func() error {
		if !configurationReloaded.MatchString(a.kubectlOutput("get", "--raw", "/metrics")) {
			return errors.New("it has not")
		}
		return nil
	})
	a.Run(voter.path, candidate.Status.URL, "olivia@example.com") // only this provider knows her
	a.keepsVote(candidate)
	a.reconnect("v2")
}

var configurationReloaded = regexp.MustCompile(`authentication_config_controller_automatic_reloads_total\{.*status="success"`)

// trustIssuer adds the example of docs/identity.md to the configuration of the API server, which reads that file each minute.
func (a *app) trustIssuer(url, authorityFile string) error {
	var config, example struct {
		metav1.TypeMeta `json:",inline"`
		JWT             []map[string]any `json:"jwt"`
	}
	file := a.cluster.AuthenticationConfiguration()
	authority, authorityErr := os.ReadFile(authorityFile)
	stored, err := os.ReadFile(file)
	err = errors.Join(authorityErr, err, json.Unmarshal(stored, &config), yaml.Unmarshal([]byte(a.blockOf("docs/identity.md", "claims.sub")), &example))
	if err := errors.Join(err, a.Err()); err != nil {
		return err
	}
	example.JWT[0]["issuer"] = map[string]any{"url": url, "audiences": []string{"countersign"}, "certificateAuthority": string(authority)}
	config.JWT = append(config.JWT, example.JWT...)
	changed, err := json.Marshal(config)
	return errors.Join(err, os.WriteFile(file, changed, 0o600))
}

// workloadOfRollout is a Rollout, or the Deployment that a team makes of it. It leaves its replicas to an autoscaler.
const workloadOfRollout = `
apiVersion: %s
kind: %s
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 3}
`

// endsQuickly gives the container only enough time after SIGTERM to close its open connections. That suffices with Argo Rollouts,
// which takes old Pods out of the Service long before they end.
const endsQuickly = `        env: [{name: DRAIN_SECONDS, value: "1"}]
`

const blueGreenWithServices = `  strategy: {blueGreen: {activeService: shop, previewService: shop-preview, autoPromotionEnabled: false}}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: shop-preview}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}
`

// rolloutWithReference takes its template from a Deployment, and ends the Pods of that Deployment.
const rolloutWithReference = `---
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  workloadRef: {apiVersion: apps/v1, kind: Deployment, name: shop, scaleDown: onsuccess}
`

func (a *app) moveFromRollout() {
	a.startRollout(fmt.Sprintf(workloadOfRollout, "argoproj.io/v1alpha1", "Rollout") + endsQuickly)
	a.moveToRelease()
}

func (a *app) moveFromRolloutWithReference() {
	a.startRollout(fmt.Sprintf(workloadOfRollout, "apps/v1", "Deployment") + rolloutWithReference)
	a.develop("wait", "--for=jsonpath={.spec.replicas}=0", "deployment/shop", "--timeout=2m")
	a.moveToRelease()
}

// startRollout adds a strategy to the manifests, which end with a Rollout. Each namespace gets its own controller.
func (a *app) startRollout(manifests string) {
	a.startNeighbor(argoRollouts.path, "--kubeconfig="+a.kubeconfigOf(argoRollouts, "argo-rollouts"), "--leader-elect=false",
		"--namespaced", "--namespace="+a.Release.Namespace, "--metricsPort=0", "--healthzPort=0")
	govern(a.Story)
	a.develop("apply", "-f", a.write("rollout.yaml", manifests+blueGreenWithServices))
	a.develop("scale", "rollout/shop", "--replicas=2")
	a.develop("wait", "--for=jsonpath={.status.availableReplicas}=2", "rollout/shop", "--timeout=2m")
	a.develop("wait", "--for=condition=Healthy", "rollout/shop", "--timeout=2m")
}

func (a *app) moveToRelease() {
	a.awaitRoutes()
	a.witness()

	script := fmt.Sprintf(`kubectl() { %q --context dev -n %s "$@"; }`, a.cluster.Kubectl(), a.Release.Namespace) + "\n" + strings.Join(a.blocksOf("docs/argo-rollouts.md"), "")
	deployment := a.write("deployment.yaml", fmt.Sprintf(workloadOfRollout, "apps/v1", "Deployment"))
	a.Run("bash", "-e", a.write("move.sh", strings.ReplaceAll(script, "deployment.yaml", deployment)))
	a.patchRelease(`{"observationSeconds":20}`) // the Pods of the Deployment end with the observation
	a.promote()
	a.try("only the Pods of the Release should remain", func() error {
		if slices.ContainsFunc(a.webPods(), func(pod corev1.Pod) bool { return pod.Labels[v1alpha1.ColorLabel] == "" }) {
			return errors.New("others run too")
		}
		if count := len(a.webPods()); count != 2 {
			return fmt.Errorf("the Rollout had 2 Pods, and the Release has %d", count)
		}
		return nil
	})
	a.pause(5 * time.Second) // they close their connections
	a.keeps("v1")
}
