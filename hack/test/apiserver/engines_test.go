// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// enginesVariable is the variable with the directory of the GitOps tools' programs. hack/test/gitops
// builds them, because they are separate modules.
const enginesVariable = "COUNTERSIGN_ENGINES"

// reportMark is the prefix of the lines that hack/test/gitops prints.
const reportMark = "report: "

// tool is a GitOps tool in one of its modes, with a shop that it syncs.
type tool struct {
	*shop
	name, mode string
	git        []*unstructured.Unstructured
	program    io.Writer
	answers    *json.Decoder
}

// request and answer are the messages of package hack/test/gitops/engine. That package belongs to the
// tools' modules, so this one has a copy.
type request struct {
	Do     string            `json:"do"`
	Mode   string            `json:"mode"`
	Git    []json.RawMessage `json:"git,omitempty"`
	Live   json.RawMessage   `json:"live,omitempty"`
	Action string            `json:"action,omitempty"`
}

type answer struct {
	Error    string            `json:"error"`
	Diffs    []string          `json:"diffs"`
	Verdicts map[string]string `json:"verdicts"`
	Message  string            `json:"message"`
	Actions  []string          `json:"actions"`
}

// accounts are the ServiceAccounts of the tools. Those that sync have all rights. The one that runs
// Argo CD's actions can read, patch and delete, as in its default installation.
var accounts = []string{"argocd/argocd-application-controller", "argocd/argocd-server", "flux-system/kustomize-controller"}

// openTools starts all tools in all modes.
func openTools(t *testing.T) []*tool {
	t.Helper()
	programs := os.Getenv(enginesVariable)
	if programs == "" {
		t.Skip("build the GitOps engines first: make test-gitops")
	}
	w := whole.start(t)
	directory := t.TempDir()
	w.install(t, []*unstructured.Unstructured{object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: argocd-server}\n"+
		"rules: [{apiGroups: ['*'], resources: ['*'], verbs: [get, patch, delete]}]")})
	w.giveAccount(t, accounts[0], "cluster-admin", directory)
	w.giveAccount(t, accounts[1], "argocd-server", directory)
	w.giveAccount(t, accounts[2], "cluster-admin", directory)
	argo := []string{filepath.Join(programs, "argocd"),
		"-controller", kubeconfigOf(directory, accounts[0]), "-server", kubeconfigOf(directory, accounts[1]),
		"-argocd-cm", filepath.Join(configDirectory, "gitops/argocd/argocd-cm.yaml")}
	flux := []string{filepath.Join(programs, "flux"),
		"-kubeconfig", kubeconfigOf(directory, accounts[2]), "-examples", filepath.Join(configDirectory, "gitops/flux")}
	return []*tool{
		openTool(t, "argocd", "client-side", argo...),
		openTool(t, "argocd", "server-side", argo...),
		openTool(t, "argocd", "server-side-diff", argo...),
		openTool(t, "argocd", "replace", argo...),
		openTool(t, "flux", "server-side", flux...),
	}
}

// giveAccount creates a ServiceAccount with a ClusterRole and writes its kubeconfig.
func (w *world) giveAccount(t *testing.T, account, role, directory string) {
	t.Helper()
	namespace, name, _ := strings.Cut(account, "/")
	w.install(t, []*unstructured.Unstructured{
		object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: "+namespace+"}"),
		object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: "+name+", namespace: "+namespace+"}"),
		object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: "+name+"}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "+role+"}\n"+
			"subjects: [{kind: ServiceAccount, name: "+name+", namespace: "+namespace+"}]"),
	})
	config, err := w.plane.ServiceAccountConfig(within(t), namespace, name)
	if err != nil {
		t.Fatal(err)
	}
	kubeconfig := identity.NewKubeconfig(config.Host, w.plane.CA())
	identity.AddToken(kubeconfig, name, config.BearerToken)
	if err := identity.WriteKubeconfig(kubeconfig, kubeconfigOf(directory, account)); err != nil {
		t.Fatal(err)
	}
}

