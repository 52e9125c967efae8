// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"

	"github.com/countersign/countersign/cmd/client/session"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// Problem is an error with a page of its own.
type Problem struct {
	Status int
	// Title says what happened, and Advice what to do. Details are the words of another system.
	Title, Advice, Details string
	// SignIn is the address of the login, if that can help.
	SignIn string
	// Voted is true if the request was a vote. Comment is the comment that the person typed.
	Voted   bool
	Comment string
	// Unsure is true if the API server may have recorded the vote.
	Unsure bool
}

func (p Problem) Error() string { return p.Title }

var (
	errNoPage   = Problem{Status: http.StatusNotFound, Title: "This page does not exist", Advice: "Check the address, or start from the inbox."}
	errForm     = Problem{Status: http.StatusBadRequest, Title: "The request is not valid", Advice: "If you wrote a long comment, shorten it."}
	errTooLarge = Problem{Status: http.StatusUnprocessableEntity, Title: "This page is too large", Advice: "For a list, add ?namespace=NAME to the address. Otherwise, use kubectl countersign."}
)

// ErrNoLogin leads the person to /login.
var ErrNoLogin = Problem{Status: http.StatusUnauthorized, Title: "Your login has expired", Advice: "Sign in again to continue."}

// fail shows the page for an error.
func (v *visit) fail(err error) {
	p := v.problemOf(err)
	if p.Voted = v.r.PostFormValue("do") != ""; p.Voted {
		p.Comment = v.comment()
	}
	if v.Host != nil && p.Status == http.StatusUnauthorized {
		p.SignIn = cmp.Or(p.SignIn, "/login?next="+url.QueryEscape(v.r.URL.RequestURI()))
		if p.Voted {
			v.Host.KeepDraft(v.w, v.r, p.Comment)
		}
		// The answer to a form is a page with a link, because form-action forbids a redirect to the identity provider.
		if v.r.Method == http.MethodGet && errors.Is(err, ErrNoLogin) {
			http.Redirect(v.w, v.r, p.SignIn, http.StatusSeeOther)
			return
		}
	}
	if err := v.render(p.Status, "problem", frame{Title: p.Title, Page: p}); err != nil {
		http.Error(v.w, p.Title, p.Status)
	}
}

func (v *visit) problemOf(err error) Problem {
	if p, is := errors.AsType[Problem](err); is {
		return p
	}
	p := Problem{Details: err.Error()}
	switch {
	case errors.Is(err, session.ErrNoWebhook):
		p = Problem{Status: http.StatusServiceUnavailable, Title: "Nobody can vote at the moment", Advice: "The webhook of Countersign does not answer. Ask the platform team, and try again later."}
	case errors.Is(err, session.ErrLogin):
		p.Status, p.Title, p.Advice = http.StatusUnauthorized, "The cluster does not accept your login", "Log in to the cluster again, and restart kubectl countersign web."
		if v.Host != nil {
			p.Advice, p.Details = v.Host.Advice(v.r), ""
		}
	case errors.Is(err, session.ErrNotFound):
		p.Status, p.Title, p.Advice = http.StatusNotFound, "This release does not exist", "It may have been deleted. The inbox has the current releases."
	case apierrors.IsForbidden(err):
		p.Status, p.Title, p.Advice = http.StatusForbidden, "You do not have access to this page", "Send these details to the platform team."
	default:
		p.Status, p.Title, p.Advice = http.StatusBadGateway, "The cluster does not answer", "Try again in a minute. If that fails, send these details to the platform team."
	}
	return p
}
