// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"maps"

	authenticationv1 "k8s.io/api/authentication/v1"
)

// Platform is a preset of the Helm chart for one way to authenticate. charts/countersign/templates/_logins.tpl has the same table.
type Platform struct {
	// Name is the Helm value platform. It is empty for OIDC.
	Name string
	// proofs and people are what the preset adds to DefaultLogins and DefaultPeople.
	proofs Logins
	people string
}

// The last entry matches most logins, so the order matters.
var platforms = []Platform{
	{"eks", Logins{"arn": "arn:"}, `|arn:[a-z-]+:sts::[0-9]+:assumed-role/AWSReservedSSO_[^/]+/[^/]+`},
	{"gke", Logins{"iam.gke.io/user-assertion": "", "user-assertion.cloud.google.com": ""}, ""},
	{"aks", Logins{"oid": ""}, ""},
	{"openshift", Logins{"scopes.authorization.openshift.io": "user:full"}, `|[^:/]+`},
	{"rancher", Logins{"principalid": ""}, `|(u|user)-[a-z0-9]+`},
	{"", Logins{CredentialID: "JTI=", "countersign.dev/login": ""}, ""},
	{"certificates", Logins{CredentialID: ""}, `|[^:/]+`},
}

// PlatformOf returns the preset that accepts a login. If there is none, it returns the default preset and false.
func PlatformOf(extra map[string]authenticationv1.ExtraValue) (Platform, bool) {
	for _, platform := range platforms {
		if platform.proofs.ProvePersonalLogin(extra) {
			return platform, true
		}
	}
	return Platform{}, false
}

// Voters returns whose votes an installation with this preset accepts.
func (p Platform) Voters() (Logins, Rule) {
	logins, _ := ParseLogins(DefaultLogins) // The patterns are constants, and the tests parse each of them.
	maps.Copy(logins, p.proofs)
	people, _ := ParseRule(DefaultPeople+p.people, "")
	return logins, people
}
