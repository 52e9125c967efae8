// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// countersign is the contender for this project. dev writes Releases, and alice approves them.
type countersign struct {
	workload
	dev, alice client.Client
	digests    sync.Map // of the candidates, by application
}

func (c *countersign) start(ctx context.Context, s *stand.Stand, objects cache.Cache, saw func(app, event)) (_ controller, err error) {
	if c.dev, err = s.Client("dev"); err != nil {
		return controller{}, err
	}
	if c.alice, err = s.Client("alice"); err != nil {
		return controller{}, err
	}
	observed := &atomic.Int64{}
	return controller{
		pids: []int{s.Operator.Pid(), s.Webhook.Pid()}, gatesFirst: true, observed: observed,
		restart: s.Operator.Restart, rollBack: c.rollBack,
		accounts: []string{framework.User, "system:serviceaccount:" + framework.Namespace + ":" + framework.Webhook, v1alpha1.ProbeUser},
	}, c.watch(ctx, objects, observed, saw)
}

func (c *countersign) create(ctx context.Context, a app) error {
	if err := errors.Join(c.configure(ctx, c.dev, a), c.dev.Create(ctx, stand.Service(a.namespace, a.name))); err != nil {
		return err
	}
	return c.dev.Create(ctx, c.release(a, c.first))
}

func (c *countersign) release(a app, version string) *v1alpha1.Release {
	rel := stand.Release(a.namespace, a.name, version)
	if c.realistic {
		healthz := &v1alpha1.HTTPCheck{Port: intstr.FromString("http"), Path: "/healthz"}
		rel.Spec.Replicas, rel.Spec.Template = &c.replicas, c.template(a, version)
		rel.Spec.Checks = &v1alpha1.Checks{
			BeforeSwitch: []v1alpha1.Check{{Name: "smoke", HTTP: healthz}}, AfterSwitch: []v1alpha1.Check{{Name: "live", HTTP: healthz}},
		}
	}
	return rel
}

func (c *countersign) update(ctx context.Context, a app) error {
	second := c.release(a, c.second)
	second.Spec.ObservationSeconds = int32(observation.Seconds()) // the first version has one second, to shorten the setup
	if c.equalWork {
		healthz := &v1alpha1.HTTPCheck{Port: intstr.FromString("http"), Path: "/healthz"}
		second.Spec.Checks = &v1alpha1.Checks{AfterSwitch: []v1alpha1.Check{{Name: "live", HTTP: healthz}}}
		second.Spec.ScaleDownDelaySeconds = new(int32(0))
	}
	return c.dev.Patch(ctx, second, client.MergeFrom(c.release(a, c.first)))
}

func (c *countersign) promote(ctx context.Context, a app) error {
	digest, known := c.digests.Load(a)
	if !known {
		return fmt.Errorf("%s/%s has no digest to approve", a.namespace, a.name)
	}
	vote := merge(`{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.VotePrefix+"alice", digest)
	return c.alice.Patch(ctx, stand.Release(a.namespace, a.name, ""), vote)
}

func (c *countersign) rollBack(ctx context.Context, a app) error {
	digest, _ := c.digests.Load(a)
	return c.dev.Patch(ctx, stand.Release(a.namespace, a.name, ""), merge(`{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.RollbackAnnotation, digest))
}

func (c *countersign) watch(ctx context.Context, objects cache.Cache, observed *atomic.Int64, saw func(app, event)) error {
	return follow(ctx, objects, &v1alpha1.Release{}, func(before, rel *v1alpha1.Release) {
		a := app{rel.Namespace, rel.Name}
		if more := observedSeconds(rel) - observedSeconds(before); more > 0 {
			observed.Add(more)
			saw(a, counted)
		}
		candidate := rel.Status.Candidate
		switch {
		case rel.Status.ObservedGeneration != rel.Generation:
		case rel.Status.Phase == v1alpha1.PhaseStable:
			saw(a, finished)
		case rel.Status.Phase == v1alpha1.PhaseAwaitingApproval && candidate != nil && candidate.TestTime != nil:
			c.digests.Store(a, candidate.Digest)
			saw(a, ready)
		}
	})
}

func observedSeconds(rel *v1alpha1.Release) int64 {
	if rel == nil || rel.Status.Active == nil {
		return 0
	}
	return int64(rel.Status.Active.ObservedSeconds)
}
