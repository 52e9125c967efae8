// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// openLeavingTeam has a developer who may leave, and a CronJob beside the Deployments.
func openLeavingTeam(t *testing.T) (harness.Team, *harness.PluginCommand) {
	s := harness.OpenTeam(t)
	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	s.CreateAsDev(t, harness.Object(t, harness.InvoicesText))
	release := s.ReleaseWith(t, "mail")
	harness.ListsCronJobs("invoices")(release)
	s.Apply(t, "dev", release)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	return s, harness.NewPlugin(t, s.Shop)
}

// expectPlainApplication expects only the team's own objects, which all run.
func expectPlainApplication(t *testing.T, s harness.Team, want ...string) {
	t.Helper()
	framework.Eventually(t, "the application is plain", func() error {
		var got []string
		for _, resource := range []string{"releases", "deployments", "cronjobs", "services"} {
			for _, o := range s.List(t, resource) {
				got = append(got, resource+"/"+o.GetName())
				paused, _, _ := unstructured.NestedBool(o.Object, "spec", "paused")
				suspended, _, _ := unstructured.NestedBool(o.Object, "spec", "suspend")
				isOurs := func(key string) bool { return strings.HasPrefix(key, "countersign.dev/") }
				keys := slices.Concat(slices.Collect(maps.Keys(o.GetLabels())), slices.Collect(maps.Keys(o.GetAnnotations())))
				if paused || suspended || slices.ContainsFunc(keys, isOurs) {
					return fmt.Errorf("%s %s is still held: paused %t, suspended %t, keys %q", resource, o.GetName(), paused, suspended, keys)
				}
			}
		}
		if selector := s.ReadService(t).Spec.Selector; !slices.Equal(got, want) || !maps.Equal(selector, map[string]string{"app": "shop"}) {
			return fmt.Errorf("the objects are %q, and the Service selects %v", got, selector)
		}
		return nil
	})
}

var plainTeam = []string{"deployments/mail", "deployments/shop", "cronjobs/invoices", "services/shop"}

func expectUntouched(t *testing.T, s harness.Team) {
	t.Helper()
	rel := s.Release(t)
	if rel.DeletionTimestamp != nil || rel.Annotations[v1alpha2.LeaveAnnotation] != "" || !s.Read(t, "shop").Spec.Paused {
		t.Errorf("leave has changed the application: %v", rel.ObjectMeta)
	}
}

func TestLeaveChecksFirst(t *testing.T) {
	harness.SharedPool.Join(t)
	s, p := openLeavingTeam(t)
	setAction := func(t *testing.T, action string, wantsRules bool) {
		patch := fmt.Sprintf(`{"spec":{"requirements":{"start":"AfterApproval"},"unmanagedWorkloads":{"action":%q}}}`, action)
		_, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, []byte(patch),
			metav1.PatchOptions{})
		framework.Must(t, err)
		framework.Eventually(t, "admission follows the policy", func() error {
			pod := harness.Object(t, "apiVersion: v1\nkind: Pod\nmetadata: {name: probe}\nspec: {containers: [{name: app, image: app}]}")
			_, err := s.Admin.Resource("pods", s.Namespace).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: harness.DryRun})
			if wantsRules != (err != nil) {
				return fmt.Errorf("a Pod without a Release gets: %q", harness.Text(err))
			}
			return nil
		})
	}

	t.Run("the policy denies Pods without a Release", func(t *testing.T) {
		setAction(t, "Deny", true)
		p.Says(t, "dev", false, harness.Words("leave --all"), "kubectl patch approvalpolicy "+s.Namespace, "changed nothing")
		expectUntouched(t, s)
		setAction(t, "Report", false)
	})
	t.Run("the user may not edit the application", func(t *testing.T) {
		s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("alice"))
		framework.Eventually(t, "leave names the missing permissions", func() error {
			if out, ok := p.Run(t, "alice", "leave", "shop"); ok || !strings.Contains(out, "delete deployments") {
				return errors.New(out)
			}
			return nil
		})
		expectUntouched(t, s)
	})
	t.Run("another application of the namespace cannot leave", func(t *testing.T) {
		s.Apply(t, "dev", s.Deployment(t, "stuck", "v1", harness.Set("spec.paused", true), harness.Annotate(v1alpha2.PausedByAnnotation, "stuck"),
			harness.Set("spec.template.spec.serviceAccountName", "missing")))
		p.Says(t, "dev", false, harness.Words("leave --all"), "could not start the Pods of stuck", "changed nothing")
		expectUntouched(t, s)
		s.Remove(t, "deployments", "stuck")
	})

	out, ok := p.Run(t, "dev", "leave", "--all")
	if !ok || !strings.Contains(out, "runs without Countersign") || strings.Contains(out, "Warning") {
		t.Fatalf("leave has to succeed without a warning, and says:\n%s", out)
	}
	expectPlainApplication(t, s, plainTeam...)
	p.Says(t, "dev", true, harness.Words("leave --all"), "holds no application")
}

