// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/framework"
)

const (
	// brokenTimeout is how long the team waits for a version that cannot start. As on plain Kubernetes, a timeout is a failure.
	brokenTimeout = 15 * time.Second

	// These are observation periods in seconds. The longest one ends with a rollback.
	shortObservation   = 1
	longObservation    = 20
	longestObservation = 600
)

func (r *run) perform(a action) {
	map[actionKind]func(action){
		installShop:     r.install,
		deploy:          r.deploy,
		deployBroken:    r.deployBroken,
		setImage:        r.setImage,
		scaleDeployment: r.scaleDeployment,
		scaleRelease:    r.scaleRelease,
		scaleInValues:   r.scaleInValues,
		rolloutVerb:     r.runRolloutVerb,
		goBack:          r.goBack,
		requestRollback: r.requestRollback,
		outage:          r.causeOutage,
		recreateRelease: r.recreateRelease,
		reinstall:       r.reinstall,
	}[a.kind](a)
}

// isQuiet reports whether the team's manifests are those that serve.
func (r *run) isQuiet() bool { return r.written.content() == r.approved.content() && !r.isStopped }

func (r *run) optionsOf(a action, timeout time.Duration) writeOptions {
	options := writeOptions{releaseFirst: a.releaseFirst}
	if a.wait == helmWait && r.tool.isHelm() {
		options.wait = timeout
	}
	return options
}

func (r *run) rolloutStatus(timeout time.Duration) receipt {
	return r.kubectl("rollout", "status", "deployment/"+r.written.Workloads[frontend].Name, "--timeout="+timeout.String())
}

func (r *run) install(a action) {
	v := firstValues()
	v.setTags(fmt.Sprint("v", a.n))
	if r.lacksDatabase {
		toggleDatabase(&v, a)
	}
	v.Migration = r.supported(r.migration)
	v.Collector = r.cluster.collectorURL
	v.Simulated = !r.cluster.RunsContainers()
	v.SuspendInRelease = r.tool == helm3
	r.revisions = map[int]values{}
	r.contents.Insert(v.content())
	r.approved = &v
	options := r.optionsOf(a, patience)

	if r.adopted {
		plain := v.clone()
		plain.HasRelease = false
		r.users.expectInstallation(plain)
		r.mustSucceed(r.write(plain, options))
		r.updateTwin(v.Migration == migrationAsJob)
		r.compare(settled, situation{})
		r.users.expect(v)
	} else {
		options.wait = 0 // nothing serves until the approval
	}
	v.RevisionServices = r.revisionServices // adopted Pods never have the setting
	r.contents.Insert(v.content())
	r.mustSucceed(r.write(v.clone(), options))
	r.mustSucceed(r.plugin("wait", "--for=tested", "--timeout="+patience.String()))

	if !r.adopted {
		r.users.expectInstallation(v)
	}
	r.users.allowOutageOfDatabase() // The onboarding replaces each Pod.
	r.vote(r.app.TryApprove)
	r.updateTwin(v.Migration != migrationAsHook) // helm install runs no pre-upgrade hook
	r.awaitRolloutOfDatabase()
	r.awaitRelease()
	r.previous = nil
}

// supported replaces a hook for a tool that has none.
func (r *run) supported(migration string) string {
	if migration == migrationAsHook && !r.tool.isHelm() {
		return migrationAsJob
	}
	return migration
}

// planDeployment returns the values that an action deploys. They differ from all earlier ones, so they need an approval.
func (r *run) planDeployment(a action) values {
	next := r.written.clone()
	if r.isStopped {
		next = r.approved.withScaleOf(*r.written)
		next.HasRelease = true
	}
	for _, e := range a.edits {
		edits[e](&next, a)
	}
	if a.databaseEdit != "" {
		databaseEdits[a.databaseEdit](&next, a)
	}
	if a.togglesRevisionServices {
		next.RevisionServices = !next.RevisionServices
	}
	next.Migration = r.supported(next.Migration)
	r.protectUnlisted(&next)

	next.Observation = shortObservation
	if a.observes {
		next.Observation = longObservation
	}
	if a.verdict == failLater && r.canRollBackFrom(next) && r.cluster.RunsContainers() {
		next.Observation = longestObservation
	}
	if r.isStopped || r.contents.Has(next.content()) {
		edits[newVersion](&next, a)
		r.protectUnlisted(&next)
	}
	return next
}

