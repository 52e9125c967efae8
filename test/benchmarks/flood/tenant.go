// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package flood

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// connections is the number of a tenant's connections to the API server.
const connections = 20

// tenant is a developer with role edit in some namespaces.
type tenant struct {
	namespace string
	victim    *victim
	clients   []client.Client // each with its own connection
	core      kubernetes.Interface
	sent      atomic.Int64
	refused   atomic.Int64
	// failure is the first error that is not a refusal.
	failure atomic.Pointer[error]
}

func newTenant(t framework.T, bed *testbed.Testbed, v *victim) *tenant {
	core, err := kubernetes.NewForConfig(bed.Config(t, "mallory"))
	framework.Must(t, err)
	attacker := &tenant{namespace: bed.CreateNamespace(t, "flood"), victim: v, core: core}
	for i := range connections {
		config := bed.Config(t, "mallory")
		config.Dial = (&net.Dialer{}).DialContext // otherwise all clients share a connection
		attacker.clients = append(attacker.clients, bed.AddUser(t, fmt.Sprint("mallory-", i), config))
	}
	return attacker
}

// client returns the client for a request.
func (t *tenant) client(i int) client.Client { return t.clients[i%len(t.clients)] }

// refusals are the reasons with which the API server refuses a request.
var refusals = map[metav1.StatusReason]bool{
	metav1.StatusReasonForbidden: true, metav1.StatusReasonInvalid: true, metav1.StatusReasonBadRequest: true,
	metav1.StatusReasonRequestEntityTooLarge: true, metav1.StatusReasonTooManyRequests: true,
}

// count counts a request and reports whether it was accepted.
func (t *tenant) count(err error) bool {
	t.sent.Add(1)
	switch code := apierrors.ReasonForError(err); {
	case err == nil:
		return true
	case refusals[code]:
		t.refused.Add(1)
	default:
		t.failure.CompareAndSwap(nil, &err)
	}
	return false
}

// flood repeats the rounds of a flood until ctx ends. It closes once after the first round, but not
// before leastLead.
func (t *tenant) flood(ctx context.Context, k kind, once chan<- struct{}) {
	least := time.After(leastLead)
	for round := 0; ctx.Err() == nil; round++ {
		workqueue.ParallelizeUntil(ctx, k.workers, k.requests, func(i int) {
			start := time.Now()
			k.request(ctx, t, round*k.requests+i)
			if k.every > 0 {
				time.Sleep(k.every - time.Since(start))
			}
		})
		if once == nil {
			continue
		}
		select {
		case <-least:
			close(once)
			once = nil
		default:
		}
	}
}

// shrinking writes an object of this size. If the API server refuses it, shrinking tries half the
// size, and so on.
func (t *tenant) shrinking(ctx context.Context, size int, write func(size int) error) {
	for ; size > 0 && ctx.Err() == nil; size /= 2 {
		if t.count(write(size)) {
			return
		}
	}
}

// labels returns n labels of about 120 bytes each.
func labels(n, salt int) map[string]string {
	all := make(map[string]string, n)
	for i := range n {
		all[fmt.Sprintf("flood-%d.example.com/%d-%s", salt, i, strings.Repeat("k", 20))] = strings.Repeat("v", 60)
	}
	return all
}
