// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/prepromotion"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/revision/speccheck"
)

func specOf(t *testing.T, text string) (spec v1alpha2.ReleaseSpec) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &spec); err != nil {
		t.Fatal(err)
	}
	return spec
}

const withSidecar = `
services: [{name: shop}]
template:
  metadata: {labels: {app: shop}}
  spec:
    initContainers: [{name: wait, image: tools}]
    containers:
    - {name: proxy, image: proxy, ports: [{containerPort: 5432}]}
    - {name: app, image: shop, command: [shop], args: [serve], readinessProbe: {httpGet: {path: ready, port: 8080}}}
`

func TestACommandRunsInThePodTemplateOfTheApplication(t *testing.T) {
	for step, want := range map[string]string{
		"{name: m, container: app, args: [migrate]}":    "app [shop] [migrate] after wait, proxy",
		"{name: m, container: app, command: [migrate]}": "app [migrate] [] after wait, proxy",
		"{name: m, args: [migrate]}":                    "proxy [] [migrate] after wait, app",
		"{name: m, container: other, args: [migrate]}":  `.container is "other"; write the name of a container, such as proxy`,
		"{name: m, workload: mail, args: [migrate]}":    `.workload is "mail"; write the name of a Deployment in spec.workloads`,
	} {
		spec := specOf(t, withSidecar+"prePromotionJobs: ["+step+"]")
		before := spec.DeepCopy()
		job, got := prepromotion.Of(resolved.From(&v1alpha2.Release{Spec: spec}, resolved.Objects{}), &spec.PrePromotionJobs[0])
		if job != nil {
			template, _ := job.PodTemplate()
			c, sidecar := template.Spec.Containers[0], template.Spec.InitContainers[1]
			got = fmt.Sprint(c.Name, " ", c.Command, " ", c.Args, " after ", template.Spec.InitContainers[0].Name, ", ", sidecar.Name)
			if c.ReadinessProbe != nil || sidecar.RestartPolicy == nil || len(template.Spec.ReadinessGates) != 1 || template.Labels["app"] != "shop" {
				t.Errorf("%s: the Pod could get traffic, or never end: %+v", step, template)
			}
		}
		if got != want || !reflect.DeepEqual(&spec, before) {
			t.Errorf("%s: got %q, want %q and an unchanged spec", step, got, want)
		}
	}
}

func TestACheckUsesTheReadinessProbeOfThePods(t *testing.T) {
	spec := specOf(t, withSidecar+"checks: {prePromotion: [{name: healthy, readinessProbe: true}]}")
	pod := &spec.Template.Spec
	withProbe := resolved.From(&v1alpha2.Release{Spec: spec}, resolved.Objects{})
	problems := strings.Join(speccheck.Problems(withProbe), "")
	if port, _ := withProbe.Checks.PrePromotion[0].Port(); port != nil || strings.Contains(problems, "uses the readiness probe") {
		t.Errorf("with an HTTP probe, the check connects to %v, and the problems are %q", port, problems)
	}
	pod.Containers[1].ReadinessProbe = nil
	if got := resolved.From(&v1alpha2.Release{Spec: spec}, resolved.Objects{}).Checks.PrePromotion[0].TCP; got == nil || got.Port.IntVal != 5432 {
		t.Errorf("without a probe, the check is %+v", got)
	}
	pod.Containers[0].Ports = nil
	if got := strings.Join(speccheck.Problems(resolved.From(&v1alpha2.Release{Spec: spec}, resolved.Objects{})), ""); !strings.Contains(got, "uses the readiness probe") {
		t.Errorf("without a port, the problems are %q", got)
	}
}