func kubeconfigOf(directory, account string) string {
	_, name, _ := strings.Cut(account, "/")
	return filepath.Join(directory, name)
}

func openTool(t *testing.T, name, mode string, command ...string) *tool {
	t.Helper()
	e := &tool{shop: openShop(t), name: name, mode: mode}
	e.addThirdApprover(t) // changes by a program need one more approval
	program := exec.CommandContext(within(t), command[0], command[1:]...)
	program.Stderr = t.Output()
	in, err := program.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := program.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := program.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close() // ends the program
		if err := program.Wait(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	})
	e.program, e.answers = in, json.NewDecoder(bufio.NewReader(out))
	return e
}

// ask sends a request to the tool.
func (e *tool) ask(r request) (a answer, err error) {
	r.Mode = e.mode
	if err := json.NewEncoder(e.program).Encode(r); err != nil {
		return a, fmt.Errorf("send %s: %w", r.Do, err)
	}
	if err := e.answers.Decode(&a); err != nil {
		return a, fmt.Errorf("read the result of %s: %w", r.Do, err)
	}
	if a.Error != "" {
		return a, errors.New(a.Error)
	}
	return a, nil
}

func (e *tool) mustAsk(t *testing.T, r request) answer {
	t.Helper()
	a, err := e.ask(r)
	if err != nil {
		t.Fatalf("%s: %v", r.Do, err)
	}
	return a
}

func (e *tool) inGit(t *testing.T) (all []json.RawMessage) {
	t.Helper()
	for _, o := range e.git {
		all = append(all, asJSON(t, o))
	}
	return all
}

