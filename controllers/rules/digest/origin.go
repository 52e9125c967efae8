// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package digest

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
)

// Origin says what the operator made a Pod template from. Unlike the hash of a revision, its hashes of the spec
// are the same in each cluster. So the operator can recognize the spec of a Deployment from a backup.
type Origin struct {
	// Release is a hash of the UID of the Release.
	Release string
	// SpecHash identifies the spec, and is empty for a template that comes from none. SourceHash identifies
	// the template of a referenced Deployment, and is empty without one.
	SpecHash, SourceHash string
}

var originFormat = regexp.MustCompile(`^([0-9a-f]{32})(?:\.([0-9a-f]{32})\.((?:sha256:)?[0-9a-f]{0,64}))?$`)

// NewOrigin returns the origin of a template from a spec.
func NewOrigin(uid, specHash, sourceHash string) Origin {
	sum := sha256.Sum256([]byte(uid))
	return Origin{Release: hex.EncodeToString(sum[:])[:shortDigits], SpecHash: specHash, SourceHash: sourceHash}
}

// OriginOf reads the annotation of a template. It returns the zero value if that is missing or has another format.
func OriginOf(template corev1.PodTemplateSpec) Origin {
	parts := originFormat.FindStringSubmatch(template.Annotations[v1alpha1.OriginAnnotation])
	if parts == nil {
		return Origin{}
	}
	return Origin{Release: parts[1], SpecHash: parts[2], SourceHash: parts[3]}
}

// Mark writes the origin to a template, unless it is the zero value.
func (o Origin) Mark(template *corev1.PodTemplateSpec) {
	value := o.Release + "." + o.SpecHash + "." + o.SourceHash
	if !originFormat.MatchString(value) {
		value = o.Release
	}
	if value == "" {
		return
	}
	if template.Annotations == nil {
		template.Annotations = map[string]string{}
	}
	template.Annotations[v1alpha1.OriginAnnotation] = value
}
