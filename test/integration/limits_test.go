// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

func TestInputPastALimitIsDeniedAtTheLaterWrite(t *testing.T) {
	t.Parallel()
	deployment := func(name string, containers, configMaps int) func(*testing.T, *shop) *unstructured.Unstructured {
		return func(t *testing.T, s *shop) *unstructured.Unstructured {
			var list, volumes []any
			for i := range containers {
				list = append(list, fieldsOf{"name": fmt.Sprint("app-", i), "image": "shop:1"})
			}
			for i := range configMaps {
				volumes = append(volumes, fieldsOf{"name": fmt.Sprint("v", i), "configMap": fieldsOf{"name": fmt.Sprint(name, i)}})
			}
			o := object(t, strings.ReplaceAll(referencedText, "NAME", name+", namespace: "+s.Namespace))
			all(set("spec.template.spec.containers", list), set("spec.template.spec.volumes", volumes), set("spec.paused", true))(o)
			return o
		}
	}
	largeService := func(t *testing.T, s *shop) *unstructured.Unstructured {
		service := framework.NewService(s.Namespace, "api")
		service.Annotations = map[string]string{"example.com/notes": strings.Repeat("x", 67<<10)}
		return framework.Unstructured(t, service)
	}

	for name, c := range map[string]struct {
		object func(*testing.T, *shop) *unstructured.Unstructured
		says   string
	}{
		"containers":                    {deployment("api", 65, 0), "has 65 containers, but only 64 are allowed"},
		"ConfigMaps of two Deployments": {deployment("api", 1, 25), "use 65 ConfigMaps and Secrets"},
		"a Service":                     {largeService, "KiB, but only 64 KiB are allowed"},
	} {
		open := func(t *testing.T) (*shop, *unstructured.Unstructured) {
			sharedPool.join(t)
			s := openShop(t)
			s.Apply(t, "dev", deployment(shopName, 1, 40)(t, s))
			services := set("spec.services", []any{fieldsOf{"name": shopName}, fieldsOf{"name": "api"}})
			return s, s.manifest(t, "v1", workloadsAre(workloadWith(shopName), workloadWith("api")), services)
		}
		t.Run(name+" before the Release", func(t *testing.T) {
			s, release := open(t)
			s.Apply(t, "dev", c.object(t, s))
			s.awaitDenial(t, "dev", release, c.says)
		})
		t.Run(name+" after the Release", func(t *testing.T) {
			s, release := open(t)
			s.Apply(t, "dev", release)
			s.awaitDenial(t, "dev", c.object(t, s), c.says)
			s.Apply(t, "dev", deployment("api", 64, 24)(t, s))
		})
	}
}