func (e *tool) live(t *testing.T) *unstructured.Unstructured {
	t.Helper()
	o, err := e.admin.resource("releases", e.namespace).Get(within(t), shopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// asJSON encodes an object for the tool.
func asJSON(t *testing.T, o *unstructured.Unstructured) json.RawMessage {
	t.Helper()
	raw, err := o.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// push changes the manifest in Git and syncs it.
func (e *tool) push(t *testing.T, version string, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	o := e.manifest(t, version)
	all(append([]func(*unstructured.Unstructured){withoutReplicas, e.asHandwritten}, changes...)...)(o)
	e.git = []*unstructured.Unstructured{o, e.serviceInGit(t)}
	e.sync(t)
}

// sync applies the manifests in Git. In mode replace it may conflict with the operator, and then
// tries again.
func (e *tool) sync(t *testing.T) (a answer) {
	t.Helper()
	eventually(t, "the Release is in sync", func() string {
		var err error
		a, err = e.ask(request{Do: "sync", Git: e.inGit(t)})
		if err != nil && !strings.Contains(err.Error(), "the object has been modified") {
			t.Fatal(err)
		}
		return text(err)
	})
	return a
}

// withoutReplicas removes spec.replicas, which an autoscaler owns.
func withoutReplicas(o *unstructured.Unstructured) {
	unstructured.RemoveNestedField(o.Object, "spec", "replicas")
}

// asHandwritten changes a manifest so that it differs from the stored object without a change in
// meaning: it omits defaults inside lists, and has unusual quantities and empty maps. In mode
// server-side, Argo CD reports every omitted default inside a list as a difference, for all custom
// resources.
func (e *tool) asHandwritten(o *unstructured.Unstructured) {
	port := func(more fieldsOf) fieldsOf {
		if e.name == "argocd" && e.mode == "server-side" {
			more["protocol"] = "TCP"
		}
		return more
	}
	containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
	maps.Copy(containers[0].(fieldsOf), fieldsOf{
		"ports":          []any{port(fieldsOf{"name": "http", "containerPort": int64(8080)})},
		"env":            []any{fieldsOf{"name": "EMPTY", "value": ""}, fieldsOf{"name": "MODE", "value": "shop"}},
		"resources":      fieldsOf{"requests": fieldsOf{"cpu": "0.1", "memory": "0.0625Gi"}, "limits": fieldsOf{"cpu": "1000m"}},
		"readinessProbe": fieldsOf{"tcpSocket": fieldsOf{"port": "http"}},
		"volumeMounts":   []any{fieldsOf{"name": "scratch", "mountPath": "/scratch"}},
	})
	set("spec.template.spec.containers", containers)(o)
	set("spec.template.spec.volumes", []any{fieldsOf{"name": "scratch", "emptyDir": fieldsOf{}}})(o)
	set("spec.services", []any{fieldsOf{"name": shopName, "ports": []any{int64(80)}}})(o)
	tested(nil)(o)
}

// syncs is the number of additional syncs in each state.
const syncs = 3

// keepsInSync syncs several times without a change in Git. The tool must report no difference, must
// not remove fields that are not in Git, and must write nothing after the first sync.
func (e *tool) keepsInSync(t *testing.T, lost *losses) {
	t.Helper()
	before := e.live(t)
	last := before
	for n := range syncs {
		for _, d := range e.sync(t).Diffs {
			lost.diffs++
			t.Errorf("after sync %d: %s", n+1, d)
		}
		now := e.live(t)
		if n > 0 && written(last, now) {
			lost.diffs++
			t.Errorf("sync %d changed the Release again: resourceVersion %s after %s", n+1, now.GetResourceVersion(), last.GetResourceVersion())
		}
		last = now
	}
	if before.GetGeneration() != last.GetGeneration() {
		lost.diffs++
		t.Errorf("generation was %d and is %d", before.GetGeneration(), last.GetGeneration())
	}
	if len(last.GetFinalizers()) != 1 {
		t.Errorf("finalizers are %v", last.GetFinalizers())
	}
	for key, value := range before.GetAnnotations() {
		if got := last.GetAnnotations()[key]; (mustStay(key) || key == remarked && e.mode != "replace") && got != value {
			lost.votes++
			t.Errorf("annotation %s was %q and is %q", key, value, got)
		}
	}
}

// written reports whether anything except the status was written between two reads.
func written(before, after *unstructured.Unstructured) bool {
	if before.GetResourceVersion() == after.GetResourceVersion() {
		return false
	}
	if reflect.DeepEqual(before.Object["status"], after.Object["status"]) {
		return true
	}
	rest := func(o *unstructured.Unstructured) map[string]any {
		o = o.DeepCopy()
		o.SetResourceVersion("")
		o.SetManagedFields(slices.DeleteFunc(o.GetManagedFields(), func(f metav1.ManagedFieldsEntry) bool { return f.Subresource == "status" }))
		delete(o.Object, "status")
		return o.Object
	}
	return !reflect.DeepEqual(rest(before), rest(after))
}

// mustStay reports whether a sync must keep an annotation. These are votes, requests, their
// receipts and the list of authors.
func mustStay(key string) bool {
	return slices.ContainsFunc([]string{
		v1alpha1.VotePrefix, v1alpha1.ReceiptPrefix, v1alpha1.CommentPrefix, v1alpha1.AuthorsAnnotation, v1alpha1.AuthorsReceiptAnnotation,
		v1alpha1.RollbackAnnotation, v1alpha1.AbortAnnotation, v1alpha1.RetryAnnotation, v1alpha1.RestartAnnotation,
	}, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// remarked is an annotation that is not in Git.
const remarked = "example.com/remarked"

// losses are the counters in the last line of the report.
type losses struct{ diffs, votes int }

// judged returns the results of the tool in the format of the report.
func (e *tool) judged(t *testing.T) (verdicts string, actions []string) {
	t.Helper()
	a := e.mustAsk(t, request{Do: "judge", Live: asJSON(t, e.live(t))})
	t.Logf("%s: %s", a.Verdicts, a.Message)
	var list []string
	for _, who := range slices.Sorted(maps.Keys(a.Verdicts)) {
		list = append(list, who+" "+a.Verdicts[who])
	}
	return strings.Join(list, ", "), a.Actions
}
