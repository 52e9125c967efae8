// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/e2e/faults/soak"
	"github.com/countersign/countersign/test/framework"
)

// traffic has the clients of TestSoak, and their requests so far.
type traffic struct {
	app      *framework.App
	limit    time.Duration
	traceDir string
	clients  []tracedClient

	records                    map[soak.Kind][]load.Record
	sent, failed, serverErrors int
}

type tracedClient struct {
	*framework.Load
	kind  soak.Kind
	trace *load.TraceReader
}

func startTraffic(t *testing.T, a *framework.App, limit time.Duration) *traffic {
	t.Helper()
	tr := &traffic{app: a, limit: min(limit, load.MaxDuration), traceDir: t.TempDir(), records: map[soak.Kind][]load.Record{}}
	if *tracesFlag {
		tr.traceDir = framework.ArtifactDir(t)
	}
	tr.startClient(t, soak.New, framework.LoadOptions{Rate: 200})
	tr.startClient(t, soak.Kept, framework.LoadOptions{Rate: 100, Connections: 20})
	// These requests overlap: ten are in flight at any time.
	tr.startClient(t, soak.Long, framework.LoadOptions{Rate: 4, Path: "/slow?for=2500ms", Timeout: 15 * time.Second})
	return tr
}

func (tr *traffic) startClient(t *testing.T, kind soak.Kind, options framework.LoadOptions) *framework.Load {
	t.Helper()
	options.Limit = tr.limit
	options.Trace = filepath.Join(tr.traceDir, fmt.Sprintf("%d-%s.jsonl", len(tr.clients), kind))
	file, err := os.Create(options.Trace)
	framework.Must(t, err)
	t.Cleanup(func() { framework.Must(t, file.Close()) })
	started := tr.app.StartLoad(t, options)
	tr.clients = append(tr.clients, tracedClient{Load: started, kind: kind, trace: load.NewTraceReader(file)})
	return started
}

// connectTo starts another client with open connections, and waits until a version responds on them.
func (tr *traffic) connectTo(t *testing.T, version string) *framework.Load {
	t.Helper()
	tr.awaitResponse(t, soak.New, version)
	started := tr.startClient(t, soak.Kept, framework.LoadOptions{Rate: 20, Connections: 4})
	tr.awaitResponse(t, soak.Kept, version)
	return started
}

func (tr *traffic) awaitResponse(t *testing.T, kind soak.Kind, version string) {
	t.Helper()
	framework.EventuallyWithin(t, time.Minute, fmt.Sprintf("%s responds on a %s connection", version, kind), func() error {
		tr.readTraces(t)
		if !slices.ContainsFunc(tr.records[kind], func(r load.Record) bool { return r.Version == version }) {
			return errors.New("only other versions have responded")
		}
		return nil
	})
}

func (tr *traffic) readTraces(t *testing.T) {
	t.Helper()
	for _, c := range tr.clients {
		records, err := c.trace.Next()
		framework.Must(t, err)
		tr.records[c.kind] = append(tr.records[c.kind], records...)
		for _, record := range records {
			tr.sent++
			switch {
			case record.Cause != "":
				tr.failed++
			case record.Status >= http.StatusInternalServerError:
				tr.serverErrors++
			}
		}
	}
}

func (tr *traffic) progress(t *testing.T) string {
	t.Helper()
	tr.readTraces(t)
	return fmt.Sprintf("sent=%d failed=%d 5xx=%d", tr.sent, tr.failed, tr.serverErrors)
}

// stop waits for the last responses, and reads the rest of the traces.
func (tr *traffic) stop(t *testing.T) {
	t.Helper()
	for _, c := range tr.clients {
		c.Stop(t)
	}
	tr.readTraces(t)
}
