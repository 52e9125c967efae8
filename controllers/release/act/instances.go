// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/hostaliases"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// instanceWrite creates or patches a Deployment or CronJob. Each write of a Pod template or of inherited metadata is one.
type instanceWrite struct {
	slot v1alpha2.Slot
	// wanted is the object with the spec that the write sends. If patch is nil, the write creates it.
	wanted client.Object
	patch  Patch
	// metadata is what the object should inherit. With nil, it keeps its inherited metadata.
	metadata *propagation.Metadata
	// isCandidate is true if no digest covers the result yet.
	isCandidate bool
	// inheritsNothing is true if the object is known to have no inherited metadata after the write.
	inheritsNothing bool
	// current is the object in the API server, once the write has needed its metadata. The cache has only the operator's keys.
	current client.Object
}

// writeInstance makes a write, and returns what admission has made of it. Other admission controllers may change a Pod template, with
// three exceptions that dry runs reveal. They must not remove an image digest from approved content, or change the operator's
// hostAliases. Nor may they act on inherited labels or annotations, which any tenant can set without an approval.
func (a *Actor) writeInstance(ctx context.Context, w *instanceWrite) (world.TemplateWrite, error) {
	inherited := w.metadata
	aliases := addedAliases(w.wanted)
	if !w.isCandidate || !w.inheritsNothing || len(aliases) > 0 {
		safe, result, err := a.rehearse(ctx, w)
		if err != nil {
			return world.TemplateWrite{}, err
		}
		if !equality.Semantic.DeepEqual(addedAliases(result), aliases) {
			return world.TemplateWrite{}, apierrors.NewBadRequest("another admission controller changes the hostAliases of Deployment " +
				w.wanted.GetName() + ". Ask the platform team to allow them, or remove spec.revisionServices")
		}
		inherited = safe
	}
	stored, err := a.send(ctx, w, inherited, false)
	if err != nil {
		return world.TemplateWrite{}, err
	}
	return world.TemplateWrite{
		Sent:       world.StoredHash(w.slot, w.wanted),
		Stored:     world.StoredHash(w.slot, stored),
		LostDigest: w.lostDigest(stored),
	}, nil
}

func addedAliases(object client.Object) []corev1.HostAlias {
	return hostaliases.Added(resolved.ContentOf(object).Template)
}

func (w *instanceWrite) lostDigest(stored client.Object) (container string) {
	return imageref.LostDigest(new(resolved.ContentOf(w.wanted)).Pod().Spec, new(resolved.ContentOf(stored)).Pod().Spec)
}

// rehearse returns the metadata with which a write is safe, and its result. One dry run is enough if admission leaves the spec alone.
func (a *Actor) rehearse(ctx context.Context, w *instanceWrite) (inherited *propagation.Metadata, result client.Object, err error) {
	result, err = a.send(ctx, w, w.metadata, true)
	if err != nil || world.StoredHash(w.slot, result) == world.StoredHash(w.slot, w.wanted) {
		return w.metadata, result, err
	}
	if w.metadata == nil {
		if err := a.readCurrent(ctx, w); err != nil {
			return nil, nil, err
		}
		w.metadata = new(propagation.InheritedBy(w.current))
	}

	harmless, err := w.metadata.WithoutEffect(world.StoredHash(w.slot, result), func(subset propagation.Metadata) (string, error) {
		tried, err := a.send(ctx, w, &subset, true)
		if IsDenied(err) {
			return "", nil
		}
		return world.StoredHash(w.slot, tried), err
	})
	if err == nil && harmless.Stamp() != w.metadata.Stamp() {
		log.FromContext(ctx).Info("Omitting inherited metadata that would change the Pod template", "object", w.wanted.GetName())
		result, err = a.send(ctx, w, &harmless, true)
	}
	if err != nil {
		return nil, nil, err
	}
	if container := w.lostDigest(result); container != "" && !w.isCandidate {
		return nil, nil, apierrors.NewBadRequest(fmt.Sprintf("another admission controller removes the digest from the image of "+
			"container %s in %s %s. Ask the platform team to fix that rule", container, w.slot.Kind, w.wanted.GetName()))
	}
	return &harmless, result, nil
}

