// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// nowhere is a Pod template that no node can run.
var nowhere = harness.FieldsOf{"spec": harness.FieldsOf{
	"nodeSelector": harness.FieldsOf{"example.com/none": "yes"},
	"containers":   []any{harness.FieldsOf{"name": "test", "image": "registry/test:v1"}},
}}

// TestJobChecks tests checks with Jobs. Kubernetes' own controller runs them, and the simulated
// kubelet lets all Pods of Jobs succeed.
func TestJobChecks(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	t.Run("it runs once and passes", func(t *testing.T) { passesOnce(t, s) })
	t.Run("the NetworkPolicies allow it", func(t *testing.T) { networkAllowsChecks(t, s) })
	t.Run("it cannot start", func(t *testing.T) { cannotStart(t, s) })
	t.Run("deleted, aborted and retried", func(t *testing.T) { jobIsRetried(t, s) })
	t.Run("an invalid template is refused", func(t *testing.T) { badTemplates(t, s) })
	t.Run("deleted with its Release", func(t *testing.T) { jobsAreDeleted(t, s) })
}

func passesOnce(t *testing.T, s *harness.Shop) {
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Tested(nil)))
	digest := s.AwaitTested(t)
	jobs := s.Jobs(t)
	if len(jobs) != 1 {
		t.Fatalf("there are %d Jobs", len(jobs))
	}
	env := harness.EnvironmentOf(t, &jobs[0])
	if env[v1alpha2.EnvDigest] != digest || env[v1alpha2.EnvAddresses] != addresses(t, s, "blue") || env[v1alpha2.EnvPreviews] != "shop-preview."+s.Namespace+".svc" {
		t.Errorf("its environment is %v; want the addresses %s", env, addresses(t, s, "blue"))
	}
	c := s.Check(t)
	if c.State != v1alpha2.CheckPassed || c.Job == nil || c.Job.Run != 1 || c.Job.UID != string(jobs[0].GetUID()) {
		t.Errorf("the status has %+v, %+v", c, c.Job)
	}
	if rel := s.Release(t); rel.Status.Active != nil {
		t.Errorf("it was promoted: %s", framework.Describe(rel))
	}
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
}

func cannotStart(t *testing.T, s *harness.Shop) {
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.Tested(harness.FieldsOf{"template": nowhere})))
	rel := s.Await(t, "the check says that its Pod cannot be scheduled", func(r *v1alpha2.Release) bool {
		c := harness.CheckOf(r)
		return c != nil && c.State == v1alpha2.CheckInconclusive && strings.Contains(c.Message, "cannot be scheduled")
	})
	if rel.Status.Candidate.TestTime != nil || s.Selector(t) != "blue" {
		t.Errorf("the candidate counts as tested: %s", framework.Describe(rel))
	}
}

func jobIsRetried(t *testing.T, s *harness.Shop) {
	s.Apply(t, "dev", s.ManifestInGit(t, "v3", harness.Tested(harness.FieldsOf{"template": nowhere})))
	digest := s.AwaitDigest(t)
	s.Await(t, "the Job runs", func(r *v1alpha2.Release) bool {
		c := harness.CheckOf(r)
		return c != nil && c.Digest == digest && c.Job != nil && c.Job.UID != ""
	})
	first := s.Check(t).Job
	t.Run("sec/22 only the operator deletes it", func(t *testing.T) {
		framework.ExpectDenied(t, "the bot", s.People["bot"].Resource("jobs", s.Namespace).Delete(framework.Context(), first.Name,
			metav1.DeleteOptions{}), "'"+harness.JobPolicy+"'", "mark the Jobs of a Release")
	})
	background := metav1.DeletePropagationBackground
	collector := s.Impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: "system:serviceaccount:kube-system:generic-garbage-collector", Groups: []string{"system:masters"},
	})
	framework.Must(t, collector.Resource("jobs", s.Namespace).Delete(framework.Context(), first.Name, metav1.DeleteOptions{PropagationPolicy: &background}))
	s.Await(t, "it runs again", func(r *v1alpha2.Release) bool {
		c := harness.CheckOf(r)
		return c != nil && c.Job != nil && c.Job.Run == 2 && c.Job.UID != ""
	})
	s.Annotate(t, "dev", v1alpha2.AbortAnnotation, digest)
	s.Await(t, "it is aborted", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseAborted })
	awaitJobs(t, s, func(jobs []unstructured.Unstructured) bool { return !hasJob(jobs, s.Check(t).Job.Name) })
	s.Annotate(t, "dev", v1alpha2.RetryAnnotation, digest)
	s.Await(t, "another Job runs", func(r *v1alpha2.Release) bool {
		c := harness.CheckOf(r)
		return c != nil && c.Digest != digest && c.Job != nil && c.Job.UID != "" && c.Job.Run == 1
	})
}

