// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// revisions lists the ControllerRevisions of the Release, and reads those whose digest the status has.
//
//guard:i13
func (o *Observer) revisions(ctx context.Context, w *world.World) error {
	rel := &w.Release
	all, err := o.revisionObjects(ctx, rel)
	if err != nil {
		return err
	}
	for _, r := range all {
		restored := r.Labels[v1alpha1.RestoredLabel] != "" && !metav1.IsControlledBy(&r, rel) // its own ones inherit the labels of the Release
		w.Revisions = append(w.Revisions, world.RevisionObject{Name: r.Name, UID: string(r.UID), Restored: restored})
	}
	for _, digest := range rel.Status.Digests() {
		r := &appsv1.ControllerRevision{ObjectMeta: metav1.ObjectMeta{Namespace: rel.Namespace, Name: revision.ObjectName(rel.Name, digest)}}
		if i := slices.IndexFunc(all, func(have appsv1.ControllerRevision) bool { return have.Name == r.Name }); i >= 0 {
			r = &all[i]
		}
		read, err := o.decode(ctx, r)
		if err != nil {
			return err
		}
		if read.Invalid = read.Stored == nil || read.Stored.Digest != digest; read.Invalid {
			read.Stored = nil
		}
		if w.Revisions = slices.DeleteFunc(w.Revisions, func(have world.RevisionObject) bool { return have.Name == r.Name }); read.Name != "" {
			w.Revisions = append(w.Revisions, read)
		}
	}
	slices.SortFunc(w.Revisions, func(a, b world.RevisionObject) int { return cmp.Compare(a.Name, b.Name) })
	return nil
}

// revisionObjects lists the ControllerRevisions with the names of stored revisions. They share their memory with the cache.
func (o *Observer) revisionObjects(ctx context.Context, rel *v1alpha1.Release) ([]appsv1.ControllerRevision, error) {
	var list appsv1.ControllerRevisionList
	err := o.listOwn(ctx, rel, &list)
	return slices.DeleteFunc(list.Items, func(r appsv1.ControllerRevision) bool {
		return !strings.HasPrefix(r.Name, revision.ObjectName(rel.Name, "")) || r.DeletionTimestamp != nil
	}), err
}

// decode reads a ControllerRevision once, because its data never changes. r needs only its name. The result has no name
// if the object does not exist.
//
//guard:i18
func (o *Observer) decode(ctx context.Context, r *appsv1.ControllerRevision) (read world.RevisionObject, err error) {
	memory := cmp.Or(o.Memory, &Memory{})
	stored, known := memory.revisions.get(r.UID)
	if !known || r.UID == "" {
		key := client.ObjectKeyFromObject(r)
		r = &appsv1.ControllerRevision{}
		if exists, err := o.getAny(ctx, key, r); !exists {
			return read, err
		}
		stored, _ = revision.Decode(r.Data.Raw) // invalid data has no revision
		memory.revisions.put(r.UID, stored)
	}
	return world.RevisionObject{Name: r.Name, UID: string(r.UID), Stored: stored}, nil
}
