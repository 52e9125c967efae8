// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/imageref"
)

// A cached Pod has these annotations instead of its containers. Thousands of Pods with many
// containers would otherwise need more memory than the operator has.
const (
	imagesKey   = "images"
	troubleKey  = "trouble"
	failedKey   = "failed"
	unplacedKey = "unplaced"
	initKey     = "init"
	crashKey    = "crash"
	evictedKey  = "evicted"
	lostKey     = "lost"
)

// maxImageBytes limits cached image names. No node can run an image with a longer name.
const maxImageBytes = 512

// TrimPod reduces a Pod to the fields that the cache keeps.
func TrimPod(p *corev1.Pod) {
	// Read everything that depends on the fields that the cache drops.
	owners := controllerRef(p)
	images := Images(p)
	trouble := Trouble(p)
	failed, started := Unready(p)
	unplaced := Unplaced(p)
	lost := IsOnLostNode(p)
	initContainer := InitContainer(p)
	test := encodeTest(p)
	logs := Logs(p)
	crash := Crash(p)
	ofPart := partAnnotations(p, p.Spec)
	crashes, restarted := Crashes(p)
	evicted := EvictionByOwnFault(p)
	conditions := p.Status.Conditions

	// Drop the fields.
	trimMetadata(p)
	p.OwnerReferences = owners
	p.Spec = corev1.PodSpec{TerminationGracePeriodSeconds: p.Spec.TerminationGracePeriodSeconds}
	p.Status = corev1.PodStatus{Phase: p.Status.Phase, PodIP: p.Status.PodIP, StartTime: started}
	for _, c := range conditions {
		if c.Type == corev1.PodReady {
			p.Status.Conditions = append(p.Status.Conditions, corev1.PodCondition{Type: c.Type, Status: c.Status})
		}
	}

	// Keep the results as annotations.
	p.Annotations = map[string]string{imagesKey: encodeImages(images), troubleKey: trouble}
	maps.Copy(p.Annotations, ofPart)
	if crashes > 0 {
		p.Annotations[crashesKey] = fmt.Sprint(crashes, restarted.Unix())
	}
	if crash != "" {
		p.Annotations[crashKey] = crash
	}
	if !evicted.IsZero() {
		p.Annotations[evictedKey] = evicted.Format(time.RFC3339)
	}
	if failed {
		p.Annotations[failedKey] = "true"
	}
	if initContainer != "" {
		p.Annotations[initKey] = initContainer
	}
	if unplaced {
		p.Annotations[unplacedKey] = "true"
	}
	if lost {
		p.Annotations[lostKey] = "true"
	}
	if logs != "" {
		p.Annotations[logsKey] = logs
	}
	if test != "" {
		p.Annotations[testKey] = test
	}
}

// encodeImages returns the value of imagesKey, which has a line for each container with its name and image.
func encodeImages(images map[string]string) string {
	lines := make([]string, 0, len(images))
	for container, image := range images {
		lines = append(lines, container+" "+image)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// isFromCache reports whether a Pod is from the cache. The API server stores no Pod without containers.
func isFromCache(p *corev1.Pod) bool { return len(p.Spec.Containers) == 0 && p.Annotations != nil }

// Images are the images that the containers of a Pod run. A node can know an image by several
// digests and reports any of them, so a digest that the Pod names itself counts.
func Images(p *corev1.Pod) map[string]string {
	images := map[string]string{}
	if isFromCache(p) {
		for line := range strings.Lines(p.Annotations[imagesKey]) {
			container, image, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
			images[container] = image
		}
		return images
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		images[s.Name] = shortenToLine(s.ImageID, maxImageBytes)
	}
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if imageref.Parse(c.Image).Digest != "" {
			images[c.Name] = shortenToLine(c.Image, maxImageBytes)
		}
	}
	return images
}

// Unready says why a Pod is not ready. failed is true if that is its own fault: a container crashed, or was ready
// before. If the Pod has yet to become ready, started is the time since which its containers run. Both results are
// empty while the Pod waits for a node or an image, or if Kubernetes disrupts it.
//
// For example, a container has run since 10:00:05, and is not ready. If the condition Ready has been false since
// 10:00:00, the Pod is still starting, and started is 10:00:05. If it became false at 10:07:00, the Pod has failed.
//
//guard:i11
func Unready(p *corev1.Pod) (failed bool, started *metav1.Time) {
	if isFromCache(p) {
		return p.Annotations[failedKey] != "", p.Status.StartTime
	}

	var readyChanged metav1.Time
	for _, c := range p.Status.Conditions {
		// If a node is lost, Kubernetes changes only the condition Ready, and not ContainersReady.
		rulesOutFailure := c.Type == corev1.PodReady || c.Type == corev1.ContainersReady || c.Type == corev1.DisruptionTarget
		if c.Status == corev1.ConditionTrue && rulesOutFailure {
			return false, nil
		}
		if c.Type == corev1.PodReady {
			readyChanged = c.LastTransitionTime
		}
	}
	if p.DeletionTimestamp != nil || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded {
		return false, nil
	}

	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if s.Ready {
			continue
		}
		ended := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
		initCompleted := ended != nil && ended.ExitCode == 0 && runsToCompletion(p, s.Name)
		if ended != nil && !initCompleted && !strings.HasSuffix(ended.Reason, "Unknown") { // after a reboot, the reason is unknown
			return true, nil
		}
		if running := s.State.Running; running != nil && (started == nil || started.Before(&running.StartedAt)) {
			started = &running.StartedAt
		}
	}
	if started != nil && started.Before(&readyChanged) {
		return true, nil
	}
	return false, started.DeepCopy()
}