// protectUnlisted undoes changes that would rightly need no approval, so that the twin does not have to follow them.
func (r *run) protectUnlisted(next *values) {
	w := next.Workloads[admin]
	switch {
	case r.approved.isUnlisted(admin):
		kept := *r.approved.Workloads[admin]
		kept.Unlisted = w == nil || w.Unlisted
		next.Workloads[admin] = &kept
		next.addService(admin, admin)
	case w != nil && (r.approved.Workloads[admin] == nil || r.approved.Workloads[admin].Name != w.Name):
		w.Unlisted = false
	}
}

// canRollBackFrom is false if some values adopt a running workload, because the previous revision then has no Pods for it.
func (r *run) canRollBackFrom(next values) bool {
	return !r.approved.isUnlisted(admin) || next.isUnlisted(admin)
}

func (r *run) deploy(a action) {
	next := r.planDeployment(a)
	r.replacePipeline()
	if a.triesHelmWait {
		r.tryHelmWait(next)
	}
	result := r.write(next, r.withoutWaitForApprovers(r.optionsOf(a, patience), next))
	r.mustSucceed(result)
	r.warnings = append(r.warnings, result.output)
	r.decide(a, situation{told: result.output})
}

func (r *run) setImage(a action) {
	if r.isStopped || r.written.running(a.role) == nil || a.role == cron || r.approved.isUnlisted(a.role) {
		a.edits = []edit{newVersion}
		r.deploy(a)
		return
	}
	next := r.written.clone()
	w := next.Workloads[a.role]
	w.Tag = fmt.Sprint("v", a.n)
	r.replacePipeline()
	r.written = &next
	r.hasDrifted = true
	r.mustSucceed(r.kubectl("set", "image", "deployment/"+w.Name, "app="+imageRepository+":"+w.Tag))
	r.decide(a, situation{})
}

// decide takes the written values, which are good, to the gate. There, people do what the action says.
func (r *run) decide(a action, s situation) {
	next := r.written.clone()
	r.contents.Insert(next.content())
	r.isStopped = false
	if a.wait == rolloutStatus {
		r.mustSucceed(r.rolloutStatus(patience))
	}
	r.mustSucceed(r.plugin("wait", "--for=tested", "--timeout="+patience.String()))
	if a.watches {
		r.startPipeline()
	}
	r.compare(beforeApproval, s)
	r.judgePending(s)
	r.judgeWaitingDatabase(mustNotBeServed)

	switch a.verdict {
	case ignore:
	case reject:
		r.vote(func(t framework.T, user, digest string) error { return r.app.TryApprove(t, user, "reject:"+digest) })
		r.isStopped = true
		r.replacePipeline()
		if result := r.plugin("wait", "--timeout="+brokenTimeout.String()); result.err == nil {
			r.judge(wrongExitCode(result, mustNotBeServed), s)
		}
		r.judgeWaitingDatabase(mustNotTimeOut)
		r.compare(beforeApproval, s)
	default:
		r.promote(a, next)
	}
}

// vote reads the digest as an approver does. If an author is unknown, the policy requires a second person.
func (r *run) vote(send func(t framework.T, user, digest string) error) {
	status := r.app.Release(r.t).Status
	if status.Candidate == nil {
		r.mustSucceed(receipt{command: "read the candidate's digest", err: errors.New("there is no candidate")})
		return
	}
	if *slow {
		r.judgeAuthors(&status)
	}
	people := []string{framework.QA}
	if strings.HasSuffix(status.Approvals, "/2") {
		people = append(people, framework.Security)
	}
	for _, user := range people {
		err := send(r.t, user, status.Candidate.Digest)
		result := receipt{command: user + " votes on " + status.Candidate.Digest, output: fmt.Sprint(err), err: err}
		r.transcribe("%s", result)
		r.mustSucceed(result)
	}
}

