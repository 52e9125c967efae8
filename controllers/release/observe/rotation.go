// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/world"
)

// readRotatingCopies reads the copies that rotate. They show whether a changed Secret still belongs to a known revision.
func (o *Observer) readRotatingCopies(ctx context.Context, w *world.World) error {
	w.Secrets = configcopy.Secrets{
		Rotators:  approval.TrustedTo(w.Policies, v1alpha2.RotateSecrets),
		Originals: map[string]configcopy.Secret{},
		Copies:    map[string]configcopy.Secret{},
	}
	for _, c := range w.RotatingCopies() {
		ref := v1alpha2.ConfigRef{Kind: c.Kind, Name: c.Copy}
		metadata, err := o.getMetadata(ctx, w.Release.Namespace, ref)
		if metadata != nil {
			err = o.addSecret(ctx, w.Secrets.Copies, metadata, func(hash string) string {
				return o.hashOfCopy(snapshotsOf(w), ref, hash)
			})
		}
		if err != nil && !isPermanentError(err) {
			return err
		}
	}
	return nil
}

// readEarlierSecrets reads the Secrets that the spec no longer uses, but that still rotate or that the active revision uses.
// It asks only the cache whether they exist, because people often delete them.
func (o *Observer) readEarlierSecrets(ctx context.Context, w *world.World) error {
	copies := w.RotatingCopies()
	if active := w.Release.Status.Active; active != nil {
		copies = append(copies, active.Config...)
	}
	for _, c := range copies {
		_, isAlreadyRead := w.Secrets.Originals[c.Name]
		if isAlreadyRead || c.Kind != v1alpha2.Secret {
			continue
		}
		metadata := &metav1.PartialObjectMetadata{}
		metadata.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(string(c.Kind)))
		err := o.Client.Get(ctx, client.ObjectKey{Namespace: w.Release.Namespace, Name: c.Name}, metadata)
		if err == nil {
			err = o.addSecret(ctx, w.Secrets.Originals, metadata, func(hash string) string {
				return o.Hasher.ForRevision(c.Original(), hash, w.KnownSnapshots())
			})
		}
		if err != nil && !apierrors.IsNotFound(err) && !isPermanentError(err) {
			return fmt.Errorf("read Secret %s of an earlier revision: %w", c.Name, err)
		}
	}
	return nil
}

// addSecret adds a Secret with the hash that revisions have for the hash of its data.
func (o *Observer) addSecret(
	ctx context.Context, secrets map[string]configcopy.Secret, metadata *metav1.PartialObjectMetadata, inRevisions func(string) string,
) error {
	contents, err := o.readData(ctx, metadata, v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: metadata.Name}, nil)
	if err == nil {
		contents.secret.Hash = inRevisions(contents.hash)
		secrets[metadata.Name] = contents.secret
	}
	return err
}
