// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/demo/story"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
)

// TestReleaseFromCreationToDeletion follows a Release from its creation to its deletion, with two promotions and a rollback.
func TestReleaseFromCreationToDeletion(t *testing.T) {
	together(t)
	s := openShop(t)
	first := s.promote(t, "v1")
	if got := s.selector(t); got != "blue" {
		t.Fatalf("after the first release, Service shop selects %q", got)
	}
	s.awaitStable(t)
	start := time.Now()
	second := s.promote(t, "v2")
	if got := s.selector(t); got != "green" || second.Status.Epoch != first.Status.Epoch+1 {
		t.Fatalf("after the second release, Service shop selects %q, epoch %d", got, second.Status.Epoch)
	}
	s.awaitStable(t)
	t.Logf("a release took %d API requests of the operator: %s", len(s.requests(t, start)), count(s.requests(t, start)))
	t.Run("D01 rolled back", s.rollsBackUnreadyRevision)
	t.Run("D14 deleted", s.deletedAndServing)
}

// rollsBackUnreadyRevision checks that a revision without ready Pods is rolled back during its observation.
func (s *shop) rollsBackUnreadyRevision(t *testing.T) {
	third := s.promote(t, "v3", set("spec.observationSeconds", int64(60)))
	if got := s.selector(t); got != "blue" {
		t.Fatalf("after the third release, Service shop selects %q", got)
	}
	s.loseReadiness(t, "blue")
	rel := s.await(t, "it has rolled back", func(r *v1alpha1.Release) bool {
		return r.Status.Epoch == third.Status.Epoch+1 && r.Status.Switch.SettleTime != nil
	})
	if got := s.selector(t); got != "green" || rel.Status.Switch.Reason != v1alpha1.SwitchRollback {
		t.Errorf("Service shop selects %q: %s", got, standing(rel))
	}
	if rel.Status.Phase != v1alpha1.PhaseHalted {
		t.Errorf("%s; want the revision halted", standing(rel))
	}
}

// loseReadiness marks the Pods of a color as not ready, as the kubelet does after a failed probe.
func (s *shop) loseReadiness(t *testing.T, color string) {
	t.Helper()
	kubelet := s.impersonating(t, "admin", rest.ImpersonationConfig{UserName: "kubelet", Groups: []string{"system:nodes", "system:masters"}})
	pods := kubelet.resource("pods", s.namespace)
	list, err := pods.List(within(t), metav1.ListOptions{LabelSelector: v1alpha1.ColorLabel + "=" + color})
	if err != nil || len(list.Items) == 0 {
		t.Fatalf("%d Pods of %s: %v", len(list.Items), color, err)
	}
	for i := range list.Items {
		patch := `{"status":{"conditions":[{"type":"Ready","status":"False"},{"type":"ContainersReady","status":"False"}],` +
			`"containerStatuses":[{"name":"app","ready":false,"state":{"terminated":{"exitCode":1}}}]}}`
		_, err := pods.Patch(within(t), list.Items[i].GetName(), types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{}, "status")
		if err != nil {
			t.Fatal(err)
		}
	}
}

