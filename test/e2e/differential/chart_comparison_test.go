// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
	"github.com/countersign/countersign/internal/workload/hook"
	"github.com/countersign/countersign/test/framework"
)

// A comparison takes snapshots once per second. A result counts when it has stayed the same for one of these durations.
const (
	// confirmationTime is for a good result.
	confirmationTime = 2 * time.Second
	// convergenceTime is for a difference, which the controllers may still remove.
	convergenceTime = 20 * time.Second
	// stuckTime is for a Release that makes no progress. The operator itself waits for up to 30 seconds.
	stuckTime = time.Minute
	// statusDelay is for a Release that has not reacted to a change. The operator may postpone its status by five seconds.
	statusDelay = 8 * time.Second
	// hookDelay replaces statusDelay if a hook has changed, because a hook alone becomes a candidate only after 30 seconds.
	hookDelay = 40 * time.Second
	// firstPodDelay replaces convergenceTime for a new workload or Job that no Release names. Its first Pod waits for a minute if Helm has
	// not changed the Release, and Kubernetes can take as long again to retry. docs/user-guide/workloads.md states both.
	firstPodDelay = 2 * time.Minute
)

// approvers are the users who approve under each policy, in this order, for as long as the status asks.
var approvers = map[string][]string{"light": {"dana", "mallory"}, "regulated": {"alice", "bob", "quinn"}}

// A comparison is one change in both namespaces.
type comparison struct {
	*pair
	result
	// earlierJobs and earlierTwinJobs count the Jobs that completed before the change.
	earlierJobs, earlierTwinJobs int
	// approvalCount counts the approvals in this change, and isApproved is true once they satisfy the policy.
	approvalCount int
	isApproved    bool
	// mayStart is true once the status asks for no additional approval either, so that new code may start.
	mayStart bool
}

// compare makes a change in both namespaces, and fails the test for each finding that is no known difference.
func (p *pair) compare(t *testing.T, next change) *result {
	c := &comparison{pair: p, change: next}
	defer c.report(t) // also after t.Fatal
	p.state = nil
	for _, step := range []func(*testing.T){c.prepareNamespaces, c.changeTwin, c.changeOurs, c.judgeResult} {
		step(t)
		if c.skipReason != "" {
			break
		}
	}
	c.addFindings(judgePromotions(p.chart.policyName(), p.history.takePromotions()))

	// Another installation would have the same differences, so the test continues with them.
	differs := c.hasFinding(after) && next.verb != install
	if c.skipReason == "" && !c.helmFailed && !c.hasFinding(stuck) && !differs {
		p.state = next.to
		p.approveTemplates(c.ours)
	}
	if next.verb == install {
		for _, f := range c.findings {
			p.inherited.Insert(f.identify())
		}
	}
	return &c.result
}

func (c *comparison) report(t *testing.T) {
	t.Logf("%s under the policy %s: approvals: %d, Helm failed: %t", c.change.name, c.chart.policyName(), c.approvalCount, c.helmFailed)
	if c.skipReason != "" {
		t.Log(c.skipReason)
	}
	for _, f := range c.findings {
		known := c.explain(f)
		totals(t).addChartFinding(known)
		if known == nil {
			t.Errorf("%s\nwarnings in the status: %q", f, c.warningsInStatus(f.judge))
			continue
		}
		t.Logf("known difference %s: %s", known.id, f)
	}
	if len(c.findings) > 0 || c.helmFailed {
		t.Logf("Helm's messages:\n%s", c.messages)
	}
	if t.Failed() {
		c.saveEvidence(t)
		c.cluster.SaveArtifacts(t, c.namespace)
	}
}

// saveEvidence saves the twin, and the namespace as each judge saw it.
func (c *comparison) saveEvidence(t *testing.T) {
	if c.change.to != nil {
		t.Logf("values of %s/: %s", c.change.to.version, strings.Join(c.change.to.settings, ","))
	}
	save := func(name string, s snapshot) {
		text, err := yaml.Marshal(s)
		framework.Must(t, err)
		framework.Must(t, os.WriteFile(filepath.Join(framework.ArtifactDir(t), name+".yaml"), text, 0o644))
	}
	save(c.twin, c.plain)
	for j, s := range c.evidence {
		save(c.namespace+"-"+string(j), s)
		for _, release := range objectsOf[*v1alpha2.Release](s) {
			t.Logf("judge %s saw Release %s with %s", j, release.Name, framework.Describe(release))
		}
	}
}

func (p *pair) approveTemplates(s snapshot) {
	for _, object := range s {
		if templateOf(object) != nil {
			p.approved.Insert(s.codeOf(object))
		}
	}
}

