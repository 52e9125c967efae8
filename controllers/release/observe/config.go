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
	"github.com/countersign/countersign/controllers/rules/chart/hook"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/revision/configcopy"
	"github.com/countersign/countersign/controllers/rules/revision/digest"
	"github.com/countersign/countersign/controllers/rules/revision/resolved"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// readConfigAndHashRevision reads the ConfigMaps and Secrets that the spec uses, and so completes the newest revision. The
// cache has only their metadata. So the operator reads the data of each version once from the API server, and remembers
// only its hash.
//
// kept are copies that the revision has instead of the current data.
func (o *Observer) readConfigAndHashRevision(ctx context.Context, w *world.World, kept []v1alpha1.ConfigCopy) error {
	newest := w.NewestRevision()
	newest.Config = kept
	missing, _, err := o.resolveCopies(ctx, w, w.Spec, &newest)
	w.RevisionHash = newest.Hash()
	w.Config.Wanted = newest.Config
	w.Config.Missing = missing
	_, w.Config.Live = configcopy.Split(w.Spec)
	return err
}

// If the Release is not in the chart, helm rollback restores the other objects, but leaves the steps in the Release. A
// rollback runs no steps, so they must not turn the previous revision into a candidate. ignoreStepsLeftByRollback reads the
// spec with the steps of the previous revision, if nothing else differs from that revision.
//
// For example, v1 has no steps, and the active revision v2 added the step migrate. After helm rollback, the Deployment is
// that of v1, and the Release is still that of v2. The World then gets no steps, and the SpecHash and RevisionHash of v1.
//
//guard:i1
func (o *Observer) ignoreStepsLeftByRollback(ctx context.Context, w *world.World) error {
	status := &w.Release.Status
	if status.Active == nil {
		return nil
	}
	// The rollback leaves the revision from, and restores the revision to. It may already have happened.
	from := &status.Active.RevisionStatus
	to := w.StoredRevision(status.RollbackTarget())
	if status.RolledBack != nil {
		from = &status.RolledBack.RevisionStatus
		to = w.StoredRevision(status.Active.Digest)
	}
	if to == nil {
		return nil
	}
	releaseIsUnchanged := from.SpecHash == w.SpecHash && to.SpecHash != w.SpecHash
	otherObjectsChanged := from.RevisionHash != w.RevisionHash
	if !releaseIsUnchanged || !otherObjectsChanged {
		return nil
	}

	withOldSteps := *w
	withOldSteps.Spec.Written.Steps = to.Spec.Steps
	withOldSteps.SpecHash, _ = digest.SpecHash(withOldSteps.Spec.Written)
	if withOldSteps.SpecHash != to.SpecHash {
		return nil
	}
	err := o.readNewestRevision(ctx, &withOldSteps)
	if withOldSteps.RevisionHash == to.Hash() {
		*w = withOldSteps
	}
	return err
}

