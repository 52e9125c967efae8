// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
)

// Verb is a decision that a person can make.
type Verb string

// The verbs of a Batch. They are also the names of the commands, and the values of the buttons.
const (
	VerbApprove  Verb = "approve"
	VerbReject   Verb = "reject"
	VerbWithdraw Verb = "withdraw"
	VerbRollback Verb = "rollback"
	// VerbBreakGlass takes TICKET;REASON as its comment.
	VerbBreakGlass Verb = "break-glass"
)

// Batch is one decision for one or more Releases, which can be in several clusters. The plugin and the web UI
// cast every vote through a Batch. Each Release gets an ordinary vote or request, and no cluster learns about the
// others, because a withdrawal would not reach the copies of a portable approval.
type Batch struct {
	Verb    Verb
	Comment string
	// Partial sends the possible votes, even if others fail.
	Partial bool
	// Shorten is optional. It fits a diff to the available screen space.
	Shorten func(*view.Diff)
	Items   []*Item

	// answers has those of each context.
	answers map[string]*Answers
}

// Item is one Release of a Batch.
type Item struct {
	view.Member
	// Approvers have approved the active revision.
	Approvers []string
	// HasNoEffect is true if the item is skipped, although the Release is not as the person wants it.
	HasNoEffect bool
	// IsOutdated is true if the item has failed, because the Release is no longer as the person saw it.
	IsOutdated bool
	// NeedsSecondPerson is true for the first of two break-glass requests, which promotes nothing.
	NeedsSecondPerson bool
	// Err says why the state is failed.
	Err error
	// Release has only what the write needs, because authors decide how large a Release is.
	Release  *v1alpha2.Release
	Versions summary.Versions
	session  *Session
	// awaitsDigest is true if authors have changed the Release, and no digest covers that change yet.
	awaitsDigest bool
	// doneMessage says what the write did.
	doneMessage string
	// write sends the vote or the request. It is set if the state is ready.
	write func(context.Context) error
}

// markReady stores the write for the Release. The person reads effect before the write, and doneMessage after it.
func (it *Item) markReady(effect, doneMessage string, write func(context.Context) error) {
	it.State = view.StateReady
	it.Says = effect
	it.doneMessage = doneMessage
	it.write = write
}

func (it *Item) markSkipped(reason string) {
	it.State = view.StateSkipped
	it.Says = reason
	it.Err = nil
}

// Fail leaves the Release out of the decision, and says why.
func (it *Item) Fail(err error) {
	it.State = view.StateFailed
	it.Says = OneLine(err, it.Context)
	it.Err = err
}

var (
	// AdmissionPrefix is the text that the API server puts before a denial.
	AdmissionPrefix = regexp.MustCompile(`^.*? denied (the )?request: `)
	endsWithCommand = regexp.MustCompile(`: kubectl .*$`)
)

// OneLine returns an error as one line, in which the suggested commands name the context.
func OneLine(err error, kubeContext string) string {
	lines := strings.Split(AdmissionPrefix.ReplaceAllString(err.Error(), ""), "\n")
	for i, line := range lines {
		if kubeContext != "" && endsWithCommand.MatchString(line) {
			line += " --context " + kubeContext
		}
		lines[i] = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(line), "- "), ".")
	}
	return strings.ReplaceAll(strings.Join(lines, ". "), ":. ", ": ")
}

// AddFailure adds a cluster or a name that the caller could not read.
func (b *Batch) AddFailure(kubeContext string, err error) {
	it := &Item{Context: kubeContext}
	it.Fail(err)
	b.Items = append(b.Items, it)
}

// AddVote reads a Release, and prepares the vote on its current candidate, or the withdrawal.
func (b *Batch) AddVote(ctx context.Context, s *Session, kubeContext, name string) *Item {
	b.AddVotes(ctx, s, kubeContext, []client.ObjectKey{s.Key(name)})
	return b.Items[len(b.Items)-1]
}

