// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package paging reads a list from the API server in pages. People can create many large objects, so no caller keeps more than
// one page in memory.
//
//	for pod, err := range paging.List[*corev1.Pod](ctx, live, &corev1.PodList{}, paging.Limits{PageSize: 50}, inNamespace) {
//		if err != nil {
//			return err
//		}
//		…
//	}
//
// A caller can also limit the number of pages. If the list is longer, it ends with ErrIncomplete, so that nobody takes "not
// read" for "does not exist". A guard then refuses or waits. A caller that only warns ignores that error, and says so.
package paging

import (
	"context"
	"errors"
	"iter"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ErrIncomplete follows the last object of a list that has more pages than Limits.MaxPages.
var ErrIncomplete = errors.New("the list is too long to read it all")

// Limits says how much of a list a caller reads.
type Limits struct {
	// PageSize is the number of objects in one request.
	PageSize int64
	// MaxPages is the largest number of requests. With 0, the caller reads the whole list.
	MaxPages int
}

// List yields the objects of a list. An error is the last value. kind is an empty list, whose items have the type T.
// It gets the resource version of the result. The reader has to ask the API server, because a cache has no pages.
//
//guard:i18
func List[T client.Object](
	ctx context.Context, reader client.Reader, kind client.ObjectList, limits Limits, filters ...client.ListOption,
) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		options := (&client.ListOptions{Limit: limits.PageSize}).ApplyOptions(filters)
		for number := 1; ; number++ {
			page := kind.DeepCopyObject().(client.ObjectList)
			if err := reader.List(ctx, page, options); err != nil {
				yield(none, err)
				return
			}
			kind.SetResourceVersion(page.GetResourceVersion())
			objects, err := meta.ExtractList(page)
			if err != nil {
				yield(none, err)
				return
			}
			for _, object := range objects {
				if !yield(object.(T), nil) {
					return
				}
			}

			if page.GetContinue() == "" {
				return
			}
			if number == limits.MaxPages {
				yield(none, ErrIncomplete)
				return
			}
			options.Continue = page.GetContinue()
			options.Raw = nil // later pages have the resource version of the first one, and must not ask for another
		}
	}
}

// AnyVersion lets the API server answer from its cache at once. A current list can take 100 ms longer.
// The usual version "0" would also mean any version, but the API server then ignores the limit.
func AnyVersion() client.ListOption {
	anyVersion := &metav1.ListOptions{ResourceVersion: "1", ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan}
	return &client.ListOptions{Raw: anyVersion}
}
