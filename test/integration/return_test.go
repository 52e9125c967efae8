// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/test/framework"
)

// trustPipeline gives the bot the roles that a GitOps tool needs.
func (s *shop) trustPipeline(t *testing.T) {
	t.Helper()
	s.allow(t, s.Namespace, "countersign-release-owner", s.people["bot"].name)
	framework.Eventually(t, "the pipeline may delete Releases", func() error {
		return s.people["bot"].resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{DryRun: dryRun})
	})
}

// remove deletes an object, and waits until it is gone.
func (s *shop) remove(t *testing.T, who, resource, name string) {
	t.Helper()
	framework.Must(t, s.people[who].resource(resource, s.Namespace).Delete(framework.Context(), name, metav1.DeleteOptions{}))
	s.awaitGone(t, resource, name)
}

func (s *shop) awaitGone(t *testing.T, resource, name string) {
	t.Helper()
	framework.Eventually(t, resource+"/"+name+" is gone", func() error {
		if _, err := s.admin.resource(resource, s.Namespace).Get(framework.Context(), name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return errors.New("it still exists " + text(err))
		}
		return nil
	})
}

// serviceWith returns the manifest of Service shop with a selector.
func (s *shop) serviceWith(t *testing.T, app string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	o := s.serviceInGit(t)
	all(append(changes, set("spec.selector", fieldsOf{"app": app}))...)(o)
	return o
}

// awaitSelector also expects the revision label of the Pods in the wanted color.
func (s *shop) awaitSelector(t *testing.T, want map[string]string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprint("Service shop selects ", want), func() error {
		want := maps.Clone(want)
		for _, pod := range s.Pods(t, client.MatchingLabels{v1alpha2.ColorLabel: want[v1alpha2.ColorLabel]}) {
			want[v1alpha2.RevisionLabel] = pod.Labels[v1alpha2.RevisionLabel]
		}
		if got := s.readService(t).Spec.Selector; !maps.Equal(got, want) {
			return fmt.Errorf("got %v", got)
		}
		return nil
	})
}

// unrouted is the selector of a Service that reaches no Pods.
func unrouted() map[string]string {
	return map[string]string{v1alpha2.ReleaseLabel: shopName, v1alpha2.ColorLabel: v1alpha2.ColorNone}
}

// routedTo is the selector of a Service whose manifest selects the label app: shop.
func routedTo(color string) map[string]string {
	return map[string]string{"app": "shop", v1alpha2.ReleaseLabel: shopName, v1alpha2.WorkloadLabel: shopName, v1alpha2.ColorLabel: color}
}

