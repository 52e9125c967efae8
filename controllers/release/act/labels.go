// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Tools find their own objects by these labels, and delete those that their manifests do not have. A domain
// includes its subdomains. Labels of Countersign and of kube-proxy would change what an object does.
var (
	ownLabels  = []string{"app.kubernetes.io/instance", "tanka.dev/environment"}
	ownDomains = []string{
		"countersign.dev", "service.kubernetes.io", "applyset.kubernetes.io", "argocd.argoproj.io", "toolkit.fluxcd.io",
		"kapp.k14s.io", "objectset.rio.cattle.io", "kluctl.io", "qbec.io", "skaffold.dev", "configsync.gke.io", "configmanagement.gke.io",
		"generate.kyverno.io", "hnc.x-k8s.io", "reconcile.external-secrets.io", "secrets.hashicorp.com", "secrets-store.csi.k8s.io",
	}
)

// managedByLabel names the tool that manages an object.
const managedByLabel = "app.kubernetes.io/managed-by"

// maxInherited limits the labels from each source, because the admission policies limit those of an object.
const maxInherited = 64

// inheritedLabels returns the labels of a new object: those of the Release, then those of its original, then ours. Policies
// of the cluster often require labels, and tools select by them.
//
//guard:i2
func inheritedLabels(rel *v1alpha1.Release, original, ours map[string]string) map[string]string {
	labels := map[string]string{}
	for _, from := range []map[string]string{rel.Labels, original} {
		keys := slices.DeleteFunc(slices.Sorted(maps.Keys(from)), belongsToATool)
		for _, key := range keys[:min(len(keys), maxInherited)] {
			labels[key] = from[key]
		}
	}
	if _, has := labels[managedByLabel]; has {
		labels[managedByLabel] = v1alpha1.FieldManager
	}
	maps.Copy(labels, ours)
	return labels
}

func belongsToATool(key string) bool {
	if slices.Contains(ownLabels, key) {
		return true
	}
	domain, _, hasDomain := strings.Cut(key, "/")
	return hasDomain && slices.ContainsFunc(ownDomains, func(own string) bool { return strings.HasSuffix("."+domain, "."+own) })
}

// labelsOf returns the labels of a Service. The cache has only ours.
func (a *Actor) labelsOf(ctx context.Context, namespace, service string) (map[string]string, error) {
	svc := &corev1.Service{}
	key := client.ObjectKey{Namespace: namespace, Name: service}
	if err := a.Live.Get(ctx, key, svc); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get Service %s: %w", key, err)
	}
	return svc.Labels, nil
}

// ownersOfRelease returns the owners of a color's Deployment. The Release is its controller, so that tools find it. The
// namespace is a second owner, because Kubernetes keeps an object while one of its owners exists. So the active Pods
// survive a foreground deletion of the Release, and the removal of its CustomResourceDefinition.
//
//guard:i17
func (a *Actor) ownersOfRelease(ctx context.Context, rel *v1alpha1.Release) ([]metav1.OwnerReference, error) {
	namespace := &corev1.Namespace{}
	if err := a.Client.Get(ctx, client.ObjectKey{Name: rel.Namespace}, namespace); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("get namespace %s: %w", rel.Namespace, err)
	}
	if namespace.UID == "" {
		return nil, nil
	}
	return []metav1.OwnerReference{
		{APIVersion: v1alpha1.GroupVersion.String(), Kind: "Release", Name: rel.Name, UID: rel.UID, Controller: new(true)},
		{APIVersion: "v1", Kind: "Namespace", Name: namespace.Name, UID: namespace.UID},
	}, nil
}

// withMetadata adds the current labels and owners to the patch of a candidate's Deployment. One from a backup has no owners.
// Other writes leave the labels alone, because these can make admission controllers change an approved template.
//
//guard:i1
func (a *Actor) withMetadata(ctx context.Context, rel *v1alpha1.Release, p Patch) (Patch, error) {
	labels := inheritedLabels(rel, nil, nil)
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		p = p.Set(labels[key], "metadata", "labels", key)
	}
	owners, err := a.ownersOfRelease(ctx, rel)
	if len(owners) > 0 {
		p = p.Set(owners, "metadata", "ownerReferences")
	}
	return p, err
}
