// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
)

// duplicateProblems reports workloads that share a name or a source.
func duplicateProblems(workloads []resolved.Workload) (problems []string) {
	for i, workload := range workloads {
		for _, earlier := range workloads[:i] {
			switch {
			case earlier.SourceRef() == workload.SourceRef():
				problems = append(problems,
					fmt.Sprintf("spec.workloads lists %s %s twice; remove one entry", workload.Kind, workload.Source))
			case earlier.Name == workload.Name:
				problems = append(problems, fmt.Sprintf("%s %s and %s %s would both get the workload name %s; rename one of them",
					earlier.Kind, earlier.Source, workload.Kind, workload.Source, workload.Name))
			}
		}
	}
	return problems
}

// workloadProblems returns the mistakes in the content of a workload.
func workloadProblems(workload resolved.Workload) (problems []string) {
	if workload.Unread {
		return nil
	}
	problems = inPlaceSizeProblems(workload)
	if workload.Kind == v1alpha2.CronJobKind {
		return append(problems, cronJobProblems(workload)...)
	}
	return append(problems, templateProblems(workload.TemplatePath(), workload.Template)...)
}

func cronJobProblems(workload resolved.Workload) []string {
	job := workload.CronJob.JobTemplate
	pod := workload.Pod()
	problems := slices.Concat(
		podProblems(workload.TemplatePath(), *pod),
		reservedKeyProblems(workload.SpecPath()+".jobTemplate.metadata.labels", job.Labels),
		reservedKeyProblems(workload.SpecPath()+".jobTemplate.metadata.annotations", job.Annotations),
	)
	if policy := pod.Spec.RestartPolicy; policy != corev1.RestartPolicyNever && policy != corev1.RestartPolicyOnFailure {
		problems = append(problems, fmt.Sprintf("%s.spec.restartPolicy is %q; write Never or OnFailure", workload.TemplatePath(), policy))
	}
	return problems
}

// reservedKeyProblems returns a message for each label or annotation of the operator.
func reservedKeyProblems(at string, entries map[string]string) (problems []string) {
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		if strings.HasPrefix(key, reservedPrefix) {
			problems = append(problems, fmt.Sprintf("%s has %s, which belongs to the operator; remove it", at, key))
		}
	}
	return problems
}
