// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// config reads the ConfigMaps and Secrets of the template, and their copies. The cache has only
// their metadata. So the operator reads the data of each version once from the API server, and
// remembers only its hash.
func (o *Observer) config(ctx context.Context, w *world.World) error {
	r := w.NewestRevision()
	missing, _, err := o.resolve(ctx, w, w.Spec, &r)
	w.RevisionHash, w.Config.Wanted, w.Config.Missing = r.Hash(), r.Config, missing
	_, w.Config.Live = configcopy.Split(w.Spec)
	return err
}

// stepsLeftBehind reads the spec as the previous revision, if only its steps differ from that revision. This happens after
// helm rollback if the Release is not in the chart. A rollback runs no steps, so they must not make it a candidate.
//
//guard:i1
func (o *Observer) stepsLeftBehind(ctx context.Context, w *world.World) error {
	st := &w.Release.Status
	if st.Active == nil {
		return nil
	}
	from, to := &st.Active.RevisionStatus, w.StoredRevision(st.RollbackTarget())
	if st.RolledBack != nil {
		from, to = &st.RolledBack.RevisionStatus, w.StoredRevision(st.Active.Digest)
	}
	if to == nil || from.SpecHash != w.SpecHash || to.SpecHash == w.SpecHash || from.RevisionHash == w.RevisionHash {
		return nil
	}
	back := *w
	back.Spec.Written.Steps = to.Spec.Steps
	back.SpecHash, _ = digest.SpecHash(back.Spec.Written)
	if back.SpecHash != to.SpecHash {
		return nil
	}
	err := o.config(ctx, &back)
	if back.RevisionHash == to.Hash() {
		*w = back
	}
	return err
}

// resolve gives a revision the copies of the ConfigMaps and Secrets that its spec uses. It keeps the copies that the revision
// already has, and returns those of them whose original is gone. It adds the recorded changes of each object to the World.
func (o *Observer) resolve(ctx context.Context, w *world.World, spec resolved.Spec, r *revision.Revision) (missing []string, gone []v1alpha1.ConfigCopy, err error) {
	all, _ := configcopy.Split(spec)
	found, kept := map[v1alpha1.ConfigRef]configcopy.Found{}, []v1alpha1.ConfigCopy(nil)
	var sources []configcopy.Source
	for _, source := range all {
		if found[source.ConfigRef], err = o.found(ctx, w, source); err != nil {
			return nil, nil, err
		}
		i := slices.IndexFunc(r.Config, func(c v1alpha1.ConfigCopy) bool { return c.Kind == source.Kind && c.Name == source.Name })
		if i < 0 {
			sources = append(sources, source)
		} else if kept = append(kept, r.Config[i]); !found[source.ConfigRef].Exists && !r.Config[i].Absent {
			gone = append(gone, r.Config[i])
		}
	}
	owner := configcopy.Owner{Namespace: r.Namespace, Name: r.Name, UID: r.UID}
	r.Config, missing = configcopy.Resolve(owner, sources, found)
	keepNames(w, r.Config)
	r.Config = append(withRotations(w, owner, *r), kept...)
	slices.SortFunc(r.Config, func(a, b v1alpha1.ConfigCopy) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	markRotations(w, r.Config)
	return missing, gone, nil
}

// withHashes replaces what receipts contain by the hashes of the data that the known revisions use.
func (o *Observer) withHashes(changes []configcopy.Change, w *world.World, ref v1alpha1.ConfigRef) []configcopy.Change {
	changes = slices.Clone(changes)
	for _, revision := range w.KnownRevisions(&w.Release.Status) {
		k := slices.IndexFunc(revision.Config, func(c v1alpha1.ConfigCopy) bool { return c.Kind == ref.Kind && c.Name == ref.Name })
		if k < 0 || len(changes) == 0 {
			continue
		}
		hash := w.Config.Secrets.Synced(revision.Config[k])
		recorded := o.Hasher.ForReceipt(hash)
		for i := range changes {
			if changes[i].Hash == recorded {
				changes[i].Hash = hash
			}
		}
	}
	return changes
}

// found reads one ConfigMap or Secret, and adds its recorded changes to the World. A missing object counts as empty.
func (o *Observer) found(ctx context.Context, w *world.World, source configcopy.Source) (configcopy.Found, error) {
	namespace, ref := w.Release.Namespace, source.ConfigRef
	if problems := content.IsPathSegmentName(ref.Name); len(problems) > 0 {
		return configcopy.Found{Denied: "its name " + problems[0]}, nil // it would name another object
	}
	m, err := o.metadata(ctx, namespace, ref)
	var contents Contents
	if m != nil {
		contents, err = o.contents(ctx, m, ref, source.Keys)
	}
	if m == nil && err == nil || apierrors.IsNotFound(err) {
		m = nil
		contents, err = o.hash(caches.BlankConfig(namespace, ref), nil)
	}
	switch {
	case unreadable(err):
		return configcopy.Found{Denied: err.Error()}, nil
	case err != nil:
		return configcopy.Found{}, err
	}
	w.Config.Changes[ref] = o.withHashes(contents.changes, w, ref)
	if m != nil && ref.Kind == v1alpha1.Secret {
		w.Config.Secrets.Originals[ref.Name] = contents.secret
	}
	return configcopy.Found{Exists: m != nil, Hash: contents.hash, Keys: contents.keys}, nil
}

// unreadable reports whether a retry cannot fix an error. Such an error becomes part of the
// World, because it must prevent promotions, but not rollbacks.
//
//guard:i14
func unreadable(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return errors.Is(err, configcopy.ErrNoKey{})
	}
	code := status.Status().Code
	return code >= http.StatusBadRequest && code < http.StatusInternalServerError &&
		!apierrors.IsTooManyRequests(err) && !apierrors.IsTimeout(err) && !apierrors.IsUnauthorized(err) && !apierrors.IsConflict(err)
}

