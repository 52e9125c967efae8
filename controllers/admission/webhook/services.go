// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/servicespec"
)

// ServicePath is the URL path of the webhook for the Services of Releases.
const ServicePath = "/mutate-v1-service"

// ServiceWebhook lets people apply the manifest of a Service that the operator routes. It restores what the operator
// wrote, and records who asks for other ports. It refuses nothing: the policies only-releases-route-traffic
// and no-foreign-endpoints check the result.
type ServiceWebhook struct {
	*ConfigWebhook
	// Live reads the ReleaseIndex. The cache has only its metadata.
	Live client.Reader
}

// Handle reviews one request.
func (w ServiceWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	var was, sent corev1.Service
	var options metav1.UpdateOptions
	err := decode(req, "Service", &was, &sent)
	if req.UserInfo.Username == w.OperatorUser {
		if entry := servicespec.OperatorEntry(&sent); entry > 0 { // a server-side apply of the manifest would have a conflict
			return admission.Patched("", jsonpatch.NewOperation(servicespec.Disown(entry)))
		}
		return admission.Allowed("")
	}
	owned := was.Labels[v1alpha1.ReleaseLabel] != ""
	if err != nil || !owned && len(was.Spec.Selector) > 0 { // never take the Pods from a Service
		return allowConfig(ctx, req, admission.Allowed(""), err)
	}
	if !owned {
		response, err := w.holdBack(ctx, req.Namespace, &sent)
		return allowConfig(ctx, req, response, err)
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
	if now.OldPortsHash != now.NewPortsHash && servicespec.WaitingPorts(now.Service) != nil {
		response = response.WithWarnings("Service " + req.Name + " gets its new ports with the next promotion of Release " + was.Labels[v1alpha1.ReleaseLabel])
	}
	return allowConfig(ctx, req, response, err)
}

// holdBack moves the selector of a Service into an annotation, if somebody has deleted a promoted Service with this
// name. Its labels could match any Pod. The operator then routes the Service to the active color.
//
//guard:i1
func (w ServiceWebhook) holdBack(ctx context.Context, namespace string, svc *corev1.Service) (admission.Response, error) {
	var indexes v1alpha1.ReleaseIndexList
	if len(svc.Spec.Selector) == 0 || svc.Labels[v1alpha1.ReleaseLabel] != "" { // only a backup may have the label
		return admission.Allowed(""), nil
	}
	if err := w.Live.List(ctx, &indexes, client.InNamespace(namespace)); err != nil || len(indexes.Items) == 0 || indexes.Items[0].Promoted[svc.Name] == "" {
		return admission.Allowed(""), err
	}
	own, _ := servicespec.Split(svc.Spec.Selector)
	metav1.SetMetaDataAnnotation(&svc.ObjectMeta, v1alpha1.SelectorAnnotation, servicespec.EncodeSelector(own))
	response := admission.Patched("", jsonpatch.NewOperation("add", "/metadata/annotations", svc.Annotations), jsonpatch.NewOperation("remove", "/spec/selector", nil))
	return response.WithWarnings("Service " + svc.Name + " selects no Pods until Release " + indexes.Items[0].Promoted[svc.Name] + " routes it to its active revision"), nil
}

// signPorts records who changed the ports. If it cannot, it removes the earlier records, so that the author is unknown.
//
//guard:i6
func (w ServiceWebhook) signPorts(ctx context.Context, req admission.Request, now servicespec.Admitted) error {
	if now.OldPortsHash == now.NewPortsHash || dryRun(req) {
		return nil
	}
	earlier := now.Annotations[v1alpha1.ConfigAuthorsAnnotation]
	delete(now.Annotations, v1alpha1.ConfigAuthorsAnnotation)
	text, err := w.sign(ctx, req, servicespec.Kind, earlier, now.OldPortsHash, configcopy.Change{Hash: now.NewPortsHash})
	if err == nil {
		now.Annotations[v1alpha1.ConfigAuthorsAnnotation] = text
	}
	return err
}

// checkReplacement refuses a new Release that takes the place of a running Deployment with the same name. Helm and
// GitOps tools delete that Deployment next, and nothing would serve until people approve. Without an answer from the
// API server, it allows the Release.
func (w *Webhook) checkReplacement(ctx context.Context, r *request) error {
	if !r.creating() || r.new.Spec.WorkloadRef != nil || !r.new.Spec.HasServices() || w.Live == nil {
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
