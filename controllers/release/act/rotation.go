// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/effect"
	corev1 "k8s.io/api/core/v1"
)

// rotateSecret writes all values with one request, so that Pods never see half of a rotation.
func (a *Actor) rotateSecret(ctx context.Context, rel *v1alpha2.Release, r effect.RotateSecret) error {
	copied, seal, err := a.rotatingCopy(ctx, rel.Namespace, r.ConfigSnapshot)
	if err != nil {
		return err
	}
	original, hash, err := a.readConfig(ctx, rel.Namespace, v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: r.Name})
	if err != nil {
		return err
	}
	if !a.Hasher.Matches(r.Original(), r.From, hash) {
		return fmt.Errorf("rotate Secret %s/%s: %w", rel.Namespace, r.Name, ErrConfigChanged)
	}
	values := map[string][]byte{}
	for _, key := range r.Keys {
		values[key] = append([]byte{}, original.(*corev1.Secret).Data[key]...) // null would remove the key
		copied.Data[key] = values[key]
	}
	if now, err := a.Hasher.Secret(copied); err == nil && now == hash {
		seal.Synced = r.From
	}
	signed, err := a.Hasher.Sign(copied, seal)
	if err != nil {
		return fmt.Errorf("sign Secret %s/%s: %w", rel.Namespace, r.Copy, err)
	}
	patch := merge{"data": values, "metadata": map[string]any{
		"resourceVersion": copied.ResourceVersion, "annotations": map[string]any{v1alpha2.RotationAnnotation: signed},
	}}
	if err := a.Client.Patch(ctx, copied, patch, direct); err != nil {
		return fmt.Errorf("rotate Secret %s/%s: %w", rel.Namespace, r.Copy, err)
	}
	return nil
}

// rotatingCopy reads a copy from the API server. It returns ErrConfigChanged unless the copy has the approved data, with
// the operator's rotations.
func (a *Actor) rotatingCopy(ctx context.Context, namespace string, c v1alpha2.ConfigSnapshot) (*corev1.Secret, configcopy.Seal, error) {
	object, _, err := a.readConfig(ctx, namespace, v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: c.Copy})
	if err != nil {
		return nil, configcopy.Seal{}, err
	}
	copied := object.(*corev1.Secret)
	seal := a.Hasher.SealOf(copied)
	if seal.Approved != c.Hash {
		return nil, seal, fmt.Errorf("%s %s/%s: %w", c.Kind, namespace, c.Copy, ErrConfigChanged)
	}
	return copied, seal, nil
}
