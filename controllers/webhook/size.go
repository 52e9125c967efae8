// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
)

const (
	// maxBytes and maxFields limit the size of a Release without its status. etcd stores 1.5 MiB,
	// so the status always fits. The number of fields has a limit because an empty field has two
	// bytes of JSON, but takes 800 bytes of memory.
	maxBytes  = 256 << 10
	maxFields = 8192
	// votesBytes and votesFields are reserved for votes and requests. So users can always vote and
	// roll back.
	votesBytes  = 64 << 10
	votesFields = 2048
	// MaxReleases is how many Releases a namespace can have. The operator keeps all Releases in
	// memory, which all tenants share.
	MaxReleases = 1000
)

// outline is a Release of which only the annotations are decoded.
type outline struct {
	raw      []byte
	Metadata struct {
		Annotations     map[string]string `json:"annotations"`
		Labels          json.RawMessage   `json:"labels"`
		Finalizers      json.RawMessage   `json:"finalizers"`
		OwnerReferences json.RawMessage   `json:"ownerReferences"`
	} `json:"metadata"`
	Spec   json.RawMessage `json:"spec"`
	Status json.RawMessage `json:"status"`
}

// sizeWithoutStatus returns the size of the Release without its status. A request can have any status, because
// the API server ignores it. So only as much as the stored status is subtracted.
func (o outline) sizeWithoutStatus(storedStatus json.RawMessage) (size, fields int) {
	countFields := func(text []byte) int { return bytes.Count(text, []byte(",")) }
	size = len(o.raw) - min(len(o.Status), len(storedStatus))
	fields = countFields(o.raw) - min(countFields(o.Status), countFields(storedStatus))
	return size, fields
}

// votePrefixes are the annotations of votes and requests. The webhook limits their number and length.
var votePrefixes = append([]string{
	v1alpha2.CommentAnnotation,
	v1alpha2.VotePrefix, v1alpha2.ReceiptPrefix, v1alpha2.CommentPrefix,
	v1alpha2.BreakGlassPrefix, v1alpha2.BreakGlassReceiptPrefix, v1alpha2.ReviewPrefix, v1alpha2.ReviewReceiptPrefix,
	v1alpha2.RollbackAnnotation, v1alpha2.AbortAnnotation, v1alpha2.RetryAnnotation, v1alpha2.RestartAnnotation,
}, shorthands...)

// changesOnlyVotes reports whether a request changes only votes and requests.
func changesOnlyVotes(stored, sent outline) bool {
	isVote := func(key, _ string) bool {
		return slices.ContainsFunc(votePrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	}
	withoutVotes := func(annotations map[string]string) map[string]string {
		annotations = maps.Clone(annotations)
		maps.DeleteFunc(annotations, isVote)
		return annotations
	}
	restIsUnchanged := bytes.Equal(stored.Spec, sent.Spec) &&
		bytes.Equal(stored.Metadata.Labels, sent.Metadata.Labels) &&
		bytes.Equal(stored.Metadata.Finalizers, sent.Metadata.Finalizers) &&
		bytes.Equal(stored.Metadata.OwnerReferences, sent.Metadata.OwnerReferences)
	return restIsUnchanged && maps.Equal(withoutVotes(stored.Metadata.Annotations), withoutVotes(sent.Metadata.Annotations))
}

// checkSize rejects a Release that is too large before it is decoded. A Release that was too large
// before can become smaller.
func checkSize(req admission.Request, stored, sent outline) error {
	size, fields := sent.sizeWithoutStatus(stored.Status)
	oldSize, oldFields := stored.sizeWithoutStatus(stored.Status)
	if changesOnlyVotes(stored, sent) {
		size -= votesBytes
		fields -= votesFields
	}
	if size > maxBytes && size > oldSize {
		return deny("TooLarge", "Release %s is too large: it has %d KiB without its status, and the limit is %d KiB.\n"+
			"Move large values into ConfigMaps, and remove unused annotations.",
			req.Name, size>>10, maxBytes>>10)
	}
	if fields > maxFields && fields > oldFields {
		return deny("TooLarge", "Release %s is too large: it has %d fields without its status, and the limit is %d.\n"+
			"Move long lists into ConfigMaps.",
			req.Name, fields, maxFields)
	}
	return nil
}

// checkReleaseCount denies a new Release in a full namespace. Simultaneous requests can exceed the limit
// by a few.
func (w *Webhook) checkReleaseCount(ctx context.Context, r *request) error {
	// The operator creates Releases only for the self-test, which promotions wait for.
	if r.old != nil || r.user == w.OperatorUser {
		return nil
	}
	var first metav1.PartialObjectMetadataList
	first.SetGroupVersionKind(v1alpha2.GroupVersion.WithKind("ReleaseList"))
	if err := w.Live.List(ctx, &first, client.InNamespace(r.new.Namespace), client.Limit(1)); err != nil {
		return fmt.Errorf("count the Releases of namespace %s: %w", r.new.Namespace, err)
	}
	if number := len(first.Items) + int(ptr.Deref(first.RemainingItemCount, 0)); number >= MaxReleases {
		return deny("TooMany", "You cannot create another Release, because namespace %s has %d, which is the limit.\n"+
			"Delete unused Releases, or use another namespace.", r.new.Namespace, number)
	}
	return nil
}
