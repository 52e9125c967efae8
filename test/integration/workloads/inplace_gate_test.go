// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const (
	ofAPI        = "," + v1alpha2.InPlaceLabel + "=api"
	addFinalizer = `{"metadata":{"finalizers":["example.com/keep"]}}`
)

// awaitTermination waits until no Pod with some content has a routing label, or more than a second to live. A simulated node
// does not stop a Pod with a finalizer.
func awaitTermination(t *testing.T, s harness.ApiShop, content string) {
	t.Helper()
	framework.Eventually(t, "the Pods with "+content+" terminate", func() error {
		for _, pod := range s.AllPods(t) {
			grace := pod.DeletionGracePeriodSeconds
			terminatesSoon := grace != nil && *grace <= 1 && pod.Labels[v1alpha2.InPlaceLabel] == ""
			if harness.AppAndTag(pod) == content && !terminatesSoon {
				return fmt.Errorf("Pod %s has the deletion timestamp %v and the labels %v", pod.Name, pod.DeletionTimestamp, pod.Labels)
			}
		}
		return nil
	})
}

func TestAVetoTerminatesAnInPlaceWorkload(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Regulate(t, "")
	s.Ship(t, "v1")
	ignoresSIGTERM := harness.All(harness.Set("spec.template.spec.terminationGracePeriodSeconds", int64(864000)),
		harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"local.countersign.dev/ignores-sigterm": "true"}))

	for i, c := range []struct {
		name       string
		finalizers []string
		source     func(*unstructured.Unstructured)
	}{
		{"without resistance", nil, harness.All()},
		{"with a finalizer on the ReplicaSet", []string{"replicasets"}, harness.All()},
		{"with a finalizer on the Pod", []string{"pods"}, harness.All()},
		{"with a grace period of ten days", nil, ignoresSIGTERM},
		{"with a finalizer on the Deployment", []string{"deployments"}, harness.All()},
	} {
		passed := t.Run("sec/980 "+c.name, func(t *testing.T) {
			version := fmt.Sprint("vetoed-", i)
			s.ApplyAPI(t, "mallory", version, c.source)
			s.ApplyApplication(t, "mallory", s.ManifestInGit(t, version, harness.ServesAPI, harness.StartsNever))
			digest := s.AwaitCandidate(t)
			s.Approve(t, "alice", digest)
			s.Approve(t, "bob", digest)
			s.AwaitEndpoints(t, "api", "api:"+version)

			owner := s.Pods(t, client.MatchingLabels{v1alpha2.InPlaceLabel: "api"})[0].OwnerReferences[0]
			secondOwner := `[{"op":"add","path":"/metadata/ownerReferences/-",
				"value":{"apiVersion":"v1","kind":"Service","name":"a","uid":"a"}}]`
			_, err := s.People["mallory"].Resource("replicasets", s.Namespace).
				Patch(framework.Context(), owner.Name, types.JSONPatchType, []byte(secondOwner), metav1.PatchOptions{})
			framework.ExpectDenied(t, "a second owner of the ReplicaSet", err, "belongs to Release shop")
			for _, resource := range c.finalizers {
				framework.Must(t, s.Patch("mallory", s.OneOf(t, resource, ofAPI), addFinalizer))
			}

			s.Reject(t, "bob", digest)
			awaitTermination(t, s, "api:"+version)
			s.AwaitEndpoints(t, "api")
		})
		if !passed {
			return
		}
	}

	t.Run("sec/980 the Service reaches only the promoted fix", func(t *testing.T) {
		framework.Eventually(t, "the ReplicaSets are gone, so that the last finalizer can go", func() error {
			return s.Patch("mallory", "deployments/api-active", `{"metadata":{"finalizers":null}}`)
		})
		s.ApplyAPI(t, "mallory", "clean")
		s.Ship(t, "v2", harness.ServesAPI)
		s.AwaitEndpoints(t, "api", "api:clean")
		framework.Must(t, s.Patch("mallory", "deployments/api", `{"spec":{"replicas":0}}`))
		s.AwaitEndpoints(t, "api")
	})
}

// The ReplicaSet has no Pod by which the operator could find it, because its ServiceAccount is missing.
func TestAVetoDeletesADormantReplicaSet(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Regulate(t, "")
	pinned := "v1@sha256:" + harness.BuiltDigest(1)
	s.ApplyAPI(t, "mallory", pinned, harness.Set("spec.template.spec.serviceAccountName", "later"))
	s.ApplyApplication(t, "mallory", s.ManifestInGit(t, pinned, harness.ServesAPI, harness.StartsNever))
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
	framework.Must(t, s.Patch("mallory", "deployments/api-active", addFinalizer))
	framework.Must(t, s.Patch("mallory", "replicasets/"+sets.Items[0].Name, addFinalizer))

	s.Reject(t, "bob", digest)
	framework.Eventually(t, "the ReplicaSet can start no Pod", func() error {
		if dormant := listSets()[0]; dormant.DeletionTimestamp == nil {
			return fmt.Errorf("%s is not deleted", dormant.Name)
		}
		return nil
	})
	err := s.Patch("mallory", "deployments/api-active", addFinalizer)
	framework.ExpectDenied(t, "the removal of the finalizer foregroundDeletion", err, "belongs to Release shop")
}