// copies reads the copies that belong to the Release, and all objects with the name of a copy
// that it needs.
//
//guard:i14
func (o *Observer) copies(ctx context.Context, w *world.World) error {
	rel, needed := &w.Release, w.NeededCopies(&w.Release.Status)
	for _, kind := range []v1alpha1.ConfigKind{v1alpha1.ConfigMap, v1alpha1.Secret} {
		list := &metav1.PartialObjectMetadataList{}
		list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(string(kind) + "List"))
		err := o.Client.List(ctx, list, client.InNamespace(rel.Namespace), client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name})
		if err != nil {
			return fmt.Errorf("list the copies of %ss of Release %s/%s: %w", kind, rel.Namespace, rel.Name, err)
		}
		for i := range list.Items {
			ref := v1alpha1.ConfigRef{Kind: kind, Name: list.Items[i].Name}
			if !configcopy.IsCopyName(rel.Name, ref.Name) {
				continue // another object with the Release's label
			}
			if err := o.addCopy(ctx, w, &list.Items[i], ref, needed.Has(ref)); err != nil {
				return err
			}
			delete(needed, ref)
		}
	}
	for _, ref := range sortedRefs(needed) {
		m, err := o.metadata(ctx, rel.Namespace, ref)
		if err != nil {
			return err
		}
		if m == nil {
			continue
		}
		if err := o.addCopy(ctx, w, m, ref, true); err != nil {
			return err
		}
	}
	return nil
}

func (o *Observer) addCopy(ctx context.Context, w *world.World, m *metav1.PartialObjectMetadata, ref v1alpha1.ConfigRef, needed bool) error {
	c := world.Copy{
		ConfigRef: ref, UID: string(m.UID), ResourceVersion: m.ResourceVersion,
		Foreign: m.Labels[v1alpha1.ReleaseLabel] != w.Release.Name, Unused: m.Labels[v1alpha1.UnusedLabel] != "",
	}
	if needed && !c.Foreign {
		contents, err := o.contents(ctx, m, ref, nil)
		switch {
		case apierrors.IsNotFound(err):
			return nil
		case unreadable(err):
			c.Unread = true
		case err != nil:
			return err
		}
		c.Hash = cmp.Or(contents.secret.Seal.Approved, contents.hash)
		if ref.Kind == v1alpha1.Secret {
			w.Config.Secrets.Copies[ref.Name] = contents.secret
		}
	}
	w.Config.Copies = append(w.Config.Copies, c)
	return nil
}

// metadata returns the metadata of an object, or nil if it does not exist. It asks the API
// server before it reports that, because the cache can be late and does not contain all objects.
//
//guard:i14
func (o *Observer) metadata(ctx context.Context, namespace string, ref v1alpha1.ConfigRef) (*metav1.PartialObjectMetadata, error) {
	key := client.ObjectKey{Namespace: namespace, Name: ref.Name}
	for _, reader := range []client.Reader{o.Client, o.Live} {
		m := &metav1.PartialObjectMetadata{}
		m.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(string(ref.Kind)))
		err := reader.Get(ctx, key, m)
		if err == nil {
			return m, nil
		}
		if !apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("get the metadata of %s %s: %w", ref.Kind, key, err)
		}
	}
	return nil, nil
}

// contents returns the hash and keys of an object, from its version in the metadata or a later
// one.
func (o *Observer) contents(ctx context.Context, m *metav1.PartialObjectMetadata, ref v1alpha1.ConfigRef, keys []configcopy.Key) (Contents, error) {
	if known, ok := o.Memory.get(m, ref, keys); ok && known.scope == o.scope {
		return known, nil
	}
	object := caches.BlankConfig(m.Namespace, ref)
	if err := o.Live.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return Contents{}, fmt.Errorf("get %s %s/%s: %w", ref.Kind, m.Namespace, ref.Name, err)
	}
	contents, err := o.hash(object, keys)
	if err != nil {
		return Contents{}, err
	}
	o.Memory.put(object, ref, contents)
	return contents, nil
}

func (o *Observer) hash(object client.Object, keys []configcopy.Key) (Contents, error) {
	sum, err := o.Hasher.Of(object)
	if err != nil {
		return Contents{}, fmt.Errorf("hash the data of %s/%s: %w", object.GetNamespace(), object.GetName(), err)
	}
	contents := Contents{hash: sum, scope: o.scope}
	switch object := object.(type) {
	case *corev1.ConfigMap:
		contents.keys, contents.changes = has(keys, object.Data, object.BinaryData), o.Verifier.ConfigChanges(o.scope, v1alpha1.ConfigMap, object, o.Hasher.ForReceipt(sum))
	case *corev1.Secret:
		contents.keys, contents.changes = has(keys, object.StringData, object.Data), o.Verifier.ConfigChanges(o.scope, v1alpha1.Secret, object, o.Hasher.ForReceipt(sum))
		contents.secret = configcopy.Secret{
			Hash: sum, Values: o.Hasher.Values(object, contents.changes), Managed: configcopy.Managed(object), Seal: o.Hasher.SealOf(object),
		}
		for i := range contents.changes {
			contents.changes[i].Keys = nil // Values has all that matters of them, in less memory
		}
	}
	return contents, nil
}
