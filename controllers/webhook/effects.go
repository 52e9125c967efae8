// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
)

// Helm and kubectl report success as soon as the API server has stored an object, although users still get the old version. So a
// write that changes a revision gets one warning, which says only what is sure. The webhook sees neither the
// other writes of the apply nor the Pods, so it leaves the rest to status.blockers.

// objectChange is a write to one object of a Release.
type objectChange struct {
	req admission.Request
	// release is the Release with its status, as it is after the write.
	release *v1alpha2.Release
	// isPartOf reports whether a promoted revision has the object as it is after the write.
	isPartOf func(*v1alpha2.RevisionStatus) bool
}

// announcer says what writes cause. The zero value works, but repeats itself for each object of an apply.
type announcer struct {
	// policies reads the ApprovalPolicies.
	policies client.Reader
	// live reads Deployments. It can be nil.
	live   client.Reader
	people identity.Rule
	logins identity.Logins
	// recent has the object for which a user last got a sentence. Each process of the webhook has its own, so
	// wasAnnouncedElsewhere also looks at the status.
	recent *utilcache.LRUExpireCache
}

// maxRecent is how many applies the webhook remembers.
const maxRecent = 256

// announce returns the warning for a write. It returns none if the user has just got the same one for another object.
func (a announcer) announce(ctx context.Context, w objectChange) (warnings []string, err error) {
	policies, err := policiesOf(ctx, a.policies, w.release.Namespace)
	if err != nil {
		return nil, err
	}
	return a.announceUnder(ctx, policies, w), nil
}

// announceUnder is announce for a caller that has read the policies.
func (a announcer) announceUnder(ctx context.Context, policies []approval.Policy, w objectChange) []string {
	sentence := a.describeEffect(w, policies)
	if a.recent == nil {
		return []string{sentence}
	}

	// After a switch, each write belongs to another apply.
	rel := w.release
	key := fmt.Sprintf("%.253s %s %d %t %s", w.req.UserInfo.Username, rel.Namespace, rel.Status.Epoch, isDryRun(w.req), sentence)
	object := w.req.Kind.Kind + "/" + w.req.Name
	if first, wasSaid := a.recent.Get(key); (wasSaid && first != object) || a.wasAnnouncedElsewhere(w) {
		return nil
	}
	if a.followsUnseenWrite(ctx, w) {
		return nil
	}
	a.recent.Add(key, object, apply.WarningLasts)
	return []string{sentence}
}

// wasAnnouncedElsewhere reports whether the user is in the middle of an apply that has changed another object of the Release. Some
// process of the webhook has announced that change. If an apply returns to the active revision, only its last write gets the sentence.
func (a announcer) wasAnnouncedElsewhere(w objectChange) bool {
	user := w.req.UserInfo.Username
	active := w.release.Status.Active
	candidate := w.release.Status.Candidate
	if active == nil || candidate == nil || isDryRun(w.req) {
		return false
	}
	isSameApply := slices.Equal(candidate.Authors, []string{user}) && time.Since(candidate.StartTime.Time) <= apply.WarningLasts
	if !isSameApply && !w.isPartOf(&active.RevisionStatus) {
		return false
	}
	written := v1alpha2.ConfigRef{Kind: v1alpha2.ConfigKind(w.req.Kind.Kind), Name: w.req.Name}
	for _, was := range active.Sources {
		if was.ConfigRef != written && canBeSource(string(was.Kind)) && !slices.Contains(candidate.Sources, was) {
			return true
		}
	}
	for _, was := range active.Config {
		hasChanged := func(now v1alpha2.ConfigCopy) bool { return now.Original() == was.Original() && now.Hash != was.Hash }
		if was.Original() != written && a.people.IsPerson(user) && slices.ContainsFunc(candidate.Config, hasChanged) {
			return true
		}
	}
	return w.req.Kind.Kind != "Release" && candidate.SpecHash != active.SpecHash
}

// followsUnseenWrite reports whether another Deployment of the Release has changed so recently that the status lacks that change.
func (a announcer) followsUnseenWrite(ctx context.Context, w objectChange) bool {
	status := &w.release.Status
	if a.live == nil || status.Active == nil || isDryRun(w.req) {
		return false
	}
	seen := &v1alpha2.RevisionStatus{Sources: status.Active.Sources}
	if status.Candidate != nil {
		seen.Sources = status.Candidate.Sources
	}
	ctx, cancel := forOptionalReads(ctx, apiServerTimeout/4)
	defer cancel()
	isRecent := func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Subresource == "" && entry.Time != nil && time.Since(entry.Time.Time) < apply.WarningLasts
	}
	const maxReads = 4
	for _, source := range seen.Sources[:min(len(seen.Sources), maxReads)] {
		isThisObject := string(source.Kind) == w.req.Kind.Kind && source.Name == w.req.Name
		if source.Kind != v1alpha2.Deployment || isThisObject {
			continue
		}
		other := blankSource(source.Kind)
		err := a.live.Get(ctx, client.ObjectKey{Namespace: w.release.Namespace, Name: source.Name}, other)
		if err == nil && slices.ContainsFunc(other.GetManagedFields(), isRecent) && !hasSource(other, source.ConfigRef)(seen) {
			return true
		}
	}
	return false
}

