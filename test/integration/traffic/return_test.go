// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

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
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// awaitSelector also expects the revision label of the Pods in the wanted color.
func awaitSelector(t *testing.T, s *harness.Shop, want map[string]string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprint("Service shop selects ", want), func() error {
		want := maps.Clone(want)
		for _, pod := range s.Pods(t, client.MatchingLabels{v1alpha2.ColorLabel: want[v1alpha2.ColorLabel]}) {
			want[v1alpha2.RevisionLabel] = pod.Labels[v1alpha2.RevisionLabel]
		}
		if got := s.ReadService(t).Spec.Selector; !maps.Equal(got, want) {
			return fmt.Errorf("got %v", got)
		}
		return nil
	})
}

// unrouted is the selector of a Service that reaches no Pods.
func unrouted() map[string]string {
	return map[string]string{v1alpha2.ReleaseLabel: harness.ShopName, v1alpha2.ColorLabel: v1alpha2.ColorNone}
}

// routedTo is the selector of a Service whose manifest selects the label app: shop.
func routedTo(color string) map[string]string {
	return map[string]string{"app": "shop", v1alpha2.ReleaseLabel: harness.ShopName, v1alpha2.WorkloadLabel: harness.ShopName, v1alpha2.ColorLabel: color}
}

func TestCandidateLeavesNoReplicaSet(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v5"))
	s.AwaitTested(t)
	s.Promote(t, "v2")
	t.Run("sec/821 only promoted revisions have one", func(t *testing.T) {
		framework.Eventually(t, "each color has one ReplicaSet", func() error {
			if sets := s.List(t, "replicasets"); len(sets) != 2 {
				return fmt.Errorf("there are %v", len(sets))
			}
			return nil
		})
	})
}

// withSidecarOnPort9090 adds a readiness probe for that port, so that the operator does not connect to a simulated Pod to test it.
func withSidecarOnPort9090(spec *v1alpha2.ReleaseSpec) {
	sidecar := spec.Template.Spec.Containers[0].DeepCopy()
	sidecar.Name = "sidecar"
	sidecar.Ports = nil
	sidecar.ReadinessProbe.TCPSocket.Port = intstr.FromInt32(9090)
	spec.Template.Spec.Containers = append(spec.Template.Spec.Containers, *sidecar)
}

// TestServiceIsReplaced follows a pipeline that may delete the Service, and wants its name for another Pod.
func TestServiceIsReplaced(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Defaults = append(s.Defaults, withSidecarOnPort9090)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.TrustPipeline(t)
	replace := func(t *testing.T, o *unstructured.Unstructured) {
		t.Helper()
		s.Remove(t, "bot", "services", harness.ShopName)
		created, err := s.People["bot"].Of(o).Apply(framework.Context(), harness.ShopName, o, metav1.ApplyOptions{FieldManager: "kubectl"})
		if err != nil {
			t.Fatal(err)
		}
		if selector, _, _ := unstructured.NestedStringMap(created.Object, "spec", "selector"); !maps.Equal(selector, unrouted()) {
			t.Errorf("the new Service selects %v", selector)
		}
	}
	t.Run("its manifest gets the active color", func(t *testing.T) {
		replace(t, s.ServiceWith(t, "shop"))
		awaitSelector(t, s, routedTo("blue"))
	})
	t.Run("sec/820 another selector gets the active color", func(t *testing.T) {
		replace(t, s.ServiceWith(t, "side"))
		awaitSelector(t, s, map[string]string{v1alpha2.ReleaseLabel: harness.ShopName, v1alpha2.WorkloadLabel: harness.ShopName, v1alpha2.ColorLabel: "blue"})
	})
	t.Run("sec/820 other ports get no Pods, also after the spec drops the Service", func(t *testing.T) {
		replace(t, s.ServiceWith(t, "side", harness.First("spec.ports", "targetPort", int64(9090))))
		awaitSelector(t, s, unrouted())
		other := s.ServiceInGit(t)
		other.SetName("other")
		s.Apply(t, "bot", other)
		s.Apply(t, "bot", s.ManifestInGit(t, "v1", harness.Set("spec.services", []any{harness.FieldsOf{"name": "other"}})))
		s.AwaitTested(t)
		awaitSelector(t, s, unrouted())
	})
	t.Run("sec/820 an owner is refused", func(t *testing.T) {
		s.Remove(t, "bot", "services", harness.ShopName)
		framework.ExpectDenied(t, "an owner", s.TryApply(t, "bot", s.ServiceWith(t, "side", harness.Set("metadata.ownerReferences", harness.Owners))),
			"You cannot route Service shop yourself")
	})
}

