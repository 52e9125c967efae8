// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/resolved"
)

// jobProblems returns the mistakes that a Job can have before and after the switch.
func jobProblems(field string, c v1alpha1.Check) (problems []string) {
	for _, f := range []struct {
		name             string
		value, otherwise int32
	}{
		{"periodSeconds", c.PeriodSeconds, 5}, {"timeoutSeconds", c.TimeoutSeconds, 1},
		{"successThreshold", c.SuccessThreshold, 1}, {"failureThreshold", c.FailureThreshold, 3},
	} {
		if f.value != 0 && f.value != f.otherwise {
			problems = append(problems, fmt.Sprintf("%s.%s has no effect on a job, which runs once; remove it, or use job.timeoutSeconds or job.backoffLimit", field, f.name))
		}
	}
	return append(problems, jobPodProblems(field, c.Job)...)
}

// stepsProblems returns the mistakes in the Jobs of steps.
func stepsProblems(spec resolved.Spec) (problems []string) {
	for _, step := range spec.Written.Steps {
		field := fmt.Sprintf("spec.steps[name=%s]", step.Name)
		if job, problem := StepJob(spec, &step); problem != "" {
			problems = append(problems, field+problem)
		} else if job != nil {
			problems = append(problems, jobPodProblems(field, job)...)
		}
	}
	return problems
}

// neverReady is a readiness gate that nobody sets. The Pod of a command has the labels of the application, so that
// NetworkPolicies let it reach the database. This gate keeps Services from sending it traffic.
const neverReady = "countersign.dev/never-ready"

// StepJob returns the Job of a step, with the Pod template of its workload if the step is a command. job is nil if the
// caller has not read that workload. A problem continues the path of the step.
//
//guard:i20
func StepJob(spec resolved.Spec, step *v1alpha1.Step) (job *v1alpha1.JobCheck, problem string) {
	job = step.Job.Fields().DeepCopy()
	if !step.IsCommand() {
		return job, ""
	}
	workload := spec.BlueGreen()
	if step.Worker != "" || workload == nil {
		workload = spec.Workload(v1alpha1.PartWorker, cmp.Or(step.Worker, v1alpha1.MainWorker))
	}
	if workload == nil {
		return nil, fmt.Sprintf(".worker is %q; write the name of an entry in spec.workers", step.Worker)
	}
	template := workload.Template.DeepCopy()
	pod := &template.Spec
	i := slices.IndexFunc(pod.Containers, func(c corev1.Container) bool { return cmp.Or(step.Container, c.Name) == c.Name })
	switch {
	case len(pod.Containers) == 0:
		return nil, ""
	case i < 0:
		return nil, fmt.Sprintf(".container is %q; write the name of a container, such as %s", step.Container, pod.Containers[0].Name)
	}
	c := pod.Containers[i]
	if c.Args = step.Args; len(step.Command) > 0 {
		c.Command = step.Command
	}
	c.Ports, c.Lifecycle, c.StartupProbe, c.ReadinessProbe, c.LivenessProbe = nil, nil, nil, nil, nil
	for _, sidecar := range slices.Delete(pod.Containers, i, i+1) { // such as the proxy of a database, which ends with the command
		sidecar.RestartPolicy, sidecar.Ports, sidecar.StartupProbe, sidecar.ReadinessProbe, sidecar.LivenessProbe = new(corev1.ContainerRestartPolicyAlways), nil, nil, nil, nil
		pod.InitContainers = append(pod.InitContainers, sidecar)
	}
	pod.Containers, pod.RestartPolicy, pod.TopologySpreadConstraints = []corev1.Container{c}, corev1.RestartPolicyNever, nil
	if pod.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: neverReady}}; pod.Affinity != nil {
		pod.Affinity.PodAntiAffinity = nil // the Pods of the application may already use all nodes
	}
	job.Template.Raw, _ = json.Marshal(template) // it came from JSON
	return job, ""
}

// jobPodProblems returns the mistakes in the Pod template of a check or step.
func jobPodProblems(field string, job *v1alpha1.JobCheck) []string {
	template, err := job.PodTemplate()
	if err != nil {
		return []string{fmt.Sprintf("%s.job.template is not a valid Pod template (%v); fix it", field, err)}
	}
	return jobTemplateProblems(field+".job.template", template)
}

//guard:i8
func jobTemplateProblems(at string, t corev1.PodTemplateSpec) []string {
	problems, pod := CommonProblems(at, t), t.Spec
	if len(pod.Containers) == 0 {
		problems = append(problems, at+".spec.containers is empty; add a container")
	}
	if pod.RestartPolicy != "" && pod.RestartPolicy != corev1.RestartPolicyNever && pod.RestartPolicy != corev1.RestartPolicyOnFailure {
		problems = append(problems, fmt.Sprintf("%s.spec.restartPolicy is %s; write Never or OnFailure, or remove it", at, pod.RestartPolicy))
	}
	if pod.ActiveDeadlineSeconds != nil {
		problems = append(problems, at+".spec.activeDeadlineSeconds is not allowed; use job.timeoutSeconds")
	}
	if len(pod.EphemeralContainers) > 0 {
		problems = append(problems, at+".spec.ephemeralContainers is not allowed in a template; remove it")
	}
	for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
		if c.Image == "" {
			problems = append(problems, fmt.Sprintf("%s.spec: container %q has no image; add one", at, c.Name))
		}
		for _, e := range c.Env {
			if strings.HasPrefix(e.Name, v1alpha1.EnvPrefix) {
				problems = append(problems, fmt.Sprintf("%s.spec: container %q sets %s, which belongs to the operator; remove it", at, c.Name, e.Name))
			}
		}
	}
	return problems
}
