// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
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
	Row     row
	Release *v1alpha1.Release
	Status  view.Status
	Votes   view.Explanation
	Diff    view.Diff
	Ballot  view.Ballot
	// Checks are the results for the candidate, or else for the active revision.
	Checks []v1alpha1.CheckStatus
	// Promoted is true if the newest revision was promoted with an approval of the person.
	Promoted bool
	// Preview is where people can try the candidate, or nil.
	Preview *url.URL
	// Refusal says why the vote was not recorded. Comment is the comment that the person typed.
	Refusal, Comment string
}

// read reads everything that the page shows and that the digest covers.
func (v *visit) read(ctx context.Context) (*view.World, error) {
	w, err := v.session.World(ctx, v.r.PathValue("name"))
	if err != nil {
		return nil, err
	}
	w.Person, w.People = new(*v.person), v.People
	return w, v.session.Contents(ctx, w)
}

func (v *visit) release(ctx context.Context) error {
	w, err := v.read(ctx)
	if err != nil {
		return err
	}
	comment := ""
	if v.Host != nil {
		comment = v.Host.TakeDraft(v.w, v.r)
	}
	return v.showRelease(w, "", comment)
}

func (v *visit) showRelease(w *view.World, refusal, comment string) error {
	rel := &w.Release
	page := releasePage{
		Row: v.row(rel), Release: rel, Status: view.StatusOf(w), Votes: view.ExplanationOf(w), Diff: view.DiffOf(w),
		Ballot: view.BallotOf(w, v.Logins), Refusal: refusal, Comment: comment,
	}
	if why := unreviewable(w, &page.Diff); why != "" && page.Ballot.Seat != "" {
		page.Ballot.Seat, page.Ballot.Why = "", why
	}
	page.Votes.Next = slices.DeleteFunc(page.Votes.Next, func(c view.Command) bool { return !slices.Contains(onlyWithKubectl, c.Verb) })
	shown := rel.Status.NewestDigest()
	page.Checks = slices.DeleteFunc(slices.Clone(rel.Status.Checks), func(c v1alpha1.CheckStatus) bool { return c.Digest != shown })
	page.Votes.Votes = view.CandidateVotes(rel)
	if a := rel.Status.Active; a != nil && rel.Status.Candidate == nil {
		page.Promoted = slices.Contains(a.Approvers, v.person.User)
	}
	if u, err := url.Parse(rel.Spec.Template.Annotations[v1alpha1.PreviewURLAnnotation]); err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http") {
		page.Preview = u
	}
	if refusal != "" {
		return v.render(http.StatusConflict, "release", frame{Title: rel.Name, Page: page})
	}
	return v.render(http.StatusOK, "release", frame{Title: rel.Name, Refresh: v.link(rel), Page: page})
}

// onlyWithKubectl are the commands for which the page has no button.
var onlyWithKubectl = []string{"rollback", "undo", "history", "retry", "resume", "break-glass", "doctor"}

// unreviewable says why the page cannot show what an approval would cover, or is empty. It removes changes that do not fit.
func unreviewable(w *view.World, diff *view.Diff) string {
	switch {
	case w.SpecIsNewer():
		why := "The author has changed the spec again, and it has no digest yet. They can still restore this candidate, so keep any rejection"
		diff.Parts = []view.Part{{Name: "Not shown", Says: []string{why}}}
		return why
	case !fits(w, diff.Parts):
		why := "The changes are too large for this page. Review and approve them with kubectl countersign"
		diff.Parts = []view.Part{{Name: "Not shown", Says: []string{why}}}
		return why
	case diff.Digest.Differs():
		return "The objects in the cluster do not match the digest, so you cannot approve this candidate"
	}
	return ""
}

// comment returns the comment of the form in one line, and without invisible characters.
func (v *visit) comment() string {
	line := strings.Join(strings.Fields(v.r.PostFormValue("comment")), " ")
	return string(slices.DeleteFunc([]rune(line), view.Hidden))
}

// vote handles the form. It reads everything again, and votes only if the person has seen exactly that.
func (v *visit) vote(ctx context.Context) error {
	w, err := v.read(ctx)
	if err != nil {
		return err
	}
	do := v.r.PostFormValue("do")
	if do == "review" { // the button on the page of a problem
		return v.showRelease(w, "", v.comment())
	}
	if a := w.Release.Status.Active; do == "approve" && a != nil && a.Digest == v.r.PostFormValue("digest") && slices.Contains(a.Approvers, v.person.User) {
		return v.showRelease(w, "", "") // the browser has sent the form twice
	}
	if why := v.outdated(w, do); why != "" {
		return v.showRelease(w, why, v.comment())
	}
	switch seen := v.r.PostFormValue("digest"); do {
	case "confirm":
		err = v.session.Review(ctx, &w.Release, v.person.User, v.r.PostFormValue("id"))
	case "approve":
		_, err = v.session.Vote(ctx, w, seen, v.comment())
	case "reject":
		_, err = v.session.Vote(ctx, w, v1alpha1.RejectPrefix+seen, v.comment())
	case "withdraw":
		if own := view.BallotOf(w, v.Logins).Own; own != nil {
			err = v.session.Withdraw(ctx, &w.Release, own.Slot)
		}
	default:
		return errForm
	}
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
		return v.showRelease(w, session.AdmissionPrefix.ReplaceAllString(err.Error(), ""), v.comment())
	}
	if err != nil {
		p := v.problemOf(err)
		p.Unsure = p.Status == http.StatusBadGateway
		return p
	}
	v.awaitCount(ctx, &w.Release)
	http.Redirect(v.w, v.r, v.link(&w.Release), http.StatusSeeOther)
	return nil
}

// outdated says how the Release differs from the page with the form. It is empty if both are the same.
func (v *visit) outdated(w *view.World, do string) string {
	diff, seen := view.DiffOf(w), v.r.PostFormValue("digest")
	_, closed := session.Votable(&w.Release, do == "reject")
	switch {
	case do == "confirm": // admission accepts only the ID of a pending review
		return ""
	case seen != "" && seen == diff.Active:
		return "This revision was promoted while you were reading. To revert that, ask the team for a rollback."
	case diff.Halted != "" && do != "withdraw":
		return "The candidate was halted while you were reading."
	case seen == "" || seen != diff.Candidate || closed != nil && do != "withdraw":
		return "The candidate changed while you were reading. Review it again."
	case do != "reject" && view.BallotOf(w, v.Logins).Rejected() && v.r.PostFormValue("own") != string(approval.Reject):
		return "You have rejected this candidate meanwhile."
	case do != "approve":
		return ""
	case v.r.PostFormValue("active") != diff.Active:
		return "The active revision changed while you were reading. Review the changes again."
	}
	return unreviewable(w, &diff)
}

// awaitCount waits briefly, so that the next page shows the result of the vote.
func (v *visit) awaitCount(ctx context.Context, before *v1alpha1.Release) {
	_ = wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, countWait, false, func(ctx context.Context) (bool, error) {
		now, err := v.session.Release(ctx, before.Name)
		return err == nil && now.Status.Writes != before.Status.Writes && !now.Status.Switch.InFlight(), err
	}) // without an operator, the page says that the vote is not counted yet
}
