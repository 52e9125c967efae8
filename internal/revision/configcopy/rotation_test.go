// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	corev1 "k8s.io/api/core/v1"
)

var rotationHasher = configcopy.NewHasher([]byte(strings.Repeat("k", configcopy.KeySize)))

// secretWith returns a Secret with the data in a text such as "a=1 b=2".
func secretWith(data string) *corev1.Secret {
	s := &corev1.Secret{Data: map[string][]byte{}}
	for pair := range strings.FieldsSeq(data) {
		key, value, _ := strings.Cut(pair, "=")
		s.Data[key] = []byte(value)
	}
	return s
}

// afterWrites describes a Secret after writes such as "bot: a=2". The webhook misses those of user "down".
func afterWrites(first string, writes ...string) configcopy.Secret {
	s, changes := secretWith(first), []configcopy.Change{}
	for _, write := range writes {
		user, data, _ := strings.Cut(write, ": ")
		next, c := secretWith(data), configcopy.Change{Authors: []string{user}}
		c.Keys, c.OtherKeys = rotationHasher.ChangedKeys(s, next)
		if s = next; user == "down" {
			c = configcopy.Change{}
		}
		changes = append(changes, c)
	}
	hash, _ := rotationHasher.Secret(s)
	return configcopy.Secret{Hash: hash, Values: rotationHasher.Values(s, changes)}
}

func TestEachKeyIsJudgedByItsLastWriter(t *testing.T) {
	type d = configcopy.Difference
	a, b := []string{"a"}, []string{"b"}
	for name, c := range map[string]struct {
		writes []string
		want   d
	}{
		"a rotation":                              {[]string{"bot: a=2 b=1"}, d{Rotated: a}},
		"a change by a person":                    {[]string{"dev: a=2 b=1"}, d{Changed: a}},
		"a rotation carries a change along":       {[]string{"dev: a=1 b=evil", "bot: a=2 b=evil"}, d{Rotated: a, Changed: b}},
		"a rotation carries an unrecorded change": {[]string{"bot: a=1 b=2", "down: a=1 b=evil", "bot: a=2 b=evil"}, d{Rotated: a, Changed: b}},
		"a rotation replaces a change":            {[]string{"dev: a=evil b=1", "bot: a=2 b=1"}, d{Rotated: a}},
		"a person restores a rotated value":       {[]string{"bot: a=2 b=1", "bot: a=3 b=1", "dev: a=2 b=1"}, d{Changed: a}},
		"a program adds a key":                    {[]string{"bot: a=1 b=1 c=1"}, d{Added: []string{"c"}}},
		"a program removes a key":                 {[]string{"bot: a=1"}, d{Removed: b}},
	} {
		if got := configcopy.Compare(afterWrites("a=1 b=1").Values, afterWrites("a=1 b=1", c.writes...).Values, []string{"bot"}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestACertificateStaysWithItsKey(t *testing.T) {
	const first = "tls.crt=1 tls.key=1"
	got := configcopy.Compare(afterWrites(first).Values, afterWrites(first, "dev: tls.crt=1 tls.key=2", "bot: tls.crt=2 tls.key=2").Values, []string{"bot"})
	if want := []string{"tls.crt", "tls.key"}; len(got.Rotated) > 0 || !reflect.DeepEqual(got.Changed, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestTheSealCoversTheCopy(t *testing.T) {
	seal := configcopy.Seal{Approved: "h1", Synced: "h2"}
	for name, change := range map[string]func(*corev1.Secret){
		"":           func(*corev1.Secret) {},
		"other data": func(s *corev1.Secret) { s.Data["a"] = []byte("evil") },
		"other name": func(s *corev1.Secret) { s.Name = "other" },
		"other hash": func(s *corev1.Secret) {
			s.Annotations[v1alpha2.RotationAnnotation] = strings.Replace(s.Annotations[v1alpha2.RotationAnnotation], "h1", "h3", 1)
		},
	} {
		s := secretWith("a=1")
		signed, err := rotationHasher.Sign(s, seal)
		s.Annotations = map[string]string{v1alpha2.RotationAnnotation: signed}
		change(s)
		if got := rotationHasher.SealOf(s); err != nil || (got == seal) != (name == "") || name != "" && !strings.HasPrefix(got.Approved, "hmac-sha256:") {
			t.Errorf("%q: the seal is %+v (%v)", name, got, err)
		}
	}
}

func TestWhichCopyASecretGets(t *testing.T) {
	secrets := configcopy.Secrets{Rotators: []string{"bot"}, Copies: map[string]configcopy.Secret{}}
	choose := func(original configcopy.Secret, earlier ...v1alpha2.ConfigSnapshot) v1alpha2.ConfigSnapshot {
		secrets.Originals = map[string]configcopy.Secret{"db": original}
		fresh := []v1alpha2.ConfigSnapshot{{Kind: v1alpha2.Secret, Name: "db", Copy: "fixed", Hash: original.Hash}}
		return secrets.ProposeRotation(configcopy.Owner{Name: "shop"}, secrets.KeepRotatingCopies(fresh, earlier))[0]
	}
	if c := choose(afterWrites("", "dev: a=1")); c.Rotates {
		t.Errorf("the Secret of a person rotates: %+v", c)
	}
	marked := afterWrites("a=1")
	marked.Managed = true
	first := choose(marked)
	if !first.Rotates || first != choose(afterWrites("", "bot: a=1")) {
		t.Errorf("a Secret with the marks of a program gets %+v", first)
	}
	rotated := afterWrites("a=2")
	rotated.Seal = configcopy.Seal{Approved: first.Hash, Synced: rotated.Hash}
	secrets.Copies[first.Copy] = rotated
	if c := choose(afterWrites("a=2", "bot: a=3"), first); c != first || secrets.Outdated(first) {
		t.Errorf("a rotation makes the copy %+v", c)
	}
	if c := choose(marked, first); c.Copy == first.Copy || !secrets.Outdated(first) {
		t.Errorf("somebody restores the first value, and that is no new copy: %+v", c)
	}
	secrets.Rotators = nil
	if c := choose(afterWrites("a=2", "bot: a=3"), first); c.Rotates || !secrets.Outdated(first) {
		t.Errorf("a program that is no longer trusted rotates %+v", c)
	}
}

func TestASecretWithTooManyKeysHasNoValues(t *testing.T) {
	s := secretWith("")
	for i := range 300 {
		s.Data[fmt.Sprint("key", i)] = nil
	}
	if keys, other := rotationHasher.ChangedKeys(nil, s); rotationHasher.Values(s, nil) != nil || keys != nil || !other {
		t.Errorf("the operator remembers %d keys", len(keys))
	}
}
