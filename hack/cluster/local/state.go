// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/countersign/countersign/hack/cluster/build"
)

// Form is the kind of a cluster.
type Form string

const (
	// Real runs a kubelet, containers and kube-proxy in separate Linux namespaces. It needs root on
	// Linux.
	Real Form = "real"
	// Fake runs a real control plane on loopback and a simulated node, which runs no containers.
	Fake Form = "fake"
	// Existing is the cluster of $KUBECONFIG.
	Existing Form = "existing"
)

// DefaultName is the default name of a cluster.
const DefaultName = "local"

// NameVariable is the environment variable with the name of the cluster.
const NameVariable = "COUNTERSIGN_NAME"

// FormVariable is the environment variable with the form of the cluster.
const FormVariable = "COUNTERSIGN_CLUSTER"

// MeantName returns the name of the cluster to use without a flag: the one in which this process
// runs, or that of the environment.
func MeantName() string { return cmp.Or(Inside(), os.Getenv(NameVariable), DefaultName) }

// MeantNameInShell is MeantName as an expression of sh.
const MeantNameInShell = "${" + inside + ":-${" + NameVariable + ":-" + DefaultName + "}}"

// state is the recorded state of a cluster. It is written before anything is created, so that Down
// can clean up after a crash.
type state struct {
	Name       string           `json:"name"`
	Form       Form             `json:"form"`
	Kubernetes build.Kubernetes `json:"kubernetes,omitempty"`
	Nodes      int              `json:"nodes,omitempty"`
	Pid        int              `json:"pid,omitempty"`
	Started    string           `json:"started,omitempty"` // distinguishes the process from a later one with the same PID
	Ready      bool             `json:"ready"`
	Made       []string         `json:"made,omitempty"` // empty directories that were created on this machine as mount points
}

var nameRule = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,18}[a-z0-9])?$`)

func clustersDir() (string, error) {
	cache, err := build.CacheDir()
	return filepath.Join(cache, "clusters"), err
}

func stateDir(name string) (string, error) {
	if !nameRule.MatchString(name) {
		return "", fmt.Errorf("%q is not a valid cluster name; use up to 20 of a-z, 0-9 and -, beginning with a letter", name)
	}
	dir, err := clustersDir()
	return filepath.Join(dir, name), err
}

// load reads the state of a cluster. It returns fs.ErrNotExist if the cluster does not exist.
func load(name string) (*state, error) {
	dir, err := stateDir(name)
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(filepath.Join(dir, "state.json"))
	if err != nil {
		return nil, err
	}
	s := &state{}
	if err := json.Unmarshal(data, s); err != nil {
		return nil, fmt.Errorf("state of cluster %s: %w", name, err)
	}
	return s, nil
}

func (s *state) dir() string {
	dir, err := stateDir(s.Name)
	if err != nil { // stateDir checked the name when the state was created
		panic(err)
	}
	return dir
}

func (s *state) file(name string) string { return filepath.Join(s.dir(), name) }

func (s *state) save() error {
	if err := os.MkdirAll(s.dir(), 0o700); err != nil {
		return err
	}
	aside := s.file("state.json.new")
	if err := writeJSON(aside, s); err != nil {
		return err
	}
	return os.Rename(aside, s.file("state.json"))
}

// alive reports whether the cluster's first process still runs.
func (s *state) alive() bool { return s.Pid > 0 && sameProcess(s.Pid, s.Started) }

// all reads the states of all clusters of this user.
func all() ([]*state, error) {
	dir, err := clustersDir()
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []*state
	for _, e := range entries {
		if !e.IsDir() || !nameRule.MatchString(e.Name()) {
			continue
		}
		s, err := load(e.Name())
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		out = append(out, s)
	}
	return out, nil
}