// Only the Service of the in-place workload still shows the deleted Release's revision.
func TestAListedPreviewDoesNotPreventAReturn(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.ApplyAPI(t, "dev", "v1")
	s.Ship(t, "v1", harness.ServesAPI)
	framework.Must(t, s.Patch("mallory", "services/shop-preview", addFinalizer))
	framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
	s.AwaitGone(t, "releases", harness.ShopName)
	framework.Must(t, s.Admin.Resource("services", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))

	s.Apply(t, "mallory", s.ManifestInGit(t, "v1", harness.ListsServices("shop-preview")))
	s.Await(t, "the Release knows its revision", func(r *v1alpha2.Release) bool {
		return r.Status.Active != nil || r.Status.Switch != nil || r.Status.Restore != nil
	})
	s.AwaitEndpoints(t, "api", "api:v1")
}

// After a Release has left, its team can change the image of its Deployment. The template keeps the label of the approved content.
func TestPodsThatOutliveAnAbandonedDeploymentGetNoTraffic(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.ApplyAPI(t, "dev", "v1")
	s.Ship(t, "v1", harness.OnlyAPI)
	s.AskToLeave(t)
	s.Remove(t, "dev", "releases", harness.ShopName)
	framework.Eventually(t, "the Deployment is unprotected", func() error {
		const forged = `{"spec":{"template":{"spec":{"containers":[{"name":"app","image":"countersign.local/demoapp:forged"}]}}}}`
		return s.PatchDeployment(t, "mallory", "api-active", forged)
	})
	s.AwaitEndpoints(t, "api", "api:forged")
	for _, replicaSet := range s.List(t, "replicasets") {
		framework.Must(t, client.IgnoreNotFound(s.Patch("mallory", "replicasets/"+replicaSet.GetName(), addFinalizer)))
	}

	t.Run("sec/985", func(t *testing.T) {
		s.AddThirdApprover(t)
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.OnlyAPI))
		digest := s.AwaitCandidate(t)
		s.Remove(t, "mallory", "deployments", "api-active")
		s.Approve(t, "carol", digest)
		s.PromoteCandidate(t, digest)
		s.AwaitEndpoints(t, "api", "api:v1")
	})
}

// injectOptions imitates an admission controller that configures Pods from a label or annotation of their workload.
func injectOptions(template string) string {
	return `[object.metadata.?labels.orValue({}), object.metadata.?annotations.orValue({})].exists(m, "example.com/options" in m) ?
[JSONPatch{op: "add", path: "` + template + `/spec/containers/0/env", value: [{"name": "INJECTED", "value": "x"}]}] : []`
}

func TestInheritedMetadataDoesNotChangeApprovedPods(t *testing.T) {
	if harness.Oldest {
		t.Skip("it needs MutatingAdmissionPolicies")
	}
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Regulate(t, "")
	const options = `{"example.com/options": "x", "example.com/team": "a"}`
	s.MutateHere(t, "apps", "CREATE, UPDATE", injectOptions("/spec/template"),
		harness.WorkloadText("Deployment", "example", options, "{app: a}"), "INJECTED")
	s.MutateHere(t, "batch", "CREATE, UPDATE", injectOptions("/spec/jobTemplate/spec/template"),
		harness.CronJobManifest("example", options, "{}", "{}"), "INJECTED")
	runsReport := harness.ListsCronJobs("shop-report")
	s.Apply(t, "dev", harness.Object(t, harness.CronJobManifest("shop-report, namespace: "+s.Namespace, "{}", "{}", "{}")))
	s.Ship(t, "v1", runsReport)

	expectNoInjection := func(t *testing.T) {
		t.Helper()
		for _, o := range slices.Concat(s.List(t, "deployments"), s.List(t, "replicasets"), s.List(t, "cronjobs")) {
			if o.GetLabels()[v1alpha2.ReleaseLabel] != "" && strings.Contains(fmt.Sprint(o.Object["spec"]), "INJECTED") {
				t.Errorf("%s %s has the injected variable", o.GetKind(), o.GetName())
			}
		}
	}
	t.Run("sec/981 a label of the Release between two approvals", func(t *testing.T) {
		s.ApplyAPI(t, "dev", "v1")
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v1", runsReport, harness.ServesAPI))
		digest := s.AwaitCandidate(t)
		s.Approve(t, "alice", digest)
		framework.Must(t, s.Patch("mallory", "releases/shop", `{"metadata":{"labels":`+options+`}}`))
		s.Approve(t, "bob", digest)
		s.AwaitActive(t, digest)
		s.AwaitStable(t)
		expectNoInjection(t)
		if got := s.PartObject(t, "deployments", "api").GetLabels(); got["example.com/team"] != "a" {
			t.Errorf("the Deployment lacks the harmless label: %v", got)
		}
		framework.Must(t, s.Patch("mallory", "releases/shop", `{"metadata":{"labels":null}}`))
	})
	t.Run("sec/981 an annotation of the source of a deleted CronJob", func(t *testing.T) {
		const annotation = `{"metadata":{"annotations":` + options + `}}`
		framework.ExpectDenied(t, "the annotation", s.Patch("mallory", "cronjobs/shop-report-active", annotation), "belong to a Release")
		framework.Must(t, s.Patch("mallory", "cronjobs/shop-report", annotation))
		s.AwaitCandidate(t)
		expectNoInjection(t)
		framework.Must(t, harness.DeleteForGood(t, s.People["mallory"].Resource("cronjobs", s.Namespace), "shop-report-active"))
		framework.Eventually(t, "the operator recreates the CronJob", func() error {
			if s.PartObject(t, "cronjobs", "shop-report") == nil {
				return errors.New("it does not exist")
			}
			return nil
		})
		expectNoInjection(t)
	})
}
