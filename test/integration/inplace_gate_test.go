// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/test/framework"
)

// apiShop is a shop with the in-place workload api. dev and mallory have the role edit.
type apiShop struct{ *shop }

const (
	ofAPI        = "," + v1alpha2.InPlaceLabel + "=api"
	addFinalizer = `{"metadata":{"finalizers":["example.com/keep"]}}`
)

// These change the manifest of the Release.
var (
	runsAPI     = listsInPlace("api")
	servesAPI   = all(runsAPI, listsServices(shopName, "api"))
	onlyAPI     = all(runsAPI, listsServices("api"), drop("spec.template"), drop("spec.replicas"))
	startsNever = set("spec.template.metadata.annotations", fieldsOf{"local.countersign.dev/unready": "true"})
)

func openAPIShop(t *testing.T) apiShop {
	t.Helper()
	s := apiShop{openShop(t)}
	s.allow(t, s.Namespace, "edit", email("dev"), email("mallory"))
	return s
}

func (s apiShop) service(t *testing.T, name, app string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	return s.serviceWith(t, app, set("metadata.name", name), all(changes...))
}

// applyAPI applies Deployment api and its Service. The Deployment is paused, so that it has no Pods to adopt.
func (s apiShop) applyAPI(t *testing.T, user, version string, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	source := team{shop: s.shop}.deployment(t, "api", version, set("spec.replicas", int64(1)), set("spec.paused", true), all(changes...))
	s.Apply(t, user, source, s.service(t, "api", "api"))
}

// ship promotes a version of the Release, and waits for the end of its observation period.
func (s apiShop) ship(t *testing.T, version string, changes ...func(*unstructured.Unstructured)) (digest string) {
	t.Helper()
	s.applyApplication(t, "dev", s.manifest(t, version, changes...))
	s.PromoteCandidate(t, s.AwaitCandidate(t))
	return s.AwaitStable(t).Status.Active.Digest
}

