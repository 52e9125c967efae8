// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// A ServiceMonitor selects Services by their labels. If a preview Service or a revision Service had those of the team, Prometheus would
// scrape each Pod several times, and candidates too. So these Services inherit only the labels that a cluster policy requires.
// Their propagation.Annotation lists those keys.

// createService creates a preview Service or a revision Service. original is the Service whose labels it can inherit, or is empty.
func (a *Actor) createService(ctx context.Context, rel *v1alpha2.Release, svc *corev1.Service, original string) error {
	inheritable, err := a.inheritableLabels(ctx, rel, original)
	if err != nil {
		return err
	}
	return writeWithRequiredLabels(svc, inheritable, func(sent *corev1.Service, isDryRun bool) error {
		if isDryRun {
			return a.Client.Create(ctx, sent, client.DryRunAll, direct)
		}
		return a.Client.Create(ctx, sent)
	})
}

// dropInheritedLabels ignores a denial, which must not stall the Release.
func (a *Actor) dropInheritedLabels(ctx context.Context, rel *v1alpha2.Release, d effect.DropInheritedLabels) error {
	stored := blankService(rel.Namespace, d.Service)
	if err := a.Live.Get(ctx, client.ObjectKeyFromObject(stored), stored); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("get Service %s/%s: %w", rel.Namespace, d.Service, err))
	}
	inheritable, err := a.inheritableLabels(ctx, rel, d.Original)
	if err != nil {
		return err
	}

	// A value such as the chart's version may have changed since the Service inherited it, so only the keys count.
	svc := stored.DeepCopy()
	inherited := map[string]string{}
	for key, value := range stored.Labels {
		if labels.Set(inheritable).Has(key) {
			inherited[key] = value
			delete(svc.Labels, key)
		}
	}
	err = writeWithRequiredLabels(svc, inherited, func(sent *corev1.Service, isDryRun bool) error {
		dropped := map[string]any{}
		for key := range inherited {
			if !metav1.HasLabel(sent.ObjectMeta, key) {
				dropped[key] = nil
			}
		}
		stamp := map[string]string{propagation.Annotation: sent.Annotations[propagation.Annotation]}
		patch := merge{"metadata": map[string]any{"uid": stored.UID, "labels": dropped, "annotations": stamp}}
		if isDryRun {
			return a.patch(ctx, sent, patch, client.DryRunAll, direct)
		}
		return a.patch(ctx, sent, patch)
	})
	if IsDenied(err) {
		return nil
	}
	return client.IgnoreNotFound(err)
}

func (a *Actor) inheritableLabels(ctx context.Context, rel *v1alpha2.Release, original string) (map[string]string, error) {
	if original == "" {
		return propagation.Filter(rel.Labels), nil
	}
	ofOriginal, err := a.labelsOf(ctx, rel.Namespace, original)
	return inheritedLabels(rel, ofOriginal, nil), err
}

type serviceWrite func(svc *corev1.Service, isDryRun bool) error

// writeWithRequiredLabels writes a Service without inherited labels. After a denial, dry runs show which of them admission requires.
func writeWithRequiredLabels(svc *corev1.Service, inheritable map[string]string, write serviceWrite) error {
	with := func(inherited map[string]string) *corev1.Service {
		sent := svc.DeepCopy()
		sent.Labels = labels.Merge(inherited, svc.Labels)
		metav1.SetMetaDataAnnotation(&sent.ObjectMeta, propagation.Annotation, strings.Join(slices.Sorted(maps.Keys(inherited)), ","))
		return sent
	}
	if err := write(with(nil), false); !IsDenied(err) || len(inheritable) == 0 {
		return err
	}
	if err := write(with(inheritable), true); err != nil {
		return err
	}
	required, err := propagation.Metadata{Labels: inheritable}.Required(func(subset propagation.Metadata) (string, error) {
		err := write(with(subset.Labels), true)
		if IsDenied(err) {
			return "", nil
		}
		return "admitted", err
	})
	if err != nil {
		return err
	}
	return write(with(required.Labels), false)
}
