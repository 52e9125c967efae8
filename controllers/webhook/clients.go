// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"encoding/json"
	"slices"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// fieldManagerOf names the command behind a request, such as kubectl-annotate. A client chooses that name, so it
// prevents mistakes, but no attack.
// See https://kubernetes.io/docs/reference/using-api/server-side-apply/#managers.
func fieldManagerOf(req admission.Request) string {
	var options metav1.UpdateOptions
	_ = json.Unmarshal(req.Options.Raw, &options) // a request needs no field manager
	return options.FieldManager
}

// applyingManagers are the commands that send whole manifests. Server-side apply has the name kubectl.
var applyingManagers = []string{"kubectl", "kubectl-client-side-apply", "kubectl-create", "kubectl-replace", "helm"}

// isApply reports whether kubectl or Helm sends a manifest, which may equal the stored object.
func isApply(req admission.Request) bool {
	return slices.Contains(applyingManagers, fieldManagerOf(req))
}

// isAnnotate reports whether kubectl annotate sends a request. It is for hints about that command. See also isDeliberate.
func isAnnotate(req admission.Request) bool { return fieldManagerOf(req) == "kubectl-annotate" }

// isHelm reports whether the Helm command sends a request. Flux has another field manager.
func isHelm(req admission.Request) bool { return fieldManagerOf(req) == "helm" }

// replacesWithManifest reports whether a request overwrites an object regardless of its content, as helm upgrade --force and
// kubectl replace do. A client that has edited the stored object, and so relies on optimistic concurrency, also sends its UID.
func replacesWithManifest(req admission.Request, sent metav1.Object) bool {
	return req.Operation == admissionv1.Update && sent.GetUID() == ""
}

// Before such a request, the client copies the current resourceVersion into the manifest, and it does not retry after a conflict:
// https://github.com/helm/helm/issues/13173. The operator writes a status at that very moment, because the same upgrade has just changed
// another object. rebaseManifest updates that resourceVersion. The API server repeats admission if the object changes again.
func rebaseManifest(req admission.Request, stored, sent metav1.Object) []jsonpatch.Operation {
	if !replacesWithManifest(req, sent) || sent.GetResourceVersion() == stored.GetResourceVersion() {
		return nil
	}
	return []jsonpatch.Operation{jsonpatch.NewOperation("add", "/metadata/resourceVersion", stored.GetResourceVersion())}
}
