// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/text/jsonsize"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// ServicePath is the URL path of the webhook for the Services of Releases.
const ServicePath = "/mutate-v1-service"

// ServiceWebhook lets users apply the manifest of a Service that the operator routes. It restores what the operator
// wrote. It denies only what is too large: the policies only-releases-route-traffic and no-foreign-endpoints check the result.
//
// It also signs who writes the ports of each Service in a governed namespace, because a Release can list that Service later.
type ServiceWebhook struct {
	*ConfigWebhook
	// Live reads the ReleaseIndex. The cache has only its metadata.
	Live client.Reader
}

// Handle reviews one request.
func (w ServiceWebhook) Handle(ctx context.Context, req admission.Request) admission.Response {
	var stored, sent corev1.Service
	err := decodeObjects(req, "Service", &stored, &sent)
	if req.UserInfo.Username == w.OperatorUser {
		if entry := servicespec.OperatorEntry(&sent); entry > 0 { // a server-side apply of the manifest would have a conflict
			return admission.Patched("", jsonpatch.NewOperation(servicespec.Disown(entry)))
		}
		return admission.Allowed("")
	}

	if err != nil {
		return responseToUndecodable(req, &stored, err)
	}
	release := stored.Labels[v1alpha2.ReleaseLabel]
	if release == "" {
		return w.handleUnownedService(ctx, req, &stored, &sent)
	}

	var options metav1.UpdateOptions
	_ = json.Unmarshal(req.Options.Raw, &options) // a request needs no field manager
	admitted := servicespec.Admit(&stored, &sent, options.FieldManager)
	err = w.signRoute(ctx, req, &stored, admitted)

	response := admission.Patched("", append(patchService(&sent, admitted.Service), rebaseManifest(req, &stored, &sent)...)...)
	changes := func(key string) bool { return admitted.Annotations[key] != stored.Annotations[key] }
	if changes(v1alpha2.PortsAnnotation) && servicespec.WaitingPorts(admitted.Service) != nil {
		response = response.WithWarnings(w.describeWaitingPorts(ctx, admitted.Service, release))
	}
	if changes(v1alpha2.NodePortsAnnotation) {
		response = response.WithWarnings(describeWaitingNodePorts(admitted.Service, release))
	}
	if fields := servicespec.FieldsThatChangeAtOnce(&stored, admitted.Service); len(fields) > 0 {
		response = response.WithWarnings(fmt.Sprintf("Service %s gets its new %s immediately, "+
			"and a rollback of Release %s does not undo that",
			req.Name, wording.Few(fields, 3), release))
	}
	return allowConfig(ctx, req, response, err)
}

func describeWaitingNodePorts(svc *corev1.Service, release string) string {
	if servicespec.WaitingNodePorts(svc) == nil {
		return fmt.Sprintf("Service %s no longer waits for another type or node port, and has the type %s", svc.Name, svc.Spec.Type)
	}
	return fmt.Sprintf("Service %s keeps its type %s and its node ports until the next promotion of Release %s, "+
		"because another Service could take a free node port", svc.Name, svc.Spec.Type, release)
}

// describeWaitingPorts also names the routes that break if the same apply gives them a port that the Service lacks until then.
func (w ServiceWebhook) describeWaitingPorts(ctx context.Context, svc *corev1.Service, release string) string {
	warning := "Service " + svc.Name + " gets its new ports with the next promotion of Release " + release
	var missing []string
	for _, port := range servicespec.WaitingPorts(svc).WithDefaults() {
		if !slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port.Port }) {
			missing = append(missing, fmt.Sprint("port ", port.Port))
		}
		if port.Name != "" && !slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == port.Name }) {
			missing = append(missing, "port "+port.Name)
		}
	}
	if len(missing) == 0 {
		return warning
	}

	ctx, cancel := forOptionalReads(ctx)
	defer cancel()
	rel := &v1alpha2.Release{}
	_ = w.Live.Get(ctx, client.ObjectKey{Namespace: svc.Namespace, Name: release}, rel) // without it, the warning names no route
	var routes []string
	for _, route := range rel.Status.UnmanagedWorkloads {
		if slices.ContainsFunc(route.Backends, func(backend string) bool { return strings.HasPrefix(backend, svc.Name+":") }) {
			routes = append(routes, route.Kind+" "+route.Name)
		}
	}
	warning += ". Until then, a route to " + wording.Few(missing, 3) + " is broken"
	if len(routes) > 0 {
		warning += ", so check " + wording.Few(routes, 4)
	}
	return warning + ". To avoid that, refer to the port by a name that both revisions have"
}

// handleUnownedService reviews the creation of a Service, or the change of a Service that no Release owns.
func (w ServiceWebhook) handleUnownedService(ctx context.Context, req admission.Request, stored, sent *corev1.Service) admission.Response {
	if sent.Size() > stored.Size() {
		if why := describeLimitsOfService(ctx, w.Live, req.Namespace, sent); why != "" {
			return admission.Denied(why)
		}
	}
	admitted := servicespec.Admitted{Service: sent.DeepCopy(), NewPortsHash: servicespec.ManifestHash(sent)}
	admitted.Annotations = editableCopy(sent.Annotations)
	if len(req.OldObject.Raw) > 0 {
		admitted.OldPortsHash = servicespec.ManifestHash(stored)
	}
	signErr := w.signRoute(ctx, req, stored, admitted)

	var warnings []string
	// Never take the Pods from a Service that selects another workload.
	isNew := len(req.OldObject.Raw) == 0
	if isNew || servicespec.SelectsNothing(stored.Spec.Selector) || (len(stored.Spec.Selector) == 0 && len(sent.Spec.Selector) > 0) {
		warnings = w.withholdSelector(ctx, req.Namespace, admitted.Service)
	}
	warnings = append(warnings, warnOfUnlistedService(ctx, w.Live, req.Namespace, admitted.Service)...)
	response := admission.Patched("", patchService(sent, admitted.Service)...).WithWarnings(warnings...)
	return allowConfig(ctx, req, response, signErr)
}

