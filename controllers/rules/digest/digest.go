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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/placement"
	corev1 "k8s.io/api/core/v1"
)

// Each hash includes its kind, so that a hash of one kind never matches another. If existing
// specs must be approved again, increase the version. A new field needs no new version if it is
// optional and has no default.
const (
	kindDigest   = "countersign.dev/digest/v1"
	kindSpec     = "countersign.dev/revision/v1"
	kindRevision = "countersign.dev/content/v1"
	kindTemplate = "countersign.dev/template/v1"
	kindPart     = "countersign.dev/part/v1"
	kindRecord   = "countersign.dev/kept/v1"
)

// shortDigits is the length of the hash of a spec or revision. It is short enough for a label, and long enough that
// nobody can find two specs with the same hash.
const shortDigits = 32

// Service is a Service with its preview Service.
type Service struct {
	Name    string `json:"name"`
	Preview string `json:"preview"`
	// Ports are the ports from the API server. The digest ignores nodePort.
	Ports []corev1.ServicePort `json:"ports"`
}

// Input is everything that an approval covers.
type Input struct {
	// Cluster is the ID of the cluster. Namespace, Name and UID identify the Release. All four are
	// required, because an approval is valid for one object only.
	Cluster, Namespace, Name, UID string
	// RevisionNumber is that of the candidate, at least 1. It increases with each change.
	// So people have to vote again if somebody restores an earlier spec.
	RevisionNumber int64
	// Template is the Pod template of the Deployment, with the defaults of the API server.
	Template corev1.PodTemplateSpec
	// Services are in the same order as in the spec.
	Services []Service
	// Config are the ConfigMaps and Secrets that the revision uses.
	Config []v1alpha1.ConfigCopy
	// Parts are the workers and CronJobs, as in status.candidate.parts. Only their hashes cover their content.
	Parts []v1alpha1.Part
	// Spec is the spec of the Release. The digest ignores some fields, which the package comment
	// lists.
	Spec v1alpha1.ReleaseSpec
	// Adopted is the revision of the adopted Deployment, which the first promotion can be rolled
	// back to. It is empty for later promotions and if no Deployment was adopted.
	Adopted string
}

// Of returns the digest that people vote on. It is "sha256:" and 64 lower-case hex digits. It
// returns an error if a field of the input is missing or has no canonical JSON.
func Of(in Input) (string, error) {
	content, err := Content(in)
	if err != nil {
		return "", err
	}
	return OfContent(content), nil
}

