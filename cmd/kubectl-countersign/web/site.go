// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package web serves the pages on which people review and approve Releases. It has no rights of its own:
// each read and each vote reaches the API server with the credentials of the person.
//
//	browser -> Local  (kubeconfig, on 127.0.0.1) -> page -> session -> API server
//	        -> Hosted (OpenID Connect)               |
//	                                                 +-> show -> templates/
//
// The buttons of a page are only advice. Admission decides about each vote, and the page shows its answer.
package web

import (
	"context"
	"embed"
	"net/http"
	"time"

	"github.com/countersign/countersign/cmd/kubectl-countersign/session"
	"github.com/countersign/countersign/cmd/kubectl-countersign/show"
	"github.com/countersign/countersign/controllers/identity"
	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	// pageTimeout is the time limit for all requests of one page to the API server.
	pageTimeout = 20 * time.Second
	// formTimeout is short, because a slow form keeps one of few connections busy.
	formTimeout = 2 * time.Second
	// formBytes is the size limit of a form.
	formBytes = 16 << 10
	// HeaderBytes is the size limit of the headers of a request, which contain the cookies.
	HeaderBytes = 32 << 10
	// Authors decide how large a Release is. So these limit the ConfigMaps that a page reads, the changes that it shows, and its HTML.
	configBytes, changeBytes, pageBytes = 4 << 20, 256 << 10, 4 << 20
)

// Options are the same for Local and Hosted.
type Options struct {
	// Cluster is the name of the cluster in the header of each page.
	Cluster string
	// Namespaces are searched for people who may not list the Releases of the whole cluster.
	Namespaces []string
	// SystemNamespace has the keys that verify receipts.
	SystemNamespace string
	// Logins are the logins that can vote, or nil if they are unknown.
	Logins identity.Logins
	// People says which users are people. It is the zero value if that is unknown.
	People identity.Rule
}

// site serves the pages.
type site struct {
	Options
	// base is the beginning of all paths. It does not end with a slash.
	base string
	// connect returns the session of the person who sent a request.
	connect func(*http.Request) (*session.Session, error)
	// login is nil on the person's own machine.
	login *login
	turns turns
}

// visit is one request for a page.
type visit struct {
	*site
	w       http.ResponseWriter
	r       *http.Request
	session *session.Session
	person  *show.Person
	// stopped is true if the operator does not run.
	stopped bool
}

//go:embed static templates
var files embed.FS

// routes lists the pages. Give a new one a path of one segment, because a longer one would hide a Release.
func (s *site) routes() *http.ServeMux {
	mux := http.NewServeMux()
	for pattern, page := range map[string]func(*visit, context.Context) error{
		"GET /{$}":                        (*visit).inbox,
		"GET /releases":                   (*visit).all,
		"GET /calendar":                   (*visit).calendar,
		"GET /audit":                      (*visit).audit,
		"GET /me":                         (*visit).me,
		"GET /{namespace}/{name}":         (*visit).release,
		"POST /{namespace}/{name}":        (*visit).vote,
		"GET /{namespace}/{name}/{epoch}": (*visit).pastSwitch,
	} {
		mux.Handle(pattern, s.public(func(v *visit, ctx context.Context) error { return v.signedIn(ctx, page) }))
	}
	for _, name := range []string{"style.css", "live.js"} {
		mux.HandleFunc("GET /"+name, func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, files, "static/"+name) })
	}
	mux.Handle("GET /", s.public(func(*visit, context.Context) error { return errNoPage }))
	return mux
}

// public serves a page that needs no login.
func (s *site) public(page func(*visit, context.Context) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), pageTimeout)
		defer cancel()
		if r.ContentLength != 0 {
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(formTimeout)) // the server has a longer one, too
		}
		r.Body = http.MaxBytesReader(w, r.Body, formBytes)
		v := &visit{site: s, w: w, r: r}
		if r.ParseForm() != nil {
			v.fail(errForm)
		} else if err := page(v, ctx); err != nil {
			v.fail(err)
		}
	})
}

// signedIn asks the API server who sent the request, and then serves the page.
func (v *visit) signedIn(ctx context.Context, page func(*visit, context.Context) error) error {
	for _, name := range []string{v.r.PathValue("namespace"), v.r.PathValue("name"), v.filter()} {
		if name != "" && validation.IsDNS1123Subdomain(name) != nil {
			return errNoPage
		}
	}
	s, err := v.connect(v.r)
	if err != nil {
		return err
	}
	v.session = s.In(v.r.PathValue("namespace"))
	v.session.ConfigBytes = configBytes
	if v.person, err = s.WhoAmI(ctx); err != nil {
		return err
	}
	return v.turns.do(ctx, v.person.User, func() error {
		v.stopped = s.OperatorStopped(ctx, v.SystemNamespace)
		return page(v, ctx)
	})
}

// protect refuses requests that another site has forged, and limits what a browser does with each answer.
func protect(next http.Handler) http.Handler {
	next = http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range map[string]string{
			"Content-Security-Policy": "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; " +
				"form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
			"Cache-Control":                "no-store",
			"Referrer-Policy":              "no-referrer",
			"X-Content-Type-Options":       "nosniff",
			"Cross-Origin-Opener-Policy":   "same-origin",
			"Cross-Origin-Resource-Policy": "same-origin",
		} {
			w.Header().Set(name, value)
		}
		next.ServeHTTP(w, r)
	})
}
