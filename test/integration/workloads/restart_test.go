// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestRestart checks that the active Pods restart on request, and for no other reason.
func TestRestart(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	digest := s.Promote(t, "v1").Status.Active.Digest
	s.AwaitStable(t)
	before, template := s.PodNames(t, "blue"), s.TemplateOf(t, "blue")
	framework.ExpectDenied(t, "a restart with a word as its number", s.TryAnnotate(t, "dev", v1alpha2.RestartAnnotation, digest+"/now"),
		"countersign.dev/restart=DIGEST/")
	framework.ExpectDenied(t, "an annotation in spec.template",
		s.TryApply(t, "dev", s.ManifestInGit(t, "v1", harness.Restarts(v1alpha2.RestartsAnnotation, "1"))), "remove it")
	s.Annotate(t, "dev", v1alpha2.RestartAnnotation, digest+"/1796000000")
	rel := s.Await(t, "the Pods have restarted", func(r *v1alpha2.Release) bool {
		return r.Status.Active.Restart != nil && r.Status.Active.Restart.CompletionTime != nil
	})
	if by := rel.Status.Active.Restart.RequestedBy; by != harness.Email("dev") {
		t.Errorf("the restart was requested by %q, want %s", by, harness.Email("dev"))
	}
	if rel.Status.Phase != v1alpha2.PhaseStable || rel.Status.Active.Digest != digest || rel.Status.Candidate != nil || rel.Status.Epoch != 1 {
		t.Errorf("%s, epoch %d; want the same revision, and no switch", framework.Describe(rel), rel.Status.Epoch)
	}
	framework.Eventually(t, "only restarted Pods remain", func() error {
		after := s.PodNames(t, "blue")
		if len(after) != len(before) || slices.ContainsFunc(after, func(name string) bool { return slices.Contains(before, name) }) {
			return errors.New("the Pods are " + strings.Join(after, ", "))
		}
		return nil
	})
	after := s.TemplateOf(t, "blue")
	unstructured.RemoveNestedField(after, "metadata", "annotations", v1alpha2.RestartsAnnotation)
	if !reflect.DeepEqual(template, after) {
		t.Errorf("the template was %v and is %v", template, after)
	}
	framework.ExpectDenied(t, "a smaller number", s.TryAnnotate(t, "dev", v1alpha2.RestartAnnotation, digest+"/5"), "larger than the last one")
}
