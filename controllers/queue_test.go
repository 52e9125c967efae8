// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package controllers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// Namespaces take turns. Within a namespace, the oldest request comes first.
func TestQueue(t *testing.T) {
	q := newLine(1)
	defer q.ShutDown()
	add := func(namespace string, n int) {
		for i := range n {
			q.Add(reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: fmt.Sprint(i)}})
		}
	}
	handle := func(n int) (handled []string) {
		for range n {
			r, _ := q.Get()
			handled = append(handled, r.Namespace+r.Name)
			q.Done(r)
		}
		return handled
	}
	add("flood", 250)
	add("flood", 250)
	if got := handle(2); !slices.Equal(got, []string{"flood0", "flood1"}) || q.Len() != 248 {
		t.Errorf("it handles %v, and %d wait", got, q.Len())
	}
	add("shop", 2)
	add("web", 1)
	if got := strings.Join(handle(6), " "); got != "flood2 shop0 web0 flood3 shop1 flood4" {
		t.Errorf("sec/77: it handles %s", got)
	}
	if handle(245); q.Len() != 0 {
		t.Errorf("%d are left", q.Len())
	}
	add("shop", 1)
	if got := handle(1); got[0] != "shop0" {
		t.Errorf("then it handles %v", got)
	}
}

// Releases of one namespace leave workers for other namespaces, and all of them get their turn.
func TestShares(t *testing.T) {
	t.Run("sec/120", func(t *testing.T) {
		q := newLine(4)
		defer q.ShutDown()
		request := func(namespace, name string) reconcile.Request {
			return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}
		}
		for _, name := range []string{"a", "b", "c", "d"} {
			q.Add(request("flood", name))
		}
		var slow []reconcile.Request
		for range 2 {
			r, _ := q.Get()
			slow = append(slow, r)
		}
		urgent := make(chan reconcile.Request)
		go func() {
			for {
				r, shutdown := q.Get()
				if shutdown {
					return
				}
				urgent <- r
				q.Done(r)
			}
		}()
		q.Add(request("shop", "web"))
		if r := <-urgent; r.Namespace != "shop" {
			t.Fatalf("sec/120: beside two of its namespace, %s is handled before that of others", r)
		}
		q.Add(slow[0]) // it changes while a worker has it
		for _, r := range slow {
			q.Done(r)
		}
		got := []string{(<-urgent).Name, (<-urgent).Name, (<-urgent).Name}
		slices.Sort(got)
		if !slices.Equal(got, []string{"a", "c", "d"}) {
			t.Errorf("then it handles %v", got)
		}
	})
}
