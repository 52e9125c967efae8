// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/test/framework"
)

// tracedLoad is a load whose responses can be read while it runs.
type tracedLoad struct {
	*framework.Load
	trace   *load.TraceReader
	answers answers
}

func startTracedLoad(t framework.T, app *framework.App, options framework.LoadOptions) *tracedLoad {
	options.Trace = filepath.Join(t.TempDir(), "trace.jsonl")
	file, err := os.Create(options.Trace)
	framework.Must(t, err)
	t.Cleanup(func() { framework.Must(t, file.Close()) })
	return &tracedLoad{Load: app.StartLoad(t, options), trace: load.NewTraceReader(file)}
}

func (l *tracedLoad) read(t framework.T) {
	more, err := l.trace.Next()
	framework.Must(t, err)
	l.answers = l.answers.with(more)
}

// awaitSteady waits until a version responds successfully to all requests, at most until timeout after since.
func (l *tracedLoad) awaitSteady(t framework.T, version string, since time.Time, timeout time.Duration) error {
	remaining := time.Until(since.Add(timeout))
	err := wait.PollUntilContextTimeout(t.Context(), samplePeriod, remaining, true, func(context.Context) (bool, error) {
		l.read(t)
		_, isSteady := l.answers.since(since).steadyFrom(version)
		return isSteady, nil
	})
	if err != nil {
		return fmt.Errorf("waiting until %s serves all requests: %w", version, err)
	}
	return nil
}

// awaitRecovery returns the seconds from a fault until v1 serves all requests again. A timeout is a result too: never.
func (l *tracedLoad) awaitRecovery(t framework.T, fault time.Time) float64 {
	if err := l.awaitSteady(t, "v1", fault, givenUp); err != nil {
		framework.Must(t, t.Context().Err())
		return never
	}
	recovered, _ := l.answers.since(fault).steadyFrom("v1")
	return recovered.Sub(fault).Seconds()
}
