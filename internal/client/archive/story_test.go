// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/revision/digest"
)

const cluster = "5d0c3a52-7c1e-4b7a-9a55-0f6c2d9e8b41"

var (
	api   = record.Release{Namespace: "shop", Name: "api", UID: "0b9f6c1e-52a4-4d0b-8f37-6e1d7a3c9b20"}
	start = time.Date(2027, 3, 1, 9, 0, 0, 0, time.UTC)
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// webhook signs real receipts, and makes the records that have them.
type webhook struct{ *receipt.Signer }

func newWebhook(seed string) webhook {
	sum := sha256.Sum256([]byte(seed))
	return webhook{receipt.NewSigner(ed25519.NewKeyFromSeed(sum[:]))}
}

var operator = newWebhook("operator")

func (w webhook) keys() []receipt.Key { return []receipt.Key{receipt.NewKey(w.Public(), "a", start)} }

func (w webhook) announcement() *record.Record {
	return &record.Record{Time: start, Type: record.TypeControl, Control: &record.Control{Kind: record.ControlKeys, Keys: w.keys()}}
}

func (w webhook) sign(kind receipt.Kind, rel record.Release, s receipt.Statement) string {
	if s.Cluster == "" {
		s.Cluster = cluster
	}
	s.Namespace, s.Name, s.UID, s.Suffix, s.Nonce = rel.Namespace, rel.Name, rel.UID, "slot", rel.UID
	return receipt.Format(s.User, s.Summary(), must(w.Sign(context.Background(), kind, s)))
}

func (w webhook) countedApproval(rel record.Release, s receipt.Statement) record.Approval {
	return record.Approval{Rule: "production/qa", User: s.User, Time: s.At, Receipt: w.sign(receipt.Vote, rel, s)}
}

func approvalBy(user, digest string, at time.Time) receipt.Statement {
	return receipt.Statement{User: user, Digest: digest, At: at, Decision: receipt.Approve, Groups: []string{"qa"}}
}

// promotion has two approvals. The last one comes ten minutes after the vote opened.
func (w webhook) promotion(rel record.Release, epoch int64, from string, at time.Time) *record.Record {
	image := "registry.example.com/shop/api@" + record.Hash(fmt.Append(nil, epoch))
	var env []map[string]string
	for i := range 16 {
		env = append(env, map[string]string{"name": fmt.Sprint("SETTING_", i), "value": "some value"})
	}
	mailer := v1alpha2.Workload{Kind: v1alpha2.Deployment, Name: "mailer"}
	text := must(digest.Canonical(map[string]any{
		"kind": "countersign.dev/revision/v1", "cluster": cluster, "namespace": rel.Namespace, "name": rel.Name, "uid": rel.UID, "number": fmt.Sprint(epoch),
		"workloads": []any{mailer, map[string]any{
			"kind": v1alpha2.BlueGreen, "template": map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "api", "image": image, "env": env}}}},
		}},
	}))
	to, commit := record.Hash(text), strings.Repeat("9f2c", 10)
	return &record.Record{Time: at, Type: record.TypeSwitch, ID: fmt.Sprint(rel.UID, "/switch/", epoch), Release: rel, Switch: &record.Switch{
		Epoch: epoch, Reason: v1alpha2.SwitchPromote, From: from, To: to, StartTime: at, Images: []string{image},
		Evidence: &record.Evidence{
			RevisionNumber: epoch, Content: string(text), RequestTime: at.Add(-time.Hour), GateTime: at.Add(-11 * time.Minute),
			Policies: []string{"production"}, Required: 2, Authors: []string{"github:alice"}, Keys: w.keys(),
			PolicyContents: []approval.Policy{{Name: "production", ValidFor: 24 * time.Hour, Rules: []approval.Rule{{Name: "qa", RequiredApprovals: 2}}}},
			People:         []v1alpha2.Person{{Name: "alice", Users: []string{"alice@example.com", "github:alice"}}},
			Approvals: []record.Approval{
				w.countedApproval(rel, approvalBy("bob@example.com", to, at.Add(-5*time.Minute))), w.countedApproval(rel, approvalBy("carol@example.com", to, at.Add(-time.Minute))),
			},
			Provenance: []v1alpha2.Provenance{{Subject: image, Repository: "https://git.example.com/shop/api", Commit: commit, Changes: []v1alpha2.Change{
				{Commit: commit, Title: "Add invoices", Authors: []string{"github:alice"}, Reviewers: []string{"github:dana"}, Tickets: []v1alpha2.Ticket{{ID: "SHOP-42"}}},
			}}},
			Checks: []record.Result{{Name: "smoke", State: "Passed", Time: at.Add(-11 * time.Minute)}},
		},
	}}
}

func (w webhook) review(user, id string, at time.Time) *record.Record {
	return &record.Record{Time: at, Type: record.TypeReview, ID: api.UID + "/review/" + id + "/" + user, Release: api, BreakGlassID: id, Review: &record.Review{
		User: user, Time: at, Keys: w.keys(), Receipt: w.sign(receipt.BreakGlassReview, api, receipt.Statement{User: user, Use: id, At: at}),
	}}
}