func TestCandidateLeavesNoReplicaSet(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.Apply(t, "dev", s.manifest(t, "v5"))
	s.AwaitTested(t)
	s.Promote(t, "v2")
	t.Run("sec/821 only promoted revisions have one", func(t *testing.T) {
		framework.Eventually(t, "each color has one ReplicaSet", func() error {
			if sets := s.list(t, "replicasets"); len(sets) != 2 {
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
	sharedPool.join(t)
	s := openShop(t)
	s.Defaults = append(s.Defaults, withSidecarOnPort9090)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.trustPipeline(t)
	replace := func(t *testing.T, o *unstructured.Unstructured) {
		t.Helper()
		s.remove(t, "bot", "services", shopName)
		created, err := s.people["bot"].of(o).Apply(framework.Context(), shopName, o, metav1.ApplyOptions{FieldManager: "kubectl"})
		if err != nil {
			t.Fatal(err)
		}
		if selector, _, _ := unstructured.NestedStringMap(created.Object, "spec", "selector"); !maps.Equal(selector, unrouted()) {
			t.Errorf("the new Service selects %v", selector)
		}
	}
	t.Run("its manifest gets the active color", func(t *testing.T) {
		replace(t, s.serviceWith(t, "shop"))
		s.awaitSelector(t, routedTo("blue"))
	})
	t.Run("sec/820 another selector gets the active color", func(t *testing.T) {
		replace(t, s.serviceWith(t, "side"))
		s.awaitSelector(t, map[string]string{v1alpha2.ReleaseLabel: shopName, v1alpha2.WorkloadLabel: shopName, v1alpha2.ColorLabel: "blue"})
	})
	t.Run("sec/820 other ports get no Pods, also after the spec drops the Service", func(t *testing.T) {
		replace(t, s.serviceWith(t, "side", first("spec.ports", "targetPort", int64(9090))))
		s.awaitSelector(t, unrouted())
		other := s.serviceInGit(t)
		other.SetName("other")
		s.Apply(t, "bot", other)
		s.Apply(t, "bot", s.manifest(t, "v1", set("spec.services", []any{fieldsOf{"name": "other"}})))
		s.AwaitTested(t)
		s.awaitSelector(t, unrouted())
	})
	t.Run("sec/820 an owner is refused", func(t *testing.T) {
		s.remove(t, "bot", "services", shopName)
		framework.ExpectDenied(t, "an owner", s.TryApply(t, "bot", s.serviceWith(t, "side", set("metadata.ownerReferences", owners))),
			"You cannot route Service shop yourself")
	})
}

func TestReleaseLeavesBeforeItsFirstPromotion(t *testing.T) {
	sharedPool.join(t)
	s := openChartParts(t)
	s.runOldPods(t)
	s.Apply(t, "dev", s.worker(t, set("spec.replicas", int64(0))))
	s.Apply(t, "dev", s.cronJob(t, "invoices"))
	s.Apply(t, "dev", s.cronJob(t, "changed"))
	s.Apply(t, "dev", s.cronJob(t, "purge", set("spec.suspend", true)))
	s.Apply(t, "dev", s.cronJob(t, "reverted"))
	s.Apply(t, "dev", s.cronJob(t, "reverted", set("spec.schedule", "0 0 2 1 *"))) // with the upgrade that adds the Release
	release := s.manifest(t, "v1", drop("spec.template"), listsBlueGreen(shopName), listsInPlace("shop-mail"),
		listsCronJobs("shop-invoices", "shop-changed", "shop-purge", "shop-reverted"))
	s.Apply(t, "dev", release)
	s.AwaitTested(t)
	s.awaitField(t, "cronjobs", "shop-changed", "spec.suspend", true)
	s.Apply(t, "dev", s.cronJob(t, "changed", set("spec.schedule", "0 0 2 1 *")))
	s.Apply(t, "dev", s.cronJob(t, "reverted"))
	s.remove(t, "admin", "releases", shopName)
	s.awaitSelector(t, map[string]string{"app": "shop"})
	s.awaitField(t, "cronjobs", "shop-reverted", "spec.suspend", false)
	s.awaitField(t, "deployments", "shop", "spec.paused", nil)
	s.awaitField(t, "deployments", "shop-mail", "spec.paused", nil)
	s.awaitField(t, "cronjobs", "shop-invoices", "spec.suspend", false)
	s.awaitField(t, "cronjobs", "shop-changed", "spec.suspend", true)
	s.awaitField(t, "cronjobs", "shop-purge", "spec.suspend", true)
}

// askToLeave makes dev the person who ends the protection of the application with the deletion of its Release.
func (s *shop) askToLeave(t *testing.T) {
	t.Helper()
	s.allow(t, s.Namespace, "countersign-release-owner", email("dev"))
	framework.Eventually(t, "dev asks to leave, after the API server has seen the new role", func() error {
		return s.TryAnnotate(t, "dev", v1alpha2.LeaveAnnotation, "true")
	})
}

// awaitReturn waits until the Release has an active revision again, and nothing left to do.
func (s *shop) awaitReturn(t *testing.T) *v1alpha2.Release {
	t.Helper()
	return s.Await(t, "the Release has found its revision", func(r *v1alpha2.Release) bool {
		return r.Status.Active != nil && r.Status.Candidate == nil && strings.Contains(framework.Describe(r), "Ready=True")
	})
}

func (s *shop) podNames(t *testing.T) (names []string) {
	for _, pod := range s.list(t, "pods") {
		if pod.GetDeletionTimestamp() == nil && pod.GetLabels()[v1alpha2.ColorLabel] != "green" {
			names = append(names, pod.GetName())
		}
	}
	return names
}

// TestReleaseLeavesGitAndReturns replays the writes of Flux, whose account may delete Releases. The Release leaves Git by
// mistake, Flux goes on applying the other objects, and somebody reverts the commit.
func TestReleaseLeavesGitAndReturns(t *testing.T) {
	sharedPool.join(t)
	s := chartParts{openShop(t)}
	s.addThirdApprover(t)
	s.configure(t, "one")
	s.applyParts(t, "v1")
	release := s.backedUpManifest(t)
	web := extractDeployment(t, release)
	git := []*unstructured.Unstructured{s.serviceWith(t, "shop"), web, release}
	sync := func(objects []*unstructured.Unstructured) { s.sync(t, "kustomize-controller", objects) }
	sync(git)
	digest := s.AwaitTested(t)
	s.voteConfigured(t, digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	s.awaitParts(t, "v1")
	s.awaitPods(t, "!"+v1alpha2.ReleaseLabel, 0)
	s.trustPipeline(t)
	pods, bot := s.podNames(t), s.people["bot"]
	patch := func(on, text string) error {
		parts := strings.Split(on, "/")
		_, err := bot.resource(parts[0], s.Namespace).Patch(framework.Context(), parts[1], types.MergePatchType, []byte(text),
			metav1.PatchOptions{}, parts[2:]...)
		return err
	}
	protected := func(t *testing.T) {
		for _, on := range []string{"deployments/shop-blue", "deployments/shop-mail-active"} {
			framework.ExpectDenied(t, "a pause of "+on, patch(on, `{"spec":{"paused":true}}`), "belongs to Release shop")
		}
		framework.ExpectDenied(t, "a new schedule", patch("cronjobs/shop-invoices-active", `{"spec":{"schedule":"* * * * *"}}`),
			"belong to a Release")
		sync([]*unstructured.Unstructured{s.serviceWith(t, "side")})
		sync(git[:1])
		s.awaitSelector(t, routedTo("blue"))
	}
	t.Run("sec/823 the pipeline cannot end the protection", func(t *testing.T) {
		framework.ExpectDenied(t, "the annotation", s.TryAnnotate(t, "bot", v1alpha2.LeaveAnnotation, "true"),
			"Only people can end the protection")
	})
	s.remove(t, "bot", "releases", shopName)
	t.Run("sec/821 sec/822 what serves stays protected", protected)
	t.Run("people can scale it", func(t *testing.T) {
		framework.Eventually(t, "the index no longer lists the Release", func() error {
			return patch("deployments/shop-blue/scale", `{"spec":{"replicas":2}}`)
		})
		// The Release returns with one replica, and Kubernetes can remove either of two Pods of a similar age.
		framework.Eventually(t, "a second Pod joins the others", func() error {
			now := s.podNames(t)
			if len(now) <= len(pods) || slices.ContainsFunc(pods, func(pod string) bool { return !slices.Contains(now, pod) }) {
				return fmt.Errorf("the Pods are %v, and were %v", now, pods)
			}
			pods = now
			return nil
		})
	})
	t.Run("sec/822 a Release that returns and leaves at once frees nothing", func(t *testing.T) {
		sync(git[1:])
		s.remove(t, "bot", "releases", shopName)
		protected(t)
	})
	sync(git)
	rel := s.awaitReturn(t)
	t.Run("it continues without votes and without new Pods", func(t *testing.T) {
		s.awaitParts(t, "v1")
		if now := s.podNames(t); slices.ContainsFunc(pods, func(pod string) bool { return strings.Contains(pod, "-active-") && !slices.Contains(now, pod) }) ||
			!slices.ContainsFunc(pods, func(pod string) bool { return strings.HasPrefix(pod, "shop-blue-") && slices.Contains(now, pod) }) {
			t.Errorf("the Pods are %v, want %v", now, pods)
		}
		if sw := s.awaitRecord(t, rel.Status.Active.Digest).Switch; sw.Reason != v1alpha2.SwitchRestore || !strings.Contains(sw.Message, "The Release returned to revision sha256:") {
			t.Errorf("the AuditRecord has %+v", sw)
		}
	})
	t.Run("no Service owns an object any more", func(t *testing.T) {
		for _, resource := range []string{"deployments", "cronjobs", "configmaps", "secrets"} {
			for _, o := range s.list(t, resource) {
				if slices.ContainsFunc(o.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return owner.Kind != "Release" && owner.Kind != "Namespace" }) {
					t.Errorf("%s/%s has the owners %v", resource, o.GetName(), o.GetOwnerReferences())
				}
			}
		}
	})
	t.Run("the next revision needs approvals", func(t *testing.T) {
		first("spec.template.spec.containers", "image", "countersign.local/demoapp:v2")(web)
		sync(git)
		next := s.AwaitTested(t)
		s.awaitSelector(t, routedTo("blue"))
		s.voteConfigured(t, next)
		s.AwaitActive(t, next)
	})
	t.Run("the application ends with its Service, and frees the name", func(t *testing.T) {
		s.remove(t, "bot", "releases", shopName)
		s.remove(t, "bot", "services", shopName)
		s.awaitPods(t, v1alpha2.ReleaseLabel, 0)
		s.awaitNothing(t, "controllerrevisions")
		sync([]*unstructured.Unstructured{s.serviceWith(t, "side")})
		s.awaitSelector(t, map[string]string{"app": "side"})
	})
}

// TestServiceIsReplacedWithoutItsRelease deletes the Release, and replaces one of its two Services.
func TestServiceIsReplacedWithoutItsRelease(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.Defaults = append(s.Defaults, withSidecarOnPort9090)
	other := s.serviceInGit(t)
	other.SetName("other")
	s.createAsDev(t, other)
	both := set("spec.services", []any{fieldsOf{"name": "shop"}, fieldsOf{"name": "other"}})
	s.Promote(t, "v1", withEdits(both))
	s.AwaitStable(t)
	s.trustPipeline(t)
	s.remove(t, "bot", "releases", shopName)
	s.remove(t, "bot", "services", shopName)
	t.Run("sec/822 a Release with the same name and no Services frees nothing", func(t *testing.T) {
		s.Apply(t, "bot", s.manifest(t, "v5", drop("spec.services"), drop("spec.checks")))
		s.Await(t, "the operator has seen it", func(r *v1alpha2.Release) bool {
			return r.Status.ObservedGeneration == r.Generation && slices.Contains(r.Finalizers, v1alpha2.Finalizer)
		})
		s.remove(t, "bot", "releases", shopName)
		if svc := s.serviceNamed(t, "other"); svc.Labels[v1alpha2.ReleaseLabel] != shopName || svc.Spec.Selector[v1alpha2.ColorLabel] != "blue" {
			t.Errorf("Service other has the labels %v, and selects %v", svc.Labels, svc.Spec.Selector)
		}
	})
	t.Run("sec/820 no other Release gets the name for its preview", func(t *testing.T) {
		third := s.serviceInGit(t)
		third.SetName("third")
		s.Apply(t, "bot", third)
		side := s.manifest(t, "v5", set("spec.services", []any{fieldsOf{"name": "third", "previewName": shopName}}))
		side.SetName("side")
		s.Apply(t, "bot", side)
		framework.Eventually(t, "that Release stalls", func() error {
			if all := fmt.Sprint(s.list(t, "releases")); !strings.Contains(all, "Service shop cannot be the preview of Service third") {
				return errors.New(all)
			}
			return nil
		})
		s.awaitGone(t, "services", shopName)
		s.remove(t, "bot", "releases", "side")
	})
	t.Run("sec/820 the new Service selects nothing", func(t *testing.T) {
		for range 2 {
			s.Apply(t, "bot", s.serviceWith(t, "side", first("spec.ports", "targetPort", int64(9090))))
			s.awaitSelector(t, unrouted())
		}
	})
	t.Run("sec/820 the return approves no other ports", func(t *testing.T) {
		s.Apply(t, "dev", s.manifest(t, "v1", both))
		s.Await(t, "the status names the Service", func(r *v1alpha2.Release) bool {
			return strings.Contains(framework.Describe(r), "unapproved ports")
		})
		s.awaitSelector(t, unrouted())
	})
	t.Run("sec/825 the next candidate changes these ports, and the bot is their author", func(t *testing.T) {
		s.Apply(t, "dev", s.manifest(t, "v2", both))
		s.AwaitTested(t)
		st := s.Await(t, "the status names the Service", func(r *v1alpha2.Release) bool {
			c := r.Status.Candidate
			return c != nil && strings.Contains(c.ChangedBy[s.people["bot"].name], "Service "+shopName)
		}).Status
		for digest, want := range map[string]bool{st.Active.Digest: false, st.Candidate.Digest: true} {
			o, err := s.admin.resource("controllerrevisions", s.Namespace).Get(framework.Context(), revision.ObjectName(shopName, digest),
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
	sharedPool.join(t)
	s := openShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	s.allow(t, s.Namespace, "edit", email("mallory"))
	public := func(app string) *unstructured.Unstructured {
		o := s.serviceWith(t, app)
		o.SetName("public")
		return o
	}
	deletes := func(who string) error {
		return s.people[who].resource("services", s.Namespace).Delete(framework.Context(), "public", metav1.DeleteOptions{DryRun: dryRun})
	}
	awaitRouted := func() {
		t.Helper()
		framework.Eventually(t, "Service public selects the active color", func() error {
			o, err := s.admin.resource("services", s.Namespace).Get(framework.Context(), "public", metav1.GetOptions{})
			if err != nil {
				return err
			}
			if selector, _, _ := unstructured.NestedStringMap(o.Object, "spec", "selector"); selector[v1alpha2.ColorLabel] != "blue" {
				return fmt.Errorf("got %v", selector)
			}
			return nil
		})
	}
	s.createAsDev(t, public("shop"))
	s.Apply(t, "dev", s.manifest(t, "v1", listsServices(shopName, "public")))
	awaitRouted()
	if joined := s.awaitRecorded(t, "Promote ServiceJoin")[1]; joined.Details.Name != "public" || !slices.Equal(joined.By, []string{email("dev")}) {
		t.Errorf("the AuditRecord is %+v, with %+v", joined, joined.Details)
	}

	s.Apply(t, "mallory", s.manifest(t, "v1"))
	s.AwaitStable(t)
	t.Run("sec/828", func(t *testing.T) {
		framework.ExpectDenied(t, "the deletion by a developer", deletes("mallory"), "You cannot delete Service public")
	})

	t.Log("a pipeline may delete it, but the name stays with the Release")
	s.trustPipeline(t)
	s.remove(t, "bot", "services", "public")
	s.Apply(t, "bot", public("other"))
	awaitRouted()

	t.Log("a promotion takes it back, until the spec lists it again")
	s.Promote(t, "v2")
	framework.Eventually(t, "the developer may delete it", func() error { return deletes("mallory") })
	s.Apply(t, "dev", s.manifest(t, "v2", listsServices(shopName, "public")))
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
	observed := set("spec.observationSeconds", int64(3600))
	returned := func(t *testing.T) (s *shop, first *v1alpha2.Release, reviewID string) {
		sharedPool.join(t)
		s = onCallShop(t)
		s.allow(t, s.Namespace, "edit", email("dev"))
		s.writeSettings(t, "dev", "one")
		first = s.Promote(t, "v1", withEdits(withSettings))
		s.AwaitStable(t)
		s.writeSettings(t, "dev", "two")
		s.Apply(t, "dev", s.manifest(t, "v2", withSettings, observed))
		digest := s.AwaitTested(t)
		if err := s.breakGlass(t, "erin", digest+";INC-1;the shop is down"); err != nil {
			t.Fatal(err)
		}
		reviewID = s.AwaitActive(t, digest).Status.BreakGlassReviews[0].ID

		s.trustPipeline(t)
		s.remove(t, "bot", "releases", shopName)
		s.awaitGone(t, "deployments", "shop-blue")
		s.Apply(t, "bot", s.manifest(t, "v2", withSettings, observed))
		s.Await(t, "the observation continues, and the review waits", func(r *v1alpha2.Release) bool {
			hasReview := len(r.Status.BreakGlassReviews) == 1 && r.Status.BreakGlassReviews[0].ID == reviewID
			return hasReview && r.Status.Phase == v1alpha2.PhaseObserving && r.Status.Previous != nil && r.Status.Candidate == nil
		})
		s.awaitReadyPods(t, "blue", 1)
		return s, first, reviewID
	}

	t.Run("the operator rolls back, and a person undoes that", func(t *testing.T) {
		s, first, _ := returned(t)
		failed := s.Release(t).Status.Active.Digest
		s.loseReadiness(t, "green")
		s.AwaitActive(t, first.Status.Active.Digest)
		framework.ExpectDenied(t, "the undo by the author", s.TryAnnotate(t, "dev", v1alpha2.ReinstateAnnotation, failed),
			"is an author of the revision")
		s.awaitPods(t, "green", 0)
		s.Annotate(t, "erin", v1alpha2.ReinstateAnnotation, failed)
		s.AwaitActive(t, failed)
	})
	t.Run("an apply rolls back, and a person reviews", func(t *testing.T) {
		s, first, id := returned(t)
		s.writeSettings(t, "dev", "one")
		s.Apply(t, "dev", s.manifest(t, "v1", withSettings))
		s.AwaitActive(t, first.Status.Active.Digest)
		framework.ExpectDenied(t, "the review by the author", s.TryAnnotate(t, "dev", v1alpha2.ReviewPrefix+"dev", id), email("dev"))
		s.Annotate(t, "alice", v1alpha2.ReviewPrefix+"alice", id)
		s.awaitRecorded(t, "Promote BreakGlass Deletion Restore Rollback Review")
	})
	t.Run("it returns again after a rollback", func(t *testing.T) {
		s, first, _ := returned(t)
		s.writeSettings(t, "dev", "one")
		s.Apply(t, "dev", s.manifest(t, "v1", withSettings))
		s.AwaitActive(t, first.Status.Active.Digest)
		s.AwaitStable(t)

		s.remove(t, "bot", "releases", shopName)
		s.awaitGone(t, "deployments", "shop-green")
		s.Apply(t, "bot", s.manifest(t, "v1", withSettings))
		s.Await(t, "the spec is that of the active revision", func(r *v1alpha2.Release) bool {
			return r.Status.Active != nil && r.Status.Active.SpecHash == first.Status.Active.SpecHash && r.Status.Candidate == nil
		})
	})
	t.Run("sec/829 the review also outlives the application", func(t *testing.T) {
		s, _, id := returned(t)
		s.remove(t, "bot", "releases", shopName)
		s.remove(t, "bot", "services", shopName)
		s.awaitGone(t, "deployments", "shop-green")
		s.Apply(t, "dev", s.manifest(t, "v3"))
		s.Await(t, "the review waits", func(r *v1alpha2.Release) bool {
			return len(r.Status.BreakGlassReviews) == 1 && r.Status.BreakGlassReviews[0].ID == id
		})
	})
}
