// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestSuggestedRevisionServices(t *testing.T) {
	backend := server("api", "")
	for _, row := range []struct {
		name, input         string
		suggests, namesCall bool
	}{
		{"blue/green backend", calling("web", "api") + backend, true, true},
		{"no visible call", server("web", "") + backend, true, false},
		{"headless Service", calling("web", "peers") + backend + withServiceField(service("peers", "api"), "clusterIP: None"), true, false},
		{"in-place backend", calling("web", "api") + recreated(backend), false, false},
		{"in-place caller", recreated(calling("web", "api")) + backend, false, false},
		{"own Service", calling("web", "web"), false, false},
	} {
		text := write(t, row.input, Options{})
		var uncommented struct {
			Spec struct{ RevisionServices bool }
		}
		err := yaml.Unmarshal([]byte(strings.Replace(text, "# revisionServices: true\n", "revisionServices: true\n", 1)), &uncommented)
		if err != nil || uncommented.Spec.RevisionServices != row.suggests || strings.Contains(text, "web calls api") != row.namesCall {
			t.Errorf("%s: want the setting %t and the call %t, got %v and\n%s", row.name, row.suggests, row.namesCall, err, text)
		}
	}
}
