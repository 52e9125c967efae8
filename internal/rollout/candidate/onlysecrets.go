// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

// noteIfOnlySecretsChange sets ChangesOnlySecrets. Such a candidate can be urgent, because a password has leaked or is about to
// expire. A candidate from an earlier spec keeps its value, because its content is no longer at hand.
func (c *Candidate) noteIfOnlySecretsChange() {
	if c.Status != nil && c.Status.RevisionHash == c.in.RevisionHash {
		c.Status.ChangesOnlySecrets = changesOnlySecrets(c.in, c.promoted.Active, c.Status.Images)
	}
}

// changesOnlySecrets reports whether the newest revision would be the active one if its Secrets had their active values. images
// are its pinned tags. A tag that has moved is new code.
func changesOnlySecrets(in *world.World, active *v1alpha2.ActiveStatus, images []string) bool {
	if active == nil || !slices.EqualFunc(in.Config.Wanted, active.Config, differsAtMostInSecretValues) {
		return false
	}
	isNewImage := func(image string) bool { return !slices.Contains(active.Images, image) }
	if slices.Equal(in.Config.Wanted, active.Config) || slices.ContainsFunc(images, isNewImage) {
		return false
	}

	asActive := in.NewestRevision()
	asActive.Config = active.Config
	if len(asActive.NodePortChanges) == 0 { // The operator has carried out those of the active revision.
		asActive.NodePortChanges = active.NodePortChanges
	}
	return asActive.Hash() == active.RevisionHash
}

func differsAtMostInSecretValues(a, b v1alpha2.ConfigSnapshot) bool {
	if a.Kind != v1alpha2.Secret {
		return a == b
	}
	return a.Original() == b.Original() && a.Rotates == b.Rotates
}
