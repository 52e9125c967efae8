// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/test/framework"
)

// WholeChart is a shop whose developer deploys testdata/whole-chart.yaml with Helm, and may not delete Releases.
type WholeChart struct{ *HelmShop }

// These are values of that chart.
const (
	WebOnly  = `apps: {shop: {}}, release: {paused: false}`
	ListsAPI = `services: [{name: shop}, {name: api}], workloads: [{name: shop}, {name: api, strategy: InPlace}]`
	WithAPI  = `apps: {shop: {}, api: {}}, release: {` + ListsAPI + `}`
	// NeverReady is a value of an app whose simulated Pods do not become ready.
	NeverReady = `podAnnotations: {local.countersign.dev/unready: "true"}`
)

func OpenWholeChart(t *testing.T) WholeChart {
	t.Helper()
	template, err := os.ReadFile("../harness/testdata/whole-chart.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return WholeChart{openDevelopersChart(t, string(template))}
}

func (s WholeChart) TryUpgrade(t *testing.T, tag, values string, flags ...string) (output string, err error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "values.yaml")
	if err := os.WriteFile(file, []byte("{tag: "+tag+", "+strings.ReplaceAll(values, "\t", " ")+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	return s.Helm.Try(t, append([]string{"upgrade", "--install", "shop", s.Chart, "--values", file}, flags...)...)
}

// DeployChart runs helm upgrade, which has to succeed and to print some texts.
func (s WholeChart) DeployChart(t *testing.T, tag, values string, says ...string) (output string) {
	t.Helper()
	output, err := s.TryUpgrade(t, tag, values)
	WantsOutput(t, output, err == nil, says)
	return output
}

func (s WholeChart) AwaitGate(t *testing.T) *v1alpha2.CandidateStatus {
	t.Helper()
	return s.Await(t, "the candidate waits for approvals", func(r *v1alpha2.Release) bool {
		return r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.ObservedGeneration == r.Generation && r.Status.Candidate.Digest != ""
	}).Status.Candidate
}

func (s WholeChart) VoteAtGate(t *testing.T) (digest string) {
	t.Helper()
	digest = s.AwaitGate(t).Digest
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	return digest
}

func (s WholeChart) Ship(t *testing.T, tag, values string, says ...string) {
	t.Helper()
	s.DeployChart(t, tag, values, says...)
	s.AwaitActive(t, s.VoteAtGate(t))
	s.AwaitStable(t)
}

func (s WholeChart) RollBack(t *testing.T) {
	t.Helper()
	active := s.Release(t).Status.Active
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, active.Digest)
	s.AwaitActive(t, active.Replaced)
}

// Reached describes the ready Pods that a Service selects, such as "api:v1 api:v1", or "api:v1(wrong port)".
func (s WholeChart) Reached(t *testing.T, service string) string {
	t.Helper()
	stored, err := s.Admin.Resource("services", s.Namespace).Get(framework.Context(), service, metav1.GetOptions{})
	if err != nil {
		return "no Service"
	}
	var svc corev1.Service
	Into(t, stored.Object, &svc)

	var all []string
	for _, item := range s.List(t, "pods") {
		var pod corev1.Pod
		Into(t, item.Object, &pod)
		if len(ReadyPods(t, item)) == 0 || !labels.SelectorFromSet(svc.Spec.Selector).Matches(labels.Set(pod.Labels)) {
			continue
		}
		container := pod.Spec.Containers[0]
		line := pod.Labels["app"] + ":" + imageref.Parse(container.Image).Tag
		if container.Ports[0].ContainerPort != svc.Spec.Ports[0].TargetPort.IntVal {
			line += "(wrong port)"
		}
		all = append(all, line)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (s WholeChart) WantsReached(t *testing.T, service, want string) {
	t.Helper()
	if got := s.Reached(t, service); got != want {
		t.Fatalf("Service %s reaches %q, want %q: %s", service, got, want, framework.Describe(s.Release(t)))
	}
}

func (s WholeChart) AwaitReached(t *testing.T, service, want string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("Service %s reaches %q", service, want), func() error {
		if got := s.Reached(t, service); got != want {
			return fmt.Errorf("it reaches %q", got)
		}
		return nil
	})
}

func (s WholeChart) AwaitDeployment(t *testing.T, name, what string, done func(*appsv1.Deployment) bool) {
	t.Helper()
	framework.Eventually(t, "Deployment "+name+" "+what, func() error {
		stored, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		var deployment appsv1.Deployment
		Into(t, stored.Object, &deployment)
		if !done(&deployment) {
			return fmt.Errorf("got %v, %v, %v", deployment.Labels, deployment.Annotations, deployment.Status)
		}
		return nil
	})
}

func (s WholeChart) AwaitBlocker(t *testing.T, parts ...string) {
	t.Helper()
	s.Await(t, fmt.Sprintf("a blocker says %q", parts), func(r *v1alpha2.Release) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(string(Raw(t, r.Status.Blockers)), part) })
	})
}

