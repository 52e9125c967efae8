// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/countersign/countersign/cmd/kubectl-countersign/session"
	"github.com/countersign/countersign/controllers/approval"
	"github.com/countersign/countersign/controllers/receipt"
	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"
	"k8s.io/client-go/rest"
)

// The names of the cookies.
const (
	loginCookie   = "login"
	attemptCookie = "attempt"
	draftCookie   = "draft"
)

// attemptTime is how long a person can take to sign in.
const attemptTime = 30 * time.Minute

// OIDC configures the login with OpenID Connect.
type OIDC struct {
	// URL is the address of the pages, from v1alpha1.ParseSite.
	URL                            string
	Issuer, ClientID, ClientSecret string
	// Scopes are requested in addition to openid.
	Scopes []string
	// AccessToken sends the access token to the API server instead of the ID token.
	AccessToken bool
	// CookieKey encrypts the cookies. All replicas need the same one.
	CookieKey []byte
	// Client connects to the issuer.
	Client *http.Client
}

// login signs people in with the authorization code flow and PKCE.
type login struct {
	OIDC
	jar
	provider atomic.Pointer[oidc.Provider]
}

// attempt ties the answer of the identity provider to the browser that began the login.
type attempt struct{ State, Nonce, Verifier, Next string }

// cookieOf returns one of eight names, so that several tabs can usually sign in at once. More could make the headers too large.
func cookieOf(state string) string {
	return fmt.Sprint(attemptCookie, sha256.Sum256([]byte(state))[0]%8)
}

// Hosted returns the pages for people who sign in with OpenID Connect. It ignores all credentials in cluster.
func Hosted(cluster *rest.Config, o Options, c OIDC) (http.Handler, error) {
	cookies, err := newJar(c.CookieKey, c.URL)
	if err != nil {
		return nil, err
	}
	pages := &site{Options: o, login: &login{OIDC: c, jar: cookies}, connect: func(r *http.Request) (*session.Session, error) {
		config := rest.AnonymousClientConfig(cluster)
		if !cookies.get(r, loginCookie, &config.BearerToken) {
			return nil, errNoLogin
		}
		config.UserAgent, config.WarningHandler = "countersign-web", rest.NoWarnings{}
		return session.New(config, "")
	}}
	mux := pages.routes()
	mux.Handle("GET /login", pages.public((*visit).beginLogin))
	mux.Handle("GET /callback", pages.public((*visit).finishLogin))
	mux.Handle("POST /logout", pages.public((*visit).logout))
	return protect(mux), nil
}

// discover reads the configuration of the issuer at the first login, so that the process can start without it.
func (l *login) discover(ctx context.Context) (*oidc.Provider, *oauth2.Config, error) {
	if l.provider.Load() == nil {
		found, err := oidc.NewProvider(oidc.ClientContext(ctx, l.Client), l.Issuer)
		if err != nil {
			return nil, nil, err
		}
		l.provider.Store(found)
	}
	p := l.provider.Load()
	return p, &oauth2.Config{
		ClientID: l.ClientID, ClientSecret: l.ClientSecret, Endpoint: p.Endpoint(), RedirectURL: l.URL + "/callback",
		Scopes: append([]string{oidc.ScopeOpenID}, l.Scopes...),
	}, nil
}

// ownPath matches the paths of the pages. Browsers would read //host and /\host as another site.
var ownPath = regexp.MustCompile(`^/([a-z0-9][a-z0-9./-]{0,200})?(\?[a-z0-9=&-]{0,200})?$`)

func (v *visit) beginLogin(ctx context.Context) error {
	a := attempt{State: rand.Text(), Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier(), Next: "/"}
	if next := v.r.FormValue("next"); ownPath.MatchString(next) {
		a.Next = next
	}
	_, config, err := v.login.discover(ctx)
	if err == nil {
		err = v.login.put(v.w, v.r, cookieOf(a.State), a, time.Now().Add(attemptTime))
	}
	if err != nil {
		return a.failed(err)
	}
	http.Redirect(v.w, v.r, config.AuthCodeURL(a.State, oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier)), http.StatusSeeOther)
	return nil
}

