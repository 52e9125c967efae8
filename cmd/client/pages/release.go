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

// releasePage is the data of templates/release.html.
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
	// Refusal says why the vote was not saved, or is empty.
	Refusal string
	// Comment is the comment that the person typed.
	Comment string
}

func (v *visit) serveRelease(ctx context.Context) error {
	return v.readAndShowRelease(ctx, "", v.takeDraft())
}

// takeDraft returns the comment that the person typed before their login expired, or an empty string.
func (v *visit) takeDraft() string {
	if v.Host == nil {
		return ""
	}
	return v.Host.TakeDraft(v.w, v.r)
}

// readAndShowRelease reads everything that the page shows, and shows it.
func (v *visit) readAndShowRelease(ctx context.Context, refusal, comment string) error {
	w, err := v.session.World(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	w.Person = new(*v.person)
	w.People = v.People
	w.Logins = v.Logins
	if err := cmp.Or(v.session.ReadPerson(ctx, w), v.session.ReadCandidateChanges(ctx, w)); err != nil {
		return err
	}
	// A page reads at most configBytes. The reviews come last, so that they cannot use up the room for the candidate.
	for _, r := range view.YouOf(w).Reviews {
		if err := v.session.ReadChanges(ctx, w, w.Before(r), r.Digest); err != nil {
			return err
		}
	}
	return v.showRelease(w, refusal, comment)
}

func (v *visit) showRelease(w *view.World, refusal, comment string) error {
	rel := &w.Release
	page := releasePage{
		Report:  view.ReportOf(w),
		Link:    v.releaseLink(rel),
		Release: rel,
		Diff:    view.DiffOf(w),
		Refusal: refusal,
		Comment: comment,
	}

	shortenDiff(&page.Diff)
	if page.Diff.Unseen != "" && page.You.MayApprove {
		page.You.MayApprove = false
		page.You.Why = "You cannot approve what you cannot see. " + page.Diff.Unseen
	}
	for _, r := range page.You.Reviews {
		changes := view.Diff{Parts: view.ReviewOf(w, r)}
		shortenDiff(&changes)
		page.Reviewed = append(page.Reviewed, changes.Parts)
	}

	// The page has less room than a terminal. It leaves out the checks and the votes of earlier revisions.
	page.Next = slices.DeleteFunc(page.Next, func(c view.Command) bool { return !slices.Contains(onlyWithKubectl, c.Verb) })
	page.Checks = slices.DeleteFunc(slices.Clone(page.Checks), func(c v1alpha1.CheckStatus) bool {
		return c.Digest != rel.Status.NewestDigest()
	})
	page.Votes = view.CandidateVotes(rel)

	if rel.Status.Active != nil && rel.Status.Candidate == nil {
		page.Promoted = slices.Contains(rel.Status.Active.Approvers, v.person.User)
	}
	if web := w.Revision(page.Diff.Candidate).Workload(v1alpha1.BlueGreen, ""); web != nil {
		page.Preview = parsePreviewURL(web.Template.Annotations[v1alpha1.PreviewURLAnnotation])
	}

	if refusal != "" {
		return v.renderPage(http.StatusConflict, "release", frame{Title: rel.Name, Page: page})
	}
	return v.renderPage(http.StatusOK, "release", frame{Title: rel.Name, Refresh: v.releaseLink(rel), Page: page})
}

// parsePreviewURL returns nil unless the text is an HTTP or HTTPS address with a host.
func parsePreviewURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return nil
	}
	if u.Scheme != "https" && u.Scheme != "http" {
		return nil
	}
	return u
}

// onlyWithKubectl are the commands for which the page has no button.
var onlyWithKubectl = []string{"rollback", "undo", "history", "retry", "resume", "break-glass", "doctor"}

// formComment returns the comment of the form in one line, and without invisible characters.
func (v *visit) formComment() string {
	line := strings.Join(strings.Fields(v.r.PostFormValue("comment")), " ")
	return string(slices.DeleteFunc([]rune(line), view.Hidden))
}

// voteOnRelease handles the form. It reads everything again, and votes only if the person has seen exactly that.
func (v *visit) voteOnRelease(ctx context.Context) error {
	form := v.r.PostFormValue
	if form("do") == "review" { // the button on the page of a problem
		return v.readAndShowRelease(ctx, "", v.formComment())
	}
	if form("do") == "confirm" { // admission accepts only the ID of a pending review
		rel, err := v.session.Release(ctx, v.r.PathValue("name"))
		if err != nil {
			return err
		}
		return v.showWriteResult(ctx, rel, v.session.Review(ctx, rel, v.person.User, form("id")))
	}

	batch := v.batchFromForm()
	if batch == nil {
		return errForm
	}
	item := batch.AddVote(ctx, v.session, "", v.r.PathValue("name"))
	batch.Expect(item, view.Member{
		Digest:   form("digest"),
		Active:   form("active"),
		Rejected: form("own") == string(approval.Reject),
	})
	if item.State == view.StateReady {
		batch.Send(ctx)
		return v.showWriteResult(ctx, item.Release, item.Err)
	}

	// A browser can send the form twice, and the first vote can have promoted the candidate.
	alreadyDone := item.Voted || batch.Verb == session.VerbWithdraw || slices.Contains(item.Approvers, v.person.User)
	if item.Err == nil && alreadyDone {
		return v.readAndShowRelease(ctx, "", "")
	}
	refusal := strings.ToUpper(item.Says[:1]) + item.Says[1:]
	return v.readAndShowRelease(ctx, refusal, v.formComment())
}

// batchFromForm returns the decision in the form, or nil if the form has none.
func (v *visit) batchFromForm() *session.Batch {
	verb := session.Verb(v.r.PostFormValue("do"))
	if !slices.Contains([]session.Verb{session.VerbApprove, session.VerbReject, session.VerbWithdraw}, verb) {
		return nil
	}
	return &session.Batch{
		Verb:    verb,
		Comment: v.formComment(),
		Partial: v.r.PostFormValue("partial") != "",
		Shorten: shortenDiff,
	}
}

// showWriteResult shows the result of a write to a Release.
func (v *visit) showWriteResult(ctx context.Context, before *v1alpha1.Release, err error) error {
	if apierrors.IsForbidden(err) || apierrors.IsInvalid(err) {
		return v.readAndShowRelease(ctx, session.AdmissionPrefix.ReplaceAllString(err.Error(), ""), v.formComment())
	}
	if err != nil {
		p := v.problemOf(err)
		p.Unsure = p.Status == http.StatusBadGateway
		return p
	}
	// A short wait lets the next page show the result. Without an operator, it says that the vote is not counted yet.
	_ = wait.PollUntilContextTimeout(ctx, 50*time.Millisecond, countWait, false, func(ctx context.Context) (bool, error) {
		now, err := v.session.Release(ctx, before.Name)
		if err != nil {
			return false, err
		}
		return now.Status.Writes != before.Status.Writes && !now.Status.Switch.InFlight(), nil
	})
	http.Redirect(v.w, v.r, v.releaseLink(before), http.StatusSeeOther)
	return nil
}
