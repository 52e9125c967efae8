// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	audited "github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/records"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// refuseRecords makes the API server refuse the records of the shop, and returns the binding that does so.
func refuseRecords(t *testing.T, s *harness.Shop) *unstructured.Unstructured {
	head := "apiVersion: admissionregistration.k8s.io/v1\nmetadata: {name: no-records-" + s.Namespace + "}\n"
	label := "{" + v1alpha2.RecordNamespaceLabel + ": " + s.Namespace + "}"
	binding := harness.Object(t, head+"kind: ValidatingAdmissionPolicyBinding\nspec: {policyName: no-records-"+s.Namespace+", validationActions: [Deny]}")
	s.InstallObjects(t, harness.Object(t, head+`kind: ValidatingAdmissionPolicy
spec:
  matchConstraints:
    objectSelector: {matchLabels: `+label+`}
    resourceRules: [{apiGroups: [countersign.dev], apiVersions: ["*"], operations: [CREATE], resources: [auditrecords]}]
  validations: [{expression: "false", message: no room}]`), binding)
	probe := harness.Object(t, "apiVersion: countersign.dev/v1alpha2\nkind: AuditRecord\nmetadata: {name: '999999999999', labels: "+label+"}\nsummary: x\ndata: eA==")
	operator := s.AsAccount(t, framework.SystemNamespace, framework.OperatorName)
	framework.Eventually(t, "the API server refuses records", func() error {
		if _, err := operator.Of(probe).Create(framework.Context(), probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}); !strings.Contains(harness.Text(err), "no room") {
			return errors.New("the answer is " + harness.Text(err))
		}
		return nil
	})
	return binding
}

// I22: A refused record delays the next promotion, but no rollback.
func TestRefusedRecordsDelayOnlyPromotions(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	second := s.Promote(t, "v2").Status.Active.Digest
	binding := refuseRecords(t, s)
	s.Annotate(t, "bob", v1alpha2.RollbackAnnotation, second)
	s.AwaitActive(t, first)
	s.Apply(t, "dev", s.ManifestInGit(t, "v3"))
	third := s.AwaitTested(t)
	s.Approve(t, "alice", third)
	s.Approve(t, "bob", third)
	s.Await(t, "it waits for the record", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "the audit record of an earlier change") && r.Status.Active.Digest == first
	})
	s.AwaitRecorded(t, "Promote Promote")

	s.Delete(t, binding)
	s.AwaitActive(t, third)
	all := s.AwaitRecorded(t, "Promote Promote Rollback Promote")
	at := ""
	for i, to := range []string{first, second, first, third} {
		if sw := all[i].Switch; sw.From != at || sw.To != to {
			t.Errorf("record %d goes from %q to %s, want from %q to %s", i, sw.From, sw.To, at, to)
		}
		at = to
	}
	if e := all[3].Switch.Evidence; !slices.Equal(all[2].By, []string{harness.Email("bob")}) || all[2].UnknownPerson || len(e.Approvals) != 2 || fmt.Sprint(e.Authors) != "["+harness.Email("dev")+"]" {
		t.Errorf("the rollback is %+v, and the evidence of the promotion %+v", all[2].Switch, e)
	}
}

