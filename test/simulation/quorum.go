// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// question asks whether people approved a promotion. It is a second, simple implementation of the
// approval rules.
type question struct {
	policies []*v1alpha2.ApprovalPolicy
	votes    map[string]ballot
	authors  map[string]bool
	digest   string
	at       time.Time
	// unknownAuthor is true if the author of the configuration is unknown.
	unknownAuthor bool
	// origin says who wrote the other objects.
	origin origin
	// reviewed is true if other people have reviewed each commit. That meets the rules that accept code reviews.
	reviewed bool
	// heard is the answer of the precondition that the operator knew. If it is nil, the question is only about people.
	heard *heardAnswer
}

// requiredRule is a rule with its policy's validFor.
type requiredRule struct {
	v1alpha2.ApprovalRule
	validFor time.Duration
}

// unmet returns why a promotion is not allowed, or an empty string. It tries all assignments of
// approvers to rules.
func (q question) unmet() string {
	if why := q.barred(); why != "" {
		return why
	}
	if len(q.demanding()) == 0 {
		return "no policy with rules applies"
	}
	if veto := q.veto(q.origin.mayChangeOnlySecrets); veto != "" {
		return veto
	}
	if why := q.refusesUnknownAuthor(); why != "" {
		return why
	}
	var needed [][]string
	for _, p := range q.demanding() {
		var anyone []string
		for _, rule := range p.Spec.Rules {
			who := q.persons(requiredRule{rule, p.Spec.ValidFor.Duration})
			anyone = append(anyone, who...)
			if rule.CodeReviews == nil || !q.reviewed {
				needed = append(needed, slices.Repeat([][]string{who}, int(rule.RequiredApprovals))...)
			}
		}
		for range q.suspicious() {
			needed = append(needed, anyone)
		}
	}
	if !assignable(needed, map[string]bool{}) {
		return fmt.Sprintf("the votes %[2]v do not satisfy %[1]d required approvals", len(needed), q.votes)
	}
	return q.lacksYes()
}

// barred returns which policy has a change freeze or a closed window.
func (q question) barred() string {
	for _, p := range q.policies {
		if p.Spec.ChangeFreeze != nil {
			return "policy " + p.Name + " has a change freeze"
		}
		if p.Spec.Windows != nil && closed(q.at) {
			return "the change window of policy " + p.Name + " is closed"
		}
	}
	return ""
}

// demanding returns the policies with rules.
func (q question) demanding() (out []*v1alpha2.ApprovalPolicy) {
	for _, p := range q.policies {
		if len(p.Spec.Rules) > 0 {
			out = append(out, p)
		}
	}
	return out
}

// suspicious returns the number of extra approvals of each policy: one if a program changed the spec, if the
// author of the configuration or of another object is unknown, or if the change has no author at all.
func (q question) suspicious() int {
	hasNoAuthor := len(q.authors)+len(q.origin.authors) == 0
	if q.unknownAuthor || len(q.origin.unknown) > 0 || hasNoAuthor || q.isByProgram() {
		return 1
	}
	return 0
}

func (q question) isByProgram() bool {
	for author := range q.authors {
		if strings.HasPrefix(author, "system:") {
			return true
		}
	}
	return false
}

func (q question) rules() (out []requiredRule) {
	for _, p := range q.policies {
		for _, rule := range p.Spec.Rules {
			out = append(out, requiredRule{rule, p.Spec.ValidFor.Duration})
		}
	}
	return out
}

// person returns the same name for all accounts of a person.
func (q question) person(account string) string {
	for _, p := range q.policies {
		for _, person := range p.Spec.People {
			if slices.Contains(person.Users, account) {
				return person.Users[0]
			}
		}
	}
	return account
}

func (q question) isAuthor(account string) bool {
	for author := range q.authors {
		if q.person(author) == q.person(account) {
			return true
		}
	}
	return slices.ContainsFunc(q.origin.authors, func(author string) bool { return q.person(author) == q.person(account) })
}

func admits(rule v1alpha2.ApprovalRule, account string) bool {
	return slices.Contains(rule.Users, account) ||
		slices.ContainsFunc(userNamed(account).groups, func(g string) bool { return slices.Contains(rule.Groups, g) })
}

// urgent is the argument of veto for break-glass and for an undo.
const urgent = true

// veto returns who blocks the digest. If that is urgent, only authors and rules with canVeto: true do.
func (q question) veto(isUrgent bool) string {
	for _, v := range q.votes {
		if !v.rejects || v.digest != q.digest {
			continue
		}
		if q.isAuthor(v.user) {
			return v.user + ", an author, rejects it"
		}
		for _, rule := range q.rules() {
			canVeto := !isUrgent
			if rule.CanVeto != nil {
				canVeto = *rule.CanVeto
			}
			if canVeto && admits(rule.ApprovalRule, v.user) {
				return v.user + " rejects it"
			}
		}
	}
	return ""
}

// persons returns the people whose approvals count for a rule.
func (q question) persons(rule requiredRule) (out []string) {
	for _, v := range q.votes {
		switch {
		case v.rejects || v.digest != q.digest || !admits(rule.ApprovalRule, v.user):
		case q.isAuthor(v.user):
		case !q.at.Before(v.at.Add(rule.validFor)) || q.rejectedBy(q.person(v.user)):
		default:
			out = append(out, q.person(v.user))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (q question) rejectedBy(person string) bool {
	for _, v := range q.votes {
		if v.rejects && v.digest == q.digest && q.person(v.user) == person {
			return true
		}
	}
	return false
}

// assignable tries all ways to give each required approval to a different person.
func assignable(needed [][]string, taken map[string]bool) bool {
	if len(needed) == 0 {
		return true
	}
	for _, person := range needed[0] {
		if taken[person] {
			continue
		}
		taken[person] = true
		if assignable(needed[1:], taken) {
			return true
		}
		delete(taken, person)
	}
	return false
}
