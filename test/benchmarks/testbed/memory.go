// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testbed

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

const (
	cgroups     = "/sys/fs/cgroup"
	groupPrefix = "countersign-testbed-"
)

// limitMemory creates a cgroup with a memory limit, as a container has.
func limitMemory(name string, bytes int64) (dir string, err error) {
	parent, file := filepath.Join(cgroups, "memory"), "memory.limit_in_bytes"
	if _, err := os.Stat(filepath.Join(cgroups, "cgroup.controllers")); err == nil {
		parent, file = cgroups, "memory.max"
		// On some machines, this returns an error if the controller is already enabled.
		_ = os.WriteFile(filepath.Join(parent, "cgroup.subtree_control"), []byte("+memory"), 0o644)
	}
	dir = filepath.Join(parent, groupPrefix+strconv.Itoa(os.Getpid())+"-"+name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("limit the memory of the %s, which takes root on Linux: %w", name, err)
	}
	if err := os.WriteFile(filepath.Join(dir, file), []byte(strconv.FormatInt(bytes, 10)), 0o644); err != nil {
		return dir, fmt.Errorf("limit the memory of the %s: %w", name, err)
	}
	return dir, nil
}

// removeStaleCgroups deletes the cgroups of earlier runs that were killed. The kernel keeps those that are in use.
func removeStaleCgroups() {
	v1, _ := filepath.Glob(filepath.Join(cgroups, "*", groupPrefix+"*"))
	v2, _ := filepath.Glob(filepath.Join(cgroups, groupPrefix+"*"))
	for _, dir := range append(v1, v2...) {
		_ = os.Remove(dir)
	}
}
