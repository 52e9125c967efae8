// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestTheCacheKeepsNoLogLines(t *testing.T) {
	const fallback = "terminationMessagePolicy: FallbackToLogsOnError"
	const exit = "state: {terminated: {exitCode: 3, message: hunter2}}"
	ofMigration := map[string]string{v1alpha2.JobLabel: "j", v1alpha2.PrePromotionJobLabel: "migrate"}
	ofCheck := map[string]string{v1alpha2.JobLabel: "j", v1alpha2.CheckLabel: "e2e"}
	for name, c := range map[string]struct {
		labels map[string]string
		pod    faultCase
		want   string
	}{
		"a pre-promotion Job": {ofMigration, faultCase{container: fallback, status: exit}, "code 3 (kubectl logs web -n prod -c app)"},
		"a check":             {ofCheck, faultCase{container: fallback, status: exit}, "code 3 (kubectl logs web -n prod -c app)"},
		"an application":      {nil, faultCase{container: fallback, status: exit}, "code 3 (Pod web)"},
		"an init container":   {nil, faultCase{container: fallback, status: exit, isInit: true}, "code 3 (Pod web)"},
		"a wrong command": {
			ofMigration, faultCase{container: fallback, status: "state: {terminated: {exitCode: 128, reason: StartError, message: no such file}}"},
			"no such file",
		},
	} {
		pod := c.pod.pod(t)
		pod.Namespace = "prod"
		pod.Labels = c.labels
		TrimPod(pod)
		if cached := fmt.Sprint(pod); strings.Contains(cached, "hunter2") || !strings.Contains(Trouble(pod), c.want) {
			t.Errorf("%s: the cache has %v, want %q and no logs", name, pod.Annotations, c.want)
		}
	}
}

func TestAFailedJobNamesItsCommandAndNotItsStoppedSidecar(t *testing.T) {
	pod := faultCase{status: "state: {terminated: {exitCode: 3}}"}.pod(t)
	pod.Labels = map[string]string{v1alpha2.JobLabel: "j", v1alpha2.PrePromotionJobLabel: "migrate"}
	pod.Status.Phase = corev1.PodFailed
	pod.Spec.InitContainers = []corev1.Container{{Name: "proxy", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}}
	stopped := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 143}}
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "proxy", State: stopped}}
	if got := Trouble(pod); !strings.Contains(got, "container app exited with code 3") {
		t.Errorf("got %q", got)
	}
}
