// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"maps"
	"sync"
	"time"
)

const (
	// readTimeout is the time limit for a read from the API server.
	readTimeout = 5 * time.Second
	// cacheLifetime is how long the result of a read is cached, so that frequent checks do not overload the API server.
	cacheLifetime = time.Minute
)

// readCache is a cache for objects that checks need often.
type readCache[K comparable, V any] struct {
	mu      sync.Mutex
	entries map[K]cacheEntry[V]
}

type cacheEntry[V any] struct {
	value    V
	readTime time.Time
}

// get returns a cached value, or calls read. It does not cache errors.
func (r *readCache[K, V]) get(ctx context.Context, key K, read func(context.Context) (V, error)) (V, error) {
	now := time.Now()
	r.mu.Lock()
	maps.DeleteFunc(r.entries, func(_ K, entry cacheEntry[V]) bool { return now.Sub(entry.readTime) >= cacheLifetime })
	entry, found := r.entries[key]
	r.mu.Unlock()
	if found {
		return entry.value, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	value, err := read(ctx)
	if err != nil {
		return value, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.entries == nil {
		r.entries = map[K]cacheEntry[V]{}
	}
	r.entries[key] = cacheEntry[V]{value, now}
	return value, nil
}
