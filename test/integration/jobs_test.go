// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// tested adds a check with a Job. more has additional fields.
func tested(more fieldsOf) func(*unstructured.Unstructured) {
	return checks("prePromotion", running(more))
}

// nowhere is a Pod template that no node can run.
var nowhere = fieldsOf{"spec": fieldsOf{
	"nodeSelector": fieldsOf{"example.com/none": "yes"},
	"containers":   []any{fieldsOf{"name": "test", "image": "registry/test:v1"}},
}}

// TestJobChecks tests checks with Jobs. Kubernetes' own controller runs them, and the simulated
// kubelet lets all Pods of Jobs succeed.
func TestJobChecks(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	t.Run("it runs once and passes", s.passesOnce)
	t.Run("the NetworkPolicies allow it", s.networkAllowsChecks)
	t.Run("it cannot start", s.cannotStart)
	t.Run("deleted, aborted and retried", s.jobIsRetried)
	t.Run("an invalid template is refused", s.badTemplates)
	t.Run("deleted with its Release", s.jobsAreDeleted)
}

func (s *shop) passesOnce(t *testing.T) {
	s.Apply(t, "dev", s.manifest(t, "v1", tested(nil)))
	digest := s.AwaitTested(t)
	jobs := s.jobs(t)
	if len(jobs) != 1 {
		t.Fatalf("there are %d Jobs", len(jobs))
	}
	env := environmentOf(t, &jobs[0])
	if env[v1alpha2.EnvDigest] != digest || env[v1alpha2.EnvAddresses] != s.addresses(t, "blue") || env[v1alpha2.EnvPreviews] != "shop-preview."+s.Namespace+".svc" {
		t.Errorf("its environment is %v; want the addresses %s", env, s.addresses(t, "blue"))
	}
	c := s.check(t)
	if c.State != v1alpha2.CheckPassed || c.Job == nil || c.Job.Run != 1 || c.Job.UID != string(jobs[0].GetUID()) {
		t.Errorf("the status has %+v, %+v", c, c.Job)
	}
	if rel := s.Release(t); rel.Status.Active != nil {
		t.Errorf("it was promoted: %s", framework.Describe(rel))
	}
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
}

func (s *shop) cannotStart(t *testing.T) {
	s.Apply(t, "dev", s.manifest(t, "v2", tested(fieldsOf{"template": nowhere})))
	rel := s.Await(t, "the check says that its Pod cannot be scheduled", func(r *v1alpha2.Release) bool {
		c := checkOf(r)
		return c != nil && c.State == v1alpha2.CheckInconclusive && strings.Contains(c.Message, "cannot be scheduled")
	})
	if rel.Status.Candidate.TestTime != nil || s.selector(t) != "blue" {
		t.Errorf("the candidate counts as tested: %s", framework.Describe(rel))
	}
}

func (s *shop) jobIsRetried(t *testing.T) {
	s.Apply(t, "dev", s.manifest(t, "v3", tested(fieldsOf{"template": nowhere})))
	digest := s.AwaitDigest(t)
	s.Await(t, "the Job runs", func(r *v1alpha2.Release) bool {
		c := checkOf(r)
		return c != nil && c.Digest == digest && c.Job != nil && c.Job.UID != ""
	})
	first := s.check(t).Job
	t.Run("sec/22 only the operator deletes it", func(t *testing.T) {
		framework.ExpectDenied(t, "the bot", s.people["bot"].resource("jobs", s.Namespace).Delete(framework.Context(), first.Name,
			metav1.DeleteOptions{}), "'"+jobPolicy+"'", "mark the Jobs of a Release")
	})
	background := metav1.DeletePropagationBackground
	collector := s.impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: "system:serviceaccount:kube-system:generic-garbage-collector", Groups: []string{"system:masters"},
	})
	framework.Must(t, collector.resource("jobs", s.Namespace).Delete(framework.Context(), first.Name, metav1.DeleteOptions{PropagationPolicy: &background}))
	s.Await(t, "it runs again", func(r *v1alpha2.Release) bool {
		c := checkOf(r)
		return c != nil && c.Job != nil && c.Job.Run == 2 && c.Job.UID != ""
	})
	s.Annotate(t, "dev", v1alpha2.AbortAnnotation, digest)
	s.Await(t, "it is aborted", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseAborted })
	s.awaitJobs(t, func(jobs []unstructured.Unstructured) bool { return !hasJob(jobs, s.check(t).Job.Name) })
	s.Annotate(t, "dev", v1alpha2.RetryAnnotation, digest)
	s.Await(t, "another Job runs", func(r *v1alpha2.Release) bool {
		c := checkOf(r)
		return c != nil && c.Digest != digest && c.Job != nil && c.Job.UID != "" && c.Job.Run == 1
	})
}

func (s *shop) badTemplates(t *testing.T) {
	for says, template := range map[string]fieldsOf{
		`job.template is not a valid Pod template (unknown field "spec.container")`: {"spec": fieldsOf{"container": "x"}},
		"job.template.metadata.labels has countersign.dev/color":                    {"metadata": fieldsOf{"labels": fieldsOf{"countersign.dev/color": "blue"}}, "spec": fieldsOf{"containers": []any{fieldsOf{"name": "a", "image": "b"}}}},
	} {
		framework.ExpectDenied(t, says, s.TryApply(t, "dev", s.manifest(t, "v3", tested(fieldsOf{"template": template}))), says)
	}
}

func (s *shop) jobsAreDeleted(t *testing.T) {
	framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{}))
	s.awaitJobs(t, func(jobs []unstructured.Unstructured) bool { return len(jobs) == 0 })
}

func (s *shop) jobs(t testing.TB) []unstructured.Unstructured {
	t.Helper()
	list, err := s.admin.resource("jobs", s.Namespace).List(framework.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return list.Items
}

func (s *shop) awaitJobs(t testing.TB, done func([]unstructured.Unstructured) bool) {
	t.Helper()
	framework.Eventually(t, "the Jobs are deleted", func() error {
		jobs := s.jobs(t)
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

func checkOf(rel *v1alpha2.Release) *v1alpha2.CheckStatus {
	for i := range rel.Status.Checks {
		if rel.Status.Checks[i].Name == "e2e" {
			return &rel.Status.Checks[i]
		}
	}
	return nil
}

func (s *shop) check(t testing.TB) v1alpha2.CheckStatus {
	t.Helper()
	rel := s.Release(t)
	c := checkOf(rel)
	if c == nil {
		t.Fatalf("there is no check e2e: %s", framework.Describe(rel))
	}
	return *c
}

func environmentOf(t testing.TB, job *unstructured.Unstructured) map[string]string {
	t.Helper()
	list, _, err := unstructured.NestedSlice(job.Object, "spec", "template", "spec", "containers")
	if err != nil {
		t.Fatal(err)
	}
	env := map[string]string{}
	for _, e := range list[0].(map[string]any)["env"].([]any) {
		value, _, _ := unstructured.NestedString(e.(map[string]any), "value")
		env[e.(map[string]any)["name"].(string)] = value
	}
	return env
}

// addresses returns the addresses of a color's Pods, in the order of their names.
func (s *shop) addresses(t testing.TB, color string) string {
	t.Helper()
	list, err := s.admin.resource("pods", s.Namespace).List(framework.Context(),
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
