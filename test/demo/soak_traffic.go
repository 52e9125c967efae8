// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/e2e/faults/soak"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// progressEvery is the time between two lines of progress.
	progressEvery = 5 * time.Second
	// printedFailures is the highest number of failures that are printed.
	printedFailures = 20
)

// traffic has the clients of a Service and their results so far.
type traffic struct {
	cluster *local.Cluster
	service types.NamespacedName
	options soakOptions
	out     io.Writer
	// mu guards the clients and their results.
	mu       sync.Mutex
	clients  []*trafficClient
	records  map[soak.Kind][]load.Record
	done     chan struct{}
	reporter sync.WaitGroup

	sent, failed, sick int
}

type trafficClient struct {
	kind  soak.Kind
	load  *story.Load
	file  *os.File
	trace *load.TraceReader
}

// patterns returns the requests of each client. The long requests overlap: ten are open at a time.
func patterns(service types.NamespacedName) map[soak.Kind]story.Traffic {
	url := fmt.Sprintf("http://%s.%s/", service.Name, service.Namespace)
	return map[soak.Kind]story.Traffic{
		soak.New:  {URL: url, Rate: loadRate},
		soak.Kept: {URL: url, Rate: 100, Connections: 20},
		soak.Long: {URL: url + "slow?for=2500ms", Rate: 4, Timeout: 15 * time.Second},
	}
}

func startTraffic(c *local.Cluster, service types.NamespacedName, o soakOptions, out io.Writer) (*traffic, error) {
	t := &traffic{cluster: c, service: service, options: o, out: out, records: map[soak.Kind][]load.Record{}, done: make(chan struct{})}
	for kind, pattern := range patterns(service) {
		if _, err := t.start(kind, string(kind), pattern); err != nil {
			return nil, errors.Join(err, t.stop(context.Background()))
		}
	}
	return t, nil
}

func (t *traffic) start(kind soak.Kind, name string, pattern story.Traffic) (*trafficClient, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	pattern.Name, pattern.Limit = name, min(t.options.limit()+time.Minute, load.MaxDuration)
	pattern.Trace = filepath.Join(t.options.dir, name+".jsonl")
	file, err := os.Create(pattern.Trace) // must exist before the client starts, which appends to it
	if err != nil {
		return nil, err
	}
	client := &trafficClient{kind: kind, file: file, trace: load.NewTraceReader(file)}
	t.clients = append(t.clients, client)
	client.load, err = story.Send(t.cluster, t.options.dir, pattern)
	return client, err
}

// connect starts one more client with open connections, and waits until a version answers on them.
func (t *traffic) connect(ctx context.Context, version string) (disconnect func() error, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := t.awaitAnswer(ctx, soak.New, version); err != nil {
		return nil, err
	}
	pattern := patterns(t.service)[soak.Kept]
	pattern.Rate, pattern.Connections = 20, 4
	client, err := t.start(soak.Kept, string(soak.Kept)+"-"+version, pattern)
	if err != nil {
		return nil, err
	}
	return func() error {
		_, err := client.load.Stop(context.WithoutCancel(ctx))
		client.load = nil
		return err
	}, t.awaitAnswer(ctx, soak.Kept, version)
}

// awaitAnswer waits until a version has answered a request of one kind.
func (t *traffic) awaitAnswer(ctx context.Context, kind soak.Kind, version string) error {
	for {
		err := t.poll()
		t.mu.Lock()
		found := slices.ContainsFunc(t.records[kind], func(r load.Record) bool { return r.Version == version })
		t.mu.Unlock()
		if found || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// report prints the progress every few seconds until the traffic stops.
func (t *traffic) report(progress func() string) {
	t.reporter.Go(func() {
		every := time.NewTicker(progressEvery)
		defer every.Stop()
		for {
			select {
			case <-t.done:
				return
			case <-every.C:
				if err := t.poll(); err != nil {
					fmt.Fprintln(t.out, "soak:", err)
				}
				t.mu.Lock()
				fmt.Fprintf(t.out, "%s; sent=%d failed=%d sick=%d\n", progress(), t.sent, t.failed, t.sick)
				t.mu.Unlock()
			}
		}
	})
}

// poll reads the new lines of the clients' traces.
func (t *traffic) poll() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.clients {
		records, err := c.trace.Next()
		if err != nil {
			return err
		}
		for _, r := range records {
			t.count(c.kind, r)
		}
		t.records[c.kind] = append(t.records[c.kind], records...)
	}
	return nil
}

func (t *traffic) count(kind soak.Kind, r load.Record) {
	t.sent++
	switch {
	case r.Cause != "":
		if t.failed++; t.failed <= printedFailures {
			fmt.Fprintf(t.out, "soak: a %s request failed at %s: %s: %s\n", kind, r.At.UTC().Format("15:04:05.000"), r.Cause, r.Error)
		}
	case r.Status >= 500:
		t.sick++
	}
}

// stop ends the clients, waits for their last responses and reads the rest of their traces.
func (t *traffic) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	close(t.done)
	t.reporter.Wait()
	var all []error
	for _, c := range t.clients {
		if c.load != nil {
			_, err := c.load.Stop(ctx)
			all = append(all, err)
		}
	}
	all = append(all, t.poll())
	for _, c := range t.clients {
		all = append(all, c.file.Close())
	}
	return errors.Join(all...)
}
