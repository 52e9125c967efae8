// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/paging"
)

// The list of autoscalers is only for a warning, so it gets little memory and time.
const (
	maxAutoscalers     = 50
	autoscalersTimeout = time.Second
)

// findIneffectiveAutoscaler finds a HorizontalPodAutoscaler of the Deployment in spec.workloadRef that does not work as its
// owner expects. A watch would cost more with each autoscaler of the cluster. So the operator lists those of the
// namespace once for each revision and world.AutoscalerInterval.
//
//guard:i18
func (o *Observer) findIneffectiveAutoscaler(ctx context.Context, w *world.World) {
	if w.SourceOfColors().Name == "" || w.IsDeleting() {
		return
	}
	key := keyOf(&w.Release)
	version := fmt.Sprint(w.RevisionHash, w.Release.Spec.Replicas != nil, w.Now.Truncate(world.AutoscalerInterval))
	autoscaler, isKnown := o.Memory.autoscalers.get(key, version)
	if !isKnown {
		autoscaler = o.listIneffectiveAutoscaler(ctx, w)
		o.Memory.autoscalers.put(key, version, autoscaler)
	}
	w.Autoscaler = autoscaler
}

// listIneffectiveAutoscaler asks the API server.
func (o *Observer) listIneffectiveAutoscaler(ctx context.Context, w *world.World) world.Autoscaler {
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	rel := &w.Release
	releaseHasReplicas := rel.Spec.Replicas != nil
	kind := &autoscalingv2.HorizontalPodAutoscalerList{}
	limits := paging.Limits{PageSize: maxAutoscalers, MaxPages: 1}
	inNamespace := client.InNamespace(rel.Namespace)
	for autoscaler, err := range paging.List[*autoscalingv2.HorizontalPodAutoscaler](ctx, o.Live, kind, limits, inNamespace) {
		if err != nil {
			break // a list that has failed or is incomplete costs only a warning, and must not delay each decision
		}
		target := autoscaler.Spec.ScaleTargetRef
		scalesSource := target.Kind == "Deployment" && target.Name == w.SourceOfColors().Name
		if scalesSource && (releaseHasReplicas || slices.ContainsFunc(autoscaler.Spec.Metrics, countsPods)) {
			return world.Autoscaler{Name: autoscaler.Name, Ignored: releaseHasReplicas}
		}
		if target.Kind == "Release" && target.Name == rel.Name && !releaseHasReplicas {
			return world.Autoscaler{Name: autoscaler.Name, ScalesReleaseWithoutReplicas: true}
		}
	}
	return world.Autoscaler{}
}

// countsPods reports whether the size that a metric asks for depends on the selected Pods. It does not for a total that
// is divided among the replicas, such as the length of a queue.
func countsPods(metric autoscalingv2.MetricSpec) bool {
	dividesExternalTotal := metric.External != nil && metric.External.Target.AverageValue != nil
	dividesObjectTotal := metric.Object != nil && metric.Object.Target.AverageValue != nil
	return !dividesExternalTotal && !dividesObjectTotal
}
