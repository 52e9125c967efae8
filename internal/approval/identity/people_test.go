// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"strings"
	"testing"
)

func rule(t *testing.T, people, programs string) Rule {
	t.Helper()
	r, err := ParseRule(people, programs)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestOwnRule(t *testing.T) {
	r := rule(t, `sso:.+|.+@acme\.com|system:.*`, `ci-.*|robot@acme\.com`)
	for user, want := range map[string]bool{
		"sso:7": true, "alice@acme.com": true, "marci-a@acme.com": true,
		"alice@acme.com.example.org": false, "no-sso:7": false, "ci-shop@acme.com": false, "robot@acme.com": false, "system:admin": false,
	} {
		if got := r.IsPerson(user); got != want {
			t.Errorf("%q is a person: %t, want %t", user, got, want)
		}
	}
	if again, err := FromVariables(r.Variables()); err != nil || again.People != r.People || again.Automation != r.Automation {
		t.Errorf("the variables of the policies give %+v, %v", again, err)
	}
}

func TestParseRule(t *testing.T) {
	for _, pattern := range []string{"a'+user+'", "a b", "$(HOME)", "a)|(.*", "[", strings.Repeat("a", 1001)} {
		if _, err := ParseRule(pattern, ""); err == nil || !strings.Contains(err.Error(), "--people") {
			t.Errorf("people %.20q: got %v", pattern, err)
		}
		if _, err := ParseRule(DefaultPeople, pattern); err == nil || !strings.Contains(err.Error(), "--automation") {
			t.Errorf("programs %.20q: got %v", pattern, err)
		}
	}
}
