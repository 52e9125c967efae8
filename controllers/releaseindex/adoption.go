// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package releaseindex

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// The API server reads the adopted Pods for each new Pod of the namespace, so they have these limits.
const (
	maxToleratedPods  = 64
	maxToleratedBytes = 256 << 10
)

// tolerateRunningPods lists the Pods that have run when an adoption begins. It looks only once, so nothing that starts later joins them.
// It reads Pods and not their workloads, because a user can change a template without running it.
func (r *Reconciler) tolerateRunningPods(ctx context.Context, index *v1alpha2.ReleaseIndex, rules unmanaged.Rules) error {
	if !r.Now().Before(rules.AdoptionUntil) {
		index.Adopted = nil
		return nil
	}
	if index.Adopted != nil {
		index.Adopted.Until = metav1.NewTime(rules.AdoptionUntil)
		return nil
	}

	adopted := &v1alpha2.AdoptedPods{Until: metav1.NewTime(rules.AdoptionUntil)}
	size := 0
	for pod, err := range podsOutside(ctx, r.Live, index.Namespace, slices.Collect(maps.Keys(index.Releases))) {
		if err != nil {
			return err
		}
		spec := unmanaged.ToleratedPod(&pod.Spec)
		isListed := slices.ContainsFunc(adopted.Pods, func(other corev1.PodSpec) bool { return equality.Semantic.DeepEqual(other, spec) })
		switch {
		case pod.Status.Phase == corev1.PodPending || isListed || rules.Judge(&pod.Spec).Allowed:
		case len(adopted.Pods) == maxToleratedPods || size+spec.Size() > maxToleratedBytes:
			log.FromContext(ctx).Info("Did not adopt a Pod, because the namespace has too many different ones", "pod", pod.Name)
		default:
			size += spec.Size()
			adopted.Pods = append(adopted.Pods, spec)
		}
	}
	index.Adopted = adopted
	return nil
}