func TestReleaseLeavesBeforeItsFirstPromotion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenChartParts(t)
	s.RunOldPods(t)
	s.Apply(t, "dev", s.Worker(t, harness.Set("spec.replicas", int64(0))))
	s.Apply(t, "dev", s.CronJob(t, "invoices"))
	s.Apply(t, "dev", s.CronJob(t, "changed"))
	s.Apply(t, "dev", s.CronJob(t, "purge", harness.Set("spec.suspend", true)))
	s.Apply(t, "dev", s.CronJob(t, "reverted"))
	s.Apply(t, "dev", s.CronJob(t, "reverted", harness.Set("spec.schedule", "0 0 2 1 *"))) // with the upgrade that adds the Release
	release := s.ManifestInGit(t, "v1", harness.Drop("spec.template"), harness.ListsBlueGreen(harness.ShopName), harness.ListsInPlace("shop-mail"),
		harness.ListsCronJobs("shop-invoices", "shop-changed", "shop-purge", "shop-reverted"))
	s.Apply(t, "dev", release)
	s.AwaitTested(t)
	s.AwaitField(t, "cronjobs", "shop-changed", "spec.suspend", true)
	s.Apply(t, "dev", s.CronJob(t, "changed", harness.Set("spec.schedule", "0 0 2 1 *")))
	s.Apply(t, "dev", s.CronJob(t, "reverted"))
	s.Remove(t, "admin", "releases", harness.ShopName)
	awaitSelector(t, s.Shop, map[string]string{"app": "shop"})
	s.AwaitField(t, "cronjobs", "shop-reverted", "spec.suspend", false)
	s.AwaitField(t, "deployments", "shop", "spec.paused", nil)
	s.AwaitField(t, "deployments", "shop-mail", "spec.paused", nil)
	s.AwaitField(t, "cronjobs", "shop-invoices", "spec.suspend", false)
	s.AwaitField(t, "cronjobs", "shop-changed", "spec.suspend", true)
	s.AwaitField(t, "cronjobs", "shop-purge", "spec.suspend", true)
}

func podNames(t *testing.T, s *harness.Shop) (names []string) {
	for _, pod := range s.List(t, "pods") {
		if pod.GetDeletionTimestamp() == nil && pod.GetLabels()[v1alpha2.ColorLabel] != "green" {
			names = append(names, pod.GetName())
		}
	}
	return names
}