func (r *run) promote(a action, next values) {
	earlier := r.approved
	r.previous = nil
	if r.canRollBackFrom(next) {
		r.previous = earlier
	}
	r.approved = &next
	r.users.expect(*earlier, next)
	r.vote(r.app.TryApprove)
	r.updateTwin(next.Migration != migrationAsHook || r.hasUpgraded) // kubectl set image runs no hook
	if changesDatabase(*earlier, next) {
		r.awaitRolloutOfDatabase()
	}
	r.awaitRelease()

	switch next.Observation {
	case longestObservation:
		// A rollback would keep the broken Pods of an unchanged in-place backend.
		switch {
		case a.role != backend || next.Workloads[backend].InPlace:
			r.failAfterPromotion("/fail", frontend)
		case earlier.callsOwnBackend(): // it keeps working, so the rollback needs no request
			r.failAfterPromotion("/break", backend)
		default:
			r.breakBackend()
		}
	case shortObservation:
		r.mustSucceed(r.plugin("wait", "--for=stable", "--timeout="+patience.String()))
		if r.tool.isHelm() {
			r.deleteServicesLeftByHelm()
		} else {
			r.deleteOtherServices(r.namespace, next)
		}
		r.await(situation{}, compareServices)
	}
}

// awaitRelease waits as a pipeline does, and then until the approved values serve.
func (r *run) awaitRelease() {
	r.mustSucceed(r.plugin("wait", "--timeout="+patience.String()))
	if r.pipeline != nil {
		framework.EventuallyWithin(r.t, patience, "the pipeline's wait has ended", func() error {
			if !r.pipeline.isDone() {
				return errors.New("it still runs, although its version is released")
			}
			return nil
		})
		r.mustSucceed(r.pipeline.result)
		r.pipeline = nil
	}
	r.compare(settled, situation{})
	r.users.expect(*r.approved)
}

// failAfterPromotion makes a new workload fail during its observation. The twin repeats the rollback that must follow.
func (r *run) failAfterPromotion(path, role string) {
	pipeline := r.startInBackground(r.pluginCommand("wait", "--for=stable", "--timeout="+patience.String()))
	r.users.setFailing(true)
	r.post(path, r.servingPods(role))
	r.repeatRollback(func() {})
	r.users.setFailing(false)
	r.replaced = append(r.replaced, pipeline)
}

// breakBackend makes the frontends of both revisions unready. So the rollback that on-call requests cannot wait for its frontend.
func (r *run) breakBackend() {
	r.users.setFailing(true)
	r.post("/break", r.servingPods(backend))
	r.awaitAvailable(metav1.ConditionFalse)
	r.repeatRollback(func() { r.mustSucceed(r.plugin("rollback", "--yes")) })
	r.users.setFailing(false)
}

// repeatRollback expects a rollback that leaves the team's manifests as they are.
func (r *run) repeatRollback(cause func()) {
	failed := *r.approved
	r.approved = new(r.previous.withScaleOf(failed))
	r.previous = nil
	r.isStopped = true
	r.replacePipeline()
	r.users.expect(failed, *r.approved)
	cause()
	r.updateTwin(false)
	r.compare(settled, situation{})
	r.users.expect(*r.approved)
}

func (r *run) requestRollback(a action) {
	// The judges of objects name workloads as the Release's spec does, so they need a rollback that restores that too.
	if r.previous == nil || !r.cluster.RunsContainers() {
		r.goBack(a)
		return
	}
	r.repeatRollback(func() {
		epoch := r.app.Release(r.t).Status.Epoch
		r.mustSucceed(r.plugin("rollback", "--yes"))
		// Both versions can give the same responses. The next action must still come after the rollback.
		framework.EventuallyWithin(r.t, patience, "the rollback has begun", func() error {
			if r.app.Release(r.t).Status.Epoch == epoch {
				return errors.New("the epoch is the same")
			}
			return nil
		})
	})
}

// servingPods returns the URLs of the Pods behind a Service.
func (r *run) servingPods(name string) (urls []string) {
	s := r.cluster.takeSnapshot(r.t, r.namespace)
	for _, endpoints := range s.endpointsOf(s["Service "+name].(*corev1.Service)) {
		for _, e := range endpoints {
			urls = append(urls, "http://"+net.JoinHostPort(e.pod.Status.PodIP, strconv.Itoa(int(e.port))))
		}
	}
	return sets.List(sets.New(urls...))
}

func (r *run) post(path string, urls []string) {
	for _, url := range urls {
		_, err := r.cluster.send(framework.Context(), http.MethodPost, url+path)
		r.transcribe("POST %s%s: %v", url, path, err) // the operator may have terminated the Pod by now
	}
}

