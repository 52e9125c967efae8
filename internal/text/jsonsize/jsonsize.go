// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package jsonsize estimates the memory that JSON needs, before it is decoded. The length of the input is not a useful bound:
// each item of "containers":[0,0,0] has two bytes, and encoding/json allocates a 400-byte Container for it despite the type error.
package jsonsize

import (
	"encoding/json"
	"errors"
)

// Limits for the estimated size of decoded tenant data, in bytes.
const (
	// SmallLimit applies to a page of a list, an annotation, or an object that is read only for a warning.
	SmallLimit = 4 << 20
	// ObjectLimit applies to a single object. It fits a Deployment with 10,000 environment variables and their managed fields.
	ObjectLimit = 16 << 20
)

// Estimated costs, in bytes.
const (
	valueBytes  = 64  // a map entry, or an item of a []any
	mapBytes    = 320 // the first eight slots of a map[string]any
	structBytes = 448 // an item of a typed slice, such as a Container
)

// ErrTooLarge means that the input was not decoded, because the result would exceed the limit.
var ErrTooLarge = errors.New("the data has too many fields or list items")

// Of estimates the decoded size of data in bytes, for any target type. It does not allocate.
func Of(data []byte) int { return estimate(data, structBytes) }

// Unmarshal calls json.Unmarshal, unless the estimated result exceeds limit bytes.
func Unmarshal(data []byte, into any, limit int) error {
	itemBytes := structBytes
	if _, isUntyped := into.(*any); isUntyped {
		itemBytes = valueBytes
	}
	if estimate(data, itemBytes) > limit {
		return ErrTooLarge
	}
	return json.Unmarshal(data, into)
}

// estimate counts each element as a list item, until a colon shows that it is a field.
func estimate(data []byte, itemBytes int) int {
	size := len(data)
	var previous byte // the last delimiter
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			i = endOfString(data, i)
			continue
		case '[', ',':
			size += itemBytes
		case ':':
			switch previous {
			case '{':
				size += mapBytes + valueBytes
			case ',':
				size += valueBytes - itemBytes
			}
		case '{':
		default:
			continue
		}
		previous = data[i]
	}
	return size
}

// endOfString returns the position of the quote that closes the string at start.
func endOfString(data []byte, start int) int {
	for i := start + 1; i < len(data); i++ {
		switch data[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return len(data)
}
