// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// bodyLimit and headLimit are the maximum sizes of an answer's body and headers in bytes.
// Headers can use 20 times their size in memory.
const (
	bodyLimit = 64 << 10
	headLimit = 16 << 10
)

// userAgent is the User-Agent header of all checks.
const userAgent = "countersign-check"

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// newClient returns a client that opens a new connection for each request, as the kubelet does.
// An old connection can still reach a Pod that is no longer a target. The client does not
// follow redirects, use a proxy or decompress answers.
//
//guard:i8
func newClient(config *tls.Config, dial dialer) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			DialContext: dial, DisableKeepAlives: true, DisableCompression: true, Proxy: nil,
			TLSClientConfig: config, MaxResponseHeaderBytes: headLimit,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// send sends a request. If it fails, send also closes the connection. Otherwise, Go would
// continue the TLS handshake in the background.
//
//guard:i18
func send(client *http.Client, req *http.Request) (*http.Response, error) {
	resp, err := client.Do(req)
	if err != nil {
		client.CloseIdleConnections()
	}
	return resp, err
}

// exchange sends the requests of an HTTPCheck.
type exchange struct {
	v1alpha1.HTTPCheck
	client *http.Client
	scheme string
}

func httpQuestion(c v1alpha1.HTTPCheck, config *tls.Config) question {
	x := exchange{HTTPCheck: c, client: newClient(config, connect), scheme: "http"}
	if config != nil {
		x.scheme = "https"
	}
	return x.ask
}

//guard:i8
func (x exchange) ask(ctx context.Context, t Target) error {
	req, err := http.NewRequestWithContext(ctx, cmp.Or(x.Method, http.MethodGet), x.scheme+"://"+address(t)+x.Path, strings.NewReader(x.Body))
	if err != nil {
		return unclearf("the HTTP request is invalid; check method, path and httpHeaders")
	}
	setHeaders(req, x.HTTPHeaders)
	resp, err := send(x.client, req)
	if err != nil {
		return podError(t, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, bodyLimit))
	if err != nil {
		return fmt.Errorf("Pod %s closed the connection before the end of its answer to %s", t.Pod, x.Path)
	}
	return x.judge(t, resp.StatusCode, body)
}

func setHeaders(req *http.Request, headers []v1alpha1.HTTPHeader) {
	req.Header.Set("User-Agent", userAgent)
	given := http.Header{}
	for _, h := range headers {
		if strings.EqualFold(h.Name, "Host") {
			req.Host = h.Value
			continue
		}
		given.Add(h.Name, h.Value)
	}
	maps.Copy(req.Header, given)
}

// judge compares an answer with the check. Its error does not repeat the body.
func (x exchange) judge(t Target, status int, body []byte) error {
	answered := fmt.Sprintf("Pod %s answered %s to %s", t.Pod, strings.TrimSpace(strconv.Itoa(status)+" "+http.StatusText(status)), x.Path)
	switch {
	case !x.expected(status):
		return fmt.Errorf("%s", answered)
	case x.BodyContains != "" && !strings.Contains(string(body), x.BodyContains):
		return fmt.Errorf("%s, but its first %d KiB do not contain the text of bodyContains", answered, bodyLimit>>10)
	case x.BodyMatches == "":
		return nil
	}
	// The expression is compiled for each answer, so that idle checks use no memory for it.
	matches, err := speccheck.Expression(x.BodyMatches)
	if err != nil {
		return unclearf("bodyMatches is not a valid regular expression; use RE2 syntax")
	}
	if !matches.Match(body) {
		return fmt.Errorf("%s, but its first %d KiB do not match bodyMatches", answered, bodyLimit>>10)
	}
	return nil
}

// expected reports whether the check accepts a status code. All codes have three digits, so they
// can be compared as text.
func (x exchange) expected(status int) bool {
	if len(x.Statuses) == 0 {
		return status >= 200 && status < 400
	}
	s := strconv.Itoa(status)
	for _, r := range x.Statuses {
		first, last, is := strings.Cut(string(r), "-")
		if !is {
			last = first
		}
		if len(s) == len(first) && len(s) == len(last) && first <= s && s <= last {
			return true
		}
	}
	return false
}