// patchService returns the operations that change the labels, annotations and spec of a Service from have to want.
func patchService(have, want *corev1.Service) (operations []jsonpatch.Operation) {
	if !maps.Equal(want.Labels, have.Labels) {
		operations = append(operations, jsonpatch.NewOperation("add", "/metadata/labels", want.Labels))
	}
	if !maps.Equal(want.Annotations, have.Annotations) {
		operations = append(operations, jsonpatch.NewOperation("add", "/metadata/annotations", want.Annotations))
	}
	// Only changed fields get an operation, so that the fields of a newer Kubernetes version stay.
	haveSpec, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&have.Spec) // a spec always has an encoding
	wantSpec, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&want.Spec)
	for _, field := range sets.List(sets.KeySet(haveSpec).Union(sets.KeySet(wantSpec))) {
		switch {
		case reflect.DeepEqual(haveSpec[field], wantSpec[field]):
		case wantSpec[field] == nil:
			operations = append(operations, jsonpatch.NewOperation("remove", "/spec/"+field, nil))
		default:
			operations = append(operations, jsonpatch.NewOperation("add", "/spec/"+field, wantSpec[field]))
		}
	}
	return operations
}

// A user can create a Service with a reserved name, and with a selector that could match any Pod. So withholdSelector moves that
// selector into an annotation, and makes the Service select nothing until the operator routes it. Without any selector, Kubernetes
// would keep the EndpointSlices of an earlier Service with this name, whose addresses other Pods can get.
func (w ServiceWebhook) withholdSelector(ctx context.Context, namespace string, svc *corev1.Service) (warnings []string) {
	if svc.Labels[v1alpha2.ReleaseLabel] != "" { // only a backup may have the label
		return nil
	}
	ctx, cancel := forRequiredReads(ctx)
	defer cancel()
	var indexes v1alpha2.ReleaseIndexList
	if err := w.Live.List(ctx, &indexes, client.InNamespace(namespace)); err != nil || len(indexes.Items) == 0 {
		return nil // An admission policy denies a selector that should have been withheld.
	}
	release := indexes.Items[0].Promoted[svc.Name]
	ownSelector, _ := servicespec.Split(svc.Spec.Selector)
	if release == "" {
		if servicespec.SelectsNothing(svc.Spec.Selector) && ownSelector != nil { // kubectl apply has merged both selectors
			svc.Spec.Selector = ownSelector
		}
		return nil
	}
	if ownSelector != nil {
		svc.Annotations[v1alpha2.SelectorAnnotation] = servicespec.EncodeSelector(ownSelector)
	}
	svc.Spec.Selector = v1alpha2.Slot{}.Labels(release)
	return []string{"Service " + svc.Name + " selects no Pods until Release " + release + " routes it to approved ones"}
}

// signRoute gives a Service the receipt that says who changed its ports or its selector. If it cannot sign a change, it removes the earlier
// receipt, so that the author is unknown.
func (w ServiceWebhook) signRoute(ctx context.Context, req admission.Request, stored *corev1.Service, admitted servicespec.Admitted) error {
	receiptText := stored.Annotations[v1alpha2.ConfigAuthorsAnnotation]
	var err error
	oldPortsHash := admitted.OldPortsHash
	change := configcopy.Change{Hash: admitted.NewPortsHash}
	if selector := servicespec.SelectorHash(admitted.Service); selector != servicespec.SelectorHash(stored) {
		change.Selector = selector
		change.PreviousSelector = servicespec.SelectorHash(stored)
	}
	changesManifest := change.Hash != oldPortsHash || change.Selector != ""
	if changesManifest && !isDryRun(req) {
		receiptText, err = w.signChange(ctx, req, servicespec.Kind, admitted.Service, receiptText, oldPortsHash, change)
	}
	return setReceipt(admitted.Annotations, receiptText, err)
}

// checkReplacement denies a new Release that takes the place of a running Deployment with the same name. Helm and
// GitOps tools delete that Deployment next, and nothing would serve until approval.
func (w *Webhook) checkReplacement(ctx context.Context, r *request) error {
	hasInlineTemplate := r.new.Workloads()[0].Source == ""
	mayReplace := r.isCreate() && hasInlineTemplate && len(r.new.Spec.Services) > 0
	if !mayReplace || w.Live == nil || r.isSelfTest(w.OperatorUser) {
		return nil
	}

	deployment := &appsv1.Deployment{}
	if err := w.Live.Get(memsize.WithLimit(ctx, jsonsize.SmallLimit), client.ObjectKeyFromObject(r.new), deployment); err != nil {
		return onlyTransient(err)
	}
	if deployment.Status.ReadyReplicas == 0 || deployment.DeletionTimestamp != nil {
		return nil
	}
	selector, err := metav1.LabelSelectorAsSelector(deployment.Spec.Selector)
	if err != nil || !selector.Matches(labels.Set(r.new.Spec.Template.Labels)) {
		return nil
	}
	return deny("Spec", "Release %s would replace Deployment %[1]s, and nothing would serve until it is approved.\n"+
		"Keep the Deployment and the selector of its Service. Write workloads: [{name: %[1]s}] instead of spec.template.", r.new.Name)
}
