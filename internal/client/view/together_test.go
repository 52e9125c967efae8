// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/text/jsondiff"
)

func TestTogether(t *testing.T) {
	member := func(label string, changes ...Change) Member {
		f := strings.Split(label, "/")
		return Member{Context: f[0], Namespace: f[1], Name: f[2], Digest: "digest of " + label, Diff: &Diff{Parts: []Part{{Name: "Deployment " + f[2], Changes: changes}}}}
	}
	value := jsondiff.ValueOf
	image, debug := Change{Path: "image", Before: value("v1"), After: value("v2")}, Change{Path: "DEBUG", After: value("on")}
	for _, row := range []struct {
		name    string
		members []Member
		// inOrder are texts that appear once, in this order.
		inOrder []string
		never   string
	}{
		{"equal clusters", []Member{member("prod/a/shop", image), member("dr/b/shop", image)},
			[]string{"Changes of prod/a/shop, dr/b/shop", "image: v1 -> v2", "digest of prod/a/shop", "digest of dr/b/shop"}, "Differences"},
		{"a difference comes first", []Member{member("prod/a/shop", image), member("dr/a/shop", image, debug)},
			[]string{"Differences between clusters", "Only in dr/a/shop", "+ DEBUG: on", "Changes of", "image: v1 -> v2"}, "counterpart"},
		{"two Releases differ in each cluster", []Member{member("prod/a/shop", image), member("prod/a/mail", debug), member("dr/a/shop", image), member("dr/a/mail", debug)},
			[]string{"image: v1 -> v2", "Changes of prod/a/mail, dr/a/mail", "+ DEBUG: on"}, "Differences"},
		{"Releases with different names share a change", []Member{member("/a/shop", image), member("/a/mail", image, debug)},
			[]string{"Changes of a/shop, a/mail", "Deployment with the Release's name", "image: v1 -> v2", "Deployment mail", "+ DEBUG: on"},
			"Deployment shop"},
		{"one cluster has no candidate", []Member{member("prod/a/shop", image), {Context: "dr", Namespace: "a", Name: "shop"}},
			[]string{"Only in prod/a/shop", "image: v1 -> v2"}, "Changes of"},
		{"one cluster lacks a Release", []Member{member("prod/a/shop", image), member("prod/b/shop", image), member("dr/a/shop", image)},
			[]string{"prod/b/shop has no counterpart in dr", "image: v1 -> v2"}, "Only in"},
		{"an empty value is not a missing one", []Member{member("/a/shop", Change{Path: "A", Before: value("1"), After: value("")}), member("/a/mail", Change{Path: "A", Before: value("1")})},
			[]string{`~ A: "1" -> ""`, `- A: "1"`}, "Differences"},
		{"hidden characters", []Member{member("/a/shop", Change{Path: "A", After: value("\x1b[2J\n== Candidates")})}, []string{`1 + |\u001b[2J`, "2 + |== Candidates"}, "\x1b"},
	} {
		t.Run(row.name, func(t *testing.T) {
			got := TogetherOf(row.members).Text(Style{})
			rest := got
			for _, want := range row.inOrder {
				var found bool
				if _, rest, found = strings.Cut(rest, want); !found || strings.Count(got, want) != 1 {
					t.Fatalf("want %q once, and in its order:\n%s", want, got)
				}
			}
			if strings.Contains(got, row.never) {
				t.Errorf("want no %q:\n%s", row.never, got)
			}
		})
	}
}
