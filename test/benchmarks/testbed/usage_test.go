// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testbed

import (
	"os"
	"testing"
)

func TestUsageOfThisProcess(t *testing.T) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("only Linux has /proc")
	}
	u, err := UsageOf(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	if u.Peak < 1<<20 || u.Peak > 1<<40 || u.CPU < 0 {
		t.Errorf("the usage is %+v", u)
	}
	if pss, err := Pss(os.Getpid()); err != nil || pss < 1<<16 || pss > 1<<40 {
		t.Errorf("the proportional memory is %d, %v", pss, err)
	}
}
