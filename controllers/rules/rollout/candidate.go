// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
)

// candidate is the stage for the newest revision of the spec, until it is promoted.
type candidate struct {
	stage
	inspection *inspection
	traffic    *traffic
	serving    *serving
	status     *v1alpha1.CandidateStatus
	sequence   int64
	rolledBack *v1alpha1.RolledBackStatus
	// checks are the results before the switch.
	checks checkList
	// requests are the requests of people that the operator cannot carry out. Unlike alarms, they do not stop the candidate.
	requests []fault
	// replaces is true when this decision replaces the Deployment of the previous revision.
	replaces bool
}

func recordedCandidate(i *inspection, t *traffic, a *serving, st *v1alpha1.ReleaseStatus) *candidate {
	return &candidate{
		stage: stage{World: t.World}, inspection: i, traffic: t, serving: a,
		status: st.Candidate, sequence: st.Sequence, rolledBack: st.RolledBack, checks: checksOf(st, v1alpha1.StageBeforeSwitch),
	}
}

// advance takes the next step for the newest revision of the spec.
func (c *candidate) advance() {
	c.afterSwitch()
	c.pick()
	c.abort()
	c.retry()
	c.undo()
	c.followVeto()
	c.prepare()
}

// afterSwitch ends a candidate that was promoted, and halts one that was rolled back.
func (c *candidate) afterSwitch() {
	sw := c.traffic.landed
	if sw == nil {
		return
	}
	switch failed := c.serving.failed; {
	case sw.Reason.Promotes():
		c.rolledBack = nil
		if c.status != nil && c.status.Digest == sw.To.Digest {
			c.status = nil
		}
	case failed != nil:
		c.recordRollback(failed)
		c.haltFailed(failed, sw.Message)
	case sw.Reason == v1alpha1.SwitchRollback && c.status != nil:
		c.halt(v1alpha1.ReasonRolledBack, sentences(sw.Message, tryAgain)) // the promotion did not finish
	}
}

// haltFailed turns the failed revision into a halted candidate. If the spec has a newer revision,
// the authors of the failed one become authors of that, because it contains their changes.
func (c *candidate) haltFailed(failed *v1alpha1.ActiveStatus, why string) {
	if c.status == nil && failed.Revision == c.Revision {
		c.status = &v1alpha1.CandidateStatus{
			Color: failed.Color, Digest: failed.Digest, Revision: failed.Revision, TemplateHash: failed.TemplateHash,
			SpecRevision: failed.SpecRevision, Config: failed.Config, Images: failed.Images,
			Sequence: failed.Sequence, ObservedGeneration: c.Release.Generation, Authors: failed.Authors, StartTime: failed.StartTime,
		}
		next := tryAgain
		if c.undoable(c.rolledBack) {
			next += ". If the rollback was a mistake, a person can undo it within 24 hours: " + c.undoCommand(c.rolledBack)
		}
		c.halt(v1alpha1.ReasonRolledBack, sentences(clip(why, 600), next))
		return
	}
	if c.status == nil {
		c.status = c.fresh(failed.Color)
	}
	c.status.Color = failed.Color
	c.status.Authors = allAuthors(c.status.Authors, failed.Authors)
}

// pick makes the newest revision of the spec the candidate, and computes its digest from the
// Deployment in its color.
//
//guard:i1
func (c *candidate) pick() {
	if c.status != nil && c.Authors.Known {
		c.status.Authors = allAuthors(c.status.Authors, c.Authors.Names) // also while the spec has faults
	}
	if c.traffic.busy() || len(c.Problems) > 0 || len(c.Config.Missing) > 0 {
		return
	}
	if a := c.serving.active; a != nil && a.Revision == c.Revision {
		c.status = nil
		return
	}
	if c.collecting() && c.status.Revision != c.Revision {
		c.sequence-- // no digest has this number yet
		c.supersede()
		if warning := c.irreversibleWarning(); warning != "" {
			c.note(false, NoticeCandidateDetected, warning)
		}
		return
	}
	if first := c.status == nil; first || c.status.Revision != c.Revision {
		c.supersede()
		c.note(false, NoticeCandidateDetected, sentences(fmt.Sprintf("The operator prepares revision %d in %s", c.status.Sequence, c.status.Color), c.irreversibleWarning()))
		if first && !c.PostponedSince.IsZero() { // a postponed decision has found it before
			c.status.StartTime = *wholeSeconds(c.PostponedSince)
			c.refreshDigest()
		}
		return
	}
	c.status.Color = c.idle()
	c.addConfigAuthors()
	c.refreshDigest()
}

