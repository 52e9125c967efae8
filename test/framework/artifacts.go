// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// diagnosisTimeout limits each request after a failure, when the API server may be down.
const diagnosisTimeout = 10 * time.Second

var unsafeInPath = regexp.MustCompile(`[^\w/=-]+`)

// ArtifactDir creates and returns the directory for the files of a test: SUITE/TEST in $ARTIFACTS, or in bin/artifacts.
func ArtifactDir(t T) string {
	t.Helper()
	base := cmp.Or(os.Getenv("ARTIFACTS"), filepath.Join(Root(t), "bin", "artifacts"))
	suite := strings.TrimSuffix(filepath.Base(os.Args[0]), ".test")
	dir := filepath.Join(base, suite, unsafeInPath.ReplaceAllString(t.Name(), "_"))
	Must(t, os.MkdirAll(dir, 0o755))
	return dir
}

// SaveArtifacts writes the Releases, Pods, workloads and events of a namespace, and the logs of the operator and the webhook,
// into [ArtifactDir]. It also logs the Pods that are not ready, because they explain most timeouts.
func (c *Cluster) SaveArtifacts(t T, namespace string) {
	t.Helper()
	if Context().Err() != nil {
		return
	}
	dir := filepath.Join(ArtifactDir(t), namespace)
	Must(t, os.MkdirAll(dir, 0o755))
	save := func(file string, args ...string) {
		output, _ := c.TryExec(t, c.quietKubectl(append(args, "--request-timeout="+diagnosisTimeout.String())...)) // the output has the error
		Must(t, os.WriteFile(filepath.Join(dir, file), []byte(output), 0o644))
	}
	save("releases.yaml", "get", "releases.countersign.dev", "-n", namespace, "-o", "yaml")
	save("pods.yaml", "get", "pods", "-n", namespace, "-o", "yaml")
	save("workloads.yaml", "get", "deployments,replicasets,jobs,cronjobs,services,endpointslices", "-n", namespace, "-o", "yaml")
	save("events.txt", "events", "-n", namespace)
	for name, process := range map[string]*Process{OperatorName: c.Operator, WebhookName: c.Webhook} {
		if process == nil {
			save(name+".log", "logs", "deployment/"+name, "-n", SystemNamespace, "--all-pods", "--tail=-1")
			continue
		}
		log, _ := os.ReadFile(process.Log) // a process that never started has no log
		Must(t, os.WriteFile(filepath.Join(dir, name+".log"), log, 0o644))
	}
	if err := unreadyPods(c.Client(t, Admin), namespace); err != nil {
		t.Logf("%v", err)
	}
	t.Logf("artifacts: %s", dir)
}

// unreadyPods returns an error for each Pod of the namespace that has yet to become ready, with its events.
func unreadyPods(admin client.Reader, namespace string) error {
	ctx, cancel := context.WithTimeout(Context(), diagnosisTimeout)
	defer cancel()
	var pods corev1.PodList
	var events corev1.EventList
	inNamespace := client.InNamespace(namespace)
	if err := errors.Join(admin.List(ctx, &pods, inNamespace), admin.List(ctx, &events, inNamespace)); err != nil {
		return fmt.Errorf("look for Pods that are not ready: %w", err)
	}

	var errs []error
	for _, pod := range pods.Items {
		hasEnded := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed || pod.DeletionTimestamp != nil
		if !hasEnded && !IsReady(pod) {
			age := time.Since(pod.CreationTimestamp.Time).Round(time.Second)
			errs = append(errs, fmt.Errorf("the Pod %s is %s and not ready after %s%s", pod.Name, pod.Status.Phase, age, eventsOf(&pod, events)))
		}
	}
	return errors.Join(errs...)
}

// eventsOf returns a line for each event of a Pod, with the age that the Pod had.
func eventsOf(pod *corev1.Pod, events corev1.EventList) string {
	var lines strings.Builder
	for _, event := range events.Items {
		if event.InvolvedObject.UID == pod.UID {
			fmt.Fprintf(&lines, "\n  %s %s: %s", event.CreationTimestamp.Sub(pod.CreationTimestamp.Time), event.Reason, event.Message)
		}
	}
	return lines.String()
}
