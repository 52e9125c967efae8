// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/test/framework"
)

// ApiShop is a shop with the in-place workload api. dev and mallory have the role edit.
type ApiShop struct{ *Shop }

// These change the manifest of the Release.
var (
	runsAPI     = ListsInPlace("api")
	ServesAPI   = All(runsAPI, ListsServices(ShopName, "api"))
	OnlyAPI     = All(runsAPI, ListsServices("api"), Drop("spec.template"), Drop("spec.replicas"))
	StartsNever = Set("spec.template.metadata.annotations", FieldsOf{"local.countersign.dev/unready": "true"})
)

func OpenAPIShop(t *testing.T) ApiShop {
	t.Helper()
	s := ApiShop{OpenShop(t)}
	s.Allow(t, s.Namespace, "edit", Email("dev"), Email("mallory"))
	return s
}

func (s ApiShop) Service(t *testing.T, name, app string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	return s.ServiceWith(t, app, Set("metadata.name", name), All(changes...))
}

// ApplyAPI applies Deployment api and its Service. The Deployment is paused, so that it has no Pods to adopt.
func (s ApiShop) ApplyAPI(t *testing.T, user, version string, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	source := Team{Shop: s.Shop}.Deployment(t, "api", version, Set("spec.replicas", int64(1)), Set("spec.paused", true), All(changes...))
	s.Apply(t, user, source, s.Service(t, "api", "api"))
}

// Ship promotes a version of the Release, and waits for the end of its observation period.
func (s ApiShop) Ship(t *testing.T, version string, changes ...func(*unstructured.Unstructured)) (digest string) {
	t.Helper()
	s.ApplyApplication(t, "dev", s.ManifestInGit(t, version, changes...))
	s.PromoteCandidate(t, s.AwaitCandidate(t))
	return s.AwaitStable(t).Status.Active.Digest
}

// Patch sends a merge patch to an object such as pods/api.
func (s *Shop) Patch(user, object, patch string) error {
	resource, name, _ := strings.Cut(object, "/")
	objects := s.People[user].Resource(resource, s.Namespace)
	_, err := objects.Patch(framework.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	return err
}

func (s ApiShop) AllPods(t *testing.T) []corev1.Pod {
	t.Helper()
	var pods corev1.PodList
	framework.Must(t, s.Client(t, framework.Admin).List(framework.Context(), &pods, client.InNamespace(s.Namespace)))
	return pods.Items
}

func AppAndTag(pod corev1.Pod) string {
	return pod.Labels["app"] + ":" + imageref.Parse(pod.Spec.Containers[0].Image).Tag
}

// AwaitEndpoints waits until the EndpointSlices of a Service have exactly these Pods, such as api:v1. It includes terminating
// endpoints, because kube-proxy uses them if there are no others.
func (s ApiShop) AwaitEndpoints(t *testing.T, service string, want ...string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("Service %s has the endpoints %q", service, want), func() error {
		var list discoveryv1.EndpointSliceList
		ofService := client.MatchingLabels{discoveryv1.LabelServiceName: service}
		framework.Must(t, s.Client(t, framework.Admin).List(framework.Context(), &list, client.InNamespace(s.Namespace), ofService))
		contents := map[string]string{}
		for _, pod := range s.AllPods(t) {
			contents[pod.Name] = AppAndTag(pod)
		}
		var got []string
		for _, slice := range list.Items {
			for _, endpoint := range slice.Endpoints {
				got = append(got, contents[endpoint.TargetRef.Name])
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return fmt.Errorf("it has %q", got)
		}
		return nil
	})
}

// StartOwnPod starts a Pod outside the Release, with the tag unapproved.
func (s ApiShop) StartOwnPod(t *testing.T, user, app string) {
	t.Helper()
	metadata := metav1.ObjectMeta{Namespace: s.Namespace, Name: "own", Labels: map[string]string{"app": app}}
	s.Apply(t, user, &corev1.Pod{ObjectMeta: metadata, Spec: s.Manifest("unapproved").Spec.Template.Spec})
}
