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

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/speccheck"
)

// bodyLimit and headerLimit are the maximum sizes of an answer's body and headers in bytes.
// Headers can use 20 times their size in memory.
const (
	bodyLimit   = 64 << 10
	headerLimit = 16 << 10
)

// userAgent is the User-Agent header of all checks.
const userAgent = "countersign-check"

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// newClient returns a client that opens a new connection for each request, as the kubelet does.
// An old connection can still reach a Pod that is no longer a target. The client does not
// follow redirects, use a proxy or decompress answers.
func newClient(config *tls.Config, dial dialer) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			DialContext:            dial,
			DisableKeepAlives:      true,
			DisableCompression:     true,
			Proxy:                  nil,
			TLSClientConfig:        config,
			MaxResponseHeaderBytes: headerLimit,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// sendRequest sends a request. If the request fails, it also closes the connection. Otherwise, Go would
// continue the TLS handshake in the background.
func sendRequest(client *http.Client, req *http.Request) (*http.Response, error) {
	resp, err := client.Do(req)
	if err != nil {
		client.CloseIdleConnections()
	}
	return resp, err
}

// httpRequester sends the requests of an HTTPCheck.
type httpRequester struct {
	v1alpha2.HTTPCheck
	client *http.Client
	scheme string
}

func httpQuestion(c v1alpha2.HTTPCheck, config *tls.Config) question {
	x := httpRequester{HTTPCheck: c, client: newClient(config, dialWithReadLimit), scheme: "http"}
	if config != nil {
		x.scheme = "https"
	}
	return x.ask
}

func (x httpRequester) ask(ctx context.Context, t Target) error {
	method := cmp.Or(x.Method, http.MethodGet)
	url := x.scheme + "://" + targetAddress(t) + x.Path
	req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(x.Body))
	if err != nil {
		return unclearErrorf("the HTTP request is invalid; check method, path and httpHeaders")
	}
	setHeaders(req, x.HTTPHeaders)
	resp, err := sendRequest(x.client, req)
	if err != nil {
		return podError(t, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, bodyLimit))
	if err != nil {
		return fmt.Errorf("Pod %s closed the connection before the end of its response to %s", t.Pod, x.Path)
	}
	return x.verifyAnswer(t, resp.StatusCode, body)
}

func setHeaders(req *http.Request, headers []v1alpha2.HTTPHeader) {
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

// verifyAnswer compares an answer with the check. Its error does not repeat the body.
func (x httpRequester) verifyAnswer(t Target, status int, body []byte) error {
	answered := fmt.Sprintf("Pod %s returned %s to %s", t.Pod, describeStatus(status), x.Path)
	switch {
	case !x.acceptsStatus(status):
		return fmt.Errorf("%s", answered)
	case x.BodyContains != "" && !strings.Contains(string(body), x.BodyContains):
		return fmt.Errorf("%s, but its first %d KiB do not contain the text of bodyContains", answered, bodyLimit>>10)
	case x.BodyMatches == "":
		return nil
	}
	// The expression is compiled for each answer, so that idle checks use no memory for it.
	matches, err := speccheck.CompileExpression(x.BodyMatches)
	if err != nil {
		return unclearErrorf("bodyMatches is not a valid regular expression; use RE2 syntax")
	}
	if !matches.Match(body) {
		return fmt.Errorf("%s, but its first %d KiB do not match bodyMatches", answered, bodyLimit>>10)
	}
	return nil
}

// describeStatus returns an HTTP status code with its name, such as "404 Not Found".
func describeStatus(status int) string {
	return strings.TrimSpace(strconv.Itoa(status) + " " + http.StatusText(status))
}

// acceptsStatus reports whether the check accepts a status code. All codes have three digits, so they
// can be compared as text.
func (x httpRequester) acceptsStatus(status int) bool {
	if len(x.Statuses) == 0 {
		return status >= 200 && status < 400
	}
	code := strconv.Itoa(status)
	for _, accepted := range x.Statuses {
		first, last, isRange := strings.Cut(string(accepted), "-")
		if !isRange {
			last = first
		}
		sameLength := len(code) == len(first) && len(code) == len(last)
		if sameLength && first <= code && code <= last {
			return true
		}
	}
	return false
}