func badTemplates(t *testing.T, s *harness.Shop) {
	for says, template := range map[string]harness.FieldsOf{
		`job.template is not a valid Pod template (unknown field "spec.container")`: {"spec": harness.FieldsOf{"container": "x"}},
		"job.template.metadata.labels has countersign.dev/color":                    {"metadata": harness.FieldsOf{"labels": harness.FieldsOf{"countersign.dev/color": "blue"}}, "spec": harness.FieldsOf{"containers": []any{harness.FieldsOf{"name": "a", "image": "b"}}}},
	} {
		framework.ExpectDenied(t, says, s.TryApply(t, "dev", s.ManifestInGit(t, "v3", harness.Tested(harness.FieldsOf{"template": template}))), says)
	}
}

func jobsAreDeleted(t *testing.T, s *harness.Shop) {
	framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
	awaitJobs(t, s, func(jobs []unstructured.Unstructured) bool { return len(jobs) == 0 })
}

func awaitJobs(t testing.TB, s *harness.Shop, done func([]unstructured.Unstructured) bool) {
	t.Helper()
	framework.Eventually(t, "the Jobs are deleted", func() error {
		jobs := s.Jobs(t)
		if done(jobs) {
			return nil
		}
		var names []string
		for i := range jobs {
			names = append(names, jobs[i].GetName())
		}
		return errors.New("there are " + strings.Join(names, ", "))
	})
}

func hasJob(jobs []unstructured.Unstructured, name string) bool {
	return slices.ContainsFunc(jobs, func(o unstructured.Unstructured) bool { return o.GetName() == name })
}

// addresses returns the addresses of a color's Pods, in the order of their names.
func addresses(t testing.TB, s *harness.Shop, color string) string {
	t.Helper()
	list, err := s.Admin.Resource("pods", s.Namespace).List(framework.Context(),
		metav1.ListOptions{LabelSelector: v1alpha2.ColorLabel + "=" + color})
	if err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(list.Items, func(a, b unstructured.Unstructured) int { return strings.Compare(a.GetName(), b.GetName()) })
	var ips []string
	for i := range list.Items {
		ip, _, _ := unstructured.NestedString(list.Items[i].Object, "status", "podIP")
		ips = append(ips, ip)
	}
	return strings.Join(ips, ",")
}

// networkAllowsChecks applies the NetworkPolicies for checks. The cluster enforces none, so the test compares their
// selectors with the labels of real Pods.
func networkAllowsChecks(t *testing.T, s *harness.Shop) {
	text, err := os.ReadFile("../../../config/network/allow-checks.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var rules []networkingv1.NetworkPolicySpec
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		o := harness.Object(t, document)
		o.SetNamespace(s.Namespace)
		s.Apply(t, "admin", o)
		var policy networkingv1.NetworkPolicy
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &policy); err != nil {
			t.Fatal(err)
		}
		rules = append(rules, policy.Spec)
	}
	selects := func(by *metav1.LabelSelector, have map[string]string) bool {
		selector, err := metav1.LabelSelectorAsSelector(by)
		return err == nil && selector.Matches(labels.Set(have))
	}
	among := func(peers []networkingv1.NetworkPolicyPeer, namespace string, pod map[string]string) bool {
		return slices.ContainsFunc(peers, func(p networkingv1.NetworkPolicyPeer) bool {
			there := p.NamespaceSelector == nil && namespace == s.Namespace || selects(p.NamespaceSelector,
				map[string]string{"kubernetes.io/metadata.name": namespace})
			return there && selects(p.PodSelector, pod)
		})
	}
	podWith := func(label string) map[string]string {
		list, err := s.Admin.Resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: label})
		if err != nil || len(list.Items) == 0 {
			t.Fatalf("no Pod has the label %s: %v", label, err)
		}
		return list.Items[0].GetLabels()
	}
	app, job, in, out := podWith(v1alpha2.ColorLabel), podWith(v1alpha2.CheckLabel), rules[0], rules[2]
	var operator map[string]string
	for _, o := range harness.Manifests(t, "manager") {
		if o.GetKind() == "Deployment" && o.GetName() == "countersign-operator" {
			operator, _, _ = unstructured.NestedStringMap(o.Object, "spec", "template", "metadata", "labels")
		}
	}
	for what, holds := range map[string]bool{
		"the operator reaches the application": selects(&in.PodSelector, app) && among(in.Ingress[0].From, "countersign-system", operator),
		"a Job reaches the application": among(in.Ingress[0].From, s.Namespace, job) && selects(&out.PodSelector,
			job) && among(out.Egress[0].To, s.Namespace, app),
		"other namespaces stay out":          !among(in.Ingress[0].From, "other", operator) && !among(in.Ingress[0].From, "other", job),
		"the application gets no new rights": !among(in.Ingress[0].From, s.Namespace, app) && !selects(&out.PodSelector, app),
	} {
		if !holds {
			t.Errorf("it is false that %s", what)
		}
	}
}
