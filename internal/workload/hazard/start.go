// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package hazard knows when blue/green is unsafe for a workload. The operator, init and doctor all ask here:
//
//	hazard       example                     default
//	AtStart      an init container           the candidate starts after its approval, unless startBeforeApproval is set
//	OfBlueGreen  a ReadWriteOnce volume      the candidate is blocked until the Release states a strategy
package hazard

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// AtStart names what lets a Pod change data without any traffic, such as "init container migrate". It is empty if there is nothing.
func AtStart(pod *corev1.PodSpec) string {
	if container := InitContainer(pod); container != "" {
		return "init container " + container
	}
	for _, volume := range pod.Volumes {
		if claim := volume.PersistentVolumeClaim; claim != nil && !claim.ReadOnly && !isMountedReadOnly(pod, volume.Name) {
			return "writable PersistentVolumeClaim " + claim.ClaimName
		}
	}
	return ""
}

// DelayingStart returns the first hazard that makes a candidate start after its approval, with its workload. Both are empty if the
// workloads may start earlier. All blue/green workloads start together, because they may depend on each other.
func DelayingStart(workloads []v1alpha2.Workload) (workload, hazard string) {
	for i := range workloads {
		w := &workloads[i]
		if hazard := AtStart(&w.Template.Spec); hazard != "" && w.Strategy == v1alpha2.BlueGreen && !w.StartBeforeApproval {
			return w.Name, hazard
		}
	}
	return "", ""
}

// InitContainer names the first init container that is no sidecar, or is empty. Charts run their migrations there.
// See https://kubernetes.io/docs/concepts/workloads/pods/sidecar-containers/
func InitContainer(pod *corev1.PodSpec) string {
	for i := range pod.InitContainers {
		if policy := pod.InitContainers[i].RestartPolicy; policy == nil || *policy != corev1.ContainerRestartPolicyAlways {
			return pod.InitContainers[i].Name
		}
	}
	return ""
}

// isMountedReadOnly is false for a volume without any mount, because an injected container can use it.
func isMountedReadOnly(pod *corev1.PodSpec, volume string) bool {
	isMounted := false
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		if slices.ContainsFunc(container.VolumeDevices, func(device corev1.VolumeDevice) bool { return device.Name == volume }) {
			return false
		}
		for _, mount := range container.VolumeMounts {
			if mount.Name == volume && !mount.ReadOnly {
				return false
			}
			isMounted = isMounted || mount.Name == volume
		}
	}
	return isMounted
}
