// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"os"
	"runtime"
	"strings"
)

// DescribeMachine returns the number of CPUs and the load average, on which all measurements depend.
func DescribeMachine() string {
	average, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		average = []byte("unknown")
	}
	return fmt.Sprintf("%d CPUs, load average %s", runtime.NumCPU(), strings.TrimSpace(string(average)))
}