func (r *run) deployBroken(a action) {
	if a.choice%3 == 2 && r.isQuiet() && r.written.running(worker) != nil {
		r.deployBrokenWorker(a)
		return
	}
	next := r.written.clone()
	next.setTags(pick(a, missingTag, crashingTag))
	next.Setting = fmt.Sprint("s", a.n)
	r.protectUnlisted(&next)
	r.replacePipeline()
	r.isStopped = true

	options := r.withoutWaitForApprovers(r.optionsOf(a, brokenTimeout), next)
	result := r.write(next, options)
	r.warnings = append(r.warnings, result.output)
	s := situation{told: result.output, usesHelm3: r.tool == helm3}
	needsOtherWait := options.wait == 0
	if needsOtherWait {
		r.mustSucceed(result)
	} else if result.err == nil {
		needsOtherWait = r.judge(wrongExitCode(result, mustNotStart), s) != nil
	}
	if needsOtherWait {
		if a.wait == noWait {
			result = r.plugin("wait", "--for=tested", "--timeout="+brokenTimeout.String())
		} else {
			result = r.rolloutStatus(brokenTimeout)
		}
		if result.err == nil {
			r.judge(wrongExitCode(result, mustNotStart), situation{})
		}
	}
	r.compare(beforeApproval, situation{})
}

// deployBrokenWorker breaks only an in-place workload, so nothing can fail before the approval.
func (r *run) deployBrokenWorker(a action) {
	next := r.written.clone()
	broken := next.Workloads[worker]
	broken.Tag = crashingTag
	r.replacePipeline()
	r.isStopped = true

	options := r.optionsOf(a, patience)
	result := r.write(next, options)
	r.mustSucceed(result)
	r.warnings = append(r.warnings, result.output)
	if options.wait > 0 {
		r.judge(wrongExitCode(result, mustNotStart), situation{told: result.output, onlyLateWorkloadIsBroken: true})
	}
	result = r.plugin("wait", "--for=tested", "--timeout="+patience.String())
	r.mustSucceed(result)
	if !strings.Contains(result.output, "has not run in Deployment "+broken.Name) || strings.Contains(result.output, "is tested") {
		r.judge(wrongExitCode(result, mustNotStart), situation{})
	}
	if result = r.kubectl("rollout", "status", "deployment/"+broken.Name, "--timeout=3s"); result.err == nil {
		r.judge(wrongExitCode(result, mustNotStart), situation{})
	}
	r.compare(beforeApproval, situation{})
}

// goBack withdraws the written values if they do not serve, and otherwise returns to the previous ones. Neither needs an approval.
func (r *run) goBack(a action) {
	active := *r.approved
	target := active
	if r.isQuiet() {
		if r.previous == nil {
			return
		}
		target = *r.previous
		r.previous = nil
	}
	target = target.withScaleOf(active)
	options := r.optionsOf(a, patience)
	for number, v := range r.revisions {
		if v.content() == target.content() && v.HasRelease && number > options.revision {
			options.revision = number
			target = v.clone()
		}
	}
	r.replacePipeline()
	r.isStopped = false
	r.approved = &target
	r.users.expect(active, target)

	s := situation{told: strings.Join(r.warnings, "\n"), rollsBackWithHelm3: r.tool == helm3 && options.revision > 0}
	written := r.written
	latest := r.latestHelmRevision()
	result := r.write(target.clone(), options)
	if result.err != nil && r.findDifference(wrongExitCode(result, mustWork), s) != nil {
		r.judge(wrongExitCode(result, mustWork), s)
		if undo := r.helm("", "rollback", "shop", strconv.Itoa(latest), "--history-max=0"); undo.err != nil {
			r.judge(wrongExitCode(undo, mustWork), s)
			r.mustSucceed(r.runHelm(written.clone(), writeOptions{}))
		}
		r.written = written
		options.revision = 0
		result = r.write(target.clone(), options)
	}
	r.mustSucceed(result)
	r.warnings = append(r.warnings, result.output)
	r.updateTwin(false)
	r.approveFreedNodePort(target)
	r.awaitRelease()
}

const needsApproval = "needs an approval"

// approveFreedNodePort is for earlier manifests without a node port. Their traffic has to return before any approval.
func (r *run) approveFreedNodePort(target values) {
	svc := &corev1.Service{}
	key := client.ObjectKey{Namespace: r.namespace, Name: frontend}
	framework.Must(r.t, r.cluster.Client(r.t, framework.Developer).Get(framework.Context(), key, svc))
	if svc.Spec.Type != corev1.ServiceTypeNodePort || target.service(frontend).Type == string(svc.Spec.Type) {
		return
	}
	r.compare(settled, situation{})
	r.app.AwaitCandidate(r.t)
	r.judge(finding{judge: settled, object: "Release shop", details: []string{needsApproval}}, situation{freesNodePort: true})
	r.vote(r.app.TryApprove)
	r.previous = nil
}

