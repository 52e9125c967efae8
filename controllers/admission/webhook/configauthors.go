// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// ConfigPath is the URL path of the webhook for ConfigMaps and Secrets.
const ConfigPath = "/mutate-v1-config"

// ConfigWebhook records who changes ConfigMaps and Secrets, in the namespaces with the label
// countersign.dev/governed. Without a record, a change needs one more approver. So the
// webhook never refuses a request, and the API server does not wait for it if it does not answer.
type ConfigWebhook struct {
	Signer  *receipt.Signer
	Logins  identity.Logins
	Cluster string
	// Reader has the metadata of ReleaseIndexes.
	Reader client.Reader
	// Key returns the key for hashes of Secrets.
	Key func(context.Context) ([]byte, error)
}

// Handle reviews one request. If it cannot record a change, it removes the earlier record. That record
// would name its author again as soon as somebody restores the data.
func (w *ConfigWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	now, was, err := decodeConfig(req)
	if err != nil {
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	text, err := w.receipt(ctx, req, now, was)
	response, err := withAuthors(now.GetAnnotations(), text, err)
	return allowConfig(ctx, req, response, err)
}

// withAuthors allows a request, and sets the annotation with the signed changes. After an error, it removes that annotation.
func withAuthors(annotations map[string]string, text string, err error) (admission.Response, error) {
	r := request{annotations: map[string]string{}, new: &v1alpha1.Release{}}
	r.new.Annotations = annotations
	maps.Copy(r.annotations, annotations)
	r.annotations[v1alpha1.ConfigAuthorsAnnotation] = text
	err = errors.Join(err, validation.ValidateAnnotationsSize(r.annotations))
	//guard:i6
	if err != nil || text == "" {
		delete(r.annotations, v1alpha1.ConfigAuthorsAnnotation)
	}
	return admission.Patched("", r.patch()...), err
}

// allowConfig counts a response. err says why the change has no record.
func allowConfig(ctx context.Context, req admission.Request, response admission.Response, err error) admission.Response {
	reason := ""
	if err != nil {
		reason = "Error"
		log.FromContext(ctx).Info("Did not record who changed an object", "namespace", req.Namespace, "name", req.Name, "user", req.UserInfo.Username, "error", err.Error())
	}
	count(ofConfig, req, response, reason)
	return response
}

// receipt returns the receipt that the object gets. It stays the same if the data does not change,
// whatever the request contains.
//
//guard:i6
func (w *ConfigWebhook) receipt(ctx context.Context, req admission.Request, now, was client.Object) (string, error) {
	key, err := w.Key(ctx)
	if err != nil {
		return "", err
	}
	hasher, kind := configcopy.NewHasher(key), v1alpha1.ConfigKind(req.Kind.Kind)
	hash, err := hasher.Of(now)
	if err != nil {
		return "", err
	}
	had, kept := "", ""
	if was != nil {
		if had, err = hasher.Of(was); err != nil {
			return "", err
		}
		kept = was.GetAnnotations()[v1alpha1.ConfigAuthorsAnnotation]
	}
	if r := (request{req: req}); had == hash || r.dryRun() {
		return kept, nil
	}
	if had != "" {
		had = hasher.ForReceipt(had)
	}
	change := configcopy.Change{Hash: hasher.ForReceipt(hash)}
	if secret, is := now.(*corev1.Secret); is {
		before, _ := was.(*corev1.Secret)
		change.Keys, change.OtherKeys = hasher.ChangedKeys(before, secret)
	}
	return w.sign(ctx, req, kind, kept, had, change)
}

// decodeConfig returns the object of a request, and the previous one if there is one.
func decodeConfig(req admission.Request) (now, was client.Object, err error) {
	blank := func() client.Object {
		if req.Kind.Kind == string(v1alpha1.Secret) {
			return &corev1.Secret{}
		}
		return &corev1.ConfigMap{}
	}
	now = blank()
	if err := json.Unmarshal(req.Object.Raw, now); err != nil {
		return nil, nil, fmt.Errorf("decode the %s: %w", req.Kind.Kind, err)
	}
	if len(req.OldObject.Raw) == 0 {
		return now, nil, nil
	}
	was = blank()
	if err := json.Unmarshal(req.OldObject.Raw, was); err != nil {
		return nil, nil, fmt.Errorf("decode the previous %s: %w", req.Kind.Kind, err)
	}
	return now, was, nil
}
