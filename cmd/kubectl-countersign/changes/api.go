// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package changes

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v7"

	"github.com/countersign/countersign/internal/client/progress"
)

// api sends requests until the first one fails for good.
type api struct {
	token string
	// advice says which permissions the token needs.
	advice string
	// err is the error of the first request that failed.
	err error
	// accountsByEmail has the accounts behind email addresses.
	accountsByEmail map[string]string
	// fetched is true once fetchHeads has run.
	fetched bool
}

func newAPI(token, advice string) api {
	return api{token: token, advice: advice, accountsByEmail: map[string]string{}}
}

func (a *api) accountOfEmail(address string) string { return a.accountsByEmail[address] }

// rememberEmail stores the account that an email address belongs to.
func (a *api) rememberEmail(email, account string) {
	if address := nameOfEmail(email); address != "" && account != "" {
		a.accountsByEmail[address] = account
	}
}

// accessError means that the resource is missing, or that the token lacks a permission. Hosts answer 404 for both.
type accessError struct {
	error
	// isBadToken is true if the host does not accept the token at all.
	isBadToken bool
}

func isAccessError(err error) bool { return errors.As(err, &accessError{}) }

func (a *api) requestError() error {
	if isAccessError(a.err) {
		return fmt.Errorf("%w\n%s", a.err, a.advice)
	}
	return a.err
}

// retryInterval is the first delay of retry. Tests shorten it.
var retryInterval = time.Second

// retry makes up to six attempts in about 30 seconds. If the host asks for longer delays, it waits for up to five minutes.
func retry(ctx context.Context, attempt func() error) error {
	delays := backoff.NewExponentialBackOff()
	delays.InitialInterval = retryInterval
	delays.Multiplier = 2
	delays.RandomizationFactor = 0.1
	_, err := backoff.Retry(ctx, func() (struct{}, error) { return struct{}{}, attempt() },
		backoff.WithBackOff(delays), backoff.WithMaxTries(6), backoff.WithMaxElapsedTime(5*time.Minute))
	return backoff.LastError(err)
}

const tryLater = "The Git host is unavailable, or limits the rate of requests. Run attest again later"

// sendRequest decodes the response, and returns its header. If the resource is optional, it can be missing or forbidden.
func (a *api) sendRequest(ctx context.Context, address string, body []byte, optional bool, into any) (header http.Header) {
	if a.err != nil {
		return nil
	}
	var content []byte
	err := retry(ctx, func() (err error) {
		header, content, err = a.sendOnce(ctx, address, body)
		return err
	})
	var denial accessError
	if optional && errors.As(err, &denial) && !denial.isBadToken {
		return nil
	}
	if err != nil {
		a.err = err
		return nil
	}
	if err := json.Unmarshal(content, into); err != nil {
		a.err = fmt.Errorf("read the response of %s: %w", address, err)
		return nil
	}
	return header
}

func (a *api) graphQL(ctx context.Context, address, query string, variables map[string]any, into any) {
	body, _ := json.Marshal(map[string]any{"query": query, "variables": variables}) // it has only strings
	a.sendRequest(ctx, address, body, false, &struct{ Data any }{into})
}

// sendOnce sends a GraphQL query if there is a body, and otherwise a GET request. Both only read, so they are idempotent.
// An error is permanent if another attempt cannot help.
func (a *api) sendOnce(ctx context.Context, address string, body []byte) (http.Header, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		return nil, nil, backoff.Permanent(err)
	}
	req.Header.Set("Authorization", "Bearer "+a.token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	progress.Count(ctx, "request", 1)
	if err != nil {
		if isConnectionFault(err) {
			return nil, nil, err
		}
		return nil, nil, backoff.Permanent(err)
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, nil, fmt.Errorf("read the response of %s: %w", address, err)
	}

	if resp.StatusCode != http.StatusOK {
		err := fmt.Errorf("%s returned %s: %q", address, resp.Status, content[:min(len(content), maxText)])
		return nil, nil, classifyFailure(err, resp.StatusCode, resp.Header)
	}
	if body != nil {
		err = findGraphQLError(address, resp.Header, content)
	}
	return resp.Header, content, err
}

// isConnectionFault is false for a mistake in the configuration, such as an unknown hostname or an untrusted certificate.
func isConnectionFault(err error) bool {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return !lookup.IsNotFound
	}
	var operation *net.OpError
	return errors.As(err, &operation) || errors.Is(err, io.EOF) || errors.Is(err, context.DeadlineExceeded)
}

