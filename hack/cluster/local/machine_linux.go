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
	"syscall"
)

// machineSysctls are the settings that the kubelet would change for the whole machine.
var machineSysctls = []string{
	"vm.overcommit_memory", "vm.panic_on_oom", "kernel.panic", "kernel.panic_on_oops",
	"kernel.keys.root_maxkeys", "kernel.keys.root_maxbytes",
}

// lentDirs are the directories that a node's programs use. The cluster mounts temporary file
// systems on them, in its own mount namespace. They only have to exist on this machine.
var lentDirs = []string{"/var/lib/kubelet", "/var/lib/cni", "/var/log/containers", "/var/log/pods"}

// prepare records the state of the machine before the cluster changes it.
func (s *state) prepare() error {
	if s.Form != Real {
		return s.save()
	}
	if err := s.remember(); err != nil {
		return err
	}
	if err := s.save(); err != nil { // before the first change
		return err
	}
	for _, dir := range s.Made {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	return s.makeCgroups()
}

// remember records the directories that this machine lacks. If another cluster runs, that cluster
// has created them, so remember copies its list.
func (s *state) remember() error {
	other, err := s.neighbour()
	if err != nil {
		return err
	}
	if other != nil {
		s.Made = slices.Clone(other.Made)
		return nil
	}
	for _, dir := range lentDirs {
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			s.Made = append(s.Made, dir)
		}
	}
	return nil
}

// neighbour returns another real cluster on this machine, or nil.
func (s *state) neighbour() (*state, error) {
	states, err := all()
	if err != nil {
		return nil, err
	}
	for _, o := range states {
		if o.Name != s.Name && o.Form == Real {
			return o, nil
		}
	}
	return nil, nil
}

// restore deletes the directories that prepare created. While another cluster runs, it changes
// nothing, because deleting a directory would also unmount it in that cluster.
func (s *state) restore() error {
	other, err := s.neighbour()
	if err != nil || other != nil {
		return err
	}
	var errs []error
	for _, dir := range slices.Backward(s.Made) {
		// Keep the directory if somebody has put files into it.
		if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTEMPTY) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func sysctlFile(name string) string {
	return filepath.Join("/proc/sys", strings.ReplaceAll(name, ".", "/"))
}

func setSysctl(name, value string) error {
	if err := os.WriteFile(sysctlFile(name), []byte(value), 0); err != nil {
		return fmt.Errorf("set sysctl %s to %s: %w", name, value, err)
	}
	return nil
}

// cleanMachine undoes all changes to this machine.
func (s *state) cleanMachine() error {
	if s.Form != Real {
		return nil
	}
	return errors.Join(s.removeCgroups(), s.restore())
}
