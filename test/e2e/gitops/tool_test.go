// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package gitops

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/test/framework"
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
	// The health that the tool shows for each state of the Release, as docs/user-guide/gitops.md says.
	stable, waiting, observing, stalled string
}

var (
	argoCD = tool{
		name: "argocd", kind: application, namespace: "argocd",
		stable: "Healthy", waiting: "Suspended", observing: "Progressing", stalled: "Degraded",
	}
	argoCDDefaults = tool{
		name: "argocd-defaults", kind: application, namespace: "argocd-defaults",
		stable: "Suspended", waiting: "Suspended", observing: "Suspended", stalled: "Suspended",
	}
	flux = tool{
		name: "flux", kind: kustomization, namespace: "flux-system", example: "ready-while-people-decide.yaml",
		stable: "Ready", waiting: "Ready", observing: "Ready", stalled: "Failed",
	}
	fluxDefaults = tool{
		name: "flux-defaults", kind: kustomization, namespace: "flux-system",
		stable: "Ready", waiting: "Ready", observing: "Ready", stalled: "Ready",
	}
	helm = tool{
		name: "helm", kind: helmRelease, namespace: "flux-system", example: "helmrelease.yaml", settings: remediation,
		stable: "Ready", waiting: "Ready", observing: "Ready", stalled: "Ready",
	}
	helmDefaults = tool{
		name: "helm-defaults", kind: helmRelease, namespace: "flux-system",
		stable: "Ready", waiting: "Ready", observing: "Ready", stalled: "Ready",
	}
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
func (s *shop) toolObject(t *testing.T, kind, before, after string) *unstructured.Unstructured {
	t.Helper()
	o := &unstructured.Unstructured{Object: map[string]any{}}
	names := strings.NewReplacer("NAME", s.Namespace, "REPOSITORY", s.platform.gitURL+"/"+s.Namespace+".git")
	for _, text := range []string{before, manifests[kind], after} {
		var fields map[string]any
		framework.Must(t, yaml.Unmarshal([]byte(names.Replace(text)), &fields))
		merge(o.Object, fields)
	}
	o.SetNamespace(s.tool.namespace)
	return o
}

// merge works like a JSON merge patch.
func merge(into, patch map[string]any) {
	for key, value := range patch {
		old, wasMap := into[key].(map[string]any)
		fields, isMap := value.(map[string]any)
		switch {
		case value == nil:
			delete(into, key)
		case wasMap && isMap:
			merge(old, fields)
		default:
			into[key] = value
		}
	}
}

// createSyncer creates the objects that make the tool sync the repository.
func (s *shop) createSyncer(t *testing.T) {
	t.Helper()
	source := "GitRepository"
	if s.tool.kind == application {
		source = "AppProject"
	}
	framework.Must(t, s.Client(t, framework.Admin).Create(framework.Context(), s.toolObject(t, source, "", "")))
	var example string
	if s.tool.example != "" {
		example = readFile(t, examples+s.tool.example)
	}
	framework.Must(t, s.Client(t, framework.Admin).Create(framework.Context(), s.toolObject(t, s.tool.kind, example, s.tool.settings)))
}

// syncer returns the Application, Kustomization or HelmRelease, without reading it from the cluster.
func (s *shop) syncer(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	return s.toolObject(t, s.tool.kind, "", "")
}

// cleanUpSyncer makes the tool delete the application. After a failure, it first adds the tool's status to the artifacts.
func (s *shop) cleanUpSyncer(t *testing.T) {
	t.Helper()
	syncer := s.syncer(t)
	if t.Failed() {
		s.get(t, syncer)
		manifest, err := yaml.Marshal(syncer)
		framework.Must(t, err)
		writeFile(t, filepath.Join(framework.ArtifactDir(t), s.Namespace, strings.ToLower(s.tool.kind)+".yaml"), string(manifest))
		if os.Getenv(framework.KeepVariable) != "" {
			return
		}
	}
	framework.Must(t, client.IgnoreNotFound(s.Client(t, framework.Admin).Delete(framework.Context(), syncer)))
}

// These annotations make Argo CD and Flux compare the cluster with Git now.
const (
	refresh     = "argocd.argoproj.io/refresh"
	requestedAt = "reconcile.fluxcd.io/requestedAt"
)

func (s *shop) requestReconcile(t *testing.T, object client.Object) {
	t.Helper()
	s.reconcileLimiter.Accept()
	const patch = `{"metadata": {"annotations": {%q: %q}}}`
	if s.tool.kind == application {
		s.patch(t, object, fmt.Sprintf(patch, refresh, "normal"))
	} else {
		s.patch(t, object, fmt.Sprintf(patch, requestedAt, time.Now().Format(time.RFC3339Nano)))
	}
}

// notifyTool does what the webhook of a Git host does, so that no scenario waits for an interval.
func (s *shop) notifyTool(t *testing.T) {
	t.Helper()
	if s.tool.kind == application {
		s.requestReconcile(t, s.syncer(t))
	} else {
		s.requestReconcile(t, s.toolObject(t, "GitRepository", "", ""))
	}
}

// resync does what the tool's next interval does, and returns the health that the tool then shows.
func (s *shop) resync(t *testing.T) (health string) {
	t.Helper()
	s.requestReconcile(t, s.syncer(t))
	return s.awaitSync(t)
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

func (s *shop) toolState(t *testing.T) (state toolState) {
	t.Helper()
	o := s.syncer(t)
	s.get(t, o)
	text, err := o.MarshalJSON()
	framework.Must(t, err)
	framework.Must(t, yaml.Unmarshal(text, &state))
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

func (t toolState) isArgoCDIdle() bool {
	return t.Operation == nil && t.Metadata.Annotations[refresh] == ""
}

// syncResult reports whether the tool has applied a commit and waits for nothing. For Flux, health is Ready or Failed.
func (t toolState) syncResult(kind, commit string) (health string, isSynced bool) {
	if kind == application {
		return t.Status.Health.Status, t.isArgoCDIdle() && t.Status.Sync.Status == "Synced" && t.Status.Sync.Revision == commit
	}
	ready, _ := t.condition("Ready")
	health = map[string]string{"True": "Ready", "False": "Failed"}[ready]
	revision := t.Status.LastAttemptedRevision
	if kind == helmRelease {
		_, revision = t.condition("Released") // names the version of the chart, which ends with the commit
	}
	handled := t.Status.LastHandledReconcileAt == t.Metadata.Annotations[requestedAt]
	return health, health != "" && handled && strings.Contains(revision, commit[:12])
}

// syncTimeout is shorter than the timeouts of Flux, so a scenario fails if Flux waits for an approval.
const syncTimeout = 2 * time.Minute

// awaitSync waits until the tool has synced the newest commit, and returns the health that it shows.
func (s *shop) awaitSync(t *testing.T) (health string) {
	t.Helper()
	framework.EventuallyWithin(t, syncTimeout, "the tool has synced the newest commit", func() error {
		requireRunning(t, s.platform.controllers...)
		state := s.toolState(t)
		// Argo CD leaves a change that came during a sync for its next interval.
		if state.isArgoCDIdle() && state.Status.Sync.Status == "OutOfSync" {
			s.notifyTool(t)
		}
		shown, isSynced := state.syncResult(s.tool.kind, s.head)
		if !isSynced {
			return fmt.Errorf("its status is %+v", state.Status)
		}
		health = shown
		return nil
	})
	return health
}

// awaitHealth waits until the tool shows this health.
func (s *shop) awaitHealth(t *testing.T, want string) {
	t.Helper()
	framework.Eventually(t, "the tool shows "+want, func() error {
		health := s.resync(t)
		if health != want {
			return fmt.Errorf("it shows %s", health)
		}
		return nil
	})
}
