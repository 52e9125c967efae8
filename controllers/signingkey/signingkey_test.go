// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signingkey

import (
	"context"
	"crypto/ed25519"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/countersign/countersign/internal/approval/receipt"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

const (
	system  = "countersign-system"
	overlap = 24 * time.Hour
)

// install simulates an operator and a webhook with their own clock.
type install struct {
	client.Client
	now      time.Time
	ring     *Ring
	holder   *Holder
	verifier *receipt.Verifier
	changes  int
}

func newInstall(t *testing.T) *install {
	t.Helper()
	i := &install{
		Client: fake.NewClientBuilder().WithScheme(scheme.Scheme).WithInterceptorFuncs(interceptor.Funcs{Create: createAsOperator}).Build(),
		now:    time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC), verifier: receipt.NewVerifier(),
	}
	clock := func() time.Time { return i.now }
	i.ring = &Ring{Client: i, Namespace: system, Verifier: i.verifier, Now: clock, Overlap: overlap, Age: 90 * overlap, Changed: func() { i.changes++ }}
	i.holder = &Holder{Reader: i, Namespace: system, Signer: receipt.NewSigner(nil), Verifier: receipt.NewVerifier(), Now: clock}
	i.must(t, i.ring.Load(t.Context()))
	i.must(t, i.holder.Refresh(t.Context()))
	return i
}

// createAsOperator answers the question who the operator is.
func createAsOperator(ctx context.Context, c client.WithWatch, o client.Object, options ...client.CreateOption) error {
	if review, is := o.(*authenticationv1.SelfSubjectReview); is {
		review.Status.UserInfo = authenticationv1.UserInfo{Username: "system:serviceaccount:" + system + ":countersign-operator", UID: "installation-1"}
		return nil
	}
	return c.Create(ctx, o, options...)
}

// Kubernetes deletes the keys together with the ServiceAccount of the operator.
func TestKeysEndWithInstallation(t *testing.T) {
	t.Run("sec/194", func(t *testing.T) {
		i := newInstall(t)
		secret := &corev1.Secret{}
		i.must(t, i.Get(t.Context(), secretName(system, receipt.SecretSuffixes[0]), secret))
		for _, o := range []client.Object{i.configMap(t), secret} {
			owner := metav1.OwnerReference{APIVersion: "v1", Kind: "ServiceAccount", Name: "countersign-operator", UID: "installation-1"}
			if got := o.GetOwnerReferences(); len(got) != 1 || got[0] != owner {
				t.Errorf("%T has the owners %+v", o, got)
			}
		}
	})
}

// Only a ServiceAccount with an ID can own the keys. Somebody who runs the operator outside a cluster has none.
func TestNoOwner(t *testing.T) {
	for _, user := range []authenticationv1.UserInfo{{Username: "dev", UID: "u"}, {Username: "system:serviceaccount:x:y"}} {
		c := fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{
			Create: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
				o.(*authenticationv1.SelfSubjectReview).Status.UserInfo = user
				return nil
			},
		}).Build()
		if got, err := ownerReferences(t.Context(), c); err != nil || got != nil {
			t.Errorf("the owners are %v, %v for %+v", got, err, user)
		}
	}
}

func (i *install) must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pass advances the clock, and then the operator and the webhook check the keys.
func (i *install) pass(t *testing.T, d time.Duration) {
	t.Helper()
	i.now = i.now.Add(d)
	i.must(t, i.ring.maintainKeys(t.Context()))
	i.must(t, i.holder.Refresh(t.Context()))
}

func (i *install) vote(t *testing.T, decision string) string {
	t.Helper()
	v := receipt.Statement{
		Cluster: "c", Namespace: "n", Name: "shop", UID: "u", Suffix: "bob", Digest: "d", Decision: decision, User: "bob", At: i.now, Nonce: "x",
	}
	envelope, err := i.holder.Signer.Sign(t.Context(), receipt.Vote, v)
	i.must(t, err)
	return envelope
}

// counts checks whether a vote is valid, for both the operator and the webhook.
func (i *install) counts(t *testing.T, envelope string, want bool) {
	t.Helper()
	for who, v := range map[string]*receipt.Verifier{"operator": i.verifier, "webhook": i.holder.Verifier} {
		if _, err := v.Verify(receipt.Vote, envelope); (err == nil) != want {
			t.Errorf("the %s: %v, want a valid vote: %t", who, err, want)
		}
	}
}

