// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

const (
	application   = "Application"
	kustomization = "Kustomization"
	helmRelease   = "HelmRelease"

	examples = "config/gitops/flux/"
)

// tool is a way to sync a repository: one object of Argo CD or Flux, with its settings.
type tool struct {
	name, kind, namespace string
	// example is the file with the object. Without one, the object has the defaults of Flux or Argo CD.
	example string
	// settings are more fields of the object, in YAML.
	settings string
	// The health that the tool shows for each state of the Release, as docs/gitops.md says.
	stable, waiting, observing, stalled string
}

var (
	argoCD         = tool{"argocd", application, "argocd", "", "", "Healthy", "Suspended", "Progressing", "Degraded"}
	argoCDDefaults = tool{"argocd-defaults", application, "argocd-defaults", "", "", "Suspended", "Suspended", "Suspended", "Suspended"}
	flux           = tool{"flux", kustomization, "flux-system", "ready-while-people-decide.yaml", "", "Ready", "Ready", "Ready", "Failed"}
	fluxDefaults   = tool{"flux-defaults", kustomization, "flux-system", "", "", "Ready", "Ready", "Ready", "Ready"}
	helm           = tool{"helm", helmRelease, "flux-system", "helmrelease.yaml", remediation, "Ready", "Ready", "Ready", "Ready"}
	helmDefaults   = tool{"helm-defaults", helmRelease, "flux-system", "", "", "Ready", "Ready", "Ready", "Ready"}
)

// remediation lets Flux uninstall or roll back a chart whose health check has failed.
const remediation = "spec: {install: {remediation: {retries: 1}}, upgrade: {remediation: {remediateLastFailure: true}}}"

// with returns the tool with other settings.
func (t tool) with(settings string) tool {
	t.settings = settings
	return t
}

// manifests point each kind of object at the repository of a scenario, with pruning and self-healing.
var manifests = map[string]string{
	application: `
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: NAME, finalizers: [resources-finalizer.argocd.argoproj.io]}
spec:
  project: NAME
  source: {repoURL: "REPOSITORY", targetRevision: main, path: shop/templates}
  destination: {server: "https://kubernetes.default.svc", namespace: NAME}
  syncPolicy: {automated: {prune: true, selfHeal: true}}`,
	"AppProject": `
apiVersion: argoproj.io/v1alpha1
kind: AppProject
metadata: {name: NAME}
spec: {sourceRepos: ["*"], destinations: [{server: "*", namespace: NAME}]}`,
	"GitRepository": `
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata: {name: NAME}
spec: {interval: 10m, url: "REPOSITORY", ref: {branch: main}}`,
	kustomization: `
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: NAME}
spec: {interval: 10m, path: ./shop/templates, prune: true, targetNamespace: NAME, sourceRef: {kind: GitRepository, name: NAME}}`,
	helmRelease: `
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: NAME}
spec:
  interval: 10m
  releaseName: shop
  targetNamespace: NAME
  storageNamespace: NAME
  driftDetection: {mode: enabled}
  chartRef: null
  chart: {spec: {chart: ./shop, reconcileStrategy: Revision, sourceRef: {kind: GitRepository, name: NAME}}}`,
}

// toolObject returns an object of the tool for this scenario. It merges the YAML of before, manifests and after.
func (s *story) toolObject(kind, before, after string) *unstructured.Unstructured {
	o := &unstructured.Unstructured{Object: map[string]any{}}
	names := strings.NewReplacer("NAME", s.namespace, "REPOSITORY", s.gitURL+"/"+s.namespace+".git")
	for _, text := range []string{before, manifests[kind], after} {
		var fields map[string]any
		s.must(yaml.Unmarshal([]byte(names.Replace(text)), &fields))
		merge(o.Object, fields)
	}
	o.SetNamespace(s.tool.namespace)
	return o
}

// merge works like a JSON merge patch.
func merge(into, patch map[string]any) {
	for key, value := range patch {
		old, wasMap := into[key].(map[string]any)
		switch fields, isMap := value.(map[string]any); {
		case value == nil:
			delete(into, key)
		case wasMap && isMap:
			merge(old, fields)
		default:
			into[key] = value
		}
	}
}

