// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
)

// application is the place that needs no mention: the whole Release, or its only workload.
const application = "the application"

// placeNames names the places of two revisions within a sentence. before is nil for the first revision.
type placeNames struct{ before, after *revision.Revision }

func (n placeNames) ofSection(section revision.Section) string {
	switch section.Kind {
	case revision.SectionDeployment:
		if section.Object == "" || n.isOnlyWorkload(section.Object) { // an archived blue/green workload can lack a name
			return application
		}
		return "workload " + section.Object
	case revision.SectionJob:
		return "Job " + section.Object
	case revision.SectionParameters, revision.SectionChecks:
		return "the Release"
	}
	return string(section.Kind) + " " + section.Object
}

func (n placeNames) ofWorkload(workload *v1alpha2.Workload) string {
	return n.ofSection(revision.Section{Kind: revision.SectionKindOf(workload), Object: workload.Name})
}

// ofContainer names the container only if its place is ambiguous, or needs no mention.
func (n placeNames) ofContainer(section revision.Section, container string) string {
	place := n.ofSection(section)
	if place == application {
		return "container " + container
	}
	workload := n.after.Workload(section.Object)
	isWorkload := workload != nil && revision.SectionKindOf(workload) == section.Kind
	if isWorkload && len(workload.Pod().Spec.Containers)+len(workload.Pod().Spec.InitContainers) > 1 {
		return "container " + container + " of " + place
	}
	return place
}

func (n placeNames) isOnlyWorkload(name string) bool {
	hasOnly := func(r *revision.Revision) bool { return len(r.Workloads) == 1 && r.Workloads[0].Name == name }
	return hasOnly(n.after) && (n.before == nil || hasOnly(n.before))
}
