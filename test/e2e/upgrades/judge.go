// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/framework"
)

// A failure is what a story has found. Its kind is one of the three totals.
type failure struct {
	kind, text string
	// slowTool is true if the tool needed longer than operatorWaits for the last change.
	slowTool bool
}

const (
	difference = "differences"
	unapproved = "unapproved"
	stalled    = "stalled"
)

func (f *failure) Error() string { return f.kind + ": " + f.text }

func fail(kind, format string, args ...any) *failure {
	return &failure{kind: kind, text: fmt.Sprintf(format, args...)}
}

// A snapshot has the objects of one namespace, from a cache that all stories share.
type snapshot struct {
	// pods are those of Deployments, and hookPods those with the template of the hook.
	pods        corev1.PodList
	hookPods    []corev1.Pod
	services    corev1.ServiceList
	slices      discoveryv1.EndpointSliceList
	configMaps  corev1.ConfigMapList
	deployments appsv1.DeploymentList
	cronJobs    batchv1.CronJobList
	releases    v1alpha1.ReleaseList
}

func (l *lab) snapshot(ctx context.Context, namespace string) (s snapshot, err error) {
	for _, list := range []client.ObjectList{&s.releases, &s.services, &s.slices, &s.pods, &s.configMaps, &s.deployments, &s.cronJobs} {
		err = errors.Join(err, l.cache.List(ctx, list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy))
	}
	s.hookPods = slices.DeleteFunc(slices.Clone(s.pods.Items), func(p corev1.Pod) bool { return p.Labels["app"] != "hook" })
	s.pods.Items = slices.DeleteFunc(s.pods.Items, func(p corev1.Pod) bool {
		return p.DeletionTimestamp != nil || p.Labels[v1alpha1.StepLabel] != "" || p.Labels[v1alpha1.PinLabel] != "" || p.Labels["app"] == "hook"
	})
	return s, err
}

// release returns the Release, or an empty one.
func (s *snapshot) release() *v1alpha1.Release {
	if len(s.releases.Items) == 0 {
		return &v1alpha1.Release{}
	}
	return &s.releases.Items[0]
}

// code describes the template of a Pod, without what Countersign adds to it.
func code(m metav1.ObjectMeta, pod corev1.PodSpec) string {
	c := pod.Containers[0]
	image, _, _ := strings.Cut(c.Image, "@")
	text := fmt.Sprint(m.Labels["app"], " ", image, " ", m.Annotations["checksum"], " ", c.Args, " as ", cmp.Or(pod.ServiceAccountName, "default"))
	for _, port := range c.Ports {
		text += fmt.Sprint(" on ", port.ContainerPort)
	}
	return text
}

// webCode returns the code of the web Pods with these values.
func (v values) webCode() string {
	var d appsv1.Deployment
	utilruntime.Must(runtime.DefaultUnstructuredConverter.FromUnstructured(v.objects("")["Deployment/shop"].Object, &d))
	return code(d.Spec.Template.ObjectMeta, d.Spec.Template.Spec)
}

// allCode returns the code of the web Pods, the workers and the hook with these values.
func (v values) allCode() (all []string) {
	for _, object := range v.objects("") {
		if fields, has, _ := unstructured.NestedMap(object.Object, "spec", "template"); has {
			var template corev1.PodTemplateSpec
			utilruntime.Must(runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &template))
			all = append(all, code(template.ObjectMeta, template.Spec))
		}
	}
	return all
}

// runs adds the data that a new container would read.
func (s *snapshot) runs(m metav1.ObjectMeta, pod corev1.PodSpec) string {
	for _, c := range s.configMaps.Items {
		if c.Name == pod.Containers[0].EnvFrom[0].ConfigMapRef.Name {
			return fmt.Sprint(code(m, pod), " with ", c.Data)
		}
	}
	return code(m, pod) + " without its ConfigMap"
}

// facts returns what users can notice, by object: what each Service answers, the running Pods, the CronJobs that start
// Jobs, and what each Deployment of the chart reports. The idle color is not among them.
func (s *snapshot) facts() map[string][]string {
	facts, pods, color := map[string][]string{}, map[string]string{}, ""
	for _, svc := range s.services.Items {
		if svc.Name == "shop" {
			color = svc.Spec.Selector[v1alpha1.ColorLabel]
		}
		if svc.Labels[v1alpha1.RoleLabel] != v1alpha1.RolePreview {
			facts["Service "+svc.Name] = []string{fmt.Sprint("port ", svc.Spec.Ports[0].Port)}
		}
	}
	for _, p := range s.pods.Items {
		if pods[p.Name] = s.runs(p.ObjectMeta, p.Spec); cmp.Or(p.Labels[v1alpha1.ColorLabel], color) == color {
			facts["Pods"] = append(facts["Pods"], pods[p.Name])
		}
	}
	for _, slice := range s.slices.Items {
		service := "Service " + slice.Labels[discoveryv1.LabelServiceName]
		for _, e := range slice.Endpoints {
			if facts[service] != nil && ptr.Deref(e.Conditions.Ready, true) && len(slice.Ports) > 0 {
				facts[service] = append(facts[service], fmt.Sprint("to ", *slice.Ports[0].Port, " of ", pods[e.TargetRef.Name]))
			}
		}
	}
	for _, c := range s.cronJobs.Items {
		if pod := c.Spec.JobTemplate.Spec.Template; !ptr.Deref(c.Spec.Suspend, false) {
			facts["CronJobs"] = append(facts["CronJobs"], s.runs(pod.ObjectMeta, pod.Spec))
		}
	}
	for _, d := range s.deployments.Items {
		if st := d.Status; d.Labels[v1alpha1.ReleaseLabel] == "" {
			facts["Deployment "+d.Name] = []string{fmt.Sprint(st.ObservedGeneration == d.Generation, st.Replicas, st.UpdatedReplicas, st.ReadyReplicas, st.AvailableReplicas)}
		}
	}
	for _, lines := range facts {
		slices.Sort(lines)
	}
	return facts
}

