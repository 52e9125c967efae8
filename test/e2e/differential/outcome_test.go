// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/test/framework"
)

// countEndpoints returns the number of ready endpoints of each Service, and of those that are neither ready nor terminating.
func (c *testCluster) countEndpoints(namespace string) (ready, notReady map[string]int) {
	ready = map[string]int{}
	notReady = map[string]int{}
	var list discoveryv1.EndpointSliceList
	_ = c.ListCached(namespace, &list) // it fails only when the process ends
	for _, slice := range list.Items {
		name := slice.Labels[discoveryv1.LabelServiceName]
		for _, e := range slice.Endpoints {
			switch {
			case ptr.Deref(e.Conditions.Ready, true):
				ready[name]++
			case !ptr.Deref(e.Conditions.Terminating, false):
				notReady[name]++
			}
		}
	}
	return ready, notReady
}

// describeFromOutside returns what users get from a namespace: the responses at some addresses, the number of ready endpoints
// behind them, what the workers report, and the images that the CronJobs would start.
func (c *testCluster) describeFromOutside(s snapshot, namespace string, addresses sets.Set[address]) map[string]facts {
	outcome := map[string]facts{"the workers": {}, "the CronJobs": {}}
	ready, _ := c.countEndpoints(namespace)
	for target := range addresses {
		f := facts{}
		outcome[target.String()] = f
		f.add("ready endpoints", ready[target.service])
		for range ready[target.service] {
			ctx, cancel := context.WithTimeout(framework.Context(), 3*time.Second) // the caller repeats the comparison
			response, err := c.request(ctx, namespace, target)
			cancel()
			if err != nil {
				f.add("errors", err)
				break
			}
			f.add("responses", response)
		}
	}

	reports := c.reportsOf(namespace)
	workers := 0
	for _, object := range s.listRunning() {
		if _, isCronJob := object.(*batchv1.CronJob); isCronJob {
			image, _, _ := strings.Cut(templateOf(object).Spec.Containers[0].Image, "@")
			outcome["the CronJobs"]["images"] = append(outcome["the CronJobs"]["images"], image)
		} else if object.GetLabels()["app"] == worker {
			outcome["the workers"].add("reports", reports[object.GetName()])
			workers++
		}
	}
	outcome["the workers"].add("running", workers)
	return outcome
}

// compareFromOutside holds if users get the same from both namespaces.
func (r *run) compareFromOutside(j judge, twin, ours snapshot) (findings []finding) {
	want := r.cluster.describeFromOutside(twin, r.twin, r.approved.addresses())
	got := r.cluster.describeFromOutside(ours, r.namespace, r.approved.addresses())
	for _, id := range slices.Sorted(maps.Keys(want)) {
		if details := compareFacts("the twin has", want[id], got[id], nil); len(details) > 0 {
			findings = append(findings, finding{judge: j, object: id, details: details})
		}
	}
	return findings
}

// compareObjects is compareFromOutside for simulated nodes. It leaves the Services that only one side has to compareServices.
func (r *run) compareObjects(j judge, twin, ours snapshot) []finding {
	findings := judgeActiveCode(ours, r.approvedCode)
	if j == beforeApproval {
		return append(findings, judgeWaiting(r.before, ours, twin)...)
	}
	for _, f := range judgeAfter(twin, ours, nil) {
		// A rollback restores only the ports of a Service.
		f.details = slices.DeleteFunc(f.details, func(detail string) bool { return strings.HasPrefix(detail, "* type") })
		isExtraService := strings.HasPrefix(f.object, "Service ") && twin[f.object] == nil
		if len(f.details) > 0 && !isExtraService {
			findings = append(findings, f)
		}
	}
	return findings
}

// compareServices holds if both namespaces have the same Services, with the same types and ports.
func compareServices(twin, ours snapshot) (findings []finding) {
	describe := func(s snapshot) map[string]facts {
		all := map[string]facts{}
		for _, service := range objectsOf[*corev1.Service](s) {
			if isAddedService(service) {
				continue
			}
			f := facts{}
			f.add("type", service.Spec.Type)
			for _, port := range service.Spec.Ports {
				f.add("ports", port.Port)
			}
			all[idOf(service)] = f
		}
		return all
	}
	want := describe(twin)
	for id, got := range describe(ours) {
		details := compareFacts("the twin has", want[id], got, nil)
		if want[id] == nil {
			details = []string{onlyWithCountersign}
		}
		if len(details) > 0 {
			findings = append(findings, finding{judge: settled, object: id, details: details})
		}
	}
	slices.SortFunc(findings, func(a, b finding) int { return strings.Compare(a.object, b.object) })
	return findings
}

// compareMigrations holds if the migration of the approved version has run.
func (r *run) compareMigrations() []finding {
	if !r.cluster.RunsContainers() {
		return judgeJobs(r.twinHistory.completedJobs(), r.history.completedJobs(), nil)
	}
	ours := sets.New(slices.Collect(maps.Values(r.cluster.reportsOf(r.namespace)))...)
	for _, identity := range r.cluster.reportsOf(r.twin) {
		if strings.HasPrefix(identity, migrate) && !ours.Has(identity) {
			return []finding{{judge: settled, object: "the migration", details: []string{identity + " has run only in the twin"}}}
		}
	}
	return nil
}

// findRunning holds if an application has ended.
func findRunning(ours snapshot) (findings []finding) {
	for _, object := range ours.listRunning() {
		findings = append(findings, finding{judge: settled, object: idOf(object), details: []string{"still runs after the uninstall"}})
	}
	return findings
}
