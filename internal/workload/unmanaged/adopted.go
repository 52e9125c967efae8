// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package unmanaged

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// ToleratedPod returns the fields of a Pod that its replacement has to repeat during an adoption. They decide which code runs,
// and what it can reach. The admission policy no-unapproved-pods compares the same fields.
func ToleratedPod(pod *corev1.PodSpec) corev1.PodSpec {
	return corev1.PodSpec{
		InitContainers:     adoptedContainers(pod.InitContainers, pod.Volumes),
		Containers:         adoptedContainers(pod.Containers, pod.Volumes),
		Volumes:            slices.DeleteFunc(slices.Clone(pod.Volumes), isTokenVolume), // each Pod has another name for its token
		ServiceAccountName: pod.ServiceAccountName,
		SecurityContext:    pod.SecurityContext,
		HostNetwork:        pod.HostNetwork,
		HostPID:            pod.HostPID,
		HostIPC:            pod.HostIPC,
		HostUsers:          pod.HostUsers,
		HostAliases:        pod.HostAliases,
		DNSConfig:          pod.DNSConfig,
		RuntimeClassName:   pod.RuntimeClassName,
	}
}

func adoptedContainers(containers []corev1.Container, volumes []corev1.Volume) (adopted []corev1.Container) {
	mountsToken := func(mount corev1.VolumeMount) bool { return isTokenMount(mount, volumes) }
	for _, c := range containers {
		adopted = append(adopted, corev1.Container{
			Name:            c.Name,
			Image:           c.Image,
			Command:         c.Command,
			Args:            c.Args,
			WorkingDir:      c.WorkingDir,
			Ports:           c.Ports,
			Env:             c.Env,
			EnvFrom:         c.EnvFrom,
			VolumeMounts:    slices.DeleteFunc(slices.Clone(c.VolumeMounts), mountsToken),
			StartupProbe:    c.StartupProbe,
			ReadinessProbe:  c.ReadinessProbe,
			LivenessProbe:   c.LivenessProbe,
			Lifecycle:       c.Lifecycle,
			SecurityContext: c.SecurityContext,
		})
	}
	return adopted
}

// DescribeDeniedCronJob is the warning for an adopted CronJob whose Pods a policy denies.
func DescribeDeniedCronJob(name string) string {
	return "CronJob " + name + " starts no Job until the first promotion, because an ApprovalPolicy denies its unapproved Pods"
}
