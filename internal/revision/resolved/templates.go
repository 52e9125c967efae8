// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package resolved

import (
	"iter"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

// PodTemplate is a Pod template of a Spec.
type PodTemplate struct {
	corev1.PodTemplateSpec
	// Path is the template's location in the manifests, such as "Deployment shop: spec.template" or
	// "spec.prePromotionJobs[name=migrate].job.template".
	Path string
	// Workload is the workload that has the template. It is nil for a pre-promotion Job or a check Job.
	Workload *Workload
	// IsHook is true for the template of a hook Job that a pre-promotion Job references.
	IsHook bool
}

// PodTemplates returns the Pod templates of the workloads, of the pre-promotion Jobs and of the checks, in this order. It
// leaves out Unread workloads. It also leaves out the invalid template of a Job, which package speccheck reports.
func (s Spec) PodTemplates() iter.Seq[PodTemplate] {
	return func(yield func(PodTemplate) bool) {
		for i := range s.Workloads {
			workload := &s.Workloads[i]
			if workload.Unread {
				continue
			}
			if !yield(PodTemplate{PodTemplateSpec: *workload.Pod(), Path: workload.TemplatePath(), Workload: workload}) {
				return
			}
		}
		for _, item := range s.PrePromotionJobs() {
			if item.IsCommand() {
				continue
			}
			template, err := item.Job.PodTemplate()
			isHook := item.JobRef != nil
			if err == nil && !yield(PodTemplate{PodTemplateSpec: template, Path: JobTemplatePath(&item), IsHook: isHook}) {
				return
			}
		}
		for path, job := range s.Checks.Jobs() {
			template, err := job.PodTemplate()
			if err == nil && !yield(PodTemplate{PodTemplateSpec: template, Path: path + ".template"}) {
				return
			}
		}
	}
}

// SpecPath returns the workload's location in the manifests. It is "spec" for the Release itself, and otherwise
// like "Deployment shop: spec".
func (w *Workload) SpecPath() string {
	if w.Source == "" {
		return "spec"
	}
	return string(w.Kind) + " " + w.Source + ": spec"
}

// TemplatePath returns the location of the workload's Pod template in the manifests.
func (w *Workload) TemplatePath() string {
	if w.Kind == v1alpha2.CronJobKind {
		return w.SpecPath() + ".jobTemplate.spec.template"
	}
	return w.SpecPath() + ".template"
}

// JobTemplatePath returns the location of the Pod template of a pre-promotion Job that is not just a command.
func JobTemplatePath(job *v1alpha2.PrePromotionJob) string {
	if job.JobRef != nil {
		return "Job " + job.JobRef.Name + ": spec.template"
	}
	return "spec.prePromotionJobs[name=" + job.Name + "].job.template"
}
