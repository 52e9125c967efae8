// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package digest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/gowebpki/jcs"
)

// maxInteger is the largest integer that JSON numbers represent exactly (RFC 8785 appendix D, RFC
// 7493 section 2.2).
const maxInteger = 1<<53 - 1

// Canonical returns the canonical JSON of v according to RFC 8785. Equal values have the same text,
// with sorted members and one format for numbers and strings.
//
// It returns an error if different values would have the same text. Integers beyond 2^53-1 lose
// their last digits, and invalid UTF-8 becomes U+FFFD. It also rejects values without JSON, such as
// NaN, and duplicate members.
func Canonical(v any) ([]byte, error) {
	raw, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode as JSON: %w", err)
	}
	if err := checkLossless(raw); err != nil {
		return nil, err
	}
	canonical, err := jcs.Transform(raw)
	if err != nil {
		return nil, fmt.Errorf("encode as canonical JSON: %w", err)
	}
	if err := checkLossless(canonical); err != nil {
		return nil, err
	}
	return canonical, nil
}

// checkLossless rejects a JSON text that could stand for several different values. Canonical also calls it before
// jcs.Transform, because that function rounds long integers.
func checkLossless(raw []byte) error {
	for i := 0; i < len(raw); {
		switch c := raw[i]; {
		case c == '"':
			end, err := endOfString(raw, i)
			if err != nil {
				return err
			}
			i = end
		case c == '-' || ('0' <= c && c <= '9'):
			end := i + 1
			for end < len(raw) && bytes.IndexByte([]byte("0123456789+-.eE"), raw[end]) >= 0 {
				end++
			}
			if err := checkExactNumber(string(raw[i:end])); err != nil {
				return err
			}
			i = end
		default:
			i++
		}
	}
	return nil
}

// endOfString returns the index after a string, or an error if the string was not valid UTF-8. encoding/json
// replaces invalid UTF-8 with the escape sequence of U+FFFD, but does not escape a real U+FFFD.
func endOfString(raw []byte, start int) (int, error) {
	for i := start + 1; i < len(raw); i++ {
		switch raw[i] {
		case '"':
			return i + 1, nil
		case '\\':
			if bytes.HasPrefix(raw[i+1:], []byte("ufffd")) {
				return 0, errors.New("a string is not valid UTF-8; encode it as UTF-8")
			}
			i++
		}
	}
	return len(raw), nil
}

// checkExactNumber rejects integers that a JSON number cannot represent exactly.
func checkExactNumber(number string) error {
	if bytes.ContainsAny([]byte(number), ".eE") {
		return nil
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil || n > maxInteger || n < -maxInteger {
		return fmt.Errorf("the number %.32s is too large to be exact in JSON; write one from -%d to %d", number, maxInteger, maxInteger)
	}
	return nil
}

// removeEmptyMembers removes null members and empty lists, because they mean the same as an omitted field. It
// keeps empty objects, because they have a meaning. For example, an empty namespaceSelector selects
// all namespaces.
func removeEmptyMembers(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, member := range v {
			member = removeEmptyMembers(member)
			list, isList := member.([]any)
			isEmptyList := isList && len(list) == 0
			if member == nil || isEmptyList {
				delete(v, key)
			} else {
				v[key] = member
			}
		}
	case []any:
		for i := range v {
			v[i] = removeEmptyMembers(v[i])
		}
	}
	return v
}
