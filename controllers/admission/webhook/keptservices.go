// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/paging"
	"github.com/countersign/countersign/controllers/rules/chart/helmrelease"
	"github.com/countersign/countersign/controllers/rules/chart/pruning"
)

// markedService is a Service that package pruning keeps Helm from deleting.
type markedService struct {
	name    string
	release client.ObjectKey
	// isDeletable is true if people have approved its removal.
	isDeletable bool
}

// If an upgrade removes a marked Service, Helm sends no request for that Service. So warnOfKeptServices looks at the Secret in which Helm
// stores the manifests before it applies them.
//
//guard:i18
func (w *ConfigWebhook) warnOfKeptServices(ctx context.Context, namespace string, secret *corev1.Secret) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, apiServerTimeout/2)
	defer cancel()
	helmRelease := helmrelease.NameOf(secret.Labels)
	services := w.listMarkedServices(ctx, namespace, helmRelease)
	if len(services) == 0 {
		return nil
	}

	if err := w.unpacking.Acquire(ctx, 1); err != nil {
		return nil
	}
	defer w.unpacking.Release(1)
	manifests, err := helmrelease.Manifests(secret.Data)
	if err != nil {
		return nil
	}

	for _, svc := range services {
		if ctx.Err() != nil {
			break
		}
		switch isInChart := helmrelease.MayHave(manifests, "Service", svc.name); {
		case !isInChart && !svc.isDeletable:
			warnings = append(warnings, fmt.Sprintf("The chart no longer has Service %s. "+
				"It stays until people approve a version of Release %s that does not list it", svc.name, svc.release.Name))
		case isInChart && helmrelease.IsRollback(secret.Labels) && w.isNoLongerListed(ctx, svc):
			// An older Helm 3 cannot roll back to an object that exists, but that its last version lacks. A second attempt would
			// report success, and skip most changes, because Helm takes the failed attempt for its last version.
			warnings = append(warnings, fmt.Sprintf("Release %s has kept Service %s. If Helm fails to find it, "+
				"a second attempt will not help. Undo the attempt with helm rollback %s %d -n %s, and then upgrade to the earlier version",
				svc.release.Name, svc.name, helmRelease, helmrelease.CurrentVersion(secret.Labels)-1, namespace))
		}
	}
	return warnings
}

func (w *ConfigWebhook) listMarkedServices(ctx context.Context, namespace, helmRelease string) (marked []markedService) {
	if w.live == nil {
		return nil
	}
	filter := []client.ListOption{client.InNamespace(namespace), client.HasLabels{v1alpha1.ReleaseLabel}}
	for svc, err := range paging.List[*corev1.Service](ctx, w.live, &corev1.ServiceList{}, chartLimits, filter...) {
		if err != nil {
			break // a list that has failed or is incomplete costs only a warning
		}
		if marks := pruning.MarksOf(svc); len(marks.Added) > 0 && marks.Application == helmRelease {
			marked = append(marked, markedService{
				name:        svc.Name,
				release:     client.ObjectKey{Namespace: namespace, Name: svc.Labels[v1alpha1.ReleaseLabel]},
				isDeletable: svc.Labels[v1alpha1.DeletableLabel] != "",
			})
		}
	}
	return marked
}

func (w *ConfigWebhook) isNoLongerListed(ctx context.Context, svc markedService) bool {
	rel := &v1alpha1.Release{}
	err := w.live.Get(ctx, svc.release, rel)
	return err == nil && !v1alpha1.HasService(rel.Spec.Services, svc.name)
}
