// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"strings"
	"testing"
	"time"
)

// rotated returns a set whose first key was replaced n times, each time with an overlap until the given time.
func rotated(n int, until time.Time) KeySet {
	set := KeySet{Keys: []Key{NewKey(NewSigner(key(0)).Public(), "a", aVote().At)}}
	for i := range n {
		set = set.Rotated(NewKey(NewSigner(key(byte(i+1))).Public(), "b", aVote().At), until)
	}
	return set
}

func formatted(t *testing.T, set KeySet) string {
	t.Helper()
	text, err := set.Format()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestOnlyValidKeySetsAreParsed(t *testing.T) {
	set, full := rotated(0, time.Time{}), rotated(MaxKeys+3, aVote().At)
	if len(full.Keys) != MaxKeys {
		t.Fatalf("after many rotations, there are %d keys", len(full.Keys))
	}
	good := formatted(t, set)
	for _, text := range []string{good, formatted(t, full)} {
		if _, err := ParseKeySet(text); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{
		"empty": "", "no keys": `{"keys":[]}`, "unknown field": strings.Replace(good, "{", `{"x":1,`, 1), "more": good + "{}",
		"other name":         strings.Replace(good, set.Current().ID, "0123456789abcdef", 1),
		"no slot":            strings.Replace(good, `"slot": "a"`, `"slot": "c"`, 1),
		"current expires":    strings.Replace(good, `"slot"`, `"trustedUntil": "2026-03-02T12:00:00Z", "slot"`, 1),
		"old never expires":  formatted(t, KeySet{Keys: []Key{full.Current(), set.Current()}}),
		"too many":           formatted(t, KeySet{Keys: append(full.Keys, full.Keys[1])}),
		"short key":          strings.Replace(good, set.Current().Public, "AAAA", 1),
		"no key, and its ID": strings.NewReplacer(set.Current().Public, "", set.Current().ID, KeyID(nil)).Replace(good),
	} {
		if set, err := ParseKeySet(text); err == nil {
			t.Errorf("%s: parsed as %v", name, set)
		}
	}
}

// An earlier key is trusted until its overlap ends. A later rotation can only shorten that time.
func TestOverlapOfKeys(t *testing.T) {
	end := aVote().At.Add(time.Hour)
	next := NewKey(NewSigner(key(9)).Public(), "a", aVote().At)
	damaged := rotated(1, end)
	damaged.Keys[1].Public = "AAAA"
	for name, tc := range map[string]struct {
		set              KeySet
		at               time.Time
		trusted, retired int
	}{
		"during the overlap": {rotated(1, end), end.Add(-1), 2, 0},
		"after the overlap":  {rotated(1, end), end, 1, 1},
		"a longer overlap":   {rotated(1, end).Rotated(next, end.Add(time.Hour)), end, 2, 1},
		"a shorter overlap":  {rotated(1, end).Rotated(next, end.Add(-1)), end.Add(-1), 1, 2},
		"a damaged key":      {damaged, end.Add(-1), 1, 0},
	} {
		if keys := tc.set.At(tc.at); len(keys.Trusted) != tc.trusted || len(keys.Retired) != tc.retired {
			t.Errorf("%s: %d keys are trusted, and %d are retired", name, len(keys.Trusted), len(keys.Retired))
		}
	}
}
