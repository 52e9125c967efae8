// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"fmt"
	"maps"
	"path/filepath"
	"strconv"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/test/framework"
)

// measureAudit continues the cluster's chain while the operator is stopped, so it has to be the last part.
func (b *bench) measureAudit() {
	f := b.newFleet("audit", releasesPerNamespace)
	f.approve()
	f.awaitPhase(v1alpha2.PhaseStable)

	framework.Must(b.t, b.OperatorSupervisor.Restart(func() error {
		chain := b.readChain()
		archive := filepath.Join(b.t.TempDir(), "archive")
		for _, s := range sizes {
			chain.extendTo(2000 * int64(s))
			b.measureArchive(archive, fmt.Sprint(chain.last, " records"))
		}
		return nil
	}))
}

func (b *bench) measureArchive(archive, input string) {
	export := []string{"audit", "export", archive, "--context", framework.QA}
	download := baseline{"kubectl get", b.timeCommand(latency, b.KubectlCommand(framework.Admin).Path,
		"get", "auditrecords", "-o", "name", "--context", framework.QA).wall}
	b.table.add("audit export", input, b.timeCommand(latency, b.plugin, export...), download)
	b.table.add("audit export with nothing new", input, b.timeCommand(latency, b.plugin, export...), download)

	segments, err := filepath.Glob(filepath.Join(archive, "*.jsonl"))
	framework.Must(b.t, err)
	jq := baseline{"jq", b.timeCommand(0, "jq", append([]string{".number"}, segments...)...).wall}
	b.table.add("audit list", input, b.timeCommand(0, b.plugin, "audit", "list", archive), jq)
	b.table.add("audit report", input, b.timeCommand(0, b.plugin, "audit", "report", archive), jq)
	b.table.add("audit show", input, b.timeCommand(0, b.plugin, "audit", "show", archive, "1"), jq)
}

// A chain grows by copies of real records, because the operator would need an hour for that many.
type chain struct {
	*bench
	last int64
	head string
	// models are the latest promotion of each small Release, and the records of unapproved changes.
	models []model
}

type model struct {
	object *v1alpha2.AuditRecord
	record *record.Record
}

func (b *bench) readChain() *chain {
	var stored v1alpha2.AuditRecordList
	framework.Must(b.t, b.Client(b.t, framework.Admin).List(b.t.Context(), &stored))
	c := &chain{bench: b}
	for i := range stored.Items {
		line, err := record.Unpack(stored.Items[i].Data)
		framework.Must(b.t, err)
		r, err := record.Parse(line)
		framework.Must(b.t, err)
		c.last = r.Number
		c.head = record.Hash(line)
		isPromotion := r.Type == record.TypeSwitch && r.Switch.Evidence != nil && r.Release.Namespace == "tenant-audit-0"
		if isPromotion || r.Type == record.TypeChanges {
			c.models = append(c.models, model{&stored.Items[i], r})
		}
	}
	return c
}

func (c *chain) extendTo(last int64) {
	random := c.random(3)
	var objects []*v1alpha2.AuditRecord
	for c.last < last {
		objects = append(objects, c.nextCopyOf(c.models[random.IntN(len(c.models))]))
	}

	config, err := clientcmd.BuildConfigFromFlags("", c.ServiceAccountKubeconfig(c.t, framework.SystemNamespace, framework.OperatorName))
	framework.Must(c.t, err)
	config.QPS = -1
	operator := c.AddUser(c.t, framework.OperatorUser, config)
	c.t.Logf("storing %d records", len(objects))
	framework.Must(c.t, parallel.Each(writers, objects, func(object *v1alpha2.AuditRecord) error { return operator.Create(c.t.Context(), object) }))
}

// nextCopyOf promotes the same revision again, so that the signatures of the model stay valid.
func (c *chain) nextCopyOf(m model) *v1alpha2.AuditRecord {
	c.last++
	r := m.record
	r.Number = c.last
	r.Previous = c.head
	r.ID = fmt.Sprint("copy/", c.last)
	if r.Switch != nil {
		r.Switch.Epoch++
		r.Switch.From = r.Switch.To
	}
	line, err := r.Line()
	framework.Must(c.t, err)
	c.head = record.Hash(line)

	labels := maps.Clone(m.object.Labels)
	labels[v1alpha2.RecordNumberLabel] = strconv.FormatInt(c.last, 10)
	return &v1alpha2.AuditRecord{
		Name: v1alpha2.AuditRecordName(c.last), Labels: labels, Annotations: m.object.Annotations,
		Data: record.Pack(line), Summary: m.object.Summary,
	}
}