// patch sends a merge patch to an object such as pods/api.
func (s *shop) patch(user, object, patch string) error {
	resource, name, _ := strings.Cut(object, "/")
	objects := s.people[user].resource(resource, s.Namespace)
	_, err := objects.Patch(framework.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	return err
}

func (s apiShop) tryDeleteService(user, name string) error {
	return deleteBy(framework.Context(), s.people[user].resource("services", s.Namespace), "delete", name, metav1.DeleteOptions{})
}

func (s apiShop) allPods(t *testing.T) []corev1.Pod {
	t.Helper()
	var pods corev1.PodList
	framework.Must(t, s.Client(t, framework.Admin).List(framework.Context(), &pods, client.InNamespace(s.Namespace)))
	return pods.Items
}

func appAndTag(pod corev1.Pod) string {
	return pod.Labels["app"] + ":" + imageref.Parse(pod.Spec.Containers[0].Image).Tag
}

// awaitEndpoints waits until the EndpointSlices of a Service have exactly these Pods, such as api:v1. It includes terminating
// endpoints, because kube-proxy uses them if there are no others.
func (s apiShop) awaitEndpoints(t *testing.T, service string, want ...string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("Service %s has the endpoints %q", service, want), func() error {
		var list discoveryv1.EndpointSliceList
		ofService := client.MatchingLabels{discoveryv1.LabelServiceName: service}
		framework.Must(t, s.Client(t, framework.Admin).List(framework.Context(), &list, client.InNamespace(s.Namespace), ofService))
		contents := map[string]string{}
		for _, pod := range s.allPods(t) {
			contents[pod.Name] = appAndTag(pod)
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

// awaitTermination waits until no Pod with some content has a routing label, or more than a second to live. A simulated node
// does not stop a Pod with a finalizer.
func (s apiShop) awaitTermination(t *testing.T, content string) {
	t.Helper()
	framework.Eventually(t, "the Pods with "+content+" terminate", func() error {
		for _, pod := range s.allPods(t) {
			grace := pod.DeletionGracePeriodSeconds
			terminatesSoon := grace != nil && *grace <= 1 && pod.Labels[v1alpha2.InPlaceLabel] == ""
			if appAndTag(pod) == content && !terminatesSoon {
				return fmt.Errorf("Pod %s has the deletion timestamp %v and the labels %v", pod.Name, pod.DeletionTimestamp, pod.Labels)
			}
		}
		return nil
	})
}

func TestAVetoTerminatesAnInPlaceWorkload(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.regulate(t, "")
	s.ship(t, "v1")
	ignoresSIGTERM := all(set("spec.template.spec.terminationGracePeriodSeconds", int64(864000)),
		set("spec.template.metadata.annotations", fieldsOf{"local.countersign.dev/ignores-sigterm": "true"}))

	for i, c := range []struct {
		name       string
		finalizers []string
		source     func(*unstructured.Unstructured)
	}{
		{"without resistance", nil, all()},
		{"with a finalizer on the ReplicaSet", []string{"replicasets"}, all()},
		{"with a finalizer on the Pod", []string{"pods"}, all()},
		{"with a grace period of ten days", nil, ignoresSIGTERM},
		{"with a finalizer on the Deployment", []string{"deployments"}, all()},
	} {
		passed := t.Run("sec/980 "+c.name, func(t *testing.T) {
			version := fmt.Sprint("vetoed-", i)
			s.applyAPI(t, "mallory", version, c.source)
			s.applyApplication(t, "mallory", s.manifest(t, version, servesAPI, startsNever))
			digest := s.AwaitCandidate(t)
			s.Approve(t, "alice", digest)
			s.Approve(t, "bob", digest)
			s.awaitEndpoints(t, "api", "api:"+version)

			owner := s.Pods(t, client.MatchingLabels{v1alpha2.InPlaceLabel: "api"})[0].OwnerReferences[0]
			secondOwner := `[{"op":"add","path":"/metadata/ownerReferences/-",
				"value":{"apiVersion":"v1","kind":"Service","name":"a","uid":"a"}}]`
			_, err := s.people["mallory"].resource("replicasets", s.Namespace).
				Patch(framework.Context(), owner.Name, types.JSONPatchType, []byte(secondOwner), metav1.PatchOptions{})
			framework.ExpectDenied(t, "a second owner of the ReplicaSet", err, "belongs to Release shop")
			for _, resource := range c.finalizers {
				framework.Must(t, s.patch("mallory", s.oneOf(t, resource, ofAPI), addFinalizer))
			}

			s.Reject(t, "bob", digest)
			s.awaitTermination(t, "api:"+version)
			s.awaitEndpoints(t, "api")
		})
		if !passed {
			return
		}
	}

	t.Run("sec/980 the Service reaches only the promoted fix", func(t *testing.T) {
		framework.Eventually(t, "the ReplicaSets are gone, so that the last finalizer can go", func() error {
			return s.patch("mallory", "deployments/api-active", `{"metadata":{"finalizers":null}}`)
		})
		s.applyAPI(t, "mallory", "clean")
		s.ship(t, "v2", servesAPI)
		s.awaitEndpoints(t, "api", "api:clean")
		framework.Must(t, s.patch("mallory", "deployments/api", `{"spec":{"replicas":0}}`))
		s.awaitEndpoints(t, "api")
	})
}

// The ReplicaSet has no Pod by which the operator could find it, because its ServiceAccount is missing.
func TestAVetoDeletesADormantReplicaSet(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.regulate(t, "")
	pinned := "v1@sha256:" + builtDigest(1)
	s.applyAPI(t, "mallory", pinned, set("spec.template.spec.serviceAccountName", "later"))
	s.applyApplication(t, "mallory", s.manifest(t, pinned, servesAPI, startsNever))
	digest := s.AwaitCandidate(t)
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	var sets appsv1.ReplicaSetList
	listSets := func() []appsv1.ReplicaSet {
		filters := []client.ListOption{client.InNamespace(s.Namespace), client.HasLabels{v1alpha2.InPlaceLabel}}
		framework.Must(t, s.Client(t, framework.Admin).List(framework.Context(), &sets, filters...))
		return sets.Items
	}
	framework.Eventually(t, "the workload has a ReplicaSet", func() error {
		if n := len(listSets()); n != 1 {
			return fmt.Errorf("it has %d", n)
		}
		return nil
	})
	framework.Must(t, s.patch("mallory", "deployments/api-active", addFinalizer))
	framework.Must(t, s.patch("mallory", "replicasets/"+sets.Items[0].Name, addFinalizer))

	s.Reject(t, "bob", digest)
	framework.Eventually(t, "the ReplicaSet can start no Pod", func() error {
		if dormant := listSets()[0]; dormant.DeletionTimestamp == nil {
			return fmt.Errorf("%s is not deleted", dormant.Name)
		}
		return nil
	})
	err := s.patch("mallory", "deployments/api-active", addFinalizer)
	framework.ExpectDenied(t, "the removal of the finalizer foregroundDeletion", err, "belongs to Release shop")
}

// Only the Service of the in-place workload still shows the deleted Release's revision.
func TestAListedPreviewDoesNotPreventAReturn(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.applyAPI(t, "dev", "v1")
	s.ship(t, "v1", servesAPI)
	framework.Must(t, s.patch("mallory", "services/shop-preview", addFinalizer))
	framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{}))
	s.awaitGone(t, "releases", shopName)
	framework.Must(t, s.admin.resource("services", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{}))

	s.Apply(t, "mallory", s.manifest(t, "v1", listsServices("shop-preview")))
	s.Await(t, "the Release knows its revision", func(r *v1alpha2.Release) bool {
		return r.Status.Active != nil || r.Status.Switch != nil || r.Status.Restore != nil
	})
	s.awaitEndpoints(t, "api", "api:v1")
}

// After a Release has left, its team can change the image of its Deployment. The template keeps the label of the approved content.
func TestPodsThatOutliveAnAbandonedDeploymentGetNoTraffic(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.applyAPI(t, "dev", "v1")
	s.ship(t, "v1", onlyAPI)
	s.askToLeave(t)
	s.remove(t, "dev", "releases", shopName)
	framework.Eventually(t, "the Deployment is unprotected", func() error {
		const forged = `{"spec":{"template":{"spec":{"containers":[{"name":"app","image":"countersign.local/demoapp:forged"}]}}}}`
		return s.patchDeployment(t, "mallory", "api-active", forged)
	})
	s.awaitEndpoints(t, "api", "api:forged")
	for _, replicaSet := range s.list(t, "replicasets") {
		framework.Must(t, client.IgnoreNotFound(s.patch("mallory", "replicasets/"+replicaSet.GetName(), addFinalizer)))
	}

	t.Run("sec/985", func(t *testing.T) {
		s.addThirdApprover(t)
		s.Apply(t, "dev", s.manifest(t, "v1", onlyAPI))
		digest := s.AwaitCandidate(t)
		s.remove(t, "mallory", "deployments", "api-active")
		s.Approve(t, "carol", digest)
		s.PromoteCandidate(t, digest)
		s.awaitEndpoints(t, "api", "api:v1")
	})
}

// injectOptions imitates an admission controller that configures Pods from a label or annotation of their workload.
func injectOptions(template string) string {
	return `[object.metadata.?labels.orValue({}), object.metadata.?annotations.orValue({})].exists(m, "example.com/options" in m) ?
[JSONPatch{op: "add", path: "` + template + `/spec/containers/0/env", value: [{"name": "INJECTED", "value": "x"}]}] : []`
}

func TestInheritedMetadataDoesNotChangeApprovedPods(t *testing.T) {
	if oldest {
		t.Skip("it needs MutatingAdmissionPolicies")
	}
	sharedPool.join(t)
	s := openAPIShop(t)
	s.regulate(t, "")
	const options = `{"example.com/options": "x", "example.com/team": "a"}`
	s.mutateHere(t, "apps", "CREATE, UPDATE", injectOptions("/spec/template"),
		workloadText("Deployment", "example", options, "{app: a}"), "INJECTED")
	s.mutateHere(t, "batch", "CREATE, UPDATE", injectOptions("/spec/jobTemplate/spec/template"),
		cronJobManifest("example", options, "{}", "{}"), "INJECTED")
	runsReport := listsCronJobs("shop-report")
	s.Apply(t, "dev", object(t, cronJobManifest("shop-report, namespace: "+s.Namespace, "{}", "{}", "{}")))
	s.ship(t, "v1", runsReport)

	expectNoInjection := func(t *testing.T) {
		t.Helper()
		for _, o := range slices.Concat(s.list(t, "deployments"), s.list(t, "replicasets"), s.list(t, "cronjobs")) {
			if o.GetLabels()[v1alpha2.ReleaseLabel] != "" && strings.Contains(fmt.Sprint(o.Object["spec"]), "INJECTED") {
				t.Errorf("%s %s has the injected variable", o.GetKind(), o.GetName())
			}
		}
	}
	t.Run("sec/981 a label of the Release between two approvals", func(t *testing.T) {
		s.applyAPI(t, "dev", "v1")
		s.applyApplication(t, "dev", s.manifest(t, "v1", runsReport, servesAPI))
		digest := s.AwaitCandidate(t)
		s.Approve(t, "alice", digest)
		framework.Must(t, s.patch("mallory", "releases/shop", `{"metadata":{"labels":`+options+`}}`))
		s.Approve(t, "bob", digest)
		s.AwaitActive(t, digest)
		s.AwaitStable(t)
		expectNoInjection(t)
		if got := s.partObject(t, "deployments", "api").GetLabels(); got["example.com/team"] != "a" {
			t.Errorf("the Deployment lacks the harmless label: %v", got)
		}
		framework.Must(t, s.patch("mallory", "releases/shop", `{"metadata":{"labels":null}}`))
	})
	t.Run("sec/981 an annotation of the source of a deleted CronJob", func(t *testing.T) {
		const annotation = `{"metadata":{"annotations":` + options + `}}`
		framework.ExpectDenied(t, "the annotation", s.patch("mallory", "cronjobs/shop-report-active", annotation), "belong to a Release")
		framework.Must(t, s.patch("mallory", "cronjobs/shop-report", annotation))
		s.AwaitCandidate(t)
		expectNoInjection(t)
		framework.Must(t, deleteForGood(t, s.people["mallory"].resource("cronjobs", s.Namespace), "shop-report-active"))
		framework.Eventually(t, "the operator recreates the CronJob", func() error {
			if s.partObject(t, "cronjobs", "shop-report") == nil {
				return errors.New("it does not exist")
			}
			return nil
		})
		expectNoInjection(t)
	})
}
