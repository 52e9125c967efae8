// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/audit"
	audited "github.com/countersign/countersign/internal/approval/record"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// archive is what an auditor knows from the AuditRecords.
type archive struct {
	lines [][]byte
	// seen has the IDs of all records.
	seen map[string]bool
	// switches are the first records of switches in their order, and canceled has those that were revoked.
	switches []*audited.Record
	canceled map[switchID]bool
	// started has the starts that have a record.
	started map[startID]bool
	// owed are the vetoes and lost Services that need a record in the end, and noted has those with a record.
	owed  []detailID
	noted map[detailID]bool
	// failures counts the records in a row that an operator could not store.
	failures int
}

type switchID struct {
	uid   string
	epoch int64
}

// detailID has the voter or the Service as its name. Without a digest, it stands for each digest.
type detailID struct {
	uid          string
	kind         audited.Type
	name, digest string
}

type startID struct {
	digest string
	reason v1alpha2.SwitchReason
}

// countedChain is the real chain on the model's API server.
type countedChain struct {
	*audit.Chain
	archive *archive
}

func (o *operator) chain() countedChain {
	s := o.sim
	return countedChain{&audit.Chain{Client: &modelClient{actor: o.name, server: s.server, faults: o}, Cluster: clusterID, Now: s.now}, &s.oracle.archive}
}

// Append implements release.Audit.
func (c countedChain) Append(ctx context.Context, r *audited.Record) error {
	err := c.Chain.Append(ctx, r)
	if c.archive.failures++; err == nil {
		c.archive.failures = 0
	}
	return err
}

func parseRecord(o *v1alpha2.AuditRecord) ([]byte, *audited.Record, error) {
	line, err := audited.Unpack(o.Data)
	if err != nil {
		return nil, nil, err
	}
	r, err := audited.Parse(line)
	return line, r, err
}

func recordLine(o *v1alpha2.AuditRecord) string {
	if _, r, err := parseRecord(o); err == nil && r.Switch != nil {
		return fmt.Sprintf("%s epoch %d from %.15s to %.15s", o.Summary, r.Switch.Epoch, r.Switch.From, r.Switch.To)
	}
	return o.Summary
}

// onRecord checks I22 for each write.
func (o *oracle) onRecord(r record) {
	switch after := r.after.(type) {
	case *v1alpha2.AuditRecord:
		o.appended(r.actor, after)
	case *corev1.Service:
		before, _ := r.before.(*corev1.Service)
		epoch, _ := number(epochText(after))
		if c := o.commits[epoch]; isOperator(r.actor) && before != nil && c != nil && c.reason.Promotes() &&
			routesTo(after, c.to.Color) && !maps.Equal(before.Spec.Selector, after.Spec.Selector) && epochText(before) != epochText(after) && o.recordOf(c) == nil {
			o.sim.violate("I22", "Service %s moves in epoch %d, which has no record", after.Name, epoch)
		}
	case *batchv1.Job:
		before, _ := r.before.(*batchv1.Job)
		if digest := after.Annotations[v1alpha2.DigestAnnotation]; isOperator(r.actor) && isPrePromotion(after) && before != nil && suspended(before) && !suspended(after) {
			if !o.archive.started[startID{digest, v1alpha2.SwitchPromote}] && !o.archive.started[startID{digest, v1alpha2.SwitchBreakGlass}] {
				o.sim.violate("I22", "step %s starts without a record", after.Name)
			}
			o.startRecorded(r.actor, digest, "step "+after.Name)
		}
	case *appsv1.Deployment:
		o.reinstatementRecorded(r, after)
	case *v1alpha2.Release:
		o.waitingRecords(r, after)
		for _, h := range after.Status.History {
			if c := o.commits[h.Epoch]; r.verb == verbStatus && c != nil && c.reason.Promotes() && o.recordOf(c) == nil {
				o.sim.violate("I22", "the promotion of epoch %d is carried out without a record", h.Epoch)
			}
		}
	case nil:
		if svc, is := r.before.(*corev1.Service); is {
			o.serviceLost(svc)
		}
		rel, _ := r.before.(*v1alpha2.Release)
		if rel != nil && isOperator(r.actor) && rel.Status.Active != nil && !leaves(rel) && !o.archive.seen[string(rel.UID)+"/deletion"] && o.archive.failures < 4 {
			o.sim.violate("I22", "the Release is deleted without a record")
		}
		if rel != nil && isOperator(r.actor) && leaves(rel) && !o.archive.seen[string(rel.UID)+"/deletion/leave"] {
			o.sim.violate("I22", "the application leaves for good without a record")
		}
	}
}