// deletedAndServing deletes the Release. The active Pods must keep their traffic, and people can
// then change the Deployment.
func (s *shop) deletedAndServing(t *testing.T) {
	for _, verb := range deleteVerbs {
		t.Run("sec/21 a developer cannot "+verb, func(t *testing.T) {
			err := deleteBy(within(t), s.people["dev"].resource("releases", s.namespace), verb, shopName, metav1.DeleteOptions{})
			refused(t, "dev deletes the Release", err, "is forbidden")
		})
	}
	s.allow(t, s.namespace, "release-owner", email("carol"))
	carol := s.as(t, "carol")
	eventually(t, "carol deletes the Release, after the API server has seen her new role", func() string {
		return text(deleteForGood(t, carol.resource("releases", s.namespace), shopName))
	})
	eventually(t, "the Release is deleted", func() string {
		_, err := s.admin.resource("releases", s.namespace).Get(within(t), shopName, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return ""
		}
		return "it still exists: " + text(err)
	})
	if got := s.selector(t); got != "green" {
		t.Errorf("Service shop selects %q", got)
	}
	dev := s.people["dev"]
	for _, o := range []struct{ resource, name string }{{"services", shopName}, {"deployments", "shop-green"}} {
		got, err := dev.resource(o.resource, s.namespace).Get(within(t), o.name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if got.GetLabels()[v1alpha1.ReleaseLabel] != shopName {
			t.Errorf("%s %s has lost the label that protects it: %v", o.resource, o.name, got.GetLabels())
		}
		eventually(t, "dev can still add a label", func() string {
			got, err := dev.resource(o.resource, s.namespace).Get(within(t), o.name, metav1.GetOptions{})
			if err != nil {
				return text(err)
			}
			label("team", "shop")(got)
			_, err = dev.resource(o.resource, s.namespace).Update(within(t), got, metav1.UpdateOptions{})
			return text(err)
		})
	}
}

// TestIdleOperatorWritesNothing checks I13: the operator writes nothing while nothing changes.
func TestIdleOperatorWritesNothing(t *testing.T) {
	s := openShop(t)
	s.promote(t, "v1", set("spec.scaleDownDelaySeconds", int64(1)))
	s.promoteAgain(t)
	eventually(t, "all events are written", func() string {
		if writes := s.writes(t, time.Now().Add(-3*time.Second)); len(writes) > 0 {
			return count(writes)
		}
		return ""
	})
	start := time.Now()
	time.Sleep(10 * time.Second) // nothing happens that the test could wait for
	writes := s.writes(t, start)
	// Two records are due by the clock: the daily inventory, and the end of an earlier test's broken gate.
	for range 2 {
		if i := slices.IndexFunc(writes, func(r story.Request) bool { return r.Resource == "auditrecords" }); i >= 0 {
			writes = slices.Delete(writes, i, i+1)
		}
	}
	if len(writes) > 0 {
		t.Errorf("the operator wrote %d times: %s", len(writes), count(writes))
	}
}

// writes returns the operator's write requests since a time.
func (s *shop) writes(t testing.TB, since time.Time) []story.Request {
	t.Helper()
	return slices.DeleteFunc(s.requests(t, since), func(r story.Request) bool {
		return slices.Contains([]string{"get", "list", "watch"}, r.Verb)
	})
}

// promoteAgain promotes another version and waits until all following work is done.
func (s *shop) promoteAgain(t *testing.T) {
	t.Helper()
	s.awaitStable(t)
	s.promote(t, "v2", set("spec.scaleDownDelaySeconds", int64(1)))
	s.awaitStable(t)
	eventually(t, "the previous color is scaled to zero and deleted", func() string {
		o, err := s.admin.resource("deployments", s.namespace).Get(within(t), "shop-blue", metav1.GetOptions{})
		if err != nil {
			return err.Error()
		}
		if n, _, _ := unstructured.NestedInt64(o.Object, "status", "replicas"); n != 0 {
			return fmt.Sprintf("it has %d Pods", n)
		}
		return ""
	})
	s.await(t, "the operator has seen it", func(r *v1alpha1.Release) bool { return r.Status.Previous == nil })
}

// requests returns the operator's requests since a time, without those for its lease and for other
// namespaces.
func (s *shop) requests(t testing.TB, since time.Time) []story.Request {
	t.Helper()
	everything, err := story.Requests(s.plane.AuditLog())
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(story.Between(everything, operatorUser, since, time.Now()), func(r story.Request) bool {
		return r.Resource == "leases" || r.Verb == "watch" || r.Namespace != "" && r.Namespace != s.namespace
	})
}

// count returns the number of requests of each kind as text.
func count(requests []story.Request) string {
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
	s := openShop(t)
	// Kubernetes looks at the namespace again after half the grace period of its Pods.
	s.promote(t, "v1", set("spec.template.spec.terminationGracePeriodSeconds", int64(2)))
	if err := deleteForGood(t, s.admin.resource("namespaces", ""), s.namespace); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the namespace is deleted", func() string {
		o, err := s.admin.resource("namespaces", "").Get(within(t), s.namespace, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return ""
		}
		if err != nil {
			return err.Error()
		}
		conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
		return fmt.Sprint(conditions)
	})
}

