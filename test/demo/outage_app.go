// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/e2e/faults/soak"
)

// outageSpec is the spec of all Releases of make outage. All times and thresholds are the defaults.
const outageSpec = `
services: [{name: shop}]
checks:
  beforeSwitch: [{name: smoke, http: {path: /healthz, port: http}}]
  afterSwitch: [{name: live, http: {path: /healthz, port: http}}]
template:
  metadata: {labels: {app: shop}}
  spec:
    containers:
    - name: app
      imagePullPolicy: Never
      resources: {requests: {cpu: 10m}}
      ports: [{name: http, containerPort: 8080}]
      readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 3}
`

// onCall gives erin the role that config/samples/people.yaml gives to on-call engineers.
const onCall = `---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: NAMESPACE, name: on-call}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: release-approver}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: sre-oncall}]
`

// app is the Release of one scenario, with the people who work on it. After a failed step, all
// later steps do nothing.
type app struct {
	*installation
	watcher
	ctx   context.Context
	drill *drill
	// log has the steps. It is printed if the scenario fails.
	log bytes.Buffer
	// notes are measurements for the scenario's line.
	notes []string
	// neighbors are the programs that the scenario has started, such as Prometheus.
	neighbors []*exec.Cmd
	// misstated is true if the step that failed waited for a statement of the status.
	misstated bool
}

func (d *drill) newApp(ctx context.Context, namespace string) (*app, error) {
	a := &app{ctx: ctx, drill: d}
	a.nodes = d.cluster.Nodes()
	s, err := story.New(ctx, d.cluster, ".", types.NamespacedName{Namespace: namespace, Name: "shop"}, &a.log)
	a.installation = &installation{demo: &demo{Story: s, cluster: d.cluster, real: true}, helm: d.helm}
	return a, err
}

// begin creates the namespace and promotes v1.
func (a *app) begin(changes ...change) {
	setStage(a.Story, "8080")
	a.applyHere("the rights of on-call", onCall)
	a.release("v1", append(changes, observeFor(1))...)
	a.approveAll()
	a.AwaitPhase(v1alpha1.PhaseStable)
}

// leave ends the witness and deletes the namespace, so that later scenarios have the machine.
func (a *app) leave() {
	a.dismiss()
	_ = a.Client.Delete(a.ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: a.Release.Namespace}}) // the cluster ends anyway
}

// try repeats a step until it succeeds, as people do.
func (a *app) try(what string, step func() error) { a.tryFor(story.Patience, what, step) }

// tryFor is try for a step that has to wait for a default of the product or of another program.
func (a *app) tryFor(limit time.Duration, what string, step func() error) {
	a.step(what)
	a.repeat(limit, what, step)
}

// repeat is tryFor without a line in the log.
func (a *app) repeat(limit time.Duration, what string, step func() error) {
	for until := time.Now().Add(limit); a.Err() == nil; a.pause(250 * time.Millisecond) {
		err := step()
		if err == nil {
			return
		}
		if time.Now().After(until) {
			a.Fail("%s: %w", what, err)
		}
	}
}

// must does a step once.
func (a *app) must(what string, step func() error) {
	if a.step(what); a.Err() == nil {
		if err := step(); err != nil {
			a.Fail("%s: %w", what, err)
		}
	}
}

func (a *app) step(what string) { a.Say("%s %s", time.Now().UTC().Format(time.TimeOnly), what) }

// pause lets a fault last.
func (a *app) pause(d time.Duration) {
	if a.Err() != nil {
		return
	}
	select {
	case <-a.ctx.Done():
		a.Fail("%w", a.ctx.Err())
	case <-time.After(d):
	}
}

// as sends a request with the login of a user.
func (a *app) as(user, what string, request func(client.Client) error) {
	a.try(user+" "+what, func() error {
		config, err := a.cluster.Config(user)
		if err != nil {
			return err
		}
		c, err := client.New(config, client.Options{Scheme: a.Client.Scheme(), Mapper: a.Client.RESTMapper()})
		if err != nil {
			return err
		}
		return request(c)
	})
}

func (a *app) annotate(user, key, value string) {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, key, value)
	a.as(user, "sets "+key, func(c client.Client) error {
		return c.Patch(a.ctx, a.object(), client.RawPatch(types.MergePatchType, patch))
	})
}

func (a *app) object() *v1alpha1.Release {
	return &v1alpha1.Release{ObjectMeta: metav1.ObjectMeta{Namespace: a.Release.Namespace, Name: a.Release.Name}}
}

// change is a difference from outageSpec.
type change = func(*v1alpha1.ReleaseSpec)

func observeFor(seconds int32) change {
	return func(spec *v1alpha1.ReleaseSpec) { spec.ObservationSeconds = seconds }
}

func specOf(version string, changes ...change) (spec v1alpha1.ReleaseSpec) {
	if err := yaml.UnmarshalStrict([]byte(outageSpec), &spec); err != nil {
		panic(err) // it is a constant
	}
	spec.Template.Spec.Containers[0].Image = local.DemoImage(version)
	for _, change := range changes {
		change(&spec)
	}
	return spec
}