func (c *comparison) prepareNamespaces(t *testing.T) {
	if c.change.from != nil {
		return
	}
	c.createNamespaces(t, c.change.verb)
	if c.change.verb != adopt {
		return
	}
	c.applyWithoutRelease(c.twin)
	c.applyWithoutRelease(c.namespace)
	if c.skipReason != "" {
		return
	}
	c.learnVariations(t)
	c.awaitPlainPods(t, func() string { return cmp.Or(c.ours.findTrouble(), c.plain.findTrouble()) })
	c.approveTemplates(c.ours)
	c.createPolicy(t, adopt)
}

func (c *comparison) applyWithoutRelease(namespace string) {
	dir := ""
	if c.change.to != nil {
		dir = filepath.Join(c.chart.dir, c.change.to.version)
	}
	if messages, err := c.applyChange(c.change, namespace, dir); err != nil {
		c.skipReason = fmt.Sprint("plain Helm fails too: ", err, ": ", messages[strings.LastIndex(messages, "\nError: ")+1:])
	}
}

// awaitPlainPods skips the change if its Pods do not run without Countersign either.
func (c *comparison) awaitPlainPods(t *testing.T, findTrouble func() string) {
	c.watchUntilSteady(t, func() (string, time.Duration) {
		if trouble := findTrouble(); trouble != "" {
			return trouble, 2 * convergenceTime
		}
		return "", 0
	})
	if trouble := findTrouble(); trouble != "" {
		c.skipReason = "also without Countersign, " + trouble
	}
}

func (c *comparison) changeTwin(t *testing.T) {
	c.plainBefore = c.cluster.takeSnapshot(t, c.twin)
	c.earlierTwinJobs = len(c.twinHistory.completedJobs())
	c.applyWithoutRelease(c.twin)
	if c.skipReason == "" {
		c.awaitPlainPods(t, func() string { return c.plain.findTrouble() })
	}
}

func (c *comparison) changeOurs(t *testing.T) {
	dir := ""
	if c.change.to != nil {
		dir = c.addRelease(t, c.change.to)
	}
	c.before = c.ours
	c.earlierJobs = len(c.history.completedJobs())
	c.history.takeNewPods()
	start := time.Now()
	messages, err := c.applyChange(c.change, c.namespace, dir)
	t.Logf("Helm took %s", time.Since(start).Round(time.Millisecond))
	c.messages = messages
	c.helmFailed = err != nil
}

func (c *comparison) judgeResult(t *testing.T) {
	if c.helmFailed {
		c.addFindings(judgeRefused(c.messages))
	}
	switch {
	case c.change.verb == uninstall:
		c.judgeWhenSteady(t, confirmationTime, func() []finding { return judgeGone(c.plain, c.ours) })
	case c.helmFailed: // Helm may have applied a part of the change
		c.judgeWhileWaiting(t, statusDelay)
		c.judgeWhenSteady(t, 0, func() []finding { return judgeStuckAfterDenial(c.ours) })
	default:
		hooksChanged := c.learnVariations(t)
		c.approveUntilStable(t, hooksChanged)
		if !c.hasFinding(stuck) {
			c.judgeOutcome(t)
		}
	}
	c.judgeActiveCode()
}

// judgeActiveCode adds its findings even if they do not persist. It does not apply to an adoption, in which Helm can change a
// Secret before the Release exists.
func (c *comparison) judgeActiveCode() {
	if !c.isApproved && c.change.verb != adopt {
		c.addFindings(judgeActiveCode(c.ours, c.approved))
	}
}

func (c *comparison) judgeOutcome(t *testing.T) {
	c.trackLeftOverServices()
	c.deleteServicesLeftByHelm(t)
	isExpected := func(f finding) bool {
		isLeftOver := c.leftOver.Has(f.object) && c.plain[f.object] == nil
		return isLeftOver || c.inherited.Has(f.identify())
	}
	c.judgeWhenSteady(t, confirmationTime, func() []finding {
		c.deleteFinishedPods(t)
		// Helm repeats a hook at each upgrade, and the operator only for each new revision.
		ourJobs := c.history.completedJobs()
		if c.isApproved {
			ourJobs = ourJobs[c.earlierJobs:]
		}
		return slices.Concat(
			judgeStuck(c.ours, c.change.to.options.Name),
			slices.DeleteFunc(judgeAfter(c.plain, c.ours, c.varying), isExpected),
			judgeLeftOver(c.plain, c.ours, c.leftOver),
			judgeJobs(c.twinHistory.completedJobs()[c.earlierTwinJobs:], ourJobs, c.varying),
			judgeRoutes(routesAfter, c.plain, c.ours),
		)
	})
}

