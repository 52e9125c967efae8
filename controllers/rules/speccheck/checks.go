// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/resolved"
)

func checksProblems(spec resolved.Spec) (problems []string) {
	if spec.Checks == nil {
		return nil
	}
	pod := spec.BlueGreenTemplate().Spec
	deadline := spec.Written.ProgressDeadlineSeconds
	for _, c := range spec.Checks.BeforeSwitch {
		field := fmt.Sprintf("spec.checks.beforeSwitch[name=%s]", c.Name)
		problems = append(problems, checkProblems(field, c, pod)...)
		if c.Job != nil {
			takes := int64(c.InitialDelaySeconds) + int64(c.Job.TimeoutSeconds)
			problems = append(problems, durationProblems(field, "can take", takes, "initialDelaySeconds, job.timeoutSeconds", deadline)...)
			continue
		}
		takes := int64(c.InitialDelaySeconds) + int64(max(c.SuccessThreshold, 1)-1)*int64(c.PeriodSeconds)
		problems = append(problems, durationProblems(field, "cannot pass before", takes, "initialDelaySeconds, periodSeconds, successThreshold", deadline)...)
	}
	for _, c := range spec.Checks.AfterSwitch {
		field := fmt.Sprintf("spec.checks.afterSwitch[name=%s]", c.Name)
		problems = append(problems, checkProblems(field, c, pod)...)
		if limit := spec.Written.ObservationSeconds; limit > 0 && c.InitialDelaySeconds >= limit && c.Job == nil {
			problems = append(problems, fmt.Sprintf(
				"%s.initialDelaySeconds is %d, but spec.observationSeconds is %d; decrease initialDelaySeconds, or increase spec.observationSeconds",
				field, c.InitialDelaySeconds, limit))
		}
	}
	return problems
}

// durationProblems finds a check that needs more time than a candidate has. because lists the fields that
// add up to this time.
func durationProblems(field, verb string, seconds int64, because string, deadline int32) []string {
	if deadline == 0 || seconds < int64(deadline) {
		return nil
	}
	return []string{fmt.Sprintf(
		"%s %s %d seconds (%s), but spec.progressDeadlineSeconds is %d; increase spec.progressDeadlineSeconds, or change the check",
		field, verb, seconds, because, deadline)}
}

// checkProblems returns the mistakes that a check can have before and after the switch.
func checkProblems(field string, c v1alpha1.Check, pod corev1.PodSpec) []string {
	problems := portProblems(field, c, pod)
	if port, _ := c.Port(); c.ReadinessProbe && port == nil && len(pod.Containers) > 0 {
		problems = append(problems, field+" uses the readiness probe of the Pods, but no container has one with a port, or declares a TCP port; add one of these")
	}
	if c.HTTP != nil && c.HTTP.BodyMatches != "" {
		if _, err := Expression(c.HTTP.BodyMatches); err != nil {
			problems = append(problems, fmt.Sprintf("%s.http.bodyMatches is not a valid regular expression (%v); use RE2 syntax, or bodyContains", field, err))
		}
	}
	if c.Prometheus != nil {
		problems = append(problems, queryProblems(field+".prometheus.query", c.Prometheus.Query)...)
		problems = append(problems, queryProblems(field+".prometheus.dataQuery", c.Prometheus.DataQuery)...)
	}
	if c.Job != nil {
		problems = append(problems, jobProblems(field, c)...)
	}
	return problems
}

// queryProblems finds unknown placeholders. Valid PromQL never contains "${".
func queryProblems(field, query string) (problems []string) {
	for rest := query; ; {
		_, after, is := strings.Cut(rest, "${")
		if !is {
			return problems
		}
		name, _, _ := strings.Cut(after, "}")
		if mark := "${" + name + "}"; mark != v1alpha1.QueryNamespace && mark != v1alpha1.QueryPods {
			problems = append(problems, fmt.Sprintf("%s has the unknown placeholder %q; use %s or %s",
				field, mark, v1alpha1.QueryNamespace, v1alpha1.QueryPods))
		}
		rest = after
	}
}

func portProblems(field string, c v1alpha1.Check, pod corev1.PodSpec) []string {
	port, name := c.Port()
	switch {
	case port == nil:
		return nil
	case port.Type == intstr.Int && (port.IntVal < 1 || port.IntVal > 65535):
		return []string{fmt.Sprintf("%s.%s is %d; use a number from 1 to 65535, or the name of a container port", field, name, port.IntVal)}
	case port.Type == intstr.String && len(pod.Containers) > 0 && PortNumber(pod, port.StrVal) == 0:
		return []string{fmt.Sprintf("%s.%s is %q, but no container in spec.template has a TCP port with that name; use %s",
			field, name, port.StrVal, oneOf(portNames(pod)))}
	}
	return nil
}

// PortNumber returns the number of a named TCP port, or 0.
func PortNumber(pod corev1.PodSpec, name string) int32 {
	for _, p := range ports(pod) {
		if p.Name == name {
			return p.ContainerPort
		}
	}
	return 0
}

// ports returns the named TCP ports of all containers, including sidecars.
func ports(pod corev1.PodSpec) (named []corev1.ContainerPort) {
	containers := slices.Clone(pod.Containers)
	for _, c := range pod.InitContainers {
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			containers = append(containers, c)
		}
	}
	for _, c := range containers {
		for _, p := range c.Ports {
			if p.Name != "" && (p.Protocol == "" || p.Protocol == corev1.ProtocolTCP) {
				named = append(named, p)
			}
		}
	}
	return named
}

func portNames(pod corev1.PodSpec) (names []string) {
	for _, p := range ports(pod) {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func oneOf(ports []string) string {
	if len(ports) == 0 {
		return "the port number, or add the name to spec.template.spec.containers[].ports"
	}
	return "one of " + strings.Join(ports, ", ") + ", or the port number"
}
