// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const requestsPolicy = "requests-name-their-sender.countersign.dev"

// withPrevious sets the status of a Release with active revision digestOne and a rollback target.
func withPrevious(o *unstructured.Unstructured) {
	promoted(digestOne)(o)
	set("status.previous", map[string]any{"color": "green", "digest": digestTwo, "revisionNumber": int64(1)})(o)
}

// onlyStored sets the status of a Release with active revision digestOne, and with digestTwo only in
// a ControllerRevision.
func onlyStored(irreversible bool) func(*unstructured.Unstructured) {
	return all(promoted(digestOne), set("status.internal.hasRetiredRevision", true), set("status.active.irreversible", irreversible))
}

// digestOld is two steps before the active revision.
var digestOld = "sha256:" + strings.Repeat("0", 64)

// rolledBack sets the status of a Release after a rollback from digestTwo, which people can undo.
func rolledBack(o *unstructured.Unstructured) {
	candidate(digestTwo)(o)
	halted, _, _ := unstructured.NestedMap(o.Object, "status", "candidate")
	withPrevious(o)
	replaced, _, _ := unstructured.NestedMap(o.Object, "status", "previous")
	replaced["time"], replaced["reinstateDeadline"] = "2026-01-01T00:00:00Z", "2026-01-02T00:00:00Z"
	halted["halted"] = map[string]any{"reason": "RolledBack", "message": "x", "time": "2026-01-01T00:00:00Z"}
	unstructured.RemoveNestedField(o.Object, "status", "previous")
	all(set("status.candidate", halted), set("status.rolledBack", replaced), set("status.internal.candidateWasRolledBack", true))(o)
}

// asks adds a request with the name of the requester, as the webhook does.
func asks(what, value, by string) func(*unstructured.Unstructured) {
	return all(annotate("countersign.dev/"+what, value), annotate("countersign.dev/"+what+"-by", by))
}

// halted sets the status of a Release with a halted candidate.
func halted(reason string) func(*unstructured.Unstructured) {
	return all(candidate(digestOne), set("status.candidate.halted", map[string]any{"reason": reason, "message": "x", "time": "2026-01-01T00:00:00Z"}))
}

// requestsStage has these Releases: shop, which can be rolled back from digestOne; asked, for which
// dana has requested that; alone without a rollback target; restarted, whose last restart had number 41;
// fresh without an active revision; waits with a candidate; early, whose candidate has no digest
// yet; and others with halted candidates.
func requestsStage(t *testing.T) *stage {
	s := newStage(t)
	for name, status := range map[string]func(*unstructured.Unstructured){"shop": withPrevious, "asked": withPrevious, "watched": withPrevious, "alone": promoted(digestOne), "fresh": nil,
		"forward": all(withPrevious, set("status.active.irreversible", true)), "waits": candidate(digestOne), "early": candidate(""), "failed": halted("CheckFailed"), "late": halted("ProgressDeadlineExceeded"), "aborted": halted("Aborted"),
		"returned": halted("RolledBack"), "restarted": all(withPrevious, set("status.active.restart", map[string]any{"number": int64(41), "requestTime": "2026-01-01T00:00:00Z"})), "history": onlyStored(false), "past": onlyStored(true),
		"undoable": rolledBack, "changed": all(rolledBack, drop("status.internal.candidateWasRolledBack")),
		"final": all(rolledBack, func(o *unstructured.Unstructured) {
			unstructured.RemoveNestedField(o.Object, "status", "rolledBack", "reinstateDeadline")
		}),
		"adopted": all(promoted(digestOne), set("status.adopted", map[string]any{"deployments": []any{map[string]any{"name": "legacy"}}}))} {
		s.put(t, "dev", withStamp(object(t, releaseText(name)), email("dev")))
		if status != nil {
			s.alter(t, "operator", "releases/"+name+"/status", status)
		}
	}
	s.alter(t, "dana", "releases/asked", asks("rollback", digestOne, email("dana")))
	s.alter(t, "pipeline", "releases/watched", asks("rollback", digestOne, pipelineName))
	return s
}

func TestRequestsPolicy(t *testing.T) {
	policyPool.join(t)
	s := requestsStage(t)
	for _, r := range requestsRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
}