func inventory(digest string, at time.Time) *record.Record {
	return &record.Record{Time: at, Type: record.TypeInventory, Inventory: &record.Inventory{
		Keys: operator.keys(), Active: []record.Active{{Release: api, Digest: digest, Epoch: 5}},
		Others: []record.Other{{Namespace: "shop", Name: "StatefulSet/db", Images: []string{"postgres:18"}}},
	}}
}

// The records of story, by their numbers.
const (
	keysAt = iota + 1
	policyAt
	firstAt
	secondAt
	repeatedAt
	rollbackAt
	interruptedAt
	canceledAt
	emergencyAt
	reviewAt
	inventoryAt
	deletionAt
)

// story returns a true chain, with one event a day. Its index is the number of the record, so it begins with nil.
func story() []*record.Record {
	day := func(n int) time.Time { return start.AddDate(0, 0, n) }
	first := operator.promotion(api, 1, "", day(0))
	good := first.Switch.To
	second, interrupted, emergency := operator.promotion(api, 2, good, day(1)), operator.promotion(api, 4, good, day(3)), operator.promotion(api, 5, good, day(4))
	fix, e := emergency.Switch.To, emergency.Switch.Evidence
	request := receipt.Statement{User: "oncall@example.com", Digest: fix, At: day(4), Ticket: "INC-7", Reason: "Payments fail"}
	emergency.Switch.Reason, e.Approvals, e.BreakGlass = v1alpha2.SwitchBreakGlass, nil, &record.BreakGlass{
		User: request.User, Ticket: request.Ticket, Reason: request.Reason, Time: day(4), DueTime: day(6), Receipt: operator.sign(receipt.BreakGlass, api, request),
	}
	emergency.BreakGlassID = receipt.BreakGlassID(e.BreakGlass.Receipt)
	return []*record.Record{
		keysAt: operator.announcement(),
		policyAt: {Time: start, Type: record.TypeControl, Control: &record.Control{
			Kind: record.ControlPolicy, Name: "production", Policy: &v1alpha2.ApprovalPolicySpec{UnknownAuthorPolicy: v1alpha2.DenyUnknown},
		}},
		firstAt: first, secondAt: second, repeatedAt: new(*second),
		rollbackAt: {Time: day(2), Type: record.TypeSwitch, ID: api.UID + "/switch/3", Release: api, Switch: &record.Switch{
			Epoch: 3, Reason: v1alpha2.SwitchRollback, From: second.Switch.To, To: good, StartTime: day(2), Message: "Check errors failed",
		}},
		interruptedAt: interrupted,
		canceledAt: {Time: day(3), Type: record.TypeSwitch, ID: api.UID + "/canceled/4", Release: api, Switch: &record.Switch{
			Epoch: 4, Reason: v1alpha2.SwitchPromote, From: good, To: interrupted.Switch.To, StartTime: day(3), Canceled: true,
		}},
		emergencyAt: emergency, reviewAt: operator.review("bob@example.com", emergency.BreakGlassID, day(5)), inventoryAt: inventory(fix, day(6)),
		deletionAt: {Time: day(7), Type: record.TypeDeletion, ID: api.UID + "/deletion", Release: api, Deletion: &record.Deletion{Digest: fix}},
	}
}

// linker numbers and links records, as the operator or a forger does.
type linker struct {
	last int64
	head string
}

func (l *linker) line(r *record.Record) string {
	l.last++
	r.Version, r.Number, r.Previous, r.Cluster = record.Version, l.last, l.head, cluster
	line := must(r.Line())
	l.head = record.Hash(line)
	return string(line) + "\n"
}

// linked returns the lines of a chain, by their numbers, and its head.
func linked(all []*record.Record) (lines []string, head string) {
	l, lines := linker{}, []string{""}
	for _, r := range all {
		if r != nil {
			lines = append(lines, l.line(r))
		}
	}
	return lines, l.head
}

// filed returns an archive with one segment for each pair of numbers, or else with all lines.
func filed(lines []string, bounds ...int) fstest.MapFS {
	if bounds == nil {
		bounds = []int{1, len(lines) - 1}
	}
	dir := fstest.MapFS{}
	for ; len(bounds) > 0; bounds = bounds[2:] {
		dir[record.SegmentName(int64(bounds[0]), int64(bounds[1]))] = &fstest.MapFile{Data: []byte(strings.Join(lines[bounds[0]:bounds[1]+1], ""))}
	}
	return dir
}

// verdict returns the error of an archive, or else its notes and result.
func verdict(t *testing.T, dir fs.FS, head string) string {
	t.Helper()
	v, err := Verify(t.Context(), dir, Trust{Head: head}, nil)
	if err == nil {
		err = v.Err()
	}
	if err != nil {
		return err.Error()
	}
	return strings.Join(v.Lines(), "\n")
}

func has(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("the output lacks %q:\n%s", want, got)
		}
	}
}