// DeleteAsAdvised runs the command for a Service that Helm has left behind.
func (s *Shop) DeleteAsAdvised(t *testing.T, service string) {
	t.Helper()
	command := "kubectl delete service " + service + " -n " + s.Namespace
	s.AwaitRiskEvent(t, command)
	s.Says(t, "dev", command, true)
}

// HookOfChart returns a hook for the value "objects". Its Pods have the labels of the web Pods.
func HookOfChart(name, events string) string {
	return `{apiVersion: batch/v1, kind: Job, metadata: {name: ` + name + `, annotations: {helm.sh/hook: "` + events + `"}},
		spec: {template: {metadata: {labels: {app: shop}},
		spec: {restartPolicy: Never, containers: [{name: app, image: "countersign.local/demoapp:{{ .Values.tag }}"}]}}}}`
}

// Propose runs helm upgrade, and waits until the whole upgrade awaits approval.
func (s WholeChart) Propose(t *testing.T, tag, values string) *v1alpha2.CandidateStatus {
	t.Helper()
	s.DeployChart(t, tag, values)
	s.AwaitSources(t)
	return s.AwaitGate(t)
}

// PairOf returns the values for a frontend and a backend, which are both blue/green.
func PairOf(api, release string) string {
	return fmt.Sprintf(`apps: {shop: {}, api: {%s}},
		release: {workloads: [{name: shop}, {name: api}], services: [{name: shop}, {name: api}], %s}`, api, release)
}

const OwnServices = "revisionServices: true, abortScaleDownDelaySeconds: 600, keepPreviousPods: true"

// ServiceBehind returns the Service that a Pod resolves a name to, as the kubelet and the cluster's DNS would.
func (s WholeChart) ServiceBehind(t *testing.T, pod *corev1.PodSpec, hostname string) string {
	t.Helper()
	i := slices.IndexFunc(pod.HostAliases, func(alias corev1.HostAlias) bool { return slices.Contains(alias.Hostnames, hostname) })
	if i < 0 {
		return strings.Split(hostname, ".")[0]
	}
	for _, item := range s.List(t, "services") {
		var svc corev1.Service
		Into(t, item.Object, &svc)
		if svc.Spec.ClusterIP == pod.HostAliases[i].IP {
			return svc.Name
		}
	}
	return "none"
}

// Frontends returns the Pods of workload shop that are not terminating.
func (s WholeChart) Frontends(t *testing.T) []corev1.Pod {
	t.Helper()
	return slices.DeleteFunc(s.Pods(t, client.MatchingLabels{"app": "shop"}), func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil })
}

// AwaitCalls waits until the frontends reach these backends by the name of the Service, such as "v1>api:v1 v2>api:v2".
func (s WholeChart) AwaitCalls(t *testing.T, want string) {
	t.Helper()
	framework.Eventually(t, "the calls are "+want, func() error {
		var calls []string
		for _, pod := range s.Frontends(t) {
			service := s.ServiceBehind(t, &pod.Spec, "api")
			if byFullName := s.ServiceBehind(t, &pod.Spec, "api."+s.Namespace+".svc.cluster.local"); byFullName != service {
				return fmt.Errorf("Pod %s reaches %s and %s", pod.Name, service, byFullName)
			}
			calls = append(calls, imageref.Parse(pod.Spec.Containers[0].Image).Tag+">"+s.Reached(t, service))
		}
		slices.Sort(calls)
		if got := strings.Join(calls, " "); got != want {
			return fmt.Errorf("they are %s: %s", got, framework.Describe(s.Release(t)))
		}
		return nil
	})
}

func (s WholeChart) RevisionServices(t *testing.T) (names []string) {
	t.Helper()
	for _, svc := range s.List(t, "services") {
		if svc.GetLabels()[v1alpha2.RoleLabel] == v1alpha2.RoleRevision {
			names = append(names, svc.GetName())
		}
	}
	return names
}
