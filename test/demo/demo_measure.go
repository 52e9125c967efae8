// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// fallSick makes every Pod of the active revision unhealthy.
func (d *demo) fallSick(ctx context.Context) {
	rel := d.current()
	if d.Err() != nil {
		return
	}
	if rel.Status.Active == nil {
		d.Fail("Release shop has no active revision; approve its candidate first")
		return
	}
	var pods corev1.PodList
	err := d.Client.List(ctx, &pods, client.InNamespace("shop"), ofActive(rel))
	if err != nil {
		d.Fail("list the Pods: %w", err)
		return
	}
	d.sickAt = time.Now()
	for i := range pods.Items {
		pod := &pods.Items[i]
		if pod.DeletionTimestamp != nil {
			continue
		}
		if d.real {
			d.Say("POST %s/sick", podURL(pod))
			err = postSick(ctx, d.cluster, pod)
		} else {
			err = d.crash(ctx, pod)
		}
		if err != nil {
			d.Fail("make Pod %s unhealthy: %w", pod.Name, err)
			return
		}
	}
}

// ofActive selects the Pods of the active revision by their labels.
func ofActive(rel *v1alpha1.Release) client.MatchingLabels {
	return client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name, v1alpha1.RevisionLabel: rel.Status.Active.RevisionHash}
}

func podURL(pod *corev1.Pod) string { return fmt.Sprintf("http://%s:8080", pod.Status.PodIP) }

// postSick makes the application in a Pod answer with errors.
func postSick(ctx context.Context, c *local.Cluster, pod *corev1.Pod) error {
	return postTo(ctx, c, pod, "/sick")
}

// postTo sends a POST request to the application in a Pod.
func postTo(ctx context.Context, c *local.Cluster, pod *corev1.Pod, path string) error {
	inside := &http.Client{Transport: &http.Transport{DialContext: c.DialContext, DisableKeepAlives: true}, Timeout: 5 * time.Second}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, podURL(pod)+path, http.NoBody)
	if err != nil {
		return err
	}
	response, err := inside.Do(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// crash gives a simulated Pod the status that a kubelet reports after a crash.
func (d *demo) crash(ctx context.Context, pod *corev1.Pod) error {
	d.Say("Simulated failure: Pod %s is marked as crashed", pod.Name)
	base := client.MergeFrom(pod.DeepCopy())
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == corev1.PodReady || c.Type == corev1.ContainersReady {
			c.Status = corev1.ConditionFalse
		}
	}
	for i := range pod.Status.ContainerStatuses {
		c := &pod.Status.ContainerStatuses[i]
		c.Ready, c.State = false, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Reason: "Error"}}
	}
	config, err := d.cluster.Config(identity.Admin)
	if err != nil {
		return err
	}
	// The admission policies allow only nodes to change this condition.
	config.Impersonate = rest.ImpersonationConfig{UserName: "simulated-node", Groups: []string{"system:nodes", "system:masters"}}
	node, err := client.New(config, client.Options{})
	if err != nil {
		return err
	}
	return node.Status().Patch(ctx, pod, base)
}

// conclude compares the results with the expected ones and prints the result line. The times of
// votes and switches come from the API server's audit log.
func (d *demo) conclude(sum load.Summary) error {
	all, err := story.Requests(d.cluster.AuditLog())
	if err != nil {
		return err
	}
	rel := d.current()
	promotions, rollbacks := 0, 0
	for _, h := range rel.Status.History {
		switch h.Reason {
		case v1alpha1.SwitchPromote:
			promotions++
		case v1alpha1.SwitchRollback:
			rollbacks++
		}
	}
	written := story.Switches(all, framework.User, "shop", "shop")
	if len(written) < 4 {
		return fmt.Errorf("the audit log has %d writes of Service shop, want at least one for each of 4 switches", len(written))
	}
	written = written[len(written)-4:] // the writes before them took ownership of the Service
	var waits []time.Duration
	for _, at := range written[:3] {
		vote, err := story.LastVote(all, []string{"alice@example.com", "bob@example.com"}, "shop", "shop", at)
		if err != nil {
			return err
		}
		waits = append(waits, at.Sub(vote))
	}
	slices.Sort(waits)
	requests := d.requestsOfCycle(all, written[0], written[1])
	fmt.Printf("# API requests that the operator sent for version 2, from kubectl apply to the end of the observation: %d\n", requests)
	failed := sum.Failed + sum.Unexpected
	verdict := "ok"
	if failed > 0 || d.real == (sum.Sent == 0) || promotions != 3 || rollbacks != 1 {
		verdict = "FAILED"
	}
	traffic := "node=simulated traffic=unmeasured"
	if d.real {
		traffic = fmt.Sprintf("sent=%d failed=%d sick=%d", sum.Sent, failed, sum.Sick)
	}
	fmt.Printf("demo: %s %s promotions=%d rollbacks=%d vote_to_switch_ms=%.1f unhealthy_to_rollback_ms=%.0f requests_per_cycle=%d\n",
		verdict, traffic, promotions, rollbacks, millis(waits[len(waits)/2]), millis(written[3].Sub(d.sickAt)), requests)
	if verdict != "ok" {
		return fmt.Errorf("the demo failed: see the result line above")
	}
	return nil
}

// requestsOfCycle counts the operator's API requests from the moment version 2 was applied until
// version 3 was applied. Requests for leases and watches are not counted.
func (d *demo) requestsOfCycle(all []story.Request, first, second time.Time) int {
	var applied []time.Time
	for _, r := range all {
		if r.User == "dev@example.com" && r.Verb == "patch" && r.Resource == "releases" && r.Code == 200 {
			applied = append(applied, r.Received)
		}
	}
	n := 0
	for i, from := range applied {
		if from.After(first) && from.Before(second) && i+1 < len(applied) {
			for _, r := range story.Between(all, framework.User, from, applied[i+1]) {
				if r.Resource != "leases" && r.Verb != "watch" {
					n++
				}
			}
			return n
		}
	}
	return n
}

// inOrder returns the recorded switches, the oldest first, for example "Promote to blue".
func inOrder(history []v1alpha1.HistoryEntry) []string {
	switches := make([]string, 0, len(history))
	for _, h := range slices.Backward(history) {
		switches = append(switches, fmt.Sprintf("%s to %s", h.Reason, h.Color))
	}
	return switches
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
