// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"crypto/rand"
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"golang.org/x/oauth2"
)

// Client is an application whose users can sign in with the authorization code flow and PKCE. The login
// asks for no password, so only tests register clients.
type Client struct {
	Redirect, Secret string
	// Forged gives the ID token the signature of another token.
	Forged bool
	// Edit changes the claims of the ID token. Optional.
	Edit func(*Claims)
}

type grant struct {
	client  Client
	person  Person
	request url.Values
}

// Register adds a client, or replaces the one with the same redirect address.
func (i *Issuer) Register(c Client) { i.clients.Store(c.Redirect, c) }

// authorize shows a link for each person.
func (i *Issuer) authorize(w http.ResponseWriter, r *http.Request) {
	request := r.URL.Query()
	found, _ := i.clients.Load(request.Get("redirect_uri"))
	c, known := found.(Client)
	if !known || request.Get("code_challenge_method") != "S256" {
		http.Error(w, "unknown redirect_uri, or no PKCE", http.StatusBadRequest)
		return
	}
	fmt.Fprintln(w, "<!doctype html><h1>Sign in</h1>")
	for _, p := range People() {
		code := rand.Text()
		i.grants.Store(code, grant{c, p, request})
		back := c.Redirect + "?" + url.Values{"code": {code}, "state": {request.Get("state")}}.Encode()
		fmt.Fprintf(w, `<p><a id="%s" href="%s">%s</a>`, p.Name, html.EscapeString(back), p.Email)
	}
}

// redeem returns an ID token for the client, and an access token for the API server.
func (i *Issuer) redeem(w http.ResponseWriter, r *http.Request) {
	found, _ := i.grants.LoadAndDelete(r.FormValue("code"))
	g, known := found.(grant)
	_, secret, _ := r.BasicAuth()
	if !known || secret != g.client.Secret || oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) != g.request.Get("code_challenge") {
		http.Error(w, "invalid_grant", http.StatusBadRequest)
		return
	}
	claims := i.claims(g.person, time.Now())
	if claims.Audience, claims.Nonce = g.request["client_id"], g.request.Get("nonce"); g.client.Edit != nil {
		g.client.Edit(&claims)
	}
	id, err := i.sign(claims)
	access, accessErr := i.Token(g.person, time.Now())
	if err := errors.Join(err, accessErr); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if g.client.Forged {
		id = strings.TrimSuffix(id, path.Ext(id)) + path.Ext(access)
	}
	writeJSON(w, map[string]string{"token_type": "Bearer", "id_token": id, "access_token": access})
}
