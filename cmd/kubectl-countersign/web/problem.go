// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"

	"github.com/countersign/countersign/cmd/kubectl-countersign/session"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// problem is an error with a page of its own.
type problem struct {
	status int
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

func (p problem) Error() string { return p.Title }

var (
	errNoPage   = problem{status: http.StatusNotFound, Title: "This page does not exist", Advice: "Check the address, or start from the inbox."}
	errForm     = problem{status: http.StatusBadRequest, Title: "The request is not valid", Advice: "If you wrote a long comment, shorten it."}
	errTooLarge = problem{status: http.StatusUnprocessableEntity, Title: "This page is too large", Advice: "For a list, add ?namespace=NAME to the address. Otherwise, use kubectl countersign."}
	errBusy     = problem{status: http.StatusServiceUnavailable, Title: "The server is busy", Advice: "Try again in a minute."}
	errNoLogin  = problem{status: http.StatusUnauthorized, Title: "Your login has expired", Advice: "Sign in again to continue."}
)

// fail shows the page for an error.
func (v *visit) fail(err error) {
	p := v.problemOf(err)
	if p.Voted = v.r.PostFormValue("do") != ""; p.Voted {
		p.Comment = v.comment()
	}
	if v.login != nil && p.status == http.StatusUnauthorized {
		p.SignIn = cmp.Or(p.SignIn, "/login?next="+url.QueryEscape(v.r.URL.RequestURI()))
		if p.Voted {
			v.login.keepDraft(v.w, v.r, p.Comment)
		}
		// The answer to a form is a page with a link, because form-action forbids a redirect to the identity provider.
		if v.r.Method == http.MethodGet && errors.Is(err, errNoLogin) {
			http.Redirect(v.w, v.r, p.SignIn, http.StatusSeeOther)
			return
		}
	}
	if err := v.render(p.status, "problem", frame{Title: p.Title, Page: p}); err != nil {
		http.Error(v.w, p.Title, p.status)
	}
}

func (v *visit) problemOf(err error) problem {
	if p, is := errors.AsType[problem](err); is {
		return p
	}
	p := problem{Details: err.Error()}
	switch {
	case errors.Is(err, session.ErrNoWebhook):
		p = problem{status: http.StatusServiceUnavailable, Title: "Nobody can vote at the moment", Advice: "The webhook of Countersign does not answer. Ask the platform team, and try again later."}
	case errors.Is(err, session.ErrLogin):
		p.status, p.Title, p.Advice = http.StatusUnauthorized, "The cluster does not accept your login", "Log in to the cluster again, and restart kubectl countersign web."
		if v.login != nil {
			p.Advice, p.Details = v.login.advice(v.r), ""
		}
	case errors.Is(err, session.ErrNotFound):
		p.status, p.Title, p.Advice = http.StatusNotFound, "This release does not exist", "It may have been deleted. The inbox has the current releases."
	case apierrors.IsForbidden(err):
		p.status, p.Title, p.Advice = http.StatusForbidden, "You do not have access to this page", "Send these details to the platform team."
	default:
		p.status, p.Title, p.Advice = http.StatusBadGateway, "The cluster does not answer", "Try again in a minute. If that fails, send these details to the platform team."
	}
	return p
}
