// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// portsAre sets a Service with the ports that the candidate must serve.
func portsAre(numbers ...int64) func(*unstructured.Unstructured) {
	list := []any{}
	for _, n := range numbers {
		list = append(list, n)
	}
	return servicesAre(fieldsOf{"name": "shop", "ports": list})
}

// portsUpTo returns the port numbers from 1 to n.
func portsUpTo(n int64) (numbers []int64) {
	for i := range n {
		numbers = append(numbers, i+1)
	}
	return numbers
}

func goodPorts() map[string]func(*unstructured.Unstructured) {
	return map[string]func(*unstructured.Unstructured){
		"the highest port":     portsAre(65535),
		"as many ports as fit": portsAre(portsUpTo(16)...),
	}
}

func portCases() []schemaCase {
	return []schemaCase{
		{"no ports", portsAre(), "spec.services[0].ports"},
		{"too many ports", portsAre(portsUpTo(17)...), "must have at most 16 items"},
		{"port 0", portsAre(0), "spec.services[0].ports[0]"},
		{"port 65536", portsAre(65536), "spec.services[0].ports[0]"},
		{"a port twice", portsAre(80, 80), "Duplicate value"},
		{"the name of a port", servicesAre(fieldsOf{"name": "shop", "ports": []any{"http"}}), "must be of type integer"},
	}
}
