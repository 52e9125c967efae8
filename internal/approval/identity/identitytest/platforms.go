// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package identitytest has the values of logins and people that the chart sets for each value of platform. The operator
// gets them as flags, so only tests need them in Go.
package identitytest

import (
	"cmp"
	"maps"

	"github.com/countersign/countersign/internal/approval/identity"
)

// loginsOfPlatforms are the additional proofs of the chart value platform. Templates cannot import them, so
// charts/countersign/templates/_logins.tpl has them, too.
var loginsOfPlatforms = map[string]identity.Logins{
	"eks":          {"arn": "arn:"},
	"gke":          {"iam.gke.io/user-assertion": "", "user-assertion.cloud.google.com": ""},
	"aks":          {"oid": ""},
	"openshift":    {"scopes.authorization.openshift.io": "user:full"},
	"rancher":      {"principalid": ""},
	"certificates": {identity.CredentialID: ""},
}

// PlatformLogins returns the proofs for a value of platform. An unknown one adds nothing to the default.
func PlatformLogins(name string) identity.Logins {
	p := identity.Logins{identity.CredentialID: "JTI=", "countersign.dev/login": ""}
	maps.Copy(p, loginsOfPlatforms[name])
	return p
}

// peopleOfPlatforms replace identity.DefaultPeople for the chart value platform. Templates cannot import them, so
// charts/countersign/templates/_logins.tpl has them, too.
var peopleOfPlatforms = map[string]string{
	// Only IAM Identity Center can create roles with this name. Pipelines use other roles, or IAM users.
	"eks":          identity.DefaultPeople + `|arn:[a-z-]+:sts::[0-9]+:assumed-role/AWSReservedSSO_[^/]+/[^/]+`,
	"openshift":    identity.DefaultPeople + `|[^:/]+`,
	"rancher":      identity.DefaultPeople + `|(u|user)-[a-z0-9]+`,
	"certificates": identity.DefaultPeople + `|[^:/]+`,
}

// PlatformPeople returns the default of --people for a value of platform.
func PlatformPeople(name string) string {
	return cmp.Or(peopleOfPlatforms[name], identity.DefaultPeople)
}
