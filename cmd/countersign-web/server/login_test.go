// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"crypto/rand"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/internal/client/pages"
)

const siteURL = "https://countersign.example.com"

func TestLoginForwardsTheIDTokenToTheAPIServer(t *testing.T) {
	idp := newIssuer(t)
	b := newBrowser(t, idp)
	response := b.finishLogin(idp.authorize(b.beginLogin()))
	if got := response.Header().Get("Location"); got != siteURL+"/releases" {
		t.Fatalf("the callback redirects to %q, want the requested page:\n%s", got, response.Body)
	}
	token, err := jwt.ParseSigned(b.forwardedToken(), []jose.SignatureAlgorithm{jose.EdDSA})
	if err != nil {
		t.Fatal(err)
	}
	var claims jwt.Claims
	if err := token.Claims(idp.signingKey.Public(), &claims); err != nil || claims.Subject != "alice" {
		t.Errorf("the API server got the claims %+v, want those of alice: %v", claims, err)
	}
}

func TestLoginRejectsInvalidClaims(t *testing.T) {
	for name, tc := range map[string]struct {
		claim  string
		value  any
		reason string
	}{
		"another nonce":    {"nonce", "other", "belongs to another login"},
		"no nonce":         {"nonce", nil, "belongs to another login"},
		"another audience": {"aud", "other", "expected audience"},
		"another issuer":   {"iss", "https://other.example.com", "different provider"},
		"expired":          {"exp", time.Now().Add(-time.Hour).Unix(), "token is expired"},
	} {
		t.Run(name, func(t *testing.T) {
			idp := newIssuer(t)
			idp.claims = map[string]any{tc.claim: tc.value}
			b := newBrowser(t, idp)
			b.expectRejection(idp.authorize(b.beginLogin()), tc.reason)
		})
	}
}

func TestLoginRejectsAForgedSignature(t *testing.T) {
	idp := newIssuer(t)
	idp.signingKey = newKey(t)
	b := newBrowser(t, idp)
	b.expectRejection(idp.authorize(b.beginLogin()), "failed to verify signature")
}

func TestLoginRejectsTheCallbackOfAnotherBrowser(t *testing.T) {
	idp := newIssuer(t)
	callback := idp.authorize(newBrowser(t, idp).beginLogin())
	newBrowser(t, idp).expectRejection(callback, "did not begin the login")
}

func TestLoginRejectsAnotherState(t *testing.T) {
	idp := newIssuer(t)
	b := newBrowser(t, idp)
	callback := idp.authorize(b.beginLogin())

	// The forged state must map to the same cookie. Otherwise, the login would fail before the states are compared.
	forged := rand.Text()
	for attemptCookieName(forged) != attemptCookieName(callback.Get("state")) {
		forged = rand.Text()
	}
	callback.Set("state", forged)
	b.expectRejection(callback, "did not begin the login")
}

func TestLoginRejectsAStolenCode(t *testing.T) {
	idp := newIssuer(t)
	stolen := idp.authorize(newBrowser(t, idp).beginLogin())
	attacker := newBrowser(t, idp)
	stolen.Set("state", attacker.beginLogin().Get("state"))
	attacker.expectRejection(stolen, "PKCE verification failed")
}

// browser keeps the cookies of one user. Each browser has its own replica of the server, with the same cookie key.
type browser struct {
	t       *testing.T
	server  http.Handler
	cookies http.CookieJar
	// authorization is the header of the last request to the API server.
	authorization atomic.Value
}

func newBrowser(t *testing.T, idp *issuer) *browser {
	t.Helper()
	cookies, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	b := &browser{t: t, cookies: cookies}
	apiServer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.authorization.Store(r.Header.Get("Authorization"))
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(apiServer.Close)
	b.server, err = New(&rest.Config{Host: apiServer.URL}, pages.Options{}, OIDC{
		URL:       siteURL,
		Issuer:    idp.URL,
		ClientID:  "countersign",
		CookieKey: make([]byte, keyBytes),
		Client:    idp.Client(),
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func (b *browser) get(path string) *httptest.ResponseRecorder {
	request := httptest.NewRequestWithContext(b.t.Context(), http.MethodGet, siteURL+path, nil)
	for _, cookie := range b.cookies.Cookies(request.URL) {
		request.AddCookie(cookie)
	}
	recorder := httptest.NewRecorder()
	b.server.ServeHTTP(recorder, request)
	response := http.Response{Header: recorder.Header()}
	b.cookies.SetCookies(request.URL, response.Cookies())
	return recorder
}

// beginLogin returns the query of the authorization request.
func (b *browser) beginLogin() url.Values {
	b.t.Helper()
	response := b.get("/login?next=/releases")
	target, err := url.Parse(response.Header().Get("Location"))
	if err != nil || target.Path != "/authorize" {
		b.t.Fatalf("the login does not redirect to the issuer: %v\n%s", err, response.Body)
	}
	return target.Query()
}

func (b *browser) finishLogin(callback url.Values) *httptest.ResponseRecorder {
	return b.get("/callback?" + callback.Encode())
}

// forwardedToken opens a page, and returns the bearer token that reached the API server, if any.
func (b *browser) forwardedToken() string {
	b.get("/releases")
	header, _ := b.authorization.Load().(string)
	return strings.TrimPrefix(header, "Bearer ")
}

func (b *browser) expectRejection(callback url.Values, reason string) {
	b.t.Helper()
	response := b.finishLogin(callback)
	if response.Code != http.StatusUnauthorized || !strings.Contains(response.Body.String(), reason) {
		b.t.Errorf("got status %d, want 401 with %q:\n%s", response.Code, reason, response.Body)
	}
	if b.forwardedToken() != "" {
		b.t.Error("the browser is signed in")
	}
}
