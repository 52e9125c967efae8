// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// AwaitContent waits until the spec of an object has a text.
func (s ChartParts) AwaitContent(t *testing.T, resource, name, want string) {
	t.Helper()
	framework.Eventually(t, name+" has "+want, func() error {
		o, err := s.Admin.Resource(resource, s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
		if err != nil || !strings.Contains(fmt.Sprint(o.Object["spec"]), want) {
			return fmt.Errorf("got %v (error: %q)\n%v", o, Text(err), framework.Describe(s.Release(t)))
		}
		return nil
	})
}

// ChartParts is a namespace in which a chart has a worker and two CronJobs.
type ChartParts struct{ *Shop }

func OpenChartParts(t *testing.T) ChartParts {
	s := ChartParts{OpenShop(t)}
	s.Allow(t, s.Namespace, "edit", "group:developers", Email("alice"))
	return s
}

func (s ChartParts) Worker(t *testing.T, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	o := Object(t, WorkloadText("Deployment", "shop-mail", "{team: shop}", "{app: mail}"))
	o.SetNamespace(s.Namespace)
	All(append(changes, First("spec.template.spec.containers", "image", "countersign.local/demoapp:v1"))...)(o)
	return o
}

func (s ChartParts) CronJob(t *testing.T, name string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	o := Object(t, CronJobManifest("shop-"+name, "{team: shop}", "{team: shop}", "{app: "+name+"}"))
	o.SetNamespace(s.Namespace)
	All(changes...)(o)
	return o
}

// AwaitField waits until a field of an object has a value.
func (s ChartParts) AwaitField(t *testing.T, resource, name, path string, want any) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%s of %s is %v", path, name, want), func() error {
		o, err := s.Admin.Resource(resource, s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if got, _, _ := unstructured.NestedFieldNoCopy(o.Object, Fields(path)...); got != want {
			return fmt.Errorf("it is %v", got)
		}
		return nil
	})
}

// AwaitPods waits until a number of Pods has the labels.
func (s ChartParts) AwaitPods(t *testing.T, selector string, want int) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%d Pods have %s", want, selector), func() error {
		pods, err := s.Admin.Resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: selector})
		if err != nil || len(pods.Items) != want {
			return fmt.Errorf("%v (error: %q)", pods, Text(err))
		}
		return nil
	})
}

// partTemplate is a Pod template that uses ConfigMap settings. On a simulated node, the version "stuck" never becomes ready.
func partTemplate(name, version, restartPolicy string) FieldsOf {
	metadata := FieldsOf{"labels": FieldsOf{"part": name}}
	if version == "stuck" {
		metadata["annotations"] = FieldsOf{"local.countersign.dev/unready": "true"}
	}
	container := FieldsOf{"name": "app", "image": "countersign.local/worker:" + version, "envFrom": []any{FieldsOf{"configMapRef": FieldsOf{"name": "settings"}}}}
	return FieldsOf{"metadata": metadata, "spec": FieldsOf{"restartPolicy": restartPolicy, "containers": []any{container}}}
}

// WithWorkers names the objects of ApplyParts in a Release.
var WithWorkers = All(ListsInPlace("shop-mail", "shop-audit"), ListsCronJobs("shop-invoices"))

// ApplyParts applies worker mail and CronJob invoices in a version, and worker audit, which never changes.
func (s *Shop) ApplyParts(t *testing.T, version string) {
	t.Helper()
	s.Allow(t, s.Namespace, "edit", "group:developers")
	worker := func(name, version, strategy string) FieldsOf {
		return FieldsOf{"selector": FieldsOf{"matchLabels": FieldsOf{"part": name}}, "strategy": FieldsOf{"type": strategy}, "template": partTemplate(name, version, "Always")}
	}
	for _, part := range []struct {
		apiVersion, kind, name string
		spec                   FieldsOf
	}{
		{"apps/v1", "Deployment", "mail", worker("mail", version, "Recreate")},
		{"apps/v1", "Deployment", "audit", worker("audit", "v1", "RollingUpdate")},
		{"batch/v1", "CronJob", "invoices", FieldsOf{"schedule": "0 0 29 2 *", "jobTemplate": FieldsOf{"spec": FieldsOf{"template": partTemplate("invoices", version, "Never")}}}},
	} {
		s.Apply(t, "dev", &unstructured.Unstructured{Object: FieldsOf{
			"apiVersion": part.apiVersion, "kind": part.kind, "metadata": FieldsOf{"namespace": s.Namespace, "name": "shop-" + part.name,
				"labels": FieldsOf{"part": part.name}}, "spec": part.spec,
		}})
	}
}

// PartObject returns the operator's Deployment or CronJob of an in-place workload, or nil.
func (s *Shop) PartObject(t *testing.T, resource, part string) *unstructured.Unstructured {
	t.Helper()
	name := v1alpha2.Slot{Workload: part}.ObjectName()
	o, err := s.Admin.Resource(resource, s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
	if err != nil {
		return nil
	}
	return o
}

// PartsRun says how mail and invoices differ from a version with a copy of their ConfigMap. It returns nil if they do not.
func (s *Shop) PartsRun(t *testing.T, version string) error {
	t.Helper()
	for resource, part := range map[string]string{"deployments": "shop-mail", "cronjobs": "shop-invoices"} {
		if got := fmt.Sprint(s.PartObject(t, resource, part)); !strings.Contains(got, "worker:"+version) || !strings.Contains(got, ".countersign-copy") {
			return fmt.Errorf("got %s\n%s", got, framework.Describe(s.Release(t)))
		}
	}
	return nil
}

func (s *Shop) AwaitParts(t *testing.T, version string) {
	t.Helper()
	framework.Eventually(t, "the parts run "+version, func() error { return s.PartsRun(t, version) })
	s.Await(t, "the parts are up to date", func(r *v1alpha2.Release) bool {
		return len(r.Status.InPlaceWorkloads) == 3 && !slices.ContainsFunc(r.Status.InPlaceWorkloads, func(p v1alpha2.InPlaceStatus) bool { return !p.UpToDate || p.AvailableReplicas < p.Replicas })
	})
}
