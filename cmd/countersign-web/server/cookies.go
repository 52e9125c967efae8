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

// jar keeps values in encrypted cookies, so that the replicas share only a key.
type jar struct{ cipher.AEAD }

// sealed is the content of a cookie. It has its own expiration, because a thief would ignore that of the browser.
type sealed struct {
	Until time.Time
	Value any
}

// newJar derives a key for one site, so that its cookies are not valid on another.
func newJar(key []byte, site string) (jar, error) {
	if len(key) < keyBytes {
		return jar{}, fmt.Errorf("the key for cookies needs at least %d bytes. Create one: openssl rand -base64 32", keyBytes)
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(site))
	block, err := aes.NewCipher(mac.Sum(nil))
	if err != nil {
		return jar{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return jar{aead}, err
}

func chunk(name string, i int) *http.Cookie {
	return &http.Cookie{Name: fmt.Sprintf("__Host-%s-%d", name, i), Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode}
}

// put stores a value until a time, or until the browser is closed.
func (j jar) put(w http.ResponseWriter, r *http.Request, name string, value any, until time.Time) error {
	plain, err := json.Marshal(sealed{until, value})
	if err != nil {
		return err
	}
	text := base64.RawURLEncoding.EncodeToString(j.Seal(nil, nil, plain, []byte(name)))
	if len(text) > maxChunks*chunkBytes {
		return errors.New("the token is too large for cookies. Let the identity provider send fewer groups")
	}
	write(w, r, name, text)
	return nil
}

// write splits a text into cookies, and deletes those that are left from a longer one.
func write(w http.ResponseWriter, r *http.Request, name, text string) {
	for i := range maxChunks {
		c, n := chunk(name, i), min(len(text), chunkBytes)
		if c.Value, text = text[:n], text[n:]; n == 0 {
			c.MaxAge = -1
		}
		if n > 0 || len(r.CookiesNamed(c.Name)) > 0 {
			http.SetCookie(w, c)
		}
	}
}

func (jar) drop(w http.ResponseWriter, r *http.Request, name string) { write(w, r, name, "") }

// get reports whether the request has a valid value.
func (j jar) get(r *http.Request, name string, into any) bool {
	text := ""
	for i := range maxChunks {
		if c, err := r.Cookie(chunk(name, i).Name); err == nil {
			text += c.Value
		}
	}
	raw, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return false
	}
	plain, err := j.Open(nil, nil, raw, []byte(name))
	s := sealed{Value: into}
	return err == nil && json.Unmarshal(plain, &s) == nil && time.Now().Before(s.Until)
}