// I22: A rejection without a veto is in the record of an abandoned candidate, and in that of a promotion.
func TestEachRejectionIsRecorded(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	oneRule := fmt.Appendf(nil, `{"spec": {"rules": [{"name": "qa", "requiredApprovals": 1, "users": [%q, %q], "canVeto": false}]}}`,
		harness.Email("alice"), harness.Email("bob"))
	_, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, oneRule, metav1.PatchOptions{})
	framework.Must(t, err)
	var digests []string
	rejectNext := func(version string) string {
		s.Apply(t, "dev", s.ManifestInGit(t, version))
		digest := s.AwaitTested(t)
		s.Reject(t, "alice", digest)
		s.Annotate(t, "alice", v1alpha2.CommentPrefix+"alice", version+" is wrong")
		digests = append(digests, digest)
		return digest
	}
	rejectNext("v2")
	s.Approve(t, "bob", rejectNext("v3"))
	if h := s.AwaitActive(t, digests[1]).Status.History[0]; !slices.Equal(h.RejectedBy, []string{harness.Email("alice")}) {
		t.Errorf("the history has %+v", h)
	}
	s.AwaitStable(t)
	rejectNext("v4")
	s.Delete(t, s.ManifestInGit(t, "v4"))

	for i, r := range s.AwaitRecorded(t, "Promote Abandonment Promote Abandonment Deletion")[1:4] {
		want := []string{fmt.Sprintf("%s: v%d is wrong", harness.Email("alice"), i+2)}
		if row := records.RowOf(r); row.To != digests[i] || len(row.RejectedBy) != 1 || !slices.Equal(row.Comments, want) || len(row.Images) == 0 {
			t.Errorf("the record of v%d is %+v", i+2, row)
		}
	}
}

// I22: Under a policy that starts nothing before its approval, break-glass runs code that may never reach a switch.
func TestBreakGlassStartsNoPodWithoutItsRecord(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OnCallShop(t)
	s.Requires(t, harness.FieldsOf{"start": "AfterApproval", "imageDigests": true}, s.ManifestInGit(t, "v1"), "add the digest, as in NAME@sha256:")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"+harness.SomeDigest, harness.Set("spec.template.spec.nodeSelector", harness.FieldsOf{"example.com/none": "yes"})))
	digest := s.Await(t, "it asks for votes", func(r *v1alpha2.Release) bool {
		return r.Status.Phase == v1alpha2.PhaseAwaitingApproval
	}).Status.Candidate.Digest
	binding := refuseRecords(t, s)
	if err := s.BreakGlass(t, "erin", digest+";INC-1;checkout is down"); err != nil {
		t.Fatal(err)
	}
	awaitNoStart(t, s, "blue")

	s.Delete(t, binding)
	s.Await(t, "the Pods start", func(*v1alpha2.Release) bool { return s.ReplicasOf(t, "blue") > 0 })
	r := s.AwaitRecorded(t, "Start")[0]
	e := r.Switch.Evidence
	if g := e.BreakGlass; g.User != harness.Email("erin") || g.Ticket != "INC-1" || g.Reason != "checkout is down" || audited.Hash([]byte(e.Content)) != digest ||
		r.BreakGlassID != s.Release(t).Status.BreakGlassReviews[0].ID {
		t.Errorf("the record is %+v, with %+v", r, g)
	}
}

func awaitNoReplicas(t *testing.T, s *harness.Shop, color string) {
	t.Helper()
	s.Await(t, color+" has no replicas", func(*v1alpha2.Release) bool { return s.ReplicasOf(t, color) == 0 })
}

// awaitNoStart waits until the operator has tried to store the record of a start, and checks that the color has no Pods.
func awaitNoStart(t *testing.T, s *harness.Shop, color string) {
	t.Helper()
	s.Await(t, "it waits for the record", func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "the audit record of its start")
	})
	if n := s.ReplicasOf(t, color); n != 0 {
		t.Fatalf("%s has %d replicas without a record", color, n)
	}
}

// I22: The policy lets candidates start without votes, and an undo still starts its Pods behind a record.
func TestUndoStartsNoPodWithoutItsRecord(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	second := s.Promote(t, "v2", harness.WithEdits(harness.Set("spec.abortScaleDownDelaySeconds", int64(0)))).Status.Active.Digest
	s.Annotate(t, "bob", v1alpha2.RollbackAnnotation, second)
	s.AwaitActive(t, first)
	s.AwaitRecorded(t, "Promote Promote Rollback")
	awaitNoReplicas(t, s, "green")
	binding := refuseRecords(t, s)
	s.Annotate(t, "alice", v1alpha2.ReinstateAnnotation, second)
	awaitNoStart(t, s, "green")
	s.Delete(t, binding)
	s.AwaitActive(t, second)
	if r := s.AwaitRecorded(t, "Promote Promote Rollback Start Reinstate")[3]; r.Switch.Reason != v1alpha2.SwitchReinstate || r.Switch.To != second || !slices.Equal(r.By, []string{harness.Email("alice")}) {
		t.Errorf("the record of the start is %+v, with %+v", r, r.Switch)
	}
}