// intended removes the differences to the twin that we intend. The others are in play.go, where a story expects them:
//
//   - A Release stalls after a veto, until somebody applies another revision.
//   - Going back by more than one step needs votes.
//   - A rollback has no warm Pods after a complete candidate.
//   - A Service that a tool deletes and creates again has a gap, as in the twin.
func (p *play) intended(have, twin map[string][]string) {
	for _, key := range sets.List(sets.KeySet(have).Union(sets.KeySet(twin))) {
		kind, name, _ := strings.Cut(key, " ")
		listed := slices.Contains(slices.Concat(p.written.Services, p.written.Workers, []string{"shop"}), name)
		approved := slices.Contains(slices.Concat(p.approved.Services, p.approved.Workers, []string{"shop"}), name)
		switch {
		case name != "" && listed != approved: // the tool has created or deleted the object itself, before the approval
		case kind == "Deployment" && !p.written.Release: // without a Release, nothing reports the Pods
		case kind == "Deployment" && p.inTwin.keptReplicas[name] > 0: // it reports no more Pods than its spec has
			pods := p.written.Replicas
			twin[key] = []string{fmt.Sprint(true, pods, pods, pods, pods)}
			continue
		default:
			continue
		}
		delete(have, key)
		delete(twin, key)
	}
}

// differs returns the first difference to the twin, or nil.
func (p *play) differs(s, twin *snapshot) *failure {
	have, want := s.facts(), twin.facts()
	p.intended(have, want)
	for _, key := range sets.List(sets.KeySet(have).Union(sets.KeySet(want))) {
		if !slices.Equal(have[key], want[key]) {
			return fail(difference, "%s\n  have %q\n  twin %q", key, have[key], want[key])
		}
	}
	return nil
}

// bounds are what must hold at every moment of a change.
type bounds struct {
	// code is that of all Pods that people have approved so far.
	code sets.Set[string]
	// least is the number of Pods that the Service shop and each of these workers keep.
	least   int
	workers []string
}

// broken returns the first violation of the bounds, or nil.
func (b bounds) broken(s *snapshot) *failure {
	for _, p := range slices.Concat(s.pods.Items, s.hookPods) {
		if runs := code(p.ObjectMeta, p.Spec); p.Labels["app"] != "shop" && !b.code.Has(runs) { // only web Pods have a preview
			return fail(unapproved, "Pod %s has started: %s", p.Name, runs)
		}
	}

	ready := map[string]int{}
	for _, p := range s.pods.Items {
		if p.Status.Phase != corev1.PodRunning {
			continue
		}
		ready[p.Labels["app"]]++
		for _, svc := range s.services.Items {
			if len(svc.Spec.Selector) == 0 || !labels.SelectorFromValidatedSet(svc.Spec.Selector).Matches(labels.Set(p.Labels)) {
				continue
			}
			if ready["Service "+svc.Name]++; svc.Labels[v1alpha1.RoleLabel] == v1alpha1.RoleActive && !b.code.Has(code(p.ObjectMeta, p.Spec)) {
				return fail(unapproved, "Service %s selects Pod %s: %s", svc.Name, p.Name, code(p.ObjectMeta, p.Spec))
			}
		}
	}
	for _, name := range append([]string{"Service shop"}, b.workers...) {
		if ready[name] < b.least {
			return fail(difference, "the capacity of %s has dropped to %d Pods, want at least %d", name, ready[name], b.least)
		}
	}
	return nil
}

// The results of kubectl rollout status.
const (
	rolloutComplete = "successfully rolled out"
	rolloutFailed   = "exceeded its progress deadline"
)

// compareRollouts runs kubectl rollout status for the application and for its twin. Both have to end with one result.
func (p *play) compareRollouts(ctx context.Context, want string) error {
	for _, namespace := range []string{p.namespace, p.twin} {
		result := rolloutComplete
		err := framework.Kubectl(ctx, p.plane, "rollout", "status", "deployment/shop", "--namespace="+namespace, "--timeout="+patience.String())
		if err != nil {
			result = err.Error()
		}
		if !strings.Contains(result, want) {
			return fail(difference, "kubectl rollout status in %s\n  have %q\n  want %q", namespace, result, want)
		}
	}
	return nil
}
