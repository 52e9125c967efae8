// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// kubectl replace --force, and Argo CD with Force=true, delete a Release and create it again.
func TestAVetoOutlastsTheRecreationOfItsRelease(t *testing.T) {
	t.Parallel()
	for name, lift := range map[string]func(t *testing.T, s *harness.Shop, digest string){
		"its user approves": func(t *testing.T, s *harness.Shop, digest string) {
			harness.NewPlugin(t, s).Says(t, "dana", true, harness.Words("approve shop --yes --digest "+digest))
		},
		"its user rejects again, and withdraws that": func(t *testing.T, s *harness.Shop, digest string) {
			s.Reject(t, "dana", digest)
			s.Await(t, "the new veto counts", func(r *v1alpha2.Release) bool { return len(r.Status.Votes) == 2 })
			framework.Must(t, s.TryAnnotate(t, "dana", v1alpha2.WithdrawAnnotation, digest))
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenShop(t)
			letDevelopersApprove(t, s, 1)
			s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
			s.Approve(t, "dana", s.AwaitDigest(t))
			s.AwaitStable(t)
			s.TrustPipeline(t)
			s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
			s.Reject(t, "dana", s.AwaitCandidate(t))
			s.AwaitPhase(t, v1alpha2.PhaseRejected)

			for range 2 {
				s.Remove(t, "bot", "releases", harness.ShopName)
				s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
				s.AwaitPhase(t, v1alpha2.PhaseRejected)
			}
			digest := s.Await(t, "the candidate has a digest", func(r *v1alpha2.Release) bool {
				return r.Status.Candidate.Digest != ""
			}).Status.Candidate.Digest
			s.Approve(t, "mallory", digest)
			rel := s.Await(t, "the approval is read", func(r *v1alpha2.Release) bool { return len(r.Status.Votes) == 1 })
			if want := "a new version, or a new vote by " + harness.Email("dana"); rel.Status.WaitingFor != want {
				t.Fatalf("the Release waits for %q, want %q", rel.Status.WaitingFor, want)
			}

			lift(t, s, digest)
			s.AwaitActive(t, digest)
		})
	}
}
