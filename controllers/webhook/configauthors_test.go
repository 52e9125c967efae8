// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/base64"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/configcopy"
	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// configWrites are writes of one Secret, one after the other.
type configWrites struct {
	t       *testing.T
	webhook ConfigWebhook
	secret  *corev1.Secret
	// warnings are those of the last write.
	warnings []string
}

func newConfigWrites(t *testing.T) *configWrites {
	key := func(context.Context) ([]byte, error) { return []byte(strings.Repeat("k", configcopy.KeySize)), nil }
	return &configWrites{t: t, webhook: ConfigWebhook{
		Signer: signer("k"), Logins: identity.Logins{identity.CredentialID: "JTI="}, Cluster: "c1", Key: key,
		Reader: indexes{"shop": "first"},
	}}
}

// write sends a write to the webhook, as the API server does. It returns the result.
func (w *configWrites) write(by authenticationv1.UserInfo, dryRun bool, change func(*corev1.Secret)) *corev1.Secret {
	w.t.Helper()
	now := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "password"}}
	req := admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{
		Operation: admissionv1.Create, Kind: metav1.GroupVersionKind{Version: "v1", Kind: "Secret"},
		Namespace: "shop", Name: "password", UserInfo: by, DryRun: &dryRun,
	}}
	if w.secret != nil {
		now = w.secret.DeepCopy()
		req.Operation, req.OldObject = admissionv1.Update, runtime.RawExtension{Raw: encoded(w.t, w.secret)}
	}
	change(now)
	req.Object = runtime.RawExtension{Raw: encoded(w.t, now)}
	response := w.webhook.Handle(w.t.Context(), req)
	if !response.Allowed {
		w.t.Fatalf("it refuses a write: %+v", response.Result)
	}
	w.warnings = response.Warnings
	raw, err := json.Marshal(response.Patches)
	if err != nil {
		w.t.Fatal(err)
	}
	patch, err := jsonpatch.DecodePatch(raw)
	if err != nil {
		w.t.Fatal(err)
	}
	stored, err := patch.Apply(req.Object.Raw)
	if err != nil {
		w.t.Fatal(err)
	}
	got := &corev1.Secret{}
	if err := json.Unmarshal(stored, got); err != nil {
		w.t.Fatal(err)
	}
	if !dryRun {
		w.secret = got
	}
	return got
}

func data(value string) func(*corev1.Secret) {
	return func(s *corev1.Secret) { s.Data = map[string][]byte{"password": []byte(value)} }
}

// hash returns what a receipt contains for the current data.
func (w *configWrites) hash() string {
	key, _ := w.webhook.Key(w.t.Context())
	hasher := configcopy.NewHasher(key)
	sum, err := hasher.Secret(w.secret)
	if err != nil {
		w.t.Fatal(err)
	}
	return hasher.ForReceipt(sum)
}

// wants checks who changed the data since it had a hash.
func (w *configWrites) wants(since string, known bool, authors ...string) {
	w.t.Helper()
	changes := verifier().ConfigChanges(receipt.Audience("c1", "first"), v1alpha2.Secret, w.secret, w.hash())
	got, all := configcopy.AuthorsSince(changes, since)
	if !reflect.DeepEqual(got, authors) || all != known {
		w.t.Errorf("got authors %v (%v), want %v (%v)", got, all, authors, known)
	}
}

func TestAChangeOfInjectedConfigGetsAWarning(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := v1alpha2.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	for kind, want := range map[v1alpha2.ConfigKind]int{v1alpha2.Secret: 1, v1alpha2.ConfigMap: 0} {
		rel := &v1alpha2.Release{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "shop"}}
		rel.Status.InjectedConfig = []v1alpha2.ConfigRef{{Kind: kind, Name: "password"}}
		w := newConfigWrites(t)
		w.webhook.live = fake.NewClientBuilder().WithScheme(scheme).WithObjects(rel).Build()
		w.write(person("alice"), false, data("1"))
		w.write(person("alice"), false, data("2"))
		if got := strings.Count(strings.Join(w.warnings, "\n"), "does not cover Secret password"); got != want {
			t.Errorf("if a %s is injected, the warnings are %q", kind, w.warnings)
		}
	}
}

