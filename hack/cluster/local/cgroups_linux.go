// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const cgroupMount = "/sys/fs/cgroup"

// hierarchies returns the roots of all cgroup trees. Version 2 has one, version 1 has one for each
// controller.
func hierarchies() ([]string, error) {
	if _, err := os.Stat(filepath.Join(cgroupMount, "cgroup.controllers")); err == nil {
		return []string{cgroupMount}, nil
	}
	return filepath.Glob(filepath.Join(cgroupMount, "*"))
}

// makeCgroups creates the root cgroup of each kubelet.
func (s *state) makeCgroups() error {
	for _, h := range s.hosts() {
		if err := makeCgroup(h.cgroup); err != nil {
			return err
		}
	}
	return nil
}

func makeCgroup(name string) error {
	roots, err := hierarchies()
	if err != nil {
		return err
	}
	if len(roots) == 1 && roots[0] == cgroupMount {
		return makeUnifiedCgroup(name)
	}
	for _, root := range roots {
		dir := filepath.Join(root, name)
		if info, err := os.Lstat(root); err != nil || !info.IsDir() {
			continue // a symbolic link to another root
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("make cgroup: %w", err)
		}
		if err := inheritCPUs(root, dir); err != nil {
			return err
		}
	}
	return nil
}

// inheritCPUs copies the CPUs of the parent into a new cpuset. In version 1, no process can run in
// a cpuset without them.
func inheritCPUs(parent, child string) error {
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		value, err := os.ReadFile(filepath.Join(parent, file))
		if err != nil {
			continue // not a cpuset
		}
		if err := os.WriteFile(filepath.Join(child, file), value, 0o644); err != nil {
			return fmt.Errorf("set cpus of cgroup: %w", err)
		}
	}
	return nil
}

// makeUnifiedCgroup creates a cgroup in version 2. There, a cgroup has only the controllers
// that its parent enables, and systemd does not enable all that the kubelet requires.
func makeUnifiedCgroup(cgroup string) error {
	available, err := os.ReadFile(filepath.Join(cgroupMount, "cgroup.controllers"))
	if err != nil {
		return err
	}
	for _, name := range []string{"cpu", "cpuset", "memory", "hugetlb", "pids"} {
		if !slices.Contains(strings.Fields(string(available)), name) {
			continue
		}
		// This fails in most containers, because their topmost cgroup has processes of its own.
		if err := os.WriteFile(filepath.Join(cgroupMount, "cgroup.subtree_control"), []byte("+"+name), 0o644); err != nil {
			return fmt.Errorf("enable cgroup controller %s: %w", name, err)
		}
	}
	return os.MkdirAll(filepath.Join(cgroupMount, cgroup), 0o755)
}

func (s *state) removeCgroups() error {
	roots, err := hierarchies()
	if err != nil {
		return err
	}
	var errs []error
	for _, root := range roots {
		for _, h := range s.hosts() {
			errs = append(errs, removeCgroup(filepath.Join(root, h.cgroup)))
		}
	}
	return errors.Join(errs...)
}

// removeCgroup removes a tree of cgroups. It waits for processes that were just killed.
func removeCgroup(dir string) error {
	var dirs []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			dirs = append(dirs, path)
		}
		return nil // a cgroup may disappear meanwhile
	})
	if err != nil {
		return err
	}
	deadline := time.Now().Add(5 * time.Second)
	for _, d := range slices.Backward(dirs) {
		for {
			err := os.Remove(d)
			if err == nil || errors.Is(err, fs.ErrNotExist) {
				break
			}
			if time.Now().After(deadline) {
				return fmt.Errorf("remove cgroup: %w", err)
			}
			time.Sleep(pollEvery)
		}
	}
	return nil
}