// TestReleaseLeavesGitAndReturns replays the writes of Flux, whose account may delete Releases. The Release leaves Git by
// mistake, Flux goes on applying the other objects, and somebody reverts the commit.
func TestReleaseLeavesGitAndReturns(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.ChartParts{Shop: harness.OpenShop(t)}
	s.AddThirdApprover(t)
	s.Configure(t, "one")
	s.ApplyParts(t, "v1")
	release := s.BackedUpManifest(t)
	web := harness.ExtractDeployment(t, release)
	git := []*unstructured.Unstructured{s.ServiceWith(t, "shop"), web, release}
	sync := func(objects []*unstructured.Unstructured) { s.Sync(t, "kustomize-controller", objects) }
	sync(git)
	digest := s.AwaitTested(t)
	s.VoteConfigured(t, digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	s.AwaitParts(t, "v1")
	s.AwaitPods(t, "!"+v1alpha2.ReleaseLabel, 0)
	s.TrustPipeline(t)
	pods, bot := podNames(t, s.Shop), s.People["bot"]
	patch := func(on, text string) error {
		parts := strings.Split(on, "/")
		_, err := bot.Resource(parts[0], s.Namespace).Patch(framework.Context(), parts[1], types.MergePatchType, []byte(text),
			metav1.PatchOptions{}, parts[2:]...)
		return err
	}
	protected := func(t *testing.T) {
		for _, on := range []string{"deployments/shop-blue", "deployments/shop-mail-active"} {
			framework.ExpectDenied(t, "a pause of "+on, patch(on, `{"spec":{"paused":true}}`), "belongs to Release shop")
		}
		framework.ExpectDenied(t, "a new schedule", patch("cronjobs/shop-invoices-active", `{"spec":{"schedule":"* * * * *"}}`),
			"belong to a Release")
		sync([]*unstructured.Unstructured{s.ServiceWith(t, "side")})
		sync(git[:1])
		awaitSelector(t, s.Shop, routedTo("blue"))
	}
	t.Run("sec/823 the pipeline cannot end the protection", func(t *testing.T) {
		framework.ExpectDenied(t, "the annotation", s.TryAnnotate(t, "bot", v1alpha2.LeaveAnnotation, "true"),
			"Only people can end the protection")
	})
	s.Remove(t, "bot", "releases", harness.ShopName)
	t.Run("sec/821 sec/822 what serves stays protected", protected)
	t.Run("people can scale it", func(t *testing.T) {
		framework.Eventually(t, "the index no longer lists the Release", func() error {
			return patch("deployments/shop-blue/scale", `{"spec":{"replicas":2}}`)
		})
		// The Release returns with one replica, and Kubernetes can remove either of two Pods of a similar age.
		framework.Eventually(t, "a second Pod joins the others", func() error {
			now := podNames(t, s.Shop)
			if len(now) <= len(pods) || slices.ContainsFunc(pods, func(pod string) bool { return !slices.Contains(now, pod) }) {
				return fmt.Errorf("the Pods are %v, and were %v", now, pods)
			}
			pods = now
			return nil
		})
	})
	t.Run("sec/822 a Release that returns and leaves at once frees nothing", func(t *testing.T) {
		sync(git[1:])
		s.Remove(t, "bot", "releases", harness.ShopName)
		protected(t)
	})
	sync(git)
	rel := s.AwaitReturn(t)
	t.Run("it continues without votes and without new Pods", func(t *testing.T) {
		s.AwaitParts(t, "v1")
		if now := podNames(t, s.Shop); slices.ContainsFunc(pods, func(pod string) bool { return strings.Contains(pod, "-active-") && !slices.Contains(now, pod) }) ||
			!slices.ContainsFunc(pods, func(pod string) bool { return strings.HasPrefix(pod, "shop-blue-") && slices.Contains(now, pod) }) {
			t.Errorf("the Pods are %v, want %v", now, pods)
		}
		if sw := s.AwaitRecord(t, rel.Status.Active.Digest).Switch; sw.Reason != v1alpha2.SwitchRestore || !strings.Contains(sw.Message, "The Release returned to revision sha256:") {
			t.Errorf("the AuditRecord has %+v", sw)
		}
	})
	t.Run("no Service owns an object any more", func(t *testing.T) {
		for _, resource := range []string{"deployments", "cronjobs", "configmaps", "secrets"} {
			for _, o := range s.List(t, resource) {
				if slices.ContainsFunc(o.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return owner.Kind != "Release" && owner.Kind != "Namespace" }) {
					t.Errorf("%s/%s has the owners %v", resource, o.GetName(), o.GetOwnerReferences())
				}
			}
		}
	})
	t.Run("the next revision needs approvals", func(t *testing.T) {
		harness.First("spec.template.spec.containers", "image", "countersign.local/demoapp:v2")(web)
		sync(git)
		next := s.AwaitTested(t)
		awaitSelector(t, s.Shop, routedTo("blue"))
		s.VoteConfigured(t, next)
		s.AwaitActive(t, next)
	})
	t.Run("the application ends with its Service, and frees the name", func(t *testing.T) {
		s.Remove(t, "bot", "releases", harness.ShopName)
		s.Remove(t, "bot", "services", harness.ShopName)
		s.AwaitPods(t, v1alpha2.ReleaseLabel, 0)
		s.AwaitNothing(t, "controllerrevisions")
		sync([]*unstructured.Unstructured{s.ServiceWith(t, "side")})
		awaitSelector(t, s.Shop, map[string]string{"app": "side"})
	})
}