func (i *install) configMap(t *testing.T) *corev1.ConfigMap {
	t.Helper()
	c := &corev1.ConfigMap{}
	i.must(t, i.Get(t.Context(), client.ObjectKey{Namespace: system, Name: receipt.KeysConfigMap}, c))
	return c
}

func (i *install) ask(t *testing.T, how string) {
	t.Helper()
	c := i.configMap(t)
	c.Annotations = map[string]string{RotateAnnotation: how}
	i.must(t, i.Update(t.Context(), c))
}

func (i *install) secrets(t *testing.T) (suffixes []string) {
	t.Helper()
	var list corev1.SecretList
	i.must(t, i.List(t.Context(), &list))
	for _, s := range list.Items {
		if s.Immutable == nil || !*s.Immutable {
			t.Errorf("Secret %s can be changed", s.Name)
		}
		suffixes = append(suffixes, strings.TrimPrefix(s.Name, SecretPrefix))
	}
	return suffixes
}

func (i *install) current() string { return i.ring.set.Current().ID }

// TestRotation checks that approvals with the previous key are valid during the overlap, and that
// rejections stay valid. The previous private key is deleted soon.
func TestRotation(t *testing.T) {
	i := newInstall(t)
	approval, rejection, first := i.vote(t, receipt.Approve), i.vote(t, receipt.Reject), i.current()
	i.ask(t, "now")
	i.changes = 0
	i.pass(t, 0)
	if i.current() == first || i.changes != 1 {
		t.Fatalf("the key is %s and was %s, with %d calls of Changed", i.current(), first, i.changes)
	}
	if i.configMap(t).Annotations[RotateAnnotation] != "" {
		t.Error("the rotation is still requested")
	}
	i.counts(t, approval, true)
	i.counts(t, i.vote(t, receipt.Approve), true)
	i.pass(t, 2*loadTime)
	if got := i.secrets(t); len(got) != 1 || got[0] != "b" {
		t.Errorf("private keys are in %v", got)
	}
	i.pass(t, overlap)
	i.counts(t, approval, false)
	i.counts(t, rejection, true)
	if i.changes != 2 {
		t.Errorf("%d calls of Changed, want another one at the end of the overlap", i.changes)
	}
	i.ask(t, "now")
	i.pass(t, 0)
	if got := i.ring.set.Current().Suffix; got != "a" {
		t.Errorf("the third key is in slot %s", got)
	}
}

func TestOldKeyIsRotated(t *testing.T) {
	i := newInstall(t)
	first := i.current()
	i.pass(t, 89*overlap)
	if i.current() != first {
		t.Error("the key was replaced too early")
	}
	i.pass(t, overlap)
	if i.current() == first {
		t.Error("the key was not replaced")
	}
	first, i.ring.Age = i.current(), 0
	if i.pass(t, 1000*overlap); i.current() != first {
		t.Error("the key was replaced without a receipt.MaxKeys")
	}
}

// TestCompromise checks that an attacker with an old key can only reject.
func TestCompromise(t *testing.T) {
	i := newInstall(t)
	approval, rejection := i.vote(t, receipt.Approve), i.vote(t, receipt.Reject)
	authors, err := i.holder.Signer.SignAuthors(t.Context(), receipt.Authors{Cluster: "c", Namespace: "n", Name: "shop", Revision: "r", Authors: []string{"dev"}, Nonce: "x"})
	i.must(t, err)
	i.ask(t, "now")
	i.pass(t, 0)
	i.ask(t, Compromised)
	i.pass(t, 0)
	i.counts(t, approval, false)
	i.counts(t, rejection, true)
	if _, err := i.verifier.Authors(authors); err == nil {
		t.Error("the authors' signature is still valid")
	}
}

// TestLostKey checks that a missing private key is replaced. Its receipts stay valid.
func TestLostKey(t *testing.T) {
	i := newInstall(t)
	approval, first := i.vote(t, receipt.Approve), i.current()
	i.must(t, deletePrivateKey(t.Context(), i, system, "a"))
	i.pass(t, 0)
	if i.current() == first {
		t.Fatal("the key was not replaced")
	}
	i.counts(t, approval, true)
	i.counts(t, "", false)
	recorder := events.NewFakeRecorder(1)
	i.ring.Recorder = recorder
	i.must(t, i.Delete(t.Context(), i.configMap(t)))
	i.pass(t, 0)
	i.counts(t, approval, true)
	if len(recorder.Events) != 1 {
		t.Error("there is no event about the deleted ConfigMap")
	}
	t.Run("the ConfigMap and the Secrets are lost", func(t *testing.T) {
		i.must(t, i.Delete(t.Context(), i.configMap(t)))
		i.must(t, deletePrivateKey(t.Context(), i, system, i.ring.set.Current().Suffix))
		i.must(t, deletePrivateKey(t.Context(), i, system, "a"))
		again := &Ring{Client: i, Namespace: system, Verifier: receipt.NewVerifier(), Now: i.ring.Now}
		i.must(t, again.Load(t.Context()))
		if _, err := again.Verifier.Verify(receipt.Vote, approval); err == nil {
			t.Error("a vote is valid although its key is lost")
		}
	})
}

