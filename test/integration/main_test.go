// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/local"
	"k8s.io/client-go/rest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	for _, w := range []*world{&policies, &whole} {
		if err := w.stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// oldest is true if all control planes run the oldest supported Kubernetes.
var oldest = build.SelectedKubernetes() == build.Oldest

// newest is true if all control planes run the newest Kubernetes. make test uses an older release.
var newest = build.SelectedKubernetes() == build.Newest

// withOperator divides the tests, so that two processes can run them at once.
var withOperator = flag.String("operator", "", "run only the tests with the operator (yes), or only those without it (no)")

// policies is a control plane with only the schemas, roles and policies.
var policies = world{options: local.Options{Oldest: oldest}}

// whole is a control plane with everything that an installation has.
var whole = world{
	options: local.Options{
		ControllerManager: true, FakeNodes: 2, Oldest: oldest,
		// OpenShift enables this plugin, which requires more rights from those who set owners.
		APIServerArgs: []string{"--enable-admission-plugins=NodeRestriction,OwnerReferencesPermissionEnforcement"},
	},
	extra: startOperator,
}

// world is a control plane that several tests share.
type world struct {
	options local.Options
	// extra runs after the installation of schemas, roles and policies.
	extra func(testing.TB, *world)
	// installer is the user who installs them. Defaults to admin.
	installer *rest.ImpersonationConfig

	once     sync.Once
	plane    *local.ControlPlane
	admin    *actor
	operator *operator
	ok       bool
	serial   int
	mu       sync.Mutex
}

func (w *world) stop() error {
	if w.operator != nil {
		w.operator.stop()
	}
	if w.plane == nil {
		return nil
	}
	return w.plane.Stop()
}

// start starts the control plane when the first test needs it.
func (w *world) start(t testing.TB) *world {
	t.Helper()
	needsPlane(t, w.options.ControllerManager)
	w.once.Do(func() { w.bringUp(t) })
	if !w.ok {
		t.Fatal("the control plane did not start for an earlier test")
	}
	return w
}

// planeUsers has the names of the tests that were not skipped by needsPlane.
var planeUsers sync.Map

// needsPlane skips a test if this process does not start its kind of control plane.
func needsPlane(t testing.TB, operator bool) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a real API server")
	}
	if other := map[bool]string{true: "no", false: "yes"}[operator]; *withOperator != other {
		planeUsers.Store(t.Name(), true)
		return
	}
	for name := range planeUsers.Range {
		if strings.HasPrefix(t.Name()+"/", name.(string)+"/") {
			t.Fatal("this test uses both kinds of control planes, so both halves would skip it; split it")
		}
	}
	t.Skip("belongs to the other half of -operator")
}

// together runs a test of control plane whole in parallel with others. Go starts them after all other
// tests have ended. Such a test may only change its own namespace.
func together(t *testing.T) {
	t.Helper()
	t.Parallel()
	w := whole.start(t)
	since := w.now(t)
	t.Cleanup(func() { w.wantsNoMissingRight(t, since) })
}
