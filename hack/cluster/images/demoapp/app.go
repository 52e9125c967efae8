// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// maxSlow is the longest delay that a request can ask for.
const maxSlow = time.Minute

// app is the state of the server.
type app struct {
	settings settings
	now      func() time.Time
	// draining is true after the server received SIGTERM.
	draining atomic.Bool
	// succeeded and failed count the answers, for GET /metrics.
	succeeded, failed atomic.Int64

	mu    sync.Mutex
	from  time.Time // zero means healthy
	until time.Time // zero means without an end
}

func newApp(s settings, now func() time.Time) *app {
	a := &app{settings: s, now: now}
	if s.sickAfter > 0 {
		a.from = now().Add(s.sickAfter)
	}
	return a
}

func (a *app) sick() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.now()
	return !a.from.IsZero() && !now.Before(a.from) && (a.until.IsZero() || now.Before(a.until))
}

func (a *app) set(from, until time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.from, a.until = from, until
}

func (a *app) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", a.answer)
	mux.HandleFunc("GET /healthz", a.answer)
	mux.HandleFunc("GET /slow", a.answerSlowly)
	mux.HandleFunc("GET /api/"+a.settings.version, a.answer)
	mux.HandleFunc("GET /upstream", a.callUpstream)
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) { a.write(w, http.StatusOK) })
	mux.HandleFunc("GET /metrics", a.writeMetrics)
	mux.Handle("GET /mounted/", http.StripPrefix("/mounted", http.FileServer(http.Dir("/mounted"))))
	mux.HandleFunc("POST /started", journal(os.Stdout, a.now))
	mux.HandleFunc("POST /crash", crash)
	mux.HandleFunc("POST /finish", finish)
	mux.HandleFunc("POST /sick", a.fallSick)
	mux.HandleFunc("POST /well", func(w http.ResponseWriter, _ *http.Request) {
		a.set(time.Time{}, time.Time{})
		a.write(w, http.StatusOK)
	})
	return mux
}

func (a *app) answer(w http.ResponseWriter, _ *http.Request) {
	if a.sick() {
		a.failed.Add(1)
		a.write(w, http.StatusServiceUnavailable)
		return
	}
	a.succeeded.Add(1)
	a.write(w, http.StatusOK)
}

func (a *app) writeMetrics(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	fmt.Fprintf(w, "http_requests_total{code=\"200\"} %d\nhttp_requests_total{code=\"503\"} %d\n", a.succeeded.Load(), a.failed.Load())
}

func (a *app) answerSlowly(w http.ResponseWriter, r *http.Request) {
	span, err := time.ParseDuration(or(r.URL.Query().Get("for"), "2500ms"))
	if err != nil || span < 0 || span > maxSlow {
		http.Error(w, `"for" must be a duration of at most 1m, such as 2500ms`, http.StatusBadRequest)
		return
	}
	if !wait(r.Context(), span) {
		return // the client has disconnected
	}
	a.answer(w, r)
}

func (a *app) fallSick(w http.ResponseWriter, r *http.Request) {
	var until time.Time
	if d := r.URL.Query().Get("for"); d != "" {
		span, err := time.ParseDuration(d)
		if err != nil || span <= 0 {
			http.Error(w, `"for" must be a duration such as 30s`, http.StatusBadRequest)
			return
		}
		until = a.now().Add(span)
	}
	a.set(a.now(), until)
	a.write(w, http.StatusOK)
}

// crashFile is in the shared memory of the Pod, which outlives a restart of the container.
const crashFile = "/dev/shm/demoapp-crashed"

// crash begins a crash loop. After a single crash, the kubelet would simply restart the server.
func crash(w http.ResponseWriter, _ *http.Request) {
	if err := os.WriteFile(crashFile, nil, 0o600); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_ = http.NewResponseController(w).Flush()
	os.Exit(1)
}

// finish lets a test decide how long the Pod of a Job runs.
func finish(w http.ResponseWriter, _ *http.Request) {
	_ = http.NewResponseController(w).Flush()
	os.Exit(0)
}

func (a *app) write(w http.ResponseWriter, status int) { a.writeVersion(w, status, a.settings.version) }

// writeVersion sends a response. While the server drains, the response also asks the client to close the
// connection. Clients with open connections then reconnect to another Pod before this one ends, and
// no request fails on a closing connection.
func (a *app) writeVersion(w http.ResponseWriter, status int, version string) {
	if a.draining.Load() {
		w.Header().Set("Connection", "close")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]string{"version": version, "pod": a.settings.pod})
}
