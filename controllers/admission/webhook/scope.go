// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/receipt"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// indexWait is how long a request waits for the operator to create the ReleaseIndex. One kubectl apply can create a
// namespace with its label, and then a ConfigMap.
const indexWait = time.Second

// awaitsIndex allows only one request to wait, so that the others keep their turn.
var awaitsIndex sync.Mutex

// IndexMetadata returns a ReleaseIndex for reading only its metadata.
func IndexMetadata() *metav1.PartialObjectMetadata {
	index := &metav1.PartialObjectMetadata{}
	index.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("ReleaseIndex"))
	return index
}

// scope returns the receipt.Scope of a namespace. It fails if the namespace is not governed.
//
//guard:i6
func scope(ctx context.Context, cache client.Reader, cluster, namespace string) (string, error) {
	index, key := IndexMetadata(), client.ObjectKey{Namespace: namespace, Name: v1alpha1.IndexName}
	err := cache.Get(ctx, key, index)
	if apierrors.IsNotFound(err) && awaitsIndex.TryLock() {
		defer awaitsIndex.Unlock()
		_ = wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, indexWait, false, func(context.Context) (bool, error) {
			err = cache.Get(ctx, key, index)
			return !apierrors.IsNotFound(err), nil
		})
	}
	if err != nil {
		return "", fmt.Errorf("get ReleaseIndex %s: %w", key, err)
	}
	return receipt.Scope(cluster, string(index.UID)), nil
}
