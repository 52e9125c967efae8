// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"gomodules.xyz/jsonpatch/v2"
)

// ensureFinalizer gives a new Release the operator's finalizer, which saves the operator a write. It restores the
// finalizer if another user removes it. A kubectl replace with a manifest that does not have the finalizer must
// neither fail nor remove it. The operator removes it after the cleanup.
func (w *Webhook) ensureFinalizer(r *request) []jsonpatch.Operation {
	if r.user == w.OperatorUser || slices.Contains(r.new.Finalizers, v1alpha2.Finalizer) {
		return nil
	}
	if !r.isCreate() {
		if !slices.Contains(r.old.Finalizers, v1alpha2.Finalizer) {
			return nil
		}
		r.warnOfKept("Finalizer %s was kept, because only the operator may remove it", v1alpha2.Finalizer)
	}
	if len(r.new.Finalizers) == 0 {
		return []jsonpatch.Operation{jsonpatch.NewOperation("add", "/metadata/finalizers", []string{v1alpha2.Finalizer})}
	}
	return []jsonpatch.Operation{jsonpatch.NewOperation("add", "/metadata/finalizers/-", v1alpha2.Finalizer)}
}
