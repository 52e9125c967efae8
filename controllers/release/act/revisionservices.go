// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/hostaliases"
	"github.com/countersign/countersign/internal/rollout/effect"
)

func (a *Actor) applyRevisionService(ctx context.Context, rel *v1alpha2.Release, s effect.ApplyRevisionService) error {
	svc := blankService(rel.Namespace, s.Name)
	if s.UID == "" {
		return a.createRevisionService(ctx, rel, svc, s)
	}

	if err := a.Live.Get(ctx, client.ObjectKeyFromObject(svc), svc); err != nil {
		return fmt.Errorf("get Service %s/%s: %w", rel.Namespace, s.Name, err)
	}
	if string(svc.UID) != s.UID {
		return ChangedError("Service " + s.Name)
	}
	// No precondition: a user who keeps changing its annotations must not prevent a repair.
	patch := client.MergeFrom(svc.DeepCopy())
	if err := a.fillRevisionService(ctx, rel, svc, s); err != nil {
		return err
	}
	return a.patch(ctx, svc, patch)
}

func (a *Actor) fillRevisionService(
	ctx context.Context, rel *v1alpha2.Release, svc *corev1.Service, s effect.ApplyRevisionService,
) (err error) {
	svc.Spec.Selector = s.Selector(rel.Name)
	svc.Spec.Ports = s.Ports
	if s.Team != nil {
		svc.Spec.Selector = s.Team.Selector
		svc.Spec.Ports = s.Team.Ports
	}
	s.Settings.WriteTo(svc)
	svc.OwnerReferences, err = a.ownersOfRelease(ctx, rel)
	return err
}

func (a *Actor) createRevisionService(
	ctx context.Context, rel *v1alpha2.Release, svc *corev1.Service, s effect.ApplyRevisionService,
) error {
	svc.Labels = labels.Merge(s.Selector(rel.Name), labels.Set{v1alpha2.RoleLabel: v1alpha2.RoleRevision})
	svc.Spec.IPFamilies = s.IPFamilies
	if len(s.IPFamilies) > 1 {
		svc.Spec.IPFamilyPolicy = new(corev1.IPFamilyPolicyRequireDualStack)
	}
	if err := a.fillRevisionService(ctx, rel, svc, s); err != nil {
		return err
	}

	err := a.createService(ctx, rel, svc, "")
	if apierrors.IsAlreadyExists(err) {
		err = a.explainExistingService(ctx, rel, s)
	}
	if err != nil {
		return fmt.Errorf("create Service %s/%s: %w", rel.Namespace, s.Name, err)
	}
	return nil
}

// explainExistingService returns nil if only the cache was late. Otherwise it returns a denial, which appears in the status.
func (a *Actor) explainExistingService(ctx context.Context, rel *v1alpha2.Release, s effect.ApplyRevisionService) error {
	existing, err := a.labelsOf(ctx, rel.Namespace, s.Name)
	isOwn := existing[v1alpha2.ReleaseLabel] == rel.Name && existing[v1alpha2.RoleLabel] == v1alpha2.RoleRevision
	if err != nil || (isOwn && existing[v1alpha2.RevisionLabel] == s.Label) {
		return err
	}
	return apierrors.NewForbidden(corev1.Resource("services"), s.Name, errors.New("another Service has this name, so delete that Service"))
}

func (a *Actor) finishDeletion(ctx context.Context, rel *v1alpha2.Release, d effect.FinishDeletion) error {
	patch := merge{"metadata": map[string]any{"uid": d.UID, "finalizers": nil}}
	return client.IgnoreNotFound(a.patch(ctx, blankObject(rel, d.Ref), patch, direct))
}

func (a *Actor) setHostAliases(ctx context.Context, rel *v1alpha2.Release, s effect.SetHostAliases) error {
	return a.replacePods(ctx, rel, s.Slot, s.Generation, func(template *corev1.PodTemplateSpec) {
		hostaliases.Set(template, s.Aliases)
	})
}
