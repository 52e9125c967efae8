// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package digest

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/lru"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/hostaliases"
	"github.com/countersign/countersign/internal/revision/placement"
)

// Each hash includes its kind, so that a hash of one kind never matches another. If existing
// specs must be approved again, increase the version. A new field needs no new version if it is
// optional and has no default.
const (
	kindSpec     = "countersign.dev/spec/v1"
	kindTemplate = "countersign.dev/template/v1"
	kindPart     = "countersign.dev/part/v1"
)

// shortDigits is the length of the hash of a spec or revision. It is short enough for a label, and long enough that
// finding two specs with the same hash is infeasible.
const shortDigits = 32

// OfContent returns the digest that approvers approve or reject, for the output of Content. It is "sha256:" and 64 lower-case
// hex digits.
func OfContent(content string) string {
	sum := sha256.Sum256([]byte(content))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// SpecHash returns a hash of a spec, with 32 lower-case hex digits. It ignores the same fields as
// the digest. It is for names of objects and for detecting changes. Approvals use the digest of a revision.
func SpecHash(spec v1alpha2.ReleaseSpec) (string, error) {
	sum, err := hashContent(struct {
		Kind string               `json:"kind"`
		Spec v1alpha2.ReleaseSpec `json:"spec"`
	}{kindSpec, ApprovedSpec(spec)})
	if err != nil {
		return "", fmt.Errorf("hash of the spec: %w", err)
	}
	return hex.EncodeToString(sum)[:shortDigits], nil
}

// OfCandidate returns the digest that is open for approval or rejection, or an empty string. It compares the hash
// of the spec and not its generation, because autoscalers increase that, too.
func OfCandidate(rel *v1alpha2.Release) string {
	c := rel.Status.Candidate
	if c == nil {
		return ""
	}
	if specHash, err := SpecHash(rel.Spec); err != nil || specHash != c.SpecHash {
		return ""
	}
	return c.Digest
}

// Rejectable returns the digest that approvers can reject, or an empty string. Unlike OfCandidate, it ignores the
// spec. Otherwise an author could apply a faulty spec to prevent all vetoes, and restore the spec of the candidate later.
func Rejectable(rel *v1alpha2.Release) string {
	if c := rel.Status.Candidate; c != nil {
		return c.Digest
	}
	return ""
}

// TemplateHash returns a hash of a Pod template without the operator's own labels. It is "sha256:"
// and 64 lower-case hex digits, and the same for both colors.
func TemplateHash(template corev1.PodTemplateSpec) (string, error) {
	sum, err := hashContent(struct {
		Kind     string                 `json:"kind"`
		Template corev1.PodTemplateSpec `json:"template"`
	}{kindTemplate, ApprovedTemplate(template)})
	if err != nil {
		return "", fmt.Errorf("template hash: %w", err)
	}
	return "sha256:" + hex.EncodeToString(sum), nil
}

// ApprovedSpec returns a spec without the fields that users can change without an approval.
func ApprovedSpec(spec v1alpha2.ReleaseSpec) v1alpha2.ReleaseSpec {
	spec.Replicas = nil
	spec.PreviewReplicas = nil
	spec.AbortScaleDownDelaySeconds = nil
	spec.Paused = false
	if len(spec.Workloads) > 0 {
		spec.Template = corev1.PodTemplateSpec{} // nothing uses it then
	}
	spec.Workloads = slices.Clone(spec.Workloads)
	for i := range spec.Workloads {
		spec.Workloads[i].Replicas = nil
		spec.Workloads[i].Suspend = nil
	}
	return spec
}

var routingLabels = []string{
	v1alpha2.ReleaseLabel, v1alpha2.WorkloadLabel, v1alpha2.ColorLabel, v1alpha2.RevisionLabel, v1alpha2.RoutableLabel,
}

// ApprovedTemplate returns the fields of a template that approvals cover, which are the same for both colors. It
// removes the labels and annotations of the operator. An annotation that should be a number or a hash stays if it has
// any other value, because an author could use that value to pass unapproved data to a Pod.
func ApprovedTemplate(template corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	template = placement.WithoutSeparation(hostaliases.Without(template))
	template.Labels = maps.Clone(template.Labels)
	for _, label := range routingLabels {
		delete(template.Labels, label)
	}
	template.Annotations = maps.Clone(template.Annotations)
	delete(template.Annotations, v1alpha2.ApprovedKeysAnnotation) // it follows from the rest
	if OriginOf(template) != "" {
		delete(template.Annotations, v1alpha2.OriginAnnotation)
	}
	for _, annotation := range []string{v1alpha2.RestartsAnnotation, v1alpha2.WrittenAnnotation} {
		if v1alpha2.ParseNumber(template.Annotations[annotation]) > 0 {
			delete(template.Annotations, annotation)
		}
	}
	return template
}

// Each decision hashes the same ports and templates, and their canonical form costs many times as much as their plain JSON.
// So contentHashes has the recent results of hashContent, by the SHA-256 of the plain JSON.
var contentHashes = lru.New(4096)

// hashContent returns the SHA-256 of the output of Content.
func hashContent(v any) ([]byte, error) {
	plain, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("encode as JSON: %w", err)
	}
	key := sha256.Sum256(plain)
	if known, found := contentHashes.Get(key); found {
		sum := known.([sha256.Size]byte)
		return sum[:], nil
	}
	canonical, err := Content(json.RawMessage(plain))
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(canonical)
	contentHashes.Add(key, sum)
	return sum[:], nil
}

// Content returns the canonical JSON of a value, without null members and empty lists.
func Content(v any) ([]byte, error) {
	canonical, err := Canonical(v)
	if err != nil {
		return nil, err
	}
	var tree any
	if err := json.Unmarshal(canonical, &tree); err != nil {
		return nil, fmt.Errorf("read JSON: %w", err)
	}
	return Canonical(removeEmptyMembers(tree))
}
