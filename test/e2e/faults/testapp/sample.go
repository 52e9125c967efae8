// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package testapp

import (
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/test/framework"
)

// SampleSpec returns the replicas, the probe and the checks of config/samples/release.yaml.
func SampleSpec() []framework.ReleaseOption {
	return []framework.ReleaseOption{framework.WithReplicas(2), framework.WithHTTPProbe(1), framework.WithFastHTTPChecks()}
}

// NewSample prepares an application like that of config/samples, for tests that send their own load.
func NewSample(t framework.T, c *framework.Cluster, options ...framework.ReleaseOption) *framework.App {
	t.Helper()
	app := c.NewApp(t, framework.AppOptions{WithoutService: true, Defaults: append(SampleSpec(), options...)})
	service := framework.NewService(app.Namespace, app.Name)
	service.Spec.Ports[0].TargetPort = intstr.FromString("http")
	app.Apply(t, framework.Developer, service)
	return app
}