// deleteServicesLeftByHelm follows the advice of the events, so that the other judges need no exception for these Services.
func (c *comparison) deleteServicesLeftByHelm(t *testing.T) {
	var advised []finding
	c.watchUntilSteady(t, func() (string, time.Duration) {
		c.events = c.cluster.readWarningEvents(t, c.namespace)
		advised = slices.DeleteFunc(judgeLeftByHelm(c.plain, c.ours), func(f finding) bool {
			return c.leftOver.Has(f.object) || c.explain(f) == nil
		})
		remaining := 0
		for _, service := range slices.DeleteFunc(objectsOf[*corev1.Service](c.ours), isAddedService) {
			if id := idOf(service); c.plain[id] == nil && !c.leftOver.Has(id) && !c.ours.isListed(id) {
				remaining++
			}
		}
		if len(advised) < remaining {
			return fmt.Sprint(advised, remaining), convergenceTime
		}
		return "", 0
	})
	c.addFindings(advised)
	for _, f := range advised {
		service := c.ours[f.object].(*corev1.Service).DeepCopy()
		framework.Must(t, c.cluster.Client(t, framework.Developer).Delete(framework.Context(), service))
	}
}

func (c *comparison) trackLeftOverServices() {
	if c.isApproved {
		c.leftOver.Clear()
		return
	}
	for _, service := range c.releaseIn(c.before).Spec.Services {
		c.leftOver.Insert("Service " + service.Name)
	}
	for _, service := range c.releaseIn(c.ours).Spec.Services {
		c.leftOver.Delete("Service " + service.Name)
	}
}

// learnVariations compares what Helm has just rendered for the two namespaces. It also reports whether a hook has new content.
func (c *comparison) learnVariations(t *testing.T) (hooksChanged bool) {
	c.revision++
	ofTwin := c.readRendered(t, c.twin)
	ours := c.readRendered(t, c.namespace)
	rendered := snapshotOf(ours)
	c.varying.learn(snapshotOf(ofTwin), rendered)

	earlier := c.hooks
	c.hooks = ""
	for _, job := range scaffold.All[*batchv1.Job](ours) {
		if hook.IsOfDeployment(job) {
			c.hooks += fmt.Sprint(leavesOf(job.Spec), rendered.codeOf(job))
		}
	}
	return c.hooks != earlier
}

// watchUntilSteady takes new snapshots, until observe has returned the same text for as long as it asks.
func (c *comparison) watchUntilSteady(t *testing.T, observe func() (text string, lasts time.Duration)) {
	last := ""
	since := time.Now()
	deadline := since.Add(5 * stuckTime) // a result that keeps changing counts as it is then
	framework.Must(t, wait.PollUntilContextCancel(framework.Context(), time.Second, true, func(context.Context) (bool, error) {
		c.plain = c.cluster.takeSnapshot(t, c.twin)
		c.ours = c.cluster.takeSnapshot(t, c.namespace)
		text, lasts := observe()
		if text != last {
			last = text
			since = time.Now()
		}
		return time.Since(since).Round(time.Second) >= lasts || time.Now().After(deadline), nil
	}))
}

// judgeWhenSteady adds the findings that persist. Without findings, it returns after holdsFor.
func (c *comparison) judgeWhenSteady(t *testing.T, holdsFor time.Duration, evaluate func() []finding) {
	var findings []finding
	c.watchUntilSteady(t, func() (string, time.Duration) {
		findings = slices.DeleteFunc(evaluate(), c.contains)
		if len(findings) == 0 {
			return "", holdsFor
		}
		if slices.ContainsFunc(findings, c.lacksFirstPod) {
			return fmt.Sprint(findings, " without a Pod"), firstPodDelay
		}
		return fmt.Sprint(findings), convergenceTime
	})
	c.addFindings(findings)
}

// lacksFirstPod reports whether a finding is about a workload or Job that this change has created, and that has not started.
func (c *comparison) lacksFirstPod(f finding) bool {
	object := c.ours[f.object]
	if object == nil || c.before[f.object] != nil || templateOf(object) == nil {
		return false
	}
	if job, isJob := object.(*batchv1.Job); isJob {
		return hook.HasHadNoPod(job)
	}
	return len(c.ours.groupByWorkload(c.ours.listRunning())[f.object]) == 0
}

func (c *comparison) judgeWhileWaiting(t *testing.T, holdsFor time.Duration) {
	c.judgeWhenSteady(t, holdsFor, func() []finding {
		c.judgeActiveCode()
		return append(judgeWaiting(c.before, c.ours, c.plain), judgeRoutes(routesWaiting, c.plain, c.ours)...)
	})
	c.judgeNewPods()
}