// TestForeignKeys checks that the operator does not trust a key that another user wrote to the
// ConfigMap. It continues to trust its own keys.
func TestForeignKeys(t *testing.T) {
	i := newInstall(t)
	approval, first := i.vote(t, receipt.Approve), i.current()
	more := i.configMap(t)
	more.Data["more.json"] = more.Data[receipt.KeysEntry]
	i.must(t, i.Update(t.Context(), more))
	if err := i.ring.maintainKeys(t.Context()); !errors.Is(err, ErrChangedByOtherUser) {
		t.Errorf("with another receipt.KeysEntry: %v", err)
	}
	attacker := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	text, err := receipt.KeySet{Keys: []receipt.Key{receipt.NewKey(publicKeyOf(attacker), "a", i.now)}}.Format()
	i.must(t, err)
	c := i.configMap(t)
	c.Data = map[string]string{receipt.KeysEntry: text}
	i.must(t, i.Update(t.Context(), c))
	for what, err := range map[string]error{"maintain": i.ring.maintainKeys(t.Context()), "try": i.ring.Verify(t.Context())} {
		if !errors.Is(err, ErrChangedByOtherUser) || !strings.Contains(err.Error(), "countersign.dev/rotate=compromised") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if _, err := i.verifier.Verify(receipt.Vote, approval); err != nil || i.current() != first {
		t.Errorf("the operator trusts other keys now: %v", err)
	}
	c.Data["more.json"] = more.Data["more.json"] // the recovery below has to remove this entry, too
	i.must(t, i.Update(t.Context(), c))
	i.ask(t, "now")
	if err := i.ring.maintainKeys(t.Context()); !errors.Is(err, ErrChangedByOtherUser) {
		t.Errorf("an ordinary rotation replaced the changed ConfigMap: %v", err)
	}
	if err := i.holder.Refresh(t.Context()); err == nil || i.holder.Check(nil) == nil {
		t.Errorf("the webhook accepts a current key without its private key: %v", err)
	}
	i.ask(t, Compromised)
	i.pass(t, 0)
	i.must(t, i.ring.Verify(t.Context()))
	for _, k := range i.ring.set.Keys {
		if k.ID == receipt.KeyID(publicKeyOf(attacker)) {
			t.Error("the attacker's key is in the set")
		}
	}
}

// TestReplicasAgree checks that replicas use the same key if they start at the same time.
func TestReplicasAgree(t *testing.T) {
	c := fake.NewClientBuilder().WithScheme(scheme.Scheme).WithInterceptorFuncs(interceptor.Funcs{Create: createAsOperator}).Build()
	var rings [4]*Ring
	var wait sync.WaitGroup
	for n := range rings {
		rings[n] = &Ring{Client: c, Namespace: system, Verifier: receipt.NewVerifier(), Now: time.Now}
		wait.Go(func() {
			if err := rings[n].Load(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	wait.Wait()
	for _, r := range rings {
		if len(r.set.Keys) != 1 || r.set.Current().ID != rings[0].set.Current().ID {
			t.Errorf("replicas trust %v and %v", r.set, rings[0].set)
		}
	}
}

// TestNoKeyIsCreatedAfterAnError checks that no key is created if the API server does not answer.
func TestNoKeyIsCreatedAfterAnError(t *testing.T) {
	created := false
	c := interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme.Scheme).Build(), interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return errors.New("no connection")
		},
		Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error {
			created = true
			return nil
		},
	})
	r := &Ring{Client: c, Namespace: system, Verifier: receipt.NewVerifier(), Now: time.Now}
	if err := r.Load(t.Context()); err == nil || created {
		t.Errorf("got %v, created %t", err, created)
	}
	if r.Check(nil) == nil || r.Verify(t.Context()) == nil {
		t.Error("the operator is ready without keys")
	}
	i := newInstall(t)
	i.ring.Client = c
	if i.ring.maintainKeys(t.Context()) == nil || created {
		t.Error("the operator maintains keys that it cannot read")
	}
}
