// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestReleaseFromCreationToDeletion follows a Release from its creation to its deletion, with two promotions and a rollback.
func TestReleaseFromCreationToDeletion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	first := s.Promote(t, "v1")
	if got := s.Selector(t); got != "blue" {
		t.Fatalf("after the first release, Service shop selects %q", got)
	}
	s.AwaitStable(t)
	start := time.Now()
	second := s.Promote(t, "v2")
	if got := s.Selector(t); got != "green" || second.Status.Epoch != first.Status.Epoch+1 {
		t.Fatalf("after the second release, Service shop selects %q, epoch %d", got, second.Status.Epoch)
	}
	s.AwaitStable(t)
	t.Logf("a release took %d API requests of the operator: %s", len(requests(t, s, start)), count(requests(t, s, start)))
	t.Run("D01 rolled back", func(t *testing.T) { rollsBackUnreadyRevision(t, s) })
	t.Run("D14 deleted", func(t *testing.T) { deletedAndServing(t, s) })
}

// rollsBackUnreadyRevision checks that a revision without ready Pods is rolled back during its observation.
func rollsBackUnreadyRevision(t *testing.T, s *harness.Shop) {
	third := s.Promote(t, "v3", framework.WithObservation(60))
	if got := s.Selector(t); got != "blue" {
		t.Fatalf("after the third release, Service shop selects %q", got)
	}
	s.LoseReadiness(t, "blue")
	rel := s.Await(t, "it has rolled back", func(r *v1alpha2.Release) bool {
		return r.Status.Epoch == third.Status.Epoch+1 && r.Status.Switch.SettleTime != nil
	})
	if got := s.Selector(t); got != "green" || rel.Status.Switch.Reason != v1alpha2.SwitchRollback {
		t.Errorf("Service shop selects %q: %s", got, framework.Describe(rel))
	}
	if !rel.Status.Phase.IsHalted() {
		t.Errorf("%s; want the revision halted", framework.Describe(rel))
	}
}

// deletedAndServing deletes the Release. The active Pods must keep their traffic, and people can
// then change the Deployment.
func deletedAndServing(t *testing.T, s *harness.Shop) {
	for _, verb := range harness.DeleteVerbs {
		t.Run("sec/21 a developer cannot "+verb, func(t *testing.T) {
			err := harness.DeleteBy(framework.Context(), s.People["dev"].Resource("releases", s.Namespace), verb, harness.ShopName, metav1.DeleteOptions{})
			framework.ExpectDenied(t, "dev deletes the Release", err, "is forbidden")
		})
	}
	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("carol"))
	carol := s.As(t, "carol")
	framework.Eventually(t, "carol deletes the Release, after the API server has seen her new role", func() error {
		return harness.DeleteForGood(t, carol.Resource("releases", s.Namespace), harness.ShopName)
	})
	framework.Eventually(t, "the Release is deleted", func() error {
		_, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return errors.New("it still exists: " + harness.Text(err))
	})
	if got := s.Selector(t); got != "green" {
		t.Errorf("Service shop selects %q", got)
	}
	dev := s.People["dev"]
	for _, o := range []struct{ resource, name string }{{"services", harness.ShopName}, {"deployments", "shop-green"}} {
		got, err := dev.Resource(o.resource, s.Namespace).Get(framework.Context(), o.name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got.GetLabels()[v1alpha2.ReleaseLabel] != harness.ShopName {
			t.Errorf("%s %s has lost the label that protects it: %v", o.resource, o.name, got.GetLabels())
		}
		framework.Eventually(t, "dev can still add a label", func() error {
			got, err := dev.Resource(o.resource, s.Namespace).Get(framework.Context(), o.name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			harness.Label("team", "shop")(got)
			_, err = dev.Resource(o.resource, s.Namespace).Update(framework.Context(), got, metav1.UpdateOptions{})
			return err
		})
	}
}

// TestIdleOperatorWritesNothing checks I13: the operator writes nothing while nothing changes. It needs a new control plane:
// the operator records a repaired gate or a rotated key after a delay, so the tests of a pool leave writes behind.
func TestIdleOperatorWritesNothing(t *testing.T) {
	framework.SkipIfShort(t)
	harness.StartOperatorPlane(t).AssignTo(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1", harness.WithEdits(harness.Set("spec.scaleDownDelaySeconds", int64(1))))
	promoteAgain(t, s)
	framework.Eventually(t, "all events are written, and the record of the test's own apply", func() error {
		if writes := writes(t, s, time.Now().Add(-10*time.Second)); len(writes) > 0 {
			return errors.New(count(writes))
		}
		return nil
	})
	start := time.Now()
	time.Sleep(10 * time.Second) // nothing happens that the test could wait for
	writes := writes(t, s, start)
	// The daily inventory is due by the clock.
	inventories := s.Kubectl(t, framework.Admin, "get", "auditrecords", "-l", v1alpha2.RecordTypeLabel+"=Inventory",
		"-o", "jsonpath={.items[*].metadata.name}")
	writes = slices.DeleteFunc(writes, func(r framework.Request) bool {
		return r.Resource == "auditrecords" && slices.Contains(strings.Fields(inventories), r.Name)
	})
	if len(writes) > 0 {
		t.Errorf("the operator wrote %d times: %s\n%s", len(writes), count(writes), s.Kubectl(t, framework.Admin, "get", "auditrecords"))
	}
}

// writes returns the operator's write requests since a time.
func writes(t testing.TB, s *harness.Shop, since time.Time) []framework.Request {
	t.Helper()
	return slices.DeleteFunc(requests(t, s, since), func(r framework.Request) bool {
		return slices.Contains([]string{"get", "list", "watch"}, r.Verb)
	})
}

// promoteAgain promotes another version and waits until all following work is done.
func promoteAgain(t *testing.T, s *harness.Shop) {
	t.Helper()
	s.AwaitStable(t)
	s.Promote(t, "v2", harness.WithEdits(harness.Set("spec.scaleDownDelaySeconds", int64(1))))
	s.AwaitStable(t)
	framework.Eventually(t, "the previous color is scaled to zero and deleted", func() error {
		o, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), "shop-blue", metav1.GetOptions{})
		if err != nil {
			return err
		}
		if n, _, _ := unstructured.NestedInt64(o.Object, "status", "replicas"); n != 0 {
			return fmt.Errorf("it has %d Pods", n)
		}
		return nil
	})
	s.Await(t, "the operator has seen it", func(r *v1alpha2.Release) bool { return r.Status.Previous == nil })
}

