// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/test/framework"
)

// agent is an HTTP client with cookies. It can send requests that a browser would not.
type agent struct {
	testing.TB
	*http.Client
	site string
}

// response is what an agent receives after all redirects.
type response struct {
	testing.TB
	header http.Header
	url    *url.URL
	body   string
}

func newAgent(t testing.TB, site string) agent {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(webUI(t).certificate) // all servers of httptest have the same one
	roots.AppendCertsFromPEM(webUI(t).Plane.CA())
	jar, err := cookiejar.New(nil)
	framework.Must(t, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	t.Cleanup(transport.CloseIdleConnections)
	return agent{TB: t, Client: &http.Client{Transport: transport, Jar: jar}, site: site}
}

// send sends a URL-encoded form. headers are pairs of a name and a value.
func (a agent) send(method, path, form string, headers ...string) response {
	a.Helper()
	request, err := http.NewRequestWithContext(framework.Context(), method, a.site+path, strings.NewReader(form))
	framework.Must(a, err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	request.Host = request.Header.Get("Host")
	received, err := a.Do(request)
	framework.Must(a, err)
	defer received.Body.Close()
	body, err := io.ReadAll(received.Body)
	framework.Must(a, err)
	return response{TB: a.TB, header: received.Header, url: received.Request.URL, body: html.UnescapeString(string(body))}
}

func (a agent) get(path string, headers ...string) response {
	a.Helper()
	return a.send(http.MethodGet, path, "", headers...)
}

// callback begins a login, and returns the path to which the issuer redirects the user.
func (a agent) callback(user, next string) string {
	a.Helper()
	page := a.get("/login?next=" + url.QueryEscape(next)).body
	link := regexp.MustCompile(`id="` + user + `" href="` + a.site + `([^"]+)`).FindStringSubmatch(page)
	if link == nil {
		a.Fatalf("the issuer's page has no link for %s:\n%s", user, page)
	}
	return link[1]
}

func (a agent) signIn(user, next string) response {
	a.Helper()
	return a.get(a.callback(user, next))
}

func (r response) has(parts ...string) {
	r.Helper()
	expectText(r, r.body, parts...)
}

// expectText reports the error of contains.
func expectText(t testing.TB, text string, parts ...string) {
	t.Helper()
	if err := contains(text, parts...); err != nil {
		t.Error(err)
	}
}

// contains checks that a text has all parts. A part that begins with an exclamation mark must be absent instead.
func contains(text string, parts ...string) error {
	for _, part := range parts {
		word, unwanted := strings.CutPrefix(part, "!")
		if strings.Contains(text, word) == unwanted {
			return fmt.Errorf("want %q in:\n%s", part, text)
		}
	}
	return nil
}
