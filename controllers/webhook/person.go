// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	authenticationv1 "k8s.io/api/authentication/v1"
)

// usernameAdvice explains which usernames a receipt can contain.
const usernameAdvice = "You are signed in as %.64q. Ask for an account whose name has only letters, digits and @._:/#+=-"

// checkPerson denies all but human users with their own credentials. verb completes the sentence "You cannot ...".
func (r *request) checkPerson(verb string) error {
	switch {
	case identity.OfKubernetes(r.user):
		return deny("Bot", "Only people can %s.\n"+
			"%s is not a person. Ask a person whom the policy names. Details: %s", verb, r.user, r.kubectlDescribe())
	case !receipt.IsSafeUser(r.user):
		return deny("Username", "You cannot %s, because your username has unsupported characters.\n"+usernameAdvice, verb, r.user)
	case !r.people.IsPerson(r.user):
		return deny("Bot", "Only people can %s.\n"+
			"%s is not a person in this cluster. If you are one, ask the platform team to set the chart value people "+
			"(docs/security/authentication.md).",
			verb, r.user)
	case !r.logins.ProvePersonalLogin(r.req.UserInfo.Extra):
		return deny("Credential", "You cannot %s: the request does not prove that %s signed in personally.\n"+
			"Do not use --as. If you do not use it, your credentials lack %s. "+
			"Ask the platform team for personal credentials (docs/security/authentication.md).",
			verb, r.user, r.logins.DescribeAccepted())
	}
	return nil
}

// provesSender reports whether the request proves who sent it. Impersonated requests do not. Client
// certificates do, but people who can approve certificates can have one in another person's name.
func provesSender(user authenticationv1.UserInfo, logins identity.Logins) bool {
	return identity.OfKubernetes(user.Username) || len(user.Extra[identity.CredentialID]) > 0 || logins.ProvePersonalLogin(user.Extra)
}

func (r *request) provesSender() bool { return provesSender(r.req.UserInfo, r.logins) }
