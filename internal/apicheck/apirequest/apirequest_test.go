// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apirequest_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/apicheck/apirequest"
)

var (
	noon   = time.Unix(1767268800, 0)
	digest = "sha256:" + strings.Repeat("a", 64)
)

func listOf(values ...string) apirequest.Values { return apirequest.Values{List: values} }

func TestBuild(t *testing.T) {
	subject := apirequest.AskedRevision{
		Namespace: "prod", Release: "shop", Deployment: "shop-blue", Digest: digest, Start: noon.Add(-time.Minute),
		Images: listOf("registry.example.com:5000/team/shop@" + digest), Tickets: listOf("SHOP-1", "SHOP-2"),
	}
	for name, tc := range map[string]struct {
		path   string
		change func(*apirequest.AskedRevision)
		want   string
	}{
		"one request":        {"${namespace}/${release}/${deployment}/${start}/${now}", nil, "prod/shop/shop-blue/1767268740/1767268800"},
		"one for each":       {"${ticket}", nil, "SHOP-1 SHOP-2"},
		"an image in a path": {"${image}", nil, "registry.example.com:5000%2Fteam%2Fshop@" + digest},
		"no ticket":          {"${ticket}", func(s *apirequest.AskedRevision) { s.Tickets = listOf() }, "the revision has no ticket or image to query"},
		"an incomplete list": {"${image}", func(s *apirequest.AskedRevision) { s.Images.Problem = "a tag" }, "a tag"},
		"no Pods":            {"${pods}", nil, "the CheckTemplate uses ${pods}, which has no value here"},
		"an unknown name":    {"${tikket}", nil, "the CheckTemplate uses ${tikket}, which has no value here"},
		"one bad ticket": {"${ticket}", func(s *apirequest.AskedRevision) { s.Tickets = listOf("SHOP-1", "1' OR '1") },
			`the operator does not send "1' OR '1" as ${ticket}, because its characters could alter the query`},
	} {
		changed := subject
		if tc.change != nil {
			tc.change(&changed)
		}
		requests, err := apirequest.Build(&v1alpha2.APICheck{URL: "https://api.example.com/" + tc.path}, changed, noon)
		var got []string
		if err != nil {
			got = []string{err.Error()}
		} else {
			for _, request := range requests {
				got = append(got, strings.TrimPrefix(request.URL.String(), "https://api.example.com/"))
			}
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestProblems(t *testing.T) {
	for want, api := range map[string]v1alpha2.APICheck{
		`unknown placeholder "${service}"`: {Body: "${service}"},
		`unknown placeholder "${digest"`:   {Query: map[string]v1alpha2.QueryValue{"q": "${digest"}},
		"one CheckTemplate for each":       {URL: "/${image}/${ticket}"},
		"use it only in a value":           {Query: map[string]v1alpha2.QueryValue{"${ticket}": "1"}},
		"write a fixed host":               {HTTPHeaders: []v1alpha2.HTTPHeader{{Name: "host", Value: "${namespace}.example.com"}}},
	} {
		if got := apirequest.Problems(&api); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// FuzzNoValueChangesTheStructure reads each part of a request as a server would, and expects the value exactly where its placeholder was.
func FuzzNoValueChangesTheStructure(f *testing.F) {
	placeholders := []string{"${namespace}", "${release}", "${deployment}", "${pods}", "${digest}", "${image}", "${ticket}"}
	for which := range placeholders {
		for _, value := range []string{
			"shop", "SHOP-42", digest, "example.com/shop@" + digest, "shop-[a-z0-9]{5}|b", "..", "a/../b", "a' OR '1'='1", `a","b":"c`,
			"a&b=c", "a#b", "a?b", "a\r\nHost: evil", "a\n", "a b", "a%27", "a^ORb", `a\`, "${release}", "a;b", "a*", "ａ", "a/../b@" + digest,
		} {
			f.Add(uint8(which), value)
		}
	}
	endsAToken := regexp.MustCompile("[^!-~]|['\"`\\\\;,()=<>^&*$%#?]")

	f.Fuzz(func(t *testing.T, which uint8, value string) {
		placeholder := placeholders[int(which)%len(placeholders)]
		api := &v1alpha2.APICheck{
			URL:         "https://api.example.com/a/" + placeholder + "/b",
			Query:       map[string]v1alpha2.QueryValue{"q": v1alpha2.QueryValue("id = '" + placeholder + "'")},
			HTTPHeaders: []v1alpha2.HTTPHeader{{Name: "X-Tenant", Value: placeholder}},
			Body:        `{"id": "` + placeholder + `"}`,
		}
		subject := apirequest.AskedRevision{
			Namespace: value, Release: value, Deployment: value, Pods: value, Digest: value, Images: listOf(value), Tickets: listOf(value),
		}
		requests, err := apirequest.Build(api, subject, noon)
		if err != nil {
			return
		}

		request := requests[0]
		address, err := request.URL.Parse(request.URL.String()) // it also resolves the segment ".."
		if err != nil || address.Host != "api.example.com" || address.Fragment != "" {
			t.Fatalf("%q gives the URL %s: %v", value, request.URL, err)
		}
		if strings.Count(address.EscapedPath(), "/") != 3 || address.Path != "/a/"+value+"/b" || strings.Contains(address.Path, "/../") {
			t.Errorf("%q gives the path %s", value, address.EscapedPath())
		}
		if query := address.Query(); len(query) != 1 || len(query["q"]) != 1 || query.Get("q") != "id = '"+value+"'" {
			t.Errorf("%q gives the parameters %v", value, query)
		}
		var body map[string]string
		if err := json.Unmarshal([]byte(request.Body), &body); err != nil || len(body) != 1 || body["id"] != value {
			t.Errorf("%q gives the body %s", value, request.Body)
		}
		if request.Headers[0].Value != value || endsAToken.MatchString(value) {
			t.Errorf("%q can end a header, or a token of a query language", value)
		}
	})
}
