// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/internal/text/wording"
)

// Pod is a row of kubectl get pods.
type Pod struct {
	Name string `json:"name"`
	// State is Ready, or else a reason such as CrashLoopBackOff.
	State    string `json:"state"`
	Restarts int32  `json:"restarts"`
}

const podIsReady = "Ready"

// podsWith returns the Pods that have a label. Those with problems come first.
func (w *World) podsWith(label string, values ...string) (pods []Pod) {
	for i := range w.Pods {
		if slices.Contains(values, w.Pods[i].Labels[label]) {
			pods = append(pods, describePod(&w.Pods[i]))
		}
	}
	rank := map[string]int{podIsReady: 1, "Terminating": 2}
	slices.SortFunc(pods, func(a, b Pod) int {
		return cmp.Or(cmp.Compare(rank[a.State], rank[b.State]), cmp.Compare(b.Restarts, a.Restarts), strings.Compare(a.Name, b.Name))
	})
	return pods
}

func describePod(pod *corev1.Pod) Pod {
	described := Pod{Name: pod.Name, State: pod.Status.Reason}
	for _, container := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		described.Restarts += container.RestartCount
		if waiting := container.State.Waiting; waiting != nil {
			described.State = cmp.Or(described.State, waiting.Reason)
		} else if ended := container.State.Terminated; ended != nil && ended.ExitCode != 0 {
			described.State = cmp.Or(described.State, ended.Reason)
		}
	}
	isReady := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	switch {
	case pod.DeletionTimestamp != nil:
		described.State = "Terminating"
	case slices.ContainsFunc(pod.Status.Conditions, isReady):
		described.State = podIsReady
	case pod.Status.Phase == corev1.PodRunning:
		described.State = cmp.Or(described.State, "NotReady")
	default:
		described.State = cmp.Or(described.State, string(pod.Status.Phase))
	}
	return described
}

// podsShown is how many Pods of one version fit on the screen.
const podsShown = 3

func (p *page) printPods(pods []Pod) {
	shown := pods
	if !p.Wide && len(pods) > podsShown {
		shown = pods[:podsShown-1]
	}
	printList(p, "", shown, func(pod Pod) []cell {
		state := cell{pod.State, doubtful}
		if pod.State == podIsReady {
			state.level = plain
		}
		return newRow("", pod.Name, state, countRestarts(pod))
	})
	if others := pods[len(shown):]; len(others) > 0 {
		p.printMessage(fmt.Sprintf("  and %d more Pods, with %s", len(others), countRestarts(others...)), plain)
	}
}

// countRestarts returns, for example, "3 restarts". It is empty without Pods.
func countRestarts(pods ...Pod) string {
	if len(pods) == 0 {
		return ""
	}
	sum := 0
	for _, pod := range pods {
		sum += int(pod.Restarts)
	}
	return wording.Plural(sum, "restart")
}
