// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package story

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
)

// Load is a client that sends requests to a Service in the background.
type Load struct {
	cmd    *exec.Cmd
	done   <-chan error
	report string
}

// maxLoad ends a client that the caller does not stop.
const maxLoad = 20 * time.Minute

// Traffic describes the requests of a client.
type Traffic struct {
	// Name is the name of the client and of its files.
	Name string
	URL  string
	// Rate is the number of requests per second.
	Rate int
	// Connections is the number of connections to keep open. With zero, each request opens a new
	// one.
	Connections int
	// OtherPort is a port to which the Service moves, and from which it returns. The client follows it.
	OtherPort int
	// Timeout is the timeout of each request. Defaults to 5 seconds.
	Timeout time.Duration
	// Limit ends a client that the caller does not stop.
	Limit time.Duration
	// Trace is a file that gets one line for each request. Empty means no trace.
	Trace string
}

// StartLoad sends requests to url, each on a new connection, until Stop is called. rate is the
// number per second. dir gets the report.
func StartLoad(c *local.Cluster, dir, url string, rate int) (*Load, error) {
	return Send(c, dir, Traffic{Name: "load", URL: url, Rate: rate, Limit: maxLoad})
}

// Send sends requests until Stop is called. dir gets the report.
func Send(c *local.Cluster, dir string, r Traffic) (*Load, error) {
	l := &Load{report: filepath.Join(dir, r.Name+".json")}
	l.cmd = exec.Command(c.Program(), "--name", c.Name(), "load", "--url", r.URL, "--rate", strconv.Itoa(r.Rate),
		"--connections", strconv.Itoa(r.Connections), "--duration", r.Limit.String(), "--report", l.report, "--trace", r.Trace,
		"--other-port", strconv.Itoa(r.OtherPort))
	if r.Timeout > 0 {
		l.cmd.Args = append(l.cmd.Args, "--timeout", r.Timeout.String())
	}
	l.cmd.Stderr = os.Stderr
	var err error
	if l.done, err = c.Start(l.cmd); err != nil {
		return nil, fmt.Errorf("start the load: %w", err)
	}
	return l, nil
}

// Stop ends the client and returns the summary of its requests.
func (l *Load) Stop(ctx context.Context) (load.Summary, error) {
	var s load.Summary
	if err := l.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return s, fmt.Errorf("stop the load: %w", err)
	}
	select {
	case err := <-l.done:
		if err != nil {
			return s, fmt.Errorf("the load: %w", err)
		}
	case <-ctx.Done():
		return s, ctx.Err()
	}
	raw, err := os.ReadFile(l.report)
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(raw, &s)
}