// submit applies a version of the application as a developer.
func (a *app) submit(version string, changes ...change) {
	a.as("dev", "applies "+version, func(c client.Client) error {
		rel := a.object()
		if err := c.Get(a.ctx, a.Release, rel); client.IgnoreNotFound(err) != nil {
			return err
		}
		base := client.MergeFrom(rel.DeepCopy())
		rel.Spec = specOf(version, changes...)
		if rel.UID == "" {
			return c.Create(a.ctx, rel)
		}
		return c.Patch(a.ctx, rel, base)
	})
}

// retarget changes the target port in the manifest of the Service as a developer.
func (a *app) retarget(port int) {
	patch := fmt.Appendf(nil, `{"spec":{"ports":[{"name":"http","port":80,"targetPort":%d}]}}`, port)
	a.as("dev", fmt.Sprint("moves the Service to port ", port), func(c client.Client) error {
		svc := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: a.Release.Namespace, Name: a.Release.Name}}
		return c.Patch(a.ctx, svc, client.RawPatch(types.MergePatchType, patch))
	})
}

// release applies a version, and waits until people can vote on it.
func (a *app) release(version string, changes ...change) {
	a.submit(version, changes...)
	a.AwaitCandidate(0)
}

// approveAll approves the candidate as alice and bob, and waits for the switch.
func (a *app) approveAll() {
	rel := a.AwaitCandidate(0)
	for _, user := range []string{"alice", "bob"} {
		a.annotate(user, v1alpha1.VotePrefix+user, digestOf(rel))
	}
	a.awaitSwitch(rel)
}

// promote gets the candidate approved, and returns when it answers on both kinds of connections.
func (a *app) promote() {
	a.approveAll()
	a.reconnect(activeVersion(a.current()))
}

// podsOf returns the Pods that are not being deleted.
func (a *app) podsOf(namespace string, labels client.MatchingLabels) []corev1.Pod {
	var pods corev1.PodList
	a.repeat(story.Patience, "list Pods", func() error { return a.Client.List(a.ctx, &pods, client.InNamespace(namespace), labels) })
	return slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil })
}

func (a *app) podsWith(version string) []corev1.Pod {
	return slices.DeleteFunc(a.podsOf(a.Release.Namespace, nil), func(p corev1.Pod) bool {
		return versionOf(p.Spec.Containers[0].Image) != version || p.Labels[v1alpha1.JobLabel] != ""
	})
}

// running is podsWith for a version that has to have Pods.
func (a *app) running(version string) []corev1.Pod {
	pods := a.podsWith(version)
	if len(pods) == 0 {
		a.Fail("no Pod runs %s", version)
	}
	return pods
}

// post sends a request such as /sick to Pods. It needs no API server.
func (a *app) post(pods []corev1.Pod, path string) {
	for i := range pods {
		a.blame(versionOf(pods[i].Spec.Containers[0].Image))
		a.must("POST "+path+" to "+pods[i].Name, func() error { return postTo(a.ctx, a.cluster, &pods[i], path) })
	}
}

// sicken makes a version answer with errors. Its Pods stay ready.
func (a *app) sicken(version string) { a.post(a.running(version), "/sick") }

// says waits until a condition is True with a reason.
func (a *app) says(condition, reason string) {
	a.step("the status should say " + condition + "/" + reason)
	before := a.Err()
	a.Await("the status says "+condition+"/"+reason, func(r *v1alpha1.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, condition)
		return r.Status.ObservedGeneration == r.Generation && c != nil && c.Status == metav1.ConditionTrue && c.Reason == reason
	})
	a.misstated = a.misstated || before == nil && a.Err() != nil
}

// rollBack requests the rollback of v2 as on-call.
func (a *app) rollBack() {
	if rel := a.current(); a.Err() == nil {
		a.blame("v2")
		a.annotate("erin", v1alpha1.RollbackAnnotation, rel.Status.Active.RollbackRequest())
	}
}

// rolledBack waits until v2 is rolled back and serves nobody. It returns how long that took for
// open connections.
func (a *app) rolledBack() time.Duration {
	rel := a.Await("v2 is rolled back", func(r *v1alpha1.Release) bool {
		return activeVersion(r) == "v1" && r.Status.Switch.Reason == v1alpha1.SwitchRollback && r.Status.Switch.PatchTime != nil
	})
	if a.serves("v1"); a.Err() != nil {
		return 0
	}
	took := a.testimony().Lingered("v2", rel.Status.Switch.StartTime.Time)
	if took > soak.ReconnectWithin {
		a.Fail("open connections reached v2 for %.0f s after the rollback, want at most %s", took.Seconds(), soak.ReconnectWithin)
	}
	return took
}

// versionOf returns the tag of an image.
func versionOf(image string) string {
	image, _, _ = strings.Cut(image, "@")
	_, tag, _ := strings.Cut(image, ":")
	return tag
}

func activeVersion(rel *v1alpha1.Release) string {
	for _, h := range rel.Status.History {
		if rel.Status.Active != nil && h.Digest == rel.Status.Active.Digest {
			return versionOf(h.Image)
		}
	}
	return ""
}
