// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"context"
	"fmt"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/scope"
	"github.com/countersign/countersign/internal/workload/hook"
)

// AnyHookKey is among the ConfigKeys of each Release that references a hook.
const AnyHookKey = "AnyHook"

// HookRefs returns the jobRefs of a Release. It also works for an outline.
func HookRefs(rel *v1alpha2.Release) (refs []*v1alpha2.HookRef) {
	for _, key := range ConfigKeys(rel) {
		if name, isJob := strings.CutPrefix(key, ConfigKey(v1alpha2.JobKind, "")); isJob {
			refs = append(refs, &v1alpha2.HookRef{Name: name})
		}
	}
	return refs
}

// StoredHooks lists the hooks that the operator has stored in a namespace, sorted by name.
func StoredHooks(ctx context.Context, cached client.Reader, namespace string) (all []hook.Stored, err error) {
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	if err := cached.List(ctx, list, client.InNamespace(namespace), client.MatchingLabels{v1alpha2.HookLabel: "true"}); err != nil {
		return nil, fmt.Errorf("list the stored hooks of namespace %s: %w", namespace, err)
	}
	for i := range list.Items {
		if stored, isHook := hook.Describe(&list.Items[i]); isHook {
			all = append(all, stored)
		}
	}
	slices.SortFunc(all, func(a, b hook.Stored) int { return strings.Compare(a.Job, b.Job) })
	return all, nil
}

// GetConfig reads a ConfigMap or Secret into a result of BlankConfig. If hookSecret is not empty, it reads the object from
// that stored hook.
func GetConfig(ctx context.Context, live client.Reader, ref v1alpha2.ConfigRef, hookSecret string, into client.Object) error {
	key := client.ObjectKeyFromObject(into)
	if hookSecret == "" {
		return live.Get(ctx, key, into)
	}
	secret := &corev1.Secret{}
	if err := live.Get(ctx, client.ObjectKey{Namespace: key.Namespace, Name: hookSecret}, secret); err != nil {
		return err
	}
	return hook.ReadConfig(secret, ref, into)
}

// HookNamespaceIndex finds the hooks of a namespace in the cache from NewHookJobCache.
const HookNamespaceIndex = "hookNamespace"

// BlankJob returns a Job for reading only its metadata.
func BlankJob() *metav1.PartialObjectMetadata {
	job := &metav1.PartialObjectMetadata{}
	job.SetGroupVersionKind(batchv1.SchemeGroupVersion.WithKind("Job"))
	return job
}

// IsHookJob reports whether a Job from that cache is one of package hook.
func IsHookJob(job client.Object) bool {
	_, isHook := job.GetAnnotations()[v1alpha2.HookAnnotation]
	return isHook
}

// NewHookJobCache returns a cache with little more than the names of the Jobs that belong to no Release. A selector cannot ask for an
// annotation, and a hook gets no label while the webhook is down.
func NewHookJobCache(ctx context.Context, mgr ctrl.Manager, watched scope.Scope) (cache.Cache, error) {
	selector, err := labels.Parse("!" + v1alpha2.ReleaseLabel)
	if err != nil {
		return nil, err
	}
	c, err := cache.New(mgr.GetConfig(), cache.Options{
		HTTPClient:           mgr.GetHTTPClient(),
		Scheme:               mgr.GetScheme(),
		Mapper:               mgr.GetRESTMapper(),
		DefaultNamespaces:    watched.ForCache(),
		DefaultLabelSelector: selector,
		DefaultTransform:     newTransform(trimOtherJob),
	})
	if err == nil {
		err = c.IndexField(ctx, BlankJob(), HookNamespaceIndex, namespaceIfHook)
	}
	if err == nil {
		err = mgr.Add(c)
	}
	if err != nil {
		return nil, fmt.Errorf("set up the cache of hooks: %w", err)
	}
	return c, nil
}

func namespaceIfHook(job client.Object) []string {
	if !IsHookJob(job) {
		return nil
	}
	return []string{job.GetNamespace()}
}

func trimOtherJob(job client.Object) {
	isHook := hook.IsOfApplication(job)
	state := job.GetAnnotations()[v1alpha2.HookAnnotation]
	if !slices.Contains([]string{hook.Held, hook.HeldUntilNamed, hook.Completed}, state) {
		state = ""
	}
	needsName := hook.NeedsName(job)
	trimMetadata(job)
	if isHook {
		job.SetAnnotations(map[string]string{v1alpha2.HookAnnotation: state})
	}
	if isHook && needsName {
		job.GetAnnotations()["helm.sh/hook"] = "pre-upgrade" // hook.NeedsName stays true
	}
}

// HookRefsIn returns the HookRefs of all Releases in a namespace, except for the Releases that are being deleted.
func HookRefsIn(ctx context.Context, cache client.Reader, namespace string) (refs []*v1alpha2.HookRef, err error) {
	var releases v1alpha2.ReleaseList
	err = cache.List(ctx, &releases, client.InNamespace(namespace), client.UnsafeDisableDeepCopy)
	for i := range releases.Items {
		if releases.Items[i].DeletionTimestamp == nil {
			refs = append(refs, HookRefs(&releases.Items[i])...)
		}
	}
	return refs, err
}
