// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/receipt"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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

// Batch is one decision for one or more Releases, which can be in several clusters. The plugin and the pages cast
// every vote through a Batch. Each Release gets an ordinary vote or request, and no cluster learns about the
// others, because a withdrawal would not reach the copies of a portable approval.
type Batch struct {
	Verb    Verb
	Comment string
	// Partial sends the possible votes, even if others fail.
	Partial bool
	// Shorten is optional. It fits a diff to the room that the person has to read it.
	Shorten func(*view.Diff)
	Items   []*Item
}

// Item is one Release of a Batch.
type Item struct {
	view.Member
	// Approvers have approved the active revision.
	Approvers []string
	// Err says why the state is failed.
	Err error
	// Release has only what the write needs, because authors decide how large a Release is.
	Release *v1alpha1.Release
	session *Session
	// done says what the write did.
	done string
	// write sends the vote or the request. It is set if the state is ready.
	write func(context.Context) error
}

func (it *Item) ready(says, done string, write func(context.Context) error) {
	it.State, it.Says, it.done, it.write = view.StateReady, says, done, write
}

func (it *Item) skip(says string) { it.State, it.Says, it.Err = view.StateSkipped, says, nil }

// Fail leaves the Release out of the decision, and says why.
func (it *Item) Fail(err error) {
	it.State, it.Says, it.Err = view.StateFailed, OneLine(err, it.Context), err
}

var (
	// AdmissionPrefix is the text that the API server puts before a refusal.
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
	it := &Item{Member: view.Member{Context: kubeContext}}
	it.Fail(err)
	b.Items = append(b.Items, it)
}

// AddVote reads a Release, and prepares the vote on its current candidate, or the withdrawal.
func (b *Batch) AddVote(ctx context.Context, s *Session, kubeContext, name string) *Item {
	it := b.read(ctx, s, kubeContext, name)
	b.Items = append(b.Items, it)
	return it
}

func (b *Batch) read(ctx context.Context, s *Session, kubeContext, name string) *Item {
	it := &Item{Member: view.Member{Context: kubeContext, Namespace: s.Namespace, Name: name}, session: s}
	if err := b.prepare(ctx, it); err != nil {
		it.Fail(err)
	}
	return it
}

func (b *Batch) prepare(ctx context.Context, it *Item) error {
	s := it.session
	w, err := s.World(ctx, it.Name)
	if err != nil {
		return err
	}
	rel, st := &w.Release, &w.Release.Status
	if st.Active != nil {
		it.Active, it.Approvers = st.Active.Digest, st.Active.Approvers
	}
	it.Release = &v1alpha1.Release{
		ObjectMeta: metav1.ObjectMeta{Namespace: rel.Namespace, Name: rel.Name, Annotations: rel.Annotations},
		Status:     v1alpha1.ReleaseStatus{Votes: st.Votes, Writes: st.Writes},
	}
	switch {
	case st.Candidate != nil:
		it.Digest = st.Candidate.Digest
	case b.Verb != VerbWithdraw && st.ObservedGeneration < rel.Generation:
		return fmt.Errorf("the operator has not processed the latest spec yet\nWait for it: %s", view.Line(rel, "status", "--watch"))
	case b.Verb == VerbReject && st.RollbackTarget() != "":
		it.skip("Its newest revision is already promoted. To roll it back: " + view.Line(rel, "rollback"))
		return nil
	default:
		it.skip("It has no candidate that waits for votes")
		return nil
	}
	if err := s.People(ctx, w); err != nil {
		return err
	}
	you := view.YouOf(w)
	it.Voted, it.Rejected = you.Own != nil, you.Rejected()
	switch own := you.Own; {
	case b.Verb != VerbWithdraw:
		return b.prepareVote(ctx, it, w, you)
	case own == nil:
		it.skip("You have no vote on its candidate")
	default:
		says := "Withdraws your approval of "
		if it.Rejected {
			says = "Withdraws your rejection, which can allow the promotion of "
		}
		it.ready(says+it.Digest, "Your vote is withdrawn", func(ctx context.Context) error { return s.Withdraw(ctx, it.Release, own.Slot) })
	}
	return nil
}

// closed says why nobody can vote on the candidate now, or is nil.
func closed(rel *v1alpha1.Release, rejects bool) error {
	switch c := rel.Status.Candidate; {
	case c.Halted != nil:
		return fmt.Errorf("the candidate of Release %s is halted (%s), so nobody can vote on it\nSee the next steps: %s", rel.Name, c.Halted.Reason, view.Line(rel, "status"))
	case !rejects && digest.OfCandidate(rel) != c.Digest:
		return fmt.Errorf("the spec of Release %s is newer than the digest of its candidate\nWait for the new digest: %s", rel.Name, view.Line(rel, "status", "--watch"))
	case c.Digest == "":
		return fmt.Errorf("the candidate of Release %s has no digest yet\nWait for the digest: %s", rel.Name, view.Line(rel, "status", "--watch"))
	}
	return nil
}