// AddVotes is AddVote for several Releases of one cluster.
func (b *Batch) AddVotes(ctx context.Context, s *Session, kubeContext string, releases []client.ObjectKey) {
	first := len(b.Items)
	for _, key := range releases {
		b.Items = append(b.Items, b.newItem(s.In(key.Namespace), kubeContext, key.Name))
	}
	forEachItem(b.Items[first:], func(it *Item) error { return b.prepareItem(ctx, it) })
}

func (b *Batch) newItem(s *Session, kubeContext, name string) *Item {
	if b.answers == nil {
		b.answers = map[string]*Answers{}
	}
	b.answers[kubeContext] = cmp.Or(b.answers[kubeContext], &Answers{})
	return &Item{Context: kubeContext, Namespace: s.Namespace, Name: name, session: s.Sharing(b.answers[kubeContext])}
}

// forEachItem works on several items at the same time. An error fails only its own item.
func forEachItem(items []*Item, do func(*Item) error) {
	_ = parallel.Each(ReleasesAtOnce, items, func(it *Item) error {
		if err := do(it); err != nil {
			it.Fail(err)
		}
		return nil
	})
}

func (b *Batch) readyItems() []*Item {
	return slices.DeleteFunc(slices.Clone(b.Items), func(it *Item) bool { return it.State != view.StateReady })
}

// prepareItem reads the Release, and marks the item as ready or skipped. It writes nothing.
func (b *Batch) prepareItem(ctx context.Context, it *Item) error {
	w, err := it.session.World(ctx, it.Name)
	if err != nil {
		return err
	}
	rel := &w.Release
	status := &rel.Status
	if status.Active != nil {
		it.Active = status.Active.Digest
		it.Approvers = status.Active.Approvers
	}
	it.Versions = summary.VersionsOf(status)
	if listed := view.SummaryOf(w); listed.Health.IsBad() {
		it.Health = listed.Health
		it.Problem = listed.Problem
	}
	it.Release = &v1alpha2.Release{
		Namespace: rel.Namespace, Name: rel.Name, Annotations: rel.Annotations,
		Status: v1alpha2.ReleaseStatus{Votes: status.Votes, Writes: status.Writes},
	}
	if status.Candidate == nil {
		it.awaitsDigest = status.ObservedGeneration < rel.Generation
		return b.skipWithoutCandidate(ctx, it, rel)
	}
	it.Digest = status.Candidate.Digest
	it.awaitsDigest = it.Digest == "" || w.SpecIsNewer()

	if err := it.session.ReadPerson(ctx, w); err != nil {
		return err
	}
	you := view.YouOf(w)
	it.Voted = you.Own != nil
	it.Rejected = you.Rejected()
	it.WithdrawalWarning = you.WithdrawalWarning

	if b.Verb == VerbWithdraw {
		it.prepareWithdrawal(you.Own)
		return nil
	}
	return b.prepareVote(ctx, it, w, you)
}

// skipWithoutCandidate skips a Release that has no candidate. It rejects a vote if the latest spec can still become one.
func (b *Batch) skipWithoutCandidate(ctx context.Context, it *Item, rel *v1alpha2.Release) error {
	if b.Verb != VerbWithdraw && rel.Status.ObservedGeneration < rel.Generation {
		return fmt.Errorf("the operator has not processed the latest spec yet\nWait for it: %s",
			wording.PluginCommand(rel, "status", "--watch"))
	}
	person, err := it.session.readUser(ctx)
	if err != nil {
		return err
	}

	hasApproved := slices.Contains(it.Approvers, person.User)
	wantsToStop := b.Verb == VerbReject || (b.Verb == VerbWithdraw && hasApproved)
	switch {
	case wantsToStop && rel.Status.RollbackTarget() != "":
		it.markSkipped("Its newest revision is already promoted. To roll it back: " + wording.PluginCommand(rel, "rollback"))
	case b.Verb == VerbApprove && hasApproved:
		it.markSkipped("Its newest revision is already promoted, with your approval")
	default:
		it.markSkipped("It has no candidate that awaits approval")
	}
	isFulfilled := (b.Verb == VerbApprove && hasApproved) || (b.Verb == VerbWithdraw && !hasApproved)
	it.HasNoEffect = !isFulfilled
	return nil
}

