// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ownStatus returns the status of a Release. Of a status from a backup, it keeps only the history and the pending
// reviews. All its hashes are for another UID and another key.
//
//guard:i1
func ownStatus(rel *v1alpha1.Release) v1alpha1.ReleaseStatus {
	st := rel.Status
	if st.UID == "" || st.UID == string(rel.UID) {
		return st
	}
	return v1alpha1.ReleaseStatus{Writes: st.Writes, Epoch: st.Epoch, History: st.History, Reviews: st.Reviews}
}

// restore reads the revision from a backup, if the Services of a Release without an active revision select one.
//
//guard:i1
func (o *Observer) restore(ctx context.Context, w *world.World) error {
	if st := &w.Release.Status; st.Active != nil || st.Switch != nil || w.HasNoServices() && w.RevisionOfDeletedRelease.Digest != "" {
		return nil
	}
	if err := o.awaitBackup(ctx, w); err != nil {
		return err
	}
	color := w.RestoredColor()
	if color == "" {
		return nil
	}
	confirmation := receipt.Confirmation(&w.Release, o.Cluster, o.Verifier)
	w.Restore = &world.Restore{Color: color, Confirmed: confirmation.Digest, ConfirmedBy: confirmation.User}
	if err := o.restoredRevision(ctx, w); err != nil {
		return err
	}
	return o.restoredCopies(ctx, w)
}

// awaitBackup returns an error if the cache has only the Service or only the Deployment of a backup so far. The
// operator would otherwise unroute that Service, or replace that Deployment.
//
//guard:i2
func (o *Observer) awaitBackup(ctx context.Context, w *world.World) error {
	rel := &w.Release
	for i := range w.Services {
		svc := &w.Services[i]
		var missing client.Object
		key := client.ObjectKey{Namespace: rel.Namespace, Name: svc.Name}
		switch {
		case !svc.Exists && (w.IsFromBackup(v1alpha1.Blue) || w.IsFromBackup(v1alpha1.Green)):
			missing = &corev1.Service{}
		case svc.Owner == rel.Name && (svc.Color == v1alpha1.Blue || svc.Color == v1alpha1.Green) && w.Deployment(svc.Color).ResourceVersion == "":
			missing, key.Name = &appsv1.Deployment{}, world.DeploymentName(rel.Name, svc.Color)
		default:
			continue
		}
		if err := o.Live.Get(ctx, key, missing); client.IgnoreNotFound(err) != nil && !apierrors.IsRequestEntityTooLargeError(err) {
			return fmt.Errorf("get %s of a backup: %w", key, err)
		}
		if missing.GetLabels()[v1alpha1.ReleaseLabel] == rel.Name {
			return fmt.Errorf("the cache does not have %s of a backup yet", key)
		}
	}
	return nil
}

// restoredRevision reads the stored revision whose label the restored Pods have. Retries have the same label, and the
// last one was promoted.
//
//guard:i1
func (o *Observer) restoredRevision(ctx context.Context, w *world.World) error {
	all, err := o.revisionObjects(ctx, &w.Release)
	all = slices.DeleteFunc(all, func(r appsv1.ControllerRevision) bool {
		return r.Labels[v1alpha1.RevisionLabel] != w.Deployment(w.Restore.Color).RevisionHash
	})
	if len(all) == 0 {
		return err
	}
	last := slices.MaxFunc(all, func(a, b appsv1.ControllerRevision) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Name, b.Name))
	})
	read, err := o.decode(ctx, &last)
	if s := read.Stored; s != nil && read.Name == revision.ObjectName(w.Release.Name, s.Digest) && s.Workload(v1alpha1.BlueGreen, "") != nil {
		w.Restore.Stored = s
	}
	return err
}

// restoredCopies reads the copies that the restored revision uses. The hash of a Secret depends on the key of the
// cluster, so the operator computes each hash again.
//
//guard:i1
func (o *Observer) restoredCopies(ctx context.Context, w *world.World) error {
	rel, r := &w.Release, w.RestoredRevision()
	config := slices.Clone(r.Config)
	for _, workload := range r.Workloads { // without a stored revision, only the templates name the copies
		for _, s := range configcopy.Sources(*workload.Pod()) {
			if configcopy.IsCopyName(rel.Name, s.Name) && !slices.ContainsFunc(config, func(c v1alpha1.ConfigCopy) bool { return c.Kind == s.Kind && c.Copy == s.Name }) {
				config = append(config, v1alpha1.ConfigCopy{Kind: s.Kind, Copy: s.Name})
			}
		}
	}
	for _, c := range config[:min(len(config), speccheck.MaxCopies)] {
		ref := v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Copy}
		object, hash := caches.BlankConfig(rel.Namespace, ref), ""
		err := client.IgnoreNotFound(o.Live.Get(ctx, client.ObjectKeyFromObject(object), object))
		if err == nil {
			hash, err = o.Hasher.Of(object)
		}
		switch secret, is := object.(*corev1.Secret); {
		case err != nil:
			return fmt.Errorf("read %s %s/%s: %w", ref.Kind, rel.Namespace, ref.Name, err)
		case object.GetLabels()[v1alpha1.ReleaseLabel] != rel.Name:
			w.Restore.Missing = ref
		case is && o.Hasher.SealOf(secret).Approved != "":
			c.Hash, c.Rotates = o.Hasher.SealOf(secret).Approved, true
		default:
			c.Hash = hash
		}
		if c.Name = cmp.Or(c.Name, object.GetAnnotations()[v1alpha1.ConfigSourceAnnotation]); c.Hash != "" {
			w.Restore.Config = append(w.Restore.Config, c)
		}
	}
	return nil
}

// keepNames gives each wanted copy the name of a recorded one with the same data. The names differ after a
// restore, because they depend on the UID of the Release.
func keepNames(w *world.World, wanted []v1alpha1.ConfigCopy) {
	for _, known := range w.KnownRevisions(&w.Release.Status) {
		for i, c := range wanted {
			same := func(was v1alpha1.ConfigCopy) bool {
				return was.Kind == c.Kind && was.Name == c.Name && was.Hash == c.Hash && !was.Rotates
			}
			if k := slices.IndexFunc(known.Config, same); k >= 0 {
				wanted[i].Copy = known.Config[k].Copy
			}
		}
	}
}
