// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/config/policy"
	authenticationv1 "k8s.io/api/authentication/v1"
)

func TestProve(t *testing.T) {
	const eks = `{"arn":"arn:aws:","authentication.kubernetes.io/credential-id":"JTI="}`
	for name, tc := range map[string]struct {
		logins string
		extra  map[string]authenticationv1.ExtraValue
		proves bool
	}{
		"a token with an ID":                              {DefaultLogins, map[string]authenticationv1.ExtraValue{CredentialID: {"JTI=1"}}, true},
		"sec/42 a client certificate":                     {DefaultLogins, map[string]authenticationv1.ExtraValue{CredentialID: {"X509SHA256=1"}}, false},
		"sec/55 an impersonated user":                     {DefaultLogins, nil, false},
		"a token without an ID, marked by the API server": {DefaultLogins, map[string]authenticationv1.ExtraValue{"countersign.dev/login": {"alice"}}, true},
		"another entry":                                   {DefaultLogins, map[string]authenticationv1.ExtraValue{"arn": {"JTI=1"}}, false},
		"an entry without a value":                        {DefaultLogins, map[string]authenticationv1.ExtraValue{CredentialID: {}}, false},
		"the second value":                                {DefaultLogins, map[string]authenticationv1.ExtraValue{CredentialID: {"X509SHA256=1", "JTI=1"}}, true},
		"one of two entries":                              {eks, map[string]authenticationv1.ExtraValue{"arn": {"arn:aws:sts::1:assumed-role/a/b"}}, true},
		"the prefix of another entry":                     {eks, map[string]authenticationv1.ExtraValue{"arn": {"JTI=1"}}, false},
		"any value, where the prefix is empty":            {`{"oid":""}`, map[string]authenticationv1.ExtraValue{"oid": {"7"}}, true},
		"no entry, where the prefix is empty":             {`{"oid":""}`, map[string]authenticationv1.ExtraValue{}, false},
		"certificates where the platform does so":         {`{"` + CredentialID + `":"X509SHA256="}`, map[string]authenticationv1.ExtraValue{CredentialID: {"X509SHA256=1"}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			p, err := ParseLogins(tc.logins)
			if err != nil {
				t.Fatal(err)
			}
			if got := p.ProvePersonalLogin(tc.extra); got != tc.proves {
				t.Errorf("got %t", got)
			}
			if p.String() != tc.logins {
				t.Errorf("it reads %s as %s", tc.logins, p)
			}
		})
	}
	if Logins(nil).ProvePersonalLogin(map[string]authenticationv1.ExtraValue{"": {""}}) {
		t.Error("a missing list accepts somebody")
	}
}

func TestParseLogins(t *testing.T) {
	for text, says := range map[string]string{
		"": "is not a JSON object", "{}": "no user could vote", "null": "no user could vote",
		`{"":"x"}`: "has the entry", `{"a'b":""}`: "has the entry", `{"a":"\"+user"}`: "has the entry", "[]": "is not a JSON object",
	} {
		if p, err := ParseLogins(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %v, %v, want %q", text, p, err, says)
		}
	}
}

// The admission policies have the default, where the installation replaces it.
func TestDefaultLogins(t *testing.T) {
	for _, name := range []string{"votes-are-personal.yaml", "requests-name-their-sender.yaml"} {
		raw, err := policy.Files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if n := strings.Count(string(raw), "'"+DefaultLogins+"'"); n != 1 {
			t.Errorf("%s has the default %d times", name, n)
		}
	}
}