func (it *Item) prepareWithdrawal(own *view.Vote) {
	if own == nil {
		it.markSkipped("You have no vote on its candidate")
		return
	}
	effect := "Withdraws your approval of "
	if it.Rejected {
		effect = "Withdraws your rejection, which can allow the promotion of "
	}
	effect = strings.TrimSuffix(effect+it.Digest+". "+it.WithdrawalWarning, ". ")
	it.markReady(effect, "Your vote is withdrawn", func(ctx context.Context) error {
		return it.session.Withdraw(ctx, it.Release, own.Key)
	})
}

// checkOpenForVotes returns an error if the candidate accepts no votes now.
func checkOpenForVotes(rel *v1alpha2.Release, isRejection bool) error {
	switch candidate := rel.Status.Candidate; {
	case candidate.Halted != nil:
		return fmt.Errorf("the candidate of Release %s is halted (%s), so it accepts no votes\n"+
			"See the next steps: %s", rel.Name, candidate.Halted.Reason, wording.PluginCommand(rel, "status"))
	case !isRejection && digest.OfCandidate(rel) != candidate.Digest:
		return fmt.Errorf("the spec of Release %s is newer than the digest of its candidate\n"+
			"Wait for the new digest: %s", rel.Name, wording.PluginCommand(rel, "status", "--watch"))
	case candidate.Digest == "" && approval.WaitsForObservation(&rel.Status):
		return fmt.Errorf("the candidate of Release %s cannot start while the active version is under observation\n"+
			"Roll back, or end the observation, and then repeat this command: %s", rel.Name, wording.PluginCommand(rel, "end-observation"))
	case candidate.Digest == "":
		return fmt.Errorf("the candidate of Release %s is new or has changed, and has no digest yet\n"+
			"Wait for the digest: %s", rel.Name, wording.PluginCommand(rel, "status", "--watch"))
	}
	return nil
}

// prepareVote reads the changes of the candidate, and prepares an approval, a rejection or a use of break-glass.
// Only a rejection is possible without the changes.
func (b *Batch) prepareVote(ctx context.Context, it *Item, w *view.World, you *view.You) error {
	rel := &w.Release
	isRejection := b.Verb == VerbReject
	if err := checkOpenForVotes(rel, isRejection); err != nil {
		return err
	}
	if err := it.session.ReadDiff(ctx, w); err != nil && !isRejection {
		return err
	}
	it.Diff = new(view.DiffOf(w))
	if b.Shorten != nil {
		b.Shorten(it.Diff)
	}

	value := it.Digest
	pastTense := "approved"
	// The list repeats what an approval starts, because a long diff can bury it.
	effect := strings.TrimSuffix(strings.Join(append(w.Ahead(), you.Effect+you.Why), ". "), ". ")
	switch {
	case isRejection:
		value = v1alpha2.RejectPrefix + it.Digest
		pastTense = "rejected"
		effect = "You have no veto, so others can still approve"
		if you.Veto {
			effect = "You have a veto, so your rejection stops the candidate"
		}
	case it.Diff.Unseen != "":
		return fmt.Errorf("you cannot approve what you cannot see\n%s", it.Diff.Unseen)
	case b.Verb == VerbBreakGlass:
		b.prepareBreakGlass(it, w, you.User)
		return nil
	case it.Rejected: // an old page, or one answer for many Releases, must not end a veto
		return fmt.Errorf("you have rejected this candidate\nFirst withdraw your vote: %s", wording.PluginCommand(rel, "withdraw"))
	}

	// The Release can already have the same vote.
	if own := you.Own; own != nil && rel.Annotations[v1alpha2.VotePrefix+own.Key] == value {
		operatorHasSeenVote := own.Message != "" // until then, the status describes an earlier vote
		mustVoteAgain := operatorHasSeenVote && needsNewReceipt(rel, own.Key, value)
		hasNewComment := b.Comment != "" && b.Comment != own.Comment
		switch {
		case !mustVoteAgain && !hasNewComment:
			it.markSkipped("It already has your vote")
			return nil
		case mustVoteAgain && !isRejection && you.Ineligible:
			return errors.New(you.Why) // a dry run of the same value changes nothing, so admission would accept it
		}
	}

	suffix := receipt.Vote.SuffixFor(rel, you.User, it.Digest)
	doneMessage := fmt.Sprintf("%s %s candidate %s", you.User, pastTense, it.Versions.Candidate)
	it.markReady(effect, doneMessage, func(ctx context.Context) error {
		return it.session.writeVote(ctx, it.Release, suffix, value, b.Comment)
	})
	return nil
}

