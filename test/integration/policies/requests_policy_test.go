// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

// withPrevious sets the status of a Release with active revision DigestOne and a rollback target.
func withPrevious(o *unstructured.Unstructured) {
	harness.Promoted(harness.DigestOne)(o)
	harness.Set("status.previous", map[string]any{"color": "green", "digest": harness.DigestTwo, "revisionNumber": int64(1)})(o)
}

// onlyStored sets the status of a Release with active revision DigestOne, and with DigestTwo only in
// a ControllerRevision.
func onlyStored(irreversible bool) func(*unstructured.Unstructured) {
	return harness.All(harness.Promoted(harness.DigestOne), harness.Set("status.internal.hasRetiredRevision", true), harness.Set("status.active.irreversible", irreversible))
}

// digestOld is two steps before the active revision.
var digestOld = "sha256:" + strings.Repeat("0", 64)

// rolledBack sets the status of a Release after a rollback from DigestTwo, which people can undo.
func rolledBack(o *unstructured.Unstructured) {
	harness.Candidate(harness.DigestTwo)(o)
	halted, _, _ := unstructured.NestedMap(o.Object, "status", "candidate")
	withPrevious(o)
	replaced, _, _ := unstructured.NestedMap(o.Object, "status", "previous")
	replaced["time"], replaced["reinstateDeadline"] = "2026-01-01T00:00:00Z", "2026-01-02T00:00:00Z"
	halted["halted"] = map[string]any{"reason": "RolledBack", "message": "x", "time": "2026-01-01T00:00:00Z"}
	unstructured.RemoveNestedField(o.Object, "status", "previous")
	harness.All(harness.Set("status.candidate", halted), harness.Set("status.rolledBack", replaced), harness.Set("status.internal.candidateWasRolledBack", true))(o)
}

// halted sets the status of a Release with a halted candidate.
func halted(reason string) func(*unstructured.Unstructured) {
	return harness.All(harness.Candidate(harness.DigestOne), harness.Set("status.candidate.halted", map[string]any{"reason": reason, "message": "x", "time": "2026-01-01T00:00:00Z"}))
}

// requestsStage has these Releases: shop, which can be rolled back from DigestOne; asked, for which
// dana has requested that; alone without a rollback target; restarted, whose last restart had number 41;
// fresh without an active revision; waits with a candidate; early, whose candidate has no digest
// yet; and others with halted candidates.
func requestsStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for name, status := range map[string]func(*unstructured.Unstructured){"shop": withPrevious, "asked": withPrevious, "watched": withPrevious, "alone": harness.Promoted(harness.DigestOne), "fresh": nil,
		"forward": harness.All(withPrevious, harness.Set("status.active.irreversible", true)), "waits": harness.Candidate(harness.DigestOne), "early": harness.Candidate(""), "failed": halted("CheckFailed"), "late": halted("ProgressDeadlineExceeded"), "aborted": halted("Aborted"),
		"returned": halted("RolledBack"), "restarted": harness.All(withPrevious, harness.Set("status.active.restart", map[string]any{"number": int64(41), "requestTime": "2026-01-01T00:00:00Z"})), "history": onlyStored(false), "past": onlyStored(true),
		"undoable": rolledBack, "changed": harness.All(rolledBack, harness.Drop("status.internal.candidateWasRolledBack")),
		"final": harness.All(rolledBack, func(o *unstructured.Unstructured) {
			unstructured.RemoveNestedField(o.Object, "status", "rolledBack", "reinstateDeadline")
		}),
		"adopted": harness.All(harness.Promoted(harness.DigestOne), harness.Set("status.adopted", map[string]any{"deployments": []any{map[string]any{"name": "legacy"}}}))} {
		s.Put(t, "dev", withStamp(harness.Object(t, harness.ReleaseText(name)), harness.Email("dev")))
		if status != nil {
			s.Alter(t, "operator", "releases/"+name+"/status", status)
		}
	}
	s.Alter(t, "dana", "releases/asked", harness.Asks("rollback", harness.DigestOne, harness.Email("dana")))
	s.Alter(t, "pipeline", "releases/watched", harness.Asks("rollback", harness.DigestOne, harness.PipelineName))
	return s
}

func TestRequestsPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := requestsStage(t)
	for _, r := range requestsRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func requestsRules() []rule {
	dana, mallory := harness.Email("dana"), harness.Email("mallory")
	rules := []rule{{
		says: ", because it does not apply ",
		refused: []harness.Attempt{
			{What: "a rollback without a previous revision", Who: "dana", On: "releases/alone", Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "a rollback before the first promotion", Who: "dana", On: "releases/fresh", Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "a rollback to an adopted Deployment without a copy", Who: "dana", On: "releases/adopted",
				Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "a rollback in a new Release", Who: "dev", Create: withAnnotations(harness.ReleaseText("brought"), harness.All(harness.Stamp(harness.Email("dev")), harness.Asks("rollback", harness.DigestOne, harness.Email("dev"))))},
			{What: "a new Release that asks to leave", Who: "dev", Create: withAnnotations(harness.ReleaseText("brought"), harness.All(harness.Stamp(harness.Email("dev")), harness.Asks("leave", "true", harness.Email("dev"))))},
			{What: "an undo without a rollback", Who: "dana", On: "releases/shop", Change: harness.Asks("reinstate", harness.DigestTwo, dana)},
			{What: "an undo of a final rollback", Who: "dana", On: "releases/final", Change: harness.Asks("reinstate", harness.DigestTwo, dana)},
			{What: "an undo after a change of the spec", Who: "dana", On: "releases/changed", Change: harness.Asks("reinstate", harness.DigestTwo, dana)},
			{What: "a rollback after a rollback", Who: "dana", On: "releases/undoable", Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "an abort of an aborted candidate", Who: "dana", On: "releases/failed", Change: harness.Asks("abort", harness.DigestOne, dana)},
			{What: "an abort of the active revision", Who: "dana", On: "releases/shop", Change: harness.Asks("abort", harness.DigestOne, dana)},
			{What: "a retry of a candidate that has not failed", Who: "dana", On: "releases/waits", Change: harness.Asks("retry", harness.DigestOne, dana)},
			{What: "a retry after a rollback", Who: "dana", On: "releases/returned", Change: harness.Asks("retry", harness.DigestOne, dana)},
			{What: "a retry of the active revision", Who: "dana", On: "releases/shop", Change: harness.Asks("retry", harness.DigestOne, dana)},
			{What: "a restart without an active revision", Who: "dana", On: "releases/waits", Change: harness.Asks("restart", harness.DigestOne+"/1", dana)},
			{What: "a restart in a new Release", Who: "dev", Create: withAnnotations(harness.ReleaseText("brought"), harness.All(harness.Stamp(harness.Email("dev")), harness.Asks("restart", harness.DigestOne+"/1", harness.Email("dev"))))},
		},
		admitted: []harness.Attempt{
			{What: "a rollback to the previous revision", Who: "dana", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "a rollback to a stored revision", Who: "dana", On: "releases/history",
				Change: harness.Asks("rollback", harness.DigestOne, dana)},
		},
	}, {
		says: "Your request does not match the current state of Release ",
		refused: []harness.Attempt{
			{What: "a rollback from another revision", Who: "dana", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestTwo, dana)},
			{What: "a rollback with a part of a digest", Who: "dana", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestOne[:20], dana)},
			{What: "a second rollback from another revision", Who: "dana", On: "releases/asked", Change: harness.Asks("rollback", harness.DigestTwo, dana)},
			{What: "a rollback from an irreversible revision without the prefix", Who: "dana", On: "releases/forward",
				Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "a rollback from a reversible revision with the prefix irreversible", Who: "dana", On: "releases/shop", Change: harness.Asks("rollback", "irreversible:"+harness.DigestOne, dana)},
			{What: "a rollback to the active revision", Who: "dana", On: "releases/history",
				Change: harness.Asks("rollback", harness.DigestOne+"/"+harness.DigestOne, dana)},
			{What: "a rollback to a stored revision from another revision", Who: "dana", On: "releases/history",
				Change: harness.Asks("rollback", harness.DigestTwo, dana)},
			{What: "a rollback by two steps", Who: "dana", On: "releases/history", Change: harness.Asks("rollback", harness.DigestOne+"/"+digestOld, dana)},
			{What: "an undo for another digest", Who: "dana", On: "releases/undoable", Change: harness.Asks("reinstate", harness.DigestOne, dana)},
			{What: "a rollback past an irreversible revision without the prefix", Who: "dana", On: "releases/past", Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "an abort of another revision", Who: "dana", On: "releases/waits", Change: harness.Asks("abort", harness.DigestTwo, dana)},
			{What: "an abort by number of a candidate with a digest", Who: "dana", On: "releases/waits", Change: harness.Asks("abort", "1", dana)},
			{What: "an abort of another number", Who: "dana", On: "releases/early", Change: harness.Asks("abort", "2", dana)},
			{What: "a retry of another revision", Who: "dana", On: "releases/failed", Change: harness.Asks("retry", harness.DigestTwo, dana)},
			{What: "a rollback requested by the operator", Who: "operator", On: "releases/shop",
				Change: harness.Annotate("countersign.dev/rollback", harness.DigestTwo)},
			{What: "a restart of another revision", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestTwo+"/1", dana)},
			{What: "a restart without a number", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne, dana)},
			{What: "a restart with a word as its number", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne+"/now", dana)},
			{What: "a restart with the number 0", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne+"/0", dana)},
			{What: "a restart with a leading zero", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne+"/01", dana)},
			{What: "a restart with two numbers", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne+"/1/2", dana)},
			{What: "a restart with too many digits", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne+"/1000000000000000000", dana)},
			{What: "a restart with the largest number of 18 digits", Row: "sec/96", Who: "dana", On: "releases/restarted", Change: harness.Asks("restart", harness.DigestOne+"/999999999999999999", dana)},
			{What: "a restart with a number that is too large", Row: "sec/96", Who: "dana", On: "releases/restarted", Change: harness.Asks("restart", harness.DigestOne+"/10000000041", dana)},
			{What: "a restart with the same number", Who: "dana", On: "releases/restarted", Change: harness.Asks("restart", harness.DigestOne+"/41", dana)},
			{What: "a restart with a smaller number", Who: "dana", On: "releases/restarted", Change: harness.Asks("restart", harness.DigestOne+"/5", dana)},
		},
		admitted: []harness.Attempt{
			{What: "a rollback", Who: "dana", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "a rollback by a ServiceAccount", Who: "robot", On: "releases/shop", Change: harness.Annotate("countersign.dev/rollback", harness.DigestOne)},
			{What: "a rollback with a client certificate, without the webhook", Who: "admin", On: "releases/shop", Change: harness.Annotate("countersign.dev/rollback", harness.DigestOne)},
			{What: "a rollback from an irreversible revision with the prefix", Who: "dana", On: "releases/forward", Change: harness.Asks("rollback", "irreversible:"+harness.DigestOne, dana)},
			{What: "a rollback past an irreversible revision with the prefix", Who: "dana", On: "releases/past", Change: harness.Asks("rollback", "irreversible:"+harness.DigestOne, dana)},
			{What: "an abort", Who: "dana", On: "releases/waits", Change: harness.Asks("abort", harness.DigestOne, dana)},
			{What: "an abort by number", Who: "dana", On: "releases/early", Change: harness.Asks("abort", "1", dana)},
			{What: "a retry after a failed check", Who: "dana", On: "releases/failed", Change: harness.Asks("retry", harness.DigestOne, dana)},
			{What: "a retry after the deadline", Who: "dana", On: "releases/late", Change: harness.Asks("retry", harness.DigestOne, dana)},
			{What: "a retry after an abort", Who: "dana", On: "releases/aborted", Change: harness.Asks("retry", harness.DigestOne, dana)},
			{What: "a restart", Who: "dana", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne+"/1", dana)},
			{What: "a restart with the Unix time, without the webhook", Who: "admin", On: "releases/shop", Change: harness.Annotate("countersign.dev/restart", harness.DigestOne+"/1796000000")},
			{What: "a restart with the largest possible number", Who: "dana", On: "releases/restarted", Change: harness.Asks("restart", harness.DigestOne+"/10000000040", dana)},
			{What: "a second restart", Who: "dana", On: "releases/restarted", Change: harness.Asks("restart", harness.DigestOne+"/42", dana)},
			{What: "a withdrawn request", Who: "mallory", On: "releases/asked", Change: harness.Asks("rollback", "", "")},
		},
	}, {
		says: "Only people can reinstate a revision or end an observation of Release ",
		refused: []harness.Attempt{
			{What: "the end of an observation by a pipeline", Who: "pipeline", On: "releases/undoable", Change: harness.Asks("end-observation", harness.DigestOne+"/1", harness.PipelineName)},
			{What: "an undo by a pipeline", Who: "pipeline", On: "releases/undoable", Change: harness.Asks("reinstate", harness.DigestTwo, harness.PipelineName)},
			{What: "an undo with a client certificate", Who: "admin", On: "releases/undoable", Change: harness.Asks("reinstate", harness.DigestTwo, harness.Email("admin"))},
			{What: "an undo without a name", Who: "dana", On: "releases/undoable", Change: harness.Annotate("countersign.dev/reinstate", harness.DigestTwo)},
		},
		admitted: []harness.Attempt{
			{What: "an undo by a person", Who: "dana", On: "releases/undoable", Change: harness.Asks("reinstate", harness.DigestTwo, dana)},
			{What: "the end of an observation by a person", Who: "dana", On: "releases/undoable", Change: harness.Asks("end-observation", harness.DigestOne+"/1", dana)},
		},
	}, {
		says: "You cannot end the protection of Release ", row: "sec/823",
		refused: []harness.Attempt{
			{What: "by a pipeline", Who: "pipeline", On: "releases/shop", Change: harness.Asks("leave", "true", harness.PipelineName)},
			{What: "by a ServiceAccount", Who: "robot", On: "releases/shop", Change: harness.Annotate("countersign.dev/leave", "true")},
			{What: "with a client certificate", Who: "admin", On: "releases/shop", Change: harness.Asks("leave", "true", harness.Email("admin"))},
			{What: "without a name", Who: "dana", On: "releases/shop", Change: harness.Annotate("countersign.dev/leave", "true")},
			{What: "by a person who may not delete the Release", Who: "approver", On: "releases/shop", Change: harness.Asks("leave", "true", harness.Email("approver")),
				Not: []string{"update", "server-side apply"}},
		},
		admitted: []harness.Attempt{{What: "by a person who may delete the Release", Who: "dana", On: "releases/shop", Change: harness.Asks("leave", "true", dana)}},
	}, {
		says:    "Only people and the requester can withdraw the rollback of Release ",
		refused: []harness.Attempt{{What: "a sync removes a person's request", Who: "pipeline", On: "releases/asked", Change: harness.Asks("rollback", "", "")}},
		admitted: []harness.Attempt{
			{What: "a program withdraws its own request", Who: "pipeline", On: "releases/watched", Change: harness.Asks("rollback", "", "")},
			{What: "a person withdraws a program's request", Who: "dana", On: "releases/watched", Change: harness.Asks("rollback", "", "")},
		},
	}, {
		says: "You cannot write the annotations countersign.dev/*-by of Release ",
		refused: []harness.Attempt{
			{What: "a rollback in another user's name", Who: "mallory", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestOne, dana)},
			{What: "another user written to an existing request", Who: "mallory", On: "releases/asked",
				Change: harness.Annotate("countersign.dev/rollback-by", mallory)},
			{What: "the user removed from a request", Who: "mallory", On: "releases/asked", Change: harness.Annotate("countersign.dev/rollback-by", "")},
			{What: "the request removed, but not its user", Who: "mallory", On: "releases/asked", Change: harness.Annotate("countersign.dev/rollback", "")},
			{What: "a user without a request", Who: "mallory", On: "releases/shop", Change: harness.Annotate("countersign.dev/rollback-by", dana)},
			{What: "an undo in another user's name", Who: "mallory", On: "releases/undoable", Change: harness.Asks("reinstate", harness.DigestTwo, dana)},
			{What: "an abort in another user's name", Who: "mallory", On: "releases/waits", Change: harness.Asks("abort", harness.DigestOne, dana)},
			{What: "a retry in another user's name", Who: "mallory", On: "releases/failed", Change: harness.Asks("retry", harness.DigestOne, dana)},
			{What: "a restart in another user's name", Who: "mallory", On: "releases/shop", Change: harness.Asks("restart", harness.DigestOne+"/1", dana)},
			{What: "mallory impersonates alice and names her", Row: "sec/150", Who: "mallory as alice", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestOne, harness.Email("alice"))},
			{What: "mallory impersonates alice", Who: "mallory as alice", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestOne, mallory)},
		},
		admitted: []harness.Attempt{
			{What: "a rollback in the user's own name", Who: "mallory", On: "releases/shop", Change: harness.Asks("rollback", harness.DigestOne, mallory)},
			{What: "another annotation", Who: "mallory", On: "releases/asked", Change: harness.Annotate("example.com/team", "till")},
		},
	}}
	for i := range rules {
		rules[i].policy = harness.RequestsPolicy
	}
	return rules
}
