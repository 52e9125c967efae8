// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// RequiresApprovalBeforeStart returns the first policy under which a candidate starts only after its approval, or an
// empty string.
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
func LacksTemplates(
	policies []Policy, spec resolved.Spec, routes []v1alpha2.RoutedService, templates map[string]*v1alpha2.CheckTemplate,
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
func LacksObservation(policies []Policy, spec v1alpha2.ReleaseSpec) (policy string, problems []string) {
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
// spec.checks.postPromotion, must not change the threshold, and needs an observation of at least 3 * 30 = 90 seconds.
func templateProblems(spec resolved.Spec, routes []v1alpha2.RoutedService, name string, template *v1alpha2.CheckTemplate) []string {
	checks := cmp.Or(spec.Written.Checks, &v1alpha2.Checks{})
	isPostPromotion := template != nil && runsAfterPromotion(template)
	var field string
	var checksInField []v1alpha2.Check
	switch {
	case template == nil:
		field = "spec.checks"
		checksInField = slices.Concat(checks.PrePromotion, checks.PostPromotion)
	case isPostPromotion:
		field = "spec.checks.postPromotion"
		checksInField = checks.PostPromotion
	case len(spec.BlueGreen()) == 0: // the candidate has no Pods before the switch
		return nil
	default:
		field = "spec.checks.prePromotion"
		checksInField = checks.PrePromotion
	}

	usesTemplate := func(c v1alpha2.Check) bool { return c.TemplateRef != nil && c.TemplateRef.Name == name }
	i := slices.IndexFunc(checksInField, func(c v1alpha2.Check) bool {
		target := spec.Target(c.Workload)
		servesTraffic := target != nil && v1alpha2.ServesTraffic(routes, target.Name)
		return usesTemplate(c) && (servesTraffic || routes == nil)
	})
	switch {
	case !slices.ContainsFunc(checksInField, usesTemplate):
		omitted := fmt.Sprintf("%s does not use CheckTemplate %s; add a check with templateRef: {name: %[2]s}", field, name)
		return append([]string{omitted}, shortObservation(spec, name, template)...)
	case i < 0:
		return []string{fmt.Sprintf("%s uses CheckTemplate %s only for a workload that serves no traffic; "+
			"test a workload behind a listed Service", field, name)}
	case template == nil:
		return nil
	}

	want := defaultCheck(template)
	has := template.Spec.Fill(checksInField[i])
	if !isPostPromotion { // a later start only gives the Pods time to warm up
		want.InitialDelaySeconds = has.InitialDelaySeconds
	}
	problems := otherSettings(fmt.Sprintf("%s[name=%s]", field, has.Name), name, has, want)
	return append(problems, shortObservation(spec, name, template)...)
}

// shortObservation says that the observation ends before the check of a CheckTemplate can fail. template can be nil.
func shortObservation(spec resolved.Spec, name string, template *v1alpha2.CheckTemplate) []string {
	if template == nil || spec.Written.ObservationSeconds >= minObservationSeconds(template) {
		return nil
	}
	return []string{fmt.Sprintf("spec.observationSeconds is %d, which is too short for CheckTemplate %s; write at least %d",
		spec.Written.ObservationSeconds, name, minObservationSeconds(template))}
}

// defaultCheck applies the defaults of the CRD schema.
func defaultCheck(template *v1alpha2.CheckTemplate) v1alpha2.Check {
	return template.Spec.Fill(v1alpha2.Check{PeriodSeconds: 5, TimeoutSeconds: 1, SuccessThreshold: 1, FailureThreshold: 3})
}

// minObservationSeconds is the time that a required check needs to fail. A Job needs none, because the observation waits for it.
func minObservationSeconds(template *v1alpha2.CheckTemplate) int32 {
	check := defaultCheck(template)
	if !runsAfterPromotion(template) || check.Job != nil {
		return 0
	}
	return check.InitialDelaySeconds + check.FailureThreshold*check.PeriodSeconds
}

// RequiredChecks is what a spec needs to satisfy LacksTemplates and LacksObservation.
type RequiredChecks struct {
	// PrePromotion and PostPromotion are names of CheckTemplates.
	PrePromotion, PostPromotion []string
	ObservationSeconds          int32
}

// RequiredChecksOf puts a template that does not exist after the switch, because every strategy has that stage.
func RequiredChecksOf(policies []Policy, templates []v1alpha2.CheckTemplate) (required RequiredChecks) {
	for i := range policies {
		required.ObservationSeconds = max(required.ObservationSeconds, policies[i].MinObservationSeconds)
	}
	for _, name := range RequiredTemplates(policies) {
		switch i := slices.IndexFunc(templates, func(t v1alpha2.CheckTemplate) bool { return t.Name == name }); {
		case i < 0:
			required.PostPromotion = append(required.PostPromotion, name)
		case runsAfterPromotion(&templates[i]):
			required.PostPromotion = append(required.PostPromotion, name)
			required.ObservationSeconds = max(required.ObservationSeconds, minObservationSeconds(&templates[i]))
		default:
			required.PrePromotion = append(required.PrePromotion, name)
		}
	}
	return required
}

// runsAfterPromotion reports whether a required template belongs in spec.checks.postPromotion. That is the default for a query.
func runsAfterPromotion(template *v1alpha2.CheckTemplate) bool {
	if template.Spec.Stage == "" {
		return template.Spec.Prometheus != nil || template.Spec.API != nil
	}
	return template.Spec.Stage == v1alpha2.StagePostPromotion
}

// otherSettings lists the times and thresholds in which a check differs from a required template.
func otherSettings(field, template string, has, want v1alpha2.Check) (problems []string) {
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