func (v *visit) finishLogin(ctx context.Context) error {
	var a attempt
	if state := v.r.FormValue("state"); !v.login.get(v.r, cookieOf(state), &a) || state != a.State {
		return attempt{}.failed(errors.New("This browser did not begin the login, or it took too long. The browser has to allow cookies"))
	}
	v.login.drop(v.w, v.r, cookieOf(a.State))
	if code := v.r.FormValue("error"); code != "" {
		return a.failed(fmt.Errorf("The identity provider answered %s: %s", code, v.r.FormValue("error_description")))
	}
	token, until, err := v.login.redeem(ctx, a, v.r.FormValue("code"))
	if err == nil {
		err = v.login.put(v.w, v.r, loginCookie, token, until)
	}
	if err != nil {
		return a.failed(err)
	}
	http.Redirect(v.w, v.r, v.login.URL+a.Next, http.StatusSeeOther)
	return nil
}

// redeem returns the token for the API server. It always verifies the ID token, and never keeps a refresh token.
func (l *login) redeem(ctx context.Context, a attempt, code string) (token string, until time.Time, err error) {
	provider, config, err := l.discover(ctx)
	if err != nil {
		return "", until, err
	}
	tokens, err := config.Exchange(oidc.ClientContext(ctx, l.Client), code, oauth2.VerifierOption(a.Verifier))
	if err != nil {
		return "", until, err
	}
	token, _ = tokens.Extra("id_token").(string)
	id, err := provider.Verifier(&oidc.Config{ClientID: l.ClientID}).Verify(ctx, token)
	switch {
	case err != nil:
		return "", until, err
	case id.Nonce != a.Nonce:
		return "", until, errors.New("the ID token belongs to another login")
	case l.AccessToken:
		return tokens.AccessToken, approval.Earliest(id.Expiry, tokens.Expiry), nil
	}
	return token, id.Expiry, nil
}

func (a attempt) failed(err error) error {
	return problem{
		status: http.StatusUnauthorized, Title: "The login failed", Advice: "Sign in again. If that fails, send these details to the platform team.",
		Details: err.Error(), SignIn: "/login?next=" + url.QueryEscape(a.Next),
	}
}

func (v *visit) logout(context.Context) error {
	v.login.drop(v.w, v.r, loginCookie)
	v.login.drop(v.w, v.r, draftCookie)
	p := problem{Title: "You are signed out", Advice: "On a shared device, also sign out at your identity provider.", SignIn: "/login"}
	return v.render(http.StatusOK, "problem", frame{Title: p.Title, Page: p})
}

// advice says what the API server needs to accept the token of a request.
func (l *login) advice(r *http.Request) string {
	var token string
	l.get(r, loginCookie, &token)
	claims := jwt.Claims{Issuer: l.Issuer, Audience: jwt.Audience{l.ClientID}}
	if parts := strings.Split(token, "."); len(parts) == 3 { // an access token can have another issuer and audience
		payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
		_ = json.Unmarshal(payload, &claims) // only for this message
	}
	return fmt.Sprintf("Ask the platform team to configure the API server with the issuer %s and the audience %s. "+
		"Some clusters accept no OpenID Connect tokens, such as EKS with IAM, and GKE. There, run this on your own machine: kubectl countersign web",
		claims.Issuer, strings.Join(claims.Audience, ", "))
}

// draft is a comment that a person typed before their login expired.
type draft struct{ Path, Comment string }

func (l *login) keepDraft(w http.ResponseWriter, r *http.Request, comment string) {
	if len(comment) <= 4*receipt.MaxComment { // the page shows a longer one, too
		_ = l.put(w, r, draftCookie, draft{r.URL.Path, comment}, time.Now().Add(attemptTime))
	}
}

func (l *login) takeDraft(w http.ResponseWriter, r *http.Request) string {
	var d draft
	if !l.get(r, draftCookie, &d) || d.Path != r.URL.Path {
		return ""
	}
	l.drop(w, r, draftCookie)
	return d.Comment
}
