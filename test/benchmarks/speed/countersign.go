// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// countersign is the contender for this project. dev writes Releases, and alice approves them.
type countersign struct {
	workload
	t       framework.T
	cluster *framework.Cluster
	dev     client.Client
	digests sync.Map // of the candidates, by application
}

func (c *countersign) start(t framework.T, bed *testbed.Testbed, objects cache.Cache, saw func(app, event)) (controller, error) {
	c.t = t
	c.cluster = bed.Cluster
	c.dev = bed.Client(t, framework.Developer)
	const webhookUser = "system:serviceaccount:" + framework.SystemNamespace + ":" + framework.WebhookName
	observed := &atomic.Int64{}
	metric := func(prefix string) func() (float64, error) {
		return func() (float64, error) { return bed.Operator.ReadMetric(prefix) }
	}
	return controller{
		pids: []int{bed.OperatorSupervisor.Pid(), bed.WebhookSupervisor.Pid()}, gatesFirst: true, observed: observed,
		restart: bed.OperatorSupervisor.Restart, rollBack: c.rollBack,
		accounts: []string{framework.OperatorUser, webhookUser, v1alpha2.ProbeUser},
		counters: map[string]func() (float64, error){
			reconciles:     metric(`controller_runtime_reconcile_total{controller="release",`),
			idleReconciles: metric("countersign_idle_reconciles_total"),
		},
	}, c.watch(t.Context(), objects, observed, saw)
}

func (c *countersign) create(ctx context.Context, a app) error {
	if err := errors.Join(c.configure(ctx, c.dev, a), c.dev.Create(ctx, testbed.NewService(a.namespace, a.name))); err != nil {
		return err
	}
	return c.dev.Create(ctx, c.release(a, c.first))
}

// driver does not use Cluster.App, which would save artifacts for each of hundreds of applications.
func (c *countersign) driver(a app) *framework.App {
	return &framework.App{Cluster: c.cluster, Namespace: a.namespace, Name: a.name}
}

func (c *countersign) release(a app, version string, options ...framework.ReleaseOption) *v1alpha2.Release {
	if c.realistic {
		withTemplate := func(spec *v1alpha2.ReleaseSpec) { spec.Template = c.template(a, version) }
		options = append(options, framework.WithHTTPChecks(), framework.WithReplicas(c.replicas), withTemplate)
	}
	return c.driver(a).Manifest(version, options...)
}

// update sends a merge patch, as for Argo Rollouts, so that the API server's costs are comparable.
func (c *countersign) update(ctx context.Context, a app) error {
	// The first version is observed for only one second, to shorten the setup.
	options := []framework.ReleaseOption{framework.WithObservation(int32(observation.Seconds()))}
	if c.equalWork {
		options = append(options, framework.WithHTTPChecks(), framework.WithSpec("{checks: {prePromotion: null}, scaleDownDelaySeconds: 0}"))
	}
	second := c.release(a, c.second, options...)
	return c.dev.Patch(ctx, second, client.MergeFrom(c.release(a, c.first)))
}

func (c *countersign) promote(_ context.Context, a app) error {
	digest, known := c.digests.Load(a)
	if !known {
		return fmt.Errorf("%s/%s has no digest to approve", a.namespace, a.name)
	}
	return c.driver(a).TryApprove(c.t, framework.QA, digest.(string))
}

func (c *countersign) rollBack(_ context.Context, a app) error {
	digest, _ := c.digests.Load(a)
	return c.driver(a).TryAnnotate(c.t, framework.Developer, v1alpha2.RollbackAnnotation, digest.(string))
}

func (c *countersign) watch(ctx context.Context, objects cache.Cache, observed *atomic.Int64, saw func(app, event)) error {
	return follow(ctx, objects, &v1alpha2.Release{}, func(before, rel *v1alpha2.Release) {
		a := app{rel.Namespace, rel.Name}
		if more := observedSeconds(rel) - observedSeconds(before); more > 0 {
			observed.Add(more)
			saw(a, counted)
		}
		candidate := rel.Status.Candidate
		switch {
		case rel.Status.ObservedGeneration != rel.Generation:
		case rel.Status.Phase == v1alpha2.PhaseStable:
			saw(a, finished)
		case rel.Status.Phase == v1alpha2.PhaseAwaitingApproval && candidate != nil && candidate.TestTime != nil:
			c.digests.Store(a, candidate.Digest)
			saw(a, ready)
		}
	})
}

func observedSeconds(rel *v1alpha2.Release) int64 {
	if rel == nil || rel.Status.Active == nil {
		return 0
	}
	return int64(rel.Status.Active.ObservedSeconds)
}
