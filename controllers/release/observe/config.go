// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/approval/authors"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hook"
)

// readOriginalsOfSpec reads the ConfigMaps and Secrets that the spec uses. The cache has only their metadata. So the operator reads
// the data of each version once from the API server, and remembers only its hash.
func (o *Observer) readOriginalsOfSpec(ctx context.Context, w *world.World) error {
	w.Originals = map[v1alpha2.ConfigRef]world.Original{}
	sources, _ := configcopy.Split(w.Spec)
	return o.readOriginals(ctx, w, sources)
}

func (o *Observer) readOriginals(ctx context.Context, w *world.World, sources []configcopy.Source) error {
	for _, source := range sources {
		original, err := o.readOriginal(ctx, w, source)
		if err != nil {
			return err
		}
		w.Originals[source.ConfigRef] = original
	}
	return nil
}

// A receipt does not contain the hash of the data itself, but one that Hasher.ForReceipt derives from it. withDataHashes
// returns the changes of an original with the hash of the data, wherever a known revision uses that data.
func (o *Observer) withDataHashes(changes []configcopy.Change, w *world.World, ref v1alpha2.ConfigRef) []configcopy.Change {
	changes = slices.Clone(changes)
	for _, known := range w.KnownRevisions(&w.Release.Status) {
		k := slices.IndexFunc(known.Config, func(c v1alpha2.ConfigSnapshot) bool { return c.Original() == ref })
		if k < 0 || len(changes) == 0 {
			continue
		}
		dataHash := w.Secrets.Synced(known.Config[k])
		for i := range changes {
			if o.Hasher.MatchesReceipt(ref, dataHash, changes[i].Hash) {
				changes[i].Hash = dataHash
			}
		}
	}
	return changes
}

// readOriginal reads one ConfigMap or Secret, and adds its signed changes to the World. A missing object counts as empty.
func (o *Observer) readOriginal(ctx context.Context, w *world.World, source configcopy.Source) (world.Original, error) {
	namespace := w.Release.Namespace
	ref := source.ConfigRef
	if problems := content.IsPathSegmentName(ref.Name); len(problems) > 0 {
		return world.Original{Denied: "its name " + problems[0]}, nil // it would name another object
	}

	var contents configData
	metadata, err := o.getMetadata(ctx, namespace, ref)
	if metadata != nil {
		contents, err = o.readData(ctx, metadata, ref, source.Keys)
	}
	hasNoMetadata := metadata == nil && err == nil
	isMissing := hasNoMetadata || apierrors.IsNotFound(err)
	hookSecret := ""
	if stored := hook.WithConfig(w.Hooks.Referenced, ref); isMissing && stored != nil { // the tool has deleted it with its Job
		hookSecret = stored.SecretName()
		contents, err = o.readDataOfHook(ctx, namespace, *stored, source)
		isMissing = apierrors.IsNotFound(err)
	}
	if isMissing {
		contents, err = o.describeData(caches.BlankConfig(namespace, ref), nil)
	}
	switch {
	case isPermanentError(err):
		return world.Original{Denied: err.Error()}, nil
	case err != nil:
		return world.Original{}, err
	}

	contents.hash = o.Hasher.ForRevision(ref, contents.hash, w.KnownSnapshots())
	contents.secret.Hash = contents.hash
	w.Changes[ref] = o.withDataHashes(configcopy.WithBackup(contents.changes, restorersOf(w)), w, ref)
	w.UIDs[ref] = contents.uid
	w.Settings[contents.hash] = contents.settings
	w.ConfigMapKeys[contents.hash] = contents.withoutValues
	if !isMissing && ref.Kind == v1alpha2.Secret {
		w.Secrets.Originals[ref.Name] = contents.secret
	}
	found := configcopy.Found{Exists: !isMissing, Hash: contents.hash, Keys: contents.keys}
	return world.Original{Found: found, Hook: contents.hook, StoredIn: hookSecret}, nil
}

