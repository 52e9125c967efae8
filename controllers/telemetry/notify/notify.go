// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package notify sends the events of Releases to an HTTP endpoint, for example to tell approvers in a chat. Each
// notification is a CloudEvent, with a signature in the format of Standard Webhooks:
//
//	sender, err := notify.New(notify.Options{URL: url, KeyFile: file, ...})
//	mgr.Add(sender)
//	sender.Notify(release, notice) // returns immediately
//
// A slow endpoint must not delay a release. So notifications wait in a queue with a limited length, and the
// package retries them for a limited time. It logs and counts the notifications that it drops. The same events
// are still in Kubernetes.
package notify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v5"
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/go-logr/logr"
)

const (
	// queueLimit is the maximum number of waiting notifications.
	queueLimit = 1024
	// workers is the number of notifications to send at the same time, so that a retry does not
	// delay the others.
	workers = 4
	// attemptTimeout is the time limit of one attempt.
	attemptTimeout = 10 * time.Second
)

// Options configures a Sender.
type Options struct {
	// URL receives the notifications.
	URL string
	// KeyFile contains the signing key. During a rotation, it also contains the previous key on
	// a separate line. It is read again for each notification.
	KeyFile string
	// CAFile contains the CA certificates for the endpoint. If it is empty, the system's
	// certificates apply.
	CAFile string
	// Reasons selects the events to send. If it is empty, all are sent.
	Reasons []string
	// RetryFor is how long to retry a notification.
	RetryFor time.Duration
	// Cluster is the ID of the cluster.
	Cluster string
	Log     logr.Logger
	Now     func() time.Time
}

// Sender sends notifications. Add it to the manager as a Runnable.
type Sender struct {
	options Options
	client  *http.Client
	queue   chan message
	// gone is true after the endpoint answered 410 Gone.
	gone atomic.Bool
	// newBackOff returns the delays between attempts.
	newBackOff func() backoff.BackOff
}

// message is a notification in the queue.
type message struct {
	id   string
	body []byte
	// logValues contains values for the log: the Release and the reason of the event.
	logValues []any
	// created is the time when the notification was created.
	created time.Time
}

// New returns a Sender. It fails if an option is invalid or the key file has no key.
//
//guard:notify
func New(o Options) (*Sender, error) {
	u, err := url.Parse(o.URL)
	isHTTP := err == nil && (u.Scheme == "https" || u.Scheme == "http")
	if !isHTTP || u.Host == "" {
		return nil, errors.New("--notify-url is not a URL; use one such as https://hooks.example.com/countersign")
	}
	if _, err := readKeys(o.KeyFile); err != nil {
		return nil, fmt.Errorf("--notify-key-file: %w", err)
	}
	for _, reason := range o.Reasons {
		if _, known := effect.ExplainEvent(reason); !known {
			return nil, fmt.Errorf("--notify-reasons: unknown event %q; docs/observability.md lists all events", reason)
		}
	}

	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		MaxIdleConnsPerHost: workers,
		IdleConnTimeout:     time.Minute,
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12},
	}
	if o.CAFile != "" {
		pem, err := os.ReadFile(o.CAFile)
		if err != nil {
			return nil, fmt.Errorf("--notify-ca-file: %w", err)
		}
		transport.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("--notify-ca-file: %s contains no PEM certificate", o.CAFile)
		}
	}

	return &Sender{
		options:    o,
		queue:      make(chan message, queueLimit),
		newBackOff: func() backoff.BackOff { return backoff.NewExponentialBackOff() },
		client: &http.Client{
			Transport: transport, Timeout: attemptTimeout,
			// The signature is for this endpoint only, so the client does not follow redirects.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}, nil
}

// Notify adds a notification to the queue, and returns immediately.
func (s *Sender) Notify(rel *v1alpha1.Release, n effect.Event) {
	if len(s.options.Reasons) > 0 && !slices.Contains(s.options.Reasons, n.Reason) {
		return
	}
	m, err := s.composeMessage(rel, n)
	if err != nil {
		s.dropMessage(m, dropRefused, err)
		return
	}
	if s.gone.Load() {
		s.dropMessage(m, dropGone, errGone)
		return
	}
	s.enqueueOrDrop(m)
}

//guard:notify
func (s *Sender) enqueueOrDrop(m message) {
	select {
	case s.queue <- m:
		waiting.Set(float64(len(s.queue)))
	default:
		s.dropMessage(m, dropFull, fmt.Errorf("the queue is full: %d notifications wait", queueLimit))
	}
}

// NeedLeaderElection returns true, because only the leader reports events.
func (s *Sender) NeedLeaderElection() bool { return true }

// Start sends notifications until ctx is done.
func (s *Sender) Start(ctx context.Context) error {
	var sending sync.WaitGroup
	for range workers {
		sending.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case m := <-s.queue:
					waiting.Set(float64(len(s.queue)))
					s.sendWithRetries(ctx, m)
				}
			}
		})
	}
	sending.Wait()
	return nil
}

// Close tries to send each waiting notification once, until ctx ends.
func (s *Sender) Close(ctx context.Context) error {
	unsent := 0
	for {
		select {
		case m := <-s.queue:
			if err := s.sendOnce(ctx, m); err != nil {
				s.dropMessage(m, dropStopped, err)
				unsent++
				continue
			}
			sent.Inc()
		default:
			waiting.Set(0)
			if unsent > 0 {
				return fmt.Errorf("%d notifications were not sent before the operator stopped", unsent)
			}
			return nil
		}
	}
}

// sendWithRetries retries a notification until the endpoint accepts or refuses it, or the time is over.
// If ctx ends first, it puts the notification back into the queue for Close.
//
//guard:notify
func (s *Sender) sendWithRetries(ctx context.Context, m message) {
	if s.gone.Load() {
		s.dropMessage(m, dropGone, errGone)
		return
	}

	// The time in the queue counts. After a long wait, there is one attempt.
	waited := s.options.Now().Sub(m.created)
	remaining := max(s.options.RetryFor-waited, time.Nanosecond)
	_, err := backoff.Retry(ctx, func() (struct{}, error) { return struct{}{}, s.sendOnce(ctx, m) },
		backoff.WithBackOff(s.newBackOff()),
		backoff.WithMaxElapsedTime(remaining),
		backoff.WithNotify(func(err error, _ time.Duration) {
			s.options.Log.V(1).WithValues(m.logValues...).Info("Retrying a notification", "id", m.id, "error", err.Error())
		}))

	var refused refusalError
	switch {
	case err == nil:
		sent.Inc()
	case ctx.Err() != nil:
		s.enqueueOrDrop(m)
	case errors.Is(err, errGone):
		s.gone.Store(true)
		s.dropMessage(m, dropGone, err)
	case errors.As(err, &refused):
		s.dropMessage(m, dropRefused, err)
	default:
		s.dropMessage(m, dropExpired, err)
	}
}

func (s *Sender) dropMessage(m message, why string, err error) {
	dropped.WithLabelValues(why).Inc()
	s.options.Log.WithValues(m.logValues...).Info("Dropped a notification", "id", m.id, "reason", why, "error", err.Error())
}
