// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package memsize estimates the memory of decoded objects. The size of their JSON says little about it: an empty
// container has two bytes, and takes a kilobyte.
//
//	if memsize.Of(deployment) > limit { … }
//
// WithLimit rejects an oversized response of the API server before the client decodes it.
package memsize

import (
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Of estimates the memory that an object refers to, in bytes.
func Of(object any) int { return referencedBytes(reflect.ValueOf(object)) }

func referencedBytes(v reflect.Value) (bytes int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return 0
		}
		return int(v.Elem().Type().Size()) + referencedBytes(v.Elem())
	case reflect.Slice:
		bytes = v.Len() * int(v.Type().Elem().Size())
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return bytes
		}
		for i := range v.Len() {
			bytes += referencedBytes(v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			bytes += int(v.Type().Key().Size()+v.Type().Elem().Size()) + referencedBytes(entry.Key()) + referencedBytes(entry.Value())
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[metav1.Time]() {
			return 0 // all times share their time zone
		}
		for i := range v.NumField() {
			bytes += referencedBytes(v.Field(i))
		}
	}
	return bytes
}