// isPermanentError reports whether a retry cannot fix an error. Such an error becomes part of the
// World, because it must prevent promotions, but not rollbacks.
func isPermanentError(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return errors.Is(err, configcopy.ErrNoKey{})
	}
	code := status.Status().Code
	isClientError := code >= http.StatusBadRequest && code < http.StatusInternalServerError
	isTemporary := apierrors.IsTooManyRequests(err) || apierrors.IsTimeout(err) ||
		apierrors.IsUnauthorized(err) || apierrors.IsConflict(err)
	return isClientError && !isTemporary
}

// readCopies reads the copies that belong to the Release, and all objects with the name of a copy
// that it needs.
func (o *Observer) readCopies(ctx context.Context, w *world.World) error {
	rel := &w.Release
	needed := w.NeededCopies(&rel.Status)
	snapshots := snapshotsOf(w)
	for _, kind := range []v1alpha2.ConfigKind{v1alpha2.ConfigMap, v1alpha2.Secret} {
		list := &metav1.PartialObjectMetadataList{}
		list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(string(kind) + "List"))
		err := o.Client.List(ctx, list, client.InNamespace(rel.Namespace), client.MatchingLabels{v1alpha2.ReleaseLabel: rel.Name})
		if err != nil {
			return fmt.Errorf("list the snapshots of %ss of Release %s/%s: %w", kind, rel.Namespace, rel.Name, err)
		}
		for i := range list.Items {
			ref := v1alpha2.ConfigRef{Kind: kind, Name: list.Items[i].Name}
			if !configcopy.IsCopyName(rel.Name, ref.Name) {
				continue // another object with the Release's label
			}
			if err := o.addCopy(ctx, w, &list.Items[i], ref, needed.Has(ref), snapshots); err != nil {
				return err
			}
			delete(needed, ref)
		}
	}

	if awaitsRestOfApply(w) {
		withoutCandidate := rel.Status
		withoutCandidate.Candidate = nil
		needed = needed.Intersection(w.CopiesOfRevisions(&withoutCandidate))
	}
	// The lists lack a copy if the cache is late, or if a foreign object has its name.
	for _, ref := range slices.SortedFunc(maps.Keys(needed), v1alpha2.ConfigRef.Compare) {
		metadata, err := o.getMetadata(ctx, rel.Namespace, ref)
		if err != nil {
			return err
		}
		if metadata == nil {
			continue
		}
		if err := o.addCopy(ctx, w, metadata, ref, true, snapshots); err != nil {
			return err
		}
	}
	return nil
}

// addCopy adds a copy to the World. It reads the data only if the copy belongs to the Release, and a revision needs it.
func (o *Observer) addCopy(
	ctx context.Context, w *world.World, metadata *metav1.PartialObjectMetadata, ref v1alpha2.ConfigRef, isNeeded bool,
	snapshots []v1alpha2.ConfigSnapshot,
) error {
	found := world.Copy{
		ConfigRef:       ref,
		UID:             string(metadata.UID),
		ResourceVersion: metadata.ResourceVersion,
		Foreign:         metadata.Labels[v1alpha2.ReleaseLabel] != w.Release.Name,
		Unused:          metadata.Labels[v1alpha2.UnusedLabel] != "",
	}
	if isNeeded && !found.Foreign {
		contents, err := o.readData(ctx, metadata, ref, nil)
		switch {
		case apierrors.IsNotFound(err):
			return nil
		case isPermanentError(err):
			found.Unread = true
		case err != nil:
			return err
		}
		contents.hash = o.hashOfCopy(snapshots, ref, contents.hash)
		contents.secret.Hash = contents.hash
		found.Hash = cmp.Or(contents.secret.Seal.Approved, contents.hash)
		w.Settings[contents.hash] = contents.settings
		w.ConfigMapKeys[contents.hash] = contents.withoutValues
		if ref.Kind == v1alpha2.Secret {
			w.Secrets.Copies[ref.Name] = contents.secret
		}
	}
	w.Copies = append(w.Copies, found)
	return nil
}

func snapshotsOf(w *world.World) []v1alpha2.ConfigSnapshot {
	return slices.Concat(w.KnownSnapshots(), w.NewConfig())
}

