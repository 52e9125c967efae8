// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package story

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// unreadyPods returns an error for each Pod of the namespace that has yet to become ready, with its events. It is nil if there is
// no such Pod, or if the story was interrupted.
func (s *Story) unreadyPods() error {
	if s.ctx.Err() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, 10*time.Second)
	defer cancel()
	var pods corev1.PodList
	var events corev1.EventList
	namespace := client.InNamespace(s.Release.Namespace)
	if err := errors.Join(s.Client.List(ctx, &pods, namespace), s.Client.List(ctx, &events, namespace)); err != nil {
		return fmt.Errorf("look for Pods that are not ready: %w", err)
	}

	var errs []error
	for _, pod := range pods.Items {
		hasEnded := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed || pod.DeletionTimestamp != nil
		isReady := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
		if !hasEnded && !isReady {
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