// requests returns the operator's requests since a time, without those for its lease and for other
// namespaces.
func requests(t testing.TB, s *harness.Shop, since time.Time) []framework.Request {
	t.Helper()
	everything, err := framework.Requests(s.Plane.AuditLog())
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(framework.Between(everything, framework.OperatorUser, since, time.Now()), func(r framework.Request) bool {
		return r.Resource == "leases" || r.Verb == "watch" || r.Namespace != "" && r.Namespace != s.Namespace
	})
}

// count returns the number of requests of each kind as text.
func count(requests []framework.Request) string {
	n := map[string]int{}
	for _, r := range requests {
		what := r.Verb + " " + r.Resource
		if r.Subresource != "" {
			what += "/" + r.Subresource
		}
		n[fmt.Sprintf("%s (%d)", what, r.Code)]++
	}
	var lines []string
	for what, times := range n {
		lines = append(lines, fmt.Sprintf("%d × %s", times, what))
	}
	slices.Sort(lines)
	return strings.Join(lines, ", ")
}

// TestNamespaceDeletion checks that no policy prevents the deletion of a namespace.
func TestNamespaceDeletion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	// Kubernetes looks at the namespace again after half the grace period of its Pods.
	s.Promote(t, "v1", harness.WithEdits(harness.Set("spec.template.spec.terminationGracePeriodSeconds", int64(2))))
	if err := harness.DeleteForGood(t, s.Admin.Resource("namespaces", ""), s.Namespace); err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the namespace is deleted", func() error {
		o, err := s.Admin.Resource("namespaces", "").Get(framework.Context(), s.Namespace, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		if err != nil {
			return err
		}
		conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
		return fmt.Errorf("got %v", conditions)
	})
}

// TestOperatorHasItsRights checks that the operator lacks no permission for a promotion. All other operator tests check
// the same for their scenario when they end.
func TestOperatorHasItsRights(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.Denials.ExpectNone(t)
}

// The webhook refuses a template that no Deployment can have, and cannot create a Deployment itself.
func TestInvalidTemplate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	o := s.ManifestInGit(t, "v1")
	harness.Set("spec.template.spec.containers", []any{map[string]any{
		"name": "app", "image": "app", "volumeMounts": []any{map[string]any{"name": "nope", "mountPath": "/data"}},
	}})(o)
	framework.Eventually(t, "the webhook refuses the template", func() error { // it allows the template if the API server is slow
		_, err := s.People["dev"].Of(o).Create(framework.Context(), o, metav1.CreateOptions{DryRun: harness.DryRun})
		if strings.Contains(harness.Text(err), `spec.template.spec.containers[0].volumeMounts[0].name: Not found: "nope"`) {
			return nil
		}
		return fmt.Errorf("got the error %q", harness.Text(err))
	})
	d := harness.Object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: mine, namespace: "+v1alpha2.ProbeNamespace+"}\n"+
		"spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: app, image: app}]}}}")
	_, err := s.AsAccount(t, framework.SystemNamespace, "countersign-webhook").Of(d).Create(framework.Context(), d, metav1.CreateOptions{})
	framework.ExpectDenied(t, "the webhook creates a Deployment", err, "only-the-operator-writes.countersign.dev")
}
