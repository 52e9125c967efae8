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

// findIneffectiveAutoscalers finds the HorizontalPodAutoscalers of blue/green workloads that do not work as their
// owners expect. A watch would cost more with each autoscaler of the cluster. So the operator lists those of the
// namespace once for each revision and world.AutoscalerInterval.
func (o *Observer) findIneffectiveAutoscalers(ctx context.Context, w *world.World) {
	if len(w.BlueGreenSources()) == 0 || w.IsDeleting() {
		return
	}
	key := keyOf(&w.Release)
	version := fmt.Sprint(w.RevisionHash, w.Now.Truncate(world.AutoscalerInterval))
	for _, workload := range w.Spec.BlueGreen() {
		version += fmt.Sprint(workload.Declared.Replicas != nil)
	}
	autoscalers, isKnown := o.Memory.autoscalers.get(key, version)
	if !isKnown {
		autoscalers = o.listIneffectiveAutoscalers(ctx, w)
		o.Memory.autoscalers.put(key, version, autoscalers)
	}
	w.Autoscalers = autoscalers
}

// listIneffectiveAutoscalers asks the API server.
func (o *Observer) listIneffectiveAutoscalers(ctx context.Context, w *world.World) (found []world.Autoscaler) {
	ctx, cancel := context.WithTimeout(ctx, autoscalersTimeout)
	defer cancel()
	rel := &w.Release
	kind := &autoscalingv2.HorizontalPodAutoscalerList{}
	limits := paging.Limits{PageSize: maxAutoscalers, MaxPages: 1}
	inNamespace := client.InNamespace(rel.Namespace)
	for autoscaler, err := range paging.List[*autoscalingv2.HorizontalPodAutoscaler](ctx, o.Live, kind, limits, inNamespace) {
		if err != nil {
			break // a list that has failed or is incomplete costs only a warning, and must not delay each decision
		}
		target := autoscaler.Spec.ScaleTargetRef
		for _, workload := range w.Spec.BlueGreen() {
			entry := world.Autoscaler{Name: autoscaler.Name, Workload: workload.Name}
			isOverridden := workload.Declared.Replicas != nil
			scalesSource := target.Kind == "Deployment" && target.Name == workload.Source
			scalesRelease := target.Kind == "Release" && target.Name == rel.Name && workload.Declared.ScalesWithRelease
			switch {
			case scalesSource && (isOverridden || slices.ContainsFunc(autoscaler.Spec.Metrics, countsPods)):
				entry.Ignored = isOverridden
			case scalesRelease && !isOverridden:
				entry.ScalesReleaseWithoutReplicas = true
			default:
				continue
			}
			found = append(found, entry)
		}
	}
	return found
}

// countsPods reports whether the size that a metric asks for depends on the selected Pods. It does not for a total that
// is divided among the replicas, such as the length of a queue.
func countsPods(metric autoscalingv2.MetricSpec) bool {
	dividesExternalTotal := metric.External != nil && metric.External.Target.AverageValue != nil
	dividesObjectTotal := metric.Object != nil && metric.Object.Target.AverageValue != nil
	return !dividesExternalTotal && !dividesObjectTotal
}