// findGraphQLError treats an error like the corresponding HTTP status, because GraphQL itself responds with 200.
func findGraphQLError(address string, header http.Header, content []byte) error {
	var response struct {
		Errors []struct{ Type, Message string }
	}
	_ = json.Unmarshal(content, &response) // sendRequest reports invalid JSON
	if len(response.Errors) == 0 {
		return nil
	}
	first := response.Errors[0]
	status := http.StatusBadRequest
	switch {
	case first.Type == "FORBIDDEN" || first.Type == "INSUFFICIENT_SCOPES" || first.Type == "NOT_FOUND":
		status = http.StatusForbidden
	case rateLimitMessage.MatchString(first.Message):
		status = http.StatusTooManyRequests
	case timeoutMessage.MatchString(first.Message):
		status = http.StatusGatewayTimeout
	}
	return classifyFailure(fmt.Errorf("%s returned an error: %s", address, first.Message), status, header)
}

var (
	rateLimitMessage = regexp.MustCompile(`(?i)rate limit`)
	timeoutMessage   = regexp.MustCompile(`(?i)timeout|timed out`)
)

// classifyFailure says whether and when to repeat a request. GitHub reports a rate limit with 403 or 429, and not always with
// a header: https://docs.github.com/rest/using-the-rest-api/rate-limits-for-the-rest-api#exceeding-the-rate-limit.
func classifyFailure(err error, status int, header http.Header) error {
	delay, hasDelay := requestedDelay(header)
	looksRateLimited := hasDelay || header.Get("X-RateLimit-Remaining") == "0" || rateLimitMessage.MatchString(err.Error())
	isRateLimited := status == http.StatusTooManyRequests || (status == http.StatusForbidden && looksRateLimited)
	if isRateLimited && !hasDelay {
		delay = 60 * retryInterval
	}
	isTemporary := isRateLimited || status >= http.StatusInternalServerError
	switch {
	case isTemporary && delay > 0:
		return backoff.RetryAfter(delay, fmt.Errorf("%w (retry after %s)\n%s", err, delay, tryLater))
	case isTemporary:
		return fmt.Errorf("%w\n%s", err, tryLater)
	case status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusNotFound:
		return backoff.Permanent(accessError{error: err, isBadToken: status == http.StatusUnauthorized})
	}
	return backoff.Permanent(err)
}

// requestedDelay returns how long the host wants its client to wait.
func requestedDelay(header http.Header) (delay time.Duration, isSet bool) {
	if seconds, err := strconv.ParseInt(header.Get("Retry-After"), 10, 32); err == nil {
		return time.Duration(seconds) * time.Second, true
	}
	end, err := http.ParseTime(header.Get("Retry-After"))
	if err != nil {
		reset, err := strconv.ParseInt(header.Get("X-RateLimit-Reset"), 10, 64)
		if err != nil || header.Get("X-RateLimit-Remaining") != "0" {
			return 0, false
		}
		end = time.Unix(reset, 0)
	}
	return time.Until(end).Truncate(time.Second) + time.Second, true
}

const pullRefs = "refs/countersign/pull/"

// fetchHeads fetches the references refs/KIND/*/head once.
func (a *api) fetchHeads(ctx context.Context, h *history, kind string) error {
	if a.fetched {
		return nil
	}
	a.fetched = true
	return a.fetchCommits(ctx, h, "+refs/"+kind+"/*/head:"+pullRefs+"*")
}

// Git has only one exit code for all failures of a fetch.
var (
	temporaryFetchFailure = regexp.MustCompile(
		`(returned error:|HTTP) (429|5[0-9][0-9])|Could not resolve|Failed to connect|Connection reset|Empty reply|timed out|early EOF`)
	deniedFetch = regexp.MustCompile(`(returned error:|HTTP) 40[134]|Authentication failed|could not read Username|' not found`)
)

// fetchCommits keeps the token out of the arguments and out of the checkout. An outage of the host counts as a failed
// request, because the attestation would otherwise lack valid reviews.
func (a *api) fetchCommits(ctx context.Context, h *history, refspecs ...string) error {
	if a.err != nil {
		return a.err
	}
	remote := h.repository + ".git"
	key := "http." + remote + ".extraHeader"
	header := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("x-access-token:"+a.token))
	env := []string{
		"LC_ALL=C",
		"GIT_TERMINAL_PROMPT=0",
		"GIT_CONFIG_COUNT=2",
		"GIT_CONFIG_KEY_0=" + key, "GIT_CONFIG_VALUE_0=", // an empty value removes the headers that the checkout has configured
		"GIT_CONFIG_KEY_1=" + key, "GIT_CONFIG_VALUE_1=" + header,
	}
	args := []string{"fetch", "--quiet", "--no-tags", "--no-recurse-submodules", "--prune", "--end-of-options", remote}
	err := retry(ctx, func() error {
		_, err := h.dir.gitWithEnv(ctx, env, append(args, refspecs...)...)
		if err != nil && !temporaryFetchFailure.MatchString(err.Error()) {
			return backoff.Permanent(err)
		}
		return err
	})
	switch {
	case err == nil:
		return nil
	case temporaryFetchFailure.MatchString(err.Error()):
		a.err = fmt.Errorf("%w\n%s", err, tryLater)
		return a.err
	case deniedFetch.MatchString(err.Error()):
		return accessError{error: err}
	}
	return err
}