// A namespace administrator can create an account with any name, and act through it.
func TestRollbackByAProgramNamesNoPerson(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	s.Promote(t, "v2")
	s.Apply(t, "bot", s.ManifestInGit(t, "v1"))
	if h := s.AwaitActive(t, first).Status.History[0]; h.Request != v1alpha2.ByApply || h.RequestedBy != "" {
		t.Errorf("the history has %+v", h)
	}
	if r := s.AwaitRecorded(t, "Promote Promote Rollback")[2]; !r.UnknownPerson || !slices.Contains(r.By, s.People["bot"].Name) {
		t.Errorf("the record is %+v", r)
	}
}

// I22: A rotation and a veto take effect while the API server refuses records. Their repeats add no record.
func TestRotationsAndVetoesAreRecordedAfterwards(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRotatingShop(t)
	s.Trust(t, v1alpha2.RotateSecrets)
	first := s.PromoteUntilStable(t, s.ConfiguredManifest(t, "v1"))
	binding, began := refuseRecords(t, s), time.Now()
	for _, token := range []string{"2", "3"} {
		s.WriteKey(t, "bot", "token", token)
		s.AwaitSecret(t, "blue", "token="+token+" url=good")
	}
	want := "Promote Rotation Veto"
	if waiting := len(s.Release(t).Status.Unrecorded); waiting == 2 && began.UTC().Hour() != time.Now().UTC().Hour() {
		want = "Promote Rotation Rotation Veto"
	}
	s.Apply(t, "dev", s.ConfiguredManifest(t, "v2"))
	second := s.AwaitTested(t)
	for _, vote := range []string{v1alpha2.RejectPrefix + second, "", v1alpha2.RejectPrefix + second} {
		s.Annotate(t, "bob", v1alpha2.VotePrefix+"bob", vote)
		s.Await(t, "the status follows the vote", func(r *v1alpha2.Release) bool { return (r.Status.Candidate.VetoTime != nil) == (vote != "") })
	}

	s.Delete(t, binding)
	s.Await(t, "no record waits", func(r *v1alpha2.Release) bool { return len(r.Status.Unrecorded) == 0 })
	all := s.AwaitRecorded(t, want)
	if r := all[1]; r.Details.Name != "password" || r.Details.Digest != first || !slices.Equal(r.By, []string{s.People["bot"].Name}) || !r.UnknownPerson {
		t.Errorf("the record of the rotation is %+v, with %+v", r, r.Details)
	}
	if r := all[len(all)-1]; r.Details.Digest != second || !slices.Equal(r.By, []string{harness.Email("bob")}) || r.UnknownPerson {
		t.Errorf("the record of the veto is %+v, with %+v", r, r.Details)
	}
}

func TestLostServiceIsRecorded(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	active := s.Promote(t, "v1").Status.Active.Digest
	framework.Must(t, s.Admin.Resource("services", s.Namespace).Delete(framework.Context(), "shop", metav1.DeleteOptions{}))
	if r := s.AwaitRecorded(t, "Promote ServiceLoss")[1]; r.Details.Name != "shop" || r.Details.Digest != active || !r.UnknownPerson {
		t.Errorf("the record is %+v, with %+v", r, r.Details)
	}
}

