// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package parallel sends independent requests at the same time, so that their round trips do not add up.
package parallel

import (
	"cmp"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

// Map calls do for each item, at most limit at the same time, and returns the results in the order of the items. After an error, it begins no
// call for a later item, and returns the error of the earliest item. With a limit below 2, it needs no goroutine.
func Map[T, R any](limit int, items []T, do func(T) (R, error)) ([]R, error) {
	results := make([]R, len(items))
	errs := make([]error, len(items))
	var failedAt atomic.Pointer[int]
	var calls errgroup.Group
	calls.SetLimit(max(1, limit))
	for i, item := range items {
		call := func() error {
			if at := failedAt.Load(); at != nil && *at < i {
				return nil
			}
			results[i], errs[i] = do(item)
			if errs[i] != nil {
				failedAt.CompareAndSwap(nil, &i)
			}
			return nil
		}
		if limit < 2 || len(items) == 1 {
			_ = call()
		} else {
			calls.Go(call)
		}
	}
	_ = calls.Wait() // errs has the errors
	return results, cmp.Or(errs...)
}

// Each is Map without results.
func Each[T any](limit int, items []T, do func(T) error) error {
	_, err := Map(limit, items, func(item T) (struct{}, error) { return struct{}{}, do(item) })
	return err
}

// Do calls all functions at the same time, and returns the error of the earliest one that fails.
func Do(calls ...func() error) error {
	errs, _ := Map(len(calls), calls, func(call func() error) (error, error) { return call(), nil })
	return cmp.Or(errs...)
}
