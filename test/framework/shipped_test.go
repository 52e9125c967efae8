// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestPartsRunAsShipped(t *testing.T) {
	for _, part := range []struct{ file, flag string }{{"operator.yaml", "--webhook=false"}, {"webhook.yaml", "--controller=false"}} {
		as, err := readShipped(part.file)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(as.args, part.flag) || !slices.Contains(as.args, "--namespace="+SystemNamespace) {
			t.Errorf("%s: the arguments are %q", part.file, as.args)
		}
		if strings.Contains(strings.Join(as.args, " "), "$(") {
			t.Errorf("%s: a variable is left in %q", part.file, as.args)
		}
		if as.memory < 64<<20 {
			t.Errorf("%s: the memory limit is %d bytes", part.file, as.memory)
		}
	}
}

// TestPriority checks that the operator and the webhook have the highest priority. Otherwise, Pods
// of tenants could evict them.
func TestPriority(t *testing.T) {
	t.Run("sec/124", func(t *testing.T) {
		for _, name := range []string{"operator", "webhook"} {
			raw, err := os.ReadFile("../../config/manager/" + name + ".yaml")
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(raw), "\n      priorityClassName: system-node-critical\n") {
				t.Errorf("sec/124: the Pods of the %s do not have the highest priority", name)
			}
		}
	})
}
