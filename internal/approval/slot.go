// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import "strings"

// maxSlot is the longest slot that Kubernetes accepts, because it is the name part of an annotation
// key.
const maxSlot = 63

// anySlot is a placeholder for users whose name gives no free slot.
const anySlot = "my-name"

// SuggestSlot suggests a free slot for a user's first vote, based on their name. The slot never proves who
// voted.
func SuggestSlot(user string, taken func(slot string) bool) string {
	name, _, _ := strings.Cut(user, "@")
	for _, candidate := range []string{name, user} {
		slot := strings.Trim(strings.Map(slotCharacter, candidate), "-_.")
		slot = strings.TrimRight(slot[:min(len(slot), maxSlot)], "-_.")
		if slot != "" && !taken(slot) {
			return slot
		}
	}
	return anySlot
}

func slotCharacter(c rune) rune {
	isLetter := (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')
	isDigit := c >= '0' && c <= '9'
	if isLetter || isDigit || c == '.' || c == '_' {
		return c
	}
	return '-'
}
