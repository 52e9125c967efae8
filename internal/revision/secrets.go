// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/jsondiff"
)

var checksumFormat = regexp.MustCompile(`^[0-9a-f]{8,64}$`)

// IsChecksum reports whether an annotation of a Pod template is one such as checksum/secret, with which charts restart Pods.
// See https://helm.sh/docs/howto/charts_tips_and_tricks/#automatically-roll-deployments
func IsChecksum(name, value string) bool {
	return strings.Contains(strings.ToLower(name), "checksum") && checksumFormat.MatchString(value)
}

// nameHash matches the suffix that kustomize adds to a generated name, or its stand-in. The alphabet of kustomize has no vowels.
const nameHash = `-(?:[24-9bcdfghkmt]{10}|keyed-[0-9a-f]{32})`

var (
	generatedName   = regexp.MustCompile(nameHash + `$`)
	anyNameHash     = regexp.MustCompile(nameHash + `\b`)
	generatedSecret = regexp.MustCompile(`Secret[ /]([a-z0-9.-]+` + nameHash + `)\b`)
)

// WithoutNameHash returns the name of a ConfigMap or Secret as written in a kustomization.
func WithoutNameHash(name string) string { return generatedName.ReplaceAllString(name, "") }

// WithoutNameHashes removes all such suffixes from a text that does not say which of its names are those of Secrets.
func WithoutNameHashes(text string) string { return anyNameHash.ReplaceAllString(text, "") }

// HideNameHashes removes the suffixes of the Secrets that a text names. Call it for each message that leaves the cluster.
func HideNameHashes(text string) string {
	for _, match := range generatedSecret.FindAllStringSubmatch(text, -1) {
		text = strings.ReplaceAll(text, match[1], WithoutNameHash(match[1]))
	}
	return text
}

// ChangesOnlySecrets reports whether two revisions differ only in the values of Secrets, and in the checksums and name suffixes that
// Helm and kustomize derive from them. It ignores image digests, which become known later. It is false if before is nil.
func ChangesOnlySecrets(before, after *Revision) bool {
	if before == nil {
		return false
	}
	// The templates of a promoted revision can have additions from admission, which the same manifests do not show.
	hasSameManifests := before.SpecHash == after.SpecHash && slices.Equal(before.Sources, after.Sources)
	hasOtherImages := !hasSameManifests && !before.writtenImages().Equal(after.writtenImages())
	if hasOtherImages || slices.ContainsFunc(after.Config, before.lacksConfigMap) {
		return false // Most candidates end here, without the cost of a diff.
	}
	changesSecret := false
	for _, section := range Diff(before, after, nil) {
		switch {
		case len(section.Changes) == 0 || section.Kind == SectionImageDigests:
		case section.IsAdded() || section.IsRemoved():
			return false
		case section.Kind == SectionSecret:
			if slices.ContainsFunc(section.Changes, func(change jsondiff.Difference) bool { return change.Path == "rotates" }) {
				return false
			}
			changesSecret = true
		case section.Kind == SectionDeployment && hasSameManifests:
		case section.Kind == SectionParameters && !slices.ContainsFunc(section.Changes, isOtherThanImmediateHooks):
		case slices.ContainsFunc(section.Changes, func(change jsondiff.Difference) bool { return !followsFromSecret(change) }):
			return false
		}
	}
	return changesSecret
}

// lacksConfigMap reports whether a snapshot is of a ConfigMap whose data the revision does not have.
func (r *Revision) lacksConfigMap(c v1alpha2.ConfigSnapshot) bool {
	isSame := func(own v1alpha2.ConfigSnapshot) bool { return own.Hash == c.Hash }
	return c.Kind == v1alpha2.ConfigMap && !slices.ContainsFunc(r.Config, isSame)
}

func (r *Revision) writtenImages() sets.Set[string] {
	images := sets.New[string]()
	for i := range r.Workloads {
		containers := r.Workloads[i].Pod().Spec.Containers
		for k := range containers {
			images.Insert(r.imageAsWritten(containers[k].Image))
		}
	}
	return images
}

// A new Secret value can need an entry in spec.immediateHooks, because its upgrade creates a hook. That list needs no approval to count.
func isOtherThanImmediateHooks(change jsondiff.Difference) bool {
	return !strings.HasPrefix(change.Path, "immediateHooks")
}

func followsFromSecret(change jsondiff.Difference) bool {
	before, _ := change.Before.Text()
	after, _ := change.After.Text()
	keys := change.Keys()
	name := keys[len(keys)-1]
	switch {
	case slices.Contains(keys, "annotations"):
		return IsChecksum(name, before) && IsChecksum(name, after)
	case strings.Contains(strings.ToLower(change.Path), "secret"):
		return before != after && WithoutNameHash(before) == WithoutNameHash(after)
	}
	return false
}
