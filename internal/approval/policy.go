// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Person is a human with several accounts.
type Person struct {
	Name  string   `json:"name"`
	Users []string `json:"users,omitempty"`
}

// Rule requires a number of approvals from certain people.
type Rule struct {
	Name string `json:"name"`
	// RequiredApprovals is the number of approvals that the rule requires, from 1 to 64. With another number, the
	// rule is unsatisfiable.
	RequiredApprovals int `json:"requiredApprovals"`
	// Users and Groups are the people who can approve. If both are empty and RBAC is false, the rule is
	// unsatisfiable.
	Users  []string `json:"users,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// RBAC also accepts approvals from users whom RBAC allows to approve under this rule.
	RBAC bool `json:"rbac,omitempty"`
	// CanVeto lets the same people block the candidate with a rejection.
	CanVeto bool `json:"canVeto"`
	// VetoByDefault is true if the rule does not set canVeto. Its veto then yields to an Urgency.
	VetoByDefault bool `json:"vetoByDefault,omitempty"`
	// CodeReviews are the people whose code reviews can meet the rule. If it is nil, only votes count.
	CodeReviews *v1alpha2.CodeReviewers `json:"codeReviews,omitempty"`
}

// RuleID returns the ID of a rule, which is the resource name in RBAC roles.
func RuleID(policy, rule string) string { return policy + "." + rule }

// Policy has the requirements of an ApprovalPolicy in a normal form, so that two policies with the
// same meaning are equal. The AuditRecord of a promotion has it as JSON.
type Policy struct {
	Name string `json:"name"`
	// Rules are the rules that all have to be satisfied. Without rules, the policy only restricts.
	Rules []Rule `json:"rules,omitempty"`
	// WithoutApproval allows promotions without any approval, unless another policy has rules.
	WithoutApproval bool `json:"withoutApproval,omitempty"`
	// ValidFor is how long an approval is valid. If it is not positive, no approval counts. JSON
	// has it as a string of nanoseconds, because a JSON number is not exact enough.
	ValidFor time.Duration `json:"validFor,string"`
	// Persons are people with several accounts.
	Persons []Person `json:"persons,omitempty"`
	// BreakGlass says who can promote a candidate in an emergency. If it is nil, no user can.
	BreakGlass *BreakGlass `json:"breakGlass,omitempty"`
	// DenyUnknownAuthor blocks changes by an unknown author. Otherwise they need one more
	// approval.
	DenyUnknownAuthor bool `json:"refuseUnknownAuthor,omitempty"`
	// GraceUntil is the end of the entry in spec.adoptions for the namespace. It is zero without such an entry.
	GraceUntil time.Time `json:"adoptionUntil,omitzero"`
	// RequireImageDigests requires a digest for each image.
	RequireImageDigests bool `json:"requireImageDigests,omitempty"`
	// PodSecurity is the Pod Security level that Pods have to meet: baseline or restricted. If it
	// is empty, there is none.
	PodSecurity string `json:"podSecurity,omitempty"`
	// CheckTemplates are the names of the CheckTemplates that the checks have to use.
	CheckTemplates []string `json:"checkTemplates,omitempty"`
	// Preconditions are the names of the CheckTemplates that have to say yes.
	Preconditions []string `json:"preconditions,omitempty"`
	// ApprovalBeforeStart keeps a candidate from starting until it is approved.
	ApprovalBeforeStart bool `json:"approvalBeforeStart,omitempty"`
	// Attestations says which images and manifests need an attestation. If it is nil, none do.
	Attestations *v1alpha2.Attestations `json:"attestations,omitempty"`
	// MinObservationSeconds is the shortest observation.
	MinObservationSeconds int32 `json:"minObservationSeconds,omitempty"`
	// ConfigMapDiffBytes is how much of the changed lines of ConfigMaps an AuditRecord keeps.
	ConfigMapDiffBytes int32 `json:"configMapDiffBytes,omitempty"`
	// Windows are the times at which traffic can move.
	Windows Windows `json:"windows,omitzero"`
	// ChangeFreeze is the reason of a change freeze, or empty if there is none.
	ChangeFreeze string `json:"changeFreeze,omitempty"`
	// TrustedAutomation is the policy's spec.trustedAutomation.
	TrustedAutomation []v1alpha2.TrustedAutomation `json:"trustedPrograms,omitempty"`
	// UnmanagedWorkloads is about Pods that belong to no Release, so no switch depends on it.
	UnmanagedWorkloads v1alpha2.UnmanagedWorkloads `json:"-"`
}

// requiresNoApproval reports whether the policy requires no approval itself.
func (p Policy) requiresNoApproval() bool { return len(p.Rules) == 0 && p.Name != ExcessName }

// allowsPromotions reports whether the policy is enough for a promotion if it is the only one. Other policies only restrict.
func (p Policy) allowsPromotions() bool { return !p.requiresNoApproval() || p.WithoutApproval }

// NeedsNoApproval reports whether the policies allow promotions without any approval.
func NeedsNoApproval(policies []Policy) bool {
	return !AcceptsVotes(policies) && slices.ContainsFunc(policies, Policy.allowsPromotions)
}

// AcceptsVotes reports whether any policy requires approvals.
func AcceptsVotes(policies []Policy) bool {
	return slices.ContainsFunc(policies, func(p Policy) bool { return !p.requiresNoApproval() })
}

// FromSpec converts the spec of an ApprovalPolicy. Lists are sorted and have neither duplicates nor
// empty entries.
func FromSpec(name string, spec v1alpha2.ApprovalPolicySpec) Policy {
	p := Policy{
		Name:            name,
		WithoutApproval: spec.Promotion == v1alpha2.WithoutApproval,
		ValidFor:        spec.ValidFor.Duration,
		// An unknown value counts as the strictest one.
		DenyUnknownAuthor:   spec.UnknownAuthorPolicy != "" && spec.UnknownAuthorPolicy != v1alpha2.RequireExtraApproval,
		RequireImageDigests: spec.Requirements.ImageDigests,
		PodSecurity:         podSecurityOf(spec.Requirements.PodSecurity),
		Windows:             windowsOf(spec.Windows),
		TrustedAutomation:   spec.TrustedAutomation,
		UnmanagedWorkloads:  spec.UnmanagedWorkloads,
		ConfigMapDiffBytes:  spec.Audit.ConfigMapDiffBytes,

		Attestations:          spec.Requirements.Attestations,
		CheckTemplates:        spec.Requirements.CheckTemplates,
		Preconditions:         spec.Requirements.Preconditions,
		ApprovalBeforeStart:   spec.Requirements.Start == v1alpha2.StartAfterApproval,
		MinObservationSeconds: spec.Requirements.MinObservationSeconds,
	}
	for _, r := range spec.Rules {
		p.Rules = append(p.Rules, Rule{
			Name:              r.Name,
			RequiredApprovals: int(r.RequiredApprovals),
			Users:             r.Users,
			Groups:            r.Groups,
			RBAC:              r.Approvers == v1alpha2.ByRBAC,
			CanVeto:           r.CanVeto == nil || *r.CanVeto,
			VetoByDefault:     r.CanVeto == nil,
			CodeReviews:       r.CodeReviews,
		})
	}
	if spec.ChangeFreeze != nil {
		p.ChangeFreeze = spec.ChangeFreeze.Reason
	}
	for _, person := range spec.People {
		p.Persons = append(p.Persons, Person(person))
	}
	if breakGlass := spec.BreakGlass; breakGlass != nil {
		p.BreakGlass = &BreakGlass{Groups: breakGlass.Groups, ReviewWithin: breakGlass.ReviewWithin.Duration}
	}
	return normalizePolicy(p)
}

// normalizePolicy sorts all lists. The result shares no memory with the argument.
func normalizePolicy(p Policy) Policy {
	p.Rules = slices.Concat(p.Rules) // Unlike Clone, Concat turns an empty list into nil.
	for i := range p.Rules {
		p.Rules[i].Users = sortedSet(p.Rules[i].Users)
		p.Rules[i].Groups = sortedSet(p.Rules[i].Groups)
		if r := p.Rules[i].CodeReviews; r != nil {
			p.Rules[i].CodeReviews = &v1alpha2.CodeReviewers{
				Accounts:               sortedSet(r.Accounts),
				Teams:                  sortedSet(r.Teams),
				AllowUnlistedReviewers: r.AllowUnlistedReviewers,
			}
		}
	}
	slices.SortStableFunc(p.Rules, func(a, b Rule) int { return cmp.Compare(a.Name, b.Name) })

	p.Persons = slices.Concat(p.Persons)
	for i := range p.Persons {
		p.Persons[i].Users = sortedSet(p.Persons[i].Users)
	}
	slices.SortStableFunc(p.Persons, func(a, b Person) int { return cmp.Compare(a.Name, b.Name) })

	p.CheckTemplates = sortedSet(p.CheckTemplates)
	p.Preconditions = sortedSet(p.Preconditions)
	p.UnmanagedWorkloads = *p.UnmanagedWorkloads.DeepCopy()
	p.Attestations = normalizeAttestations(p.Attestations)
	p.TrustedAutomation = slices.Clone(p.TrustedAutomation)
	for i := range p.TrustedAutomation {
		p.TrustedAutomation[i].May = slices.Clone(p.TrustedAutomation[i].May)
	}
	if p.BreakGlass != nil {
		p.BreakGlass = &BreakGlass{Groups: sortedSet(p.BreakGlass.Groups), ReviewWithin: p.BreakGlass.ReviewWithin}
	}
	return p
}

// sortedSet returns the names sorted, without duplicates and empty ones. It returns nil if none is left.
func sortedSet(members []string) []string {
	return slices.Sorted(maps.Keys(sets.New(members...).Delete("")))
}

// Applicable returns the policies that cover a namespace, sorted by name. All of them have to be
// satisfied.
func Applicable(policies []v1alpha2.ApprovalPolicy, namespace string) []Policy {
	var covering []*v1alpha2.ApprovalPolicy
	var total policySize
	for i := range policies {
		if Covers(&policies[i], namespace) {
			covering = append(covering, &policies[i])
			total.add(&policies[i].Spec)
		}
	}
	if total.exceedsLimits() {
		return replaceExcessivePolicies(covering)
	}
	var applicable []Policy
	for _, p := range covering {
		policy := FromSpec(p.Name, p.Spec)
		policy.GraceUntil = GraceUntil(p, namespace)
		applicable = append(applicable, policy)
	}
	return sortedByName(applicable)
}

// Covers reports whether a policy applies to a namespace.
func Covers(p *v1alpha2.ApprovalPolicy, namespace string) bool {
	return slices.ContainsFunc(p.Spec.Namespaces, func(pattern string) bool { return matchesPattern(pattern, namespace) })
}

// replaceExcessivePolicies handles policies that are together too large. It drops their rules, and adds one
// unsatisfiable policy. Their requirements stay, because these decide which Pods may start before an approval.
func replaceExcessivePolicies(policies []*v1alpha2.ApprovalPolicy) []Policy {
	replacements := []Policy{{Name: ExcessName}}
	for _, p := range policies {
		replacements = append(replacements, FromSpec(p.Name, v1alpha2.ApprovalPolicySpec{
			Promotion:    v1alpha2.WithoutApproval,
			ChangeFreeze: p.Spec.ChangeFreeze,
			Requirements: p.Spec.Requirements,
		}))
	}
	return replacements
}

// ExcessName is the name of an unsatisfiable policy. It replaces the rules of the policies of a namespace that
// are together too large. Each decision reads all of them, and the owner of a policy must not be able to slow
// down the operator. It is not in lower case, so no ApprovalPolicy can have the same name.
const ExcessName = "ALL"

// maxNames and maxWindows are limits for all policies of a namespace together. There can be at most
// MaxVotes rules, because each one needs a vote.
const (
	maxNames   = 4096
	maxWindows = 128
)

// policySize counts the rules, names and windows of several policies.
type policySize struct{ rules, names, windows int }

func (s *policySize) add(spec *v1alpha2.ApprovalPolicySpec) {
	s.rules += len(spec.Rules)
	for i := range spec.Rules {
		s.names += len(spec.Rules[i].Users) + len(spec.Rules[i].Groups)
		if r := spec.Rules[i].CodeReviews; r != nil {
			s.names += len(r.Accounts) + len(r.Teams)
		}
	}
	for i := range spec.People {
		s.names += len(spec.People[i].Users)
	}
	if spec.BreakGlass != nil {
		s.names += len(spec.BreakGlass.Groups)
	}
	if spec.Windows != nil {
		s.windows += len(spec.Windows.Allow) + len(spec.Windows.Exclude)
	}
}

func (s *policySize) exceedsLimits() bool {
	return s.rules > MaxVotes || s.names > maxNames || s.windows > maxWindows
}

// matchesPattern reports whether the name of a namespace or an image matches a pattern. The wildcard *
// matches zero or more characters. There are no other wildcards.
func matchesPattern(pattern, name string) bool {
	prefix, rest, hasStar := strings.Cut(pattern, "*")
	if !hasStar {
		return name != "" && pattern == name
	}
	tail, ok := strings.CutPrefix(name, prefix)
	if !ok || name == "" {
		return false
	}
	parts := strings.Split(rest, "*")
	last := len(parts) - 1
	for _, part := range parts[:last] {
		_, tail, ok = strings.Cut(tail, part)
		if !ok {
			return false
		}
	}
	return strings.HasSuffix(tail, parts[last])
}

// GroupsNamed returns the groups that any policy names. A signature records only these groups of the user.
func GroupsNamed(policies []Policy) []string {
	var groups []string
	for i := range policies {
		for _, rule := range policies[i].Rules {
			groups = append(groups, rule.Groups...)
		}
		if breakGlass := policies[i].BreakGlass; breakGlass != nil {
			groups = append(groups, breakGlass.Groups...)
		}
	}
	return sortedSet(groups)
}

// RulesByRBAC returns the IDs of the rules that accept approvers by RBAC.
func RulesByRBAC(policies []Policy) []string {
	var ids []string
	for i := range policies {
		for _, rule := range policies[i].Rules {
			if rule.RBAC {
				ids = append(ids, RuleID(policies[i].Name, rule.Name))
			}
		}
	}
	return sortedSet(ids)
}

// RequiresImageDigests returns the first policy that requires image digests, or an empty string.
func RequiresImageDigests(policies []Policy) string {
	for i := range policies {
		if policies[i].RequireImageDigests {
			return policies[i].Name
		}
	}
	return ""
}

// These are the Pod Security levels that a policy can require.
const (
	baseline   = "baseline"
	restricted = "restricted"
)

func podSecurityOf(level string) string {
	if level == "" || level == baseline {
		return level
	}
	return restricted // an unknown level counts as the strictest one
}

// RequiresPodSecurity returns the strictest Pod Security level that a policy requires, and the name
// of that policy. Both are empty if no policy requires one.
func RequiresPodSecurity(policies []Policy) (level, policy string) {
	for i := range policies {
		if isStricterLevel(policies[i].PodSecurity, level) {
			level = policies[i].PodSecurity
			policy = policies[i].Name
		}
	}
	return level, policy
}

func isStricterLevel(a, b string) bool { return a != b && (a == restricted || b == "") }
