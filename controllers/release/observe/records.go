// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// records reads the active and the previous revision from their ControllerRevisions, and hashes their data. A
// rollback uses only data with the hash in the status, so changed data has no effect.
//
//guard:i13
func (o *Observer) records(ctx context.Context, w *world.World) error {
	rel := &w.Release
	var records appsv1.ControllerRevisionList
	if err := o.Client.List(ctx, &records, client.InNamespace(rel.Namespace), client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name}); err != nil {
		return fmt.Errorf("list ControllerRevisions of Release %s/%s: %w", rel.Namespace, rel.Name, err)
	}
	for i := range records.Items {
		r := &records.Items[i]
		if r.DeletionTimestamp != nil || isPartRecord(rel, r) {
			continue
		}
		// A DaemonSet copies its labels to its own ControllerRevisions.
		// Those from a backup have no owner, and are of no use.
		restored := metav1.GetControllerOf(r) == nil && rel.Status.Switch != nil && rel.Status.Switch.Reason == v1alpha1.SwitchRestore
		if !metav1.IsControlledBy(r, rel) && !restored {
			continue
		}
		k := world.StoredRecord{Name: r.Name, UID: string(r.UID)}
		if !w.KeepsRecord(rel.Status.Active, r.Name) {
			w.Records = append(w.Records, k) // to be deleted
			continue
		}
		if len(r.Data.Raw) == 0 { // a list has only the outline of a large record
			err := o.Client.Get(ctx, client.ObjectKeyFromObject(r), r)
			if apierrors.IsNotFound(err) {
				continue
			}
			if err != nil && !apierrors.IsRequestEntityTooLargeError(err) {
				return fmt.Errorf("get ControllerRevision %s/%s: %w", rel.Namespace, k.Name, err)
			}
		}
		if world.Readable(r.Data.Raw) && json.Unmarshal(r.Data.Raw, &k.RevisionRecord) == nil {
			// Invalid data has no hash.
			k.Hash, _ = o.Memory.hash("ControllerRevision", r, func() (string, error) { return digest.RecordHash(k.Revision, k.Template) })
		}
		w.Records = append(w.Records, k)
	}
	slices.SortFunc(w.Records, func(a, b world.StoredRecord) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}
