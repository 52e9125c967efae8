// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
)

// RequiresApprovalBeforeStart returns the first policy under which a candidate starts only after its approval, or an
// empty string.
//
//guard:i21
func RequiresApprovalBeforeStart(policies []Policy) string {
	for i := range policies {
		if policies[i].ApprovalBeforeStart {
			return policies[i].Name
		}
	}
	return ""
}

// RequiredTemplates returns the names of the CheckTemplates that any policy requires.
func RequiredTemplates(policies []Policy) (names []string) {
	for i := range policies {
		names = append(names, policies[i].CheckTemplates...)
	}
	return sortedSet(names)
}

// LacksTemplates returns the first policy whose CheckTemplates a spec omits or weakens, with what to write. It checks
// only the name of a template that is not in the map, because a missing template stops the candidate anyway.
//
//guard:i6
func LacksTemplates(policies []Policy, spec v1alpha1.ReleaseSpec, templates map[string]*v1alpha1.CheckTemplate) (policy string, problems []string) {
	if !spec.HasServices() { // it has no Pods to test
		return "", nil
	}
	for i := range policies {
		for _, name := range policies[i].CheckTemplates {
			problems = append(problems, templateProblems(spec, name, templates[name])...)
		}
		if len(problems) > 0 {
			return policies[i].Name, problems
		}
	}
	return "", nil
}

// LacksObservation returns the first policy that requires a longer observation than a spec has, with what to write.
//
//guard:i6
func LacksObservation(policies []Policy, spec v1alpha1.ReleaseSpec) (policy string, problems []string) {
	for i := range policies {
		if least := policies[i].MinObservationSeconds; spec.ObservationSeconds < least {
			return policies[i].Name, []string{fmt.Sprintf("spec.observationSeconds is %d; write at least %d", spec.ObservationSeconds, least)}
		}
	}
	return "", nil
}

//guard:i6
func templateProblems(spec v1alpha1.ReleaseSpec, name string, t *v1alpha1.CheckTemplate) []string {
	checks := cmp.Or(spec.Checks, &v1alpha1.Checks{})
	field, stage, after := "spec.checks.beforeSwitch", checks.BeforeSwitch, false
	switch {
	case t == nil:
		field, stage = "spec.checks", slices.Concat(checks.BeforeSwitch, checks.AfterSwitch)
	case t.Spec.Stage == v1alpha1.StageAfterSwitch || t.Spec.Stage == "" && t.Spec.Prometheus != nil:
		field, stage, after = "spec.checks.afterSwitch", checks.AfterSwitch, true
	}
	i := slices.IndexFunc(stage, func(c v1alpha1.Check) bool { return c.TemplateRef != nil && c.TemplateRef.Name == name })
	switch {
	case i < 0:
		return []string{fmt.Sprintf("%s does not use CheckTemplate %s; add a check with templateRef: {name: %[2]s}", field, name)}
	case t == nil:
		return nil
	}
	// These are the defaults of the CRD schema.
	want := t.Spec.Fill(v1alpha1.Check{PeriodSeconds: 5, TimeoutSeconds: 1, SuccessThreshold: 1, FailureThreshold: 3})
	has := t.Spec.Fill(stage[i])
	if !after { // a later start only gives the Pods time to warm up
		want.InitialDelaySeconds = has.InitialDelaySeconds
	}
	problems := otherSettings(fmt.Sprintf("%s[name=%s]", field, has.Name), name, has, want)
	// The observation waits for a Job. Other checks need the time to fail.
	if needs := want.InitialDelaySeconds + want.FailureThreshold*want.PeriodSeconds; after && want.Job == nil && spec.ObservationSeconds < needs {
		problems = append(problems, fmt.Sprintf("spec.observationSeconds is %d, which is too short for CheckTemplate %s; write at least %d", spec.ObservationSeconds, name, needs))
	}
	return problems
}

// otherSettings lists the times and thresholds in which a check differs from a required template.
func otherSettings(field, template string, has, want v1alpha1.Check) (problems []string) {
	for _, f := range []struct {
		name      string
		has, want int32
	}{
		{"initialDelaySeconds", has.InitialDelaySeconds, want.InitialDelaySeconds},
		{"periodSeconds", has.PeriodSeconds, want.PeriodSeconds},
		{"timeoutSeconds", has.TimeoutSeconds, want.TimeoutSeconds},
		{"successThreshold", has.SuccessThreshold, want.SuccessThreshold},
		{"failureThreshold", has.FailureThreshold, want.FailureThreshold},
	} {
		if f.has != 0 && f.has != f.want {
			problems = append(problems, fmt.Sprintf("%s.%s is %d, but CheckTemplate %s decides that; remove it", field, f.name, f.has, template))
		}
	}
	return problems
}

// StartsEarly reports whether the policies require approvals, and let the Pods of a candidate start before them.
func StartsEarly(policies []Policy) bool {
	return !NeedsNoApproval(policies) && RequiresApprovalBeforeStart(policies) == ""
}