// TestServiceIsReplacedWithoutItsRelease deletes the Release, and replaces one of its two Services.
func TestServiceIsReplacedWithoutItsRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Defaults = append(s.Defaults, withSidecarOnPort9090)
	other := s.ServiceInGit(t)
	other.SetName("other")
	s.CreateAsDev(t, other)
	both := harness.Set("spec.services", []any{harness.FieldsOf{"name": "shop"}, harness.FieldsOf{"name": "other"}})
	s.Promote(t, "v1", harness.WithEdits(both))
	s.AwaitStable(t)
	s.TrustPipeline(t)
	s.Remove(t, "bot", "releases", harness.ShopName)
	s.Remove(t, "bot", "services", harness.ShopName)
	t.Run("sec/822 a Release with the same name and no Services frees nothing", func(t *testing.T) {
		s.Apply(t, "bot", s.ManifestInGit(t, "v5", harness.Drop("spec.services"), harness.Drop("spec.checks")))
		s.Await(t, "the operator has seen it", func(r *v1alpha2.Release) bool {
			return r.Status.ObservedGeneration == r.Generation && slices.Contains(r.Finalizers, v1alpha2.Finalizer)
		})
		s.Remove(t, "bot", "releases", harness.ShopName)
		if svc := s.ServiceNamed(t, "other"); svc.Labels[v1alpha2.ReleaseLabel] != harness.ShopName || svc.Spec.Selector[v1alpha2.ColorLabel] != "blue" {
			t.Errorf("Service other has the labels %v, and selects %v", svc.Labels, svc.Spec.Selector)
		}
	})
	t.Run("sec/820 no other Release gets the name for its preview", func(t *testing.T) {
		third := s.ServiceInGit(t)
		third.SetName("third")
		s.Apply(t, "bot", third)
		side := s.ManifestInGit(t, "v5", harness.Set("spec.services", []any{harness.FieldsOf{"name": "third", "previewName": harness.ShopName}}))
		side.SetName("side")
		s.Apply(t, "bot", side)
		framework.Eventually(t, "that Release stalls", func() error {
			if all := fmt.Sprint(s.List(t, "releases")); !strings.Contains(all, "Service shop cannot be the preview of Service third") {
				return errors.New(all)
			}
			return nil
		})
		s.AwaitGone(t, "services", harness.ShopName)
		s.Remove(t, "bot", "releases", "side")
	})
	t.Run("sec/820 the new Service selects nothing", func(t *testing.T) {
		for range 2 {
			s.Apply(t, "bot", s.ServiceWith(t, "side", harness.First("spec.ports", "targetPort", int64(9090))))
			awaitSelector(t, s, unrouted())
		}
	})
	t.Run("sec/820 the return approves no other ports", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", both))
		s.Await(t, "the status names the Service", func(r *v1alpha2.Release) bool {
			return strings.Contains(framework.Describe(r), "unapproved ports")
		})
		awaitSelector(t, s, unrouted())
	})
	t.Run("sec/825 the next candidate changes these ports, and the bot is their author", func(t *testing.T) {
		s.Apply(t, "dev", s.ManifestInGit(t, "v2", both))
		s.AwaitTested(t)
		st := s.Await(t, "the status names the Service", func(r *v1alpha2.Release) bool {
			c := r.Status.Candidate
			return c != nil && strings.Contains(c.ChangedBy[s.People["bot"].Name], "Service "+harness.ShopName)
		}).Status
		for digest, want := range map[string]bool{st.Active.Digest: false, st.Candidate.Digest: true} {
			o, err := s.Admin.Resource("controllerrevisions", s.Namespace).Get(framework.Context(), revision.ObjectName(harness.ShopName, digest),
				metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if services := fmt.Sprint(o.Object["data"].(map[string]any)["services"]); strings.Contains(services, "targetPort:9090") != want {
				t.Errorf("revision %s has the Services %s", digest, services)
			}
		}
	})
}

// TestJoinedServiceIsProtected follows a developer who wants the name of a Service that no promotion has approved yet.
func TestJoinedServiceIsProtected(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("mallory"))
	public := func(app string) *unstructured.Unstructured {
		o := s.ServiceWith(t, app)
		o.SetName("public")
		return o
	}
	deletes := func(who string) error {
		return s.People[who].Resource("services", s.Namespace).Delete(framework.Context(), "public", metav1.DeleteOptions{DryRun: harness.DryRun})
	}
	awaitRouted := func() {
		t.Helper()
		framework.Eventually(t, "Service public selects the active color", func() error {
			o, err := s.Admin.Resource("services", s.Namespace).Get(framework.Context(), "public", metav1.GetOptions{})
			if err != nil {
				return err
			}
			if selector, _, _ := unstructured.NestedStringMap(o.Object, "spec", "selector"); selector[v1alpha2.ColorLabel] != "blue" {
				return fmt.Errorf("got %v", selector)
			}
			return nil
		})
	}
	s.CreateAsDev(t, public("shop"))
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.ListsServices(harness.ShopName, "public")))
	awaitRouted()
	if joined := s.AwaitRecorded(t, "Promote ServiceJoin")[1]; joined.Details.Name != "public" || !slices.Equal(joined.By, []string{harness.Email("dev")}) {
		t.Errorf("the AuditRecord is %+v, with %+v", joined, joined.Details)
	}

	s.Apply(t, "mallory", s.ManifestInGit(t, "v1"))
	s.AwaitStable(t)
	t.Run("sec/828", func(t *testing.T) {
		framework.ExpectDenied(t, "the deletion by a developer", deletes("mallory"), "You cannot delete Service public")
	})

	t.Log("a pipeline may delete it, but the name stays with the Release")
	s.TrustPipeline(t)
	s.Remove(t, "bot", "services", "public")
	s.Apply(t, "bot", public("other"))
	awaitRouted()

	t.Log("a promotion takes it back, until the spec lists it again")
	s.Promote(t, "v2")
	framework.Eventually(t, "the developer may delete it", func() error { return deletes("mallory") })
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.ListsServices(harness.ShopName, "public")))
	framework.Eventually(t, "the developer may not delete it", func() error {
		if deletes("mallory") == nil {
			return errors.New("she may")
		}
		return nil
	})
}

