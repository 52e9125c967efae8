// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"k8s.io/apimachinery/pkg/util/validation"
)

// maxSelected limits the Releases of one decision, so that its form and its requests fit the limits of a page.
const maxSelected = 20

var errSelection = Problem{
	Status: http.StatusBadRequest,
	Title:  "The selection is not valid",
	Advice: "Choose 1 to " + strconv.Itoa(maxSelected) + " releases in the inbox.",
}

// severalPage is the data of templates/several.html.
type severalPage struct {
	// Action is the address of the form.
	Action   string
	Releases view.Members
	Review   view.Together
	// Seen has a value of formatSeen for each Release that the form votes on.
	Seen []string
	// Ready is the number of Releases that can get an approval.
	Ready int
	// Voted is true if the person has a vote to withdraw.
	Voted bool
	// Result is what the last form did, if it failed for a Release.
	Result view.Members
	// ChangedVotes is the number of votes that the last form changed.
	ChangedVotes int
	// Comment is the comment that the person typed.
	Comment string
}

// The number of fields in a value for parseMembers.
const (
	selectionFields = 2 // NAMESPACE/NAME
	seenFields      = 5 // NAMESPACE/NAME/DIGEST/ACTIVE/REJECTED
)

// parseMembers parses values that have selectionFields or seenFields. It leaves out duplicates.
func parseMembers(values []string, fieldCount int) (all []view.Member, err error) {
	for _, value := range values {
		f := strings.Split(value, "/")
		if len(f) != fieldCount || validation.IsDNS1123Label(f[0]) != nil || validation.IsDNS1123Subdomain(f[1]) != nil {
			return nil, errSelection
		}
		m := view.Member{Namespace: f[0], Name: f[1]}
		if fieldCount == seenFields {
			m.Digest = f[2]
			m.Active = f[3]
			m.Rejected = f[4] == "true"
		}
		if !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	if len(all) == 0 || len(all) > maxSelected {
		return nil, errSelection
	}
	return all, nil
}

// formatSeen returns the value with which the form names what the page has shown of a Release.
func formatSeen(m view.Member) string {
	if m.State == view.StateFailed {
		m.Active = "unreviewed" // the page may not have shown its changes, so this form can never approve it
	}
	return strings.Join([]string{m.Namespace, m.Name, m.Digest, m.Active, strconv.FormatBool(m.Rejected)}, "/")
}

// severalLink returns the path of the page for the Releases in the query.
func (v *visit) severalLink() string {
	return v.Base + "/several?" + url.Values{"release": v.r.URL.Query()["release"]}.Encode()
}

// serveSeveral shows the Releases that the person chose in the inbox.
func (v *visit) serveSeveral(ctx context.Context) error {
	return v.showSeveral(ctx, severalPage{Comment: v.takeDraft()})
}

func (v *visit) showSeveral(ctx context.Context, page severalPage) error {
	chosen, err := parseMembers(v.r.URL.Query()["release"], selectionFields)
	if err != nil {
		return err
	}

	// This batch is never sent. It only finds out which Releases the person can approve.
	batch := &session.Batch{Verb: session.VerbApprove, Shorten: shortenDiff}
	for _, m := range chosen {
		item := batch.AddVote(ctx, v.session.In(m.Namespace), "", m.Name)
		if item.Digest != "" || item.State == view.StateFailed {
			page.Seen = append(page.Seen, formatSeen(item.Member))
		}
		page.Voted = page.Voted || item.Voted
	}
	page.Action = v.severalLink()
	page.Releases = batch.Members()
	page.Ready = batch.Count(view.StateReady)
	page.Review = view.TogetherOf(page.Releases)

	status := http.StatusOK
	if page.Result != nil {
		status = http.StatusConflict
	}
	return v.renderPage(status, "several", frame{Title: "Several releases", Page: page})
}

// voteOnSeveral handles the form. It votes only on the digests in the form, and only if the Releases are still as the page showed them.
func (v *visit) voteOnSeveral(ctx context.Context) error {
	if v.r.PostFormValue("do") == "review" { // the button on the page of a problem
		return v.showSeveral(ctx, severalPage{Comment: v.formComment()})
	}
	batch := v.batchFromForm()
	shown, seenErr := parseMembers(v.r.PostForm["seen"], seenFields)
	_, selectionErr := parseMembers(v.r.URL.Query()["release"], selectionFields)
	if batch == nil || seenErr != nil || selectionErr != nil {
		return errForm
	}

	for _, m := range shown {
		item := batch.AddVote(ctx, v.session.In(m.Namespace), "", m.Name)
		batch.Expect(item, m)
		item.Diff = nil // it can be large, and the answer reads it again
	}
	batch.DryRun(ctx)
	batch.Send(ctx)
	if batch.Count(view.StateFailed) == 0 {
		http.Redirect(v.w, v.r, v.severalLink(), http.StatusSeeOther)
		return nil
	}

	changedVotes := batch.Count(view.StateDone)
	page := severalPage{Result: batch.Members(), ChangedVotes: changedVotes, Comment: v.formComment()}
	if err := v.showSeveral(ctx, page); err != nil {
		p := v.problemOf(err)
		p.Unsure = changedVotes > 0
		return p
	}
	return nil
}
