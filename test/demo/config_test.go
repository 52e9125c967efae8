// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/test/framework"
)

// configStage lets group product approve as well. A Release with a ConfigMap of an unknown author
// needs a third approval.
const configStage = `
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: NAMESPACE, name: third}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: release-approver}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: product}]
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata: {name: NAMESPACE}
spec:
  namespaces: [NAMESPACE]
  rules:
  - {name: qa, requiredApprovals: 1, groups: [qa, product]}
  - {name: security, requiredApprovals: 1, groups: [security], canVeto: true}
`

const settingsManifest = `
apiVersion: v1
kind: ConfigMap
metadata: {namespace: NAMESPACE, name: settings}
data: {VERSION: VALUE}
`

// configuredRelease reads VERSION from the ConfigMap. The application's answer therefore shows with
// which configuration a Pod started.
const configuredRelease = `
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: NAMESPACE, name: shop}
spec:
  replicas: 1
  services: [{name: shop}]
  observationSeconds: 300
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        imagePullPolicy: Never
        envFrom: [{configMapRef: {name: settings}}]
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 1}
  checks:
    afterSwitch: [{name: live, periodSeconds: 1, failureThreshold: 2, http: {path: /healthz, port: http}}]
`

// TestConfigFollowsItsColor checks that each color keeps the ConfigMap data that people approved,
// also for Pods that start later. A rollback restores the previous data.
func TestConfigFollowsItsColor(t *testing.T) {
	g := sharedStage(t, "e2e-config")
	g.Apply(identity.Admin, "a third person", strings.ReplaceAll(configStage, "NAMESPACE", g.Release.Namespace))
	g.configure("one")
	g.Apply("dev", "the Release", strings.ReplaceAll(strings.Replace(configuredRelease, "observationSeconds: 300", "observationSeconds: 1", 1), "NAMESPACE", g.Release.Namespace))
	g.vote(g.AwaitCandidate(0), "alice", "bob", "carol")
	g.awaitEpoch(1)
	g.AwaitPhase(v1alpha1.PhaseStable)
	g.Apply("dev", "the Release with a longer observation", strings.ReplaceAll(configuredRelease, "NAMESPACE", g.Release.Namespace))
	g.configure("two")
	rel := g.Await("the candidate has the newest configuration", func(r *v1alpha1.Release) bool {
		c := r.Status.Candidate
		return c != nil && c.TestTime != nil && r.Status.Phase == v1alpha1.PhaseAwaitingApproval && g.configuredWith(c.Config, "two")
	})
	g.vote(rel, "alice", "bob", "carol")
	g.awaitEpoch(2)
	g.wantsAnswer("the Service", "services/shop:80", "two")
	g.Do(identity.Admin, "delete", "pods", "-n", g.Release.Namespace, "-l", v1alpha1.ColorLabel+"=blue", "--wait")
	g.Do(identity.Admin, "rollout", "status", "deployment/shop-blue", "-n", g.Release.Namespace, "--timeout=60s")
	g.check()
	g.wantsAnswer("a new Pod of blue", "pods/"+g.podOf("blue")+":8080", "one")
	g.Do(identity.Admin, "create", "--raw", g.proxy("pods/"+g.podOf("green")+":8080")+"sick", "-f", "/dev/null")
	rel = g.awaitEpoch(3)
	if rel.Status.Switch.Reason != v1alpha1.SwitchRollback {
		t.Errorf("epoch 3 is a %s, want a rollback", rel.Status.Switch.Reason)
	}
	g.wantsAnswer("the Service, after the rollback", "services/shop:80", "one")
}

// configure changes the ConfigMap.
func (g *stage) configure(value string) {
	g.t.Helper()
	g.Apply(identity.Admin, "the ConfigMap", strings.NewReplacer("NAMESPACE", g.Release.Namespace, "VALUE", value).Replace(settingsManifest))
	g.check()
}

// configuredWith reports whether the candidate's copy of the ConfigMap has this value.
func (g *stage) configuredWith(config []v1alpha1.ConfigCopy, value string) bool {
	return len(config) == 1 && framework.Output(g.t.Context(), cluster, ".", "get", "configmap", config[0].Copy, "-n", g.Release.Namespace,
		"-o", "jsonpath={.data.VERSION}") == value
}

// podOf returns a ready Pod of a color. Pods of an earlier revision may still be terminating.
func (g *stage) podOf(color string) string {
	g.t.Helper()
	for _, pod := range g.staying(color) {
		if isReady(&pod) {
			return pod.Name
		}
	}
	g.t.Fatalf("no Pod of %s is ready", color)
	return ""
}

func (g *stage) proxy(of string) string {
	return "/api/v1/namespaces/" + g.Release.Namespace + "/" + of + "/proxy/"
}

// wantsAnswer sends requests through the API server until the application answers with this
// version. Endpoints may need some seconds to follow a switch.
func (g *stage) wantsAnswer(who, of, version string) {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), 30*time.Second)
	defer cancel()
	for {
		output := framework.Output(ctx, cluster, ".", "get", "--raw", g.proxy(of))
		var answer struct{ Version string }
		if err := json.Unmarshal([]byte(output), &answer); err == nil && answer.Version == version {
			return
		}
		select {
		case <-ctx.Done():
			g.t.Fatalf("%s answers %s, want version %s", who, output, version)
		case <-time.After(200 * time.Millisecond):
		}
	}
}
