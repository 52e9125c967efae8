// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
)

// suggestCommands words the commands that help with the present wait. It leaves out those that the reader may not run. reader is nil
// if the reader is unknown.
func (w *World) suggestCommands(reader *You) (commands []Command) {
	for _, verb := range w.helpfulVerbs() {
		purpose, flags := w.describeCommand(verb)
		isListed := slices.ContainsFunc(commands, func(c Command) bool { return c.Verb == verb })
		if purpose != "" && !isListed && reader.mayRun(verb) {
			commands = append(commands, Command{Verb: verb, Line: wording.PluginCommand(&w.Release, verb, flags...), For: purpose})
		}
	}
	return commands
}

// helpfulVerbs returns the commands of the blockers, and those for the active revision. It ends at a blocker that the authors have
// to remove, because a vote would probably be for a candidate that they replace.
func (w *World) helpfulVerbs() (verbs []string) {
	status := w.status()
	for _, blocker := range status.Blockers {
		verbs = append(verbs, blocker.Commands...)
		if blocker.Actor == v1alpha2.ActorAuthors {
			break
		}
	}

	if len(status.BreakGlassReviews) > 0 {
		verbs = append(verbs, wording.ReviewVerb)
	}
	if w.Release.Spec.Paused {
		verbs = append(verbs, "resume")
	}
	if active := status.Active; active != nil {
		mayBeBroken := active.CompletionTime == nil || active.Failed != "" || isUnavailable(status)
		if mayBeBroken {
			verbs = append(verbs, "rollback")
		}
	}
	return verbs
}

// describeCommand completes the word "To". purpose is empty if the command is not possible now, or if only a newer plugin has it.
func (w *World) describeCommand(verb string) (purpose string, flags []string) {
	status := w.status()
	digest := ""
	if status.Candidate != nil {
		digest = status.Candidate.Digest
	}
	switch {
	case digest == "" && slices.Contains([]string{"diff", "approve", "reject", "break-glass"}, verb):
		return "", nil
	case verb == "reinstate" && status.WhyNotReinstatable(w.Now) != "":
		return "", nil
	case verb == "approve" && !w.HasTerminal:
		return "approve exactly this candidate", []string{"--digest", digest}
	case verb == "break-glass":
		return "promote in an emergency, without the missing approvals", []string{"--ticket", "TICKET", "--reason", "REASON"}
	case verb == wording.ReviewVerb:
		return "review the use of break-glass as justified or unjustified", []string{"--verdict", "VERDICT"}
	case verb == "rollback" && status.RollbackTarget() != "":
		if status.Active.Irreversible {
			flags = []string{"--irreversible"}
		}
		versions := summary.VersionsOf(status)
		return "roll back to " + versions.Previous + ", if " + versions.Active + " is broken", flags
	}
	return purposes[verb], nil
}

var purposes = map[string]string{
	"abort":           "abort this candidate",
	"approve":         "approve the candidate",
	"diff":            "review the changes",
	"doctor":          "find the broken part of the approval gate",
	"end-observation": "start the candidate now, and give up the automatic rollback",
	"reject":          "reject the candidate",
	"resume":          "resume the Release",
	"retry":           "retry the candidate without changes",
	"reinstate":       "return to the rolled-back version, if it was good",
	"withdraw":        "withdraw your rejection",
}

// mayRun reports whether the user may run a command of the plugin. An unknown user gets all commands except break-glass.
func (y *You) mayRun(verb string) bool {
	if y == nil {
		return verb != "break-glass"
	}
	switch verb {
	case "diff", "doctor":
		return true
	case "approve":
		return y.MayApprove
	case "reject":
		return y.MayReject && !y.Ineligible
	case "withdraw":
		return y.Rejected()
	case "break-glass":
		return y.MayBreakGlass
	case wording.ReviewVerb:
		return len(y.Reviews) > 0
	case "end-observation":
		return y.MayEndObservation
	case "reinstate":
		return y.MayReinstate
	}
	return !y.ReadOnly
}

// WhoActs says who can end the wait for a blocker.
func WhoActs(blocker v1alpha2.Blocker) string {
	switch blocker.Actor {
	case v1alpha2.ActorAuthors:
		return "the authors"
	case v1alpha2.ActorApprovers:
		return "approvers"
	case v1alpha2.ActorPlatformTeam:
		return "the platform team"
	}
	return "automatic"
}
