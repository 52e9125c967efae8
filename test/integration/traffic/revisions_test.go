// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"errors"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestStoredRevisions checks the rollback to a revision that neither color runs any more. Only one step
// is free, and a revision whose ControllerRevision was changed must be refused.
func TestStoredRevisions(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	retire := harness.Set("spec.scaleDownDelaySeconds", int64(0))
	var digests []string
	for _, version := range []string{"v1", "v2", "v3"} {
		digests = append(digests, s.Promote(t, version, harness.WithEdits(retire)).Status.Active.Digest)
		s.AwaitStable(t)
	}
	framework.Eventually(t, "only the active and the previous revision are stored", func() error {
		var stored []string
		for _, r := range records(t, s) {
			stored = append(stored, r.GetName())
		}
		if len(stored) != 2 || !slices.Contains(stored, revision.ObjectName(harness.ShopName, digests[1])) || !slices.Contains(stored, revision.ObjectName(harness.ShopName, digests[2])) {
			return errors.New("the ControllerRevisions have " + strings.Join(stored, ", "))
		}
		return nil
	})
	framework.ExpectDenied(t, "dev requests a rollback by two steps",
		s.TryAnnotate(t, "dev", v1alpha2.RollbackAnnotation, digests[2]+"/"+digests[0]), "Older revisions must pass the gate again")
	awaitNoPrevious(t, s)
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, digests[2])
	back := s.AwaitActive(t, digests[1])
	if h := back.Status.History[0]; h.Reason != v1alpha2.SwitchRollback || h.RequestedBy != harness.Email("dev") {
		t.Errorf("the rollback is %+v", h)
	}
	d, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), "shop-"+s.Selector(t), metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	containers, _, _ := unstructured.NestedSlice(d.Object, "spec", "template", "spec", "containers")
	if got := containers[0].(map[string]any)["image"].(string); !strings.HasPrefix(got, "countersign.local/demoapp:v2@sha256:") {
		t.Errorf("the Service selects %v, want v2", got)
	}
	s.Await(t, "the revision is not retried after the rollback", func(r *v1alpha2.Release) bool {
		return r.Status.Phase.IsHalted()
	})
	framework.ExpectDenied(t, "dev requests the next step", s.TryAnnotate(t, "dev", v1alpha2.RollbackAnnotation, digests[1]),
		"already rolled back")
	s.Promote(t, "v4", harness.WithEdits(retire))
	awaitNoPrevious(t, s)
	t.Run("no rollback to a forged ControllerRevision", func(t *testing.T) { forgedRecord(t, s) })
}

func awaitNoPrevious(t *testing.T, s *harness.Shop) {
	t.Helper()
	s.Await(t, "only a ControllerRevision has the previous revision", func(r *v1alpha2.Release) bool {
		return r.Status.Phase == v1alpha2.PhaseStable && r.Status.Previous == nil
	})
}

// TestUndo undoes a rollback without new votes, which is possible once.
func TestUndo(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	p := harness.NewPlugin(t, s)
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	second := s.Promote(t, "v2").Status.Active.Digest
	rollBack := func() {
		p.Says(t, "dev", true, harness.Words("rollback shop"))
		s.AwaitActive(t, first)
		s.Await(t, "the candidate is halted", func(r *v1alpha2.Release) bool { return r.Status.Phase.IsHalted() })
	}
	rollBack()
	framework.ExpectDenied(t, "a retry", s.TryAnnotate(t, "dev", v1alpha2.RetryAnnotation, second), "countersign.dev/reinstate=DIGEST")
	framework.ExpectDenied(t, "an undo by the author", s.TryAnnotate(t, "dev", v1alpha2.ReinstateAnnotation, second),
		"is an author of the revision")
	framework.ExpectDenied(t, "an undo by another developer", s.TryAnnotate(t, "dana", v1alpha2.ReinstateAnnotation, second), "may neither approve")
	framework.ExpectDenied(t, "an undo by a program", s.TryAnnotate(t, "bot", v1alpha2.ReinstateAnnotation, second), "Only people can reinstate")
	p.Says(t, "alice", true, harness.Words("status shop"), "an approver can reinstate", "kubectl countersign reinstate shop")
	s.Pause(t, true) // so that the first try can fail
	p.Says(t, "bob", true, harness.Words("reinstate shop"), "Requested to reinstate")
	s.Await(t, "the undo runs", func(r *v1alpha2.Release) bool { return r.Status.Candidate.Halted == nil })
	p.Says(t, "bob", true, harness.Words("abort shop"))
	s.Await(t, "the try has failed", func(r *v1alpha2.Release) bool { return r.Status.Candidate.Halted != nil })
	s.Annotate(t, "bob", v1alpha2.AbortAnnotation, "")
	s.Pause(t, false)
	p.Says(t, "alice", true, harness.Words("reinstate shop"), "Requested to reinstate")
	if rel := s.AwaitActive(t, second); rel.Annotations[v1alpha2.RollbackAnnotation] != "" {
		t.Errorf("the request for the rollback stays: %v", rel.Annotations)
	}
	p.Says(t, "alice", true, harness.Words("history shop"), "Reinstated", "reinstated by "+harness.Email("alice"))
	rollBack()
	p.Says(t, "alice", false, harness.Words("reinstate shop"), "Only the first rollback")
}

func records(t *testing.T, s *harness.Shop) []unstructured.Unstructured {
	t.Helper()
	list, err := s.Admin.Resource("controllerrevisions", s.Namespace).List(framework.Context(),
		metav1.ListOptions{LabelSelector: v1alpha2.ReleaseLabel + "=" + harness.ShopName})
	if err != nil {
		t.Fatal(err)
	}
	return list.Items
}

// forgedRecord replaces the stored rollback target with the account of the operator. Everybody else could do that only
// while the admission policy is missing.
func forgedRecord(t *testing.T, s *harness.Shop) {
	rel := s.Release(t)
	name := revision.ObjectName(harness.ShopName, rel.Status.RollbackTarget())
	framework.ExpectDenied(t, "a deletion by an administrator", harness.DeleteForGood(t, s.Admin.Resource("controllerrevisions", s.Namespace), name),
		"Countersign stores revisions under such names")
	revisions := s.AsAccount(t, framework.SystemNamespace, framework.OperatorName).Resource("controllerrevisions", s.Namespace)
	record, err := revisions.Get(framework.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	harness.First("data.workloads", "template", harness.FieldsOf{"spec": harness.FieldsOf{"containers": []any{harness.FieldsOf{"name": "app", "image": "countersign.local/demoapp:evil"}}}})(record)
	_, err = s.Admin.Of(record).Update(framework.Context(), record, metav1.UpdateOptions{})
	framework.ExpectDenied(t, "a changed ControllerRevision", err, "field is immutable")
	if err := revisions.Delete(framework.Context(), name, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	record.SetResourceVersion("")
	record.SetUID("")
	if _, err := revisions.Create(framework.Context(), record, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, rel.Status.Active.RollbackRequest())
	after := s.Await(t, "the status says why it cannot roll back", func(r *v1alpha2.Release) bool {
		return slices.ContainsFunc(r.Status.Conditions, func(c metav1.Condition) bool {
			return c.Type == v1alpha2.ConditionStalled && c.Reason == v1alpha2.ReasonRollbackImpossible
		})
	})
	if after.Status.Active.Digest != rel.Status.Active.Digest {
		t.Errorf("it rolled back to %s", after.Status.Active.Digest)
	}
}