// TestReturnForgetsNothing deletes a Release during the observation of a break-glass, and creates it again.
func TestReturnForgetsNothing(t *testing.T) {
	t.Parallel()
	observed := harness.Set("spec.observationSeconds", int64(3600))
	returned := func(t *testing.T) (s *harness.Shop, first *v1alpha2.Release, reviewID string) {
		harness.SharedPool.Join(t)
		s = harness.OnCallShop(t)
		s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
		s.WriteSettings(t, "dev", "one")
		first = s.Promote(t, "v1", harness.WithEdits(harness.WithSettings))
		s.AwaitStable(t)
		s.WriteSettings(t, "dev", "two")
		s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.WithSettings, observed))
		digest := s.AwaitTested(t)
		if err := s.BreakGlass(t, "erin", digest+";INC-1;the shop is down"); err != nil {
			t.Fatal(err)
		}
		reviewID = s.AwaitActive(t, digest).Status.BreakGlassReviews[0].ID

		s.TrustPipeline(t)
		s.Remove(t, "bot", "releases", harness.ShopName)
		s.AwaitGone(t, "deployments", "shop-blue")
		s.Apply(t, "bot", s.ManifestInGit(t, "v2", harness.WithSettings, observed))
		s.Await(t, "the observation continues, and the review waits", func(r *v1alpha2.Release) bool {
			hasReview := len(r.Status.BreakGlassReviews) == 1 && r.Status.BreakGlassReviews[0].ID == reviewID
			return hasReview && r.Status.Phase == v1alpha2.PhaseObserving && r.Status.Previous != nil && r.Status.Candidate == nil
		})
		awaitReadyPods(t, s, "blue", 1)
		return s, first, reviewID
	}

	t.Run("the operator rolls back, and a person undoes that", func(t *testing.T) {
		s, first, _ := returned(t)
		failed := s.Release(t).Status.Active.Digest
		s.LoseReadiness(t, "green")
		s.AwaitActive(t, first.Status.Active.Digest)
		framework.ExpectDenied(t, "the undo by the author", s.TryAnnotate(t, "dev", v1alpha2.ReinstateAnnotation, failed),
			"is an author of the revision")
		s.AwaitPods(t, "green", 0)
		s.Annotate(t, "erin", v1alpha2.ReinstateAnnotation, failed)
		s.AwaitActive(t, failed)
	})
	t.Run("an apply rolls back, and a person reviews", func(t *testing.T) {
		s, first, id := returned(t)
		s.WriteSettings(t, "dev", "one")
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithSettings))
		s.AwaitActive(t, first.Status.Active.Digest)
		framework.ExpectDenied(t, "the review by the author", s.TryAnnotate(t, "dev", v1alpha2.ReviewPrefix+"dev", id), harness.Email("dev"))
		s.Annotate(t, "alice", v1alpha2.ReviewPrefix+"alice", id)
		s.AwaitRecorded(t, "Promote BreakGlass Deletion Restore Rollback Review")
	})
	t.Run("it returns again after a rollback", func(t *testing.T) {
		s, first, _ := returned(t)
		s.WriteSettings(t, "dev", "one")
		s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithSettings))
		s.AwaitActive(t, first.Status.Active.Digest)
		s.AwaitStable(t)

		s.Remove(t, "bot", "releases", harness.ShopName)
		s.AwaitGone(t, "deployments", "shop-green")
		s.Apply(t, "bot", s.ManifestInGit(t, "v1", harness.WithSettings))
		s.Await(t, "the spec is that of the active revision", func(r *v1alpha2.Release) bool {
			return r.Status.Active != nil && r.Status.Active.SpecHash == first.Status.Active.SpecHash && r.Status.Candidate == nil
		})
	})
	t.Run("sec/829 the review also outlives the application", func(t *testing.T) {
		s, _, id := returned(t)
		s.Remove(t, "bot", "releases", harness.ShopName)
		s.Remove(t, "bot", "services", harness.ShopName)
		s.AwaitGone(t, "deployments", "shop-green")
		s.Apply(t, "dev", s.ManifestInGit(t, "v3"))
		s.Await(t, "the review waits", func(r *v1alpha2.Release) bool {
			return len(r.Status.BreakGlassReviews) == 1 && r.Status.BreakGlassReviews[0].ID == id
		})
	})
}
