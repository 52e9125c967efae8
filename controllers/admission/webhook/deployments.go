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
	"github.com/countersign/countersign/controllers/process/footprint"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/identity"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// DeploymentPath is the URL path of the webhook for Deployments.
const DeploymentPath = "/mutate-apps-v1-deployment"

// maxHashed is how many bytes of memory a template can take that the webhook hashes. The operator uses no larger one.
const maxHashed = 512 << 10

// DeploymentWebhook records who changes the Pod template of a Deployment in a governed namespace, and keeps the
// Deployment in spec.workloadRef of a Release paused. It records the authors of all Deployments, because
// Helm creates a Deployment before its Release. It never refuses a request.
type DeploymentWebhook struct {
	// Live finds the Release that names a new Deployment.
	Live client.Reader
	// Reader reads the metadata of ReleaseIndexes from a cache.
	Reader       client.Reader
	Signer       *receipt.Signer
	Logins       identity.Logins
	Cluster      string
	OperatorUser string
}

// Handle reviews one request. If it cannot record a change, it removes the earlier record, as ConfigWebhook does.
//
//guard:i6
func (w *DeploymentWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	var now, was appsv1.Deployment
	err := json.Unmarshal(req.Object.Raw, &now)
	if len(req.OldObject.Raw) > 0 {
		err = errors.Join(err, json.Unmarshal(req.OldObject.Raw, &was))
	}
	if err != nil || req.UserInfo.Username == w.OperatorUser || req.Namespace == v1alpha1.ProbeNamespace {
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	r := request{req: req, user: req.UserInfo.Username, logins: w.Logins, annotations: map[string]string{}, new: &v1alpha1.Release{}}
	r.new.Annotations = now.Annotations
	maps.Copy(r.annotations, now.Annotations)
	text, changed, err := w.receipt(ctx, &r, &now, &was)
	r.annotations[v1alpha1.ConfigAuthorsAnnotation] = text
	if err = errors.Join(err, validation.ValidateAnnotationsSize(r.annotations)); err != nil || text == "" {
		delete(r.annotations, v1alpha1.ConfigAuthorsAnnotation)
	}
	release := was.Labels[v1alpha1.TemplateOfLabel]
	if len(req.OldObject.Raw) == 0 {
		delete(r.annotations, v1alpha1.RestartRequestAnnotation) // a backup has the request of another user
		var lookup error
		release, lookup = w.releaseOf(ctx, req.Namespace, req.Name)
		err = errors.Join(err, lookup)
	}
	if release != "" && was.Spec.Paused && (changed || !now.Spec.Paused) {
		r.warn("Deployment %s stays paused, because Release %s runs its template after approval. Progress: kubectl get release %[2]s -n %s", req.Name, release, req.Namespace)
	}
	return allowConfig(ctx, req, admission.Patched("", append(r.patch(), hold(&now, release)...)...).WithWarnings(r.warnings...), err)
}

// receipt returns the receipt that the Deployment gets, and whether the request changes its template.
//
//guard:i6
func (w *DeploymentWebhook) receipt(ctx context.Context, r *request, now, was *appsv1.Deployment) (text string, changed bool, err error) {
	if footprint.Of(now.Spec.Template) > maxHashed || footprint.Of(was.Spec.Template) > maxHashed {
		return "", false, errors.New("the template is too large")
	}
	hash, err := digest.TemplateHash(now.Spec.Template)
	had, kept := "", was.Annotations[v1alpha1.ConfigAuthorsAnnotation]
	if len(r.req.OldObject.Raw) > 0 && err == nil {
		had, err = digest.TemplateHash(was.Spec.Template)
	}
	if err != nil || had == hash || r.dryRun() {
		return kept, had != hash, err
	}
	cluster, err := scope(ctx, w.Reader, w.Cluster, r.req.Namespace)
	if err != nil {
		return "", true, err
	}
	text, err = w.Signer.AddConfigAuthors(ctx, kept, r.user, receipt.ConfigAuthors{
		Cluster: cluster, Namespace: r.req.Namespace, Kind: v1alpha1.Deployment, Name: r.req.Name,
		Was: had, Change: configcopy.Change{Hash: hash, Authors: r.author()},
	})
	return text, true, err
}

// releaseOf returns the Release that names a Deployment in spec.workloadRef, or an empty string.
func (w *DeploymentWebhook) releaseOf(ctx context.Context, namespace, name string) (string, error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("ReleaseList"))
	if err := w.Live.List(ctx, list, client.InNamespace(namespace), client.MatchingFields{"spec.workloadRef.name": name}); err != nil {
		return "", fmt.Errorf("find the Release of Deployment %s/%s: %w", namespace, name, err)
	}
	for i := range list.Items {
		if list.Items[i].DeletionTimestamp == nil {
			return list.Items[i].Name, nil
		}
	}
	return "", nil
}

// hold returns the patch that pauses and labels the Deployment of a Release. Without a Release, it removes the label.
//
//guard:i1
func hold(d *appsv1.Deployment, release string) (operations []jsonpatch.Operation) {
	if d.Labels[v1alpha1.TemplateOfLabel] != release {
		labels := map[string]string{}
		maps.Copy(labels, d.Labels)
		if labels[v1alpha1.TemplateOfLabel] = release; release == "" {
			delete(labels, v1alpha1.TemplateOfLabel)
		}
		operations = append(operations, jsonpatch.NewOperation("add", "/metadata/labels", labels))
	}
	if release != "" && !d.Spec.Paused {
		operations = append(operations, jsonpatch.NewOperation("add", "/spec/paused", true))
	}
	return operations
}
