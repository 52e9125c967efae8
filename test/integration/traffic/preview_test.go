// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestPreviewReplicas checks a candidate that has one of three Pods before its approval. It is
// checked with one Pod, scaled up, and checked again before the switch.
func TestPreviewReplicas(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.Set("spec.replicas", int64(3)), harness.Set("spec.previewReplicas", int64(1)), harness.Tested(nil)))
	digest := s.AwaitTested(t)
	s.AwaitSize(t, "blue", 1)
	first := s.Check(t)
	if c := s.Release(t).Status.Candidate; c.Size != v1alpha2.PreviewSize || c.TestedReplicas != 1 {
		t.Errorf("the status has %+v", c)
	}
	s.PromoteCandidate(t, digest)
	s.AwaitSize(t, "blue", 3)
	jobs := s.Jobs(t)
	if len(jobs) != 1 {
		t.Fatalf("there are %d Jobs", len(jobs))
	}
	env := harness.EnvironmentOf(t, &jobs[0])
	if jobs[0].GetName() == first.Job.Name || env[v1alpha2.EnvDigest] != digest || strings.Count(env[v1alpha2.EnvAddresses], ",") != 2 {
		t.Errorf("Job %s, after Job %s, tested %v", jobs[0].GetName(), first.Job.Name, env)
	}
	s.AwaitStable(t)
	t.Run("another number of Pods does not need a new candidate", func(t *testing.T) {
		framework.Must(t, s.TryPatch(t, "dana", map[string]any{"spec": map[string]any{"previewReplicas": 2}}))
		s.AwaitStable(t)
		if rel := s.Release(t); rel.Status.Active.Digest != digest || rel.Status.Candidate != nil || strings.Contains(rel.Annotations[v1alpha2.AuthorsAnnotation], "dana") {
			t.Errorf("%s; %v", framework.Describe(rel), rel.Annotations)
		}
	})
}
