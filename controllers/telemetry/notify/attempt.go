// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v5"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// retryAfterLimit is the longest delay that an endpoint can request.
const retryAfterLimit = 10 * time.Minute

// errGone means that the endpoint wants no more notifications.
var errGone = errors.New("the endpoint answered 410 Gone; when it is available again, restart the operator")

// refusalError is an answer that a retry would not change.
type refusalError struct{ status string }

func (r refusalError) Error() string { return "the endpoint answered " + r.status }

// sendOnce sends a notification once.
func (s *Sender) sendOnce(ctx context.Context, m message) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.options.URL, bytes.NewReader(m.body))
	if err != nil {
		return backoff.Permanent(refusalError{"nothing, because the request is invalid"})
	}
	now := s.options.Now()
	signature, err := signMessage(s.options.KeyFile, m, now)
	if err != nil {
		return countFailure(err)
	}
	request.Header.Set("Content-Type", "application/cloudevents+json; charset=UTF-8")
	request.Header.Set("User-Agent", "countersign")
	request.Header.Set(standardwebhooks.HeaderWebhookID, m.id)
	request.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	request.Header.Set(standardwebhooks.HeaderWebhookSignature, signature)
	response, err := s.client.Do(request)
	if err != nil {
		return countFailure(err)
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.CopyN(io.Discard, response.Body, 4096) // the connection can then be reused
	return s.checkResponse(response)
}

// checkResponse returns an error unless the endpoint accepted the notification. A permanent error
// prevents retries.
//
//guard:notify
func (s *Sender) checkResponse(response *http.Response) error {
	switch code := response.StatusCode; {
	case code >= 200 && code < 300:
		return nil
	case code == http.StatusGone:
		return countFailure(backoff.Permanent(errGone))
	case code >= 300 && code < 400, code == http.StatusBadRequest, code == http.StatusRequestEntityTooLarge,
		code == http.StatusUnsupportedMediaType, code == http.StatusUnprocessableEntity:
		return countFailure(backoff.Permanent(refusalError{response.Status}))
	}
	if wait := retryAfter(response.Header.Get("Retry-After"), s.options.Now()); wait > 0 {
		return countFailure(&backoff.RetryAfterError{Duration: wait})
	}
	return countFailure(fmt.Errorf("the endpoint answered %s", response.Status))
}

// countFailure counts a failed attempt, and returns its error.
func countFailure(err error) error {
	failed.Inc()
	return err
}

// retryAfter returns the delay that the endpoint requests, as a number of seconds or as a time.
func retryAfter(text string, now time.Time) time.Duration {
	var wait time.Duration
	if seconds, err := strconv.Atoi(text); err == nil {
		wait = time.Duration(min(seconds, int(retryAfterLimit/time.Second))) * time.Second
	} else if at, err := http.ParseTime(text); err == nil {
		wait = at.Sub(now)
	}
	return min(wait, retryAfterLimit)
}
