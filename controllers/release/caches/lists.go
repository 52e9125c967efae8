// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Lists reads current lists for many Releases concurrently.
//
// The API server delays a list for up to 100 ms, until it knows that its own cache is current. With
// the limit of Live, that would allow only 40 lists a second. So callers share one request,
// which does not count for that limit. Each of them still sees all writes that ended before its call.
type Lists struct {
	// Reader reads the objects of a tenant.
	client.Reader
	// API sends the shared requests.
	API client.Reader
	// EmptyNamespace is a namespace in which tenants cannot create objects.
	EmptyNamespace string

	requests sync.Map // a *sharedRequest for each type of list
	// lagging is true once the cache of the API server did not reach a current version. That happens with an etcd that
	// sends no progress notifications. Then each caller sends a consistent list of its own.
	lagging atomic.Bool
	// callers counts the running lists that need the current version.
	callers atomic.Int32
}

// List implements client.Reader. Callers share the items of a list without options, and must not change them.
// A caller that names a resource version in the raw options gets that version instead of the current one.
func (l *Lists) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if len(options) == 0 {
		all, err := l.listShared(ctx, list)
		if err == nil {
			reflect.ValueOf(list).Elem().Set(reflect.ValueOf(all).Elem())
		}
		return err
	}
	asked := (&client.ListOptions{}).ApplyOptions(options)
	namesVersion := asked.Raw != nil && asked.Raw.ResourceVersion != ""
	if namesVersion || asked.Continue != "" || l.lagging.Load() { // later pages have the version of the first one
		return l.Reader.List(ctx, list, asked)
	}

	defer l.callers.Add(-1)
	if isAlone := l.callers.Add(1) == 1; isAlone { // Sharing would only add a request.
		return l.Reader.List(ctx, list, asked)
	}

	// A shared list of the empty namespace gives the current resource version. The caller's own list need only be as new.
	current, err := l.listShared(ctx, list, client.InNamespace(l.EmptyNamespace), client.Limit(1))
	if err != nil {
		return err
	}
	asked.Raw = &metav1.ListOptions{
		ResourceVersion:      current.GetResourceVersion(),
		ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan,
	}
	err = l.Reader.List(ctx, list, asked)
	if apierrors.HasStatusCause(err, metav1.CauseTypeResourceVersionTooLarge) {
		l.lagging.Store(true)
		return l.Reader.List(ctx, list, options...)
	}
	return err
}

// sharedRequest is the last answer to a request that callers share.
type sharedRequest struct {
	started atomic.Uint64 // the number of requests so far

	mu     sync.Mutex
	number uint64 // of the request that list answers
	list   client.ObjectList
	err    error
}

// listShared returns the answer to a request that began after this call.
//
// For example, three callers arrive while request 7 is under way. Its answer could lack their latest writes, so
// they wait. The first of them to get the lock sends request 8, and all three return the answer to request 8.
func (l *Lists) listShared(ctx context.Context, kind client.ObjectList, options ...client.ListOption) (client.ObjectList, error) {
	entry, _ := l.requests.LoadOrStore(fmt.Sprintf("%T %v", kind, options), &sharedRequest{})
	s := entry.(*sharedRequest)
	lastBeforeCall := s.started.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout) // The deadline of one caller must not fail the others.
	defer cancel()
	if s.number <= lastBeforeCall {
		s.number = s.started.Add(1)
		s.list = kind.DeepCopyObject().(client.ObjectList)
		s.err = l.API.List(ctx, s.list, options...)
	}
	return s.list, s.err
}