// TestOperatorHasItsRights checks that the operator was never refused for a missing RBAC right in
// the tests before it. Parallel tests check the same when they end.
func TestOperatorHasItsRights(t *testing.T) {
	s := openShop(t)
	s.promote(t, "v1")
	s.wantsNoMissingRight(t, moment{})
}

// moment is a time, with the sizes that the logs of the operator had then.
type moment struct {
	time time.Time
	logs map[*part]int64
}

func (w *world) now(t *testing.T) moment {
	m := moment{time.Now(), map[*part]int64{}}
	for _, p := range []*part{w.operator.controller, w.operator.webhook} {
		info, err := os.Stat(p.Log)
		if err != nil {
			t.Fatal(err)
		}
		m.logs[p] = info.Size()
	}
	return m
}

func (w *world) wantsNoMissingRight(t *testing.T, since moment) {
	everything, err := story.Requests(w.plane.AuditLog())
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range everything {
		if (r.User == operatorUser || r.User == webhookUser) && r.Code == 403 && r.Received.After(since.time) && w.exists(t, r.Namespace) {
			t.Errorf("RBAC did not allow %s to %s %s/%s %s/%s", r.User, r.Verb, r.Resource, r.Subresource, r.Namespace, r.Name)
		}
	}
	for _, p := range []*part{w.operator.controller, w.operator.webhook} {
		raw, err := os.ReadFile(p.Log)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(raw[since.logs[p]:])) {
			wanted := strings.Contains(line, "because it is being terminated") || strings.Contains(line, "ValidatingAdmissionPolicy 'no-records-")
			if strings.Contains(line, "is forbidden") && !wanted {
				t.Errorf("the %s's log has %s", p.Name, line)
			}
		}
	}
}

// exists reports whether a namespace exists and is not terminating.
func (w *world) exists(t *testing.T, namespace string) bool {
	t.Helper()
	o, err := w.admin.resource("namespaces", "").Get(within(t), namespace, metav1.GetOptions{})
	return !apierrors.IsNotFound(err) && (err != nil || o.GetDeletionTimestamp() == nil)
}

// The webhook refuses a template that no Deployment can have, and cannot create a Deployment itself.
func TestInvalidTemplate(t *testing.T) {
	s := openShop(t)
	o := s.manifest(t, "v1")
	set("spec.template.spec.containers", []any{map[string]any{
		"name": "app", "image": "app", "volumeMounts": []any{map[string]any{"name": "nope", "mountPath": "/data"}},
	}})(o)
	eventually(t, "the webhook refuses the template", func() string { // it allows the template if the API server is slow
		_, err := s.people["dev"].of(o).Create(within(t), o, metav1.CreateOptions{DryRun: dryRun})
		if strings.Contains(text(err), `spec.template.spec.containers[0].volumeMounts[0].name: Not found: "nope"`) {
			return ""
		}
		return fmt.Sprint("got ", err)
	})
	d := object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: mine, namespace: "+v1alpha1.ProbeNamespace+"}\n"+
		"spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: app, image: app}]}}}")
	_, err := s.asAccount(t, systemNamespace, "countersign-webhook").of(d).Create(within(t), d, metav1.CreateOptions{})
	refused(t, "the webhook creates a Deployment", err, "only-the-operator-writes.countersign.dev")
}
