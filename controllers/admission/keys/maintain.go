// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package keys

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/countersign/countersign/controllers/rules/receipt"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// ErrForeign means that another user changed the ConfigMap.
var ErrForeign = errors.New("another user changed it")

// maintain restores a deleted ConfigMap, performs requested rotations, and
// replaces keys that are too old or missing.
//
//guard:i6
func (r *Ring) maintain(ctx context.Context) error {
	set := receipt.KeySet{Keys: r.Keys()}
	configMap, err := r.compare(ctx, set)
	switch {
	case apierrors.IsNotFound(err):
		r.report(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: receipt.KeysConfigMap}},
			eventRestored, "Somebody deleted ConfigMap %s. The operator restored it", receipt.KeysConfigMap)
		return r.create(ctx, set)
	case err != nil && !errors.Is(err, ErrForeign):
		return err
	}
	asked := configMap.Annotations[RotateAnnotation]
	switch {
	case asked == Compromised:
		return r.rotate(ctx, set, configMap, r.Now(), "the previous keys are no longer trusted")
	case err != nil:
		return err
	case asked != "":
		return r.rotate(ctx, set, configMap, r.Now().Add(r.Overlap), "somebody requested it")
	case r.Age > 0 && r.Now().Sub(set.Current().CreatedAt) >= r.Age:
		return r.rotate(ctx, set, configMap, r.Now().Add(r.Overlap), "the previous key was too old")
	}
	return r.cleanUp(ctx, set, configMap)
}

// compare returns the ConfigMap. If it differs from the keys in memory, it also returns an error.
//
//guard:i6
func (r *Ring) compare(ctx context.Context, set receipt.KeySet) (*corev1.ConfigMap, error) {
	want, err := set.Format()
	if err != nil {
		return nil, err
	}
	_, configMap, err := read(ctx, r.Client, r.Namespace)
	if configMap == nil {
		return nil, err
	}
	if len(configMap.Data) != 1 || configMap.Data[receipt.KeysEntry] != want {
		return configMap, fmt.Errorf(
			"ConfigMap %s/%s does not have the keys that the operator trusts: %w; find out who did it, "+
				"then replace the keys, after which everybody has to vote again: kubectl annotate configmap %s -n %s --overwrite %s=%s",
			r.Namespace, receipt.KeysConfigMap, ErrForeign, receipt.KeysConfigMap, r.Namespace, RotateAnnotation, Compromised)
	}
	return configMap, nil
}

// cleanUp replaces a missing private key and deletes the previous one. It also stops trusting keys
// whose overlap has ended.
func (r *Ring) cleanUp(ctx context.Context, set receipt.KeySet, configMap *corev1.ConfigMap) error {
	current := set.Current()
	private, err := readPrivate(ctx, r.Client, r.Namespace, current.Slot)
	if errors.Is(err, errNoKey) || err == nil && receipt.KeyID(publicOf(private)) != current.ID {
		return r.rotate(ctx, set, configMap, r.Now().Add(r.Overlap), "the Secret of the previous key was missing")
	}
	if err != nil {
		return err
	}
	r.use(set)
	if r.cleared == current.ID || r.Now().Sub(current.CreatedAt) < loadTime {
		return nil
	}
	if err := deletePrivate(ctx, r.Client, r.Namespace, other(current.Slot)); err != nil {
		return err
	}
	r.cleared = current.ID
	return nil
}

// rotate creates a key in the unused slot. The operator trusts the key before the webhook uses it.
func (r *Ring) rotate(ctx context.Context, set receipt.KeySet, configMap *corev1.ConfigMap, until time.Time, why string) error {
	slot := other(set.Current().Slot)
	if err := deletePrivate(ctx, r.Client, r.Namespace, slot); err != nil {
		return err
	}
	private, err := createPrivate(ctx, r.Client, r.Namespace, slot)
	if err != nil {
		return err
	}
	next := set.Rotated(receipt.NewKey(publicOf(private), slot, r.Now()), until)
	text, err := next.Format()
	if err != nil {
		return err
	}
	configMap = configMap.DeepCopy()
	configMap.Data, configMap.BinaryData = map[string]string{receipt.KeysEntry: text}, nil
	delete(configMap.Annotations, RotateAnnotation)
	if err := r.Client.Update(ctx, configMap); err != nil {
		return fmt.Errorf("write ConfigMap %s/%s: %w", r.Namespace, receipt.KeysConfigMap, err)
	}
	r.use(next)
	r.report(configMap, eventRotated, "The webhook signs receipts with key %s from now on: %s", next.Current().ID, why)
	log.FromContext(ctx).Info("The webhook signs receipts with a new key", "key", next.Current().ID, "why", why)
	return nil
}

func (r *Ring) report(about *corev1.ConfigMap, reason, format string, args ...any) {
	if r.Recorder != nil {
		r.Recorder.Eventf(about, nil, corev1.EventTypeNormal, reason, "Rotate", format, args...)
	}
}
