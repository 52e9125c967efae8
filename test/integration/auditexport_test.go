// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// TestFullAuditTrailWaitsForAConfirmedExport runs the real operator, plugin and roles.
func TestFullAuditTrailWaitsForAConfirmedExport(t *testing.T) {
	exclusivePool.join(t)
	plane := planeOf(t)
	operator := plane.cluster.Operator
	plane.withoutProcesses(t, operator)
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
	t.Cleanup(func() { plane.stopProcesses(t, operator) })
	framework.Must(t, operator.AwaitReady(framework.Context()))

	s := openShop(t)
	digest := s.Deploy(t, "v1")
	p := newPlugin(t, s)
	p.says(t, "alice", true, words("diff shop"), "audit trail has reached its size limit")
	s.Approve(t, framework.QA, digest)
	s.Approve(t, framework.Security, digest)
	s.Await(t, "the approved candidate waits", func(r *v1alpha2.Release) bool {
		pressure := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionAuditPressure)
		return meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionApproved) &&
			pressure != nil && pressure.Reason == v1alpha2.ReasonAuditTrailFull
	})

	for user, role := range map[string]string{"alice": "countersign-auditor", "erin": "countersign-audit-archivist"} {
		binding := object(t, fmt.Sprintf("apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRoleBinding\nmetadata: {name: %s-%s}\n"+
			"roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %s}\n"+
			"subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: %s}]", s.Namespace, user, role, email(user)))
		s.install(t, binding)
		t.Cleanup(func() { plane.delete(t, binding) })
	}
	dir := t.TempDir()
	for _, user := range []string{"alice", "erin"} {
		framework.Eventually(t, user+" can export", func() error {
			if out, ok := p.run(t, user, "audit", "export", dir); !ok {
				return fmt.Errorf("it says %s", out)
			}
			return nil
		})
	}
	confirm := []string{"audit", "export", dir, "--confirm"}
	p.says(t, "dev", false, confirm, "forbidden")
	p.says(t, "alice", false, confirm, "not confirmed", "countersign-audit-archivist")
	if oldest, active := trail.stored(t)[0].Number, s.Release(t).Status.Active; oldest != 1 || active != nil {
		t.Fatalf("without a confirmation, the records begin at %d, and the active revision is %+v", oldest, active)
	}

	p.says(t, "erin", true, confirm, "Confirmed")
	s.AwaitActive(t, digest)
	s.Await(t, "the warning ends", func(r *v1alpha2.Release) bool {
		return meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionAuditPressure) == nil
	})
	if oldest := trail.stored(t)[0].Number; oldest == 1 {
		t.Error("the operator has deleted no record")
	}
	p.says(t, "erin", true, confirm, "which has records 1 to")
	p.says(t, "erin", true, []string{"audit", "list", dir}, "Promote", "Verified")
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
	exclusivePool.join(t)
	plane := planeOf(t)
	plane.withoutProcesses(t, plane.cluster.Operator)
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
