// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
)

// maxPartBytes limits the size of a worker or CronJob, because the operator stores each version of it.
const maxPartBytes = 64 << 10

// hasTemplate reports whether spec.template is one that the Release runs, and that the caller knows.
func hasTemplate(spec v1alpha1.ReleaseSpec) bool {
	onlyParts := spec.Colorless() && len(spec.Workers)+len(spec.CronJobs) > 0 && reflect.ValueOf(spec.Template).IsZero()
	return !onlyParts && (spec.WorkloadRef == nil || len(spec.Template.Spec.Containers) > 0)
}

// lacksTemplate reports whether a template is in an object that the caller has not read. The
// operator then finds its mistakes.
func lacksTemplate(spec v1alpha1.ReleaseSpec) bool {
	return spec.WorkloadRef != nil && !hasTemplate(spec) || len(knownParts(spec)) < len(spec.Workers)+len(spec.CronJobs)
}

// knownPart is a worker or CronJob with its content.
type knownPart struct {
	v1alpha1.Workload
	// at is what messages call the object that has the fields of its spec.
	at string
}

// template is what messages call the Pod template.
func (p knownPart) template() string {
	if p.Kind == v1alpha1.PartCronJob {
		return p.at + ".jobTemplate.spec.template"
	}
	return p.at + ".template"
}

// knownParts returns the parts, except those whose workloadRef the caller has not read.
func knownParts(spec v1alpha1.ReleaseSpec) (known []knownPart) {
	contents := spec.Parts()
	add := func(content v1alpha1.Workload, ref *v1alpha1.WorkloadRef) {
		if len(content.Pod().Spec.Containers) > 0 {
			known = append(known, knownPart{content, v1alpha1.SpecOf(content.Kind, ref)})
		}
	}
	for i, w := range spec.Workers {
		add(contents[i], w.WorkloadRef)
	}
	for i, c := range spec.CronJobs {
		add(contents[len(spec.Workers)+i], c.WorkloadRef)
	}
	return known
}

// templates returns all Pod templates that the caller knows, each with what messages call it.
func templates(spec v1alpha1.ReleaseSpec) iter.Seq2[string, corev1.PodTemplateSpec] {
	return func(yield func(string, corev1.PodTemplateSpec) bool) {
		if hasTemplate(spec) && !yield("spec.template", spec.Template) {
			return
		}
		for _, part := range knownParts(spec) {
			if !yield(part.template(), *part.Pod()) {
				return
			}
		}
		for field, job := range spec.Jobs() {
			if template, err := job.PodTemplate(); err == nil && !yield(field+".template", template) {
				return
			}
		}
	}
}

// partsProblems returns the mistakes in workers and CronJobs.
//
//guard:i19
func partsProblems(spec v1alpha1.ReleaseSpec) (problems []string) {
	named := map[v1alpha1.ConfigRef]string{}
	for _, ref := range spec.References() {
		if first, twice := named[ref.ConfigRef]; twice {
			problems = append(problems, fmt.Sprintf("%s and %s both name %s %s; remove one of them", first, ref.Field(), ref.Kind, ref.Name))
		}
		named[ref.ConfigRef] = ref.Field()
	}
	for _, part := range knownParts(spec) {
		if n := part.Template.Size() + part.CronJob.Size(); n > maxPartBytes {
			problems = append(problems, fmt.Sprintf("%s has %d KiB, but only %d KiB are allowed; move large values into ConfigMaps", part.at, n>>10, maxPartBytes>>10))
		}
		if part.Kind == v1alpha1.PartCronJob {
			problems = append(problems, cronJobProblems(part)...)
		} else {
			problems = append(problems, templateProblems(part.template(), part.Template)...)
		}
	}
	return problems
}

//guard:i19
func cronJobProblems(part knownPart) []string {
	job, pod := part.CronJob.JobTemplate, part.Pod()
	problems := slices.Concat(podProblems(part.template(), *pod),
		reservedKeys(part.at+".jobTemplate.metadata.labels", job.Labels), reservedKeys(part.at+".jobTemplate.metadata.annotations", job.Annotations))
	if policy := pod.Spec.RestartPolicy; policy != corev1.RestartPolicyNever && policy != corev1.RestartPolicyOnFailure {
		problems = append(problems, fmt.Sprintf("%s.spec.restartPolicy is %q; write Never or OnFailure", part.template(), policy))
	}
	return problems
}

// reservedKeys returns a message for each label or annotation of the operator.
func reservedKeys(at string, entries map[string]string) (problems []string) {
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		if strings.HasPrefix(key, reserved) {
			problems = append(problems, fmt.Sprintf("%s has %s, which belongs to the operator; remove it", at, key))
		}
	}
	return problems
}

// MovingTags returns the images of parts and steps whose tag the operator cannot pin. It pins only the tags that the
// Pods of a color resolve. The result is empty if the caller has not read the Deployment in spec.workloadRef.
func MovingTags(spec v1alpha1.ReleaseSpec) (images []string) {
	var pods []corev1.PodSpec
	if spec.MainAsWorker(); spec.WorkloadRef != nil && !hasTemplate(spec) {
		return nil
	}
	for _, template := range spec.PartTemplates() {
		pods = append(pods, template.Spec)
	}
	for i := range spec.Steps {
		template, _ := spec.Steps[i].Job.PodTemplate() // Problems reports the error
		pods = append(pods, template.Spec)
	}
	for _, pod := range pods {
		for _, c := range Tagged(pod) {
			if !slices.Contains(images, c.Image) && !slices.ContainsFunc(Tagged(spec.Template.Spec), func(main corev1.Container) bool { return main.Image == c.Image }) {
				images = append(images, c.Image)
			}
		}
	}
	return images
}

// EarlyStart returns a warning if a candidate runs init containers before its approval, or an empty string. Charts often
// migrate a database there. The caller has to check that no policy holds the start back.
func EarlyStart(spec v1alpha1.ReleaseSpec) string {
	i := slices.IndexFunc(spec.Template.Spec.InitContainers, func(c corev1.Container) bool { return c.RestartPolicy == nil }) // others are sidecars
	if i < 0 || spec.Colorless() || ptr.Deref(spec.PreviewReplicas, 1) == 0 {
		return ""
	}
	return fmt.Sprintf("Init container %s runs before people approve a candidate. If it changes data, set spec.previewReplicas: 0 in the Release, which needs image digests",
		spec.Template.Spec.InitContainers[i].Name)
}
