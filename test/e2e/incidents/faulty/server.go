// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

const poolSize = 5

// shop is the web server. Most of its bugs need user traffic, so they only appear after the promotion.
type shop struct {
	userRequests, pooledConnections atomic.Int64
	coldCache                       period
	hasReachedBackend               atomic.Bool
}

func runServer() {
	if has("start") {
		log.Fatal("the configuration is invalid")
	}
	if has("slow-start") {
		time.Sleep(15 * time.Second)
	}
	var s shop
	if has("pool") {
		go s.fillPool()
	}
	http.Handle("/", instrument(s.servePage))
	http.HandleFunc("/readyz", s.serveReadiness)
	http.HandleFunc("/livez", func(_ http.ResponseWriter, r *http.Request) { s.hangIfDeadlocked(r) })
	http.HandleFunc("/stream", serveStream)
	http.HandleFunc("POST /stop-sidecar", func(http.ResponseWriter, *http.Request) { log.Print(get(sidecarAddress + "/exit")) })

	server := newServer(httpAddress)
	if has("strict-mtls") {
		server.Handler = http.HandlerFunc(serveOnlyKubelet)
	}
	terminate := make(chan os.Signal, 1)
	signal.Notify(terminate, syscall.SIGTERM)
	go func() { log.Print(server.ListenAndServe()) }()
	<-terminate
	time.Sleep(2 * time.Second) // until kube-proxy has removed the endpoint
	log.Print(server.Shutdown(context.Background()))
}

func instrument(handler http.HandlerFunc) http.Handler {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "http_requests_total", Help: "Requests."}, []string{"code"})
	durations := prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "http_request_duration_seconds", Help: "Latency."}, nil)
	registry := prometheus.NewRegistry()
	registry.MustRegister(requests, durations)
	http.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true}))
	return promhttp.InstrumentHandlerCounter(requests, promhttp.InstrumentHandlerDuration(durations, handler))
}

// serveOnlyKubelet imitates a mesh sidecar, which accepts a plaintext connection and then closes it. Probes bypass the mesh.
func serveOnlyKubelet(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.UserAgent(), "kube-probe/") {
		panic(http.ErrAbortHandler)
	}
	http.DefaultServeMux.ServeHTTP(w, r)
}

func serveStream(w http.ResponseWriter, r *http.Request) {
	_ = http.NewResponseController(w).Flush() // a failure also cancels the context
	<-r.Context().Done()
}

func (s *shop) fillPool() {
	for s.pooledConnections.Load() < poolSize {
		if err := query("ping", true); err == nil {
			s.pooledConnections.Add(1)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func (s *shop) hangIfDeadlocked(r *http.Request) {
	if has("hang") && s.userRequests.Load() > 3 {
		<-r.Context().Done()
	}
}

func (s *shop) serveReadiness(w http.ResponseWriter, r *http.Request) {
	s.hangIfDeadlocked(r)
	var err error
	if has("deep-probe") {
		err = query("ping", false)
	}
	if has("probes-backend") {
		err = s.probeBackend()
	}
	if err != nil && has("patient-driver") {
		time.Sleep(5 * time.Second)
	}
	isFlapping := (has("flap") || has("probes-backend")) && outage.isActive()
	isBrokenByTraffic := has("unready") && s.userRequests.Load() > 0
	isUnready := isFlapping || isBrokenByTraffic || has("never-ready")
	if err != nil || isUnready {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

// probeBackend tolerates a backend that has never responded, because its Service is empty until the first promotion.
func (s *shop) probeBackend() error {
	err := get(os.Getenv("BACKEND_SERVICE_HOST"))
	if _, gotNoResponse := errors.AsType[*url.Error](err); gotNoResponse && !s.hasReachedBackend.Load() {
		return nil
	}
	s.hasReachedBackend.Store(true)
	return err
}

func (s *shop) servePage(w http.ResponseWriter, r *http.Request) {
	isUser := r.URL.Query().Has("user")
	count := s.userRequests.Load()
	if isUser {
		count = s.userRequests.Add(1)
		s.applyUserLoad(count)
	}
	s.hangIfDeadlocked(r)
	if has("slow") || s.coldCache.isActive() {
		time.Sleep(2500 * time.Millisecond)
	}

	err := callDependencies()
	isThrottled := has("limit") && isUser && count%30 != 0
	switch {
	case err != nil && has("fail-fast"):
		log.Fatal("lost the database")
	case err != nil || s.hitsBug(r.URL.Path, count):
		w.WriteHeader(http.StatusInternalServerError)
	case isThrottled:
		w.WriteHeader(http.StatusTooManyRequests)
	}
	fmt.Fprint(w, version)
}

func (s *shop) applyUserLoad(count int64) {
	switch {
	case has("oom"):
		retained.Store(count, bytes.Repeat([]byte{1}, 6<<20))
	case has("cold") && count == 1:
		s.coldCache.start(25 * time.Second)
	case has("flap") && count%8 == 0 && !outage.isActive():
		outage.start(32 * time.Second)
	}
}

func (s *shop) hitsBug(path string, count int64) bool {
	switch {
	case has("route"):
		return path == "/download"
	case has("share"):
		return count%20 == 10
	case has("pool"):
		return count%poolSize >= s.pooledConnections.Load()
	}
	return outage.isActive()
}

func callDependencies() error {
	backend := os.Getenv("BACKEND_SERVICE_HOST")
	switch {
	case backend != "":
		return get(backend)
	case has("sidecar"):
		return get(sidecarAddress)
	case has("overload"):
		return query(heavyQuery, false)
	case has("pool"):
		return nil
	}
	return query(version, has("leak"))
}

var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 5 * time.Second}

func get(target string) error {
	response, err := httpClient.Get("http://" + target)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}