func TestConfigAuthors(t *testing.T) {
	alice, bob := person("alice"), person("bob")
	t.Run("people who change the data are authors", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		w.wants("", true, "alice")
		first := w.hash()
		w.write(bob, false, data("2"))
		w.wants(first, true, "bob")
		w.wants("", true, "alice", "bob")
		w.write(alice, false, data("1"))
		w.write(bob, false, data("3"))
		w.wants(first, true, "bob") // the data was approved again in between
	})
	t.Run("other changes keep the record", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		w.write(bob, false, func(s *corev1.Secret) { s.Annotations = nil; s.Labels = map[string]string{"a": "b"} })
		w.wants("", true, "alice")
	})
	t.Run("sec/180 nobody can write the record", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		record := w.secret.Annotations[v1alpha2.ConfigAuthorsAnnotation]
		w.write(bob, false, func(s *corev1.Secret) {
			data("2")(s)
			s.Annotations[v1alpha2.ConfigAuthorsAnnotation] = record
		})
		w.wants("", true, "alice", "bob")
		data("3")(w.secret) // while the webhook does not answer
		w.wants("", false)
		w.write(alice, false, data("4"))
		w.wants("", false, "alice")
	})
	t.Run("sec/180 a record is valid for one object only", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		w.secret.Name = "other"
		w.wants("", false)
	})
	t.Run("sec/182 the user in the annotation is an author", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		text := w.secret.Annotations[v1alpha2.ConfigAuthorsAnnotation]
		w.secret.Annotations[v1alpha2.ConfigAuthorsAnnotation] = strings.Replace(text, "v1 alice ", "v1 bob ", 1)
		w.wants("", false)
	})
	t.Run("sec/183 a record does not help to guess the data of others", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		key, _ := w.webhook.Key(t.Context())
		inStatus, _ := configcopy.NewHasher(key).Secret(w.secret)
		envelope, _ := base64.RawURLEncoding.DecodeString(strings.Split(w.secret.Annotations[v1alpha2.ConfigAuthorsAnnotation], " ")[2])
		var signed struct {
			Payload []byte `json:"payload"`
		}
		if err := json.Unmarshal(envelope, &signed); err != nil || !strings.Contains(string(signed.Payload), w.hash()) || strings.Contains(string(signed.Payload), inStatus) {
			t.Errorf("the record has the hash of the status (%v): %s", err, signed.Payload)
		}
	})
	t.Run("sec/184 restored data has an unknown author if the webhook missed the data in between", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		data("2")(w.secret)
		between := w.hash()
		data("1")(w.secret)
		w.wants(between, false, "alice")
	})
	t.Run("sec/184 a change that does not fit removes the record", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		w.write(bob, false, func(s *corev1.Secret) {
			s.Annotations["pad"] = strings.Repeat("x", 256<<10-100-len(s.Annotations[v1alpha2.ConfigAuthorsAnnotation]))
		})
		w.wants("", true, "alice")
		w.write(bob, false, data("2"))
		if got := w.write(bob, false, func(*corev1.Secret) {}); len(got.Annotations) != 1 {
			t.Errorf("it has %d annotations, want only the padding", len(got.Annotations))
		}
		data("1")(w.secret)
		w.wants("", false)
	})
	t.Run("a request without proof has an unknown author", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(authenticationv1.UserInfo{Username: "alice"}, false, data("1"))
		w.wants("", false)
		w.write(with("X509SHA256=1", "bob"), false, data("2"))
		w.wants("", false, "bob", receipt.CertificateAuthor)
		w = newConfigWrites(t)
		w.write(person("alice and bob"), false, data("1"))
		w.wants("", false)
	})
	t.Run("a dry run is not recorded", func(t *testing.T) {
		w := newConfigWrites(t)
		w.write(alice, false, data("1"))
		if got := w.write(bob, true, data("2")); got.Annotations[v1alpha2.ConfigAuthorsAnnotation] != w.secret.Annotations[v1alpha2.ConfigAuthorsAnnotation] {
			t.Error("a dry run changes the record")
		}
	})
	t.Run("many changes have an unknown author", func(t *testing.T) {
		w := newConfigWrites(t)
		for i := range 17 {
			w.write(alice, false, data(strings.Repeat("x", i+1)))
		}
		changes := verifier().ConfigChanges(receipt.Audience("c1", "first"), v1alpha2.Secret, w.secret, w.hash())
		if _, known := configcopy.AuthorsSince(changes, ""); known || len(changes) != 17 { // the first one is unknown
			t.Errorf("%d changes are recorded, and all authors are known: %v", len(changes), known)
		}
	})
	t.Run("a write is never refused", func(t *testing.T) {
		w := newConfigWrites(t)
		w.webhook.Key = func(context.Context) ([]byte, error) { return nil, errors.New("no key") }
		w.write(alice, false, data("1"))
		w = newConfigWrites(t)
		w.write(alice, false, func(s *corev1.Secret) { s.Annotations = map[string]string{"a": strings.Repeat("x", 256<<10-10)} })
		if len(w.secret.Annotations) != 1 {
			t.Error("the API server would refuse the annotations")
		}
	})
}

// indexes has the UID of the ReleaseIndex of each governed namespace.
type indexes map[string]types.UID

func (i indexes) Get(_ context.Context, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	if o.SetUID(i[key.Namespace]); o.GetUID() == "" {
		return apierrors.NewNotFound(v1alpha2.GroupVersion.WithResource("releaseindexes").GroupResource(), key.Name)
	}
	return nil
}

func (indexes) List(context.Context, client.ObjectList, ...client.ListOption) error { return nil }

// Anyone who can connect to the webhook could write such a signature before the namespace gets its label.
func TestNoReceiptWithoutTheLabel(t *testing.T) {
	w := newConfigWrites(t)
	w.webhook.Reader = indexes{}
	got := w.write(authenticationv1.UserInfo{Username: "alice@example.com"}, false, func(s *corev1.Secret) { s.Data = map[string][]byte{"a": nil} })
	if text := got.Annotations[v1alpha2.ConfigAuthorsAnnotation]; text != "" {
		t.Errorf("the webhook signed %q", text)
	}
}