// IsOnLostNode reports whether Kubernetes has taken a ready Pod out of traffic because its node does not answer. That changes only
// the condition Ready. A readiness gate has the same effect, but the kubelet then gives that as the reason.
func IsOnLostNode(p *corev1.Pod) bool {
	if isFromCache(p) {
		return p.Annotations[lostKey] != ""
	}
	return hasCondition(p, corev1.ContainersReady) && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionFalse && c.Reason != "ReadinessGatesNotReady"
	})
}

// runsToCompletion reports whether a container is an init container, and no sidecar.
func runsToCompletion(p *corev1.Pod, name string) bool {
	isInit := slices.ContainsFunc(p.Status.InitContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == name })
	isSidecar := func(c corev1.Container) bool {
		return c.Name == name && ptr.Deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways
	}
	return isInit && !slices.ContainsFunc(p.Spec.InitContainers, isSidecar)
}

// lastCrash returns how a container last ended, if that was a failure. A server should never end, and it exits with 0 when the
// kubelet stops it for its liveness probe. But a worker may end on purpose, for example after some number of tasks.
//
//guard:i11
func lastCrash(p *corev1.Pod, s corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	ended := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
	shouldServe := p.Labels[v1alpha1.ColorLabel] != "" && p.DeletionTimestamp == nil && !runsToCompletion(p, s.Name)
	if ended != nil && ended.ExitCode == 0 && !shouldServe {
		return nil
	}
	return ended
}

// EvictionByOwnFault returns when the kubelet ended a Pod of a Deployment for exceeding one of its own limits, such as the size of
// an emptyDir. It is zero for any other Pod.
//
// If the containers exit with 0, such a Pod has no reason (kubernetes/kubernetes#120182). So each end counts, except that of a
// Pod which was deleted, disrupted, or refused by its node.
//
//guard:i11
func EvictionByOwnFault(p *corev1.Pod) time.Time {
	if isFromCache(p) {
		if p.Annotations[evictedKey] == "" {
			return time.Time{}
		}
		evicted, _ := time.Parse(time.RFC3339, p.Annotations[evictedKey]) // TrimPod has written it
		return evicted
	}
	hasEnded := p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
	wasDisrupted := p.DeletionTimestamp != nil || hasCondition(p, corev1.DisruptionTarget)
	nodeIsTheCause := (p.Status.Reason != "" && p.Status.Reason != "Evicted") || strings.Contains(p.Status.Message, "The node ")
	if !hasEnded || wasDisrupted || nodeIsTheCause || p.Spec.RestartPolicy != corev1.RestartPolicyAlways {
		return time.Time{}
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReady && c.Status == corev1.ConditionFalse {
			return c.LastTransitionTime.UTC()
		}
	}
	return time.Time{}
}

// Unplaced reports whether a Pod fits on no node, or waits for its PersistentVolumeClaims. The kubelet mounts
// volumes before it creates the sandbox.
func Unplaced(p *corev1.Pod) bool {
	if isFromCache(p) {
		return p.Annotations[unplacedKey] != ""
	}
	hasClaims := slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
	return p.Status.Phase == corev1.PodPending && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		unschedulable := c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonUnschedulable
		waitsForClaims := c.Type == corev1.PodReadyToStartContainers && hasClaims
		return c.Status == corev1.ConditionFalse && (unschedulable || waitsForClaims)
	})
}

// InitContainer returns the name of the init container that a Pod waits for, or an empty string. Sidecars that come
// earlier in the list run too, so the Pod waits for the last init container that runs.
func InitContainer(p *corev1.Pod) (name string) {
	if isFromCache(p) {
		return p.Annotations[initKey]
	}
	for _, s := range p.Status.InitContainerStatuses {
		if s.State.Running != nil && !hasCondition(p, corev1.PodInitialized) {
			name = s.Name
		}
	}
	return name
}

