// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command faulty is the application of the suite incidents. Its argument selects a role, and $TRAITS lists its bugs and habits.
package main

import (
	"log"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

var (
	version = os.Getenv("VERSION")
	traits  = strings.Fields(os.Getenv("TRAITS"))
	// outage makes the server or the database fail. POST /fail?for=DURATION starts it.
	outage period
)

func has(trait string) bool { return slices.Contains(traits, trait) }

type period struct{ end atomic.Int64 }

func (p *period) start(length time.Duration) { p.end.Store(time.Now().Add(length).UnixNano()) }
func (p *period) isActive() bool             { return time.Now().UnixNano() < p.end.Load() }

func main() {
	http.HandleFunc("POST /fail", func(w http.ResponseWriter, r *http.Request) {
		length, err := time.ParseDuration(r.FormValue("for"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		outage.start(length)
	})
	switch role := os.Args[1]; role {
	case "server":
		runServer()
	case "database":
		runDatabase()
	case "sidecar":
		runSidecar()
	case "backend":
		runBackend()
	case "worker":
		runWorker()
	case "migration":
		log.Print("migrated")
	default:
		log.Fatalf("unknown role %q", role)
	}
}

const (
	httpAddress    = ":8080"
	sidecarAddress = "127.0.0.1:9000"
)

func newServer(address string) *http.Server {
	return &http.Server{Addr: address, ReadHeaderTimeout: time.Minute}
}

func runSidecar() {
	var requests atomic.Int64
	http.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) {
		count := requests.Add(1)
		if count > 8 || r.URL.Path == "/exit" {
			log.Fatal("the sidecar lost its upstream")
		}
	})
	log.Fatal(newServer(sidecarAddress).ListenAndServe())
}

func runBackend() {
	http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		if has("crashing-backend") {
			log.Fatal("the backend cannot handle this request")
		}
		if has("broken-backend") {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	log.Fatal(newServer(httpAddress).ListenAndServe())
}

func runWorker() {
	switch {
	case has("worker"):
		time.Sleep(8 * time.Second)
		panic("message without a customer")
	case has("recycle"):
		time.Sleep(20 * time.Second)
	default:
		time.Sleep(24 * time.Hour)
	}
}
