// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/resolved"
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
// routes are the candidate's Services. The webhook cannot know them yet and passes nil, which accepts a check of any workload.
//
//guard:i6
func LacksTemplates(
	policies []Policy, spec resolved.Spec, routes []v1alpha1.RoutedService, templates map[string]*v1alpha1.CheckTemplate,
) (policy string, problems []string) {
	if len(spec.Written.Services) == 0 { // checks need a Service
		return "", nil
	}
	for i := range policies {
		for _, name := range policies[i].CheckTemplates {
			problems = append(problems, templateProblems(spec, routes, name, templates[name])...)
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
		if minimum := policies[i].MinObservationSeconds; spec.ObservationSeconds < minimum {
			problem := fmt.Sprintf("spec.observationSeconds is %d; write at least %d", spec.ObservationSeconds, minimum)
			return policies[i].Name, []string{problem}
		}
	}
	return "", nil
}

// templateProblems says how a spec omits or weakens a required CheckTemplate. template is nil if it does not exist.
//
// For example, a template for Prometheus has periodSeconds 30, and the default failureThreshold 3. The spec must use it in
// spec.checks.afterSwitch, must not change the threshold, and needs an observation of at least 3 * 30 = 90 seconds.
//
//guard:i6
func templateProblems(spec resolved.Spec, routes []v1alpha1.RoutedService, name string, template *v1alpha1.CheckTemplate) []string {
	checks := cmp.Or(spec.Written.Checks, &v1alpha1.Checks{})
	isAfterSwitch := template != nil && runsAfterSwitch(template)
	var field string
	var checksInField []v1alpha1.Check
	switch {
	case template == nil:
		field = "spec.checks"
		checksInField = slices.Concat(checks.BeforeSwitch, checks.AfterSwitch)
	case isAfterSwitch:
		field = "spec.checks.afterSwitch"
		checksInField = checks.AfterSwitch
	case len(spec.BlueGreen()) == 0: // the candidate has no Pods before the switch
		return nil
	default:
		field = "spec.checks.beforeSwitch"
		checksInField = checks.BeforeSwitch
	}

	usesTemplate := func(c v1alpha1.Check) bool { return c.TemplateRef != nil && c.TemplateRef.Name == name }
	i := slices.IndexFunc(checksInField, func(c v1alpha1.Check) bool {
		target := spec.Target(c.Worker)
		servesTraffic := target != nil && v1alpha1.ServesTraffic(routes, target.Name)
		return usesTemplate(c) && (servesTraffic || routes == nil)
	})
	switch {
	case !slices.ContainsFunc(checksInField, usesTemplate):
		return []string{fmt.Sprintf("%s does not use CheckTemplate %s; add a check with templateRef: {name: %[2]s}", field, name)}
	case i < 0:
		return []string{fmt.Sprintf("%s uses CheckTemplate %s only for a workload that serves no traffic; "+
			"test a workload behind a listed Service", field, name)}
	case template == nil:
		return nil
	}

	want := defaultCheck(template)
	has := template.Spec.Fill(checksInField[i])
	if !isAfterSwitch { // a later start only gives the Pods time to warm up
		want.InitialDelaySeconds = has.InitialDelaySeconds
	}
	problems := otherSettings(fmt.Sprintf("%s[name=%s]", field, has.Name), name, has, want)

	if minimum := minObservationSeconds(template); spec.Written.ObservationSeconds < minimum {
		problems = append(problems, fmt.Sprintf("spec.observationSeconds is %d, which is too short for CheckTemplate %s; write at least %d",
			spec.Written.ObservationSeconds, name, minimum))
	}
	return problems
}

// defaultCheck applies the defaults of the CRD schema.
func defaultCheck(template *v1alpha1.CheckTemplate) v1alpha1.Check {
	return template.Spec.Fill(v1alpha1.Check{PeriodSeconds: 5, TimeoutSeconds: 1, SuccessThreshold: 1, FailureThreshold: 3})
}

// minObservationSeconds is the time that a required check needs to fail. A Job needs none, because the observation waits for it.
//
//guard:i6
func minObservationSeconds(template *v1alpha1.CheckTemplate) int32 {
	check := defaultCheck(template)
	if !runsAfterSwitch(template) || check.Job != nil {
		return 0
	}
	return check.InitialDelaySeconds + check.FailureThreshold*check.PeriodSeconds
}

// RequiredChecks is what a spec needs to satisfy LacksTemplates and LacksObservation.
type RequiredChecks struct {
	// BeforeSwitch and AfterSwitch are names of CheckTemplates.
	BeforeSwitch, AfterSwitch []string
	ObservationSeconds        int32
}

// RequiredChecksOf puts a template that does not exist after the switch, because every strategy has that stage.
func RequiredChecksOf(policies []Policy, templates []v1alpha1.CheckTemplate) (required RequiredChecks) {
	for i := range policies {
		required.ObservationSeconds = max(required.ObservationSeconds, policies[i].MinObservationSeconds)
	}
	for _, name := range RequiredTemplates(policies) {
		switch i := slices.IndexFunc(templates, func(t v1alpha1.CheckTemplate) bool { return t.Name == name }); {
		case i < 0:
			required.AfterSwitch = append(required.AfterSwitch, name)
		case runsAfterSwitch(&templates[i]):
			required.AfterSwitch = append(required.AfterSwitch, name)
			required.ObservationSeconds = max(required.ObservationSeconds, minObservationSeconds(&templates[i]))
		default:
			required.BeforeSwitch = append(required.BeforeSwitch, name)
		}
	}
	return required
}

// runsAfterSwitch reports whether a required template belongs in spec.checks.afterSwitch. That is the default for a query.
//
//guard:i6
func runsAfterSwitch(template *v1alpha1.CheckTemplate) bool {
	if template.Spec.Stage == "" {
		return template.Spec.Prometheus != nil || template.Spec.API != nil
	}
	return template.Spec.Stage == v1alpha1.StageAfterSwitch
}

// otherSettings lists the times and thresholds in which a check differs from a required template.
func otherSettings(field, template string, has, want v1alpha1.Check) (problems []string) {
	settings := []struct {
		name      string
		has, want int32
	}{
		{"initialDelaySeconds", has.InitialDelaySeconds, want.InitialDelaySeconds},
		{"periodSeconds", has.PeriodSeconds, want.PeriodSeconds},
		{"timeoutSeconds", has.TimeoutSeconds, want.TimeoutSeconds},
		{"successThreshold", has.SuccessThreshold, want.SuccessThreshold},
		{"failureThreshold", has.FailureThreshold, want.FailureThreshold},
	}
	for _, setting := range settings {
		if setting.has != 0 && setting.has != setting.want {
			problems = append(problems, fmt.Sprintf("%s.%s is %d, but CheckTemplate %s decides that; remove it",
				field, setting.name, setting.has, template))
		}
	}
	return problems
}

// StartsEarly reports whether the policies require approvals, and let the Pods of a candidate start before them.
func StartsEarly(policies []Policy) bool {
	return !NeedsNoApproval(policies) && RequiresApprovalBeforeStart(policies) == ""
}