func (b *Batch) prepareBreakGlass(it *Item, w *view.World, user string) {
	suffix := receipt.BreakGlass.SuffixFor(&w.Release, user, it.Digest)
	ignored := w.Release.Status.Candidate.Ignored
	effects := w.Ahead()
	doneMessage := user + " uses break-glass for candidate " + it.Versions.Candidate
	it.NeedsSecondPerson = w.BreakGlassNeedsSecondPerson()
	if it.NeedsSecondPerson {
		effects = append(effects, "An author is unknown, so two people have to request break-glass")
		doneMessage = user + " requested break-glass for candidate " + it.Versions.Candidate
	}
	effect := strings.Join(append(effects, "Another person has to review this use of break-glass"), ". ")
	it.markReady(effect, doneMessage, func(ctx context.Context) error {
		return it.session.writeBreakGlass(ctx, it.Release, suffix, it.Digest+";"+b.Comment, ignored)
	})
}

// AddRollback prepares the rollback of a Release. The request names the active revision, so it cannot end a later one.
func (b *Batch) AddRollback(s *Session, kubeContext string, rel *v1alpha2.Release, irreversible bool) {
	it := &Item{Context: kubeContext, Namespace: rel.Namespace, Name: rel.Name, Release: rel, session: s}
	b.Items = append(b.Items, it)

	request, err := RollbackOf(rel, irreversible, s.Now())
	switch {
	case errors.Is(err, ErrRolledBack):
		it.markSkipped("It was already rolled back")
	case err != nil:
		it.Fail(err)
	default:
		step := summary.VersionsOf(&rel.Status).Rollback
		since := wording.Clock(rel.Status.Active.StartTime.Time, s.Now())
		effect := fmt.Sprintf("From %s, active since %s, to %s", step.From, since, step.To)
		it.markReady(effect, effect, func(ctx context.Context) error {
			return s.Request(ctx, rel, v1alpha2.RollbackAnnotation, WithReason(request, b.Comment))
		})
	}
}

// ReadRollbacks returns the consequences of each rollback that is ready, by the index of its item. It reads them at the same time.
func (b *Batch) ReadRollbacks(ctx context.Context) []view.Move {
	return readEach(b.Items, view.StateReady, func(it *Item) view.Move { return it.session.ReadMove(ctx, it.Release, view.ToPrevious) })
}

// ReadRestarts is Session.ReadRestarts for each rollback that was sent, by the index of its item.
func (b *Batch) ReadRestarts(ctx context.Context) [][]string {
	return readEach(b.Items, view.StateDone, func(it *Item) []string { return it.session.ReadRestarts(ctx, it.Release, view.ToPrevious) })
}

// readEach reads the items of one state concurrently. The other items get the zero value.
func readEach[T any](items []*Item, state view.MemberState, read func(*Item) T) []T {
	results := make([]T, len(items))
	var reads sync.WaitGroup
	for i, it := range items {
		if it.State == state {
			reads.Go(func() { results[i] = read(it) })
		}
	}
	reads.Wait()
	return results
}

