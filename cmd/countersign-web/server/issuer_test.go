// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"
)

// issuer is an OIDC provider that signs everyone in as alice. It requires PKCE, and redeems each code once.
type issuer struct {
	*httptest.Server
	t *testing.T
	// signingKey signs the ID tokens. The JWKS keeps the original key if a test replaces it.
	signingKey ed25519.PrivateKey
	// claims override those of each ID token.
	claims map[string]any
	// requests has the query of the authorization request for each code.
	requests sync.Map
}

func newIssuer(t *testing.T) *issuer {
	mux := http.NewServeMux()
	i := &issuer{Server: httptest.NewServer(mux), t: t, signingKey: newKey(t)}
	t.Cleanup(i.Close)
	keys := jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: i.signingKey.Public(), Algorithm: string(jose.EdDSA)}}}
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) { i.writeJSON(w, keys) })
	mux.HandleFunc("GET /.well-known/openid-configuration", i.serveDiscovery)
	mux.HandleFunc("POST /token", i.serveToken)
	return i
}

func newKey(t *testing.T) ed25519.PrivateKey {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// authorize grants an authorization request, and returns the query for the callback.
func (i *issuer) authorize(request url.Values) url.Values {
	code := rand.Text()
	i.requests.Store(code, request)
	return url.Values{"code": {code}, "state": {request.Get("state")}}
}

func (i *issuer) serveDiscovery(w http.ResponseWriter, _ *http.Request) {
	i.writeJSON(w, map[string]any{
		"issuer":                                i.URL,
		"authorization_endpoint":                i.URL + "/authorize",
		"token_endpoint":                        i.URL + "/token",
		"jwks_uri":                              i.URL + "/keys",
		"id_token_signing_alg_values_supported": []jose.SignatureAlgorithm{jose.EdDSA},
	})
}

func (i *issuer) serveToken(w http.ResponseWriter, r *http.Request) {
	stored, isKnown := i.requests.Load(r.FormValue("code"))
	if !isKnown {
		http.Error(w, "unknown code", http.StatusBadRequest)
		return
	}
	request := stored.(url.Values)
	challenge := oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier"))
	if request.Get("code_challenge_method") != "S256" || request.Get("code_challenge") != challenge {
		http.Error(w, "PKCE verification failed", http.StatusBadRequest)
		return
	}
	i.requests.Delete(r.FormValue("code"))

	token, err := i.signIDToken(request)
	if err != nil {
		i.t.Error(err)
	}
	i.writeJSON(w, map[string]string{"token_type": "Bearer", "access_token": "opaque", "id_token": token})
}

func (i *issuer) signIDToken(request url.Values) (string, error) {
	claims := map[string]any{
		"iss":   i.URL,
		"sub":   "alice",
		"aud":   request.Get("client_id"),
		"nonce": request.Get("nonce"),
		"exp":   time.Now().Add(time.Hour).Unix(),
	}
	maps.Copy(claims, i.claims)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: i.signingKey}, nil)
	if err != nil {
		return "", err
	}
	return jwt.Signed(signer).Claims(claims).Serialize()
}

func (i *issuer) writeJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(body); err != nil {
		i.t.Error(err)
	}
}
