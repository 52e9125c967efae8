// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/revision/configcopy"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// readRotatingCopies reads the copies that rotate. They show whether a changed Secret still belongs to a known revision.
//
//guard:i14
func (o *Observer) readRotatingCopies(ctx context.Context, w *world.World) error {
	w.Config.Secrets = configcopy.Secrets{
		Rotators:  approval.TrustedTo(w.Policies, v1alpha1.RotateSecrets),
		Originals: map[string]configcopy.Secret{},
		Copies:    map[string]configcopy.Secret{},
	}
	for _, c := range w.RotatingCopies() {
		ref := v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Copy}
		metadata, err := o.getMetadata(ctx, w.Release.Namespace, ref)
		if metadata != nil {
			err = o.addSecret(ctx, w.Config.Secrets.Copies, metadata)
		}
		if err != nil && !isPermanentError(err) {
			return err
		}
	}
	return nil
}

// readEarlierSecrets reads the Secrets that the spec no longer uses, but that still rotate or that the active revision uses.
// It asks only the cache whether they exist, because people often delete them.
//
//guard:i14
func (o *Observer) readEarlierSecrets(ctx context.Context, w *world.World) error {
	copies := w.RotatingCopies()
	if active := w.Release.Status.Active; active != nil {
		copies = append(copies, active.Config...)
	}
	for _, c := range copies {
		_, isAlreadyRead := w.Config.Secrets.Originals[c.Name]
		if isAlreadyRead || c.Kind != v1alpha1.Secret {
			continue
		}
		metadata := &metav1.PartialObjectMetadata{}
		metadata.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(string(c.Kind)))
		err := o.Client.Get(ctx, client.ObjectKey{Namespace: w.Release.Namespace, Name: c.Name}, metadata)
		if err == nil {
			err = o.addSecret(ctx, w.Config.Secrets.Originals, metadata)
		}
		if err != nil && !apierrors.IsNotFound(err) && !isPermanentError(err) {
			return fmt.Errorf("read Secret %s of an earlier revision: %w", c.Name, err)
		}
	}
	return nil
}

func (o *Observer) addSecret(ctx context.Context, secrets map[string]configcopy.Secret, metadata *metav1.PartialObjectMetadata) error {
	contents, err := o.readContents(ctx, metadata, v1alpha1.ConfigRef{Kind: v1alpha1.Secret, Name: metadata.Name}, nil)
	if err == nil {
		secrets[metadata.Name] = contents.secret
	}
	return err
}

// withRotations returns the copies of a known revision if only rotations separate it from rev. Otherwise rev is a new
// revision. The result then shares the rotating copies that are still current, and proposes which other Secrets rotate.
//
//guard:i1
func withRotations(w *world.World, owner configcopy.Owner, rev revision.Revision) []v1alpha1.ConfigCopy {
	secrets := w.Config.Secrets
	rotating := w.RotatingCopies()
	wanted := rev.Config
	if len(secrets.Rotators)+len(rotating) == 0 {
		return wanted
	}
	status := w.Release.Status
	if c := status.Candidate; c != nil && c.MayStartRotating && len(secrets.Rotators) > 0 {
		// The platform team usually trusts a program only when its first renewal waits for approval. That approval should be the last.
		// A new revision would end a veto, so a candidate that somebody has stopped stays as it is.
		if c.Halted == nil && len(status.Rejected) == 0 {
			status.Candidate = nil
		}
	}
	for _, known := range w.KnownRevisions(&status) {
		rev.Config = secrets.KeepRotatingCopies(wanted, known.Config)
		if slices.Equal(rev.Config, known.Config) && rev.Hash() == known.Hash {
			return rev.Config
		}
	}
	return secrets.ProposeRotation(owner, secrets.KeepRotatingCopies(wanted, rotating))
}

// markRotations marks the changes in the World that are rotations, and so need no author. If people approved a Secret with
// fixed values, its first rotation does need an author: somebody may have pointed the trusted program at that Secret.
//
//guard:i6
func markRotations(w *world.World, wanted []v1alpha1.ConfigCopy) {
	active := w.Release.Status.Active
	for _, c := range wanted {
		isFixedCopy := func(old v1alpha1.ConfigCopy) bool { return old.Kind == c.Kind && old.Name == c.Name && !old.Rotates }
		hadFixedValues := active != nil && slices.ContainsFunc(active.Config, isFixedCopy)
		if c.Rotates && !hadFixedValues {
			ref := v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}
			w.Config.Changes[ref] = w.Config.Secrets.MarkRotations(w.Config.Changes[ref])
		}
	}
}
