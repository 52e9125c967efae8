// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"fmt"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// contender is a way to release applications.
type contender interface {
	// start connects to a testbed. It calls saw each time an application reaches an event.
	start(t framework.T, bed *testbed.Testbed, objects cache.Cache, saw func(app, event)) (controller, error)
	// create writes the Services and the first version of an application, as a developer. update writes the second version.
	create(ctx context.Context, a app) error
	update(ctx context.Context, a app) error
	// promote approves the waiting version, as an approver.
	promote(ctx context.Context, a app) error
}

// controller describes the processes of a contender.
type controller struct {
	pids []int
	// accounts are the users of their API requests.
	accounts []string
	// restart kills the controller, calls meanwhile, and starts the controller again.
	restart func(meanwhile func() error) error
	// rollBack asks for the first version again.
	rollBack func(context.Context, app) error
	// counters has a function for each row that is the increase of a counter.
	counters map[string]func() (float64, error)
	// gatesFirst is true if the first version needs a promotion too.
	gatesFirst bool
	// observed adds up the seconds of observation that the statuses of all applications report. It is nil
	// if the contender reports no such time.
	observed *atomic.Int64
}

// app is an application, with a Service of the same name.
type app struct{ namespace, name string }

// event is a state that an application reaches.
type event string

const (
	ready    event = "ready"    // the Pods of the newest version are ready
	switched event = "switched" // the Service has a new selector
	finished event = "finished" // the observation has ended
	counted  event = "counted"  // the status reports more seconds of observation
)

func merge(format string, args ...any) client.Patch {
	return client.RawPatch(types.MergePatchType, fmt.Appendf(nil, format, args...))
}
