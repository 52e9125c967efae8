// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/identity/identitytest"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestPipelineIsAProgram checks the webhook and the operator with a pipeline that has a token and the groups of a person.
func TestPipelineIsAProgram(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.AddActor(t, "pipeline", s.Impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: harness.PipelineName, Groups: []string{"developers", "qa"}, Extra: map[string][]string{identity.CredentialID: {"JTI=1"}},
	}))
	s.Apply(t, "pipeline", s.ManifestInGit(t, "v1"))
	digest := s.AwaitTested(t)
	t.Run("sec/239 it cannot vote", func(t *testing.T) {
		framework.ExpectDenied(t, "the pipeline's vote", s.TryAnnotate(t, "pipeline", v1alpha2.VotePrefix+"ci", v1alpha2.RejectPrefix+digest),
			"is not a person in this cluster")
	})
	t.Run("sec/239 its change needs one more approval", func(t *testing.T) {
		s.Approve(t, "alice", digest)
		s.Approve(t, "bob", digest)
		s.Await(t, "both votes count", func(r *v1alpha2.Release) bool { return len(r.Status.Votes) == 2 })
		s.AwaitApproved(t, v1alpha2.ReasonAwaitingApproval, "a change has an unknown author")
		if got := s.Release(t).Status.Candidate.UnknownAuthors; !got.Has(v1alpha2.CauseAutomation) || got[0].Name != harness.PipelineName {
			t.Errorf("approvers read that it is unknown who changed %q", got)
		}
	})
	t.Run("sec/239 a policy can refuse its change", func(t *testing.T) {
		s.Tampered(t, "approvalpolicies", "", s.Namespace, harness.Set("spec.unknownAuthorPolicy", "Deny"))
		s.AwaitApproved(t, v1alpha2.ReasonAuthorsUnknown, harness.PipelineName)
	})
}

// TestPolicyAndGoAgreeOnPeople installs the names of people as the chart does, and votes under many names.
func TestPolicyAndGoAgreeOnPeople(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := harness.AuthorsStage(t)
	defer s.AwaitPolicies(t) // until the default applies again
	for _, flags := range [][2]string{{identity.DefaultPeople, ""}, {identitytest.PlatformPeople("eks"), ""}, {`.+@acme\.com|system:.+|.+\.gserviceaccount\.com`, `ci-.*|robot`}} {
		rule, err := identity.ParseRule(flags[0], flags[1])
		if err != nil {
			t.Fatal(err)
		}
		t.Run("sec/239 "+rule.People, func(t *testing.T) {
			s.Tampered(t, "validatingadmissionpolicies", "", harness.VotesPolicy, func(o *unstructured.Unstructured) {
				variables, _, _ := unstructured.NestedSlice(o.Object, "spec", "variables")
				for _, v := range variables {
					if expression, is := rule.Variables()[v.(map[string]any)["name"].(string)]; is {
						v.(map[string]any)["expression"] = expression
					}
				}
				harness.Set("spec.variables", variables)(o)
			})
			s.AwaitPolicies(t)
			for _, user := range []string{
				"vera@acme.com", "vera@acme.com.example.org", "ci-shop@acme.com", "marci-a@acme.com", "system:vera@acme.com", harness.PipelineName,
				"deploy@acme.iam.gserviceaccount.com", "8f0c3a52-6d1e-4b7a-9c55-2f4e7d1b0a63",
				"arn:aws:sts::1:assumed-role/AWSReservedSSO_qa_0a1b/vera", "arn:aws:sts::1:assumed-role/deploy/vera@example.com",
			} {
				s.Actors["voter"] = s.Person(t, user)
				err, _ := s.Try(t, s.Actors["voter"], harness.Attempt{On: "releases/shop", Change: harness.Cast("voter", user, harness.DigestOne)}, harness.ChangeVerbs[0])
				if (err == nil) != rule.IsPerson(user) {
					t.Errorf("%s votes: %v, but is a person in Go: %t", user, err, rule.IsPerson(user))
				}
			}
		})
	}
}
