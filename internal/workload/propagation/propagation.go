// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package propagation defines which labels and annotations the operator's objects inherit from a team's objects. Cluster policies
// often require them, and cost reporting and alerting select by them. So the operator propagates all of them, except the markers
// that other controllers and deployment tools use to own, prune, scale or restart an object.
//
// A Pod inherits only from its Pod template, which is part of the revision. Admission controllers act on a Pod's labels, and the downward
// API exposes them, so the labels of a Release or a Deployment never reach a Pod. A Pod that runs none of the template's code gets
// its labels through Unselected. A Service inherits only what is Required, because monitoring finds its targets by these labels.
package propagation

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/countersign/countersign/api/v1alpha2"
)

// A domain includes its subdomains. The keys of Countersign, kube-proxy and the Deployment controller would change what an object does.
var (
	keysOfTools = []string{
		"app.kubernetes.io/instance", "tanka.dev/environment", "deprecated.deployment.rollback.to", v1alpha2.ChangeCauseAnnotation,
		"helm.sh/resource-policy", "helm.sh/hook", "image.openshift.io/triggers",
	}
	domainsOfTools = []string{
		"countersign.dev", "service.kubernetes.io", "deployment.kubernetes.io", "kubectl.kubernetes.io",
		// These own and prune.
		"meta.helm.sh", "applyset.kubernetes.io", "argocd.argoproj.io", "fluxcd.io", "kapp.k14s.io", "objectset.rio.cattle.io",
		"kluctl.io", "qbec.io", "skaffold.dev", "spinnaker.io", "config.k8s.io", "configsync.gke.io", "configmanagement.gke.io",
		"generate.kyverno.io", "hnc.x-k8s.io", "reconcile.external-secrets.io", "secrets.hashicorp.com", "secrets-store.csi.k8s.io",
		"janitor",
		// These restart, update or scale.
		"reloader.stakater.com", "wave.pusher.com", "operator.1password.io", "secrets.doppler.com", "secrets.infisical.com",
		"keel.sh", "downscaler",
	}
)

// managedByLabel names the tool that manages an object.
const managedByLabel = "app.kubernetes.io/managed-by"

// These limit the labels, and the annotations, from each object. The admission policies limit the metadata of the operator's objects.
const (
	maxKeys  = 64
	maxBytes = 16 << 10
)

// Filter returns the labels or annotations that an object inherits, or nil.
func Filter(from map[string]string) (inherited map[string]string) {
	size := 0
	for _, key := range slices.Sorted(maps.Keys(from)) {
		value := from[key]
		if key == managedByLabel {
			value = v1alpha2.FieldManager
		}
		if belongsToATool(key) || len(inherited) == maxKeys || size+len(value) > maxBytes {
			continue
		}
		if inherited == nil {
			inherited = map[string]string{}
		}
		inherited[key] = value
		size += len(value)
	}
	return inherited
}

func belongsToATool(key string) bool {
	if slices.Contains(keysOfTools, key) {
		return true
	}
	domain, _, hasDomain := strings.Cut(key, "/")
	return hasDomain && slices.ContainsFunc(domainsOfTools, func(own string) bool { return strings.HasSuffix("."+domain, "."+own) })
}

// Annotation has the Stamp of what an object has inherited. So the operator knows which keys to remove, and leaves those of others.
const Annotation = "countersign.dev/inherited"

// Metadata is what a Deployment or CronJob of the operator inherits.
type Metadata struct {
	Labels, Annotations map[string]string
}

// From returns what the copy of an object inherits.
func From(object metav1.Object) Metadata {
	return Metadata{Labels: Filter(object.GetLabels()), Annotations: Filter(object.GetAnnotations())}
}

// stamp is the value of the Annotation.
type stamp struct {
	Labels      []string `json:"labels,omitempty"`
	Annotations []string `json:"annotations,omitempty"`
	Hash        string   `json:"hash"`
}

// Stamp lists the keys, and has a hash of the values. It is empty without any key.
func (m Metadata) Stamp() string {
	if len(m.Labels)+len(m.Annotations) == 0 {
		return ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", m.Labels, m.Annotations))
	text, _ := json.Marshal(stamp{ // strings always have an encoding
		Labels:      slices.Sorted(maps.Keys(m.Labels)),
		Annotations: slices.Sorted(maps.Keys(m.Annotations)),
		Hash:        hex.EncodeToString(sum[:8]),
	})
	return string(text)
}

// WriteSubsetTo gives an object some of this metadata, and removes the other keys of its last Stamp. The object gets the Stamp of the
// whole, so that the operator does not try the omitted keys again.
func (m Metadata) WriteSubsetTo(object metav1.Object, subset Metadata) {
	earlier := stampOf(object)
	object.SetLabels(replaceKeys(object.GetLabels(), earlier.Labels, subset.Labels))
	annotations := replaceKeys(object.GetAnnotations(), earlier.Annotations, subset.Annotations)
	delete(annotations, Annotation)
	if text := m.Stamp(); text != "" {
		annotations[Annotation] = text
	}
	object.SetAnnotations(annotations)
}

func stampOf(object metav1.Object) (s stamp) {
	_ = json.Unmarshal([]byte(object.GetAnnotations()[Annotation]), &s) // without a stamp, the object has inherited nothing
	return s
}

// InheritedBy returns the metadata that an object has from its last WriteSubsetTo.
func InheritedBy(object metav1.Object) Metadata {
	stamped := stampOf(object)
	return Metadata{Labels: object.GetLabels(), Annotations: object.GetAnnotations()}.only(keysOf(stamped.Labels, stamped.Annotations))
}

func replaceKeys(all map[string]string, oldKeys []string, with map[string]string) map[string]string {
	kept := maps.Clone(all)
	maps.DeleteFunc(kept, func(key, _ string) bool { return slices.Contains(oldKeys, key) && !belongsToATool(key) })
	return labels.Merge(kept, with)
}
