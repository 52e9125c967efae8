// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// note adds an annotation with n bytes.
func note(n int) func(*v1alpha2.Release) { return set("team", strings.Repeat("x", n)) }

// containers adds n empty containers.
func containers(n int) func(*v1alpha2.Release) {
	return func(rel *v1alpha2.Release) {
		rel.Spec.Template.Spec.Containers = append(rel.Spec.Template.Spec.Containers, make([]corev1.Container, n)...)
	}
}

// history adds n entries to the status.
func history(n int) func(*v1alpha2.Release) {
	return func(rel *v1alpha2.Release) { rel.Status.History = make([]v1alpha2.HistoryEntry, n) }
}

// The webhook rejects a Release that is too large before decoding it. Votes and the status always
// fit.
func TestSize(t *testing.T) {
	full := func(changes ...func(*v1alpha2.Release)) *v1alpha2.Release {
		rel := stored(t, changes...)
		return stored(t, append(changes, note(maxBytes-len(encoded(t, rel))+100))...)
	}
	cases(t, map[string]write{
		"Large":        {reason: "sec/74 sec/77: a large annotation", by: person(dev), change: note(maxBytes), refused: "TooLarge", says: []string{"Release shop is too large: it has 25", "the limit is 256 KiB"}},
		"Fields":       {reason: "sec/77: many small fields", by: person(dev), change: containers(maxFields), refused: "TooLarge", says: []string{"fields", "the limit is 8192"}},
		"OfStatus":     {reason: "sec/77: a status that is not the stored one", by: person(dev), change: history(maxFields), refused: "TooLarge"},
		"Stored":       {reason: "the stored status does not count", by: person(dev), was: stored(t, history(maxFields)), change: note(10)},
		"Vote":         {reason: "there is room for a vote", was: full(), change: set(vote+"bob", candidate)},
		"VoteAtLimit":  {reason: "sec/157: there is room for a vote in a Release of the largest size", was: stored(t, set("team", strings.Repeat(",", maxFields-40))), change: set(vote+"bob", candidate)},
		"VoteAndNote":  {reason: "sec/157: only votes can use that room", by: person(dev), was: stored(t, set("team", strings.Repeat(",", maxFields))), change: both(set("team", strings.Repeat(",", maxFields+1)), drop(vote+"x")), refused: "TooLarge"},
		"Shrinks":      {reason: "a Release that is too large can become smaller", by: person(dev), was: stored(t, note(2*maxBytes)), change: note(2*maxBytes - 1)},
		"FewerFields":  {reason: "a Release with too many fields can lose some", by: person(dev), was: stored(t, set("team", strings.Repeat(",", 2*maxFields))), change: set("team", strings.Repeat(",", 2*maxFields-9))},
		"Grows":        {reason: "sec/77: a Release that is too large cannot become larger", by: person(dev), was: stored(t, note(2*maxBytes)), change: note(2*maxBytes + 1), refused: "TooLarge"},
		"NotByReceipt": {reason: "sec/77: other annotations with a similar name count", by: person(dev), change: set("x."+vote+"a", strings.Repeat("x", maxBytes)), refused: "TooLarge"},
	})
	if response, reason := webhook(t, prod()).reviewRelease(t.Context(), creating(t, person(dev), stored(t, note(maxBytes)))); response.Allowed || reason != "TooLarge" {
		t.Errorf("sec/77: a new Release that is too large is allowed: %s", strconv.Quote(reason))
	}
}

// TestFullNamespaceGetsNoReleases checks that a full namespace gets no more Releases, but allows changes.
func TestFullNamespaceGetsNoReleases(t *testing.T) {
	w := webhook(t, prod())
	full := int64(MaxReleases - 1)
	w.Live = interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme(t)).Build(), interceptor.Funcs{
		List: func(_ context.Context, _ client.WithWatch, into client.ObjectList, options ...client.ListOption) error {
			asked := (&client.ListOptions{}).ApplyOptions(options)
			if asked.Namespace != "shop" || asked.Limit != 1 {
				t.Errorf("the webhook lists %+v", asked)
			}
			list := into.(*metav1.PartialObjectMetadataList)
			list.Items, list.RemainingItemCount = make([]metav1.PartialObjectMetadata, 1), &full
			return nil
		},
	})
	response, reason := w.reviewRelease(t.Context(), creating(t, person(dev), manifest()))
	if reason != "TooMany" || !strings.Contains(response.Result.Message, "namespace shop has 1000, which is the limit") {
		t.Errorf("sec/107: a Release beyond the limit is allowed: %q, %+v", reason, response.Result)
	}
	was := stored(t)
	now := was.DeepCopy()
	image("shop:2")(now)
	if response, reason := w.reviewRelease(t.Context(), updating(t, person(dev), was, now)); !response.Allowed {
		t.Errorf("a change is refused: %q, %+v", reason, response.Result)
	}
	full--
	if response, reason := w.reviewRelease(t.Context(), creating(t, person(dev), manifest())); !response.Allowed {
		t.Errorf("the last Release within the limit is refused: %q, %+v", reason, response.Result)
	}
}