// waitingRecords checks that the records in the status stay bounded. It also remembers the vetoes that the status reports.
func (o *oracle) waitingRecords(r record, rel *v1alpha2.Release) {
	st, others := &rel.Status, 0
	for _, entry := range st.Unrecorded {
		var waiting audited.Record
		if o.sim.must(json.Unmarshal(entry.Raw, &waiting)); waiting.Details == nil {
			others++
		}
	}
	if others > 8 || len(st.Unrecorded) > 64+8+3 {
		o.sim.violate("I22", "%d records wait in the status, and %d of them are switches or reviews", len(st.Unrecorded), others)
	}
	for _, v := range st.Votes {
		if r.verb == verbStatus && v.Counted && v.Decision == "reject" {
			owed := detailID{string(rel.UID), audited.TypeVeto, v.User, st.Candidate.Digest}
			if v.Rule == "" { // one record stands for several vetoes of an author
				owed.digest = ""
			}
			o.archive.owed = append(o.archive.owed, owed)
		}
	}
}

// serviceLost remembers the deletion of a Service that the status has as one of the active revision.
func (o *oracle) serviceLost(svc *corev1.Service) {
	rel := o.sim.release()
	if rel != nil && rel.Status.ServiceUIDs[svc.Name] == string(svc.UID) && !slices.Contains(rel.Status.Active.RemovedServices, svc.Name) &&
		!rel.Status.Switch.IsPatchingServices() {
		o.archive.owed = append(o.archive.owed, detailID{string(rel.UID), audited.TypeServiceLoss, svc.Name, ""})
	}
}

// startRecorded checks I22 for code that starts behind the gate. If the votes do not allow that, break-glass or an undo has a record.
func (o *oracle) startRecorded(actor, digest, what string) {
	by := o.sim.operatorNamed(actor)
	q := question{policies: by.policies, digest: digest, at: by.readAt, votes: by.run.votes, authors: by.run.authors}
	q.origin = o.originOf(digest, activeIn(by.run.read))
	switch {
	case q.unmet() == "":
	case o.archive.started[startID{digest, v1alpha2.SwitchBreakGlass}], o.archive.started[startID{digest, v1alpha2.SwitchReinstate}]:
		o.sim.seen.add("starts without votes recorded")
	default:
		o.sim.violate("I22", "%s starts without votes, and without a record", what)
	}
}

// reinstatementRecorded checks I22: under each policy, a revision that was rolled back gets Pods only after the record of its undo.
func (o *oracle) reinstatementRecorded(r record, now *appsv1.Deployment) {
	was, _ := r.before.(*appsv1.Deployment)
	if !isOperator(r.actor) || *now.Spec.Replicas == 0 || was != nil && *now.Spec.Replicas <= *was.Spec.Replicas {
		return
	}
	run := o.sim.operatorNamed(r.actor).run
	st := &cmp.Or(run.wrote, run.read).Status
	if back := st.RolledBack; back != nil && st.Candidate != nil && st.Candidate.Digest == back.Digest && !st.Switch.InFlight() &&
		now.Spec.Template.Labels[v1alpha2.RevisionLabel] == back.RevisionHash && !o.archive.started[startID{back.Digest, v1alpha2.SwitchReinstate}] {
		o.sim.violate("I22", "%s gets Pods of the revision that was rolled back, without the record of an undo", r.key)
	}
}

// recordOf returns the record of a switch, or nil. A switch can get a new epoch, but keeps its time.
func (o *oracle) recordOf(c *commitment) *audited.Record {
	for _, r := range o.archive.switches {
		if sw := r.Switch; r.Release.UID == string(o.uid) && sw.Reason == c.reason && sw.To == c.to.Digest &&
			(sw.Epoch == c.epoch || sw.Epoch < c.epoch && sw.StartTime.Equal(c.at) && !o.archive.canceled[switchID{r.Release.UID, sw.Epoch}]) {
			return r
		}
	}
	return nil
}

