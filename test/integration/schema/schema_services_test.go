// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

// portsUpTo returns the port numbers from 1 to n.
func portsUpTo(n int64) (numbers []int64) {
	for i := range n {
		numbers = append(numbers, i+1)
	}
	return numbers
}

func goodPorts() map[string]func(*unstructured.Unstructured) {
	return map[string]func(*unstructured.Unstructured){
		"the highest port":     harness.PortsAre(65535),
		"as many ports as fit": harness.PortsAre(portsUpTo(16)...),
	}
}

func portCases() []schemaCase {
	return []schemaCase{
		{"no ports", harness.PortsAre(), "spec.services[0].ports"},
		{"too many ports", harness.PortsAre(portsUpTo(17)...), "must have at most 16 items"},
		{"port 0", harness.PortsAre(0), "spec.services[0].ports[0]"},
		{"port 65536", harness.PortsAre(65536), "spec.services[0].ports[0]"},
		{"a port twice", harness.PortsAre(80, 80), "Duplicate value"},
		{"the name of a port", harness.ServicesAre(harness.FieldsOf{"name": "shop", "ports": []any{"http"}}), "must be of type integer"},
	}
}
