// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package text_test

import (
	"testing"

	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/text"
)

// TestOneLine checks that a name cannot add a line to a message.
func TestOneLine(t *testing.T) {
	t.Run("sec/159", func(t *testing.T) {
		for in, want := range map[string]string{
			"app\n  Normal  ReleaseApproved": "app   Normal  ReleaseApproved",
			"a\r\x1b[2J\u2028b\u202ec":       "a  [2J b c",
			"Café, 日本":                       "Café, 日本",
		} {
			s := effect.Output{}
			if s.RecordEvent("x", in); s.Events[0].Message != want || text.Clip(in, 99) != want {
				t.Errorf("%q becomes %q and %q, want %q", in, s.Events[0].Message, text.Clip(in, 99), want)
			}
		}
	})
}

func TestSentences(t *testing.T) {
	for _, tc := range []struct {
		want  string
		parts []string
	}{
		{"A Pod is missing. Scale up", []string{"A Pod is missing", "", "Scale up"}},
		{"A Pod is missing", []string{"", "A Pod is missing"}},
		{"", nil},
	} {
		if got := text.Sentences(tc.parts...); got != tc.want {
			t.Errorf("sentences(%q) is %q, want %q", tc.parts, got, tc.want)
		}
	}
}
