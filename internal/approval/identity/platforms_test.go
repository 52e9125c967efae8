// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
)

func TestThePlatformsAreThoseOfTheChart(t *testing.T) {
	content, err := os.ReadFile("../../../charts/countersign/templates/_logins.tpl")
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, platform := range platforms {
		if platform.Name == "" {
			continue
		}
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(platform.proofs)) {
			pairs = append(pairs, fmt.Sprintf("%q %q", key, platform.proofs[key]))
		}
		want = append(want, fmt.Sprintf("  %q (dict %s)", platform.Name, strings.Join(pairs, " ")))
		if platform.people != "" {
			want = append(want, fmt.Sprintf("  %q `%s`", platform.Name, platform.people))
		}
	}
	got := regexp.MustCompile(`(?m)^  ".*$`).FindAllString(string(content), -1)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the chart has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestThePlatformOfALoginAcceptsIt(t *testing.T) {
	type extra = map[string]authenticationv1.ExtraValue
	const role = "arn:aws:sts::1:assumed-role/AWSReservedSSO_dev/alice"
	for _, tc := range []struct {
		platform, user string
		extra          extra
	}{
		{"", "alice@example.com", extra{CredentialID: {"JTI=1"}}},
		{"certificates", "alice", extra{CredentialID: {"X509SHA256=1"}}},
		{"eks", role, extra{"arn": {role}}},
		{"gke", "alice@example.com", extra{"iam.gke.io/user-assertion": {"a"}}},
		{"aks", "alice@example.com", extra{"oid": {"1"}, CredentialID: {"JTI=1"}}},
		{"openshift", "alice", extra{"scopes.authorization.openshift.io": {"user:full"}}},
		{"rancher", "u-b4qkhsnliz", extra{"principalid": {"local://u-b4qkhsnliz"}}},
	} {
		platform, fits := PlatformOf(tc.extra)
		logins, people := platform.Voters()
		if !fits || platform.Name != tc.platform || !logins.ProvePersonalLogin(tc.extra) || !people.IsPerson(tc.user) {
			t.Errorf("%s with %v has the platform %+v (%t), want %q", tc.user, tc.extra, platform, fits, tc.platform)
		}
		if people.IsPerson("ci:main/alice@example.com") {
			t.Errorf("platform %q takes a pipeline for a person", tc.platform)
		}
	}
	if platform, fits := PlatformOf(nil); fits {
		t.Errorf("an impersonated user has the platform %q", platform.Name)
	}
}
