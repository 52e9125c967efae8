// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package evidence

import (
	"errors"
	"reflect"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/attestation"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/record"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// evidence returns who wrote, tested and approved the candidate. An undo has none, because its promotion has it.
//
//guard:i22
func (t *tracker) evidence(reason v1alpha1.SwitchReason, breakGlassID string) (*record.Evidence, error) {
	if reason == v1alpha1.SwitchUndo {
		return nil, nil
	}
	c := t.now.Candidate
	stored := t.in.StoredRevision(c.Digest)
	if stored == nil {
		return nil, errors.New("the ControllerRevision of the candidate is missing")
	}
	verdict, traced := t.in.EvaluateVotes(c), t.in.TraceProvenance(c, t.now.Active)
	e := &record.Evidence{
		RevisionNumber: c.RevisionNumber, Content: stored.Content, RequestTime: c.StartTime.UTC(), Required: verdict.Total,
		Authors: slices.Clone(c.Authors), UnknownAuthor: t.unknownAuthor(c),
		Keys: t.verifier.Trusted(), Provenance: traced.Provenance, Commits: traced.Commits, Attestations: traced.Envelopes(),
	}
	if len(verdict.Reviewers) > 0 && reason == v1alpha1.SwitchPromote {
		e.Reviewed = c.CodeReviews.Rules
	}
	for _, contributor := range c.Contributors {
		if contributor.Account != attestation.UnknownAuthor && contributor.Account != "" {
			e.Authors = append(e.Authors, contributor.Account)
		}
	}
	slices.Sort(e.Authors)
	e.Authors = slices.Compact(e.Authors)
	if c.GateTime != nil {
		e.GateTime = c.GateTime.UTC()
	}
	t.addPolicies(e)
	t.addResults(e)
	for _, v := range verdict.Votes {
		if v.Counted && v.Decision == approval.Approve {
			e.Seats = append(e.Seats, record.Seat{Rule: v.Rule, User: v.User, Time: v.At, Receipt: t.receipt(receipt.Vote, v.Slot)})
		}
	}
	if reason == v1alpha1.SwitchBreakGlass {
		e.BreakGlass = t.breakGlass(breakGlassID)
	}
	return e, nil
}

// unknownAuthor completes the sentence "It is unknown who changed", or is empty.
func (t *tracker) unknownAuthor(c *v1alpha1.CandidateStatus) string {
	if c.UnknownAuthor != nil {
		return c.UnknownAuthor.String()
	}
	for _, author := range c.Authors {
		if !t.in.People.IsPerson(author) && !approval.ManifestsAttested(c.Provenance) {
			return (&v1alpha1.UnknownAuthor{Cause: v1alpha1.CauseProgram, Name: author}).String()
		}
	}
	for _, contributor := range c.Contributors {
		if contributor.Account == attestation.UnknownAuthor {
			return "the code of commit " + contributor.Commit
		}
	}
	for _, p := range c.Provenance {
		if p.VotesSuffice && p.Subject != v1alpha1.ManifestsSubject {
			return "the code of " + approval.ShortSubject(p.Subject)
		}
	}
	return ""
}

func (t *tracker) addPolicies(e *record.Evidence) {
	for _, policy := range t.in.Policies {
		e.Policies, e.PolicyContents = append(e.Policies, policy.Name), append(e.PolicyContents, withoutPeople(policy))
		for _, person := range policy.Persons {
			e.People = append(e.People, v1alpha1.Person{Name: person.Name, Users: person.Users})
		}
	}
}

// withoutPeople returns a policy as a record keeps it. The record lists the people of all policies together.
func withoutPeople(policy approval.Policy) approval.Policy {
	policy.Persons = nil
	return policy
}

// HasOutdatedPolicies reports whether a record has other policies in its evidence than these.
//
//guard:i22
func HasOutdatedPolicies(r *record.Record, policies []approval.Policy) bool {
	e := r.Switch.Evidence
	return e != nil && !slices.EqualFunc(e.PolicyContents, policies, func(had, has approval.Policy) bool { return reflect.DeepEqual(had, withoutPeople(has)) })
}

// addResults leaves out the messages of Jobs, because logs can hold secrets.
func (t *tracker) addResults(e *record.Evidence) {
	of := t.now.Candidate.Digest
	for _, check := range t.now.Checks {
		if check.Digest != of || check.Stage != v1alpha1.StageBeforeSwitch {
			continue
		}
		result := record.Result{Name: check.Name, State: string(check.State), Time: check.Time.UTC()}
		if check.Job == nil {
			result.Message = check.Message
		}
		e.Checks = append(e.Checks, result)
	}
	for _, step := range t.now.Steps {
		if step.Digest == of && step.CompletionTime != nil {
			e.Steps = append(e.Steps, record.Result{Name: step.Name, State: string(step.State), Time: step.CompletionTime.UTC()})
		}
	}
}

// breakGlass returns the request that has opened the gate, by its ID.
func (t *tracker) breakGlass(id string) *record.BreakGlass {
	for _, g := range t.in.BreakGlassRequests {
		if g.ID != id || g.Invalid != "" {
			continue
		}
		use := &record.BreakGlass{User: g.User, Ticket: g.Ticket, Reason: g.Reason, Time: g.At, Receipt: t.receipt(receipt.BreakGlass, g.Slot)}
		for _, pending := range t.now.Reviews {
			if pending.ID == id {
				use.DueTime = pending.DueTime.UTC()
			}
		}
		return use
	}
	return nil
}

// maxImages keeps the record of a rollback small enough for the status. The record of its approval has all images.
const maxImages = 32

// imagesOf returns all images of a revision, also those of its steps and checks.
func imagesOf(stored *revision.Stored) []string {
	if stored == nil {
		return nil
	}
	return speccheck.Images(stored.ResolvedSpec(), stored.Images)
}