// connect creates the objects that make the tool sync the repository.
func (s *story) connect() {
	source := "GitRepository"
	if s.tool.kind == application {
		source = "AppProject"
	}
	s.must(s.admin.Create(s.ctx, s.toolObject(source, "", "")))
	var example string
	if s.tool.example != "" {
		example = s.read(examples + s.tool.example)
	}
	s.must(s.admin.Create(s.ctx, s.toolObject(s.tool.kind, example, s.tool.settings)))
}

func (s *story) read(file string) string {
	text, err := os.ReadFile(file)
	s.must(err)
	return string(text)
}

// syncer returns the object of the tool, with only what the manifests have.
func (s *story) syncer() *unstructured.Unstructured { return s.toolObject(s.tool.kind, "", "") }

// notify does what the webhook of a Git host does, so that no scenario waits for an interval.
func (s *story) notify() {
	if s.tool.kind == application {
		s.annotate(s.admin, s.syncer(), refresh, "normal")
	} else {
		s.requests++
		s.annotate(s.admin, s.toolObject("GitRepository", "", ""), requestedAt, fmt.Sprint(s.requests))
	}
}

// These annotations ask Argo CD and Flux to compare the cluster with Git now.
const (
	refresh     = "argocd.argoproj.io/refresh"
	requestedAt = "reconcile.fluxcd.io/requestedAt"
)

// resync does what the next interval of the tool does, and returns the health that the tool then shows.
func (s *story) resync() string {
	if s.tool.kind == application {
		s.notify()
	} else {
		s.requests++
		s.annotate(s.admin, s.syncer(), requestedAt, fmt.Sprint(s.requests))
	}
	return s.synced()
}

// toolState has the fields of an Application, a Kustomization and a HelmRelease that the scenarios read.
type toolState struct {
	Metadata  metav1.ObjectMeta
	Operation any
	Status    struct {
		Conditions             []struct{ Type, Status, Message string }
		Sync                   struct{ Status, Revision string }
		Health                 struct{ Status string }
		OperationState         struct{ Phase, Message string }
		LastAttemptedRevision  string
		LastHandledReconcileAt string
	}
}

func (s *story) toolState() (state toolState) {
	o := s.syncer()
	s.get(o)
	text, err := o.MarshalJSON()
	s.must(err)
	s.must(yaml.Unmarshal(text, &state))
	return state
}

func (t toolState) condition(kind string) (status, message string) {
	for _, c := range t.Status.Conditions {
		if c.Type == kind {
			return c.Status, c.Message
		}
	}
	return "", ""
}

// synced waits until the tool has applied the newest commit and waits for nothing. It returns the health that the
// tool shows. For Flux, that is Ready or Failed.
func (s *story) synced() (health string) {
	s.until("the tool has synced the newest commit", func() (bool, any) {
		t := s.toolState()
		if s.tool.kind == application {
			health = t.Status.Health.Status
			idle := t.Operation == nil && t.Metadata.Annotations[refresh] == ""
			if idle && t.Status.Sync.Status == "OutOfSync" { // Argo CD leaves a change that came during a sync for its next interval
				s.notify()
			}
			return idle && t.Status.Sync.Status == "Synced" && t.Status.Sync.Revision == s.head, t.Status
		}
		ready, _ := t.condition("Ready")
		health = map[string]string{"True": "Ready", "False": "Failed"}[ready]
		revision := t.Status.LastAttemptedRevision
		if s.tool.kind == helmRelease {
			_, revision = t.condition("Released") // names the version of the chart, which ends with the commit
		}
		handled := t.Status.LastHandledReconcileAt == t.Metadata.Annotations[requestedAt]
		return health != "" && handled && strings.Contains(revision, s.head[:12]), t.Status
	})
	return health
}

// shows waits until the tool shows this health.
func (s *story) shows(health string) {
	s.until("the tool shows "+health, func() (bool, any) {
		got := s.resync()
		return got == health, got
	})
}
