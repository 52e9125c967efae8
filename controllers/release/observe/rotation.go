// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// rotatingCopies reads the copies that rotate. They show whether a changed Secret still belongs to a known revision.
//
//guard:i14
func (o *Observer) rotatingCopies(ctx context.Context, w *world.World) error {
	w.Config.Secrets = configcopy.Secrets{
		Rotators:  approval.TrustedTo(w.Policies, v1alpha1.RotateSecrets),
		Originals: map[string]configcopy.Secret{}, Copies: map[string]configcopy.Secret{},
	}
	for _, c := range w.RotatingCopies() {
		ref := v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Copy}
		m, err := o.metadata(ctx, w.Release.Namespace, ref)
		if m != nil {
			err = o.addSecret(ctx, w.Config.Secrets.Copies, m)
		}
		if err != nil && !unreadable(err) {
			return err
		}
	}
	return nil
}

// earlierSecrets reads the Secrets that the spec no longer uses, but that still rotate or that the active revision uses.
// It asks only the cache whether they exist, because people often delete them.
//
//guard:i14
func (o *Observer) earlierSecrets(ctx context.Context, w *world.World) error {
	copies := w.RotatingCopies()
	if a := w.Release.Status.Active; a != nil {
		copies = append(copies, a.Config...)
	}
	for _, c := range copies {
		if _, read := w.Config.Secrets.Originals[c.Name]; read || c.Kind != v1alpha1.Secret {
			continue
		}
		m := &metav1.PartialObjectMetadata{}
		m.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(string(c.Kind)))
		err := o.Client.Get(ctx, client.ObjectKey{Namespace: w.Release.Namespace, Name: c.Name}, m)
		if err == nil {
			err = o.addSecret(ctx, w.Config.Secrets.Originals, m)
		}
		if err != nil && !apierrors.IsNotFound(err) && !unreadable(err) {
			return fmt.Errorf("read Secret %s of an earlier revision: %w", c.Name, err)
		}
	}
	return nil
}

func (o *Observer) addSecret(ctx context.Context, to map[string]configcopy.Secret, m *metav1.PartialObjectMetadata) error {
	contents, err := o.contents(ctx, m, v1alpha1.ConfigRef{Kind: v1alpha1.Secret, Name: m.Name}, nil)
	if err == nil {
		to[m.Name] = contents.secret
	}
	return err
}

// withRotations returns the copies of a known revision if only rotations separate it from the spec. Otherwise the spec is a
// new revision. It shares the rotating copies that are still current, and proposes which other Secrets rotate.
//
//guard:i1
func withRotations(w *world.World, owner configcopy.Owner, r revision.Revision) []v1alpha1.ConfigCopy {
	secrets, rotating, copies := w.Config.Secrets, w.RotatingCopies(), r.Config
	if len(secrets.Rotators)+len(rotating) == 0 {
		return copies
	}
	for _, known := range w.KnownRevisions(&w.Release.Status) {
		if r.Config = secrets.Keep(copies, known.Config); slices.Equal(r.Config, known.Config) && r.Hash() == known.Hash {
			return r.Config
		}
	}
	return secrets.Propose(owner, secrets.Keep(copies, rotating))
}

// markRotations says which recorded changes need no author. The first rotation of a Secret that people approved with
// fixed values does need one: somebody may have pointed the program at it.
//
//guard:i6
func markRotations(w *world.World, wanted []v1alpha1.ConfigCopy) {
	for _, c := range wanted {
		fixed := func(was v1alpha1.ConfigCopy) bool { return was.Kind == c.Kind && was.Name == c.Name && !was.Rotates }
		if a := w.Release.Status.Active; c.Rotates && (a == nil || !slices.ContainsFunc(a.Config, fixed)) {
			ref := v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Name}
			w.Config.Changes[ref] = w.Config.Secrets.MarkRotations(w.Config.Changes[ref])
		}
	}
}