func (b *Batch) prepareVote(ctx context.Context, it *Item, w *view.World, you *view.You) error {
	rel, value, did, rejects := &w.Release, it.Digest, "approved", b.Verb == VerbReject
	if err := closed(rel, rejects); err != nil {
		return err
	}
	if err := it.session.Contents(ctx, w); err != nil && !rejects {
		return err
	}
	if it.Diff = new(view.DiffOf(w)); b.Shorten != nil {
		b.Shorten(it.Diff)
	}
	// The list repeats what an approval starts, because a long diff can bury it.
	says := strings.TrimSuffix(strings.Join(append(w.Ahead(), you.Effect+you.Why), ". "), ". ")
	candidate, slot := "candidate "+view.Style{}.Digest(it.Digest), SlotOf(rel, you.User, receipt.Vote)
	switch {
	case rejects && you.Veto:
		value, did, says = v1alpha1.RejectPrefix+value, "rejected", "You have a veto, so your rejection stops the candidate"
	case rejects:
		value, did, says = v1alpha1.RejectPrefix+value, "rejected", "You have no veto, so others can still approve"
	case it.Diff.Unseen != "":
		return fmt.Errorf("you cannot approve what you cannot see\n%s", it.Diff.Unseen)
	case b.Verb == VerbBreakGlass:
		request := map[string]any{v1alpha1.BreakGlassPrefix + SlotOf(rel, you.User, receipt.BreakGlass): value + ";" + b.Comment}
		it.ready(strings.Join(append(w.Ahead(), "Another person has to review this use of break-glass"), ". "), you.User+" uses break-glass for "+candidate,
			func(ctx context.Context) error { return it.session.Annotate(ctx, it.Release, request) })
		return nil
	case it.Rejected: // an old page, or one answer for many Releases, must not end a veto
		return fmt.Errorf("you have rejected this candidate\nFirst withdraw your vote: %s", view.Line(rel, "withdraw"))
	}
	if own := you.Own; own != nil && rel.Annotations[v1alpha1.VotePrefix+own.Slot] == value {
		// Until the operator has seen the vote, the status describes an earlier one.
		switch again := own.Why != "" && expired(rel, own.Slot, value); {
		case !again && (b.Comment == "" || b.Comment == own.Comment):
			it.skip("It already has your vote")
			return nil
		case again && !rejects && you.Ineligible:
			return errors.New(you.Why) // a dry run of the same value changes nothing, so admission would accept it
		}
	}
	it.ready(says, fmt.Sprintf("%s %s %s (slot %s)", you.User, did, candidate, slot),
		func(ctx context.Context) error { return it.session.vote(ctx, it.Release, slot, value, b.Comment) })
	return nil
}

// AddRollback prepares the rollback of a Release. The request names the active revision, so it cannot end a later one.
func (b *Batch) AddRollback(s *Session, kubeContext string, rel *v1alpha1.Release, irreversible bool) {
	it, active, short := &Item{Member: view.Member{Context: kubeContext, Namespace: rel.Namespace, Name: rel.Name}}, rel.Status.Active, view.Style{}.Digest
	b.Items = append(b.Items, it)
	switch request, target, err := RollbackOf(rel, irreversible, s.Now()); {
	case errors.Is(err, ErrRolledBack):
		it.skip("It was already rolled back")
	case err != nil:
		it.Fail(err)
	default:
		says := fmt.Sprintf("From %s, active since %s UTC, to %s", short(active.Digest), active.StartTime.UTC().Format(time.DateTime), short(target))
		it.ready(says, says, func(ctx context.Context) error { return s.Request(ctx, rel, v1alpha1.RollbackAnnotation, request) })
	}
}

// Expect leaves out the Release unless it is still as the person saw it.
func (b *Batch) Expect(it *Item, seen view.Member) {
	promoted, promotes := seen.Digest != "" && seen.Digest == it.Active, b.Verb == VerbApprove || b.Verb == VerbBreakGlass
	switch {
	case promoted && promotes:
		it.skip("The candidate that you saw is already promoted")
	case promoted:
		it.Fail(errors.New("the candidate was promoted while you were reading\nTo revert that, roll it back"))
	case it.State == view.StateFailed && (it.Digest == "" || it.Digest == seen.Digest):
	case seen.Digest != it.Digest:
		it.Fail(errors.New("the candidate changed while you were reading\nReview it again"))
	case promotes && seen.Active != it.Active: // the changes are relative to the active revision
		it.Fail(errors.New("the active revision changed while you were reading\nReview the changes again"))
	case b.Verb == VerbWithdraw && it.Rejected && !seen.Rejected:
		it.Fail(errors.New("you have rejected this candidate meanwhile"))
	}
}

// Reread reads the ready Releases again, because they can change while the person reads. It adds no Release.
func (b *Batch) Reread(ctx context.Context) {
	for i, seen := range b.Items {
		if seen.State == view.StateReady {
			b.Items[i] = b.read(ctx, seen.session, seen.Context, seen.Name)
			b.Expect(b.Items[i], seen.Member)
		}
	}
}

// DryRun asks each API server whether it would accept the vote.
func (b *Batch) DryRun(ctx context.Context) {
	for _, it := range b.Items {
		if it.State != view.StateReady {
			continue
		}
		if err := it.write(context.WithValue(ctx, dryRun{}, true)); err != nil {
			it.Fail(err)
		}
	}
}

// Blocked reports whether a failure keeps the decision from the other Releases. Nothing blocks a rollback.
func (b *Batch) Blocked() bool {
	return b.Verb != VerbRollback && !b.Partial && b.Count(view.StateFailed) > 0
}

// Send writes the decision. Votes end at the first failure, unless the batch is partial.
// Rollbacks leave at the same time, so that a slow cluster delays no other.
func (b *Batch) Send(ctx context.Context) {
	var rollbacks sync.WaitGroup
	defer rollbacks.Wait()
	for _, it := range b.Items {
		send := func() {
			it.State, it.Says = view.StateDone, it.done
			if err := it.write(ctx); err != nil {
				it.Fail(err)
			}
		}
		switch {
		case it.State != view.StateReady:
		case b.Verb == VerbRollback:
			rollbacks.Go(send)
		case !b.Blocked():
			send()
		}
	}
}

// Count returns the number of items in a state.
func (b *Batch) Count(state view.State) (n int) {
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
