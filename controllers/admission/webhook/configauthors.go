// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"gomodules.xyz/jsonpatch/v2"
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
	// OperatorUser is the username of the operator.
	OperatorUser string
}

// Handle reviews one request. If it cannot record a change, it removes the earlier record. That record
// would name its author again as soon as somebody restores the data.
func (w *ConfigWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	var was, now client.Object = &corev1.ConfigMap{}, &corev1.ConfigMap{}
	if req.Kind.Kind == string(v1alpha1.Secret) {
		was, now = &corev1.Secret{}, &corev1.Secret{}
	}
	if err := decode(req, req.Kind.Kind, was, now); err != nil {
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	text, err := w.receipt(ctx, req, now, was)
	patch, err := withAuthors(now, editable(now.GetAnnotations()), text, err)
	return allowConfig(ctx, req, admission.Patched("", patch...), err)
}

// withAuthors adds the signed changes to annotations, and returns the patch that gives an object these annotations.
// After an error, it removes the signed changes instead.
func withAuthors(o client.Object, annotations map[string]string, text string, err error) ([]jsonpatch.Operation, error) {
	annotations[v1alpha1.ConfigAuthorsAnnotation] = text
	err = errors.Join(err, validation.ValidateAnnotationsSize(annotations))
	//guard:i6
	if err != nil || text == "" {
		delete(annotations, v1alpha1.ConfigAuthorsAnnotation)
	}
	return patchAnnotations(o.GetAnnotations(), annotations), err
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
	operatorCreates := req.UserInfo.Username == w.OperatorUser && len(req.OldObject.Raw) == 0
	if operatorCreates && req.Namespace != v1alpha1.ProbeNamespace && now.GetLabels()[v1alpha1.ReleaseLabel] == "" {
		return "", nil // the operator restores a pruned object, and is not the author of its data
	}
	key, err := w.Key(ctx)
	if err != nil {
		return "", err
	}
	hasher, kind := configcopy.NewHasher(key), v1alpha1.ConfigKind(req.Kind.Kind)
	hash, err := hasher.Of(now)
	if err != nil {
		return "", err
	}
	had, kept := "", was.GetAnnotations()[v1alpha1.ConfigAuthorsAnnotation]
	var before *corev1.Secret
	if len(req.OldObject.Raw) > 0 {
		if had, err = hasher.Of(was); err != nil {
			return "", err
		}
		before, _ = was.(*corev1.Secret)
	}
	if had == hash || dryRun(req) {
		return kept, nil
	}
	if had != "" {
		had = hasher.ForReceipt(had)
	}
	change := configcopy.Change{Hash: hasher.ForReceipt(hash)}
	if secret, is := now.(*corev1.Secret); is {
		change.Keys, change.OtherKeys = hasher.ChangedKeys(before, secret)
	}
	return w.sign(ctx, req, kind, kept, had, change)
}
