// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/rules/approval"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
)

// countWait is how long the answer to a vote waits until the operator has counted it.
const countWait = 2 * time.Second

type releasePage struct {
	view.Report
	Link    string
	Release *v1alpha1.Release
	Diff    view.Diff
	// Reviewed has the changes of each review of the person.
	Reviewed [][]view.Part
	// Promoted is true if the newest revision was promoted with an approval of the person.
	Promoted bool
	// Preview is where people can try the candidate, or nil.
	Preview *url.URL
	// Refusal says why the vote was not recorded. Comment is the comment that the person typed.
	Refusal, Comment string
}

func (v *visit) release(ctx context.Context) error {
	return v.readRelease(ctx, "", v.draft())
}

// draft returns the comment that the person typed before their login expired, or an empty string.
func (v *visit) draft() string {
	if v.Host == nil {
		return ""
	}
	return v.Host.TakeDraft(v.w, v.r)
}

// readRelease reads everything that the page shows, and shows it.
func (v *visit) readRelease(ctx context.Context, refusal, comment string) error {
	w, err := v.session.World(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	w.Person, w.People, w.Logins = new(*v.person), v.People, v.Logins
	if err := cmp.Or(v.session.People(ctx, w), v.session.Contents(ctx, w)); err != nil {
		return err
	}
	// The reviews get only the memory that the candidate leaves.
	for _, r := range view.YouOf(w).Reviews {
		if err := v.session.Changes(ctx, w, w.Before(r), r.Digest); err != nil {
			return err
		}
	}
	return v.showRelease(w, refusal, comment)
}

func (v *visit) showRelease(w *view.World, refusal, comment string) error {
	rel := &w.Release
	page := releasePage{Report: view.ReportOf(w), Link: v.link(rel), Release: rel, Diff: view.DiffOf(w), Refusal: refusal, Comment: comment}
	if shorten(&page.Diff); page.Diff.Unseen != "" && page.You.MayApprove {
		page.You.MayApprove, page.You.Why = false, "You cannot approve what you cannot see. "+page.Diff.Unseen
	}
	for _, r := range page.You.Reviews {
		changes := view.Diff{Parts: view.ReviewOf(w, r)}
		shorten(&changes)
		page.Reviewed = append(page.Reviewed, changes.Parts)
	}
	// The page has less room than a terminal. It leaves out the checks and the votes of earlier revisions.
	page.Next = slices.DeleteFunc(page.Next, func(c view.Command) bool { return !slices.Contains(onlyWithKubectl, c.Verb) })
	page.Checks = slices.DeleteFunc(slices.Clone(page.Checks), func(c v1alpha1.CheckStatus) bool { return c.Digest != rel.Status.NewestDigest() })
	page.Votes = view.CandidateVotes(rel)
	if a := rel.Status.Active; a != nil && rel.Status.Candidate == nil {
		page.Promoted = slices.Contains(a.Approvers, v.person.User)
	}
	if main := w.Revision(page.Diff.Candidate).Workload(v1alpha1.BlueGreen, ""); main != nil {
		if u, err := url.Parse(main.Template.Annotations[v1alpha1.PreviewURLAnnotation]); err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http") {
			page.Preview = u
		}
	}
	if refusal != "" {
		return v.render(http.StatusConflict, "release", frame{Title: rel.Name, Page: page})
	}
	return v.render(http.StatusOK, "release", frame{Title: rel.Name, Refresh: v.link(rel), Page: page})
}

// onlyWithKubectl are the commands for which the page has no button.
var onlyWithKubectl = []string{"rollback", "undo", "history", "retry", "resume", "break-glass", "doctor"}

// comment returns the comment of the form in one line, and without invisible characters.
func (v *visit) comment() string {
	line := strings.Join(strings.Fields(v.r.PostFormValue("comment")), " ")
	return string(slices.DeleteFunc([]rune(line), view.Hidden))
}

// vote handles the form. It reads everything again, and votes only if the person has seen exactly that.
func (v *visit) vote(ctx context.Context) error {
	form, b := v.r.PostFormValue, v.batch()
	if form("do") == "review" { // the button on the page of a problem
		return v.readRelease(ctx, "", v.comment())
	}
	if form("do") == "confirm" { // admission accepts only the ID of a pending review
		rel, err := v.session.Release(ctx, v.r.PathValue("name"))
		if err != nil {
			return err
		}
		return v.answer(ctx, rel, v.session.Review(ctx, rel, v.person.User, form("id")))
	}
	if b == nil {
		return errForm
	}
	it := b.AddVote(ctx, v.session, "", v.r.PathValue("name"))
	if b.Expect(it, view.Member{Digest: form("digest"), Active: form("active"), Rejected: form("own") == string(approval.Reject)}); it.State == view.StateReady {
		b.Send(ctx)
		return v.answer(ctx, it.Release, it.Err)
	}
	// A browser can send the form twice, and the first vote can have promoted the candidate.
	if it.Err == nil && (it.Voted || b.Verb == session.VerbWithdraw || slices.Contains(it.Approvers, v.person.User)) {
		return v.readRelease(ctx, "", "")
	}
	return v.readRelease(ctx, strings.ToUpper(it.Says[:1])+it.Says[1:], v.comment())
}

// batch returns the decision in the form, or nil if the form has none.
func (v *visit) batch() *session.Batch {
	verb := session.Verb(v.r.PostFormValue("do"))
	if !slices.Contains([]session.Verb{session.VerbApprove, session.VerbReject, session.VerbWithdraw}, verb) {
		return nil
	}
	return &session.Batch{Verb: verb, Comment: v.comment(), Partial: v.r.PostFormValue("partial") != "", Shorten: shorten}
}

// answer shows the result of a write to a Release.
func (v *visit) answer(ctx context.Context, before *v1alpha1.Release, err error) error {
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
		return v.readRelease(ctx, session.AdmissionPrefix.ReplaceAllString(err.Error(), ""), v.comment())
	}
	if err != nil {
		p := v.problemOf(err)
		p.Unsure = p.Status == http.StatusBadGateway
		return p
	}
	// A short wait lets the next page show the result. Without an operator, it says that the vote is not counted yet.
	_ = wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, countWait, false, func(ctx context.Context) (bool, error) {
		now, err := v.session.Release(ctx, before.Name)
		return err == nil && now.Status.Writes != before.Status.Writes && !now.Status.Switch.InFlight(), err
	})
	http.Redirect(v.w, v.r, v.link(before), http.StatusSeeOther)
	return nil
}
