// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"encoding/json"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/process/footprint"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// sources reads the Deployments and CronJobs that the workloadRefs of a Release name.
func (s *Session) sources(ctx context.Context, w *view.World) error {
	w.Sources = view.Sources{}
	for _, ref := range w.Release.Spec.References() {
		object := blank(ref)
		if ok, err := s.optional(ctx, w, ref.Name, object, ref.Resource()); err != nil {
			return err
		} else if content := digest.SourceContent(object); ok && s.fits(w, content) {
			w.Sources[ref.ConfigRef] = content
		}
	}
	return nil
}

// blank returns an empty object of the kind that a workloadRef names.
func blank(ref v1alpha1.Reference) client.Object {
	if ref.Kind == v1alpha1.CronJobKind {
		return &batchv1.CronJob{}
	}
	return &appsv1.Deployment{}
}

// partRecords reads the records of those parts whose content is not known yet.
func (s *Session) partRecords(ctx context.Context, w *view.World, parts []v1alpha1.Part) error {
	if w.PartRecords == nil {
		w.PartRecords = map[string]v1alpha1.Workload{}
	}
	for _, part := range w.Unknown(parts) {
		stored := &appsv1.ControllerRevision{}
		if _, err := s.optional(ctx, w, v1alpha1.PartRecordName(w.Release.Name, part.Hash), stored, "controllerrevisions"); err != nil {
			return err
		}
		var content v1alpha1.Workload
		if world.Readable(stored.Data.Raw) && json.Unmarshal(stored.Data.Raw, &content) == nil && s.fits(w, content) {
			w.PartRecords[part.Hash] = content
		}
	}
	return nil
}

// fits reports whether the sources and records stay within ConfigBytes with one more part.
//
//guard:i18
func (s *Session) fits(w *view.World, content v1alpha1.Workload) bool {
	w.TooLarge = w.TooLarge || s.ConfigBytes > 0 && footprint.Of(w.Sources)+footprint.Of(w.PartRecords)+footprint.Of(content) > s.ConfigBytes
	return !w.TooLarge
}
