// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

func (s *Shop) DeleteService(t *testing.T) {
	t.Helper()
	framework.Must(t, s.Admin.Resource("services", s.Namespace).Delete(framework.Context(), ShopName, metav1.DeleteOptions{}))
}

func (s *Shop) ReadService(t *testing.T) *corev1.Service {
	t.Helper()
	o, err := s.Admin.Resource("services", s.Namespace).Get(framework.Context(), ShopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	svc := &corev1.Service{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, svc); err != nil {
		t.Fatal(err)
	}
	return svc
}

// AwaitBudget waits until Kubernetes has counted the Pods of a budget.
func (s *Shop) AwaitBudget(t *testing.T, name string, expected, healthy int64) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("budget %s has %d healthy Pods of %d", name, healthy, expected), func() error {
		b, err := s.Admin.Resource("poddisruptionbudgets", s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if status, _, _ := unstructured.NestedMap(b.Object, "status"); status["expectedPods"] != expected || status["currentHealthy"] != healthy {
			return fmt.Errorf("got %v", status)
		}
		return nil
	})
}

// ReadyPods returns the names of the Pods that are ready and not terminating.
func ReadyPods(t *testing.T, pods ...unstructured.Unstructured) (names []string) {
	t.Helper()
	for _, o := range pods {
		var pod corev1.Pod
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &pod); err != nil {
			t.Fatal(err)
		}
		ready := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
		if pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, ready) {
			names = append(names, pod.Name)
		}
	}
	return names
}

func (s *Shop) ServiceInGit(t *testing.T) *unstructured.Unstructured {
	return Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: "+s.Namespace+", labels: {team: shop}}\n"+
		"spec: {ports: [{name: http, port: 80, targetPort: 8080}]}")
}

// Sync applies the manifests in Git, first as a dry run.
func (s *Shop) Sync(t *testing.T, manager string, git []*unstructured.Unstructured) {
	t.Helper()
	for _, o := range git {
		for _, dry := range [][]string{DryRun, nil} {
			_, err := s.People["bot"].Of(o).Apply(framework.Context(), o.GetName(), o,
				metav1.ApplyOptions{FieldManager: manager, Force: true, DryRun: dry})
			if err != nil {
				t.Fatalf("%s syncs %s: %v", manager, o.GetKind(), err)
			}
		}
	}
}

func (s *Shop) ServiceNamed(t *testing.T, name string) *corev1.Service {
	t.Helper()
	svc := &corev1.Service{}
	o, err := s.Admin.Resource("services", s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
	if err == nil {
		err = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, svc)
	}
	if err != nil {
		t.Fatal(err)
	}
	return svc
}

// RunOldPods starts an ordinary Deployment that Service shop selects.
func (s *Shop) RunOldPods(t *testing.T) {
	t.Helper()
	service := s.ServiceInGit(t)
	Set("spec.selector", FieldsOf{"app": "shop"})(service)
	s.Apply(t, "admin", service)
	s.Apply(t, "admin", Object(t, `
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, namespace: `+s.Namespace+`}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: app, image: "countersign.local/demoapp:v1", readinessProbe: {tcpSocket: {port: 8080}}}]}`))
	framework.Eventually(t, "the old Pod serves", func() error {
		if text := fmt.Sprint(s.List(t, "endpointslices"), s.List(t, "deployments")); !strings.Contains(text, "ready:true") || !strings.Contains(text, "readyReplicas:1") {
			return errors.New(text)
		}
		return nil
	})
}

// Manifests returns the objects in a directory of config/, as listed in its kustomization.yaml. The
// tests use only directories without transformations.
func Manifests(t testing.TB, directory string) []*unstructured.Unstructured {
	t.Helper()
	directory = filepath.Join(ConfigDirectory, directory)
	var listed struct {
		Resources []string `json:"resources"`
	}
	raw, err := os.ReadFile(filepath.Join(directory, "kustomization.yaml"))
	framework.Must(t, err)
	if err := yaml.Unmarshal(raw, &listed); err != nil {
		t.Fatal(err)
	}
	var all []*unstructured.Unstructured
	for _, file := range listed.Resources {
		raw, err := os.ReadFile(filepath.Join(directory, file))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, Documents(t, raw)...)
	}
	if len(all) == 0 {
		t.Fatalf("%s contains no objects", directory)
	}
	return all
}

// Remove deletes an object, and waits until it is gone.
func (s *Shop) Remove(t *testing.T, who, resource, name string) {
	t.Helper()
	framework.Must(t, s.People[who].Resource(resource, s.Namespace).Delete(framework.Context(), name, metav1.DeleteOptions{}))
	s.AwaitGone(t, resource, name)
}

func (s *Shop) AwaitGone(t *testing.T, resource, name string) {
	t.Helper()
	framework.Eventually(t, resource+"/"+name+" is gone", func() error {
		if _, err := s.Admin.Resource(resource, s.Namespace).Get(framework.Context(), name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return errors.New("it still exists " + Text(err))
		}
		return nil
	})
}

// ServiceWith returns the manifest of Service shop with a selector.
func (s *Shop) ServiceWith(t *testing.T, app string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	o := s.ServiceInGit(t)
	All(append(changes, Set("spec.selector", FieldsOf{"app": app}))...)(o)
	return o
}

// AskToLeave makes dev the person who ends the protection of the application with the deletion of its Release.
func (s *Shop) AskToLeave(t *testing.T) {
	t.Helper()
	s.Allow(t, s.Namespace, "countersign-release-owner", Email("dev"))
	framework.Eventually(t, "dev asks to leave, after the API server has seen the new role", func() error {
		return s.TryAnnotate(t, "dev", v1alpha2.LeaveAnnotation, "true")
	})
}

// AwaitReturn waits until the Release has an active revision again, and nothing left to do.
func (s *Shop) AwaitReturn(t *testing.T) *v1alpha2.Release {
	t.Helper()
	return s.Await(t, "the Release has found its revision", func(r *v1alpha2.Release) bool {
		return r.Status.Active != nil && r.Status.Candidate == nil && strings.Contains(framework.Describe(r), "Ready=True")
	})
}
