// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package people decides whether a username belongs to a person. Every other user is a program: it
// cannot vote, and its changes have an unknown author. By default:
//
//	alice@example.com                             a person
//	github:repo:acme/shop:ref:refs/heads/main     a program
//	deploy@acme.iam.gserviceaccount.com           a program
//
// Kubernetes cannot distinguish the two, so the platform team says which names people have
// (docs/identity.md). The variable person of the admission policies repeats the rule.
package people

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// Default matches email addresses, also after a prefix such as oidc:. It allows no slash and no second
// colon, because the name of a pipeline can end with a branch that looks like an address.
const Default = `([^:/@]+:)?[^:/@]+@[^:/@]+`

// platforms replace Default for the chart value platform. Templates cannot import them, so
// charts/countersign/templates/_logins.tpl has them, too.
var platforms = map[string]string{
	// Only IAM Identity Center can create roles with this name. Pipelines use other roles, or IAM users.
	"eks":          Default + `|arn:[a-z-]+:sts::[0-9]+:assumed-role/AWSReservedSSO_[^/]+/[^/]+`,
	"certificates": Default + `|[^:/]+`,
}

// Platform returns the default of --people for a value of platform.
func Platform(name string) string { return cmp.Or(platforms[name], Default) }

// Rule says which users are people. The zero value is for readers who cannot know the rule of the
// cluster: it excludes only the users who are programs everywhere.
type Rule struct {
	People, Programs string
	people, programs *regexp.Regexp
}

// safe are the patterns that mean the same in YAML, in CEL and in the arguments of a container.
var safe = regexp.MustCompile(`^[!-#%&(-~]{0,1000}$`)

// Parse reads the flags --people and --programs. Each is a regular expression for the whole username.
func Parse(people, programs string) (r Rule, err error) {
	r.People, r.Programs = people, programs
	if r.people, err = compile("people", people); err != nil {
		return Rule{}, err
	}
	if r.programs, err = compile("programs", programs); err != nil {
		return Rule{}, err
	}
	return r, nil
}

func compile(flag, pattern string) (*regexp.Regexp, error) {
	if !safe.MatchString(pattern) {
		return nil, fmt.Errorf("--%s can have 1000 ASCII characters, without spaces, $ and single quotes", flag)
	}
	if _, err := regexp.Compile(pattern); err != nil {
		return nil, fmt.Errorf("--%s is not a regular expression: %w", flag, err)
	}
	return regexp.Compile("^(" + pattern + ")$")
}

// IsPerson reports whether a user is a person.
//
//guard:i6
func (r Rule) IsPerson(user string) bool {
	if OfKubernetes(user) || strings.HasSuffix(user, ".gserviceaccount.com") {
		return false
	}
	return r.people == nil || r.people.MatchString(user) && !r.programs.MatchString(user)
}

// OfKubernetes reports whether a user is a ServiceAccount, a node or a component of Kubernetes.
//
//guard:i6
func OfKubernetes(user string) bool { return strings.HasPrefix(user, "system:") }

// Variables returns the expressions of the admission policies' variables, by name.
func (r Rule) Variables() map[string]string {
	return map[string]string{"people": "r'" + r.People + "'", "programs": "r'" + r.Programs + "'"}
}

// FromVariables is the reverse of Variables.
func FromVariables(expressions map[string]string) (Rule, error) {
	pattern := func(name string) string { return strings.TrimSuffix(strings.TrimPrefix(expressions[name], "r'"), "'") }
	return Parse(pattern("people"), pattern("programs"))
}