// Trouble says what keeps a Pod from doing its work, or what ended it. It is empty if nothing
// does.
func Trouble(p *corev1.Pod) string {
	if isFromCache(p) {
		return p.Annotations[troubleKey]
	}
	if isStep(p) && p.Status.Reason == batchv1.JobReasonDeadlineExceeded {
		return fmt.Sprintf("it did not finish within job.timeoutSeconds (kubectl logs %s -n %s)", p.Name, p.Namespace)
	}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			cause, _, _ := strings.Cut(c.Message, " preemption:")
			return fmt.Sprintf("its Pod %s cannot be scheduled (%s)", p.Name, shortenToLine(cause, 160))
		}
		wasEvictedFromNode := c.Type == corev1.DisruptionTarget && c.Reason == "DeletionByTaintManager"
		if wasEvictedFromNode && isStep(p) {
			return fmt.Sprintf("its Pod was evicted, but may still run on node %s. "+
				"The operator waits until that node returns or is deleted", p.Spec.NodeName)
		}
	}
	if IsOnLostNode(p) {
		return fmt.Sprintf("node %s of its Pod %s does not answer", p.Spec.NodeName, p.Name)
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		ended := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
		crashed := ended != nil && ended.ExitCode != 0
		waiting := s.State.Waiting
		switch {
		case ended != nil && p.Labels[v1alpha1.PinLabel] != "": // its command is meant to fail
		case crashed && ended.Message != "" && !isStep(p): // the message of a step contains its logs
			return fmt.Sprintf("its container %s ended with exit code %d and the message %q",
				s.Name, ended.ExitCode, shortenToLine(ended.Message, 160))
		case crashed:
			return fmt.Sprintf("its container %s ended with exit code %d (%s)", s.Name, ended.ExitCode, whereToFindLogs(p, s.Name))
		case waiting != nil && waiting.Reason == "CrashLoopBackOff":
			return fmt.Sprintf("its container %s keeps ending (%s)", s.Name, whereToFindLogs(p, s.Name))
		case waiting != nil && waiting.Reason != "" && waiting.Reason != "ContainerCreating" && waiting.Reason != "PodInitializing":
			return fmt.Sprintf("its container %s cannot start with image %s (%s)",
				s.Name, shortenToLine(s.Image, maxImageBytes), stableReason(waiting.Reason))
		}
	}
	return ""
}

// whereToFindLogs has a command only for the Pod of a check or step, which stays when it fails. Other Pods end with their
// revision, but the message stays in the status. People then need the name for their log system.
func whereToFindLogs(p *corev1.Pod, container string) string {
	if p.Labels[v1alpha1.JobLabel] == "" {
		return "Pod " + p.Name
	}
	return fmt.Sprintf("kubectl logs %s -n %s -c %s", p.Name, p.Namespace, container)
}

// maxCrashBytes is how much of a termination message a rollback keeps.
const maxCrashBytes = 1024

// Crash describes how a Pod or one of its containers has failed, or is empty.
func Crash(p *corev1.Pod) string {
	if isFromCache(p) {
		return p.Annotations[crashKey]
	}
	if !EvictionByOwnFault(p).IsZero() {
		why := cmp.Or(shortenToLine(p.Status.Message, maxCrashBytes), "its events say which limit it has exceeded")
		return fmt.Sprintf("Kubernetes ended Pod %s: %s", p.Name, why)
	}
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		ended := lastCrash(p, s)
		if ended == nil {
			continue
		}
		crash := fmt.Sprintf("Container %s of Pod %s ended with exit code %d", s.Name, p.Name, ended.ExitCode)
		if ended.Reason == "OOMKilled" {
			crash += ", because it ran out of memory"
		}
		if ended.Message != "" {
			crash += ": " + shortenToLine(ended.Message, maxCrashBytes)
		}
		return crash
	}
	return ""
}

// stableReason returns the same reason for ErrImagePull and ImagePullBackOff. The kubelet alternates
// between them, and each change would update the status.
func stableReason(reason string) string {
	if reason == "ErrImagePull" {
		return "ImagePullBackOff"
	}
	return reason
}

// shortenToLine returns about n bytes of a text from another program, in one line. It keeps the end, which most
// often has the cause.
func shortenToLine(text string, n int) string {
	text = strings.Join(strings.Fields(strings.ToValidUTF8(text, "")), " ")
	if len(text) > n {
		text = strings.ToValidUTF8(text[:n/3], "") + "…" + strings.ToValidUTF8(text[len(text)-n*2/3:], "")
	}
	return strings.Clone(text) // a part of a string keeps all of it in memory
}