// collectFor is how long a candidate waits for more changes. Its start is recorded in whole seconds, so
// it waits at least one second.
const collectFor = 2 * time.Second

// collecting reports whether the candidate still waits for more changes, because so far only ConfigMaps or Secrets
// have changed. One kubectl apply writes them and then the Release, and that should make one revision.
//
//guard:i1
func (c *candidate) collecting() bool {
	st, a := c.status, c.serving.active
	return st != nil && st.Digest == "" && st.Halted == nil && a != nil && st.SpecRevision == a.SpecRevision && !c.due(st.StartTime.Add(collectFor))
}

// addConfigAuthors adds the people who changed the ConfigMaps and Secrets, and says if it is unknown who
// changed them or the adopted Deployment. If the status cannot hold
// all of them, the author counts as unknown, so that nobody can stop the candidate with many accounts.
// earlier has the objects of a candidate that this decision replaces.
//
//guard:i6
func (c *candidate) addConfigAuthors(earlier ...v1alpha1.ConfigCopy) {
	authors, unknown := c.configAuthors(c.serving.active)
	if !c.addAuthors(authors) {
		unknown = "the ConfigMaps and Secrets"
	}
	if a := c.serving.active; a != nil {
		unknown = cmp.Or(c.addResetAuthors(a.Config, earlier), unknown)
	}
	if strings.HasSuffix(c.status.UnknownAuthorOf, changedBack) {
		unknown = c.status.UnknownAuthorOf // only the status remembers this change
	}
	if c.serving.active == nil {
		const adopted = "Deployment "
		if o := c.serving.adopted; o != nil && o.Changed {
			unknown = adopted + o.Name
		} else if strings.HasPrefix(c.status.UnknownAuthorOf, adopted) {
			unknown = c.status.UnknownAuthorOf // somebody may remove the reference and add it again
		}
	}
	c.status.UnknownAuthorOf = cmp.Or(unknown, approval.ChangedByProgram(c.People, c.status.Authors))
}

// addAuthors adds authors to the candidate if the status can hold all of them.
//
//guard:i6
func (c *candidate) addAuthors(names []string) (fits bool) {
	all := union(c.status.Authors, names)
	if len(all) > authorLimit {
		return false
	}
	c.status.Authors = all
	return true
}

// idle is the color for the next candidate.
func (c *candidate) idle() v1alpha1.Color { return c.idleColor(c.serving.active, c.status) }

func (c *candidate) fresh(color v1alpha1.Color) *v1alpha1.CandidateStatus {
	c.sequence++
	next := &v1alpha1.CandidateStatus{
		Color: color, Revision: c.Revision, SpecRevision: c.SpecRevision, Sequence: c.sequence,
		Config:             slices.Clone(c.Config.Wanted),
		ObservedGeneration: c.Release.Generation, StartTime: c.now(),
	}
	if c.Authors.Known {
		next.Authors = allAuthors(nil, c.Authors.Names)
	}
	return next
}

// supersede replaces a candidate that was not promoted, if there is one. Its authors are authors of the next
// candidate as well, because that contains their changes. addConfigAuthors decides whether an unknown author stays.
func (c *candidate) supersede() {
	next := c.fresh(c.idle())
	var earlier []v1alpha1.ConfigCopy
	if c.status != nil {
		next.Authors = allAuthors(next.Authors, c.status.Authors)
		next.UnknownAuthorOf, earlier = c.status.UnknownAuthorOf, c.status.Config
	}
	c.status = next
	c.addConfigAuthors(earlier...)
}

