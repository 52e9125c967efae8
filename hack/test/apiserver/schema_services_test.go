// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	portNames  = "several ports need unique names: set services[].ports[].name"
	portTarget = "services[].ports[].targetPort must be a number from 1 to 65535, or the name of a container port"
)

// port returns a port of a Service that the operator creates.
func port(number int, more fieldsOf) fieldsOf {
	p := fieldsOf{"port": int64(number)}
	for k, v := range more {
		p[k] = v
	}
	return p
}

// portsAre sets a Service with ports.
func portsAre(list ...any) func(*unstructured.Unstructured) {
	return servicesAre(fieldsOf{"name": "shop", "ports": append([]any{}, list...)})
}

func goodPorts() map[string]func(*unstructured.Unstructured) {
	numbered := make([]any, 16)
	for i := range numbered {
		numbered[i] = port(i+1, fieldsOf{"name": strings.Repeat("n", i+1)})
	}
	return map[string]func(*unstructured.Unstructured){
		"one port":             portsAre(port(80, nil)),
		"all of a port":        portsAre(port(65535, fieldsOf{"name": "https", "targetPort": "tls", "protocol": "TCP", "appProtocol": "kubernetes.io/h2c"})),
		"a target by number":   portsAre(port(80, fieldsOf{"targetPort": int64(65535)})),
		"a number twice":       portsAre(port(53, fieldsOf{"name": "dns"}), port(53, fieldsOf{"name": "dns-udp", "protocol": "UDP"})),
		"as many ports as fit": portsAre(numbered...),
		"a custom protocol":    portsAre(port(80, fieldsOf{"appProtocol": "https"})),
	}
}

func portCases() []schemaCase {
	one := func(field string, value any) func(*unstructured.Unstructured) {
		return portsAre(port(80, fieldsOf{field: value}))
	}
	tooMany := make([]any, 17)
	for i := range tooMany {
		tooMany[i] = port(i+1, fieldsOf{"name": strings.Repeat("n", i+1)})
	}
	return []schemaCase{
		{"no ports", portsAre(), "spec.services[0].ports"},
		{"too many ports", portsAre(tooMany...), "must have at most 16 items"},
		{"a port without a number", portsAre(fieldsOf{"name": "http"}), "spec.services[0].ports[0].port: Required value"},
		{"port 0", portsAre(port(0, nil)), "spec.services[0].ports[0].port"},
		{"port 65536", portsAre(port(65536, nil)), "spec.services[0].ports[0].port"},
		{"a port twice", portsAre(port(80, fieldsOf{"name": "a"}), port(80, fieldsOf{"name": "b"})), "Duplicate value"},
		{"an invalid port name", one("name", "A_b"), "spec.services[0].ports[0].name"},
		{"a port's name twice", portsAre(port(80, fieldsOf{"name": "a"}), port(81, fieldsOf{"name": "a"})), portNames},
		{"ports without names", portsAre(port(80, nil), port(81, nil)), portNames},
		{"one port without a name", portsAre(port(80, fieldsOf{"name": "a"}), port(81, nil)), portNames},
		{"target 0", one("targetPort", int64(0)), portTarget},
		{"target 65536", one("targetPort", int64(65536)), portTarget},
		{"a target in digits", one("targetPort", "8080"), "spec.services[0].ports[0].targetPort"},
		{"a target with two hyphens", one("targetPort", "a--b"), "spec.services[0].ports[0].targetPort"},
		{"too long a target", one("targetPort", strings.Repeat("x", 16)), "spec.services[0].ports[0].targetPort"},
		{"an unknown protocol", one("protocol", "ICMP"), "spec.services[0].ports[0].protocol"},
		{"an invalid application protocol", one("appProtocol", "a b"), "spec.services[0].ports[0].appProtocol"},
		{"an application protocol with an invalid prefix", one("appProtocol", "a..b/c"), "spec.services[0].ports[0].appProtocol"},
		{"a node port", one("nodePort", int64(30080)), `unknown field "spec.services[0].ports[0].nodePort"`},
	}
}
