// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/receipt"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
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

// sign adds the user of a request to the earlier records of who changed its object.
//
//guard:i6
func (w *ConfigWebhook) sign(ctx context.Context, req admission.Request, kind v1alpha1.ConfigKind, earlier, was string, change configcopy.Change) (string, error) {
	in, err := scope(ctx, w.Reader, w.Cluster, req.Namespace)
	if err != nil {
		return "", err
	}
	change.Authors = author(req.UserInfo, w.Logins)
	return w.Signer.AddConfigAuthors(ctx, earlier, req.UserInfo.Username, receipt.ConfigAuthors{Cluster: in, Namespace: req.Namespace, Kind: kind, Name: req.Name, PreviousHash: was, Change: change})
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
