// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

const (
	maxTypeErrors = 8
	// maxQuotedText limits each value and each map key that an error quotes, in characters.
	maxQuotedText = 64
)

// adviceByType has the types whose JSON form differs from their Go form.
var adviceByType = map[reflect.Type]string{
	reflect.TypeFor[metav1.Duration]():    "write a duration with the unit h, m or s, such as 30m, or 168h for 7 days",
	reflect.TypeFor[metav1.Time]():        "write a time such as 2026-12-24T18:00:00Z",
	reflect.TypeFor[resource.Quantity]():  "write a quantity such as 500m or 128Mi",
	reflect.TypeFor[intstr.IntOrString](): "write a whole number or a string",
}

// TypeErrors explains why a JSON object cannot be decoded into target. Each entry names a field and its fix, such as
//
//	spec.checks.postPromotion[0].http.statuses[0] is 200; write it in quotes: "200"
//
// The API server calls mutating webhooks before it validates the schema, and a Pod template has no schema. Users would
// otherwise get the error of Go's decoder, which names Go types, and no field at all for a duration.
func TypeErrors(raw []byte, target any) []string {
	var found typeErrors
	found.checkValue("", raw, reflect.TypeOf(target))
	return found
}

type typeErrors []string

func (e *typeErrors) checkValue(path string, raw []byte, want reflect.Type) {
	if len(*e) == maxTypeErrors {
		return
	}
	for want.Kind() == reflect.Pointer {
		want = want.Elem()
	}
	var fields map[string]json.RawMessage
	var items []json.RawMessage
	isStruct := want.Kind() == reflect.Struct && adviceByType[want] == ""
	isList := want.Kind() == reflect.Slice && want.Elem().Kind() != reflect.Uint8
	switch {
	case isStruct && json.Unmarshal(raw, &fields) == nil:
		e.checkFields(path, fields, want)
	case want.Kind() == reflect.Map && json.Unmarshal(raw, &fields) == nil:
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			e.checkValue(fmt.Sprintf("%s[%.*q]", path, maxQuotedText, key), fields[key], want.Elem())
		}
	case isList && json.Unmarshal(raw, &items) == nil:
		for i, item := range items {
			e.checkValue(fmt.Sprintf("%s[%d]", path, i), item, want.Elem())
		}
	case path != "" && json.Unmarshal(raw, reflect.New(want).Interface()) != nil:
		*e = append(*e, fmt.Sprintf("%s is %s; %s", strings.TrimPrefix(path, "."), describeJSON(raw), adviceFor(want, raw)))
	}
}

func (e *typeErrors) checkFields(path string, fields map[string]json.RawMessage, want reflect.Type) {
	for field := range want.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		raw, isSet := fields[name]
		switch {
		case name == "" && field.Anonymous && field.Type.Kind() == reflect.Struct:
			e.checkFields(path, fields, field.Type)
		case isSet && name != "" && name != "-":
			e.checkValue(path+"."+name, raw, field.Type)
		}
	}
}

func describeJSON(raw []byte) string {
	switch raw[0] {
	case '{':
		return "an object"
	case '[':
		return "a list"
	}
	return fmt.Sprintf("%.*s", maxQuotedText, raw)
}

func adviceFor(want reflect.Type, raw []byte) string {
	if advice := adviceByType[want]; advice != "" {
		return advice
	}
	switch want.Kind() {
	case reflect.String:
		if raw[0] == '{' || raw[0] == '[' {
			return "write a single string"
		}
		return fmt.Sprintf("write it in quotes: %.*q", maxQuotedText, raw)
	case reflect.Bool:
		return "write true or false, without quotes"
	case reflect.Slice:
		return "write a list"
	case reflect.Struct, reflect.Map:
		return "write an object with keys and values"
	}
	return "write a whole number of at most 9 digits, without quotes or a unit"
}
