// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/helmrelease"
	"github.com/countersign/countersign/internal/workload/otherworkloads"
	"github.com/countersign/countersign/internal/workload/pruning"
)

// markedService is a Service that package pruning keeps Helm from deleting.
type markedService struct {
	name    string
	release client.ObjectKey
	// isDeletable is true if people have approved its removal.
	isDeletable bool
}

// warnOfChart looks at the Secret in which Helm stores the manifests before it applies them. Only there does the webhook see a whole chart.
//
//guard:i18
func (w *ConfigWebhook) warnOfChart(ctx context.Context, namespace string, secret *corev1.Secret) []string {
	if w.live == nil {
		return nil
	}
	ctx, cancel := forOptionalReads(ctx, apiServerTimeout/2)
	defer cancel()
	services := listMarkedServices(ctx, w.live, namespace, helmrelease.NameOf(secret.Labels))
	if err := w.unpacking.Acquire(ctx, 1); err != nil {
		return nil
	}
	defer w.unpacking.Release(1)
	manifests, err := helmrelease.Manifests(secret.Data)
	if err != nil {
		return nil
	}

	if len(services) == 0 {
		return w.warnOfNewWorkloads(ctx, namespace, manifests)
	}
	return w.warnOfKeptServices(ctx, secret, manifests, services)
}

// Helm creates the Deployments of a first installation before their Release, so a warning about each of them would usually be wrong.
// warnOfNewWorkloads warns only about those that no Release of the chart names.
//
//guard:i18
func (w *ConfigWebhook) warnOfNewWorkloads(ctx context.Context, namespace, manifests string) (warnings []string) {
	var policies v1alpha1.ApprovalPolicyList
	if err := w.Reader.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return nil
	}
	isNamed := map[v1alpha1.ConfigRef]bool{}
	for _, rel := range helmrelease.Objects[v1alpha1.Release](manifests, "Release") {
		for _, ref := range rel.References() {
			isNamed[ref.SourceRef()] = true
		}
	}
	for _, kind := range []v1alpha1.ConfigKind{v1alpha1.Deployment, v1alpha1.CronJobKind} {
		for _, workload := range helmrelease.Objects[anyWorkload](manifests, string(kind)) {
			ref := v1alpha1.ConfigRef{Kind: kind, Name: workload.Metadata.Name}
			verdict := otherworkloads.RulesOf(policies.Items, namespace).Judge(workload.podSpec())
			if isNamed[ref] || verdict.Allowed {
				continue
			}
			exists := w.live.Get(ctx, client.ObjectKey{Namespace: namespace, Name: ref.Name}, blankSource(kind)) == nil
			if release, _ := releaseOf(ctx, w.live, namespace, ref); release == "" && !exists {
				var req admission.Request
				req.Kind.Kind = string(kind)
				req.Name = ref.Name
				warnings = append(warnings, otherWorkloadWarning(req, &workload, verdict, ""))
			}
		}
	}
	return warnings
}

// isLeftToChart reports whether warnOfNewWorkloads has already judged the workload of a request.
func (w *Webhook) isLeftToChart(ctx context.Context, req admission.Request, workload *anyWorkload) bool {
	annotations := workload.Metadata.Annotations
	isNew := req.Operation == admissionv1.Create && canBeInWorkloadRef(req.Kind.Kind)
	if !isNew || w.Live == nil || annotations[application.HelmNamespaceAnnotation] != req.Namespace {
		return false
	}
	ctx, cancel := forOptionalReads(ctx, apiServerTimeout/2)
	defer cancel()
	return len(listMarkedServices(ctx, w.Live, req.Namespace, annotations[application.HelmAnnotation])) == 0
}

// warnOfKeptServices names the marked Services that an upgrade removes, because Helm sends no request for them.
//
//guard:i18
func (w *ConfigWebhook) warnOfKeptServices(
	ctx context.Context, secret *corev1.Secret, manifests string, services []markedService,
) (warnings []string) {
	helmRelease := helmrelease.NameOf(secret.Labels)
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
				svc.release.Name, svc.name, helmRelease, helmrelease.CurrentVersion(secret.Labels)-1, svc.release.Namespace))
		}
	}
	return warnings
}

func listMarkedServices(ctx context.Context, live client.Reader, namespace, helmRelease string) (marked []markedService) {
	filter := []client.ListOption{client.InNamespace(namespace), client.HasLabels{v1alpha1.ReleaseLabel}}
	for svc, err := range paging.List[*corev1.Service](ctx, live, &corev1.ServiceList{}, chartLimits, filter...) {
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
