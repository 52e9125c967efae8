// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// ServiceRef names a Service that routes traffic to the active color.
// +kubebuilder:validation:XValidation:rule="!has(self.previewName) || self.previewName != self.name",message="services[].previewName must differ from services[].name"
// +kubebuilder:validation:XValidation:rule="!has(self.ports) || self.ports.size() < 2 || self.ports.all(p, has(p.name) && self.ports.exists_one(q, has(q.name) && q.name == p.name))",message="several ports need unique names: set services[].ports[].name"
type ServiceRef struct {
	// name is the name of the Service in the Release's namespace.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=55
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// previewName is the name of the Service that routes to the candidate. If it does not exist,
	// the operator creates it with the ports of the active Service. Defaults to the name of the
	// active Service with the suffix -preview, for example shop-preview.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	PreviewName string `json:"previewName,omitempty"`
	// ports lists the ports of the Service. If the Service does not exist, the operator
	// creates it with these ports and type ClusterIP. It has no endpoints until the
	// first promotion. If the Service has other ports, they change together with its
	// selector, at the promotion and at a rollback. If unset,
	// create the Service yourself. The ports of its manifest then switch in the same way.
	// +optional
	// +listType=map
	// +listMapKey=port
	// +listMapKey=protocol
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=16
	Ports []ServicePort `json:"ports,omitempty"`
}

// PreviewServiceName returns the name of the preview Service.
func (s ServiceRef) PreviewServiceName() string {
	if s.PreviewName != "" {
		return s.PreviewName
	}
	return s.Name + "-preview"
}

// HasService reports whether a list has a Service with this name.
func HasService(refs []ServiceRef, name string) bool {
	return slices.ContainsFunc(refs, func(s ServiceRef) bool { return s.Name == name })
}

// Routes reports whether the active revision has a Service. Without an active revision,
// it has none.
func (a *ActiveStatus) Routes(service string) bool {
	return a != nil && HasService(a.Services, service)
}

// RoutedServices returns the Services of the spec, followed by others that the active
// revision or a switch in progress routes.
func (r *Release) RoutedServices() []ServiceRef {
	refs := slices.Clone(r.Spec.Services)
	add := func(more []ServiceRef) {
		for _, s := range more {
			if !HasService(refs, s.Name) {
				refs = append(refs, s)
			}
		}
	}
	if a := r.Status.Active; a != nil {
		add(a.Services)
	}
	if sw := r.Status.Switch; sw.InFlight() {
		add(sw.To.Services)
	}
	return refs
}

// ServicePort is a port of a Service that the operator creates.
// +kubebuilder:validation:XValidation:rule="!has(self.targetPort) || type(self.targetPort) == string || (self.targetPort >= 1 && self.targetPort <= 65535)",message="services[].ports[].targetPort must be a number from 1 to 65535, or the name of a container port"
type ServicePort struct {
	// name is the name of the port. Required if the Service has several ports.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name,omitempty"`
	// port is the port that clients connect to.
	// +required
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=65535
	Port int32 `json:"port"`
	// targetPort is the port of the Pods: a number, or the name of a container port in
	// the template. Defaults to the number in port.
	// +optional
	// +kubebuilder:validation:XIntOrString
	// +kubebuilder:validation:MaxLength=15
	// +kubebuilder:validation:Pattern=`^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$`
	TargetPort *intstr.IntOrString `json:"targetPort,omitempty"`
	// protocol is the transport protocol: TCP, UDP or SCTP. Defaults to TCP.
	// +optional
	// +default="TCP"
	// +kubebuilder:default=TCP
	// +kubebuilder:validation:Enum=TCP;UDP;SCTP
	Protocol corev1.Protocol `json:"protocol,omitempty"`
	// appProtocol is the application protocol, as in a Service. It is a name that IANA
	// lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
	// Defaults to none.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$`
	AppProtocol string `json:"appProtocol,omitempty"`
}

// asServed returns the port with the defaults that the API server fills in.
func (p ServicePort) asServed() corev1.ServicePort {
	out := corev1.ServicePort{Name: p.Name, Port: p.Port, Protocol: p.Protocol, TargetPort: intstr.FromInt32(p.Port)}
	if p.TargetPort != nil {
		out.TargetPort = *p.TargetPort
	}
	if p.AppProtocol != "" {
		out.AppProtocol = &p.AppProtocol
	}
	if out.Protocol == "" {
		out.Protocol = corev1.ProtocolTCP
	}
	return out
}

// ServedPorts returns the ports with the defaults that the API server fills in. It
// returns nil if the spec lists none.
func (s ServiceRef) ServedPorts() (ports []corev1.ServicePort) {
	for _, p := range s.Ports {
		ports = append(ports, p.asServed())
	}
	return ports
}

// ApprovedPorts returns the ports that an approval covers: those of the spec or, if it lists
// none, the given ones of the Service.
func (s ServiceRef) ApprovedPorts(ofService []corev1.ServicePort) []corev1.ServicePort {
	if len(s.Ports) > 0 {
		return s.ServedPorts()
	}
	return ofService
}

// MaxServicePorts is the largest number of ports in a ServiceRef.
const MaxServicePorts = 16

// PortsOf converts the ports of a Service to those of a ServiceRef. It omits their node ports.
func PortsOf(served []corev1.ServicePort) (ports []ServicePort) {
	for _, p := range served {
		port := ServicePort{Name: p.Name, Port: p.Port, Protocol: p.Protocol}
		if p.TargetPort != (intstr.IntOrString{}) {
			port.TargetPort = &p.TargetPort
		}
		if p.AppProtocol != nil {
			port.AppProtocol = *p.AppProtocol
		}
		ports = append(ports, port)
	}
	return ports
}

// Annotations that record what the manifest of a Service says, while the operator routes the Service.
const (
	// SelectorAnnotation is the selector of the manifest, as a JSON object. The operator adds its own
	// keys to it. A preview Service with this annotation belongs to people, and is never deleted.
	SelectorAnnotation = "countersign.dev/selector"
	// PortsAnnotation has the ports of the manifest, after somebody has changed them. The Service gets
	// them with the next promotion. ConfigAuthorsAnnotation says who changed them.
	PortsAnnotation = "countersign.dev/ports"
)