// refreshDigest computes the digest once the Deployment of the candidate exists. The candidate
// gets a new revision number and digest when something else changes that approvals cover:
// the ports of a Service, or a policy that becomes less strict. A veto is a vote on the digest, so the
// digest stays the same until the veto is withdrawn.
//
//guard:i1
func (c *candidate) refreshDigest() {
	st, w := c.status, c.Workload(c.status.Color)
	if !deployed(st, w) || c.undoing() || c.lostDigest(w) != "" || len(c.inspection.blockers)+len(c.serving.blockers) > 0 || !c.servicesThere() {
		return
	}
	adopted := (&v1alpha1.ReleaseStatus{Active: c.serving.active, Adopted: c.serving.adopted}).AdoptedContent()
	policies := c.covered(st)
	d, err := c.contentDigest(st.Sequence, w, policies, adopted)
	if err == nil && st.Digest != "" && d != st.Digest {
		if c.mayBeVetoed() {
			st.ObservedGeneration = c.Release.Generation
			return
		}
		c.sequence++
		st.Sequence, st.ReadyTime, st.TestTime = c.sequence, nil, nil
		st.VotesEndedBy = votesEndedBy(st.Policies, policies)
		c.note(true, NoticeCandidateDetected, "The candidate needs new approvals, because "+st.VotesEndedBy+" changed")
		policies = approval.Requirements(c.Policies)
		d, err = c.contentDigest(st.Sequence, w, policies, adopted)
	}
	if err != nil {
		c.block(v1alpha1.ReasonInvalidSpec, "The operator cannot compute a digest of this revision: "+err.Error())
		return
	}
	st.Digest, st.TemplateHash, st.ObservedGeneration = d, w.TemplateHash, c.Release.Generation
	st.Policies = policyJSON(policies)
}

// mayBeVetoed reports whether a new digest could end a veto. Without a policy or without known authors,
// the operator counts no votes, so each rejection may be a veto.
//
//guard:i6
func (c *candidate) mayBeVetoed() bool {
	rejects := func(v approval.Vote) bool { return v.Decision == approval.Reject && v.Digest == c.status.Digest }
	outcome := c.evaluate(c.status).Outcome
	return outcome == approval.Rejected || outcome == approval.Blocked && slices.ContainsFunc(c.Votes, rejects)
}

// deployed reports whether a Deployment has the template of the candidate, unchanged since
// the digest was computed. Each revision counts its own restarts, so a candidate has none.
//
//guard:i2
func deployed(c *v1alpha1.CandidateStatus, w Workload) bool {
	return w.Exists && !w.Foreign && w.Revision == c.Revision && w.Restarts == 0 &&
		(c.TemplateHash == "" || c.TemplateHash == w.TemplateHash)
}

// workable reports whether the operator may change the idle color for the candidate.
//
//guard:i2
func (c *candidate) workable() bool {
	return c.mayContinue() && !c.traffic.busy() && c.traffic.fenced() && !c.serving.keepsPrevious() &&
		!c.traffic.lateSwitch() && c.serving.restoring == nil && !c.traffic.reachable(c.status.Color)
}

// mayContinue reports whether there is a candidate that is not halted, vetoed, paused or blocked.
//
//guard:i2
func (c *candidate) mayContinue() bool {
	return c.status != nil && c.status.Halted == nil && c.status.VetoTime == nil && !c.spec().Paused && !c.blocked()
}

// blocked reports whether people have to fix something before the candidate can continue.
func (c *candidate) blocked() bool {
	return len(c.inspection.blockers)+len(c.serving.blockers)+len(c.traffic.blockers)+len(c.blockers) > 0
}

// abort halts the candidate on request. It does not touch the active revision: a switch that has
// begun is canceled or rolled back.
//
//guard:i1
func (c *candidate) abort() {
	if c.status == nil || c.status.Halted != nil || c.traffic.busy() {
		return
	}
	if by := c.requesterOf(c.status, v1alpha1.AbortAnnotation); by != "" {
		c.halt(v1alpha1.ReasonAborted, sentences(by+" aborted the release", c.howToRetry()))
	}
}

// retry makes a new candidate of a halted revision that never had traffic. It needs new votes,
// because the approvers did not know that the revision would fail. It waits until a veto is withdrawn.
//
//guard:i1
func (c *candidate) retry() {
	was := c.status
	if was == nil || was.Halted == nil || !was.Halted.Retryable() || c.traffic.busy() || was.Revision != c.Revision {
		return
	}
	by := c.requesterOf(was, v1alpha1.RetryAnnotation)
	if by == "" || c.mayBeVetoed() {
		return
	}
	c.supersede()
	c.status.TemplateHash = was.TemplateHash // detects changes to the Deployment since then
	c.status.Images = was.Images
	c.note(false, NoticeCandidateRetried, fmt.Sprintf("%s requested a retry of revision %d. It is now revision %d and needs new approvals", by, was.Sequence, c.status.Sequence))
}