// scalable returns the role that an action scales. The Deployment must serve under the name that the manifests have.
func (r *run) scalable(a action) (role string, ok bool) {
	for _, role := range []string{a.role, frontend, backend} {
		written := r.written.running(role)
		serving := r.approved.running(role)
		if role != cron && written != nil && serving != nil && written.Name == serving.Name {
			return role, true
		}
	}
	return "", false
}

// otherReplicas returns a number from 1 to 3 that changes both the manifests and what serves.
func (r *run) otherReplicas(a action, role string) int {
	isCurrent := func(n int) bool {
		return n == r.written.Workloads[role].Replicas || n == r.inTwin.Workloads[role].Replicas
	}
	return pick(a, slices.DeleteFunc([]int{1, 2, 3}, isCurrent)...)
}

func (r *run) scaleDeployment(a action) {
	role, ok := r.scalable(a)
	if !ok {
		return
	}
	replicas := r.otherReplicas(a, role)
	result := r.kubectl("scale", "deployment", r.written.Workloads[role].Name, fmt.Sprint("--replicas=", replicas))
	if result.err != nil && r.releaseOverrides(role) && strings.Contains(result.output, scaleReleaseAdvice) {
		r.setReleaseReplicas(replicas)
		return
	}
	r.mustSucceed(result)
	r.hasDrifted = true
	r.written.Workloads[role].Replicas = replicas // the team also updates its manifests
	if r.releaseOverrides(role) {                 // A command that succeeds has to take effect.
		r.releaseReplicas = replicas
	}
	r.expectScale(role, replicas)
}

const scaleReleaseAdvice = "kubectl scale release"

// releaseOverrides reports whether the team has moved the replicas of a workload into the Release.
func (r *run) releaseOverrides(role string) bool { return role == frontend && r.releaseReplicas > 0 }

func (r *run) scaleInValues(a action) {
	role, ok := r.scalable(a)
	if !ok || !r.isQuiet() {
		return
	}
	next := r.written.clone()
	if a.role == cron {
		next.Suspend = !next.Suspend
		r.approved.Suspend = next.Suspend
		r.mustSucceed(r.write(next, r.optionsOf(a, patience)))
		r.updateTwin(false)
		r.compare(settled, situation{})
		return
	}
	replicas := r.otherReplicas(a, role)
	next.Workloads[role].Replicas = replicas
	result := r.write(next, r.optionsOf(a, patience))
	r.mustSucceed(result)
	printsWarnings := r.tool != anyOrder && !*slow
	if r.releaseOverrides(role) && printsWarnings && !strings.Contains(result.output, scaleReleaseAdvice) {
		r.judge(wrongExitCode(result, "an apply of replicas that the Release overrides, without a warning"), situation{})
	}
	r.expectScale(role, replicas)
}

// expectScale scales the twin as well.
func (r *run) expectScale(role string, replicas int) {
	r.approved.Workloads[role].Replicas = replicas
	r.updateTwin(false)
	r.compareScale(situation{})
}

// compareScale compares after scaling, which also applies to the active revision while a candidate waits.
func (r *run) compareScale(s situation) *difference {
	if !r.cluster.RunsContainers() && !r.isQuiet() {
		r.awaitTwin()
		return r.await(s, func(twin, ours snapshot) []finding {
			isAboutWorkload := func(f finding) bool { return !strings.HasPrefix(f.object, "Service ") }
			return slices.DeleteFunc(r.compareObjects(settled, twin, ours), isAboutWorkload)
		})
	}
	return r.compare(settled, s)
}

func (r *run) scaleRelease(a action) { r.setReleaseReplicas(r.otherReplicas(a, frontend)) }

func (r *run) setReleaseReplicas(replicas int) {
	r.releaseReplicas = replicas
	r.mustSucceed(r.kubectl("scale", "release", "shop", fmt.Sprint("--replicas=", replicas)))
	r.updateTwin(false)
	r.compareScale(situation{})
}

