// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package server

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

const (
	// chunkBytes keeps each cookie below the limit of browsers. Tokens with many groups need several.
	chunkBytes = 3600
	maxChunks  = 6
	keyBytes   = 32
)

// cookieJar keeps values in encrypted cookies, so that the replicas share only a key.
type cookieJar struct{ cipher.AEAD }

// cookieContent is the content of a cookie. It has its own expiration, because a thief would ignore that of the browser.
type cookieContent struct {
	Until time.Time
	Value any
}

// newCookieJar derives a key for one site, so that its cookies are not valid on another.
func newCookieJar(key []byte, site string) (cookieJar, error) {
	if len(key) < keyBytes {
		return cookieJar{}, fmt.Errorf("the key for cookies needs at least %d bytes. Create one: openssl rand -base64 32", keyBytes)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(site))
	block, err := aes.NewCipher(mac.Sum(nil))
	if err != nil {
		return cookieJar{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return cookieJar{aead}, err
}

func newChunkCookie(name string, i int) *http.Cookie {
	return &http.Cookie{Name: fmt.Sprintf("__Host-%s-%d", name, i), Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode}
}

// setCookie stores a value until a time, or until the browser is closed.
func (j cookieJar) setCookie(w http.ResponseWriter, r *http.Request, name string, value any, until time.Time) error {
	plain, err := json.Marshal(cookieContent{until, value})
	if err != nil {
		return err
	}
	text := base64.RawURLEncoding.EncodeToString(j.Seal(nil, nil, plain, []byte(name)))
	if len(text) > maxChunks*chunkBytes {
		return errors.New("the token is too large for cookies. Configure the identity provider to send fewer groups")
	}
	writeChunks(w, r, name, text)
	return nil
}

// writeChunks splits a text into cookies, and deletes those that are left from a longer one.
func writeChunks(w http.ResponseWriter, r *http.Request, name, text string) {
	for i := range maxChunks {
		n := min(len(text), chunkBytes)
		c := newChunkCookie(name, i)
		c.Value = text[:n]
		text = text[n:]
		if n == 0 {
			c.MaxAge = -1
		}
		if n > 0 || len(r.CookiesNamed(c.Name)) > 0 {
			http.SetCookie(w, c)
		}
	}
}

func (cookieJar) deleteCookie(w http.ResponseWriter, r *http.Request, name string) {
	writeChunks(w, r, name, "")
}

// readCookie decodes the value that setCookie has stored. It reports whether that value is authentic and has not expired.
func (j cookieJar) readCookie(r *http.Request, name string, into any) bool {
	text := ""
	for i := range maxChunks {
		if c, err := r.Cookie(newChunkCookie(name, i).Name); err == nil {
			text += c.Value
		}
	}
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return false
	}
	plain, err := j.Open(nil, nil, raw, []byte(name))
	if err != nil {
		return false
	}
	content := cookieContent{Value: into}
	if err := json.Unmarshal(plain, &content); err != nil {
		return false
	}
	return time.Now().Before(content.Until)
}
