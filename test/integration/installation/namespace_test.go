// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// awaitLabel waits until a namespace has the label and a ReleaseIndex, or neither.
func awaitLabel(t testing.TB, plane *harness.ControlPlane, namespace string, want bool) {
	t.Helper()
	ctx := framework.Context()
	framework.Eventually(t, fmt.Sprintf("namespace %s is governed: %t", namespace, want), func() error {
		o, err := plane.Admin.Resource("namespaces", "").Get(ctx, namespace, metav1.GetOptions{})
		if err != nil {
			return err
		}
		_, err = plane.Admin.Resource("releaseindexes", namespace).Get(ctx, v1alpha2.IndexName, metav1.GetOptions{})
		if labeled := o.GetLabels()[v1alpha2.GovernedLabel] == "true"; labeled != want || apierrors.IsNotFound(err) == want {
			return fmt.Errorf("its labels are %v, and the answer for its index is %q", o.GetLabels(), harness.Text(err))
		}
		return nil
	})
}

// TestNamespaceLabel follows a namespace that gets a policy, loses it, and gets it again.
func TestNamespaceLabel(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	s := harness.OpenShopIn(t, plane, plane.NewNamespaceWith(t, "{}"))
	awaitLabel(t, s.ControlPlane, s.Namespace, true)
	s.Allow(t, s.Namespace, "edit", "group:developers")
	s.ConfigureAs(t, "dev", "one")
	settings := s.Admin.Resource("configmaps", s.Namespace)
	if o, err := settings.Get(framework.Context(), "settings", metav1.GetOptions{}); err != nil || o.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation] == "" {
		t.Fatalf("the webhook did not record the author of %v: %v", o, err)
	}
	covers := func(namespace string) {
		patch := fmt.Appendf(nil, `{"spec":{"namespaces":[%q]}}`, namespace)
		if _, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	covers("nowhere")
	awaitLabel(t, s.ControlPlane, s.Namespace, false)
	s.Apply(t, "dev", s.ConfiguredManifest(t, "v1"))
	awaitLabel(t, s.ControlPlane, s.Namespace, true)
	covers(s.Namespace)
	s.AwaitTested(t)
	t.Run("sec/702 a receipt that is older than the label names no author", func(t *testing.T) {
		s.Await(t, "the author is unknown", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/3" })
	})
}

// TestLabelInTheManifest checks that one apply of a namespace and its ConfigMap has a known author.
func TestLabelInTheManifest(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	framework.Eventually(t, "the webhook records the first ConfigMap of a namespace", func() error { // it waits only for a second
		o := harness.Object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: first, namespace: "+plane.NewNamespace(t)+"}\ndata: {a: b}")
		got, err := plane.Admin.Of(o).Create(framework.Context(), o, metav1.CreateOptions{})
		if err != nil || got.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation] == "" {
			return fmt.Errorf("it is %v (error: %q)", got, harness.Text(err))
		}
		return nil
	})
}

// TestPlantedObjects creates a ReplicaSet without Pods before its namespace has the label. Its author could scale it
// up after the promotion.
func TestPlantedObjects(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	namespace := plane.NewNamespaceWith(t, "{}")
	planted := harness.Object(t, harness.Transform(harness.WorkloadText("ReplicaSet", "planted", harness.OurLabels, harness.OurLabels), harness.All(
		harness.Set("metadata.namespace", namespace), harness.Set("spec.replicas", int64(0)), harness.Set("spec.selector.matchLabels", harness.FieldsOf{"tier": "front"}))))
	plane.InstallObjects(t, planted)
	s := harness.OpenShopIn(t, plane, namespace)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	t.Run("sec/701 no candidate starts", func(t *testing.T) {
		s.Await(t, "the status names the object", func(r *v1alpha2.Release) bool {
			c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionStalled)
			return c != nil && c.Reason == v1alpha2.ReasonNamespaceNotGoverned && strings.Contains(c.Message, "kubectl delete replicaset/planted -n "+namespace)
		})
		if _, err := s.Admin.Resource("deployments", namespace).Get(framework.Context(), "shop-blue", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			t.Errorf("the operator created a Deployment: %v", err)
		}
	})
	if err := s.People["bot"].Of(planted).Delete(framework.Context(), planted.GetName(), metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	s.Promote(t, "v1")
}

// TestPlantedInPlaceWorkloads prepares Pods for Service api before their namespace has the label. A rehearsal in another namespace
// reveals the template that the operator will write.
func TestPlantedInPlaceWorkloads(t *testing.T) {
	plane := harness.SharedPool.Join(t)
	const podLabels = "{countersign.dev/release: shop, countersign.dev/in-place: api, app: api}"
	govern := func(t *testing.T, namespace string) harness.ApiShop {
		s := harness.ApiShop{Shop: harness.OpenShopIn(t, plane, namespace)}
		s.Allow(t, namespace, "edit", harness.Email("dev"))
		s.ApplyAPI(t, "dev", "v1")
		return s
	}

	t.Run("sec/701 a modified Pod of the right template is replaced, and a Job is deleted", func(t *testing.T) {
		rehearsal := govern(t, plane.NewNamespace(t))
		rehearsal.Ship(t, "v1", harness.OnlyAPI)
		namespace := plane.NewNamespaceWith(t, "{}")
		planted := rehearsal.PartObject(t, "deployments", "api")
		planted.Object["metadata"] = harness.FieldsOf{"namespace": namespace, "name": planted.GetName(), "labels": harness.FieldsOf{v1alpha2.InPlaceLabel: "api"}}
		job := harness.Object(t, harness.JobText("planted", "{a: b}", podLabels))
		harness.All(harness.Set("metadata.namespace", namespace), harness.Drop("metadata.ownerReferences"), harness.Set("spec.suspend", true))(job)
		plane.InstallObjects(t, planted, job)
		app := plane.Server.App(t, namespace, harness.ShopName)
		framework.Eventually(t, "the Pod has another image", func() error {
			pods := app.Pods(t, client.MatchingLabels{v1alpha2.InPlaceLabel: "api"})
			if len(pods) != 1 {
				return fmt.Errorf("there are %d Pods", len(pods))
			}
			pods[0].Spec.Containers[0].Image = "countersign.local/demoapp:forged"
			return app.Client(t, framework.Admin).Update(framework.Context(), &pods[0])
		})

		s := govern(t, namespace)
		s.Ship(t, "v1", harness.OnlyAPI)
		s.AwaitEndpoints(t, "api", "api:v1")
		s.AwaitGone(t, "jobs", "planted")
	})
	t.Run("sec/701 a CronJob with routing labels blocks the Release", func(t *testing.T) {
		namespace := plane.NewNamespaceWith(t, "{}")
		plane.InstallObjects(t, harness.Object(t, harness.CronJobManifest("api-active, namespace: "+namespace, "{}", podLabels, podLabels)))
		s := govern(t, namespace)
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.OnlyAPI))
		s.Await(t, "the Release stalls", func(r *v1alpha2.Release) bool {
			return strings.Contains(framework.Describe(r), "cronjob/api-active")
		})
	})
}
