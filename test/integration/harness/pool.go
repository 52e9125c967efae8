// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/test/framework"
)

// The sizes of the pools suit two cores. Operator tests mostly wait for the operator's timers, and policy tests mostly compute.
var (
	// SharedPool is for operator tests that change only their own namespace and ApprovalPolicy.
	SharedPool = NewPool(10, func() PlaneFixture { return SharedPlane })
	// ExclusivePool is for operator tests that disrupt the installation. They must repair it when they end.
	// It is also for tests of warnings that the webhook omits if the API server is busy for half a second.
	ExclusivePool = NewPool(2, func() PlaneFixture { return framework.Share(StartOperatorPlane) })
	// PolicyPool gives a test the exclusive use of a control plane without operator, webhook and controllers.
	PolicyPool = NewPool(1, func() PlaneFixture { return framework.Share(StartPolicyPlane) })
)

var SharedPlane = framework.Share(func(t framework.T) *ControlPlane {
	plane := StartOperatorPlane(t)
	plane.isShared = true
	return plane
})

// PlaneFixture returns a control plane, and starts it on the first call.
type PlaneFixture func(framework.T) *ControlPlane

// Pool has an element for each further test that can run now.
type Pool chan PlaneFixture

func NewPool(size int, newFixture func() PlaneFixture) Pool {
	p := make(Pool, size)
	for range size {
		p <- newFixture()
	}
	return p
}

// Join makes a test parallel, waits until the pool has capacity, and assigns a control plane to the test.
// Parallel subtests each join the pool, so that it counts them. Their parent must not join: it would keep its place while they wait.
// It calls t.Parallel instead, or all other tests wait for it.
func (p Pool) Join(t *testing.T) *ControlPlane {
	t.Helper()
	framework.SkipIfShort(t)
	t.Parallel()
	fixture := <-p
	t.Cleanup(func() { p <- fixture })
	plane := fixture(t)
	if plane.isShared {
		plane.awaitSpareCapacity(t)
	}

	start := time.Now()
	t.Cleanup(func() { t.Logf("took %.1fs, without the wait for its control plane", time.Since(start).Seconds()) })
	plane.AssignTo(t)
	return plane
}

// pacing lets one test at a time wait for spare capacity, so that each sees the load of the test before it.
var pacing sync.Mutex

// awaitSpareCapacity delays a test while the API server is slow, so a slow machine runs fewer tests at once. The webhook
// waits about a second for each read, and then omits a warning or an early denial. The delay is limited, because other pools
// and processes can cause the load, and the suite would then run one test at a time.
func (plane *ControlPlane) awaitSpareCapacity(t testing.TB) {
	const (
		maxLatency = 100 * time.Millisecond
		window     = time.Second
		maxDelay   = 15 * time.Second
	)
	pacing.Lock()
	defer pacing.Unlock()
	fastSince := time.Now()
	err := framework.Poll(framework.Context(), maxDelay, func(ctx context.Context) error {
		sent := time.Now()
		_, err := plane.Admin.Resource("namespaces", "").Get(ctx, metav1.NamespaceDefault, metav1.GetOptions{})
		if err != nil || time.Since(sent) > maxLatency {
			fastSince = time.Now()
		}
		if time.Since(fastSince) < window {
			return fmt.Errorf("some requests take more than %s", maxLatency)
		}
		return nil
	})
	if err != nil {
		t.Logf("starting on an overloaded API server: %v", err)
	}
}

// assignedPlanes maps the names of tests to their control planes.
var assignedPlanes sync.Map

// AssignTo makes this the control plane of a test and its subtests.
func (plane *ControlPlane) AssignTo(t testing.TB) {
	t.Helper()
	assignedPlanes.Store(t.Name(), plane)
	if plane.Server.Operator == nil {
		return
	}
	// An earlier test may have deleted the webhook's keys.
	framework.Must(t, plane.Server.Webhook.AwaitReady(framework.Context()))
	t.Cleanup(func() { plane.Denials.ExpectNone(t) })
	plane.logFailedWebhookCalls(t)
}

// logFailedWebhookCalls adds a hint to a failed test. On a shared control plane, a call can belong to another test.
func (plane *ControlPlane) logFailedWebhookCalls(t testing.TB) {
	path := filepath.Join(plane.Server.Plane.Dir(), "logs", "kube-apiserver.log")
	before, err := os.Stat(path)
	framework.Must(t, err)
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		log, err := os.ReadFile(path)
		framework.Must(t, err)
		for line := range strings.Lines(string(log[before.Size():])) {
			if strings.Contains(line, "Failed calling webhook") {
				t.Log(line)
			}
		}
	})
}

func PlaneOf(t testing.TB) *ControlPlane {
	t.Helper()
	for name := t.Name(); name != "."; name = filepath.Dir(name) {
		if plane, isAssigned := assignedPlanes.Load(name); isAssigned {
			return plane.(*ControlPlane)
		}
	}
	t.Fatal("this test has no control plane; begin it with harness.SharedPool.Join(t), or join another pool")
	return nil
}
