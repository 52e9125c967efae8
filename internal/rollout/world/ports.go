// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"cmp"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/digest"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// The ports in the manifest of a Service belong to the revision. The operator writes them in
// the same patch as the selector, so that a Service never sends traffic to the port of another revision.

// ApprovedPorts are the ports that a Service has with a revision.
func (w *World) ApprovedPorts(ref v1alpha2.RoutedService) []corev1.ServicePort {
	if svc := w.Service(ref.Name); svc != nil {
		return ref.ApprovedPorts(svc.Ports)
	}
	return ref.SwitchedPorts.WithDefaults()
}

// portsIn returns the ports that a revision lists for a Service, or nil.
func portsIn(refs []v1alpha2.RoutedService, name string) []corev1.ServicePort {
	if ref := Find(refs, func(r *v1alpha2.RoutedService) bool { return r.Name == name }); ref != nil {
		return ref.SwitchedPorts.WithDefaults()
	}
	return nil
}

// PortsDiffer reports whether a Service has other ports than a revision lists for it. It ignores what the API
// server chooses.
func PortsDiffer(refs []v1alpha2.RoutedService, svc *Service) bool {
	want := portsIn(refs, svc.Name)
	return svc.Exists && len(want) > 0 && !SamePorts(byPort(want), byPort(svc.Ports))
}

// SamePorts compares ports without nodePort, which the API server chooses.
func SamePorts(a, b []corev1.ServicePort) bool {
	return slices.EqualFunc(a, b, func(x, y corev1.ServicePort) bool {
		sameProtocols := x.Protocol == y.Protocol && ptr.Deref(x.AppProtocol, "") == ptr.Deref(y.AppProtocol, "")
		return sameProtocols && x.Name == y.Name && x.Port == y.Port && x.TargetPort == y.TargetPort
	})
}

// byPort sorts ports, because their order in a Service has no meaning.
func byPort(ports []corev1.ServicePort) []corev1.ServicePort {
	return slices.SortedFunc(slices.Values(ports), func(a, b corev1.ServicePort) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
}

// PortsWith returns the ports that a Service gets with a revision. They keep their node ports, because clients use those.
func PortsWith(refs []v1alpha2.RoutedService, svc *Service) []corev1.ServicePort {
	if !PortsDiffer(refs, svc) {
		return svc.Ports
	}
	ports := portsIn(refs, svc.Name)
	old := slices.Clone(svc.Ports)
	// A port takes the node port of the old port with its number, or else of the old port with its name.
	for _, same := range []func(a, b corev1.ServicePort) bool{
		func(a, b corev1.ServicePort) bool { return a.Port == b.Port && a.Protocol == b.Protocol },
		func(a, b corev1.ServicePort) bool { return a.Name == b.Name },
	} {
		for i := range ports {
			if k := slices.IndexFunc(old, func(p corev1.ServicePort) bool { return same(p, ports[i]) }); k >= 0 && ports[i].NodePort == 0 {
				ports[i].NodePort = old[k].NodePort
				old = slices.Delete(old, k, k+1)
			}
		}
	}
	return ports
}

// PortHashes identifies the ports that Services have with a revision.
func (w *World) PortHashes(refs []v1alpha2.RoutedService) map[string]string {
	hashes := map[string]string{}
	for _, ref := range refs {
		if svc := w.Service(ref.Name); svc != nil {
			hashes[ref.Name] = digest.PortsHash(PortsWith(refs, svc))
		}
	}
	return hashes
}