// Security rolls back a revision that only break-glass promoted. Its author must not give it the traffic again.
func TestUndoOfAnEmergency(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OnCallShop(t)
	first := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.Set("spec.abortScaleDownDelaySeconds", int64(0))))
	second := s.AwaitTested(t)
	if err := s.BreakGlass(t, "erin", second+";INC-2;checkout is down"); err != nil {
		t.Fatal(err)
	}
	id := s.AwaitActive(t, second).Status.BreakGlassReviews[0].ID
	s.Annotate(t, "bob", v1alpha2.RollbackAnnotation, second)
	s.AwaitActive(t, first)
	awaitNoReplicas(t, s, "green")
	framework.ExpectDenied(t, "the author", s.TryAnnotate(t, "dev", v1alpha2.ReinstateAnnotation, second), "is an author of the revision",
		"an approver or the person on call")
	s.Annotate(t, "erin", v1alpha2.ReinstateAnnotation, second)
	s.AwaitActive(t, second)
	all := s.AwaitRecorded(t, "Promote BreakGlass Rollback Start Reinstate")
	if row := records.RowOf(all[4]); row.Event != "Reinstate" || !row.Emergency || row.BreakGlassID != id || row.By != harness.Email("erin") {
		t.Errorf("the last row is %+v", row)
	}
}

func TestRecordOfAPolicyNamesWhoChangedIt(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.InstallObjects(t, harness.Object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: owner-of-"+s.Namespace+"}\n"+
		"rules: [{apiGroups: [countersign.dev], resources: [approvalpolicies], resourceNames: ["+s.Namespace+"], verbs: [patch]}]"),
		harness.Object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: owner-of-"+s.Namespace+"}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: owner-of-"+s.Namespace+"}\n"+
			"subjects: [{kind: User, name: "+harness.Email("dana")+"}, {kind: ServiceAccount, name: bot, namespace: "+s.Namespace+"}]"))
	for who, user := range map[string]string{"dana": harness.Email("dana"), "bot": s.People["bot"].Name} {
		patch := fmt.Appendf(nil, `{"spec":{"changeFreeze":{"reason":%q}}}`, who)
		framework.Eventually(t, who+" changes the policy", func() error {
			if _, err := s.People[who].Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
				return err
			}
			return nil
		})
		framework.Eventually(t, "the record names "+who, func() error {
			all, _, err := s.AuditRecords(t, v1alpha2.RecordTypeLabel+"="+string(audited.TypeControl))
			for _, r := range all {
				if c := r.Control; c.Name == s.Namespace && c.Policy != nil && c.Policy.ChangeFreeze != nil && c.Policy.ChangeFreeze.Reason == who {
					if !slices.Equal(r.By, []string{user}) || r.UnknownPerson != (who == "bot") {
						t.Errorf("the record is %+v", r)
					}
					return nil
				}
			}
			return fmt.Errorf("there is no record (error: %q)", harness.Text(err))
		})
	}
}

func TestEndOfAnObservation(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OnCallShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	long := harness.Set("spec.observationSeconds", int64(3600))
	request := s.Promote(t, "v2", harness.WithEdits(long)).Status.Active.EndObservationRequest()
	end := func(who string) error { return s.TryAnnotate(t, who, v1alpha2.EndObservationAnnotation, request) }
	framework.ExpectDenied(t, "without a candidate", end("erin"), "no candidate waits")

	s.SetPolicy(t, "breakGlass: {groups: [sre-oncall]}, requirements: {minObservationSeconds: 1800}, rules: [{name: qa, requiredApprovals: 1, groups: [qa]}]")
	s.Apply(t, "dana", s.ManifestInGit(t, "v3", long))
	s.Await(t, "v3 waits", func(rel *v1alpha2.Release) bool {
		return rel.Status.Blockers.Find(v1alpha2.BlockerObservation) != nil
	})
	t.Run("sec/901", func(t *testing.T) {
		framework.ExpectDenied(t, "the author", end("dev"), "is an author of the revision")
		framework.ExpectDenied(t, "another developer", end("dana"), "may neither approve")
		framework.ExpectDenied(t, "a program", end("bot"), "Only people can")
		framework.ExpectDenied(t, "an approver", end("alice"), "more of healthy observation", "break-glass")
	})
	if err := end("erin"); err != nil {
		t.Fatal(err)
	}
	s.AwaitTested(t)
	if row := records.RowOf(s.AwaitRecorded(t, "Promote Promote ObservationEnd")[2]); row.By != harness.Email("erin") {
		t.Errorf("the last row is %+v", row)
	}
}
