// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package progress_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/countersign/countersign/internal/client/progress"
)

func TestOnlySilentWorkIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var terminal strings.Builder
		meter := &progress.Meter{}
		ctx, stop := context.WithCancel(meter.In(t.Context()))
		go meter.Report(ctx, &terminal)

		time.Sleep(3 * time.Second)
		progress.Count(ctx, "request", 1)
		progress.Count(ctx, "verified record", 256)
		time.Sleep(2 * time.Second)
		progress.Count(ctx, "request", 1)
		fmt.Fprint(meter.Watch(&terminal), "Approve? ")
		time.Sleep(time.Minute)
		stop()
		synctest.Wait()

		const want = "Still working.\nStill working, after 1 request and 256 verified records.\nApprove? "
		if terminal.String() != want {
			t.Errorf("the terminal has %q, want %q", &terminal, want)
		}
	})
}