func (a announcer) describeEffect(w objectChange, policies []approval.Policy) string {
	rel := w.release
	status := &rel.Status
	versions := summary.VersionsOf(status)
	active := status.Active
	// Helm 3 takes a paused Deployment for ready, so even helm upgrade --atomic passes a version that crashes.
	howToWait := "This command does not wait for the promotion. To wait: " + wording.PluginCommand(rel, "wait")
	var target *v1alpha2.RevisionStatus
	if active != nil && !active.Irreversible {
		target = active.RedeployableRevision(status.Previous)
	}

	switch {
	case active != nil && w.isPartOf(&active.RevisionStatus):
		return fmt.Sprintf("Release %s already runs this in %s", rel.Name, versions.Active)
	case target != nil && w.isPartOf(target):
		return fmt.Sprintf("Release %s rolls back to %s without approval, if all its other objects are as in that version too%s",
			rel.Name, versions.Previous, describeRestoredConfig(active, target))
	case rel.Spec.Paused:
		return fmt.Sprintf("This starts nothing, because Release %s is paused. To continue: %s",
			rel.Name, wording.PluginCommand(rel, "resume"))
	case active != nil && active.CompletionTime == nil && status.Previous != nil:
		return fmt.Sprintf("This change waits while Release %s observes %s. If %[2]s is broken, roll back first: %s. %s",
			rel.Name, versions.Active, wording.PluginCommand(rel, "rollback"), howToWait)
	}
	needs := a.describeApprovals(w, policies)
	if preconditions := approval.Preconditions(policies); len(preconditions) > 0 {
		needs += ". It also needs a yes from " + wording.Few(preconditions, 2)
	}
	return fmt.Sprintf("Users do not get this change yet. Release %s makes it a candidate, which %s. %s", rel.Name, needs, howToWait)
}

