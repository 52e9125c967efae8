// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// watchLimit is how long Watched trusts one watch, because a broken connection can stay silent.
const watchLimit = 10 * time.Minute

// Watched is a client for the few objects that the operator and the webhook check every few seconds, such
// as the certificate. It reads an object again only after a watch has reported a change, or has ended.
//
// An informer cannot do this: it needs the right to list, and it keeps answering after its watch has failed.
type Watched struct {
	client.WithWatch
	objects sync.Map // a *watched for each type and name
}

type watched struct {
	object atomic.Value // empty until the first read has ended
}

// Get implements client.Reader.
func (w *Watched) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	name, entry := fmt.Sprintf("%T %s", o, key), &watched{}
	if other, has := w.objects.LoadOrStore(name, entry); has {
		if known, is := other.(*watched).object.Load().(client.Object); is {
			reflect.ValueOf(o).Elem().Set(reflect.ValueOf(known.DeepCopyObject()).Elem())
			return nil
		}
		return w.WithWatch.Get(ctx, key, o, options...)
	}
	if err := w.WithWatch.Get(ctx, key, o, options...); err != nil {
		w.objects.CompareAndDelete(name, entry)
		return err
	}
	read := o.DeepCopyObject().(client.Object)
	go func() {
		defer w.objects.CompareAndDelete(name, entry)
		w.watch(context.WithoutCancel(ctx), read, entry)
	}()
	return nil
}

// watch stores an object in its entry when the first event confirms it. It returns at any other event.
func (w *Watched) watch(ctx context.Context, read client.Object, entry *watched) {
	ctx, cancel := context.WithTimeout(ctx, watchLimit)
	defer cancel()
	kind, err := w.GroupVersionKindFor(read)
	if err != nil {
		return
	}
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(kind)
	events, err := w.Watch(ctx, list, client.InNamespace(read.GetNamespace()), client.MatchingFields{"metadata.name": read.GetName()})
	if err != nil {
		return // Get keeps asking the API server
	}
	defer events.Stop()
	//guard:i6
	for event := range events.ResultChan() {
		if event.Type != watch.Added || event.Object.(client.Object).GetResourceVersion() != read.GetResourceVersion() {
			return
		}
		entry.object.Store(read)
	}
}

// Update implements client.Writer. The next read sees the write, even before the watch does.
func (w *Watched) Update(ctx context.Context, o client.Object, options ...client.UpdateOption) error {
	defer w.objects.Clear()
	return w.WithWatch.Update(ctx, o, options...)
}

// Delete implements client.Writer like Update.
func (w *Watched) Delete(ctx context.Context, o client.Object, options ...client.DeleteOption) error {
	defer w.objects.Clear()
	return w.WithWatch.Delete(ctx, o, options...)
}

// Patch implements client.Writer like Update.
func (w *Watched) Patch(ctx context.Context, o client.Object, patch client.Patch, options ...client.PatchOption) error {
	defer w.objects.Clear()
	return w.WithWatch.Patch(ctx, o, patch, options...)
}
