// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

func ListsServices(names ...string) func(*unstructured.Unstructured) {
	var services []any
	for _, name := range names {
		services = append(services, FieldsOf{"name": name})
	}
	return Set("spec.services", services)
}

func Into(t *testing.T, o map[string]any, typed any) {
	t.Helper()
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o, typed); err != nil {
		t.Fatal(err)
	}
}

// All combines several changes.
func All(changes ...func(*unstructured.Unstructured)) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		for _, c := range changes {
			c(o)
		}
	}
}

// Set changes a field. Dots separate the parts of the path, and a tilde stands for a dot in a key.
func Set(path string, value any) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		if err := unstructured.SetNestedField(o.Object, value, Fields(path)...); err != nil {
			panic(err)
		}
	}
}

func Fields(path string) []string {
	parts := strings.Split(path, ".")
	for i := range parts {
		parts[i] = strings.ReplaceAll(parts[i], "~", ".")
	}
	return parts
}

func Drop(path string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		unstructured.RemoveNestedField(o.Object, Fields(path)...)
	}
}

// Annotate sets an annotation, or removes it if value is empty.
func Annotate(key, value string) func(*unstructured.Unstructured) {
	return mark("annotations", key, value)
}

// Label sets a label, or removes it if value is empty.
func Label(key, value string) func(*unstructured.Unstructured) { return mark("labels", key, value) }

func mark(where, key, value string) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		if value == "" {
			unstructured.RemoveNestedField(o.Object, "metadata", where, key)
			return
		}
		if err := unstructured.SetNestedField(o.Object, value, "metadata", where, key); err != nil {
			panic(err)
		}
	}
}

type FieldsOf = map[string]any

// Running returns a check with a Job, which has no port.
func Running(more FieldsOf) FieldsOf {
	j := FieldsOf{"template": FieldsOf{"spec": FieldsOf{"containers": []any{FieldsOf{"name": "test", "image": "registry/test:v1"}}}}}
	for k, v := range more {
		j[k] = v
	}
	return FieldsOf{"name": "e2e", "job": j}
}

// PortsAre sets a Service with the ports that the candidate must serve.
func PortsAre(numbers ...int64) func(*unstructured.Unstructured) {
	list := []any{}
	for _, n := range numbers {
		list = append(list, n)
	}
	return ServicesAre(FieldsOf{"name": "shop", "ports": list})
}

// First changes a field of the first entry of a list.
func First(path, field string, value any) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		list, _, err := unstructured.NestedSlice(o.Object, Fields(path)...)
		if err != nil || len(list) == 0 {
			panic(fmt.Sprintf("%s has no entries: %v", path, err))
		}
		entry := list[0].(map[string]any)
		if value == nil {
			delete(entry, field)
		} else {
			entry[field] = value
		}
		Set(path, list)(o)
	}
}

func Checks(stage string, list ...any) func(*unstructured.Unstructured) {
	return Set("spec.checks", map[string]any{stage: list})
}

func ServicesAre(list ...any) func(*unstructured.Unstructured) { return Set("spec.services", list) }

// WorkloadsAre replaces spec.template with spec.workloads.
func WorkloadsAre(workloads ...any) func(*unstructured.Unstructured) {
	return All(Drop("spec.template"), Set("spec.workloads", append([]any{}, workloads...)))
}

// WorkloadWith returns an entry of spec.workloads. The arguments are pairs of a field and its value.
func WorkloadWith(name string, pairs ...any) FieldsOf {
	workload := FieldsOf{"name": name}
	for i := 0; i < len(pairs); i += 2 {
		workload[pairs[i].(string)] = pairs[i+1]
	}
	return workload
}

var WithoutServices = All(Drop("spec.services"), Drop("spec.checks"))