// runRolloutVerb tries a habit from plain Kubernetes. A restart must then work in the way that the docs name.
func (r *run) runRolloutVerb(a action) {
	verb := pick(a, "restart", "restart", "pause")
	result := r.kubectl("rollout", verb, "deployment/"+r.written.Workloads[frontend].Name)
	if result.err == nil {
		r.t.Fatalf("the seed cannot continue, because the operator has not paused the Deployment: %s", result)
	}
	r.judge(wrongExitCode(result, mustWork), situation{told: result.output, isRolloutVerb: true})
	if verb == "pause" {
		return
	}

	before := sets.New(r.servingPodNames()...)
	r.users.allowOutageOfDatabase()
	r.mustSucceed(r.plugin("restart"))
	r.await(situation{}, func(_, _ snapshot) []finding {
		if before.HasAny(r.servingPodNames()...) {
			return []finding{{judge: settled, object: "Service frontend", details: []string{"has the same Pods as before the restart"}}}
		}
		return nil
	})
	r.awaitReplacement(r.before.databasePods())
	r.compareScale(situation{})
}

func (r *run) servingPodNames() (names []string) {
	s := r.cluster.takeSnapshot(r.t, r.namespace)
	for _, endpoints := range s.endpointsOf(s["Service "+frontend].(*corev1.Service)) {
		for _, e := range endpoints {
			names = append(names, e.pod.Name)
		}
	}
	return names
}

// causeOutage makes all Pods of a Service fail for a while, after the observation. Only the condition Available has to react.
func (r *run) causeOutage(a action) {
	if !r.cluster.RunsContainers() || !r.isQuiet() {
		return
	}
	r.mustSucceed(r.plugin("wait", "--for=stable", "--timeout="+patience.String()))
	pods := r.servingPods(pick(a, frontend, backend))
	r.users.setFailing(true)
	r.post("/fail", pods)
	r.awaitAvailable(metav1.ConditionFalse)
	r.post("/recover", pods)
	r.compare(settled, situation{})
	r.users.setFailing(false)
	r.awaitAvailable(metav1.ConditionTrue)
}

// awaitAvailable gives the users the time to judge the condition.
func (r *run) awaitAvailable(want metav1.ConditionStatus) {
	r.await(situation{}, func(_, _ snapshot) []finding {
		if c := r.cluster.availableCondition(r.namespace); c == nil || c.Status != want {
			return []finding{{judge: availability, object: "Release shop", details: []string{"never gets Available=" + string(want)}}}
		}
		return nil
	})
}

// recreateRelease removes the Release from the manifests, and adds it again. Users must not notice, and nobody has to approve.
func (r *run) recreateRelease(a action) {
	if !r.isQuiet() || r.written.Migration == migrationAsHook { // without a Release, nothing holds a hook
		return
	}
	with := r.written.clone()
	without := with.clone()
	without.HasRelease = false
	r.mustSucceed(r.write(without, writeOptions{}))
	r.mustSucceed(r.kubectl("wait", "--for=delete", "release/shop", "--timeout="+patience.String()))
	if r.cluster.RunsContainers() {
		r.compare(settled, situation{})
	}
	r.releaseReplicas = 0
	r.mustSucceed(r.write(with, r.optionsOf(a, patience)))
	r.updateTwin(false)
	r.awaitRelease()
}

func (r *run) reinstall(a action) {
	r.replacePipeline()
	r.users.expect()
	if !r.tool.isHelm() {
		r.mustSucceed(r.kubectlWith(r.written.render(releaseTemplate, shopTemplate), "delete", "--ignore-not-found"))
		r.deleteOtherServices(r.namespace, values{})
	} else {
		args := []string{"uninstall", "shop"}
		if a.wait == helmWait {
			args = append(args, "--wait", "--timeout="+patience.String())
		}
		r.mustSucceed(r.helm("", args...))
		r.mustSucceed(r.kubectl("delete", "release", "shop", "--ignore-not-found"))
	}
	r.await(situation{}, func(_, ours snapshot) []finding { return findRunning(ours) })
	if r.adopted { // Without a Release, a new Service reaches terminating Pods until others are ready, as on plain Kubernetes.
		r.mustSucceed(r.kubectl("wait", "pods", "--for=delete", "--field-selector=status.phase=Running", "--timeout="+patience.String()))
	}

	r.written = nil
	r.isStopped = false
	r.releaseReplicas = 0
	r.install(a)
}