// appended checks that the chain has no gap, and that the evidence is true.
func (o *oracle) appended(actor string, stored *v1alpha2.AuditRecord) {
	a := &o.archive
	line, r, err := parseRecord(stored)
	o.sim.must(err)
	previous := ""
	if n := len(a.lines); n > 0 {
		previous = fmt.Sprintf("sha256:%x", sha256.Sum256(a.lines[n-1]))
	} else {
		a.seen, a.canceled, a.started = map[string]bool{}, map[switchID]bool{}, map[startID]bool{}
		a.noted = map[detailID]bool{}
	}
	if a.lines = append(a.lines, line); r.Number != int64(len(a.lines)) || r.Previous != previous {
		o.sim.violate("I22", "record %d does not follow record %d", r.Number, len(a.lines)-1)
	}
	if d := r.Details; d != nil {
		name := d.Name + strings.Join(r.By, "")
		a.noted[detailID{r.Release.UID, r.Type, name, d.Digest}], a.noted[detailID{r.Release.UID, r.Type, name, ""}] = true, true
	}
	repeated, sw := a.seen[r.ID], r.Switch
	if a.seen[r.ID] = true; repeated || sw == nil {
		return
	}
	switch {
	case sw.Canceled:
		a.canceled[switchID{r.Release.UID, sw.Epoch}] = true
		return
	case r.Type == audited.TypeStart:
		a.started[startID{sw.To, sw.Reason}] = true
	default:
		a.switches = append(a.switches, r)
	}
	e := sw.Evidence
	if (e != nil) != (sw.Reason == v1alpha2.SwitchPromote || sw.Reason == v1alpha2.SwitchBreakGlass) {
		o.sim.violate("I22", "record %d has reason %s, and the evidence %v", r.Number, sw.Reason, e)
	}
	switch {
	case e == nil:
	case fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(e.Content))) != sw.To:
		o.sim.violate("I22", "the content of record %d has another digest", r.Number)
	case sw.Reason == v1alpha2.SwitchBreakGlass && e.BreakGlass == nil, sw.Reason == v1alpha2.SwitchPromote && len(e.Approvals)+o.approvalsByReview(sw, o.policiesSeen(actor)) < max(1, e.Required):
		o.sim.violate("I22", "record %d lacks the people who opened the gate", r.Number)
	case slices.ContainsFunc(e.Approvals, func(counted audited.Approval) bool {
		return counted.Receipt == "" || slices.Contains(e.Authors, counted.User)
	}):
		o.sim.violate("I22", "record %d has a seat of an author, or one without a receipt", r.Number)
	case !keepsPolicies(e, o.policiesSeen(actor)):
		o.sim.violate("I22", "record %d has the policies %+v, but other ones judged the votes", r.Number, e.PolicyContents)
	}
}

// keepsPolicies reports whether the evidence has exactly these policies, with their rules.
func keepsPolicies(e *audited.Evidence, policies []*v1alpha2.ApprovalPolicy) bool {
	kept, want := map[string]int64{}, map[string]int64{}
	for _, p := range e.PolicyContents {
		kept[p.Name] = int64(p.ValidFor)
		for _, rule := range p.Rules {
			kept[p.Name+"/"+rule.Name] = int64(rule.RequiredApprovals)
		}
	}
	for _, p := range policies {
		want[p.Name] = int64(p.Spec.ValidFor.Duration)
		for _, rule := range p.Spec.Rules {
			want[p.Name+"/"+rule.Name] = int64(rule.RequiredApprovals)
		}
	}
	return maps.Equal(kept, want)
}

// allRecorded checks I22 when nothing changes any more. Each switch has a record, and begins where the previous one ended.
func (o *oracle) allRecorded() {
	rel, _ := o.sim.server.get(o.sim.releaseKey()).(*v1alpha2.Release)
	if rel == nil || rel.DeletionTimestamp != nil {
		return
	}
	if len(rel.Status.Unrecorded) > 0 {
		o.sim.violate("I22", "the status still has records: %s", rel.Status.Unrecorded[0].Raw)
	}
	for _, owed := range o.archive.owed {
		if owed.uid != string(rel.UID) {
			continue
		}
		if o.sim.seen.add("records of the type " + string(owed.kind)); !o.archive.noted[owed] {
			o.sim.violate("I22", "there is no record of %+v", owed)
		}
	}
	for _, epoch := range slices.Sorted(maps.Keys(o.commits)) {
		c := o.commits[epoch]
		if (c.landed && c.reason.Promotes() || c.reason == v1alpha2.SwitchRollback || c.reason == v1alpha2.SwitchRestore) && o.recordOf(c) == nil {
			o.sim.violate("I22", "the switch of epoch %d has no record", epoch)
		}
	}
	at := ""
	for _, r := range o.archive.switches {
		if r.Release.UID != string(o.uid) || o.archive.canceled[switchID{r.Release.UID, r.Switch.Epoch}] {
			continue
		}
		if r.Switch.From != at {
			o.sim.violate("I22", "record %d begins at %q, but the previous switch ended at %q", r.Number, r.Switch.From, at)
		}
		at = r.Switch.To
	}
	if active := rel.Status.Active; !rel.Status.Switch.IsPatchingServices() && (active == nil && at != "" || active != nil && active.Digest != at) {
		o.sim.violate("I22", "the records end at %q, which is not active", at)
	}
}
