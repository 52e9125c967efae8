// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
)

// A finding is an object for which a judge does not hold.
type finding struct {
	judge judge
	// object is an ID, such as "Service shop".
	object  string
	details []string
	impact  impact
}

// An impact classifies a difference to the twin.
type impact int

const (
	// minor is any other difference, such as a Service that remains.
	minor impact = iota
	// alteredWorkload means that a workload has other Pods than the chart describes.
	alteredWorkload
	// unavailable means that a workload does not run, or that a port of a Service has no endpoints.
	unavailable
)

func (f finding) String() string {
	const maxDetails = 8
	if len(f.details) > maxDetails {
		f.details = append(slices.Clone(f.details[:maxDetails]), fmt.Sprintf("and %d more", len(f.details)-maxDetails))
	}
	return fmt.Sprintf("judge %s: %s\n  %s", f.judge, f.object, strings.Join(f.details, "\n  "))
}

// identify returns the same text for the same difference after another change, which may have other images or more Pods.
func (f finding) identify() string {
	var paths []string
	for _, detail := range f.details {
		path, _, _ := strings.Cut(detail, " = ")
		paths = append(paths, path)
	}
	return fmt.Sprintln(f.judge, f.object, f.impact, paths)
}

// A result is what has happened at one change.
type result struct {
	change change
	// skipReason says why the change could not be judged.
	skipReason string
	// messages are the warnings and the error of Helm in the namespace with Countersign.
	messages   string
	helmFailed bool
	// events has the warning events at the moment of the findings of judge leftByHelm.
	events   string
	findings []finding
	// ours and plain are the newest snapshots of that namespace and of its twin. before and plainBefore precede the change.
	before, ours, plainBefore, plain snapshot
	// evidence has the value of ours at the moment of each judge's findings.
	evidence map[judge]snapshot
}

func (r *result) addFindings(findings []finding) {
	if r.evidence == nil {
		r.evidence = map[judge]snapshot{}
	}
	for _, f := range findings {
		if r.contains(f) {
			continue
		}
		r.findings = append(r.findings, f)
		r.evidence[f.judge] = r.ours
	}
}

func (r *result) contains(f finding) bool {
	return slices.ContainsFunc(r.findings, func(other finding) bool { return reflect.DeepEqual(other, f) })
}

func (r *result) hasFinding(j judge) bool {
	return slices.ContainsFunc(r.findings, func(f finding) bool { return f.judge == j })
}

// explain returns the known difference that a finding is, or nil.
func (r *result) explain(f finding) *difference {
	return findDifference(f, situation{
		told:           r.messages,
		status:         r.warningsInStatus(f.judge),
		events:         r.events,
		isListed:       r.evidence[f.judge].isListed(f.object),
		isAdoption:     r.change.verb == adopt,
		isHelmRollback: r.change.verb == rollback,
		forgetsRelease: r.change.forgetful,
		wasDropped:     r.before[f.object] != nil && r.plainBefore[f.object] == nil,
		isNew:          r.before[f.object] == nil || r.before.isLeftOver(f.object),
	})
}

// warningsInStatus returns the warnings of all Releases at the moment of a judge's findings.
func (r *result) warningsInStatus(j judge) string {
	var warnings []string
	for _, release := range objectsOf[*v1alpha2.Release](r.evidence[j]) {
		warnings = append(warnings, release.Status.Warnings...)
	}
	return strings.Join(warnings, "\n")
}

// isSilent reports whether Helm's messages fail to name the object. If only configuration data differs, they must name the
// ConfigMaps and Secrets instead.
func (f finding) isSilent(messages string) bool {
	if !differsOnlyInData(f.details) {
		return isUnnamed(f.object, messages)
	}
	return slices.ContainsFunc(f.details, func(detail string) bool {
		object, _, _ := strings.Cut(detail, ": ")
		return isUnnamed(object, messages)
	})
}

var dataDetail = regexp.MustCompile(`^(ConfigMap|Secret) \S+: `)

func differsOnlyInData(details []string) bool {
	return len(details) > 0 && !slices.ContainsFunc(details, func(detail string) bool { return !dataDetail.MatchString(detail) })
}

// isUnnamed looks for the kind too, as in "Service shop", "service/shop" or "Services mail and shop", because a chart gives many
// objects the same name. Nearly each warning names the Release, so that does not count.
func isUnnamed(object, messages string) bool {
	kind, name, _ := strings.Cut(object, " ")
	pattern := `(?i)\b` + kind + `s?[ /"\\]+([-.\w]+(, | and |, and ))*` + regexp.QuoteMeta(name) + `\.?([^-.\w]|$)`
	return kind == "Release" || !regexp.MustCompile(pattern).MatchString(messages)
}
