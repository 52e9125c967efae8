// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"errors"
	"fmt"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/paging"
)

// maxAutoscalers is small, because the list of autoscalers is only for a warning.
const maxAutoscalers = 50

// findIneffectiveAutoscalers finds the HorizontalPodAutoscalers of blue/green workloads that do not work as their
// owners expect. A watch would cost more with each autoscaler of the cluster. So the operator lists those of the
// namespace once for each revision and world.AutoscalerInterval.
func (o *Observer) findIneffectiveAutoscalers(ctx context.Context, w *world.World) {
	if len(w.BlueGreenSources()) == 0 || w.IsDeleting() {
		return
	}
	release := client.ObjectKeyFromObject(&w.Release)
	workloads := w.Spec.BlueGreen()
	q := question{version: w.RevisionHash, period: w.Now.Truncate(world.AutoscalerInterval)}
	for _, workload := range workloads {
		q.version += fmt.Sprint(workload.Declared.Replicas != nil)
	}
	w.Autoscalers, _ = o.Memory.autoscalers.ask(ctx, o, w, q, func(ctx context.Context) ([]world.Autoscaler, error) {
		return o.listIneffectiveAutoscalers(ctx, release, workloads)
	})
}

// listIneffectiveAutoscalers asks the API server.
func (o *Observer) listIneffectiveAutoscalers(
	ctx context.Context, release client.ObjectKey, workloads []resolved.Workload,
) (found []world.Autoscaler, _ error) {
	kind := &autoscalingv2.HorizontalPodAutoscalerList{}
	limits := paging.Limits{PageSize: maxAutoscalers, MaxPages: 1}
	inNamespace := client.InNamespace(release.Namespace)
	for autoscaler, err := range paging.List[*autoscalingv2.HorizontalPodAutoscaler](ctx, o.Live, kind, limits, inNamespace) {
		if errors.Is(err, paging.ErrIncomplete) {
			break // it costs only a warning
		}
		if err != nil {
			return nil, err
		}
		target := autoscaler.Spec.ScaleTargetRef
		for _, workload := range workloads {
			entry := world.Autoscaler{Name: autoscaler.Name, Workload: workload.Name}
			isOverridden := workload.Declared.Replicas != nil
			scalesSource := target.Kind == "Deployment" && target.Name == workload.Source
			scalesRelease := target.Kind == "Release" && target.Name == release.Name && workload.Declared.ScalesWithRelease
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
	return found, nil
}

// countsPods reports whether the size that a metric asks for depends on the selected Pods. It does not for a total that
// is divided among the replicas, such as the length of a queue.
func countsPods(metric autoscalingv2.MetricSpec) bool {
	dividesExternalTotal := metric.External != nil && metric.External.Target.AverageValue != nil
	dividesObjectTotal := metric.Object != nil && metric.Object.Target.AverageValue != nil
	return !dividesExternalTotal && !dividesObjectTotal
}
