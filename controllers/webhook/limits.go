// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// A tool can write a Release before or after the objects that it lists, so the later of both writes is denied if it exceeds a limit.
// If the API server does not respond in time, the write is allowed, and the status names the limit.

const overLimit = "Release %s cannot have this change, because it exceeds a limit:%s"

// checkLimits denies a Release that newly lists an object beyond its limits.
func (w *Webhook) checkLimits(ctx context.Context, r *request) error {
	if !r.revisionChanged || w.Live == nil {
		return nil
	}
	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	var problems []string
	if len(r.newReferences()) > 0 {
		problems = limitsOfWorkloads(ctx, w.Live, r.new, nil)
	}
	for _, name := range r.newServices() {
		svc := &corev1.Service{}
		key := client.ObjectKey{Namespace: r.new.Namespace, Name: name}
		if v1alpha2.HasService(r.new.Spec.Services, name) && w.Live.Get(ctx, key, svc) == nil {
			problems = append(problems, limitsOfService(svc)...)
		}
	}
	if len(problems) > 0 {
		return deny("Spec", overLimit, r.new.Name, bulletList(problems))
	}
	return nil
}

// describeLimitsOfSource returns the denial for an object in spec.workloads that grows beyond a limit, or an empty string.
func describeLimitsOfSource(ctx context.Context, live client.Reader, release client.ObjectKey, stored, sent client.Object) string {
	was := resolved.ContentOf(stored)
	now := resolved.Workload{Workload: resolved.ContentOf(sent)}
	now.Strategy = v1alpha2.InPlace // It has the lower limits, so most writes need no read.
	usesMoreConfig := len(configcopy.Sources(*now.Pod())) > len(configcopy.Sources(*was.Pod()))
	if !usesMoreConfig && len(speccheck.ExceededLimits(now)) == 0 {
		return ""
	}

	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	rel := &v1alpha2.Release{}
	if live.Get(ctx, release, rel) != nil {
		return ""
	}
	if problems := limitsOfWorkloads(ctx, live, rel, sent); len(problems) > 0 {
		return fmt.Sprintf(overLimit, rel.Name, bulletList(problems))
	}
	return ""
}

// limitsOfWorkloads reads the objects in spec.workloads one at a time, because each can be large. sent is optional. It takes the place
// of its stored version, and the size of the others then does not count.
func limitsOfWorkloads(ctx context.Context, live client.Reader, rel *v1alpha2.Release, sent client.Object) (problems []string) {
	copies := sets.New[v1alpha2.ConfigRef]()
	for _, ref := range rel.References() {
		source := blankSource(ref.Kind)
		if sent != nil && sent.GetName() == ref.Source && sent.GetObjectKind().GroupVersionKind().Kind == string(ref.Kind) {
			source = sent
		} else if live.Get(ctx, client.ObjectKey{Namespace: rel.Namespace, Name: ref.Source}, source) != nil {
			continue
		}
		var objects resolved.Objects
		objects.AddSource(source)
		spec := resolved.From(rel, objects)
		if workload := spec.Workload(ref.Name); workload != nil && (sent == nil || source == sent) {
			problems = append(problems, speccheck.ExceededLimits(*workload)...)
		}
		copied, _ := configcopy.Split(spec)
		for _, config := range copied {
			copies.Insert(config.ConfigRef)
		}
	}
	return slices.Concat(problems, speccheck.CopyCountProblems(copies.Len()))
}

func limitsOfService(svc *corev1.Service) []string {
	if problem := servicespec.ExceededLimit(svc); problem != "" && svc.Labels[v1alpha2.ReleaseLabel] == "" {
		return []string{"Service " + svc.Name + " " + problem}
	}
	return nil
}

// describeLimitsOfService returns the denial for a listed Service that its Release could not take over, or an empty string.
func describeLimitsOfService(ctx context.Context, live client.Reader, namespace string, svc *corev1.Service) string {
	problems := limitsOfService(svc)
	if len(problems) == 0 || svc.DeletionTimestamp != nil {
		return ""
	}
	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	for rel, err := range firstReleasesIn(ctx, live, namespace) {
		if err == nil && v1alpha2.HasService(rel.Spec.Services, svc.Name) {
			return fmt.Sprintf(overLimit, rel.Name, bulletList(problems))
		}
	}
	return ""
}
