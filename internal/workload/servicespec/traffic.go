// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package servicespec

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TrafficSettings say how nodes choose among the Pods of a Service. A revision Service copies them from its listed Service:
// https://kubernetes.io/docs/reference/networking/virtual-ips/
type TrafficSettings struct {
	SessionAffinity          corev1.ServiceAffinity
	SessionAffinityConfig    *corev1.SessionAffinityConfig
	InternalTrafficPolicy    *corev1.ServiceInternalTrafficPolicy
	TrafficDistribution      *string
	PublishNotReadyAddresses bool
	// TopologyMode is the annotation corev1.AnnotationTopologyMode.
	TopologyMode string
}

// TrafficSettingsOf returns the settings of a Service.
func TrafficSettingsOf(svc *corev1.Service) TrafficSettings {
	return TrafficSettings{
		SessionAffinity:          svc.Spec.SessionAffinity,
		SessionAffinityConfig:    svc.Spec.SessionAffinityConfig,
		InternalTrafficPolicy:    svc.Spec.InternalTrafficPolicy,
		TrafficDistribution:      svc.Spec.TrafficDistribution,
		PublishNotReadyAddresses: svc.Spec.PublishNotReadyAddresses,
		TopologyMode:             svc.Annotations[corev1.AnnotationTopologyMode],
	}
}

// WriteTo is the reverse of TrafficSettingsOf.
func (t TrafficSettings) WriteTo(svc *corev1.Service) {
	svc.Spec.SessionAffinity = t.SessionAffinity
	svc.Spec.SessionAffinityConfig = t.SessionAffinityConfig
	svc.Spec.InternalTrafficPolicy = t.InternalTrafficPolicy
	svc.Spec.TrafficDistribution = t.TrafficDistribution
	svc.Spec.PublishNotReadyAddresses = t.PublishNotReadyAddresses
	delete(svc.Annotations, corev1.AnnotationTopologyMode)
	if t.TopologyMode != "" {
		metav1.SetMetaDataAnnotation(&svc.ObjectMeta, corev1.AnnotationTopologyMode, t.TopologyMode)
	}
}
