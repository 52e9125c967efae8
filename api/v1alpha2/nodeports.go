// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
)

// NodePortsAnnotation has a NodePortChange as JSON, from the write of the manifest until the operator has carried it out.
const NodePortsAnnotation = "countersign.dev/node-ports"

// NodePortChange is a change of a Service that frees node ports. It waits for a promotion, and a rollback does not undo it.
type NodePortChange struct {
	// service is the name of the Service.
	Service string `json:"service"`
	// epoch is the epoch that the Service had when the manifest changed. So an approval does not cover the same change a second time.
	Epoch int64 `json:"epoch"`
	// from has the values that change.
	From Exposure `json:"from"`
	// to has their new values.
	To Exposure `json:"to"`
	// annotations lists the keys of the load balancer's annotations that the manifest has removed, and that stay until the change.
	// +optional
	Annotations []string `json:"annotations,omitempty"`
}

// Exposure is how a Service is reachable through the nodes.
type Exposure struct {
	// type is the type of the Service.
	// +optional
	Type corev1.ServiceType `json:"type,omitempty"`
	// nodePorts maps each port, such as 80/TCP, to its node port. 0 means that it has none.
	// +optional
	NodePorts map[string]int32 `json:"nodePorts,omitempty"`
}

// NodePortKey returns the key of a port in Exposure.NodePorts.
func NodePortKey(port corev1.ServicePort) string {
	return fmt.Sprintf("%d/%s", port.Port, port.Protocol)
}

// Equal reports whether both have the same values.
func (e Exposure) Equal(other Exposure) bool {
	return e.Type == other.Type && maps.Equal(e.NodePorts, other.NodePorts)
}

// ID identifies the change in hashes and signatures.
func (c NodePortChange) ID() string {
	return fmt.Sprintf("%q %d %q %v", c.Service, c.Epoch, c.To.Type, c.To.NodePorts) // fmt sorts the keys of a map
}
