// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testbed

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Usage is the resource usage of a process since its start.
type Usage struct {
	CPU  time.Duration
	Peak int64 // highest memory usage in bytes
}

// tick is the time unit of /proc/PID/stat on Linux.
const tick = 10 * time.Millisecond

// UsageOf reads the usage of a process from /proc.
func UsageOf(pid int) (u Usage, err error) {
	dir := "/proc/" + strconv.Itoa(pid)
	stat, err := os.ReadFile(dir + "/stat")
	if err != nil {
		return u, err
	}
	// The second field is the name in parentheses, which may contain spaces. Fields 14 and 15 are
	// the CPU time in user and kernel mode.
	_, after, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(after)
	if len(fields) < 13 {
		return u, fmt.Errorf("cannot parse %s/stat: %s", dir, stat)
	}
	for _, f := range fields[11:13] {
		ticks, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return u, err
		}
		u.CPU += time.Duration(ticks) * tick
	}
	u.Peak, err = memory(dir+"/status", "VmHWM:")
	return u, err
}

// Pss returns the current memory of a process in bytes. Processes divide the pages that they share,
// so the sum for several processes counts each page once.
func Pss(pid int) (int64, error) { return memory(fmt.Sprintf("/proc/%d/smaps_rollup", pid), "Pss:") }

func memory(file, field string) (bytes int64, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if value, is := strings.CutPrefix(line, field); is {
			kilobytes, err := strconv.ParseInt(strings.Fields(value)[0], 10, 64)
			return kilobytes << 10, err
		}
	}
	return 0, fmt.Errorf("%s has no %s", file, field)
}

// ExactCPU returns the CPU time of the threads that a process has now, in nanoseconds. UsageOf has only ticks.
func ExactCPU(pid int) (sum time.Duration, err error) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, file := range threads {
		text, err := os.ReadFile(file)
		if err != nil {
			return 0, err
		}
		first, _, _ := strings.Cut(string(text), " ")
		ns, err := strconv.ParseInt(first, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("parse %s: %w", file, err)
		}
		sum += time.Duration(ns)
	}
	if sum == 0 {
		return 0, fmt.Errorf("process %d has no scheduler statistics in /proc", pid)
	}
	return sum, nil
}