// resolveCopies gives a revision the copies of the ConfigMaps and Secrets that its spec uses, and keeps the copies that the
// revision already has. missing says which originals the operator cannot copy. withoutOriginal are the kept copies whose
// original somebody has deleted. It also adds the signed changes of each original to the World.
func (o *Observer) resolveCopies(
	ctx context.Context, w *world.World, spec resolved.Spec, rev *revision.Revision,
) (missing []string, withoutOriginal []v1alpha1.ConfigCopy, err error) {
	sources, _ := configcopy.Split(spec)
	originals := map[v1alpha1.ConfigRef]configcopy.Found{}
	var withoutCopy []configcopy.Source
	var kept []v1alpha1.ConfigCopy
	for _, source := range sources {
		original, err := o.readOriginal(ctx, w, source)
		if err != nil {
			return nil, nil, err
		}
		originals[source.ConfigRef] = original

		i := slices.IndexFunc(rev.Config, isCopyOf(source.Kind, source.Name))
		if i < 0 {
			withoutCopy = append(withoutCopy, source)
			continue
		}
		kept = append(kept, rev.Config[i])
		if !original.Exists && !rev.Config[i].Absent {
			withoutOriginal = append(withoutOriginal, rev.Config[i])
		}
	}

	owner := configcopy.Owner{Namespace: rev.Namespace, Name: rev.Name, UID: rev.UID}
	rev.Config, missing = configcopy.Resolve(owner, withoutCopy, originals)
	keepCopyNames(w, rev.Config)
	rev.Config = append(withRotations(w, owner, *rev), kept...)
	slices.SortFunc(rev.Config, func(a, b v1alpha1.ConfigCopy) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	markRotations(w, rev.Config)
	return missing, withoutOriginal, nil
}

// isCopyOf returns a test for the copies of the original with this kind and name.
//
//guard:i1
func isCopyOf(kind v1alpha1.ConfigKind, name string) func(v1alpha1.ConfigCopy) bool {
	return func(c v1alpha1.ConfigCopy) bool { return c.Kind == kind && c.Name == name }
}

// A receipt does not contain the hash of the data itself, but one that Hasher.ForReceipt derives from it. withDataHashes
// returns the changes of an original with the hash of the data, wherever a known revision uses that data.
func (o *Observer) withDataHashes(changes []configcopy.Change, w *world.World, ref v1alpha1.ConfigRef) []configcopy.Change {
	changes = slices.Clone(changes)
	for _, known := range w.KnownRevisions(&w.Release.Status) {
		k := slices.IndexFunc(known.Config, isCopyOf(ref.Kind, ref.Name))
		if k < 0 || len(changes) == 0 {
			continue
		}
		dataHash := w.Config.Secrets.Synced(known.Config[k])
		receiptHash := o.Hasher.ForReceipt(dataHash)
		for i := range changes {
			if changes[i].Hash == receiptHash {
				changes[i].Hash = dataHash
			}
		}
	}
	return changes
}

// readOriginal reads one ConfigMap or Secret, and adds its signed changes to the World. A missing object counts as empty.
func (o *Observer) readOriginal(ctx context.Context, w *world.World, source configcopy.Source) (configcopy.Found, error) {
	namespace := w.Release.Namespace
	ref := source.ConfigRef
	if problems := content.IsPathSegmentName(ref.Name); len(problems) > 0 {
		return configcopy.Found{Denied: "its name " + problems[0]}, nil // it would name another object
	}

	var contents Contents
	metadata, err := o.getMetadata(ctx, namespace, ref)
	if metadata != nil {
		contents, err = o.readContents(ctx, metadata, ref, source.Keys)
	}
	hasNoMetadata := metadata == nil && err == nil
	isMissing := hasNoMetadata || apierrors.IsNotFound(err)
	hookSecret := ""
	if stored := hook.WithConfig(w.Hooks.OfSteps, ref); isMissing && stored != nil { // the tool has deleted it with its Job
		hookSecret = stored.SecretName()
		contents, err = o.readContentsOfHook(ctx, namespace, *stored, source)
		isMissing = apierrors.IsNotFound(err)
	}
	if isMissing {
		contents, err = o.describeData(caches.BlankConfig(namespace, ref), nil)
	}
	switch {
	case isPermanentError(err):
		return configcopy.Found{Denied: err.Error()}, nil
	case err != nil:
		return configcopy.Found{}, err
	}

	w.Config.Changes[ref] = o.withDataHashes(configcopy.WithBackup(contents.changes, restorersOf(w)), w, ref)
	if contents.hookUID != "" {
		w.Hooks.Config[ref] = hookSecret
		w.Hooks.Writes[ref] = world.HookWrite{UID: contents.hookUID, Hash: contents.hash, Time: contents.hookTime}
	}
	if !isMissing && ref.Kind == v1alpha1.Secret {
		w.Config.Secrets.Originals[ref.Name] = contents.secret
	}
	return configcopy.Found{Exists: !isMissing, Hash: contents.hash, Keys: contents.keys}, nil
}

// isPermanentError reports whether a retry cannot fix an error. Such an error becomes part of the
// World, because it must prevent promotions, but not rollbacks.
//
//guard:i14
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
//
//guard:i14
func (o *Observer) readCopies(ctx context.Context, w *world.World) error {
	rel := &w.Release
	needed := w.NeededCopies(&rel.Status)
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

	// The lists lack a copy if the cache is late, or if a foreign object has its name.
	for _, ref := range sortedRefs(needed) {
		metadata, err := o.getMetadata(ctx, rel.Namespace, ref)
		if err != nil {
			return err
		}
		if metadata == nil {
			continue
		}
		if err := o.addCopy(ctx, w, metadata, ref, true); err != nil {
			return err
		}
	}
	return nil
}

// addCopy adds a copy to the World. It reads the data only if the copy belongs to the Release, and a revision needs it.
func (o *Observer) addCopy(
	ctx context.Context, w *world.World, metadata *metav1.PartialObjectMetadata, ref v1alpha1.ConfigRef, isNeeded bool,
) error {
	found := world.Copy{
		ConfigRef:       ref,
		UID:             string(metadata.UID),
		ResourceVersion: metadata.ResourceVersion,
		Foreign:         metadata.Labels[v1alpha1.ReleaseLabel] != w.Release.Name,
		Unused:          metadata.Labels[v1alpha1.UnusedLabel] != "",
	}
	if isNeeded && !found.Foreign {
		contents, err := o.readContents(ctx, metadata, ref, nil)
		switch {
		case apierrors.IsNotFound(err):
			return nil
		case isPermanentError(err):
			found.Unread = true
		case err != nil:
			return err
		}
		found.Hash = cmp.Or(contents.secret.Seal.Approved, contents.hash)
		if ref.Kind == v1alpha1.Secret {
			w.Config.Secrets.Copies[ref.Name] = contents.secret
		}
	}
	w.Config.Copies = append(w.Config.Copies, found)
	return nil
}

// getMetadata returns the metadata of an object, or nil if it does not exist. It asks the API
// server before it returns nil, because the cache can be late and does not contain all objects.
//
//guard:i14
func (o *Observer) getMetadata(ctx context.Context, namespace string, ref v1alpha1.ConfigRef) (*metav1.PartialObjectMetadata, error) {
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

// readContents describes the data of a ConfigMap or Secret, at the version in the metadata or a later one. It asks the API
// server only if the Memory lacks the answer.
func (o *Observer) readContents(
	ctx context.Context, metadata *metav1.PartialObjectMetadata, ref v1alpha1.ConfigRef, keys []configcopy.Key,
) (Contents, error) {
	if known, ok := o.Memory.get(metadata, ref, keys); ok && known.scope == o.scope {
		return known, nil
	}
	object := caches.BlankConfig(metadata.Namespace, ref)
	if err := o.Live.Get(ctx, client.ObjectKeyFromObject(object), object); err != nil {
		return Contents{}, fmt.Errorf("get %s %s/%s: %w", ref.Kind, metadata.Namespace, ref.Name, err)
	}
	contents, err := o.describeData(object, keys)
	if err != nil {
		return Contents{}, err
	}
	o.Memory.put(object, ref, contents)
	return contents, nil
}

// describeData hashes the data of a ConfigMap or Secret, looks for keys in it, and verifies who changed it.
func (o *Observer) describeData(object client.Object, keys []configcopy.Key) (Contents, error) {
	hash, err := o.Hasher.Of(object)
	if err != nil {
		return Contents{}, fmt.Errorf("hash the data of %s/%s: %w", object.GetNamespace(), object.GetName(), err)
	}
	contents := Contents{hash: hash, scope: o.scope}
	if hook.IsOfDeployment(object) {
		contents.hookUID = string(object.GetUID())
		contents.hookTime = object.GetCreationTimestamp().Time
	}
	switch object := object.(type) {
	case *corev1.ConfigMap:
		contents.keys = findKeys(keys, object.Data, object.BinaryData)
		contents.changes = o.Verifier.ConfigChanges(o.scope, v1alpha1.ConfigMap, object, o.Hasher.ForReceipt(hash))
	case *corev1.Secret:
		contents.keys = findKeys(keys, object.StringData, object.Data)
		contents.changes = o.Verifier.ConfigChanges(o.scope, v1alpha1.Secret, object, o.Hasher.ForReceipt(hash))
		contents.secret = configcopy.Secret{
			Hash:    hash,
			Values:  o.Hasher.Values(object, contents.changes),
			Managed: configcopy.Managed(object),
			Seal:    o.Hasher.SealOf(object),
		}
		for i := range contents.changes {
			contents.changes[i].Keys = nil // Values has all that matters of them, in less memory
		}
	}
	return contents, nil
}