// followVeto stops a vetoed candidate. If its Pods have ended when the veto is withdrawn, the new ones are tested again.
//
//guard:i2
func (c *candidate) followVeto() {
	st := c.status
	if st == nil || c.traffic.busy() {
		return
	}
	rejects := slices.ContainsFunc(c.Votes, func(v approval.Vote) bool { return v.Decision == approval.Reject })
	switch vetoed := rejects && c.evaluate(st).Outcome == approval.Rejected; {
	case vetoed && st.VetoTime == nil:
		st.VetoTime = c.nowPtr()
	case !vetoed && st.VetoTime != nil:
		st.VetoTime = nil
		if c.Workload(st.Color).Replicas == 0 && st.Halted == nil {
			c.retest()
		}
	}
}

// retest forgets the results of the checks, because they are about other Pods.
//
//guard:i1
func (c *candidate) retest() {
	st := c.status
	st.Attempt++
	st.ReadyTime, st.TestTime, st.ProgressTime, st.TestedReplicas = nil, nil, c.nowPtr(), 0
	c.checks = nil
}

// stoppedSince reports whether the idle color runs a revision that failed, or that people stopped, and since when.
//
//guard:i2
func (c *candidate) stoppedSince(idle Workload) (since time.Time, stopped bool) {
	switch st, back := c.status, c.rolledBack; {
	case st != nil && st.Halted != nil:
		return st.Halted.Time.Time, true
	case st != nil && st.VetoTime != nil:
		return st.VetoTime.Time, true
	case back != nil && idle.Revision == back.Revision && (st == nil || st.Revision != back.Revision):
		return back.Time.Time, true
	}
	return since, false
}

// prepare deploys the candidate to the idle color. When all its Pods are available, the
// preview Services select it.
//
//guard:i1
func (c *candidate) prepare() {
	st := c.status
	if !c.workable() || c.serving.undetermined() || c.collecting() {
		if st != nil {
			st.ProgressTime = nil
		}
		return
	}
	w := c.Workload(st.Color)
	c.chooseSize(w)
	if st.TestTime == nil && st.ProgressTime == nil {
		st.ProgressTime = c.nowPtr()
	}
	if w.leaving() || !c.copyConfig(st.Config) {
		return
	}
	if !deployed(st, w) || c.lostDigest(w) != "" {
		c.deploy(w)
		return
	}
	st.PutBackFrom = ""
	if w.firstPodBlocks() {
		c.scale(st.Color, 0)
		return
	}
	if w.Replicas != c.size() {
		c.scale(st.Color, c.size())
	}
	if !w.Complete(c.size()) {
		return
	}
	if st.ReadyTime == nil {
		st.ReadyTime, st.TestedReplicas = c.nowPtr(), c.size()
		c.note(false, NoticeCandidateReady, c.podsAvailable())
	}
	if st.TestTime == nil {
		st.TestedReplicas = min(st.TestedReplicas, c.size())
	}
	c.pointPreviews(c.serving.active, st.Color)
}

// deploy writes the template of the spec to the idle color.
func (c *candidate) deploy(w Workload) {
	st := c.status
	own := c.ownWrite(st.Color)
	fresh := own != nil && own.Sequence == c.sequence
	if lost := c.lostDigest(w); lost != "" && fresh {
		c.halt(v1alpha1.ReasonImageDigestLost, sentences(fmt.Sprintf(
			"Another admission controller removed the digest from the image of container %s, so the Pods could run an image that nobody approved", lost),
			"Ask the platform team to keep digests in the rule that rewrites images", "Then retry: "+c.annotate(v1alpha1.RetryAnnotation+"="+st.Name())))
		return
	} else if lost == "" && c.changedBeforeDigest(w, fresh && st.PutBackFrom != "") {
		return
	}
	previous := c.serving.previous
	c.replaces = previous != nil && previous.Color == st.Color
	c.narrow(st.Color)
	m := ApplyDeployment{
		Color: st.Color, Revision: st.Revision, Sequence: c.sequence, Config: st.Config, EndOld: c.rolledBack != nil,
		MinReadySeconds: c.spec().MinReadySeconds, ProgressDeadlineSeconds: c.spec().ProgressDeadlineSeconds,
	}
	if len(st.Images) == 0 {
		images, known := c.imagesOf(c.spec().Template.Spec, w, m)
		if len(images) > 0 {
			st.Images, st.ProgressTime = images, c.nowPtr() // all Pods restart
		}
		if !known {
			return
		}
	}
	m.Generation, m.Replicas, m.Images = w.Generation, c.size(), st.Images
	c.do(m)
}

