// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

// crowd fills vote keys with receipts for a value.
func (w *model) crowd(receipts, prefix string, n int, value string) {
	if w.rel.Annotations == nil {
		w.rel.Annotations = map[string]string{"team": "shop"}
	}
	first := len(w.rel.Annotations)
	for i := range n {
		suffix := fmt.Sprintf("s%d", first+2*i)
		w.rel.Annotations[receipts+suffix] = "v1 u " + value + " x"
		w.rel.Annotations[prefix+suffix] = value
	}
}

// keys returns the remaining keys of a kind.
func (w *model) keys(receipts string) (n int) {
	for key := range w.rel.Annotations {
		if strings.HasPrefix(key, receipts) {
			n++
		}
	}
	return n
}

const earlier = "sha256:eeee"

func TestSweep(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"sec/29 annotations without effect are removed when few slots are left": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			candidate, active := w.rel.Status.Candidate.Digest, w.rel.Status.Active.Digest
			w.crowd(v1alpha2.ReceiptPrefix, v1alpha2.VotePrefix, 10, earlier)
			w.crowd(v1alpha2.ReceiptPrefix, v1alpha2.VotePrefix, 5, "withdrawn")
			w.crowd(v1alpha2.ReceiptPrefix, v1alpha2.VotePrefix, 4, candidate)
			w.crowd(v1alpha2.ReceiptPrefix, v1alpha2.VotePrefix, 3, "reject:"+candidate)
			w.crowd(v1alpha2.ReceiptPrefix, v1alpha2.VotePrefix, 1, active)
			w.rel.Annotations[v1alpha2.ReceiptPrefix+"odd"] = "?"
			w.rel.Annotations[v1alpha2.CommentPrefix+"s1"] = "CHG-1"
			w.run()
			if n := w.keys(v1alpha2.ReceiptPrefix); n != 8 {
				t.Errorf("%d slots are left: %v", n, slices.Sorted(maps.Keys(w.rel.Annotations)))
			}
			if _, stays := w.rel.Annotations[v1alpha2.CommentPrefix+"s1"]; stays || w.rel.Annotations["team"] != "shop" {
				t.Errorf("left are %v", w.rel.Annotations)
			}
		},
		"annotations stay as a record while enough slots are left": func(t *testing.T) {
			w := stable(t)
			w.crowd(v1alpha2.ReceiptPrefix, v1alpha2.VotePrefix, 23, earlier)
			w.crowd(v1alpha2.BreakGlassReceiptPrefix, v1alpha2.BreakGlassPrefix, 5, earlier)
			w.run()
			if n := w.keys(v1alpha2.ReceiptPrefix); n != 23 || w.keys(v1alpha2.BreakGlassReceiptPrefix) != 5 {
				t.Errorf("%d slots are left", n)
			}
		},
		"annotations that count are never removed": func(t *testing.T) {
			w := stable(t)
			w.edit("v2")
			w.run()
			w.crowd(v1alpha2.ReceiptPrefix, v1alpha2.VotePrefix, 32, w.rel.Status.Candidate.Digest)
			w.run()
			if n := w.keys(v1alpha2.ReceiptPrefix); n != 32 {
				t.Errorf("%d slots are left", n)
			}
		},
		"finished break-glass requests and reviews are removed": func(t *testing.T) {
			w := afterBreakGlass(t)
			waits := w.rel.Status.BreakGlassReviews[0].ID
			w.crowd(v1alpha2.BreakGlassReceiptPrefix, v1alpha2.BreakGlassPrefix, 6, earlier)
			w.crowd(v1alpha2.ReviewReceiptPrefix, v1alpha2.ReviewPrefix, 6, earlier)
			w.crowd(v1alpha2.ReviewReceiptPrefix, v1alpha2.ReviewPrefix, 1, waits)
			w.run()
			if a, b := w.keys(v1alpha2.BreakGlassReceiptPrefix), w.keys(v1alpha2.ReviewReceiptPrefix); a != 0 || b != 1 {
				t.Errorf("%d and %d slots are left", a, b)
			}
		},
	})
}
