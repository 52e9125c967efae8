// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestAllMissingProgramsAreNamedWithOneCommand(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	err := ensurePrograms(t.Context(), io.Discard, t.TempDir(), []string{"nft", "gitea", "influxd", "traefik", "gitea"})
	if !errors.Is(err, ErrMissing) {
		t.Fatalf("got %v", err)
	}
	names, command, _ := strings.Cut(err.Error(), "\n")
	if !strings.Contains(names, "lacks nft, gitea, influxd, traefik.") {
		t.Errorf("the message is %q", names)
	}
	for _, want := range []string{"conda-forge gitea", "conda-forge traefik", "nftables influxdb"} {
		if !strings.Contains(command, want) || strings.Contains(command, "\n") {
			t.Errorf("want one line with %q, got %q", want, command)
		}
	}
}
