// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"sync"

	"github.com/countersign/countersign/internal/revision/resolved"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
)

// InsecurePods returns a message for each Pod template that violates a Pod Security Standard.
// level is baseline or restricted. Kubernetes applies the same rules in a namespace that
// enforces the level. The operator needs its own check, because the Pods of a candidate and of
// its Jobs start before any approval.
func InsecurePods(spec resolved.Spec, level string) (problems []string) {
	for template := range spec.PodTemplates() {
		if why := WhyInsecure(&template.PodTemplateSpec, level); why != "" {
			problems = append(problems, fmt.Sprintf("%s does not meet the Pod Security level %s: %s", template.Path, level, why))
		}
	}
	return problems
}

var evaluator = sync.OnceValues(func() (policy.Evaluator, error) { return policy.NewEvaluator(policy.DefaultChecks(), nil) })

// WhyInsecure says how a Pod violates a level. It is empty if the Pod meets the level.
func WhyInsecure(t *corev1.PodTemplateSpec, level string) string {
	standards, err := evaluator()
	if err != nil {
		return "the operator cannot evaluate the Pod Security Standards: " + err.Error()
	}
	required := api.LevelVersion{Level: api.Level(level), Version: api.LatestVersion()}
	result := policy.AggregateCheckResults(standards.EvaluatePod(required, &t.ObjectMeta, &t.Spec))
	return result.ForbiddenDetail()
}
