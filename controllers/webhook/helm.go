// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/pruning"
)

// helmWaitWarning names a command that waits wherever the Release is. Helm skips paused Deployments, so only a Release in the chart makes
// Helm 4 wait, and Helm 3 ignores that too: https://github.com/helm/helm/blob/v3.19.0/pkg/kube/ready.go
func helmWaitWarning(rel *v1alpha2.Release) string {
	return fmt.Sprintf("helm --wait waits for the new Pods only with Helm 4, and only if the chart contains Release %s. "+
		"To wait in any setup: kubectl rollout status deployment -n %s -l %s=%[1]s", rel.Name, rel.Namespace, v1alpha2.TemplateOfLabel)
}

// keptObjectWarnings names the objects that a template stops using, and that package pruning keeps. See warnOfKeptServices.
func keptObjectWarnings(rel *v1alpha2.Release, before, after resolved.Spec) []string {
	var kept []string
	for _, object := range rel.Status.KeptObjects {
		if slices.Contains(world.ObjectsThatPodsNeed(before), object) && !slices.Contains(world.ObjectsThatPodsNeed(after), object) {
			kept = append(kept, object.String())
		}
	}
	return describeKept(rel, kept)
}

func describeKept(rel *v1alpha2.Release, objects []string) []string {
	if len(objects) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("Release %s keeps %s at least until this change is promoted. "+
		"To undo the change with Helm 3, upgrade to the earlier version: helm rollback can fail on a kept object",
		rel.Name, wording.Few(objects, 4))}
}

// warnOfKeptServices names the Services that a Release stops listing, and that package pruning prevents Helm from deleting.
//
// Helm 3.19 cannot roll back to an object that exists but is missing from its latest revision. It can fail before it writes
// the Release, so the advice has to come with the upgrade. A retry would report success but skip most changes, because Helm
// takes the failed attempt for its latest revision.
func (w *Webhook) warnOfKeptServices(ctx context.Context, r *request) error {
	if r.isCreate() || w.Live == nil {
		return nil
	}
	isStillListed := func(ref v1alpha2.ServiceRef) bool { return v1alpha2.HasService(r.new.Spec.Services, ref.Name) }
	removed := slices.DeleteFunc(slices.Clone(r.old.Spec.Services), isStillListed)
	if len(removed) == 0 {
		return nil
	}

	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	var kept []string
	owned := []client.ListOption{client.InNamespace(r.new.Namespace), client.MatchingLabels{v1alpha2.ReleaseLabel: r.new.Name}}
	for svc, err := range paging.List[*corev1.Service](ctx, w.Live, &corev1.ServiceList{}, chartLimits, owned...) {
		if err != nil {
			break // a failed or incomplete list costs only the warning
		}
		marks := pruning.MarksOf(svc)
		if v1alpha2.HasService(removed, svc.Name) && marks.Tool == application.Helm && len(marks.Added) > 0 {
			kept = append(kept, "Service "+svc.Name)
		}
	}
	r.warnings = append(r.warnings, describeKept(r.new, kept)...)
	return nil
}
