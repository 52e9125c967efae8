// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package propagation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestWithoutEffect(t *testing.T) {
	all := Metadata{Labels: map[string]string{"a": "1", "b": "1", "c": "1"}, Annotations: map[string]string{"a": "1"}}
	// spell writes the keys of annotations in upper case.
	spell := func(m Metadata) string {
		annotations := strings.Join(slices.Sorted(maps.Keys(m.Annotations)), "")
		return strings.Join(slices.Sorted(maps.Keys(m.Labels)), "") + strings.ToUpper(annotations)
	}
	for name, tc := range map[string]struct{ required, trigger, want string }{
		"no effect":                     {trigger: "x", want: "abcA"},
		"an injector for all objects":   {want: "abcA"},
		"a label":                       {trigger: "a", want: "bcA"},
		"an annotation":                 {trigger: "A", want: "abc"},
		"two keys together":             {trigger: "ab", want: "acA"},
		"a required key":                {required: "c", trigger: "x", want: "abcA"},
		"a required key and an effect":  {required: "c", trigger: "b", want: "acA"},
		"a required key with an effect": {required: "c", trigger: "c", want: "abcA"},
	} {
		t.Run(name, func(t *testing.T) {
			admit := func(m Metadata) string {
				if !strings.Contains(spell(m), tc.required) {
					return ""
				}
				return fmt.Sprint("sidecar: ", strings.Contains(spell(m), tc.trigger))
			}
			// Each dry run fails once, until none is left to fail.
			for failing := 1; ; failing++ {
				calls := 0
				got, err := all.WithoutEffect(admit(all), func(m Metadata) (string, error) {
					calls++
					if calls == failing {
						return "", errors.New("timeout")
					}
					return admit(m), nil
				})
				if (err != nil) != (calls >= failing) {
					t.Fatalf("dry run %d of %d fails, and it returns %v", failing, calls, err)
				}
				if err != nil {
					continue
				}
				if spell(got) != tc.want {
					t.Errorf("it keeps %s, want %s", spell(got), tc.want)
				}
				return
			}
		})
	}
}
