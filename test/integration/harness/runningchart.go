// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

// RunningChart is a namespace in which Deployment shop serves before there is a Release.
type RunningChart struct{ ChartParts }

// OpenRunningChart starts v1, which reads red from ConfigMap settings-red.
func OpenRunningChart(t *testing.T) RunningChart {
	s := RunningChart{OpenChartParts(t)}
	service := s.ServiceInGit(t)
	Set("spec.selector", FieldsOf{"app": "shop"})(service)
	s.Apply(t, "dev", service)
	s.Apply(t, "dev", s.Settings(t, "settings-red", "red"))
	s.Run(t, s.Web(t, "v1", "settings-red"))
	return s
}

func (s RunningChart) Settings(t *testing.T, name, value string) *unstructured.Unstructured {
	return Object(t, fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s, namespace: %s}\ndata: {value: %s}", name, s.Namespace,
		value))
}

func (s RunningChart) Web(t *testing.T, version, settings string) *unstructured.Unstructured {
	template, _, _ := unstructured.NestedMap(s.ManifestInGit(t, version).Object, "spec", "template")
	o := Object(t, strings.ReplaceAll(ReferencedText, "NAME", "shop, namespace: "+s.Namespace))
	All(Set("spec.template", template), First("spec.template.spec.containers", "envFrom", []any{FieldsOf{"configMapRef": FieldsOf{"name": settings}}}))(o)
	return o
}

// Mail returns the Deployment of a worker, whose argument tells its versions apart.
func (s RunningChart) Mail(t *testing.T, version string) *unstructured.Unstructured {
	return s.Worker(t, First("spec.template.spec.containers", "args", []any{"mail-" + version}))
}

// Run applies a Deployment, and waits for its Pod.
func (s RunningChart) Run(t *testing.T, deployment *unstructured.Unstructured) {
	t.Helper()
	s.Apply(t, "dev", deployment)
	s.AwaitField(t, "deployments", deployment.GetName(), "status.availableReplicas", int64(1))
}

// Arrive applies the Release. Its observation outlasts the test.
func (s RunningChart) Arrive(t *testing.T, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	o := s.ManifestInGit(t, "v1")
	All(Drop("spec.template"), ListsBlueGreen(ShopName), Set("spec.observationSeconds", int64(3600)), All(changes...))(o)
	s.Apply(t, "dev", o)
}

// Change applies objects, and returns the digest of the candidate that has all these changes.
func (s RunningChart) Change(t *testing.T, objects ...*unstructured.Unstructured) (digest string) {
	t.Helper()
	digest = s.AwaitTested(t)
	for _, o := range objects {
		s.Apply(t, "dev", o)
		digest = s.AwaitNewDigest(t, digest)
	}
	return digest
}

// PromotedChart is a running chart after its first promotion and the observation.
func PromotedChart(t *testing.T, changes ...func(*unstructured.Unstructured)) RunningChart {
	s := OpenRunningChart(t)
	s.Rewrite(t, changes...)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	return s
}

// Rewrite applies the Release of the chart, with a short observation.
func (s RunningChart) Rewrite(t *testing.T, changes ...func(*unstructured.Unstructured)) {
	s.Arrive(t, Set("spec.observationSeconds", int64(1)), All(changes...))
}

// AwaitKubectlSays runs kubectl as the developer until its output has a text.
func (s RunningChart) AwaitKubectlSays(t *testing.T, command, says string) {
	t.Helper()
	args := append(strings.Fields(command), "--namespace", s.Namespace, "--cache-dir", t.TempDir())
	framework.Eventually(t, "kubectl "+command+" says "+says, func() error {
		if out, err := s.TryKubectl(t, "dev", args...); !strings.Contains(out, says) {
			return errors.New(Text(err) + ": " + out)
		}
		return nil
	})
}
