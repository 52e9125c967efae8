// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// checkpoint is the state of a run after a phase.
type checkpoint struct {
	Settings string
	Figures  figures
	// Data is the name of the directory with the objects of the cluster.
	Data string
}

func (t *trial) checkpointFile() string { return filepath.Join(t.state, "checkpoint") }

// resume returns the figures of the phases that an earlier run has finished, and makes the stand start with its objects.
func (t *trial) resume() (figures, error) {
	if t.state == "" {
		return figures{}, nil
	}
	raw, err := os.ReadFile(t.checkpointFile())
	if errors.Is(err, fs.ErrNotExist) {
		return figures{}, os.MkdirAll(t.state, 0o700)
	}
	var saved checkpoint
	if err := errors.Join(err, gob.NewDecoder(bytes.NewReader(raw)).Decode(&saved)); err != nil {
		return nil, fmt.Errorf("read %s: %w", t.checkpointFile(), err)
	}
	if saved.Settings != t.settings {
		return nil, fmt.Errorf("%s has a run with %s; use these options or another directory", t.state, saved.Settings)
	}
	fmt.Fprintf(t.stand.Progress, "resuming from %s, which has the figures of all finished phases\n", t.state)
	t.stand.Data = filepath.Join(t.state, saved.Data)
	return saved.Figures, nil
}

// save replaces the checkpoint. If it is interrupted, the earlier one stays valid.
func (m *meter) save() error {
	if m.state == "" {
		return nil
	}
	data, err := os.MkdirTemp(m.state, "etcd-")
	if err != nil {
		return err
	}
	var raw bytes.Buffer
	next := m.checkpointFile() + ".next"
	err = errors.Join(
		m.s.Plane.SaveData(data),
		gob.NewEncoder(&raw).Encode(checkpoint{Settings: m.settings, Figures: m.figures, Data: filepath.Base(data)}),
		os.WriteFile(next, raw.Bytes(), 0o600),
	)
	if err != nil {
		return fmt.Errorf("save the run in %s: %w", m.state, err)
	}
	if err := os.Rename(next, m.checkpointFile()); err != nil {
		return err
	}
	earlier := m.stand.Data
	m.stand.Data = data
	return os.RemoveAll(earlier)
}
