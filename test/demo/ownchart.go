// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/local"
)

// ownChart is an application as a team has it: a Deployment, a worker with a port, a CronJob and their settings. Its Release only names them.
const ownChart = `
apiVersion: v1
kind: ConfigMap
metadata: {namespace: NAMESPACE, name: settings}
data: {CURRENCY: EUR}
---
apiVersion: v1
kind: Service
metadata: {namespace: NAMESPACE, name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: NAMESPACE, name: shop}
spec:
  workloadRef: {name: shop}
  services: [{name: shop}]
  workers: [{name: mail, workloadRef: {name: mail}}]
  cronJobs: [{name: report, workloadRef: {name: report}}]
  observationSeconds: 1
  checks:
    beforeSwitch: [{name: smoke, http: {path: /healthz, port: http}}]
    afterSwitch: [{name: live, http: {path: /healthz, port: http}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: NAMESPACE, name: shop, labels: {team: checkout}, annotations: {example.com/owner: checkout}}
spec:
  replicas: 2
  minReadySeconds: 1
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        envFrom: [{configMapRef: {name: settings}}]
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 3}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: NAMESPACE, name: mail, labels: {team: checkout}}
spec:
  selector: {matchLabels: {app: mail}}
  template:
    metadata: {labels: {app: mail}}
    spec:
      containers: [{name: app, image: "countersign.local/demoapp:v1", ports: [{name: http, containerPort: 8080}]}]
---
apiVersion: batch/v1
kind: CronJob
metadata: {namespace: NAMESPACE, name: report}
spec:
  schedule: 0 3 29 2 *
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{name: app, image: "countersign.local/demoapp:v1", args: [report]}]
`

// beginChart creates the namespace, and promotes v1 of ownChart.
func (a *app) beginChart() {
	govern(a.Story)
	a.applyHere("the rights of on-call", onCall)
	a.applyAsDeveloper("the chart", ownChart)
	a.approveAll()
	a.AwaitPhase(v1alpha1.PhaseStable)
	a.awaitRoutes()
}

func (a *app) applyAsDeveloper(what, manifest string) {
	a.Apply("dev", what, strings.ReplaceAll(manifest, "NAMESPACE", a.Release.Namespace))
}

// develop runs kubectl as a developer, in the namespace of the app.
func (a *app) develop(args ...string) { a.Do("dev", append(args, "-n", a.Release.Namespace)...) }

func (a *app) patchRelease(spec string) {
	a.develop("patch", "release", "shop", "--type=merge", "-p", `{"spec":`+spec+`}`)
}

// setImage changes the Deployment of ownChart, and waits until people can vote on that version.
func (a *app) setImage(version string) *v1alpha1.Release {
	a.develop("set", "image", "deployment/shop", "app="+local.DemoImage(version))
	a.Await("the candidate is "+version, func(r *v1alpha1.Release) bool {
		return r.Status.Candidate != nil && r.Status.Candidate.Digest != "" && strings.Contains(fmt.Sprint(r.Status.Candidate.Images), ":"+version)
	})
	return a.AwaitCandidate(0)
}

// runningContainers lists the Pods of Deployments with their containers. The text changes with each restart.
func (a *app) runningContainers() string {
	var lines []string
	for _, pod := range a.podsOf(a.Release.Namespace, nil) {
		if pod.Spec.RestartPolicy != corev1.RestartPolicyAlways {
			continue
		}
		lines = append(lines, pod.Name)
		for _, container := range pod.Status.ContainerStatuses {
			lines = append(lines, container.ContainerID)
		}
	}
	return strings.Join(lines, " ")
}

// keepsPods fails if a Pod has started, restarted or ended since a call of runningContainers.
func (a *app) keepsPods(before string) {
	if now := a.runningContainers(); now != before || now == "" {
		a.Fail("the Pods were\n%s\nand are now\n%s", before, now)
	}
}

// keepsVote gives the second vote for a candidate that had one before something happened, and waits for its promotion.
func (a *app) keepsVote(candidate *v1alpha1.Release) {
	a.annotate("bob", v1alpha1.VotePrefix+"bob", digestOf(candidate))
	a.awaitSwitch(candidate)
}
