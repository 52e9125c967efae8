// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// Heartbeat prints a status and the elapsed time every 15 seconds, until stop returns. It omits an empty status.
func Heartbeat(out io.Writer, status func() string) (stop func()) {
	start := time.Now()
	ticks := time.Tick(15 * time.Second)
	stopped := make(chan struct{})
	var printing sync.WaitGroup
	printing.Go(func() {
		for {
			select {
			case <-stopped:
				return
			case <-ticks:
			}
			if text := status(); text != "" {
				fmt.Fprintf(out, "%s (%s)\n", text, time.Since(start).Round(time.Second))
			}
		}
	})
	return func() {
		close(stopped)
		printing.Wait()
	}
}
