// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package wording

import (
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for seconds, want := range map[int32]string{
		-5: "0 seconds", 1: "1 second", 60: "1 minute", 90: "90 seconds", 150: "2 minutes 30 seconds", 600: "10 minutes",
		3600: "1 hour", 5400: "1 hour 30 minutes", 86400: "24 hours", 90000: "25 hours", 604800: "7 days",
	} {
		if got := Seconds(seconds); got != want {
			t.Errorf("%d seconds are %q, want %q", seconds, got, want)
		}
	}
}

func TestTimes(t *testing.T) {
	now := time.Date(2027, 3, 4, 14, 30, 0, 0, time.UTC)
	for age, want := range map[time.Duration][2]string{
		-time.Second:     {"just now", "14:30 UTC"},
		70 * time.Second: {"1 minute ago", "14:28 UTC"},
		15 * time.Hour:   {"15 hours ago", "23:30 UTC on Mar 3"},
		72 * time.Hour:   {"3 days ago", "14:30 UTC on Mar 1"},
	} {
		at := now.Add(-age)
		if got := [2]string{Ago(at, now), Clock(at, now)}; got != want {
			t.Errorf("%s ago: got %q, want %q", age, got, want)
		}
	}
}

func TestReveal(t *testing.T) {
	for text, want := range map[string]string{
		"two\nlines":                 "two\nlines",
		"pay\u200b.example.com":      `pay\u200b.example.com`,
		"https://p\u0430y.example":   `https://p\u0430y.example`,
		"\u0440\u0430\u0443.example": `\u0440\u0430\u0443.example`,
		"\uff50ay":                   `\uff50ay`,
		"Größe in µs, für José":      "Größe in µs, für José",
		"text: \u043f\u0440\u0438":   "text: \u043f\u0440\u0438",
	} {
		if got := Reveal(text); got != want {
			t.Errorf("Reveal(%+q) = %+q, want %+q", text, got, want)
		}
	}
}

func TestOneLine(t *testing.T) {
	for _, hidden := range "\x00\x1f\x7f\u0080\u009f\u2028\u2029\u202a\u202e\u2066\u2069" {
		if got := OneLine("a" + string(hidden) + "b"); got != "a b" {
			t.Errorf("%U becomes %q", hidden, got)
		}
	}
	const shown = " ~\u00a0\u00e9\u2027\u202f\u2065\u206a\u65e5"
	if got := OneLine(shown); got != shown {
		t.Errorf("%q becomes %q", shown, got)
	}
}
