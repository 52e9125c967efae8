// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
)

// Logins says which entries in the extra information of a user prove a personal login. It maps the key of an entry
// to the prefix that its value has to begin with. One matching entry is enough. If Logins is empty, no user can
// vote.
type Logins map[string]string

// CredentialID is the key under which the API server identifies the credential of the user.
// Impersonated requests do not have it.
const CredentialID = "authentication.kubernetes.io/credential-id"

// Impersonation is an entry of Logins that is not a key of the extra information. It accepts each request
// without a CredentialID. An access proxy such as Teleport sends such requests, and so does kubectl --as:
// admission cannot tell them apart. Client certificates have a CredentialID, so this entry does not accept them.
const Impersonation = "impersonation"

// DefaultLogins accepts tokens with an ID (the claim jti), and logins to which the API server's own
// configuration adds the key countersign.dev/login. It is the text in the admission policies, where
// it is an expression in CEL.
const DefaultLogins = `{"` + CredentialID + `":"JTI=","countersign.dev/login":""}`

// safeLogin are the keys and prefixes that mean the same in JSON and in CEL.
var safeLogin = regexp.MustCompile(`^[A-Za-z0-9._/:=@-]{0,128}$`)

// ParseLogins reads the flag --logins.
func ParseLogins(text string) (Logins, error) {
	var logins Logins
	if err := json.Unmarshal([]byte(text), &logins); err != nil {
		return nil, fmt.Errorf("--logins is not a JSON object such as %s: %w", DefaultLogins, err)
	}
	if len(logins) == 0 {
		return nil, errors.New("--logins is empty, so no user could vote; leave it out, or see docs/security/authentication.md")
	}
	for key, prefix := range logins {
		if key == "" || !safeLogin.MatchString(key) || !safeLogin.MatchString(prefix) {
			return nil, fmt.Errorf("--logins has the entry %q: %q; use only letters, digits and ._/:=@-", key, prefix)
		}
	}
	return logins, nil
}

// String returns the text that the admission policies have.
func (l Logins) String() string {
	text, _ := json.Marshal(l) // it sorts the keys, and strings never fail
	return string(text)
}

// ProvePersonalLogin reports whether a user signed in personally.
func (l Logins) ProvePersonalLogin(extra map[string]authenticationv1.ExtraValue) bool {
	for key, prefix := range l {
		if slices.ContainsFunc(extra[key], func(value string) bool { return strings.HasPrefix(value, prefix) }) {
			return true
		}
	}
	return l.TrustImpersonation() && len(extra[CredentialID]) == 0
}

// TrustImpersonation reports whether anyone who may impersonate users can vote in their name.
func (l Logins) TrustImpersonation() bool {
	_, trusted := l[Impersonation]
	return trusted
}

// DescribeAccepted lists the accepted entries for a message.
func (l Logins) DescribeAccepted() string {
	var entries []string
	for key, prefix := range l {
		if prefix != "" {
			key += " (" + prefix + "…)"
		}
		if key != Impersonation {
			entries = append(entries, key)
		}
	}
	slices.Sort(entries)
	return strings.Join(entries, " or ")
}