// helm rollback leaves a ConfigMap or Secret as it is if that object is a hook. The restored Pods still get the data that people approved.
// describeRestoredConfig returns a sentence with the objects whose data differs, or is empty.
func describeRestoredConfig(active *v1alpha2.ActiveStatus, target *v1alpha2.RevisionStatus) string {
	var names []string
	for _, earlier := range target.Config {
		hasOtherData := func(now v1alpha2.ConfigCopy) bool {
			return now.Original() == earlier.Original() && now.Hash != earlier.Hash
		}
		if slices.ContainsFunc(active.Config, hasOtherData) {
			names = append(names, string(earlier.Kind)+" "+earlier.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ". Its Pods then have the earlier data of " + wording.Few(names, 4)
}

// describeApprovals completes "a candidate, which". It asks the code that will count the votes.
func (a announcer) describeApprovals(w objectChange, policies []approval.Policy) string {
	if slices.ContainsFunc(policies, func(policy approval.Policy) bool { return policy.Attestations != nil }) {
		return "needs to meet the policies" // an attestation names the authors, and its code reviews may replace all votes
	}

	status := &w.release.Status
	subject := approval.Subject{Digest: "the next one", AuthorsKnown: true, People: a.people, Authors: []string{w.req.UserInfo.Username}}
	if candidate := status.Candidate; candidate != nil {
		subject.Authors = append(subject.Authors, candidate.Authors...)
	}
	if !provesSender(w.req.UserInfo, a.logins) {
		subject.UnknownAuthors = v1alpha2.UnknownAuthors{{Cause: v1alpha2.CauseProgram, Name: w.req.UserInfo.Username}}
	}

	verdict := approval.Evaluate(policies, subject, nil, time.Time{})
	switch {
	case verdict.Reason == v1alpha2.ReasonNoPolicy:
		return "waits for an ApprovalPolicy for this namespace"
	case verdict.Outcome == approval.Blocked:
		return "votes cannot promote, because the policies refuse changes by an unknown author"
	case verdict.Total == 0:
		return "needs no vote"
	}
	return "needs at least " + wording.Plural(verdict.Total, "approval") // another object may have an unknown author
}

// announceEffect says what a change of the Release itself causes.
func (w *Webhook) announceEffect(ctx context.Context, r *request) error {
	if !r.revisionChanged || r.user == w.OperatorUser {
		return nil
	}
	specHash, err := digest.SpecHash(r.new.Spec)
	if err != nil {
		return nil // checkSpec refuses what has no hash
	}
	rel := *r.new
	rel.Status = ptr.Deref(r.old, v1alpha2.Release{}).Status
	hasSpec := func(revision *v1alpha2.RevisionStatus) bool { return revision.SpecHash == specHash }
	warnings, err := w.newAnnouncer().announce(ctx, objectChange{req: r.req, release: &rel, isPartOf: hasSpec})
	if len(r.missing) > 0 { // The same apply often creates them next, so they get no line of their own.
		sentence := fmt.Sprintf("Release %s waits until you create %s", rel.Name, wording.Few(r.missing, 4))
		warnings = []string{strings.Join(append([]string{sentence}, warnings...), ". ")}
	}
	r.warnings = append(r.warnings, warnings...)
	return err
}

func (w *Webhook) newAnnouncer() announcer {
	return announcer{policies: w.Reader, live: w.Live, people: w.People, logins: w.Logins, recent: w.recentApplies}
}

// hasSource returns a test for the revisions that take a workload from an object with this content.
func hasSource(object client.Object, ref v1alpha2.ConfigRef) func(*v1alpha2.RevisionStatus) bool {
	hash, _ := digest.SourceHash(resolved.ContentOf(object)) // an empty hash matches no revision
	return func(revision *v1alpha2.RevisionStatus) bool {
		return slices.ContainsFunc(revision.Sources, func(source v1alpha2.Source) bool {
			return source.ConfigRef == ref && source.Hash == hash
		})
	}
}

// announceConfigChange says what the change of a ConfigMap or Secret causes. People expect that a restart gives it to their Pods.
// Controllers change such objects all the time, and read no warnings. So the webhook looks for the Release only for people.
func (w *ConfigWebhook) announceConfigChange(ctx context.Context, req admission.Request, sent client.Object) []string {
	if w.live == nil || len(req.OldObject.Raw) == 0 || !w.announcer.people.IsPerson(req.UserInfo.Username) {
		return nil
	}
	key, err := w.Key(ctx)
	if err != nil {
		return nil
	}
	dataHash, _ := configcopy.NewHasher(key).Of(sent) // an empty hash matches no revision
	ref := v1alpha2.ConfigRef{Kind: v1alpha2.ConfigKind(req.Kind.Kind), Name: req.Name}
	isThisObject := func(c v1alpha2.ConfigCopy) bool { return c.Original() == ref }
	hasData := func(revision *v1alpha2.RevisionStatus) bool {
		hasSameData := func(c v1alpha2.ConfigCopy) bool { return isThisObject(c) && c.Hash == dataHash }
		return slices.ContainsFunc(revision.Config, hasSameData)
	}
	ctx, cancel := forOptionalReads(ctx, apiServerTimeout/2)
	defer cancel()
	for rel, err := range firstReleasesIn(ctx, w.live, req.Namespace) {
		if err != nil {
			return nil // a list that has failed or is incomplete costs only a warning
		}
		if slices.Contains(rel.Status.InjectedConfig, ref) {
			return []string{"Release " + rel.Name + ": " + summary.DescribeInjectedConfig(ref)}
		}
		if active := rel.Status.Active; active != nil && slices.ContainsFunc(active.Config, isThisObject) {
			warnings, _ := w.announcer.announce(ctx, objectChange{req: req, release: rel, isPartOf: hasData})
			// The webhook may not read these objects, so a second process can still announce the Deployment of the same apply.
			if len(warnings) > 0 {
				warnings[0] = kindAndName(req) + " is a part of the version. " + warnings[0]
			}
			return warnings
		}
	}
	return nil
}

// releasesAtOnce is how many Releases the webhook reads with one request. People can make each of them large.
const releasesAtOnce = 8

// firstReleasesIn yields as many Releases as a warning is worth. No guard may use it.
//
//guard:i18
func firstReleasesIn(
	ctx context.Context, live client.Reader, namespace string, options ...client.ListOption,
) iter.Seq2[*v1alpha2.Release, error] {
	limits := paging.Limits{PageSize: releasesAtOnce, MaxPages: 8}
	return paging.List[*v1alpha2.Release](ctx, live, &v1alpha2.ReleaseList{}, limits, append(options, client.InNamespace(namespace))...)
}