// send makes the request of a write with some of its metadata, and returns the API server's result.
func (a *Actor) send(ctx context.Context, w *instanceWrite, inherited *propagation.Metadata, dryRun bool) (client.Object, error) {
	var createOptions []client.CreateOption
	var patchOptions []client.PatchOption
	if dryRun {
		createOptions = append(createOptions, client.DryRunAll, direct)
		patchOptions = append(patchOptions, client.DryRunAll, direct)
	}
	if w.patch == nil {
		object := w.wanted.DeepCopyObject().(client.Object)
		w.metadata.WriteSubsetTo(object, *inherited)
		if err := a.Client.Create(ctx, object, createOptions...); err != nil {
			return nil, fmt.Errorf("create %s %s: %w", w.slot.Kind, client.ObjectKeyFromObject(w.wanted), err)
		}
		return object, nil
	}

	patch := slices.Clone(w.patch)
	if inherited != nil {
		if err := a.readCurrent(ctx, w); err != nil {
			return nil, err
		}
		next := &metav1.ObjectMeta{Labels: w.current.GetLabels(), Annotations: w.current.GetAnnotations()}
		w.metadata.WriteSubsetTo(next, *inherited)
		patch = patch.changeKeys("labels", w.current.GetLabels(), next.Labels).
			changeKeys("annotations", w.current.GetAnnotations(), next.Annotations)
	}
	object := w.blank()
	return object, a.patch(ctx, object, patch, patchOptions...)
}

func (w *instanceWrite) blank() client.Object {
	object := kinds[string(w.slot.Kind)].empty.DeepCopyObject().(client.Object)
	object.SetNamespace(w.wanted.GetNamespace())
	object.SetName(w.wanted.GetName())
	return object
}

// readCurrent reads the object once.
func (a *Actor) readCurrent(ctx context.Context, w *instanceWrite) error {
	if w.current != nil {
		return nil
	}
	w.current = w.blank()
	if err := a.Live.Get(ctx, client.ObjectKeyFromObject(w.wanted), w.current); err != nil {
		return fmt.Errorf("get %s %s: %w", w.slot.Kind, client.ObjectKeyFromObject(w.wanted), err)
	}
	return nil
}

// changeKeys writes only the labels or annotations that differ.
func (p Patch) changeKeys(field string, have, want map[string]string) Patch {
	if len(have) == 0 && len(want) > 0 {
		return p.Set(want, "metadata", field)
	}
	for _, key := range slices.Sorted(maps.Keys(labels.Merge(have, want))) {
		old, exists := have[key]
		switch value, isWanted := want[key]; {
		case !isWanted:
			p = p.Drop("metadata", field, key)
		case !exists || old != value:
			p = p.Set(value, "metadata", field, key)
		}
	}
	return p
}

// inheritMetadata changes the metadata of an object that runs approved content. If admission would change its spec with any write,
// the metadata waits for the next revision, because labels must restart no Pod.
func (a *Actor) inheritMetadata(ctx context.Context, rel *v1alpha2.Release, m effect.InheritMetadata) error {
	w := &instanceWrite{slot: m.Slot, wanted: caches.BlankInstance(rel, m.Slot), metadata: &m.Metadata}
	if err := a.readCurrent(ctx, w); err != nil {
		return client.IgnoreNotFound(err)
	}
	w.wanted = w.current
	w.patch = unchangedSpec(rel, w.current.GetGeneration()).Test(w.current.GetUID(), "metadata", "uid")
	inherited, result, err := a.rehearse(ctx, w)
	if err != nil || world.StoredHash(m.Slot, result) != world.StoredHash(m.Slot, w.current) {
		return err
	}
	_, err = a.send(ctx, w, inherited, false)
	return err
}