func requestsRules() []rule {
	dana, mallory := email("dana"), email("mallory")
	rules := []rule{{
		says: ", because it does not apply ",
		refused: []attempt{
			{what: "a rollback without a previous revision", who: "dana", on: "releases/alone", change: asks("rollback", digestOne, dana)},
			{what: "a rollback before the first promotion", who: "dana", on: "releases/fresh", change: asks("rollback", digestOne, dana)},
			{what: "a rollback to an adopted Deployment without a copy", who: "dana", on: "releases/adopted",
				change: asks("rollback", digestOne, dana)},
			{what: "a rollback in a new Release", who: "dev", create: withAnnotations(releaseText("brought"), all(stamp(email("dev")), asks("rollback", digestOne, email("dev"))))},
			{what: "a new Release that asks to leave", who: "dev", create: withAnnotations(releaseText("brought"), all(stamp(email("dev")), asks("leave", "true", email("dev"))))},
			{what: "an undo without a rollback", who: "dana", on: "releases/shop", change: asks("reinstate", digestTwo, dana)},
			{what: "an undo of a final rollback", who: "dana", on: "releases/final", change: asks("reinstate", digestTwo, dana)},
			{what: "an undo after a change of the spec", who: "dana", on: "releases/changed", change: asks("reinstate", digestTwo, dana)},
			{what: "a rollback after a rollback", who: "dana", on: "releases/undoable", change: asks("rollback", digestOne, dana)},
			{what: "an abort of an aborted candidate", who: "dana", on: "releases/failed", change: asks("abort", digestOne, dana)},
			{what: "an abort of the active revision", who: "dana", on: "releases/shop", change: asks("abort", digestOne, dana)},
			{what: "a retry of a candidate that has not failed", who: "dana", on: "releases/waits", change: asks("retry", digestOne, dana)},
			{what: "a retry after a rollback", who: "dana", on: "releases/returned", change: asks("retry", digestOne, dana)},
			{what: "a retry of the active revision", who: "dana", on: "releases/shop", change: asks("retry", digestOne, dana)},
			{what: "a restart without an active revision", who: "dana", on: "releases/waits", change: asks("restart", digestOne+"/1", dana)},
			{what: "a restart in a new Release", who: "dev", create: withAnnotations(releaseText("brought"), all(stamp(email("dev")), asks("restart", digestOne+"/1", email("dev"))))},
		},
		admitted: []attempt{
			{what: "a rollback to the previous revision", who: "dana", on: "releases/shop", change: asks("rollback", digestOne, dana)},
			{what: "a rollback to a stored revision", who: "dana", on: "releases/history",
				change: asks("rollback", digestOne, dana)},
		},
	}, {
		says: "Your request does not match the current state of Release ",
		refused: []attempt{
			{what: "a rollback from another revision", who: "dana", on: "releases/shop", change: asks("rollback", digestTwo, dana)},
			{what: "a rollback with a part of a digest", who: "dana", on: "releases/shop", change: asks("rollback", digestOne[:20], dana)},
			{what: "a second rollback from another revision", who: "dana", on: "releases/asked", change: asks("rollback", digestTwo, dana)},
			{what: "a rollback from an irreversible revision without the prefix", who: "dana", on: "releases/forward",
				change: asks("rollback", digestOne, dana)},
			{what: "a rollback from a reversible revision with the prefix irreversible", who: "dana", on: "releases/shop", change: asks("rollback", "irreversible:"+digestOne, dana)},
			{what: "a rollback to the active revision", who: "dana", on: "releases/history",
				change: asks("rollback", digestOne+"/"+digestOne, dana)},
			{what: "a rollback to a stored revision from another revision", who: "dana", on: "releases/history",
				change: asks("rollback", digestTwo, dana)},
			{what: "a rollback by two steps", who: "dana", on: "releases/history", change: asks("rollback", digestOne+"/"+digestOld, dana)},
			{what: "an undo for another digest", who: "dana", on: "releases/undoable", change: asks("reinstate", digestOne, dana)},
			{what: "a rollback past an irreversible revision without the prefix", who: "dana", on: "releases/past", change: asks("rollback", digestOne, dana)},
			{what: "an abort of another revision", who: "dana", on: "releases/waits", change: asks("abort", digestTwo, dana)},
			{what: "an abort by number of a candidate with a digest", who: "dana", on: "releases/waits", change: asks("abort", "1", dana)},
			{what: "an abort of another number", who: "dana", on: "releases/early", change: asks("abort", "2", dana)},
			{what: "a retry of another revision", who: "dana", on: "releases/failed", change: asks("retry", digestTwo, dana)},
			{what: "a rollback requested by the operator", who: "operator", on: "releases/shop",
				change: annotate("countersign.dev/rollback", digestTwo)},
			{what: "a restart of another revision", who: "dana", on: "releases/shop", change: asks("restart", digestTwo+"/1", dana)},
			{what: "a restart without a number", who: "dana", on: "releases/shop", change: asks("restart", digestOne, dana)},
			{what: "a restart with a word as its number", who: "dana", on: "releases/shop", change: asks("restart", digestOne+"/now", dana)},
			{what: "a restart with the number 0", who: "dana", on: "releases/shop", change: asks("restart", digestOne+"/0", dana)},
			{what: "a restart with a leading zero", who: "dana", on: "releases/shop", change: asks("restart", digestOne+"/01", dana)},
			{what: "a restart with two numbers", who: "dana", on: "releases/shop", change: asks("restart", digestOne+"/1/2", dana)},
			{what: "a restart with too many digits", who: "dana", on: "releases/shop", change: asks("restart", digestOne+"/1000000000000000000", dana)},
			{what: "a restart with the largest number of 18 digits", row: "sec/96", who: "dana", on: "releases/restarted", change: asks("restart", digestOne+"/999999999999999999", dana)},
			{what: "a restart with a number that is too large", row: "sec/96", who: "dana", on: "releases/restarted", change: asks("restart", digestOne+"/10000000041", dana)},
			{what: "a restart with the same number", who: "dana", on: "releases/restarted", change: asks("restart", digestOne+"/41", dana)},
			{what: "a restart with a smaller number", who: "dana", on: "releases/restarted", change: asks("restart", digestOne+"/5", dana)},
		},
		admitted: []attempt{
			{what: "a rollback", who: "dana", on: "releases/shop", change: asks("rollback", digestOne, dana)},
			{what: "a rollback by a ServiceAccount", who: "robot", on: "releases/shop", change: annotate("countersign.dev/rollback", digestOne)},
			{what: "a rollback with a client certificate, without the webhook", who: "admin", on: "releases/shop", change: annotate("countersign.dev/rollback", digestOne)},
			{what: "a rollback from an irreversible revision with the prefix", who: "dana", on: "releases/forward", change: asks("rollback", "irreversible:"+digestOne, dana)},
			{what: "a rollback past an irreversible revision with the prefix", who: "dana", on: "releases/past", change: asks("rollback", "irreversible:"+digestOne, dana)},
			{what: "an abort", who: "dana", on: "releases/waits", change: asks("abort", digestOne, dana)},
			{what: "an abort by number", who: "dana", on: "releases/early", change: asks("abort", "1", dana)},
			{what: "a retry after a failed check", who: "dana", on: "releases/failed", change: asks("retry", digestOne, dana)},
			{what: "a retry after the deadline", who: "dana", on: "releases/late", change: asks("retry", digestOne, dana)},
			{what: "a retry after an abort", who: "dana", on: "releases/aborted", change: asks("retry", digestOne, dana)},
			{what: "a restart", who: "dana", on: "releases/shop", change: asks("restart", digestOne+"/1", dana)},
			{what: "a restart with the Unix time, without the webhook", who: "admin", on: "releases/shop", change: annotate("countersign.dev/restart", digestOne+"/1796000000")},
			{what: "a restart with the largest possible number", who: "dana", on: "releases/restarted", change: asks("restart", digestOne+"/10000000040", dana)},
			{what: "a second restart", who: "dana", on: "releases/restarted", change: asks("restart", digestOne+"/42", dana)},
			{what: "a withdrawn request", who: "mallory", on: "releases/asked", change: asks("rollback", "", "")},
		},
	}, {
		says: "Only people can reinstate a revision or end an observation of Release ",
		refused: []attempt{
			{what: "the end of an observation by a pipeline", who: "pipeline", on: "releases/undoable", change: asks("end-observation", digestOne+"/1", pipelineName)},
			{what: "an undo by a pipeline", who: "pipeline", on: "releases/undoable", change: asks("reinstate", digestTwo, pipelineName)},
			{what: "an undo with a client certificate", who: "admin", on: "releases/undoable", change: asks("reinstate", digestTwo, email("admin"))},
			{what: "an undo without a name", who: "dana", on: "releases/undoable", change: annotate("countersign.dev/reinstate", digestTwo)},
		},
		admitted: []attempt{
			{what: "an undo by a person", who: "dana", on: "releases/undoable", change: asks("reinstate", digestTwo, dana)},
			{what: "the end of an observation by a person", who: "dana", on: "releases/undoable", change: asks("end-observation", digestOne+"/1", dana)},
		},
	}, {
		says: "You cannot end the protection of Release ", row: "sec/823",
		refused: []attempt{
			{what: "by a pipeline", who: "pipeline", on: "releases/shop", change: asks("leave", "true", pipelineName)},
			{what: "by a ServiceAccount", who: "robot", on: "releases/shop", change: annotate("countersign.dev/leave", "true")},
			{what: "with a client certificate", who: "admin", on: "releases/shop", change: asks("leave", "true", email("admin"))},
			{what: "without a name", who: "dana", on: "releases/shop", change: annotate("countersign.dev/leave", "true")},
			{what: "by a person who may not delete the Release", who: "approver", on: "releases/shop", change: asks("leave", "true", email("approver")),
				not: []string{"update", "server-side apply"}},
		},
		admitted: []attempt{{what: "by a person who may delete the Release", who: "dana", on: "releases/shop", change: asks("leave", "true", dana)}},
	}, {
		says:    "Only people and the requester can withdraw the rollback of Release ",
		refused: []attempt{{what: "a sync removes a person's request", who: "pipeline", on: "releases/asked", change: asks("rollback", "", "")}},
		admitted: []attempt{
			{what: "a program withdraws its own request", who: "pipeline", on: "releases/watched", change: asks("rollback", "", "")},
			{what: "a person withdraws a program's request", who: "dana", on: "releases/watched", change: asks("rollback", "", "")},
		},
	}, {
		says: "You cannot write the annotations countersign.dev/*-by of Release ",
		refused: []attempt{
			{what: "a rollback in another user's name", who: "mallory", on: "releases/shop", change: asks("rollback", digestOne, dana)},
			{what: "another user written to an existing request", who: "mallory", on: "releases/asked",
				change: annotate("countersign.dev/rollback-by", mallory)},
			{what: "the user removed from a request", who: "mallory", on: "releases/asked", change: annotate("countersign.dev/rollback-by", "")},
			{what: "the request removed, but not its user", who: "mallory", on: "releases/asked", change: annotate("countersign.dev/rollback", "")},
			{what: "a user without a request", who: "mallory", on: "releases/shop", change: annotate("countersign.dev/rollback-by", dana)},
			{what: "an undo in another user's name", who: "mallory", on: "releases/undoable", change: asks("reinstate", digestTwo, dana)},
			{what: "an abort in another user's name", who: "mallory", on: "releases/waits", change: asks("abort", digestOne, dana)},
			{what: "a retry in another user's name", who: "mallory", on: "releases/failed", change: asks("retry", digestOne, dana)},
			{what: "a restart in another user's name", who: "mallory", on: "releases/shop", change: asks("restart", digestOne+"/1", dana)},
			{what: "mallory impersonates alice and names her", row: "sec/150", who: "mallory as alice", on: "releases/shop", change: asks("rollback", digestOne, email("alice"))},
			{what: "mallory impersonates alice", who: "mallory as alice", on: "releases/shop", change: asks("rollback", digestOne, mallory)},
		},
		admitted: []attempt{
			{what: "a rollback in the user's own name", who: "mallory", on: "releases/shop", change: asks("rollback", digestOne, mallory)},
			{what: "another annotation", who: "mallory", on: "releases/asked", change: annotate("example.com/team", "till")},
		},
	}}
	for i := range rules {
		rules[i].policy = requestsPolicy
	}
	return rules
}
