// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/server/parallel"
)

// ErrConfigChanged means that the data of a ConfigMap or Secret has changed since the decision.
// The next decision uses the current data.
var ErrConfigChanged = errors.New("the data of a ConfigMap or Secret changed after the decision")

// direct prevents the client from caching whole ConfigMaps and Secrets after a write.
const direct = client.DisableReadYourWritesConsistency

// copyConfig creates the copy of a ConfigMap or Secret. If the original is optional and
// does not exist, the copy is empty.
func (a *Actor) copyConfig(ctx context.Context, rel *v1alpha2.Release, c v1alpha2.ConfigSnapshot) error {
	source, hash, err := a.readConfig(ctx, rel.Namespace, c.Original())
	if err != nil {
		return err
	}
	if !a.Hasher.Matches(c.Original(), c.Hash, hash) {
		return fmt.Errorf("copy %s %s/%s: %w", c.Kind, rel.Namespace, c.Name, ErrConfigChanged)
	}
	next := copyOf(rel, c, source)
	if secret, is := next.(*corev1.Secret); is && c.Rotates {
		secret.Immutable = nil
		secret.Annotations[v1alpha2.RotationAnnotation], err = a.Hasher.Sign(secret, configcopy.Seal{Approved: c.Hash, Synced: c.Hash})
		if err != nil {
			return fmt.Errorf("sign Secret %s/%s: %w", rel.Namespace, c.Copy, err)
		}
	}
	if err := a.Client.Create(ctx, next, direct); err != nil {
		return fmt.Errorf("create %s %s/%s: %w", c.Kind, rel.Namespace, c.Copy, err)
	}
	return nil
}

// restoreOriginal creates a ConfigMap or Secret with the data of its copy. It is an ordinary object, which people can change.
func (a *Actor) restoreOriginal(ctx context.Context, rel *v1alpha2.Release, r effect.RestoreOriginal) error {
	copied := caches.BlankConfig(rel.Namespace, v1alpha2.ConfigRef{Kind: r.Kind, Name: r.Copy})
	key := client.ObjectKey{Namespace: rel.Namespace, Name: r.Copy}
	if err := a.Live.Get(ctx, key, copied); err != nil {
		return fmt.Errorf("get %s %s: %w", r.Kind, key, err)
	}
	meta := metav1.ObjectMeta{
		Namespace:       rel.Namespace,
		Name:            r.Name,
		Labels:          inheritedLabels(rel, copied.GetLabels(), nil),
		OwnerReferences: ownerReferences(r.Owners),
	}
	switch o := copied.(type) {
	case *corev1.Secret:
		o.ObjectMeta = meta
		o.Immutable = nil
	case *corev1.ConfigMap:
		o.ObjectMeta = meta
		o.Immutable = nil
	}
	if err := a.Client.Create(ctx, copied, direct); client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("create %s %s/%s: %w", r.Kind, rel.Namespace, r.Name, err)
	}
	return nil
}

// copyOf returns the copy of a ConfigMap or Secret. It has no owner, because active Pods still need it after
// the Release is deleted. A copied Secret has the type Opaque, so that controllers for other types ignore it.
// See https://kubernetes.io/docs/concepts/architecture/garbage-collection/
func copyOf(rel *v1alpha2.Release, c v1alpha2.ConfigSnapshot, source client.Object) client.Object {
	meta := metav1.ObjectMeta{
		Namespace:   rel.Namespace,
		Name:        c.Copy,
		Labels:      inheritedLabels(rel, source.GetLabels(), map[string]string{v1alpha2.ReleaseLabel: rel.Name}),
		Annotations: map[string]string{v1alpha2.ConfigSourceAnnotation: c.Name},
	}
	immutable := true
	if secret, is := source.(*corev1.Secret); is {
		return &corev1.Secret{ObjectMeta: meta, Immutable: &immutable, Data: secret.Data, Type: corev1.SecretTypeOpaque}
	}
	original := source.(*corev1.ConfigMap)
	return &corev1.ConfigMap{ObjectMeta: meta, Immutable: &immutable, Data: original.Data, BinaryData: original.BinaryData}
}

// readConfig reads a ConfigMap or Secret from the API server, and hashes its data. A missing object
// counts as empty.
func (a *Actor) readConfig(ctx context.Context, namespace string, ref v1alpha2.ConfigRef) (client.Object, string, error) {
	object := caches.BlankConfig(namespace, ref)
	if err := caches.GetConfig(ctx, a.Live, ref, a.HookConfig[ref], object); client.IgnoreNotFound(err) != nil {
		return nil, "", fmt.Errorf("get %s %s/%s: %w", ref.Kind, namespace, ref.Name, err)
	}
	hash, err := a.Hasher.Of(object)
	if err != nil {
		return nil, "", fmt.Errorf("hash %s %s/%s: %w", ref.Kind, namespace, ref.Name, err)
	}
	return object, hash, nil
}

// verifyConfig returns ErrConfigChanged if the data of an original or of its copy has changed
// since the approval.
func (a *Actor) verifyConfig(ctx context.Context, namespace string, config []v1alpha2.ConfigSnapshot) error {
	return parallel.Each(min(a.Concurrency, caches.MaxReads), config, func(c v1alpha2.ConfigSnapshot) error {
		return a.verifySnapshot(ctx, namespace, c)
	})
}

func (a *Actor) verifySnapshot(ctx context.Context, namespace string, c v1alpha2.ConfigSnapshot) error {
	if c.Rotates { // its original may rotate at any time
		_, _, err := a.rotatingCopy(ctx, namespace, c)
		return err
	}
	names := []string{c.Copy, c.Name}
	if _, isHook := a.HookConfig[c.Original()]; isHook {
		names = []string{c.Copy} // the original can belong to an apply that has not arrived yet
	}
	for _, name := range names {
		_, hash, err := a.readConfig(ctx, namespace, v1alpha2.ConfigRef{Kind: c.Kind, Name: name})
		if err != nil {
			return err
		}
		if !a.Hasher.Matches(c.Original(), c.Hash, hash) {
			return fmt.Errorf("%s %s/%s: %w", c.Kind, namespace, name, ErrConfigChanged)
		}
	}
	return nil
}

func (a *Actor) markConfig(ctx context.Context, rel *v1alpha2.Release, m effect.MarkConfig) error {
	labels := map[string]any{v1alpha2.UnusedLabel: nil}
	if m.Unused {
		labels[v1alpha2.UnusedLabel] = "true"
	}
	patch := merge{"metadata": map[string]any{"resourceVersion": m.ResourceVersion, "labels": labels}}
	return a.patch(ctx, caches.BlankConfig(rel.Namespace, m.ConfigRef), patch, direct)
}
