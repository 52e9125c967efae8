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

	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"k8s.io/apimachinery/pkg/util/validation"
)

// mostTogether limits the Releases of one decision, so that its form and its requests fit the limits of a page.
const mostTogether = 20

var errSelection = Problem{
	Status: http.StatusBadRequest, Title: "The selection is not valid",
	Advice: "Choose 1 to " + strconv.Itoa(mostTogether) + " releases in the inbox.",
}

type severalPage struct {
	// Action is the address of the form.
	Action   string
	Releases view.Members
	Review   view.Together
	// Seen has a value for each Release that the form votes on. Ready is the number of those that can get an approval.
	Seen  []string
	Ready int
	// Voted is true if the person has a vote to withdraw.
	Voted bool
	// Result is what the last form did, if it failed for a Release. Cast is the number of votes that it changed.
	Result  view.Members
	Cast    int
	Comment string
}

// members parses values of the form NAMESPACE/NAME, or NAMESPACE/NAME/DIGEST/ACTIVE/REJECTED.
func members(values []string, fields int) (all []view.Member, err error) {
	for _, value := range values {
		f := strings.Split(value, "/")
		if len(f) != fields || validation.IsDNS1123Label(f[0]) != nil || validation.IsDNS1123Subdomain(f[1]) != nil {
			return nil, errSelection
		}
		f = append(f, "", "", "")
		if m := (view.Member{Namespace: f[0], Name: f[1], Digest: f[2], Active: f[3], Rejected: f[4] == "true"}); !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	if len(all) == 0 || len(all) > mostTogether {
		return nil, errSelection
	}
	return all, nil
}

// seen returns the value with which the form names what the page has shown of a Release.
func seen(m view.Member) string {
	if m.State == view.StateFailed {
		m.Active = "unreviewed" // the page may not have shown its changes, so this form can never approve it
	}
	return strings.Join([]string{m.Namespace, m.Name, m.Digest, m.Active, strconv.FormatBool(m.Rejected)}, "/")
}

// severalLink returns the path of the page for the Releases in the query.
func (v *visit) severalLink() string {
	return v.Base + "/several?" + url.Values{"release": v.r.URL.Query()["release"]}.Encode()
}

// several shows the Releases that the person chose in the inbox.
func (v *visit) several(ctx context.Context) error {
	return v.showSeveral(ctx, severalPage{Comment: v.draft()})
}

func (v *visit) showSeveral(ctx context.Context, page severalPage) error {
	chosen, err := members(v.r.URL.Query()["release"], 2)
	if err != nil {
		return err
	}
	b := &session.Batch{Verb: session.VerbApprove, Shorten: shorten}
	for _, m := range chosen {
		it := b.AddVote(ctx, v.session.In(m.Namespace), "", m.Name)
		if it.Digest != "" || it.State == view.StateFailed {
			page.Seen = append(page.Seen, seen(it.Member))
		}
		page.Voted = page.Voted || it.Voted
	}
	page.Action, page.Releases, page.Ready = v.severalLink(), b.Members(), b.Count(view.StateReady)
	page.Review = view.TogetherOf(page.Releases)
	status := http.StatusOK
	if page.Result != nil {
		status = http.StatusConflict
	}
	return v.render(status, "several", frame{Title: "Several releases", Page: page})
}

// voteOnSeveral handles the form. It votes only on the digests in the form, and only if the Releases are still as the page showed them.
func (v *visit) voteOnSeveral(ctx context.Context) error {
	b := v.batch()
	if v.r.PostFormValue("do") == "review" { // the button on the page of a problem
		return v.showSeveral(ctx, severalPage{Comment: v.comment()})
	}
	shown, err := members(v.r.PostForm["seen"], 5)
	if _, invalid := members(v.r.URL.Query()["release"], 2); err != nil || invalid != nil || b == nil {
		return errForm
	}
	for _, m := range shown {
		it := b.AddVote(ctx, v.session.In(m.Namespace), "", m.Name)
		b.Expect(it, m)
		it.Diff = nil // it can be large, and the answer reads it again
	}
	b.DryRun(ctx)
	if b.Send(ctx); b.Count(view.StateFailed) == 0 {
		http.Redirect(v.w, v.r, v.severalLink(), http.StatusSeeOther)
		return nil
	}
	if err := v.showSeveral(ctx, severalPage{Result: b.Members(), Cast: b.Count(view.StateDone), Comment: v.comment()}); err != nil {
		p := v.problemOf(err)
		p.Unsure = b.Count(view.StateDone) > 0
		return p
	}
	return nil
}
