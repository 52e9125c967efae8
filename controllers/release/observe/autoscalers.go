// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/controllers/process/paging"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// The list of autoscalers is only for a warning, so it gets little memory and time.
const (
	maxAutoscalers     = 50
	autoscalersTimeout = time.Second
)

// scalesReleasePrefix marks the name of an autoscaler whose target is the Release. The Memory keeps only one string.
const scalesReleasePrefix = "Release/"

// findIneffectiveAutoscaler finds a HorizontalPodAutoscaler of the Deployment in spec.workloadRef that does not work as its
// owner expects. A watch would cost more with each autoscaler of the cluster. So the operator lists those of the
// namespace once for each revision and world.AutoscalerInterval.
//
//guard:i18
func (o *Observer) findIneffectiveAutoscaler(ctx context.Context, w *world.World) {
	if w.Source.Name == "" || w.IsDeleting() {
		return
	}
	rel := &w.Release
	releaseHasReplicas := rel.Spec.Replicas != nil

	// The Memory keeps the answer as the hash of this object, until its version changes.
	memoryKey := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
		Namespace:       rel.Namespace,
		Name:            rel.Name,
		ResourceVersion: fmt.Sprint(w.RevisionHash, releaseHasReplicas, w.Now.Truncate(world.AutoscalerInterval)),
	}}
	answer, _ := o.Memory.hashOnce("HorizontalPodAutoscaler", memoryKey, func() (string, error) {
		ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
		defer cancel()
		kind := &autoscalingv2.HorizontalPodAutoscalerList{}
		limits := paging.Limits{PageSize: maxAutoscalers, MaxPages: 1}
		inNamespace := client.InNamespace(rel.Namespace)
		for autoscaler, err := range paging.List[*autoscalingv2.HorizontalPodAutoscaler](ctx, o.Live, kind, limits, inNamespace) {
			if err != nil {
				break // a list that has failed or is incomplete costs only a warning, and must not delay each decision
			}
			target := autoscaler.Spec.ScaleTargetRef
			scalesSource := target.Kind == "Deployment" && target.Name == w.Source.Name
			if scalesSource && (releaseHasReplicas || slices.ContainsFunc(autoscaler.Spec.Metrics, countsPods)) {
				return autoscaler.Name, nil
			}
			if target.Kind == "Release" && target.Name == rel.Name && !releaseHasReplicas {
				return scalesReleasePrefix + autoscaler.Name, nil
			}
		}
		return "", nil
	})
	name, scalesRelease := strings.CutPrefix(answer, scalesReleasePrefix)
	w.Autoscaler = world.Autoscaler{Name: name, Ignored: releaseHasReplicas, ScalesReleaseWithoutReplicas: scalesRelease}
}

// countsPods reports whether the size that a metric asks for depends on the selected Pods. It does not for a total that
// is divided among the replicas, such as the length of a queue.
func countsPods(metric autoscalingv2.MetricSpec) bool {
	dividesExternalTotal := metric.External != nil && metric.External.Target.AverageValue != nil
	dividesObjectTotal := metric.Object != nil && metric.Object.Target.AverageValue != nil
	return !dividesExternalTotal && !dividesObjectTotal
}
