// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

func TestWatched(t *testing.T) {
	type rig struct {
		*Watched
		events *watch.RaceFreeFakeWatcher
		keys   *corev1.ConfigMap
	}
	for name, tc := range map[string]struct {
		then  func(rig)
		reads int
	}{
		"nothing changes":         {func(r rig) { r.events.Add(r.keys) }, 1},
		"the watch is silent":     {func(rig) {}, 2},
		"it has another version":  {func(r rig) { r.events.Add(&corev1.ConfigMap{}) }, 2},
		"somebody deletes it":     {func(r rig) { r.events.Add(r.keys); r.events.Delete(r.keys) }, 2},
		"the watch ends":          {func(r rig) { r.events.Add(r.keys); r.events.Stop() }, 2},
		"this process writes it":  {func(r rig) { r.events.Add(r.keys); _ = r.Update(t.Context(), r.keys.DeepCopy()) }, 2},
		"this process deletes it": {func(r rig) { r.events.Add(r.keys); _ = r.Delete(t.Context(), r.keys.DeepCopy()) }, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, reads := rig{events: watch.NewRaceFreeFake(), keys: &corev1.ConfigMap{}}, 0
			defer r.events.Stop()
			r.Watched = &Watched{WithWatch: fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
				Get: func(_ context.Context, _ client.WithWatch, _ client.ObjectKey, o client.Object, _ ...client.GetOption) error {
					reads++
					o.SetResourceVersion(fmt.Sprint(reads))
					return nil
				},
				Watch: func(context.Context, client.WithWatch, client.ObjectList, ...client.ListOption) (watch.Interface, error) {
					return r.events, nil
				},
			}).Build()}
			key, again := client.ObjectKey{Name: "keys"}, &corev1.ConfigMap{}
			first := r.Get(t.Context(), key, r.keys)
			tc.then(r)
			synctest.Wait()
			if err := errors.Join(first, r.Get(t.Context(), key, again)); err != nil || again.ResourceVersion != fmt.Sprint(tc.reads) {
				t.Errorf("%s: got read %q, %v, want read %d", name, again.ResourceVersion, err, tc.reads)
			}
		})
	}
}
