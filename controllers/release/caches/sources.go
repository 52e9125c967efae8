// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"errors"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/process/footprint"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Sources returns a cache of the Deployments that Releases name in spec.workloadRef, and its reader. A selector cannot
// ask for one of two labels, so the manager's cache does not have them.
func Sources(ctx context.Context, mgr ctrl.Manager, live client.Reader) (cache.Cache, client.Reader, error) {
	selector, err := labels.Parse(v1alpha1.TemplateOfLabel)
	if err != nil {
		return nil, nil, err
	}
	c, err := cache.New(mgr.GetConfig(), cache.Options{
		HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(),
		DefaultLabelSelector: selector, DefaultTransform: transform(trimSource),
	})
	if err != nil {
		return nil, nil, fmt.Errorf("set up the cache of referenced Deployments: %w", err)
	}
	cached, err := client.New(mgr.GetConfig(), client.Options{
		HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(), Cache: &client.CacheOptions{Reader: c},
	})
	if err := errors.Join(err, indexLabel(ctx, c, &appsv1.Deployment{}, v1alpha1.TemplateOfLabel), mgr.Add(c)); err != nil {
		return nil, nil, fmt.Errorf("set up the cache of referenced Deployments: %w", err)
	}
	return c, NewClient(cached, live), nil
}

// trimSource keeps the template and the record of its authors.
func trimSource(d *appsv1.Deployment) {
	kept, annotations := pick(d.Labels, v1alpha1.TemplateOfLabel, v1alpha1.ReleaseLabel), pick(d.Annotations, v1alpha1.ConfigAuthorsAnnotation, v1alpha1.RestartRequestAnnotation)
	inherited := d.Labels // the colors inherit them
	identity(d)
	d.Labels, d.Annotations, d.Status.Conditions = inherited, annotations, nil
	if footprint.Of(*d) > 2*wholeBytes {
		*d = appsv1.Deployment{ObjectMeta: d.ObjectMeta}
		d.Labels, d.Annotations = kept, map[string]string{outlined: ""}
	}
}