// Expect leaves out the Release unless it is still as the person saw it.
//
// For example, bob reads the changes from the active revision A to the candidate B, and then approves. If B is active
// meanwhile, the item is skipped. If the candidate is now C, or a rollback has ended A, the item fails.
func (b *Batch) Expect(it *Item, seen view.Member) {
	isPromoted := seen.Digest != "" && seen.Digest == it.Active
	verbPromotes := b.Verb == VerbApprove || b.Verb == VerbBreakGlass
	switch {
	case isPromoted && verbPromotes:
		it.markSkipped("The candidate that you saw is already promoted")
		it.HasNoEffect = false
	case isPromoted:
		it.Fail(errors.New("the candidate was promoted while you were reading\nTo revert that, roll it back"))
	case it.State == view.StateFailed && it.awaitsDigest && seen.Digest != "":
		it.markOutdated(candidateHasChanged)
	case it.State == view.StateFailed && (it.Digest == "" || it.Digest == seen.Digest):
		// The item keeps its own error, because no other candidate is known.
	case seen.Digest != it.Digest:
		it.markOutdated(candidateHasChanged)
	case verbPromotes && seen.Active != it.Active: // the changes are relative to the active revision
		it.markOutdated("the active revision changed while you were reading\nReview the changes again")
	case b.Verb == VerbWithdraw && it.Rejected && !seen.Rejected:
		it.markOutdated("you have rejected this candidate meanwhile")
	case b.Verb == VerbWithdraw && it.WithdrawalWarning != "" && seen.WithdrawalWarning == "":
		it.markOutdated("other people have voted while you were reading\n" + it.WithdrawalWarning)
	}
}

const candidateHasChanged = "the candidate has changed while you were reading\nReview it again"

func (it *Item) markOutdated(why string) {
	it.Fail(errors.New(why))
	it.IsOutdated = true
}

// Reread reads the ready Releases again, because they can change while the person reads. It adds no Release.
func (b *Batch) Reread(ctx context.Context) {
	b.answers = nil // the policies can have changed too
	seen := map[*Item]view.Member{}
	for i, it := range b.Items {
		if it.State == view.StateReady {
			b.Items[i] = b.newItem(it.session, it.Context, it.Name)
			seen[b.Items[i]] = it.Member
		}
	}
	forEachItem(slices.Collect(maps.Keys(seen)), func(it *Item) error { return b.prepareItem(ctx, it) })
	for it, member := range seen {
		b.Expect(it, member)
	}
}

// DryRun asks each API server whether it would accept the vote.
func (b *Batch) DryRun(ctx context.Context) {
	forEachItem(b.readyItems(), func(it *Item) error { return it.write(context.WithValue(ctx, dryRunKey{}, true)) })
}

// Blocked reports whether a failure keeps the decision from the other Releases. Nothing blocks a rollback.
func (b *Batch) Blocked() bool {
	return b.Verb != VerbRollback && !b.Partial && b.Count(view.StateFailed) > 0
}

// Send writes the decision. It sends all rollbacks at the same time, so that a slow cluster delays no other cluster.
//
// A failed vote ends the votes, unless the batch is partial. So the first votes go one by one, and later ones in groups that grow by a
// quarter of those that have succeeded.
func (b *Batch) Send(ctx context.Context) {
	ready := b.readyItems()
	for sent := 0; sent < len(ready) && !b.Blocked(); {
		size := min(1+sent/4, ReleasesAtOnce, len(ready)-sent)
		if b.Verb == VerbRollback {
			size = len(ready)
		}
		var writes sync.WaitGroup
		for _, it := range ready[sent : sent+size] {
			writes.Go(func() { it.send(ctx) })
		}
		writes.Wait()
		sent += size
	}
}

func (it *Item) send(ctx context.Context) {
	it.State = view.StateDone
	it.Says = it.doneMessage
	if err := it.write(ctx); err != nil {
		it.Fail(err)
	}
}

// Count returns the number of items in a state.
func (b *Batch) Count(state view.MemberState) (n int) {
	for _, it := range b.Items {
		if it.State == state {
			n++
		}
	}
	return n
}

// Members returns the items for a report.
func (b *Batch) Members() (all view.Members) {
	for _, it := range b.Items {
		all = append(all, it.Member)
	}
	return all
}
