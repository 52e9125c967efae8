// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"path/filepath"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestWriteGoldenFiles writes what this version leaves in a cluster and in an archive, for the tests of all later
// versions. The Release has a rollback and its undoing behind it, and is paused with an approved candidate.
// CONTRIBUTING.md has the command.
func TestWriteGoldenFiles(t *testing.T) {
	if *harness.Record == "" {
		t.Skip("runs once for each version, with -record")
	}
	plane := harness.ExclusivePool.Join(t)
	plane.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: prod}"))
	s := harness.OpenShopIn(t, plane, "prod")
	s.AddThirdApprover(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	usesAll := harness.All(harness.WithWorkers, harness.Set("spec.observationSeconds", int64(1)), harness.Set("spec.template.spec.volumes", []any{
		harness.FieldsOf{"name": "settings", "configMap": harness.FieldsOf{"name": "settings"}}, harness.FieldsOf{"name": "password", "secret": harness.FieldsOf{"secretName": "password"}},
	}), harness.Set("spec.prePromotionJobs", []any{
		harness.FieldsOf{"name": "migrate", "args": []any{"migrate"}}, harness.FieldsOf{"name": "hook", "jobRef": harness.FieldsOf{"name": "migrate-*", "optional": true}},
	}))
	approve := func(version string) string {
		s.RunHook(t, version)
		s.Configure(t, version)
		s.ApplyParts(t, version)
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, version, usesAll))
		digest := s.Await(t, "the candidate waits for approvals", func(r *v1alpha2.Release) bool {
			return r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.Candidate.Digest != "" && r.Status.Candidate.ObservedGeneration == r.Generation
		}).Status.Candidate.Digest
		if version == "v3" {
			framework.Must(t, s.TryPatch(t, "dev", harness.FieldsOf{"spec": harness.FieldsOf{"paused": true}}))
			s.AwaitDigest(t)
		}
		s.VoteConfigured(t, digest)
		return digest
	}
	var digests []string
	for _, version := range []string{"v1", "v2"} {
		digests = append(digests, approve(version))
		s.AwaitActive(t, digests[len(digests)-1])
		s.AwaitParts(t, version)
		s.AwaitStable(t)
	}
	for i, request := range []string{v1alpha2.RollbackAnnotation, v1alpha2.ReinstateAnnotation} {
		s.Annotate(t, "alice", request, digests[1])
		s.AwaitActive(t, digests[i])
		s.AwaitParts(t, []string{"v1", "v2"}[i])
	}
	s.AwaitStable(t)
	approve("v3")
	s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	harness.NewPlugin(t, s).Says(t, "admin", true, []string{"audit", "export", filepath.Join(*harness.Record, "archive")})
	s.WriteClusterState(t, v1alpha2.Version+".yaml")
}