// hashOfCopy returns the hash that the revisions have for a copy, if it still has their data.
func (o *Observer) hashOfCopy(snapshots []v1alpha2.ConfigSnapshot, ref v1alpha2.ConfigRef, dataHash string) string {
	for _, c := range snapshots {
		if c.Kind == ref.Kind && c.Copy == ref.Name && o.Hasher.Matches(c.Original(), c.Hash, dataHash) {
			return c.Hash
		}
	}
	return dataHash
}

// getMetadata returns the metadata of an object, or nil if it does not exist. It asks the API
// server before it returns nil, because the cache can be late and does not contain all objects.
func (o *Observer) getMetadata(ctx context.Context, namespace string, ref v1alpha2.ConfigRef) (*metav1.PartialObjectMetadata, error) {
	key := client.ObjectKey{Namespace: namespace, Name: ref.Name}
	for _, reader := range []client.Reader{o.Client, o.Live} {
		metadata := &metav1.PartialObjectMetadata{}
		metadata.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(string(ref.Kind)))
		err := reader.Get(ctx, key, metadata)
		if err == nil {
			return metadata, nil
		}
		if !apierrors.IsNotFound(err) {
			return nil, fmt.Errorf("get the metadata of %s %s: %w", ref.Kind, key, err)
		}
	}
	return nil, nil
}

// readData describes the data of a ConfigMap or Secret, at the version in the metadata or a later one. It asks the API
// server only if the Memory lacks the answer.
func (o *Observer) readData(
	ctx context.Context, metadata *metav1.PartialObjectMetadata, ref v1alpha2.ConfigRef, keys []configcopy.Key,
) (configData, error) {
	key := objectKey{metadata.Namespace, string(ref.Kind), ref.Name}
	known, isKnown := o.Memory.config.get(key, o.trust+versionOf(metadata))
	if isKnown && known.knowsKeys(keys) {
		return known, nil
	}

	object := caches.BlankConfig(metadata.Namespace, ref)
	if err := o.Live.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return configData{}, fmt.Errorf("get %s %s/%s: %w", ref.Kind, metadata.Namespace, ref.Name, err)
	}
	contents, err := o.describeData(object, keys)
	if err != nil {
		return configData{}, err
	}
	if isKnown && versionOf(object) == versionOf(metadata) {
		maps.Copy(contents.keys, known.keys) // another template can use other keys of this object
	}
	o.Memory.config.put(key, o.trust+versionOf(object), contents)
	return contents, nil
}

// describeData hashes the data of a ConfigMap or Secret, looks for keys in it, and verifies who changed it.
func (o *Observer) describeData(object client.Object, keys []configcopy.Key) (configData, error) {
	hash, err := o.Hasher.Of(object)
	if err != nil {
		return configData{}, fmt.Errorf("hash the data of %s/%s: %w", object.GetNamespace(), object.GetName(), err)
	}
	contents := configData{hash: hash, uid: string(object.GetUID())}
	if hook.IsOfDeployment(object) {
		contents.hook = &world.HookWrite{UID: contents.uid, Hash: hash, Time: object.GetCreationTimestamp().Time}
	}
	switch object := object.(type) {
	case *corev1.ConfigMap:
		contents.keys = findKeys(keys, object.Data, object.BinaryData)
		contents.settings = authors.SettingsOf(object)
		contents.withoutValues = revision.WithoutValues(object)
		contents.changes = o.Verifier.ConfigChanges(o.audience, v1alpha2.ConfigMap, object, o.Hasher.ForReceipt(hash))
	case *corev1.Secret:
		contents.keys = findKeys(keys, object.StringData, object.Data)
		contents.changes = o.Verifier.ConfigChanges(o.audience, v1alpha2.Secret, object, o.Hasher.ForReceipt(hash))
		contents.secret = configcopy.Secret{
			Hash:    hash,
			Values:  o.Hasher.Values(object, contents.changes),
			Managed: configcopy.Managed(object),
			Seal:    o.Hasher.SealOf(object),

			UsualController: configcopy.UsualController(object),
		}
		for i := range contents.changes {
			contents.changes[i].Keys = nil // Values has all that matters of them, in less memory
		}
	}
	return contents, nil
}
