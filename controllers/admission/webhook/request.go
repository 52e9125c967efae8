// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"gomodules.xyz/jsonpatch/v2"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// request is the state of one request to the webhook.
type request struct {
	req  admission.Request
	user string
	// logins are the proofs of a personal login.
	logins identity.Logins
	people identity.Rule
	// old is the Release before the request, or nil if the request creates it.
	old *v1alpha1.Release
	// new is the Release in the request.
	new *v1alpha1.Release
	// specChanged is true if any field of the spec changes. revisionChanged is true if a field
	// changes that approvals cover.
	specChanged, revisionChanged bool
	// annotations are the annotations that the Release gets in the end.
	annotations map[string]string
	warnings    []string
	// updates caches what the user may update.
	updates map[authorizationv1.ResourceAttributes]bool
}

func newRequest(req admission.Request) (*request, error) {
	was, now := outline{raw: req.OldObject.Raw}, outline{raw: req.Object.Raw}
	err := decode(req, "Release", &was, &now)
	if err != nil {
		return nil, err
	}
	if err := checkSize(req, was, now); err != nil {
		return nil, err
	}
	r := &request{req: req, user: req.UserInfo.Username, old: &v1alpha1.Release{}, new: &v1alpha1.Release{}, updates: map[authorizationv1.ResourceAttributes]bool{}}
	if err := decode(req, "Release", r.old, r.new); err != nil {
		return nil, err
	}
	r.new.Namespace = cmp.Or(r.new.Namespace, req.Namespace)
	r.annotations = editable(r.new.Annotations)
	if len(was.raw) == 0 {
		r.old, r.specChanged, r.revisionChanged = nil, true, true
		return r, nil
	}
	r.specChanged, r.revisionChanged, err = compare(was.Spec, now.Spec)
	return r, err
}

// decode reads the object of a request into now, and the previous object into was. If the request creates the object,
// was stays as it is.
func decode(req admission.Request, kind string, was, now any) error {
	if err := json.Unmarshal(req.Object.Raw, now); err != nil {
		return fmt.Errorf("decode the %s: %w", kind, err)
	}
	if len(req.OldObject.Raw) == 0 {
		return nil
	}
	if err := json.Unmarshal(req.OldObject.Raw, was); err != nil {
		return fmt.Errorf("decode the previous %s: %w", kind, err)
	}
	return nil
}

// editable returns a copy of labels or annotations that is never nil.
func editable(entries map[string]string) map[string]string { return labels.Merge(entries, nil) }

func dryRun(req admission.Request) bool { return ptr.Deref(req.DryRun, false) }

// notCovered are the fields of the spec that approvals do not cover.
var notCovered = [...]string{"replicas", "previewReplicas", "abortScaleDownDelaySeconds", "paused"}

// notCoveredInParts has such a field for the entries of each list of parts.
var notCoveredInParts = map[string]string{"workers": "replicas", "cronJobs": "suspend"}

// compare compares the specs as JSON. The admission policies do the same, so both agree on whether
// a spec has changed.
func compare(was, now []byte) (specChanged, revisionChanged bool, err error) {
	if bytes.Equal(was, now) {
		return false, false, nil
	}
	var specs [2]map[string]any
	for i, raw := range [][]byte{was, now} {
		if len(raw) == 0 {
			continue // the Release has no spec
		}
		if err := json.Unmarshal(raw, &specs[i]); err != nil {
			return false, false, fmt.Errorf("decode the spec: %w", err)
		}
	}
	specChanged = !reflect.DeepEqual(specs[0], specs[1])
	for _, spec := range specs {
		for _, field := range notCovered {
			delete(spec, field)
		}
		for list, field := range notCoveredInParts {
			parts, _ := spec[list].([]any)
			for _, part := range parts {
				fields, _ := part.(map[string]any)
				delete(fields, field)
			}
			if len(parts) == 0 {
				delete(spec, list)
			}
		}
	}
	return specChanged, !reflect.DeepEqual(specs[0], specs[1]), nil
}

func (r *request) creating() bool { return r.old == nil }

// before returns the value of an annotation before the request.
func (r *request) before(key string) (string, bool) {
	if r.old == nil {
		return "", false
	}
	value, ok := r.old.Annotations[key]
	return value, ok
}

