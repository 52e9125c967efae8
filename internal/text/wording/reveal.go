// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package wording

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// Hidden reports whether a character is invisible, only looks like a space, or changes the direction of text.
func Hidden(r rune) bool {
	const blankBraille = '\u2800'
	if unicode.IsControl(r) || r == blankBraille {
		return true
	}
	return r > unicode.MaxASCII &&
		unicode.In(r, unicode.Cf, unicode.Z, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector)
}

// Reveal replaces the characters that could deceive a reader by their codes. It keeps line breaks.
//
// These are the Hidden characters, and letters that only look Latin in a word or host name that also has Latin letters.
// For example, pay.example.com with a Cyrillic a becomes p\u0430y.example.com. A Russian or Greek sentence stays as it is.
func Reveal(text string) string {
	text = replaceByCodes(text, func(r rune) bool { return r != '\n' && Hidden(r) })
	if !strings.ContainsFunc(text, looksLatin) {
		return text
	}
	return wordOrHost.ReplaceAllStringFunc(text, func(word string) string {
		if !latinLetter.MatchString(word) {
			return word
		}
		return replaceByCodes(word, looksLatin)
	})
}

var (
	wordOrHost  = regexp.MustCompile(`[\pL\pN_.]+`)
	latinLetter = regexp.MustCompile(`[A-Za-z]`)
)

// latinVariants are the phonetic letters, the symbols that look like letters, and the full-width and mathematical alphabets.
var latinVariants = &unicode.RangeTable{
	R16: []unicode.Range16{{Lo: 0x0250, Hi: 0x02AF, Stride: 1}, {Lo: 0x2100, Hi: 0x217F, Stride: 1}, {Lo: 0xFF10, Hi: 0xFF5A, Stride: 1}},
	R32: []unicode.Range32{{Lo: 0x1D400, Hi: 0x1D7FF, Stride: 1}},
}

func looksLatin(r rune) bool {
	return r > unicode.MaxLatin1 && unicode.In(r, unicode.Cyrillic, unicode.Greek, unicode.Armenian, unicode.Cherokee, latinVariants)
}

func replaceByCodes(text string, matches func(rune) bool) string {
	var b strings.Builder
	for _, r := range text {
		if matches(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
