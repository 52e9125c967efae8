// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
)

const (
	// MaxCopies is the maximum number of snapshots in the status of a Release.
	MaxCopies = 64
	// maxContainers limits the memory that the operator needs for the state of each container.
	maxContainers = 64
	// maxInPlaceBytes limits the size of an in-place workload, because the operator stores each version of it.
	maxInPlaceBytes = 64 << 10
)

// ExceededLimits returns those Problems of a workload that are about its size.
func ExceededLimits(workload resolved.Workload) []string {
	return append(inPlaceSizeProblems(workload), containerCountProblems(workload.TemplatePath(), workload.Pod().Spec)...)
}

// CopyCountProblems says if a Release needs too many snapshots.
func CopyCountProblems(copies int) []string {
	if copies <= MaxCopies {
		return nil
	}
	return []string{fmt.Sprintf(
		"the workloads, Jobs and checks use %d ConfigMaps and Secrets, but the operator can snapshot only %d; combine some of "+
			"them, or add some to spec.config.live",
		copies, MaxCopies)}
}

func containerCountProblems(at string, pod corev1.PodSpec) []string {
	n := len(pod.InitContainers) + len(pod.Containers)
	if n <= maxContainers {
		return nil
	}
	return []string{fmt.Sprintf("%s.spec has %d containers, but only %d are allowed; move some to other Pods", at, n, maxContainers)}
}

func inPlaceSizeProblems(workload resolved.Workload) []string {
	size := workload.Template.Size() + workload.CronJob.Size()
	for _, claim := range ptr.Deref(workload.Layout, v1alpha2.StatefulSetLayout{}).VolumeClaimTemplates {
		size += claim.Size()
	}
	if size <= maxInPlaceBytes || workload.Strategy != v1alpha2.InPlace {
		return nil
	}
	return []string{fmt.Sprintf("%s has %d KiB, but only %d KiB are allowed; move large values into ConfigMaps",
		workload.SpecPath(), size>>10, maxInPlaceBytes>>10)}
}
