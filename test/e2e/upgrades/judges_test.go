// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upgrades

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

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

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/framework/simulated"
)

// A failure is a violated expectation. Shrinking preserves its kind.
type failure struct{ kind, text string }

const (
	difference = "difference"
	unapproved = "unapproved"
	stalled    = "stalled"
)

func (f *failure) Error() string { return f.kind + ": " + f.text }

func fail(kind, format string, args ...any) *failure {
	return &failure{kind: kind, text: fmt.Sprintf(format, args...)}
}

// A snapshot has the objects of one namespace, from a cache that all scenarios share.
type snapshot struct {
	// pods are those of Deployments, and hookPods those with the template of the hook.
	pods        corev1.PodList
	hookPods    []corev1.Pod
	services    corev1.ServiceList
	slices      discoveryv1.EndpointSliceList
	configMaps  corev1.ConfigMapList
	deployments appsv1.DeploymentList
	cronJobs    batchv1.CronJobList
	releases    v1alpha2.ReleaseList
	accounts    corev1.ServiceAccountList
}

func takeSnapshot(cluster *simulated.Cluster, namespace string) (*snapshot, error) {
	s := &snapshot{}
	err := cluster.ListCached(namespace, &s.releases, &s.services, &s.slices, &s.pods, &s.configMaps, &s.deployments, &s.cronJobs, &s.accounts)
	s.hookPods = slices.DeleteFunc(slices.Clone(s.pods.Items), func(p corev1.Pod) bool { return p.Labels["app"] != "hook" })
	s.pods.Items = slices.DeleteFunc(s.pods.Items, func(p corev1.Pod) bool {
		runsOnce := p.Labels[v1alpha2.PrePromotionJobLabel] != "" || p.Labels[v1alpha2.PinLabel] != "" || p.Labels["app"] == "hook"
		return runsOnce || p.DeletionTimestamp != nil
	})
	return s, err
}

// release returns the Release, or an empty one.
func (s *snapshot) release() *v1alpha2.Release {
	if len(s.releases.Items) == 0 {
		return &v1alpha2.Release{}
	}
	return &s.releases.Items[0]
}