// judgeNewPods checks the Pods that were created since its last call, while approvals are missing.
func (c *comparison) judgeNewPods() {
	if c.chart.regulated && !c.mayStart {
		c.addFindings(judgeUnapproved(c.ours, c.history.takeNewPods(), c.approved))
	}
}

func (c *comparison) releaseIn(s snapshot) *v1alpha2.Release {
	if release, exists := s["Release "+c.change.to.options.Name].(*v1alpha2.Release); exists {
		return release
	}
	return &v1alpha2.Release{}
}

func (c *comparison) hasSwitched() bool {
	return c.releaseIn(c.ours).Status.Epoch != c.releaseIn(c.before).Status.Epoch
}

// maxApprovals ends a change whose Release keeps asking for approvals.
const maxApprovals = 9

// approveUntilStable approves as often as the status asks.
func (c *comparison) approveUntilStable(t *testing.T, hooksChanged bool) {
	for range maxApprovals {
		c.awaitRelease(t, hooksChanged)
		isStable := len(judgeStuck(c.ours, c.change.to.options.Name)) == 0
		if !c.isApproved && !isStable && !c.hasSwitched() {
			c.judgeWhileWaiting(t, confirmationTime)
		}
		c.judgeNewPods()
		approver := c.nextApprover()
		if approver == "" {
			break
		}
		c.approve(t, approver)
	}
	c.addFindings(judgeStuck(c.ours, c.change.to.options.Name))
}

// awaitRelease returns when the Release asks for an approval, is stable, or no longer moves.
func (c *comparison) awaitRelease(t *testing.T, hooksChanged bool) {
	c.watchUntilSteady(t, func() (string, time.Duration) {
		status := c.releaseIn(c.ours).Status
		if c.isApproved && status.Blockers.Find(v1alpha2.ReasonAwaitingApproval) == nil {
			c.mayStart = true
		}
		progress := fmt.Sprint(status.Phase, status.WaitingFor, status.Epoch)
		switch {
		case c.nextApprover() != "":
			return progress, 0
		case len(judgeStuck(c.ours, c.change.to.options.Name)) > 0:
			return progress, stuckTime
		case c.hasSwitched():
			return progress, 0
		case hooksChanged:
			return progress, hookDelay
		}
		return progress, statusDelay
	})
}

// nextApprover returns who has to approve now. It is empty if the status asks for no approval, or does not show the last one yet.
func (c *comparison) nextApprover() string {
	release := c.releaseIn(c.ours)
	status := release.Status
	asks := status.Phase == v1alpha2.PhaseAwaitingApproval && status.Blockers.Find(v1alpha2.ReasonAwaitingApproval) != nil
	if !asks || status.Candidate == nil || status.ObservedGeneration != release.Generation {
		return ""
	}
	people := approvers[c.chart.policyName()]
	given := len(c.history.approversOf(status.Candidate.Digest))
	if given == len(people) || !strings.HasPrefix(status.Approvals, fmt.Sprint(given, "/")) {
		return ""
	}
	return people[given]
}

func (c *comparison) approve(t *testing.T, user string) {
	release := c.releaseIn(c.ours)
	digest := release.Status.Candidate.Digest
	earlier := c.history.approversOf(digest)
	all := slices.Concat(earlier, []string{user})
	c.history.setApprovers(digest, all) // the promotion can arrive before the response
	if err := c.app(release.Name).TryApprove(t, user, digest); err != nil {
		c.history.setApprovers(digest, earlier)
		t.Logf("the approval by %s was denied: %v", user, err)
		// The candidate may just have changed. If not, the Release ends up stuck.
		c.watchUntilSteady(t, func() (string, time.Duration) { return "", confirmationTime })
		return
	}
	c.approvalCount++
	c.isApproved = c.isApproved || satisfiesPolicy(c.chart.policyName(), all)
}

// deleteFinishedPods removes the Pods of the chart's own Jobs, as time or the next upgrade would. Such a Pod can block a budget in
// the twin too, which would hide that a Pod of the operator does so.
func (c *comparison) deleteFinishedPods(t *testing.T) {
	for _, pod := range slices.Concat(objectsOf[*corev1.Pod](c.plain), objectsOf[*corev1.Pod](c.ours)) {
		isOfChart := pod.Labels[v1alpha2.ReleaseLabel] == "" || strings.HasPrefix(c.ours.workloadOf(pod), "CronJob ")
		if pod.Status.Phase == corev1.PodSucceeded && isOfChart {
			_ = c.cluster.Client(t, framework.Admin).Delete(framework.Context(), pod.DeepCopy()) // the next call tries again
		}
	}
}