// changed returns the slots whose annotation with this prefix the request adds, changes or removes.
func (r *request) changed(prefix string) []string {
	slots := receipt.Slots(r.new.Annotations, prefix)
	if r.old != nil {
		slots = append(slots, receipt.Slots(r.old.Annotations, prefix)...)
	}
	slices.Sort(slots)
	return slices.DeleteFunc(slices.Compact(slots), func(slot string) bool { return !r.changes(prefix + slot) })
}

// changes reports whether the request adds, changes or removes an annotation.
func (r *request) changes(key string) bool {
	was, had := r.before(key)
	now, has := r.new.Annotations[key]
	return was != now || had != has
}

// keep restores an annotation that only Countersign may change, and warns the user who changed it.
//
//guard:i6
func (r *request) keep(key string) {
	if r.changes(key) {
		r.restore(key)
		r.warn("Annotation %s was kept, because only Countersign may change it", key)
	}
}

// dropped reports whether the request removes an annotation.
func (r *request) dropped(key string) bool {
	_, had := r.before(key)
	_, has := r.new.Annotations[key]
	return had && !has
}

// restore gives an annotation its previous value.
func (r *request) restore(key string) {
	if value, had := r.before(key); had {
		r.annotations[key] = value
	} else {
		delete(r.annotations, key)
	}
}

func (r *request) warn(format string, args ...any) {
	r.warnings = append(r.warnings, fmt.Sprintf(format, args...))
}

// annotate returns the command that sets an annotation of the Release.
func (r *request) annotate(assignment string) string {
	return fmt.Sprintf("kubectl annotate release %s -n %s --overwrite %s", r.new.Name, r.new.Namespace, assignment)
}

// describe returns the command that shows the Release.
func (r *request) describe() string {
	return fmt.Sprintf("kubectl describe release %s -n %s", r.new.Name, r.new.Namespace)
}

// wide returns the command that shows the digest of the candidate.
func (r *request) wide() string {
	return fmt.Sprintf("kubectl get release %s -n %s -o wide", r.new.Name, r.new.Namespace)
}

// diff returns the command that shows the changes of the candidate, with its digest.
func (r *request) diff() string {
	return fmt.Sprintf("kubectl countersign diff %s -n %s", r.new.Name, r.new.Namespace)
}

// assign returns the command that sets an annotation to a value.
func (r *request) assign(key, value string) string { return r.annotate(key + `="` + value + `"`) }

// lookUp makes the shell look up the digests in the value of a request, so that the command is short
// enough to read. Use it only for requests that approve nothing.
func (r *request) lookUp(value string) string {
	replace := func(digest, path string) {
		if digest != "" {
			value = strings.ReplaceAll(value, digest, fmt.Sprintf("$(kubectl get release %s -n %s -o jsonpath='{%s}')", r.new.Name, r.new.Namespace, path))
		}
	}
	if a := r.old.Status.Active; a != nil {
		replace(a.Digest, ".status.active.digest")
	}
	if c := r.old.Status.Candidate; c != nil {
		replace(c.Digest, ".status.candidate.digest")
	}
	return value
}

// short shortens a digest for messages.
func short(digest string) string { return digest[:min(len(digest), len("sha256:")+12)] }

// firstLine is the longest first line of a refusal.
const firstLine = 100

// explained appends an explanation to a refusal. The advice goes to its own line, and so does a long reason.
func explained(refused string, why approval.Explanation) string {
	if text := refused + ": " + why.Reason + "."; len(text) <= firstLine {
		refused = text
	} else {
		refused += ":" + items([]string{why.Reason})
	}
	if why.Advice == "" {
		return refused
	}
	refused += "\n" + strings.ToUpper(why.Advice[:1]) + why.Advice[1:]
	if why.Command != "" {
		return refused + ": " + why.Command
	}
	return refused + "."
}

// items formats a list with one item per line.
func items(lines []string) string { return "\n- " + strings.Join(lines, "\n- ") }

// patchAnnotations returns the operations that change the annotations of an object from have to want.
func patchAnnotations(have, want map[string]string) (operations []jsonpatch.Operation) {
	if len(have) == 0 && len(want) > 0 {
		return []jsonpatch.Operation{jsonpatch.NewOperation("add", "/metadata/annotations", want)}
	}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if value, has := have[key]; !has || value != want[key] {
			operations = append(operations, jsonpatch.NewOperation("add", pointer(key), want[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(have)) {
		if _, wanted := want[key]; !wanted {
			operations = append(operations, jsonpatch.NewOperation("remove", pointer(key), nil))
		}
	}
	return operations
}

func pointer(key string) string {
	return "/metadata/annotations/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
}
