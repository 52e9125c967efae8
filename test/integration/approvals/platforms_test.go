// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/identity/identitytest"
	"github.com/countersign/countersign/test/integration/harness"
)

// login is what a platform tells the API server about a user.
type login struct {
	how   string
	extra map[string][]string
	votes bool
}

// TestPlatformLogins votes as the users of each platform, whose extra information the test sends as
// an impersonator. It installs the admission policies as the chart does for the platform.
func TestPlatformLogins(t *testing.T) {
	harness.PolicyPool.Join(t)
	token := map[string][]string{identity.CredentialID: {"JTI=1"}}
	certificate := map[string][]string{identity.CredentialID: {"X509SHA256=1"}}
	impersonated := login{how: "kubectl --as"}
	s := harness.AuthorsStage(t)
	defer s.AwaitPolicies(t) // until the default applies again
	for platform, users := range map[string][]login{
		"": {
			{"OpenID Connect", token, true}, {"OpenID Connect without jti", map[string][]string{"countersign.dev/login": {"vera"}}, true},
			{"client certificate", certificate, false}, impersonated,
		},
		"eks":          {{"IAM", map[string][]string{"arn": {"arn:aws:sts::1:assumed-role/qa/vera"}, "sessionname": {"vera"}}, true}, {"OpenID Connect", token, true}, impersonated},
		"gke":          {{"Google account", map[string][]string{"iam.gke.io/user-assertion": {"x"}}, true}, {"client certificate", certificate, false}, impersonated},
		"aks":          {{"Entra ID", map[string][]string{"oid": {"7"}}, true}, {"client certificate", certificate, false}, impersonated},
		"certificates": {{"client certificate", certificate, true}, impersonated},
		"openshift": {
			{"oc login", map[string][]string{"scopes.authorization.openshift.io": {"user:full"}}, true},
			{"token of another application", map[string][]string{"scopes.authorization.openshift.io": {"user:info"}}, false}, impersonated,
		},
		"rancher":              {{"Rancher", map[string][]string{"principalid": {"activedirectory_user://vera"}, "username": {"vera"}}, true}, impersonated},
		"with an access proxy": {{"Teleport", nil, true}, {"OpenID Connect", token, true}, {"client certificate", certificate, false}},
	} {
		t.Run("platform "+platform, func(t *testing.T) {
			logins := identitytest.PlatformLogins(platform)
			if platform == "with an access proxy" {
				logins[identity.Impersonation] = ""
			}
			accepted := logins.String()
			for _, policy := range []string{harness.VotesPolicy, harness.RequestsPolicy} {
				s.Tampered(t, "validatingadmissionpolicies", "", policy, func(o *unstructured.Unstructured) {
					variables, _, _ := unstructured.NestedSlice(o.Object, "spec", "variables")
					for _, v := range variables {
						if v := v.(map[string]any); v["name"] == "logins" {
							v["expression"] = accepted
						}
					}
					harness.Set("spec.variables", variables)(o)
				})
			}
			s.AwaitPolicies(t)
			for _, user := range users {
				s.Actors["vera"] = s.Impersonating(t, "admin", rest.ImpersonationConfig{
					UserName: harness.Email("vera"), Groups: []string{"system:authenticated", harness.EveryRight}, Extra: user.extra,
				})
				t.Run(user.how, func(t *testing.T) {
					s.Each(t, harness.Attempt{What: user.how, Who: "vera", On: "releases/shop", Change: harness.Cast("vera", harness.Email("vera"), harness.DigestOne)}, func(t *testing.T, err error) {
						if (err == nil) != user.votes {
							t.Errorf("%s on platform %q: got %v, want a vote: %t", user.how, platform, err, user.votes)
						}
					})
					if logins.ProvePersonalLogin(extraOf(user.extra)) != user.votes {
						t.Errorf("the webhook and the admission policies disagree about %s on platform %q", user.how, platform)
					}
					t.Logf("platform=%q login=%q votes=%t", platform, user.how, user.votes)
				})
			}
		})
	}
}

// TestPlatformSelectors changes the webhook as managed clusters do, and expects that releases
// continue.
func TestPlatformSelectors(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	exclude := func(key string, operator metav1.LabelSelectorOperator, values ...any) map[string]any {
		requirement := map[string]any{"key": key, "operator": string(operator)}
		if len(values) > 0 {
			requirement["values"] = values
		}
		return requirement
	}
	for platform, requirements := range map[string][]any{
		"aks": {
			exclude("control-plane", metav1.LabelSelectorOpNotIn, "true"), exclude("control-plane", metav1.LabelSelectorOpDoesNotExist),
			exclude("kubernetes.azure.com/managedby", metav1.LabelSelectorOpNotIn, "aks"),
		},
		"gke": {exclude("kubernetes.io/metadata.name", metav1.LabelSelectorOpNotIn, "kube-system", "kube-node-lease")},
	} {
		t.Run("platform "+platform, func(t *testing.T) {
			s.Tampered(t, "mutatingwebhookconfigurations", "", "countersign", func(o *unstructured.Unstructured) {
				webhooks, _, _ := unstructured.NestedSlice(o.Object, "webhooks")
				for _, w := range webhooks {
					w := w.(map[string]any)
					if err := unstructured.SetNestedSlice(w, requirements, "namespaceSelector", "matchExpressions"); err != nil {
						t.Fatal(err)
					}
				}
				harness.Set("webhooks", webhooks)(o)
			})
			s.Apply(t, "dev", s.ManifestInGit(t, "for-"+platform))
			digest := s.AwaitDigest(t)
			s.PromoteCandidate(t, digest)
			s.Await(t, "the observation ends", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseStable })
			t.Logf("platform=%q webhook=changed releases=continue", platform)
		})
	}
}

func extraOf(extra map[string][]string) map[string]authenticationv1.ExtraValue {
	converted := map[string]authenticationv1.ExtraValue{}
	for key, values := range extra {
		converted[key] = values
	}
	return converted
}
