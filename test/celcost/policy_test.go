// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package celcost

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/admission/plugin/cel"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	"k8s.io/apiserver/pkg/admission/plugin/webhook/matchconditions"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/cel/environment"
	"sigs.k8s.io/yaml"
)

// policy is a ValidatingAdmissionPolicy with its bindings.
type policy struct {
	object   *v1.ValidatingAdmissionPolicy
	bindings []v1.ValidatingAdmissionPolicyBinding
}

// policies returns the policies in some files below config/.
func policies(t *testing.T, patterns ...string) (all []policy) {
	t.Helper()
	for _, pattern := range patterns {
		files, err := filepath.Glob("../../config/" + pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("no policies in %s: %v", pattern, err)
		}
		for _, file := range files {
			all = append(all, read(t, file)...)
		}
	}
	return all
}

// read returns the policies in a file. The bindings of each policy follow it.
func read(t *testing.T, file string) (all []policy) {
	t.Helper()
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, document := range bytes.Split(raw, []byte("\n---\n")) {
		object, binding := &v1.ValidatingAdmissionPolicy{}, v1.ValidatingAdmissionPolicyBinding{}
		if err := errors.Join(yaml.Unmarshal(document, object), yaml.Unmarshal(document, &binding)); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		switch object.Kind {
		case "ValidatingAdmissionPolicy":
			all = append(all, policy{object: object})
		case "ValidatingAdmissionPolicyBinding":
			last := &all[len(all)-1]
			last.bindings = append(last.bindings, binding)
		}
	}
	return all
}

// asks reports whether the policy matches a request. It ignores match conditions, because a policy
// that does not run is cheaper.
func (p policy) asks(r request) bool {
	return slices.ContainsFunc(p.object.Spec.MatchConstraints.ResourceRules, func(rule v1.NamedRuleWithOperations) bool {
		return slices.Contains(rule.Operations, v1.OperationType(r.operation)) && slices.Contains(rule.Resources, "releases")
	})
}

// compiled compiles expressions together with the policy's variables.
func (p policy) compiled(t *testing.T, expressions []cel.ExpressionAccessor) cel.ConditionEvaluator {
	t.Helper()
	compiler, err := cel.NewCompositedCompiler(environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()))
	if err != nil {
		t.Fatal(err)
	}
	optional := cel.OptionalVariableDeclarations{HasAuthorizer: true, HasParams: p.object.Spec.ParamKind != nil}
	var variables []cel.NamedExpressionAccessor
	for _, v := range p.object.Spec.Variables {
		variables = append(variables, &validating.Variable{Name: v.Name, Expression: v.Expression})
	}
	compiler.CompileAndStoreVariables(variables, optional, environment.StoredExpressions)
	return compiler.CompileCondition(expressions, optional, environment.StoredExpressions)
}

// check is the cost of a call to the authorizer. It is the same for every Release. The API server's
// limit for one expression allows two calls.
const check = 350_000

// cost returns the total cost of the policy, and the cost of its most expensive expression. The
// second one does not include calls to the authorizer, which have a constant cost.
func (p policy) cost(t *testing.T, r request) (total, highest int64) {
	t.Helper()
	all, messages := p.expressions()
	var read []cel.ExpressionAccessor
	before := int64(0)
	for _, v := range p.object.Spec.Variables {
		read = append(read, &validating.ValidationCondition{Expression: "[variables." + v.Name + "].size() == 1"})
		now := p.evaluate(t, r, read)
		highest, before = max(highest, now-before), now
	}
	for _, e := range all {
		cost := p.evaluate(t, r, append(slices.Clone(read), e)) - before
		if cost >= check {
			cost -= int64(strings.Count(e.GetExpression(), ".check(")) * check
		}
		highest = max(highest, cost)
	}
	return p.evaluate(t, r, append(all, messages...)), highest
}

// expressions returns all match conditions and validations, and separately the message expressions.
func (p policy) expressions() (all, messages []cel.ExpressionAccessor) {
	for _, c := range p.object.Spec.MatchConditions {
		condition := matchconditions.MatchCondition(c)
		all = append(all, &condition)
	}
	for _, v := range p.object.Spec.Validations {
		all = append(all, &validating.ValidationCondition{Expression: v.Expression})
		if v.MessageExpression != "" {
			messages = append(messages, &validating.MessageExpressionCondition{MessageExpression: v.MessageExpression})
		}
	}
	return all, messages
}

func (p policy) evaluate(t *testing.T, r request, expressions []cel.ExpressionAccessor) int64 {
	t.Helper()
	results, cost := price(t, p.compiled(t, expressions), r, nil)
	for i, result := range results {
		if _, message := expressions[i].(*validating.MessageExpressionCondition); result.Error != nil && !message {
			t.Errorf("%s: %v", expressions[i].GetExpression(), result.Error)
		}
	}
	return cost
}

// price returns the cost of an evaluation. parameter may be nil.
func price(t *testing.T, compiled cel.ConditionEvaluator, r request, parameter map[string]any) ([]cel.EvaluationResult, int64) {
	t.Helper()
	bindings := cel.OptionalVariableBindings{Authorizer: nobody}
	if parameter != nil {
		bindings.VersionedParams = &unstructured.Unstructured{Object: parameter}
	}
	const budget = 100 * celconfig.RuntimeCELCostBudget // high enough to measure policies that exceed the budget
	results, left, err := compiled.ForInput(context.Background(), r.attributes(), r.admission(), bindings, &corev1.Namespace{}, budget)
	if err != nil {
		t.Fatal(err)
	}
	return results, budget - left
}
