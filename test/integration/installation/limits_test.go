// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestInputPastALimitIsDeniedAtTheLaterWrite(t *testing.T) {
	t.Parallel()
	deployment := func(name string, containers, configMaps int) func(*testing.T, *harness.Shop) *unstructured.Unstructured {
		return func(t *testing.T, s *harness.Shop) *unstructured.Unstructured {
			var list, volumes []any
			for i := range containers {
				list = append(list, harness.FieldsOf{"name": fmt.Sprint("app-", i), "image": "shop:1"})
			}
			for i := range configMaps {
				volumes = append(volumes, harness.FieldsOf{"name": fmt.Sprint("v", i), "configMap": harness.FieldsOf{"name": fmt.Sprint(name, i)}})
			}
			o := harness.Object(t, strings.ReplaceAll(harness.ReferencedText, "NAME", name+", namespace: "+s.Namespace))
			harness.All(harness.Set("spec.template.spec.containers", list), harness.Set("spec.template.spec.volumes", volumes), harness.Set("spec.paused", true))(o)
			return o
		}
	}
	largeService := func(t *testing.T, s *harness.Shop) *unstructured.Unstructured {
		service := framework.NewService(s.Namespace, "api")
		service.Annotations = map[string]string{"example.com/notes": strings.Repeat("x", 67<<10)}
		return framework.Unstructured(t, service)
	}

	for name, c := range map[string]struct {
		object func(*testing.T, *harness.Shop) *unstructured.Unstructured
		says   string
	}{
		"containers":                    {deployment("api", 65, 0), "has 65 containers, but only 64 are allowed"},
		"ConfigMaps of two Deployments": {deployment("api", 1, 25), "use 65 ConfigMaps and Secrets"},
		"a Service":                     {largeService, "KiB, but only 64 KiB are allowed"},
	} {
		open := func(t *testing.T) (*harness.Shop, *unstructured.Unstructured) {
			harness.SharedPool.Join(t)
			s := harness.OpenShop(t)
			s.Apply(t, "dev", deployment(harness.ShopName, 1, 40)(t, s))
			services := harness.Set("spec.services", []any{harness.FieldsOf{"name": harness.ShopName}, harness.FieldsOf{"name": "api"}})
			return s, s.ManifestInGit(t, "v1", harness.WorkloadsAre(harness.WorkloadWith(harness.ShopName), harness.WorkloadWith("api")), services)
		}
		t.Run(name+" before the Release", func(t *testing.T) {
			s, release := open(t)
			s.Apply(t, "dev", c.object(t, s))
			s.AwaitDenial(t, "dev", release, c.says)
		})
		t.Run(name+" after the Release", func(t *testing.T) {
			s, release := open(t)
			s.Apply(t, "dev", release)
			s.AwaitDenial(t, "dev", c.object(t, s), c.says)
			s.Apply(t, "dev", deployment("api", 64, 24)(t, s))
		})
	}
}
