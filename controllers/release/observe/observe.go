// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package observe reads everything that a decision about a Release depends on, and returns it as a World:
//
//	w, err := observer.Read(ctx, release, results, time.Now())
//	decision := rollout.Decide(w)
//
// It reads mostly from the cache. A cache can be late, so the package asks the API server where an outdated
// answer would be dangerous, for example:
//
//   - The status has a promotion, but the cached Service still selects the old color.
//   - A Deployment, Job, ConfigMap or Secret should exist, but is not in the cache.
//   - Traffic is about to enter a color, so its Pods have to be ready now (RereadPods).
//
// The cache has only the metadata of ConfigMaps and Secrets, because their data would include all secrets of all
// tenants. The Observer reads each version of such an object once, and its Memory keeps only the hash of the
// data.
package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/checks"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/otherworkloads"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/resolved"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// Observer reads a World.
type Observer struct {
	// Client reads from the cache.
	Client client.Reader
	// Live reads from the API server.
	Live client.Reader
	// Slices reads the metadata of the EndpointSlices that Kubernetes does not create from
	// selectors. It can return others as well.
	Slices client.Reader
	// Sources reads the Deployments and CronJobs with v1alpha1.TemplateOfLabel from a cache. Defaults to Client.
	Sources client.Reader
	// Verifier verifies receipts.
	Verifier *receipt.Verifier
	// Hasher hashes the data of ConfigMaps and Secrets.
	Hasher configcopy.Hasher
	// Memory caches these hashes. Optional.
	Memory *Memory
	// Cluster is the ID of the cluster.
	Cluster string
	// People says which users are people.
	People identity.Rule
	// Written are the colors whose Deployment this process has written for the Release. Client has these writes.
	Written map[v1alpha1.Color]world.TemplateWrite

	// index is the ReleaseIndex of the current Read, and scope is what receipts in its namespace must name.
	index *v1alpha1.ReleaseIndex
	scope string
}

// Read reads the state of a Release. Missing objects are part of the result. An error
// means that a read failed and is worth a retry.
func (o *Observer) Read(ctx context.Context, rel *v1alpha1.Release, results []checks.Result, now time.Time) (world.World, error) {
	w := world.World{Now: now.UTC(), Release: *rel, Cluster: o.Cluster, People: o.People, CheckResults: results}
	if err := o.namespace(ctx, &w); err != nil {
		return w, err
	}
	w.Release.Status = ownStatus(rel)
	if err := o.resolveSpec(ctx, &w); err != nil {
		return w, err
	}

	var policies v1alpha1.ApprovalPolicyList
	if err := o.Client.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return w, fmt.Errorf("list ApprovalPolicies: %w", err)
	}
	w.Policies = approval.Applicable(policies.Items, rel.Namespace)
	w.Votes = receipt.Votes(rel, o.Cluster, o.Verifier)
	w.BreakGlassRequests = receipt.BreakGlassRequests(rel, o.Cluster, o.Verifier)
	w.BreakGlassReviews = receipt.Reviews(rel, o.Cluster, o.Verifier)
	w.Authors = world.Authors(receipt.KnownAuthors(rel, w.SpecHash, o.Cluster, o.Verifier))
	w.OtherWorkloads = otherworkloads.RulesOf(policies.Items, rel.Namespace)
	// Each read needs what the earlier ones have found.
	for _, read := range []func(context.Context, *world.World) error{
		o.revisions, o.workloads, o.services, o.rotatingCopies, o.config, o.stepsLeftBehind, o.arrived, o.strangers, o.earlierSecrets, o.copies, o.attestations, o.formerSources, o.budgets, o.restore,
	} {
		if err := read(ctx, &w); err != nil {
			return w, err
		}
	}
	keepSize(&w)
	o.autoscaler(ctx, rel, &w)
	return w, nil
}

// resolveSpec reads the objects that the spec names, and sets the Spec, the SpecHash and the Problems of the World.
//
//guard:i1
func (o *Observer) resolveSpec(ctx context.Context, w *world.World) error {
	written := w.Release.Spec
	problems, err := o.readCheckTemplates(ctx, w)
	if err != nil {
		return err
	}
	w.SpecHash, err = o.Memory.hash("Release", &w.Release, func() (string, error) { return digest.SpecHash(written) })
	if err != nil {
		problems = append(problems, err.Error())
	}

	objects := resolved.Objects{CheckTemplates: w.CheckTemplates}
	w.Config.Changes = map[v1alpha1.ConfigRef][]configcopy.Change{}
	for _, ref := range written.References() {
		read := o.readPartSource
		if ref.Part == "" && written.HasServices() {
			read = o.readBlueGreenSource
		}
		problem, err := read(ctx, w, ref, &objects)
		if err != nil {
			return err
		}
		if problem != "" {
			problems = append(problems, problem)
		}
	}

	w.Spec = resolved.From(written, objects)
	w.SpecProblems = slices.Concat(speccheck.Problems(w.Spec), problems)
	return nil
}
