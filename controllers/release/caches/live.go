// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// maxObjectBytes is how many bytes of memory an object can take. A ConfigMap with 1 MiB of data takes little
// more than that. But with 200,000 empty values, it would take 10 times as much.
const maxObjectBytes = 4 << 20

// MaxReads is the maximum number of reads at the same time.
const MaxReads = 4

// requestTimeout ends a request that gets no response at all, because others wait for it. Callers need no deadline of their own.
const requestTimeout = 30 * time.Second

// runningReads has an entry for each running read.
var runningReads = make(chan struct{}, MaxReads)

// Live reads objects from the API server that people can write. It limits the memory that they take:
// only a few are decoded at the same time, and very large ones are not kept.
type Live struct{ client.Reader }

// Get implements client.Reader. If the object is too large, it contains only the metadata that a cache
// would have, and the error is a RequestEntityTooLarge.
func (l Live) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	ctx, end, err := beginRead(ctx)
	if err != nil {
		return err
	}
	defer end()
	err = l.Reader.Get(memsize.WithLimit(ctx, jsonsize.ObjectLimit), key, o, options...)
	var metadata metav1.Object = o
	switch {
	case errors.Is(err, jsonsize.ErrTooLarge):
		metadata, err = l.getMetadata(ctx, key, o)
	case err == nil && memsize.Of(o) <= maxObjectBytes:
		return nil
	}
	if err != nil {
		return err
	}

	small := reflect.New(reflect.TypeOf(o).Elem()).Interface().(client.Object)
	small.SetNamespace(metadata.GetNamespace())
	small.SetName(metadata.GetName())
	small.SetUID(metadata.GetUID())
	small.SetResourceVersion(metadata.GetResourceVersion())
	small.SetLabels(metadata.GetLabels())
	trimMetadata(small)
	reflect.ValueOf(o).Elem().Set(reflect.ValueOf(small).Elem())
	message := fmt.Sprintf("%s takes too much memory, and the limit is %d MiB", key.Name, maxObjectBytes>>20)
	return apierrors.NewRequestEntityTooLargeError(message)
}

// getMetadata reads the metadata of a built-in object that is too large to decode. Admission limits the size of our own kinds.
func (l Live) getMetadata(ctx context.Context, key client.ObjectKey, o client.Object) (metav1.Object, error) {
	kind, err := apiutil.GVKForObject(o, clientgoscheme.Scheme)
	if err != nil {
		return nil, errors.Join(jsonsize.ErrTooLarge, err)
	}
	metadata := &metav1.PartialObjectMetadata{}
	metadata.SetGroupVersionKind(kind)
	return metadata, l.Reader.Get(ctx, key, metadata)
}

// List implements client.Reader. Use client.Limit for objects that can be large.
func (l Live) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	ctx, end, err := beginRead(ctx)
	if err != nil {
		return err
	}
	defer end()
	return l.Reader.List(ctx, list, options...)
}

// beginRead waits until fewer than MaxReads reads run. Only then does the requestTimeout begin. The caller calls end after its read.
func beginRead(ctx context.Context) (_ context.Context, end func(), _ error) {
	select {
	case runningReads <- struct{}{}:
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	return ctx, func() {
		cancel()
		<-runningReads
	}, nil
}

// BlankConfig returns a ConfigMap or Secret without data, to read one into it. It also stands for an object that is missing.
func BlankConfig(namespace string, ref v1alpha2.ConfigRef) client.Object {
	meta := metav1.ObjectMeta{Namespace: namespace, Name: ref.Name}
	if ref.Kind == v1alpha2.Secret {
		return &corev1.Secret{ObjectMeta: meta}
	}
	return &corev1.ConfigMap{ObjectMeta: meta}
}