// changedBeforeDigest detects that somebody changed the Deployment before its digest was computed. Then
// the recorded template does not follow from the spec, and restoring the Deployment does not
// produce it. The same happens if other admission controllers change the template differently now. The
// restored Deployment becomes a new candidate, which needs new votes.
//
//guard:i1
func (c *candidate) changedBeforeDigest(w Workload, restored bool) bool {
	st := c.status
	switch {
	case !w.Exists || w.Foreign || w.Revision != st.Revision || w.Restarts != 0:
		return false
	case st.PutBackFrom != w.TemplateHash && !restored:
		st.PutBackFrom = w.TemplateHash
		return false
	}
	c.sequence++
	st.Sequence, st.Digest, st.TemplateHash, st.PutBackFrom = c.sequence, "", "", ""
	st.ReadyTime, st.TestTime = nil, nil
	c.note(true, NoticeCandidateDetected, fmt.Sprintf("The candidate needs new approvals, because its Deployment in %s no longer gets the template that its digest covers. It is now revision %d", st.Color, st.Sequence))
	return true
}

// narrow keeps orphaned Services from selecting the next candidate. They select a color, so the
// operator adds the revision that runs there now to their selectors.
func (c *candidate) narrow(color v1alpha1.Color) {
	revision, w := "none", c.Workload(color)
	if i := slices.IndexFunc(w.Pods, Pod.Serves); i >= 0 {
		revision = w.Pods[i].Revision
	} else if i := slices.IndexFunc(w.Pods, func(pod Pod) bool { return pod.Ready }); i >= 0 {
		revision = w.Pods[i].Revision // nodes use a terminating Pod if there is no other one
	}
	for i := range c.Orphaned {
		svc := &c.Orphaned[i]
		if svc.Color != color {
			continue
		}
		n := NarrowSelector{Seen: svc.seen(), Color: color, Revision: revision}
		if svc.Owner != "" {
			n.Epoch = svc.Epoch + 1
		}
		c.do(n)
	}
}

// pointPreviews makes the preview Services select a color. Call it only when all Pods of the
// color are available, so that a preview always has endpoints.
func (s *stage) pointPreviews(active *v1alpha1.ActiveStatus, color v1alpha1.Color) {
	for i := range s.Services {
		svc := &s.Services[i]
		pv, ports := svc.Preview, portsWith(s.spec().Services, svc)
		if !s.usable(svc) || !s.named(active, svc.Name) || pv.Foreign || pv.Exists && pv.Color == color && samePorts(pv.Ports, ports) {
			continue
		}
		s.do(RoutePreview{
			Service: svc.Name, Preview: pv.Name, Exists: pv.Exists,
			Selector: pv.Selector, Color: color, Ports: ports,
		})
	}
}

// test runs the beforeSwitch checks when all Pods of the candidate are available, until the candidate is
// promoted. It halts a candidate that fails one, or that exceeds its deadline.
func (c *candidate) test() {
	defer c.deadline()
	st := c.status
	if !c.workable() || st.Digest == "" {
		return
	}
	w := c.Workload(st.Color)
	if !deployed(st, w) || !w.Complete(c.size()) {
		return
	}
	declared := beforeSwitch(c.spec())
	c.declare(v1alpha1.StageBeforeSwitch, st.Digest, st.Attempt, declared, w, c.size(), c.checks)
	c.testConnections(w)
	c.checks.record(c.World, v1alpha1.StageBeforeSwitch, st.Digest, st.Attempt, declared)
	if st.TestTime == nil {
		c.runJobs(declared, w)
	}
	if f := c.checks.failed(st.Digest); f != "" {
		c.halt(v1alpha1.ReasonCheckFailed, sentences(f, c.howToRetry()))
		return
	}
	if len(c.alarms) > 0 {
		st.ProgressTime = nil // people have to fix the ports or the network
	}
	if st.TestTime == nil && c.passes() {
		st.TestTime, st.ProgressTime = c.nowPtr(), nil
		c.note(false, NoticeChecksPassed, sentences(fmt.Sprintf("Revision %d (%s) is ready in %s", st.Sequence, short(st.Digest), st.Color),
			c.checksPassed()+c.onAllPods(), c.irreversibleWarning()))
	}
}

