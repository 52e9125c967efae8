// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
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
