// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	auditrecord "github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/archive"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestFullAuditTrailWaitsForAConfirmedExport runs the real operator, plugin and roles.
func TestFullAuditTrailWaitsForAConfirmedExport(t *testing.T) {
	harness.ExclusivePool.Join(t)
	plane := harness.PlaneOf(t)
	operator := plane.Server.Operator
	plane.WithoutProcesses(t, operator)
	trail := newChainStage(t)

	// The trail is full, and its warning began 31 days ago.
	const limit = 1 << 20
	chain := trail.leader()
	for range 80 {
		padding := make([]byte, 10<<10)
		_, _ = rand.Read(padding)
		control := &auditrecord.Control{Kind: "Padding", Message: fmt.Sprintf("%x", padding)}
		appendRecords(t, chain, &auditrecord.Record{Type: auditrecord.TypeControl, Control: control})
	}
	warning := &auditrecord.Control{Kind: auditrecord.ControlCapacity, WarnedSince: time.Now().AddDate(0, 0, -31), Limit: limit}
	appendRecords(t, chain, &auditrecord.Record{Type: auditrecord.TypeControl, Control: warning})
	framework.Must(t, operator.Start(fmt.Sprint("--audit-max-size=", limit)))
	t.Cleanup(func() { plane.StopProcesses(t, operator) })
	framework.Must(t, operator.AwaitReady(framework.Context()))

	s := harness.OpenShop(t)
	digest := s.Deploy(t, "v1")
	p := harness.NewPlugin(t, s)
	p.Says(t, "alice", true, harness.Words("diff shop"), "audit trail has reached its size limit")
	s.Approve(t, framework.QA, digest)
	s.Approve(t, framework.Security, digest)
	s.Await(t, "the approved candidate waits", func(r *v1alpha2.Release) bool {
		pressure := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionAuditPressure)
		return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionApproved) &&
			pressure != nil && pressure.Reason == v1alpha2.ReasonAuditTrailFull
	})

	for user, role := range map[string]string{"alice": "countersign-auditor", "erin": "countersign-audit-archivist"} {
		binding := harness.Object(t, fmt.Sprintf("apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: %s-%s}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %s}\n"+
			"subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: %s}]", s.Namespace, user, role, harness.Email(user)))
		s.InstallObjects(t, binding)
		t.Cleanup(func() { plane.Delete(t, binding) })
	}
	dir := t.TempDir()
	for _, user := range []string{"alice", "erin"} {
		framework.Eventually(t, user+" can export", func() error {
			if out, ok := p.Run(t, user, "audit", "export", dir); !ok {
				return fmt.Errorf("it says %s", out)
			}
			return nil
		})
	}
	confirm := []string{"audit", "export", dir, "--confirm"}
	p.Says(t, "dev", false, confirm, "forbidden")
	p.Says(t, "alice", false, confirm, "not confirmed", "countersign-audit-archivist")
	if oldest, active := trail.stored(t)[0].Number, s.Release(t).Status.Active; oldest != 1 || active != nil {
		t.Fatalf("without a confirmation, the records begin at %d, and the active revision is %+v", oldest, active)
	}

	p.Says(t, "erin", true, confirm, "Confirmed")
	s.AwaitActive(t, digest)
	s.Await(t, "the warning ends", func(r *v1alpha2.Release) bool {
		return meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionAuditPressure) == nil
	})
	if oldest := trail.stored(t)[0].Number; oldest == 1 {
		t.Error("the operator has deleted no record")
	}
	p.Says(t, "erin", true, confirm, "which has records 1 to")
	p.Says(t, "erin", true, []string{"audit", "list", dir}, "Promote", "Verified")
}

// countingReader counts the AuditRecords in its lists.
type countingReader struct {
	client.Reader
	listed int
}

func (r *countingReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := r.Reader.List(ctx, list, options...)
	r.listed += meta.LenList(list)
	return err
}

func TestAnExportDownloadsOnlyTheNewRecords(t *testing.T) {
	harness.ExclusivePool.Join(t)
	plane := harness.PlaneOf(t)
	plane.WithoutProcesses(t, plane.Server.Operator)
	trail := newChainStage(t)
	chain := trail.leader()
	dir := t.TempDir()

	// Each export after the first also reads the last record of the archive. The second one goes from 9 to 10 records.
	for _, step := range []struct{ appended, listed int }{{9, 9}, {3, 4}, {0, 1}} {
		for range step.appended {
			appendRecords(t, chain, &auditrecord.Record{Type: auditrecord.TypeControl, Control: &auditrecord.Control{Kind: "Padding"}})
		}
		reader := &countingReader{Reader: trail.client}
		added, err := archive.ExportCluster(t.Context(), reader, dir)
		if err != nil || int(added) != step.appended || reader.listed != step.listed {
			t.Errorf("after %d new records, the export has listed %d and added %d: %v", step.appended, reader.listed, added, err)
		}
	}
}
