// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command demoapp is a small HTTP server for demos and tests. It reports its version, can be made
// unhealthy on request, and drains connections before it ends.
//
//	GET  /            {"version": ..., "pod": ...}, or 503 while unhealthy
//	GET  /healthz     200, or 503 while unhealthy
//	GET  /slow?for=2s the same as /, after this delay (default 2.5 s)
//	GET  /api/v2      the same as / in version v2, and 404 in any other, like an API that each version changes
//	GET  /upstream    calls the demoapp at UPSTREAM, and reports both versions, such as v2/v1; or 502
//	                  With ?connection=new, it uses no keep-alive connection.
//	GET  /readyz      200, also while unhealthy
//	GET  /metrics     the counter http_requests_total, by code
//	GET  /mounted/F   the file F of the volume at /mounted
//	POST /sick?for=1m makes this Pod unhealthy for a minute; without "for" until POST /well
//	POST /well        makes it healthy again
//	POST /crash       ends the process, and each later start in this Pod fails
//	POST /finish      ends the process with success
//	POST /started     logs the start of another Pod
//
// With the arguments "ask /healthz", it runs as the Job of a check. It sends a request to every Pod
// in COUNTERSIGN_ADDRESSES, and fails unless all of them answer with 200. With "ask URL", it sends one request there.
//
// With the argument "work", it runs as a worker, and crashes if WORKER_CRASHES is set. With "migrate" or
// "report", it is a task that succeeds. In each role, it first reports its start to the address in JOURNAL.
//
// Environment: VERSION, POD_NAME (default: host name), ADDRESS (default :8080), START_DELAY, UPSTREAM (a URL),
// SICK_AFTER (time from the start until it becomes unhealthy), and DRAIN_SECONDS (time for which it
// still accepts requests after SIGTERM, default 3).
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

func main() {
	role := "web"
	if len(os.Args) > 1 {
		role = os.Args[1]
	}
	err := announce(role, os.Getenv)
	switch {
	case err != nil:
	case role == "ask" && len(os.Args) == 3:
		err = ask(os.Args[2], os.Getenv)
	case role == "work":
		err = work()
	case role == "migrate", role == "report":
	default:
		err = run()
	}
	if err != nil {
		lastWords(err)
		log.Fatal(err)
	}
}

func run() error {
	settings, err := fromEnvironment(os.Getenv)
	if err != nil {
		return err
	}
	if _, err := os.Stat(crashFile); err == nil {
		return errors.New("this Pod was asked to crash")
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if !wait(ctx, settings.startDelay) {
		return nil
	}
	app := newApp(settings, time.Now)
	server := &http.Server{Addr: settings.address, Handler: app.handler(), ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	log.Printf("version %s serves on %s", settings.version, settings.address)
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	app.draining.Store(true)
	return drain(server, settings.drain)
}

// drain accepts requests until no node routes new connections to this Pod any more. Then it waits
// for open requests.
func drain(server *http.Server, d time.Duration) error {
	log.Printf("draining for %s", d)
	wait(context.Background(), d)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := server.Shutdown(ctx); err != nil && !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// wait reports whether the time passed before ctx was done.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

type settings struct {
	version, pod, address        string
	upstream                     string
	startDelay, sickAfter, drain time.Duration
}

func fromEnvironment(getenv func(string) string) (settings, error) {
	host, _ := os.Hostname() // only for display
	s := settings{
		version:  or(getenv("VERSION"), "unknown"),
		pod:      or(getenv("POD_NAME"), host),
		address:  or(getenv("ADDRESS"), ":8080"),
		upstream: getenv("UPSTREAM"),
	}
	seconds, err := strconv.ParseFloat(or(getenv("DRAIN_SECONDS"), "3"), 64)
	if err != nil {
		return s, fmt.Errorf("DRAIN_SECONDS: %w", err)
	}
	s.drain = time.Duration(seconds * float64(time.Second))
	if s.startDelay, err = time.ParseDuration(or(getenv("START_DELAY"), "0s")); err != nil {
		return s, fmt.Errorf("START_DELAY: %w", err)
	}
	if s.sickAfter, err = time.ParseDuration(or(getenv("SICK_AFTER"), "0s")); err != nil {
		return s, fmt.Errorf("SICK_AFTER: %w", err)
	}
	return s, nil
}

func or(value, fallback string) string {
	if value == "" {
		return fallback
	}
	return value
}
