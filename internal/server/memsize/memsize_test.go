// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package memsize

import (
	"fmt"
	"runtime"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// TestFootprint compares the estimate with the memory that a copy really uses.
func TestFootprint(t *testing.T) {
	pod := corev1.PodSpec{Containers: make([]corev1.Container, 200), NodeSelector: map[string]string{}}
	for i := range 1000 {
		pod.NodeSelector[fmt.Sprint("a", i)] = "b"
	}
	copies := make([]*corev1.PodSpec, 100)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := range copies {
		copies[i] = pod.DeepCopy()
	}
	runtime.ReadMemStats(&after)
	used, estimate := int(after.TotalAlloc-before.TotalAlloc)/len(copies), Of(copies[0])
	if estimate < used/2 || estimate > 2*used {
		t.Errorf("a copy takes %d bytes, and it says %d", used, estimate)
	}
}
