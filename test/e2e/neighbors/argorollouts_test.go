// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package neighbors

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

// workloadManifest is a Rollout, or the Deployment that a team converts it to. It leaves its replicas to an autoscaler.
const workloadManifest = `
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

// shortDrain gives the container only enough time after SIGTERM to close its open connections. That suffices with Argo
// Rollouts, which takes old Pods out of the Service long before they terminate.
const shortDrain = `        env: [{name: DRAIN_SECONDS, value: "1"}]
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

// rolloutWithWorkloadRef takes its template from a Deployment, and scales that Deployment down.
const rolloutWithWorkloadRef = `---
apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  workloadRef: {apiVersion: apps/v1, kind: Deployment, name: shop, scaleDown: onsuccess}
`

func testMigrationFromRollout(t *testing.T, a *testapp.App) {
	startRollout(t, a, fmt.Sprintf(workloadManifest, "argoproj.io/v1alpha1", "Rollout")+shortDrain)
	migrateToRelease(t, a)
}

func testMigrationFromWorkloadRef(t *testing.T, a *testapp.App) {
	startRollout(t, a, fmt.Sprintf(workloadManifest, "apps/v1", "Deployment")+rolloutWithWorkloadRef)
	a.KubectlAsDeveloper(t, "wait", "--for=jsonpath={.spec.replicas}=0", "deployment/shop", "--timeout=2m")
	migrateToRelease(t, a)
}

// startRollout adds a strategy to the manifests, which end with a Rollout. Each namespace gets its own controller.
func startRollout(t *testing.T, a *testapp.App, manifests string) {
	controller := argoRollouts(t)
	kubeconfig := a.ServiceAccountKubeconfig(t, controller.namespace, "argo-rollouts")
	a.StartProcess(t, controller.path, nil, "--kubeconfig="+kubeconfig, "--leader-elect=false",
		"--namespaced", "--namespace="+a.Namespace, "--metricsPort=0", "--healthzPort=0")
	a.KubectlApply(t, framework.Developer, manifests+blueGreenWithServices, "-n", a.Namespace)
	a.KubectlAsDeveloper(t, "scale", "rollout/shop", "--replicas=2")
	a.KubectlAsDeveloper(t, "wait", "--for=jsonpath={.status.availableReplicas}=2", "rollout/shop", "--timeout=2m")
	a.KubectlAsDeveloper(t, "wait", "--for=condition=Healthy", "rollout/shop", "--timeout=2m")
}

// migrateToRelease runs the commands of docs/getting-started/argo-rollouts.md under traffic.
func migrateToRelease(t *testing.T, a *testapp.App) {
	a.AwaitRoutes(t)
	a.StartWitness(t, "v1")

	deployment := testapp.WriteFile(t, "deployment.yaml", fmt.Sprintf(workloadManifest, "apps/v1", "Deployment"))
	asDeveloper := fmt.Sprintf(`kubectl() { %q --context %s -n %s "$@"; }`, a.Local.Kubectl(), framework.Developer, a.Namespace)
	commands := shellCommands(t, "docs/getting-started/argo-rollouts.md")
	script := testapp.WriteFile(t, "migrate.sh", asDeveloper+"\n"+strings.ReplaceAll(commands, "deployment.yaml", deployment))
	a.Exec(t, framework.Command{Path: "bash", Args: []string{"-e", script}})

	patchSpec(t, a, `{"observationSeconds":20}`) // the Deployment's Pods terminate after the observation
	a.PromoteAndReconnect(t)
	framework.Eventually(t, "only the Release's Pods remain", func() error {
		pods := a.Pods(t, webLabels)
		for _, pod := range pods {
			if pod.Labels[v1alpha2.ColorLabel] == "" {
				return fmt.Errorf("%s still runs", pod.Name)
			}
		}
		if len(pods) != 2 {
			return fmt.Errorf("the Rollout had 2 Pods, and the Release has %d", len(pods))
		}
		return nil
	})
	testapp.Sleep(t, 5*time.Second) // the witness must also see the terminating Pods close their connections
	a.ExpectStillActive(t, "v1")
}
