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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// The list of autoscalers is only for a warning, so it gets little memory and time.
const (
	maxAutoscalers  = 50
	autoscalersWait = time.Second
)

// autoscaler finds a HorizontalPodAutoscaler of the Deployment in spec.workloadRef that does not work as its owner
// expects. A watch would cost more with each autoscaler of the cluster. So the operator lists those of the
// namespace once for each revision and world.AutoscalerInterval.
//
//guard:i18
func (o *Observer) autoscaler(ctx context.Context, rel *v1alpha1.Release, w *world.World) {
	if w.Source.Name == "" || w.IsDeleting() {
		return
	}
	ignored := rel.Spec.Replicas != nil
	version := &metav1.PartialObjectMetadata{ObjectMeta: metav1.ObjectMeta{
		Namespace: rel.Namespace, Name: rel.Name, ResourceVersion: fmt.Sprint(w.RevisionHash, ignored, w.Now.Truncate(world.AutoscalerInterval)),
	}}
	name, _ := o.Memory.hash("HorizontalPodAutoscaler", version, func() (string, error) {
		ctx, cancel := context.WithTimeout(ctx, autoscalersWait)
		defer cancel()
		var list autoscalingv2.HorizontalPodAutoscalerList
		_ = o.Live.List(ctx, &list, client.InNamespace(rel.Namespace), client.Limit(maxAutoscalers)) // a failure must not delay each decision
		for _, a := range list.Items {
			target := a.Spec.ScaleTargetRef
			if target.Kind == "Deployment" && target.Name == w.Source.Name && (ignored || slices.ContainsFunc(a.Spec.Metrics, countsPods)) {
				return a.Name, nil
			}
			if target.Kind == "Release" && target.Name == rel.Name && !ignored {
				return "Release/" + a.Name, nil
			}
		}
		return "", nil
	})
	name, unsized := strings.CutPrefix(name, "Release/")
	w.Autoscaler = world.Autoscaler{Name: name, Ignored: ignored, ScalesReleaseWithoutReplicas: unsized}
}

// countsPods reports whether the size that a metric asks for depends on the selected Pods. It does not for a total that
// is divided among the replicas, such as the length of a queue.
func countsPods(m autoscalingv2.MetricSpec) bool {
	return !(m.External != nil && m.External.Target.AverageValue != nil || m.Object != nil && m.Object.Target.AverageValue != nil)
}
