// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/countersign/countersign/config/policy"
)

func rule(t *testing.T, people, programs string) Rule {
	t.Helper()
	r, err := ParseRule(people, programs)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestDefaultsOfPlatforms(t *testing.T) {
	for _, platform := range []string{"", "eks", "gke", "aks", "certificates"} {
		t.Run("sec/239 platform "+platform, func(t *testing.T) {
			r := rule(t, PlatformPeople(platform), "")
			for user, want := range map[string]bool{
				"alice@example.com":                           true,
				"oidc:alice@example.com":                      true,
				"alice_example.com#EXT#@acme.onmicrosoft.com": true,
				"kubernetes-admin":                            platform == "certificates",
				"8f0c3a52-6d1e-4b7a-9c55-2f4e7d1b0a63":        platform == "certificates",
				"arn:aws:sts::1:assumed-role/AWSReservedSSO_qa_0a1b/alice-example.com": platform == "eks",
				"arn:aws:sts::1:assumed-role/deploy/alice@example.com":                 false,
				"arn:aws:sts::1:assumed-role/deploy/AWSReservedSSO_qa":                 false,
				"arn:aws:iam::1:user/ci":                                               false,
				"github:repo:acme/shop:ref:refs/heads/main":                            false,
				"repo:acme/shop:environment:alice@example.com":                         false,
				"project_path:acme/shop:ref_type:branch:ref:main":                      false,
				"deploy@acme.iam.gserviceaccount.com":                                  false,
				"1-compute@developer.gserviceaccount.com":                              false,
				"system:serviceaccount:argocd:application-controller":                  false,
				"system:alice@example.com":                                             false,
				"":                                                                     false,
			} {
				if got := r.IsPerson(user); got != want {
					t.Errorf("%q is a person: %t, want %t", user, got, want)
				}
			}
		})
	}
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
	if again, err := FromVariables(r.Variables()); err != nil || again.People != r.People || again.Programs != r.Programs {
		t.Errorf("the variables of the policies give %+v, %v", again, err)
	}
}

func TestParseRule(t *testing.T) {
	for _, pattern := range []string{"a'+user+'", "a b", "$(HOME)", "a)|(.*", "[", strings.Repeat("a", 1001)} {
		if _, err := ParseRule(pattern, ""); err == nil || !strings.Contains(err.Error(), "--people") {
			t.Errorf("people %.20q: got %v", pattern, err)
		}
		if _, err := ParseRule(DefaultPeople, pattern); err == nil || !strings.Contains(err.Error(), "--programs") {
			t.Errorf("programs %.20q: got %v", pattern, err)
		}
	}
}

func TestChartAndPoliciesHaveTheDefaults(t *testing.T) {
	chart, err := os.ReadFile("../../../charts/countersign/templates/_logins.tpl")
	if err != nil {
		t.Fatal(err)
	}
	wanted := []string{"`" + DefaultPeople + "`"}
	for name, pattern := range peopleOfPlatforms {
		wanted = append(wanted, fmt.Sprintf("%q `%s`", name, strings.TrimPrefix(pattern, DefaultPeople)))
	}
	for _, want := range wanted {
		if !strings.Contains(string(chart), want) {
			t.Errorf("the chart lacks %s", want)
		}
	}
	for _, file := range []string{"votes-are-personal.yaml", "requests-name-their-sender.yaml"} {
		raw, err := policy.Files.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for name, expression := range rule(t, DefaultPeople, "").Variables() {
			if !strings.Contains(string(raw), "name: "+name+"\n    expression: "+expression+"\n") {
				t.Errorf("%s lacks the default of %s", file, name)
			}
		}
	}
}
