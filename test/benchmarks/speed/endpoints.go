// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// updates is the number of measured updates in each namespace.
const updates = 100

// bystander updates EndpointSlices, as Kubernetes does when a Pod becomes ready. Its times show how much
// a contender slows down requests that have nothing to do with it.
type bystander struct {
	controller client.Client
	// quiet is a Service in an otherwise empty namespace.
	quiet app
}

func newBystander(t framework.T, bed *testbed.Testbed) bystander {
	const account = "endpointslice-controller"
	config, err := bed.Plane.ServiceAccountConfig(t.Context(), metav1.NamespaceSystem, account)
	framework.Must(t, err)
	quiet := app{namespace: bed.CreateNamespace(t, "quiet"), name: "quiet"}
	service := testbed.NewService(quiet.namespace, quiet.name)
	service.Spec.Selector = map[string]string{"app": quiet.name}
	// The API server can deny Services at first, until it knows the parameters of the policies.
	framework.Eventually(t, "the API server accepts Services", func() error { return bed.TryApply(t, framework.Admin, service) })
	return bystander{controller: bed.AddUser(t, account, config), quiet: quiet}
}

// during updates the endpoints of the quiet Service a few times a second, until work returns.
func (b bystander) during(ctx context.Context, work func()) (p phase, err error) {
	working, done := context.WithCancel(ctx)
	var updating sync.WaitGroup
	updating.Go(func() {
		for again := true; again; again = err == nil && pause(working, 250*time.Millisecond) == nil {
			var took time.Duration
			took, err = updateEndpoint(ctx, b.controller, b.quiet)
			p.each = append(p.each, took)
		}
	})
	work()
	done()
	updating.Wait()
	slices.Sort(p.each)
	return p, err
}

// compare alternates between the Service of an application and the quiet one, so that both have the same conditions.
func (b bystander) compare(ctx context.Context, a app) (beside, elsewhere phase, err error) {
	for range updates {
		for target, p := range map[app]*phase{a: &beside, b.quiet: &elsewhere} {
			took, err := updateEndpoint(ctx, b.controller, target)
			if err != nil {
				return beside, elsewhere, err
			}
			p.each = append(p.each, took)
		}
	}
	slices.Sort(beside.each)
	slices.Sort(elsewhere.each)
	return beside, elsewhere, nil
}

// updateEndpoint updates the EndpointSlice of a Service and returns the duration.
func updateEndpoint(ctx context.Context, controller client.Client, a app) (took time.Duration, err error) {
	return took, framework.Poll(ctx, 30*time.Second, func(ctx context.Context) error {
		var slices discoveryv1.EndpointSliceList
		err := controller.List(ctx, &slices, client.InNamespace(a.namespace), client.MatchingLabels{discoveryv1.LabelServiceName: a.name})
		if err != nil {
			return err
		}
		if len(slices.Items) == 0 {
			return errors.New("the Service " + a.name + " has no EndpointSlice yet")
		}
		slice := &slices.Items[0]
		if slice.Annotations == nil {
			slice.Annotations = map[string]string{}
		}
		slice.Annotations[corev1.EndpointsLastChangeTriggerTime] = time.Now().Format(time.RFC3339Nano)
		start := time.Now()
		defer func() { took = time.Since(start) }()
		return controller.Update(ctx, slice)
	})
}