func TestLeaveAfterTheReleaseIsDeleted(t *testing.T) {
	harness.SharedPool.Join(t)
	s, p := openLeavingTeam(t)
	s.Shop.Remove(t, "dev", "releases", harness.ShopName)

	s.Apply(t, "dev", s.Deployment(t, "shop", "v2"))
	p.Says(t, "dev", false, harness.Words("leave shop"), "Deployment shop differs from the version that serves")
	if len(s.List(t, "releases")) > 0 || !s.Read(t, "shop").Spec.Paused || s.ReadService(t).Labels[v1alpha2.ReleaseLabel] != harness.ShopName {
		t.Fatal("the failed attempt has left a Release, or has ended the protection")
	}

	s.Apply(t, "dev", s.Deployment(t, "shop", "v1"))
	p.Says(t, "dev", true, harness.Words("leave --all"), "Creating Release shop again", "runs without Countersign")
	expectPlainApplication(t, s, plainTeam...)
}

func TestLeaveWithATemplateInTheRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	for name, isDeleted := range map[string]bool{"the Release exists": false, "the Release is deleted": true} {
		s := harness.OpenShop(t)
		s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
		s.Promote(t, "v1")
		s.AwaitStable(t)
		if isDeleted {
			s.Remove(t, "dev", "releases", harness.ShopName)
		}
		harness.NewPlugin(t, s).Says(t, "dev", true, harness.Words("leave --all"), "Deployment shop-blue keeps running")
		if color := s.Selector(t); color != "blue" || len(s.List(t, "releases")) > 0 {
			t.Errorf("%s: the Release remains, or the Service selects %q", name, color)
		}
		framework.Eventually(t, name+": the team can change the Deployment", func() error {
			return s.Patch("dev", "deployments/shop-blue", `{"spec":{"minReadySeconds":1}}`)
		})
	}
}

func TestLeaveAfterTheUninstallation(t *testing.T) {
	plane := harness.ExclusivePool.Join(t)
	waiting, waitingPlugin := openLeavingTeam(t)
	waiting.Add(t, "policy/v1", "PodDisruptionBudget", "shop", "spec: {minAvailable: 1, selector: {matchLabels: {app: shop}}}")
	waiting.Apply(t, "dev", waiting.Deployment(t, "shop", "v2"))
	waiting.AwaitTested(t)
	deleted, deletedPlugin := openLeavingTeam(t)
	deleted.Shop.Remove(t, "dev", "releases", harness.ShopName)
	adopted := harness.Team{Shop: harness.OpenShop(t)}
	adopted.RunOldPods(t)
	adopted.Apply(t, "dev", adopted.ManifestInGit(t, "v1", harness.Drop("spec.template"), harness.ListsBlueGreen(harness.ShopName)))
	adopted.AwaitTested(t)
	inline := harness.OpenShop(t)
	inline.Promote(t, "v1")
	inline.AwaitStable(t)
	inline.Deploy(t, "v2")

	plane.WithoutProcesses(t, plane.Server.Operator)
	plane.WithoutWebhook(t)
	plane.WithoutPolicies(t)
	plane.WithoutOperatorsRole(t)
	for _, o := range harness.Manifests(t, "policy") {
		if o.GetName() == harness.HoldPolicy {
			plane.InstallObjects(t, o)
		}
	}
	plane.AwaitPolicies(t)
	const newTemplate = `{"spec":{"template":{"metadata":{"annotations":{"a":"b"}}}}}`

	t.Run("a candidate waits", func(t *testing.T) {
		framework.ExpectDenied(t, "a new template", waiting.Patch("dev", "deployments/shop", newTemplate), "leave shop -n "+waiting.Namespace)
		waitingPlugin.Says(t, "admin", false, harness.Words("leave shop"), "differ from the version that serves", "--yes")
		expectUntouched(t, waiting)
		waitingPlugin.Says(t, "admin", true, harness.Words("leave shop --yes"), "Stopping Deployment shop-", "runs without Countersign")
		expectPlainApplication(t, waiting, plainTeam...)
		if selector := fmt.Sprint(waiting.List(t, "poddisruptionbudgets")[0].Object["spec"]); strings.Contains(selector, "NotIn") {
			t.Errorf("the budget still excludes Pods: %s", selector)
		}
		framework.Must(t, waiting.Patch("dev", "deployments/shop", newTemplate))
	})
	t.Run("the Release is deleted", func(t *testing.T) {
		framework.ExpectDenied(t, "a new template", deleted.Patch("dev", "deployments/mail", newTemplate), "leave shop -n "+deleted.Namespace)
		deletedPlugin.Says(t, "dev", true, harness.Words("leave --all"), "runs without Countersign")
		expectPlainApplication(t, deleted, plainTeam...)
		framework.Must(t, deleted.Patch("dev", "deployments/mail", newTemplate))
	})
	t.Run("nothing was promoted", func(t *testing.T) {
		harness.NewPlugin(t, adopted.Shop).Says(t, "admin", true, harness.Words("leave shop"), "runs without Countersign")
		expectPlainApplication(t, adopted, "deployments/shop", "services/shop")
	})
	t.Run("the template is in the Release", func(t *testing.T) {
		framework.ExpectDenied(t, "a new template", inline.Patch("dev", "releases/shop", newTemplate), "leave shop -n "+inline.Namespace)
		harness.NewPlugin(t, inline).Says(t, "admin", true, harness.Words("leave shop"), "Deployment shop-blue keeps running")
		if deployments := inline.List(t, "deployments"); len(deployments) != 1 || inline.Selector(t) != "blue" {
			t.Errorf("there are %d Deployments, and the Service selects %q", len(deployments), inline.Selector(t))
		}
	})
}
