// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"
	"sync"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/paging"
)

// The webhook has seconds to find the pre-promotion Job that references a new Job, and a namespace can have 1,000 large Releases.
// So a Release has a label for each of its hooks, and the API server does the search. A label cannot contain a wildcard, so its
// value is a hash:
//
//	prePromotionJobs:                                   labels:
//	- jobRef: {name: shop-migrate-*}      hooks.countersign.dev/0: the hash of shop-migrate-*
//	- jobRef: {name: shop-seed}           hooks.countersign.dev/1: the hash of shop-seed
//
// For Job shop-seed, the webhook asks for the hashes of shop-seed, s*, sh*, sho* and so on. A selector can allow several values,
// but not several keys. So the key is only a position, and the webhook sends one request for each position.
const hookLabelPrefix = "hooks.countersign.dev/"

// maxHookNameLength is the limit of the CRD for the name in a jobRef.
const maxHookNameLength = 63

func hookLabelKey(position int) string { return hookLabelPrefix + strconv.Itoa(position) }

func hookLabelValue(name string) string {
	sum := sha256.Sum256([]byte(name))
	return hex.EncodeToString(sum[:8])
}

// hookLabelValuesFor returns the label value of each jobRef that would match a Job.
func hookLabelValuesFor(job string) []string {
	values := []string{hookLabelValue(job)}
	for i := range min(len(job), maxHookNameLength) {
		values = append(values, hookLabelValue(job[:i+1]+"*"))
	}
	return values
}

// hookReference is a pre-promotion Job or a check with the name of its Release.
type hookReference struct {
	release string
	use     v1alpha2.HookUse
}

// referenceSearch looks for the jobRef that names one Job.
type referenceSearch struct {
	live      client.Reader
	namespace string
	job       string
}

// findReference returns the reference to the Job. It returns nil without an error only if there is none.
func (s referenceSearch) findReference(ctx context.Context) (*hookReference, error) {
	ctx, cancel := forRequiredReads(ctx)
	defer cancel()

	// Most namespaces have few Releases with hooks, and need only this request.
	withHooks := labels.SelectorFromSet(labels.Set{v1alpha2.HookLabel: "true"})
	reference, err := s.findAmong(ctx, withHooks, paging.Limits{PageSize: releasesAtOnce, MaxPages: 1})
	if !errors.Is(err, paging.ErrIncomplete) {
		return reference, err
	}
	return s.findByHookLabels(ctx)
}

// findByHookLabels queries all positions concurrently, because the API server can delay each list by 100 ms.
func (s referenceSearch) findByHookLabels(ctx context.Context) (*hookReference, error) {
	values := hookLabelValuesFor(s.job)
	var references [v1alpha2.MaxHooks]*hookReference
	var problems [v1alpha2.MaxHooks]error
	var requests sync.WaitGroup
	for position := range v1alpha2.MaxHooks {
		namesJob, err := labels.NewRequirement(hookLabelKey(position), selection.In, values)
		if err != nil {
			return nil, err
		}
		requests.Go(func() {
			references[position], problems[position] = s.findAmong(ctx, labels.NewSelector().Add(*namesJob), paging.Limits{PageSize: 1})
		})
	}
	requests.Wait()

	for _, reference := range references {
		if reference != nil {
			return reference, nil
		}
	}
	return nil, cmp.Or(problems[:]...)
}

// findAmong looks at the jobRefs of the Releases that a selector matches.
func (s referenceSearch) findAmong(ctx context.Context, selector labels.Selector, limits paging.Limits) (*hookReference, error) {
	filter := &client.ListOptions{Namespace: s.namespace, LabelSelector: selector}
	for rel, err := range paging.List[*v1alpha2.Release](ctx, s.live, &v1alpha2.ReleaseList{}, limits, filter) {
		if err != nil {
			return nil, err
		}
		if use := rel.Spec.UseOfHook(s.job); use != nil && rel.DeletionTimestamp == nil {
			return &hookReference{release: rel.Name, use: *use}, nil
		}
	}
	return nil, nil
}