// code describes the template of a Pod, without what Countersign adds to it.
func code(m metav1.ObjectMeta, pod corev1.PodSpec) string {
	c := pod.Containers[0]
	image, _, _ := strings.Cut(c.Image, "@")
	account := cmp.Or(pod.ServiceAccountName, "default")
	text := fmt.Sprint(m.Labels["app"], " ", image, " ", m.Annotations["checksum"], " ", c.Args, " as ", account)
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

// allCode returns the code of all Deployments and of the hook with these values.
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
	facts := map[string][]string{}
	pods := map[string]string{}
	color := ""
	for _, svc := range s.services.Items {
		if svc.Name == "shop" {
			color = svc.Spec.Selector[v1alpha2.ColorLabel]
		}
		if svc.Labels[v1alpha2.RoleLabel] != v1alpha2.RolePreview {
			facts["Service "+svc.Name] = []string{fmt.Sprint("port ", svc.Spec.Ports[0].Port)}
		}
	}
	for _, p := range s.pods.Items {
		pods[p.Name] = s.runs(p.ObjectMeta, p.Spec)
		if cmp.Or(p.Labels[v1alpha2.ColorLabel], color) == color {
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
		if st := d.Status; d.Labels[v1alpha2.ReleaseLabel] == "" {
			isCurrent := st.ObservedGeneration == d.Generation
			facts["Deployment "+d.Name] = []string{fmt.Sprint(isCurrent, st.Replicas, st.UpdatedReplicas, st.ReadyReplicas, st.AvailableReplicas)}
		}
	}
	for _, lines := range facts {
		slices.Sort(lines)
	}
	return facts
}

// intended removes the differences to the twin that we intend. The others are in run_test.go, where a scenario expects them:
//
//   - A Release stalls after a veto, until somebody applies another revision.
//   - Going back by more than one step needs votes.
//   - A rollback has no warm Pods after a complete candidate.
//   - A Service that a tool deletes and creates again has a gap, as in the twin.
func (r *run) intended(have, twin map[string][]string) {
	for _, key := range sets.List(sets.KeySet(have).Union(sets.KeySet(twin))) {
		kind, name, _ := strings.Cut(key, " ")
		listed := slices.Contains(slices.Concat(r.written.Services, r.written.Workers, []string{"shop"}), name)
		approved := slices.Contains(slices.Concat(r.approved.Services, r.approved.Workers, []string{"shop"}), name)
		switch {
		case name != "" && listed != approved: // the tool has created or deleted the object itself, before the approval
		case kind == "Deployment" && !r.written.Release: // without a Release, nothing reports the Pods
		case kind == "Deployment" && r.inTwin.keptReplicas[name] > 0: // it reports no more Pods than its spec has
			pods := r.written.Replicas
			twin[key] = []string{fmt.Sprint(true, pods, pods, pods, pods)}
			continue
		default:
			continue
		}
		delete(have, key)
		delete(twin, key)
	}
}

// addLeftOverServices expects each Service that a rollback or a revert has removed from the chart. Until the next promotion, it keeps
// its port, and has the same endpoints as Service shop.
func (r *run) addLeftOverServices(twin map[string][]string) {
	isPort := func(fact string) bool { return strings.HasPrefix(fact, "port ") }
	endpoints := slices.DeleteFunc(slices.Clone(twin["Service shop"]), isPort)
	for name, port := range r.servicePorts {
		if !slices.Contains(r.approved.Services, name) {
			twin["Service "+name] = append([]string{fmt.Sprint("port ", port)}, endpoints...)
		}
	}
}

// failVetoedRollouts expects no updated Pods in each Deployment whose template a veto has stopped. That makes Helm and kubectl fail.
func (s *snapshot) failVetoedRollouts(twin map[string][]string) {
	status := s.release().Status
	if status.Phase != v1alpha2.PhaseRejected || status.Active == nil {
		return
	}
	for _, source := range status.Candidate.Sources {
		key := string(source.Kind) + " " + source.Name
		if source.Kind != v1alpha2.Deployment || twin[key] == nil || slices.Contains(status.Active.Sources, source) {
			continue
		}
		const updatedReplicas = 2
		counts := strings.Fields(twin[key][0])
		counts[updatedReplicas] = "0"
		twin[key] = []string{strings.Join(counts, " ")}
	}
}

// differs returns the first difference to the twin, or nil.
func (r *run) differs(s, twin *snapshot) *failure {
	have := s.facts()
	want := twin.facts()
	r.addLeftOverServices(want)
	r.intended(have, want)
	s.failVetoedRollouts(want)
	for _, key := range sets.List(sets.KeySet(have).Union(sets.KeySet(want))) {
		if !slices.Equal(have[key], want[key]) {
			return fail(difference, "%s\n  have %q\n  twin %q", key, have[key], want[key])
		}
	}
	return nil
}

// invariants are what must hold at every moment of a change.
type invariants struct {
	// code is that of all Pods that people have approved so far.
	code sets.Set[string]
	// least is the number of Pods that the Service shop and each of these workers keep.
	least   int
	workers []string
}

// check returns the first violation of the invariants, or nil.
func (b invariants) check(s *snapshot) *failure {
	for _, p := range slices.Concat(s.pods.Items, s.hookPods) {
		hasPreview := p.Labels["app"] == "shop" || p.Labels[v1alpha2.ColorLabel] != ""
		if runs := code(p.ObjectMeta, p.Spec); !hasPreview && !b.code.Has(runs) {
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
			ready["Service "+svc.Name]++
			if svc.Labels[v1alpha2.RoleLabel] == v1alpha2.RoleActive && !b.code.Has(code(p.ObjectMeta, p.Spec)) {
				return fail(unapproved, "Service %s selects Pod %s: %s", svc.Name, p.Name, code(p.ObjectMeta, p.Spec))
			}
		}
	}
	for _, name := range append([]string{"Service shop"}, b.workers...) {
		if ready[name] < b.least {
			return fail(difference, "the capacity of %s has dropped to %d Pods, want at least %d", name, ready[name], b.least)
		}
	}
	// A rollback that makes the API in-place again waits for only one Pod.
	if b.least > 0 && ready["Service api"] == 0 {
		return fail(difference, "Service api has no Pod")
	}
	return nil
}

// The results of kubectl rollout status.
const (
	rolloutComplete = "successfully rolled out"
	rolloutFailed   = "exceeded its progress deadline"
)

// expectRollouts runs kubectl rollout status for some Deployments and for their twins. All must have the same result.
func (r *run) expectRollouts(t *testing.T, want string, deployments ...string) {
	t.Helper()
	for _, name := range deployments {
		r.expectRollout(t, want, name)
	}
}

func (r *run) expectRollout(t *testing.T, want, name string) {
	t.Helper()
	for _, namespace := range []string{r.app.Namespace, r.twin} {
		args := []string{"rollout", "status", "deployment/" + name, "--namespace=" + namespace, "--timeout=" + resultTimeout.String()}
		command := r.cluster.KubectlCommand(framework.Admin, args...)
		command.Quiet = true
		result := rolloutComplete
		if _, err := r.cluster.TryExec(t, command); err != nil {
			result = err.Error()
		}
		if !strings.Contains(result, want) {
			r.abort(t, fail(difference, "kubectl rollout status of %s/%s\n  have %q\n  want %q", namespace, name, result, want))
		}
	}
}

// activeColorPods returns the Pod names of each blue/green workload of the active revision.
func (s *snapshot) activeColorPods() map[string][]string {
	names := map[string][]string{}
	for _, pod := range s.pods.Items {
		if a := s.release().Status.Active; a != nil && pod.Labels[v1alpha2.ColorLabel] == string(a.Color) {
			workload := pod.Labels[v1alpha2.WorkloadLabel]
			names[workload] = append(names[workload], pod.Name)
		}
	}
	return names
}

// previousPods returns the Pods of the previous revision.
func (s *snapshot) previousPods() sets.Set[string] {
	names := sets.New[string]()
	for _, pod := range s.pods.Items {
		if previous := s.release().Status.Previous; previous != nil && pod.Labels[v1alpha2.RevisionLabel] == previous.RevisionHash {
			names.Insert(pod.Name)
		}
	}
	return names
}

// hidesPrunedAccount fails if the tool has deleted the ServiceAccount of the active revision, and the status does not say so.
func (r *run) hidesPrunedAccount(s *snapshot) *failure {
	pruned := v1alpha2.RequiredObject{Kind: "ServiceAccount", Name: r.approved.Account, Missing: true}
	required := s.release().Status.RequiredObjects
	exists := slices.ContainsFunc(s.accounts.Items, func(account corev1.ServiceAccount) bool { return account.Name == pruned.Name })
	if r.written.Account != r.approved.Account && !exists && !slices.Contains(required, pruned) {
		return fail(difference, "the status does not say that ServiceAccount %s is missing: %v", pruned.Name, required)
	}
	return nil
}

// atGate fails until a new candidate waits for votes.
func (r *run) atGate(s, _ *snapshot) *failure {
	st := s.release().Status
	if st.Phase != v1alpha2.PhaseAwaitingApproval || st.Candidate.Digest == r.offered || st.ObservedGeneration != r.generation {
		return fail(stalled, "no new candidate waits for votes")
	}
	return nil
}

// selectsCandidate fails while a Service of the chart is not routed, because its own selector matches both colors.
func (r *run) selectsCandidate(s *snapshot) *failure {
	for _, svc := range s.services.Items {
		if svc.Spec.Selector[v1alpha2.ColorLabel] == "" && svc.Spec.Selector[v1alpha2.InPlaceLabel] == "" {
			return fail(unapproved, "Service %s selects %v", svc.Name, svc.Spec.Selector)
		}
	}
	return nil
}