// passes reports whether the candidate has passed its checks, and the operator can still connect to it.
//
//guard:i8
func (c *candidate) passes() bool {
	return len(c.alarms) == 0 && c.passNow(StageConnect) && c.checks.passed(c.status.Digest, beforeSwitch(c.spec()))
}

func (c *candidate) deadline() {
	st := c.status
	if st == nil || st.Halted != nil || st.TestTime != nil || st.ProgressTime == nil {
		return
	}
	if limit := c.spec().ProgressDeadlineSeconds; limit > 0 && c.expired(st.ProgressTime.Time, limit) {
		why := cmp.Or(c.checks.inconclusive(st.Digest), c.unfinishedJob())
		next := c.howToRetry()
		if why == "" && c.because(st.Color) == "" {
			next = retryByAnnotation + fmt.Sprintf(". To see what is wrong: kubectl describe pods -n %s -l %s", c.Release.Namespace, c.selectorOf(st.Color))
		}
		c.halt(v1alpha1.ReasonProgressDeadlineExceeded, sentences(fmt.Sprintf(
			"The candidate in %s was not ready and tested%s within %d seconds%s", st.Color, c.onAllPods(), c.spec().ProgressDeadlineSeconds, c.because(st.Color)), why, next))
	}
}

func (c *candidate) halt(reason, message string) {
	c.status.ProgressTime = nil
	c.status.Halted = &v1alpha1.HaltedStatus{Reason: reason, Message: clip(message, 1024), Time: c.now()}
	c.note(true, NoticeReleaseHalted, message)
}

func (c *candidate) checksPassed() string {
	if n := len(beforeSwitch(c.spec())); n > 0 {
		return fmt.Sprintf("All checks before the switch passed (%d)", n)
	}
	return "There are no checks before the switch"
}

// because says why Pods of a color are not available, after a colon. It is empty if that is unknown.
func (s *World) because(c v1alpha1.Color) string {
	w := s.Workload(c)
	for _, pod := range w.Pods {
		if pod.Trouble != "" && pod.Revision == w.Revision {
			return ": " + clip(pod.Trouble, 384)
		}
	}
	if w.Trouble != "" {
		return ": Kubernetes cannot create them: " + clip(w.Trouble, 384)
	}
	return ""
}

// tryAgain says how to continue after a rollback. The operator never promotes the same
// revision again, but another annotation is enough to make a new one.
const tryAgain = "To try again, apply a fixed template, or add an annotation to spec.template"

// howToRetry says how to continue after a candidate was halted before it had any traffic. It has no command
// if the message already has one about a Job.
func (c *candidate) howToRetry() string {
	for _, k := range c.checks {
		if k.Digest == c.status.Digest && k.Job != nil && k.State != v1alpha1.CheckPassed {
			return retryByAnnotation
		}
	}
	return "Apply a fixed template, or retry: " + c.annotate(v1alpha1.RetryAnnotation+"="+c.status.Name())
}

const retryByAnnotation = "Apply a fixed template, or retry with the annotation " + v1alpha1.RetryAnnotation

// irreversibleWarning warns approvers about an irreversible candidate. It is empty for others.
//
//guard:i11
func (s *World) irreversibleWarning() string {
	if !s.spec().Irreversible {
		return ""
	}
	return "The candidate is marked irreversible: after the switch, the operator does not roll back automatically"
}

func beforeSwitch(spec *v1alpha1.ReleaseSpec) []v1alpha1.Check {
	if spec.Checks == nil {
		return nil
	}
	return spec.Checks.BeforeSwitch
}

func afterSwitch(spec *v1alpha1.ReleaseSpec) []v1alpha1.Check {
	if spec.Checks == nil {
		return nil
	}
	return slices.Clone(spec.Checks.AfterSwitch)
}
