// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"reflect"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// ServicePath is the URL path of the webhook for the Services of Releases.
const ServicePath = "/mutate-v1-service"

// ServiceWebhook lets people apply the manifest of a Service that the operator routes. It restores what the operator
// wrote, and records who asks for other ports. It refuses nothing: the policy only-releases-route-traffic checks the result.
type ServiceWebhook struct{ *ConfigWebhook }

// Handle reviews one request.
func (w ServiceWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	var was, sent corev1.Service
	var options metav1.UpdateOptions
	err := errors.Join(json.Unmarshal(req.OldObject.Raw, &was), json.Unmarshal(req.Object.Raw, &sent))
	if err != nil || was.Labels[v1alpha1.ReleaseLabel] == "" {
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	_ = json.Unmarshal(req.Options.Raw, &options) // a request needs no field manager
	now := servicespec.Admit(&was, &sent, options.FieldManager)
	err = w.signPorts(ctx, req, now)
	var patch []jsonpatch.Operation
	set := func(path string, differs bool, value any) {
		if differs {
			patch = append(patch, jsonpatch.NewOperation("add", path, value))
		}
	}
	set("/metadata/labels", !maps.Equal(now.Labels, sent.Labels), now.Labels)
	set("/metadata/annotations", !maps.Equal(now.Annotations, sent.Annotations), now.Annotations)
	set("/spec/selector", !maps.Equal(now.Spec.Selector, sent.Spec.Selector), now.Spec.Selector)
	set("/spec/ports", !reflect.DeepEqual(now.Spec.Ports, sent.Spec.Ports), now.Spec.Ports)
	response := admission.Patched("", patch...)
	if now.Was != now.Now && servicespec.Waiting(now.Service) != nil {
		response = response.WithWarnings("Service " + req.Name + " gets its new ports with the next promotion of Release " + was.Labels[v1alpha1.ReleaseLabel])
	}
	return allowConfig(ctx, req, response, err)
}

// signPorts records who changed the ports. If it cannot, it removes the earlier records, so that the author is unknown.
//
//guard:i6
func (w ServiceWebhook) signPorts(ctx context.Context, req admission.Request, now servicespec.Admitted) error {
	if r := (request{req: req}); now.Was == now.Now || r.dryRun() {
		return nil
	}
	earlier := now.Annotations[v1alpha1.ConfigAuthorsAnnotation]
	delete(now.Annotations, v1alpha1.ConfigAuthorsAnnotation)
	text, err := w.sign(ctx, req, servicespec.Kind, earlier, now.Was, configcopy.Change{Hash: now.Now})
	if err == nil {
		now.Annotations[v1alpha1.ConfigAuthorsAnnotation] = text
	}
	return err
}

// checkReplacement refuses a new Release that takes the place of a running Deployment with the same name. Helm and
// GitOps tools delete that Deployment next, and nothing would serve until people approve. Without an answer from the
// API server, it allows the Release.
func (w *Webhook) checkReplacement(ctx context.Context, r *request) error {
	if !r.creating() || r.new.Spec.WorkloadRef != nil || r.new.Spec.Colorless() || w.Live == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, templateWait)
	defer cancel()
	d := &appsv1.Deployment{}
	if w.Live.Get(ctx, client.ObjectKeyFromObject(r.new), d) != nil || d.Status.ReadyReplicas == 0 || d.DeletionTimestamp != nil {
		return nil
	}
	if selector, err := metav1.LabelSelectorAsSelector(d.Spec.Selector); err != nil || !selector.Matches(labels.Set(r.new.Spec.Template.Labels)) {
		return nil
	}
	return refuse("Spec", "Release %s would replace Deployment %[1]s, and nothing would serve until people approve it.\n"+
		"Keep the Deployment and the selector of its Service. Write workloadRef: {name: %[1]s} instead of spec.template.", r.new.Name)
}
