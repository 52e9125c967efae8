// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// stages are all stages, with the rules that are tested on them.
var stages = []struct {
	name  string
	set   func(*testing.T) *harness.Stage
	rules func() []rule
}{
	{"votes", votesStage, votesRules},
	{"authors", harness.AuthorsStage, authorsRules},
	{"break-glass", breakGlassStage, breakGlassRules},
	{"requests", requestsStage, requestsRules},
	{"status", statusStage, statusRules},
	{"restore", restoreStage, restoreRules},
	{"deletion", deletionStage, deletionRules},
	{"namespaces", labelStage, labelRules},
	{"services", serviceStage, serviceRules},
	{"workloads", workloadStage, workloadRules},
	{"endpoints", endpointsStage, endpointsRules},
	{"keys", keysStage, keysRules},
	{"config", configStage, configRules},
	{"template", templateStage, templateRules},
	{"jobs", jobStage, jobRules},
	{"others", harness.OthersStage, othersRules},
	{"parts", partGuardStage, partGuardRules},
	{"statefulsets", statefulSetStage, statefulSetRules},
	{"writes", writesStage, writesRules},
	{"hold", holdStage, holdRules},
	{"changes", changesStage, changesRules},
}

// expression is a validation of a policy in config/policy.
type expression struct {
	policy *unstructured.Unstructured
	index  int
	// says is the message, or the expression that creates it.
	says string
}

func expressions(t *testing.T) (all []expression) {
	t.Helper()
	for _, o := range harness.Manifests(t, "policy") {
		if o.GetKind() != "ValidatingAdmissionPolicy" {
			continue
		}
		validations, _, err := unstructured.NestedSlice(o.Object, "spec", "validations")
		if err != nil {
			t.Fatal(err)
		}
		for i, v := range validations {
			says := fmt.Sprint(v.(map[string]any)["message"], v.(map[string]any)["messageExpression"])
			all = append(all, expression{policy: o, index: i, says: says})
		}
	}
	return all
}

func (r rule) of(e expression) bool {
	return r.policy == e.policy.GetName() && strings.Contains(e.says, r.says)
}

// TestEveryExpressionHasCases checks that each expression has a request that it refuses and one
// that it allows.
func TestEveryExpressionHasCases(t *testing.T) {
	var rules []rule
	for _, s := range stages {
		rules = append(rules, s.rules()...)
	}
	found := expressions(t)
	for _, e := range found {
		if strings.Contains(e.says, "may send only dry-run requests") {
			continue // it only refuses requests that are not dry runs, and all cases are dry runs: see TestProbeChangesNothing
		}
		if !slices.ContainsFunc(rules, func(r rule) bool { return r.of(e) && len(r.refused) > 0 && len(r.admitted) > 0 }) {
			t.Errorf("no test for validation %d of %s: %s", e.index, e.policy.GetName(), e.says)
		}
	}
	for _, r := range rules {
		n := 0
		for _, e := range found {
			if r.of(e) {
				n++
			}
		}
		if n != 1 {
			t.Errorf("%q is the message of %d expressions of %s, want one", r.says, n, r.policy)
		}
	}
}

// weakenedPool serves one test, which mostly waits until the API server has loaded a policy. In the PolicyPool, all others would wait too.
var weakenedPool = harness.NewPool(1, func() harness.PlaneFixture { return framework.Share(harness.StartPolicyPlane) })

// TestEveryExpressionIsNeeded removes one expression at a time. A request that it refused must then
// succeed, which proves that no other expression refuses the same. A few expressions are marked as
// doubled, and for those the request must still fail.
func TestEveryExpressionIsNeeded(t *testing.T) {
	weakenedPool.Join(t)
	found := expressions(t)
	for _, on := range stages {
		t.Run(on.name, func(t *testing.T) {
			s := on.set(t)
			rules := on.rules()
			for _, e := range found {
				mine := slices.DeleteFunc(slices.Clone(rules), func(r rule) bool { return !r.of(e) })
				if len(mine) > 0 && !(mine[0].newer && harness.Oldest) {
					t.Run(mine[0].says, func(t *testing.T) { without(t, s, e, mine) })
				}
			}
		})
	}
}

func without(t *testing.T, s *harness.Stage, e expression, rules []rule) {
	weak := e.policy.DeepCopy()
	validations, _, err := unstructured.NestedSlice(weak.Object, "spec", "validations")
	if err != nil {
		t.Fatal(err)
	}
	validations[e.index] = map[string]any{"expression": "true"}
	harness.Set("spec.validations", validations)(weak)
	s.InstallObjects(t, weak)
	defer func() {
		s.InstallObjects(t, e.policy)
	}()
	s.AwaitPolicies(t)
	var refusals []string
	for _, r := range rules {
		for _, a := range r.refused {
			for _, verb := range a.Verbs() {
				if slices.Contains(a.Not, verb) {
					continue
				}
				err, exists := s.Try(t, s.Actors[a.Who], a, verb)
				if exists && err == nil {
					if rules[0].doubled {
						t.Errorf("%s passes by %s, so no other expression refuses it", a.What, verb)
					}
					return
				}
				if exists {
					refusals = append(refusals, fmt.Sprintf("%s by %s: %v", a.What, verb, err))
				}
			}
		}
	}
	if rules[0].doubled {
		t.Log("other expressions refuse the same requests")
		return
	}
	t.Errorf("without this expression, all requests are still refused:\n%s", strings.Join(refusals, "\n"))
}
