// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"reflect"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/memsize"
)

// A Client remembers the latest objects that it has read from the API server. They take at most 12 MiB.
const (
	maxRecentObjects = 192
	maxRecentBytes   = 64 << 10 // for each object
)

// Client reads from the cache. If the cache has only an outline, it reads the object from the API server.
type Client struct {
	client.Client
	live   client.Reader
	recent *lru.Cache // by UID
}

// NewClient returns a Client for a cache with the Options.
func NewClient(cached client.Client, live client.Reader) Client {
	return Client{Client: cached, live: live, recent: lru.New(maxRecentObjects)}
}

// List implements client.Reader. Unlike Get, it does not wait until the cache contains the
// operator's own writes. Otherwise, slow writes for one tenant would delay the rollbacks of the
// others.
func (c Client) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	return c.Client.List(ctx, list, append(withIndex(options), client.DisableReadYourWritesConsistency)...)
}

// Get implements client.Reader. Many reconciles in a row need the same object, so it reads each version only once.
func (c Client) Get(ctx context.Context, key client.ObjectKey, o client.Object, options ...client.GetOption) error {
	if err := c.Client.Get(ctx, key, o, options...); err != nil || !isOutline(o) {
		return err
	}
	known, found := c.recent.Get(o.GetUID())
	if found && known.(client.Object).GetResourceVersion() == o.GetResourceVersion() {
		reflect.ValueOf(o).Elem().Set(reflect.ValueOf(known.(client.Object).DeepCopyObject()).Elem())
		return nil
	}
	reflect.ValueOf(o).Elem().SetZero() // the decoder would merge the object into the outline
	err := c.live.Get(ctx, key, o, options...)
	if err == nil && memsize.Of(o) <= maxRecentBytes {
		c.recent.Add(o.GetUID(), o.DeepCopyObject())
	}
	return err
}

// createWait is how long Create waits for the cache.
const createWait = 500 * time.Millisecond

// Create implements client.Writer. The operator finds its ControllerRevisions and revision Services with List, so Create waits
// briefly until the cache has them. Otherwise, the next decision would often try to create them again.
func (c Client) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if err := c.Client.Create(ctx, o, options...); err != nil {
		return err
	}
	if _, is := o.(*appsv1.ControllerRevision); is || o.GetLabels()[v1alpha2.RoleLabel] == v1alpha2.RoleRevision {
		ctx, cancel := context.WithTimeout(ctx, createWait)
		defer cancel()
		_ = c.Client.Get(ctx, client.ObjectKeyFromObject(o), o.DeepCopyObject().(client.Object)) // only the wait matters
	}
	return nil
}