// OfContent returns the digest of the output of Content.
func OfContent(content string) string {
	sum := sha256.Sum256([]byte(content))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// Content returns the text behind a digest. Auditors can read it, and compute its SHA-256.
func Content(in Input) (string, error) {
	for _, id := range []struct{ what, value string }{
		{"cluster id", in.Cluster}, {"namespace", in.Namespace}, {"name", in.Name}, {"uid", in.UID},
	} {
		if id.value == "" {
			return "", fmt.Errorf("digest: the %s is not known", id.what)
		}
	}
	if in.RevisionNumber < 1 {
		return "", fmt.Errorf("digest: the revision number is %d, but has to be at least 1", in.RevisionNumber)
	}
	spec := approvedSpec(in.Spec)
	spec.Template = corev1.PodTemplateSpec{}
	content, err := pruned(struct {
		Kind      string                 `json:"kind"`
		Cluster   string                 `json:"cluster"`
		Namespace string                 `json:"namespace"`
		Name      string                 `json:"name"`
		UID       string                 `json:"uid"`
		Sequence  int64                  `json:"sequence,string"`
		Template  corev1.PodTemplateSpec `json:"template"`
		Services  []Service              `json:"services"`
		Config    []v1alpha1.ConfigCopy  `json:"config"`
		Spec      v1alpha1.ReleaseSpec   `json:"spec"`
		Adopted   string                 `json:"adopted,omitempty"`
		Parts     []v1alpha1.Part        `json:"parts,omitempty"`
	}{
		kindDigest, in.Cluster, in.Namespace, in.Name, in.UID, in.RevisionNumber,
		ApprovedTemplate(in.Template), withoutNodePorts(in.Services), in.Config, spec, in.Adopted, in.Parts,
	})
	if err != nil {
		return "", fmt.Errorf("digest: %w", err)
	}
	return string(content), nil
}

// SpecHash returns a hash of a spec, with 32 lower-case hex digits. It ignores the same fields as
// the digest. It is for names of objects and for detecting changes. Approvals use the digest from
// Of.
func SpecHash(spec v1alpha1.ReleaseSpec) (string, error) {
	sum, err := hash(struct {
		Kind string               `json:"kind"`
		Spec v1alpha1.ReleaseSpec `json:"spec"`
	}{kindSpec, approvedSpec(spec)})
	if err != nil {
		return "", fmt.Errorf("hash of the spec: %w", err)
	}
	return hex.EncodeToString(sum)[:shortDigits], nil
}

// OfCandidate returns the digest that people can vote on, or an empty string. It compares the hash
// of the spec and not its generation, because autoscalers increase that, too.
//
//guard:i6
func OfCandidate(rel *v1alpha1.Release) string {
	c := rel.Status.Candidate
	if c == nil {
		return ""
	}
	if specHash, err := SpecHash(rel.Spec); err != nil || specHash != c.SpecHash {
		return ""
	}
	return c.Digest
}

// Rejectable returns the digest that people can reject, or an empty string. Unlike OfCandidate, it ignores the
// spec. Otherwise an author could keep vetoes out with a faulty spec, and restore the candidate later.
func Rejectable(rel *v1alpha1.Release) string {
	if c := rel.Status.Candidate; c != nil {
		return c.Digest
	}
	return ""
}

// RevisionHash returns a hash of a revision, which is a spec with the data of its ConfigMaps and
// Secrets. With a workloadRef, the hash of that template follows specHash. It includes the UID of the Release. After a Release is deleted, its Pods may still run,
// and anybody can change them. A new Release with the same name must not use them.
//
//guard:i1
func RevisionHash(uid, specHash string, config []v1alpha1.ConfigCopy) (string, error) {
	sum, err := hash(struct {
		Kind   string                `json:"kind"`
		UID    string                `json:"uid"`
		Spec   string                `json:"spec"`
		Config []v1alpha1.ConfigCopy `json:"config"`
	}{kindRevision, uid, specHash, config})
	if err != nil {
		return "", fmt.Errorf("hash of the revision: %w", err)
	}
	return hex.EncodeToString(sum)[:shortDigits], nil
}

// TemplateHash returns a hash of a Pod template without the operator's own labels. It is "sha256:"
// and 64 lower-case hex digits, and the same for both colors.
func TemplateHash(template corev1.PodTemplateSpec) (string, error) {
	sum, err := hash(struct {
		Kind     string                 `json:"kind"`
		Template corev1.PodTemplateSpec `json:"template"`
	}{kindTemplate, ApprovedTemplate(template)})
	if err != nil {
		return "", fmt.Errorf("template hash: %w", err)
	}
	return "sha256:" + hex.EncodeToString(sum), nil
}

// RecordHash returns a hash of a stored revision, with its Pod template. It is "sha256:"
// and 64 lower-case hex digits.
func RecordHash(content v1alpha1.Revision, template corev1.PodTemplateSpec) (string, error) {
	sum, err := hash(struct {
		Kind     string                 `json:"kind"`
		Revision v1alpha1.Revision      `json:"revision"`
		Template corev1.PodTemplateSpec `json:"template"`
	}{kindRecord, content, template})
	if err != nil {
		return "", fmt.Errorf("hash of the stored revision: %w", err)
	}
	return "sha256:" + hex.EncodeToString(sum), nil
}

// ApprovedSpec returns the part of a spec that approvals cover. Its JSON lacks the content of its workloadRefs and parts.
func ApprovedSpec(spec v1alpha1.ReleaseSpec) v1alpha1.ReleaseSpec { return approvedSpec(spec) }

// approvedSpec removes the fields of a spec that approvals do not cover.
func approvedSpec(spec v1alpha1.ReleaseSpec) v1alpha1.ReleaseSpec {
	spec.Replicas, spec.PreviewReplicas = nil, nil
	spec.AbortScaleDownDelaySeconds, spec.Paused = nil, false
	if spec.WorkloadRef != nil { // readers put the template of that Deployment here
		spec.Template = corev1.PodTemplateSpec{}
	}
	spec.Workers, spec.CronJobs = slices.Clone(spec.Workers), slices.Clone(spec.CronJobs)
	for i := range spec.Workers {
		spec.Workers[i].Replicas = nil
	}
	for i := range spec.CronJobs {
		spec.CronJobs[i].Suspend = nil
	}
	return spec
}

// ApprovedTemplate returns the part of a template that approvals cover, which is the same for both colors. It
// removes the operator's labels, and its annotations only if they are numbers or hashes.
// Otherwise somebody could use them to pass unapproved data to a Pod.
//
//guard:i1
func ApprovedTemplate(template corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	template = placement.Written(template)
	template.Labels = maps.Clone(template.Labels)
	for _, label := range []string{v1alpha1.ReleaseLabel, v1alpha1.ColorLabel, v1alpha1.RevisionLabel, v1alpha1.RoutableLabel} {
		delete(template.Labels, label)
	}
	template.Annotations = maps.Clone(template.Annotations)
	delete(template.Annotations, v1alpha1.ApprovedKeysAnnotation) // it follows from the rest
	if OriginOf(template) != (Origin{}) {
		delete(template.Annotations, v1alpha1.OriginAnnotation)
	}
	for _, annotation := range []string{v1alpha1.RestartsAnnotation, v1alpha1.WrittenAnnotation} {
		if v1alpha1.ParseNumber(template.Annotations[annotation]) > 0 {
			delete(template.Annotations, annotation)
		}
	}
	return template
}

// withoutNodePorts removes the values that the API server assigns to Services.
func withoutNodePorts(services []Service) []Service {
	services = slices.Clone(services)
	for i := range services {
		services[i].Ports = slices.Clone(services[i].Ports)
		for k := range services[i].Ports {
			services[i].Ports[k].NodePort = 0
		}
	}
	return services
}

// hash returns the SHA-256 of the output of pruned.
func hash(v any) ([]byte, error) {
	canonical, err := pruned(v)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(canonical)
	return sum[:], nil
}

// pruned returns the canonical JSON, without empty lists.
func pruned(v any) ([]byte, error) {
	canonical, err := Canonical(v)
	if err != nil {
		return nil, err
	}
	var tree any
	if err := json.Unmarshal(canonical, &tree); err != nil {
		return nil, fmt.Errorf("read JSON: %w", err)
	}
	return Canonical(prune(tree))
}
