// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package releaseindex

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/workload/unmanaged"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// labelGrace is how long a needless label stays. People create a namespace before its policy, or replace a
// policy. Removing the label immediately would make the authors of all ConfigMaps and Secrets unknown.
const labelGrace = 20 * time.Second

// inspectionPeriod is the time between two inspections of a namespace with a blocking object.
const inspectionPeriod = 5 * time.Second

// reconcileNamespace takes the next step for a namespace: it adds or removes the label, or writes the index.
// requeueAfter is zero if the next step needs an event.
func (r *Reconciler) reconcileNamespace(ctx context.Context, name string) (requeueAfter time.Duration, err error) {
	namespace := &corev1.Namespace{}
	err = r.Client.Get(ctx, client.ObjectKey{Name: name}, namespace)
	if apierrors.IsNotFound(err) || namespace.DeletionTimestamp != nil {
		r.labelUnneededSince.Delete(name)
		return 0, nil
	}
	if err != nil {
		return 0, err
	}

	needed, err := needsLabel(ctx, r.Client, name)
	if err != nil {
		return 0, err
	}
	if needed || !hasGovernedLabel(namespace) {
		r.labelUnneededSince.Delete(name)
	} else {
		since, _ := r.labelUnneededSince.LoadOrStore(name, r.Now())
		requeueAfter = labelGrace - r.Now().Sub(since.(time.Time))
		if requeueAfter <= 0 {
			return 0, r.removeLabel(ctx, namespace)
		}
	}
	if !hasGovernedLabel(namespace) {
		return 0, r.addLabel(ctx, namespace, needed)
	}

	inspect := func(index *v1alpha2.ReleaseIndex) error { return r.inspectNamespace(ctx, index) }
	adopt := func(index *v1alpha2.ReleaseIndex, rules unmanaged.Rules) error {
		return r.tolerateRunningPods(ctx, index, rules)
	}
	index, err := Write(ctx, r.Client, name, inspect, adopt)
	switch {
	case err != nil:
	case index.Planted != "":
		requeueAfter = inspectionPeriod
	case index.Adopted != nil:
		requeueAfter = max(time.Second, index.Adopted.Until.Sub(r.Now()))
	}
	return requeueAfter, err
}

func hasGovernedLabel(namespace *corev1.Namespace) bool {
	return namespace.Labels[v1alpha2.GovernedLabel] == "true"
}

// needsLabel reports whether a policy covers a namespace, or the namespace has a Release.
func needsLabel(ctx context.Context, c client.Reader, namespace string) (bool, error) {
	var releases v1alpha2.ReleaseList
	if err := c.List(ctx, &releases, client.InNamespace(namespace), client.Limit(1), client.UnsafeDisableDeepCopy); err != nil {
		return false, err
	}
	if len(releases.Items) > 0 || namespace == v1alpha2.ProbeNamespace {
		return true, nil
	}
	var policies v1alpha2.ApprovalPolicyList
	if err := c.List(ctx, &policies, client.UnsafeDisableDeepCopy); err != nil {
		return false, err
	}
	return slices.ContainsFunc(policies.Items, func(p v1alpha2.ApprovalPolicy) bool { return approval.Covers(&p, namespace) }), nil
}

// addLabel labels a namespace that needs it. A user can remove the label while the admission policies are missing.
// The inspection and the receipts of the old index then prove nothing, so addLabel first deletes that index.
func (r *Reconciler) addLabel(ctx context.Context, namespace *corev1.Namespace, needed bool) error {
	index := newIndex(namespace.Name)
	err := r.Client.Get(ctx, client.ObjectKeyFromObject(index), index)
	if err == nil {
		if err := r.Live.Get(ctx, client.ObjectKeyFromObject(namespace), namespace); err != nil || hasGovernedLabel(namespace) {
			return err // if the namespace has its label, the cache is outdated, and an event follows
		}
		err = r.Client.Delete(ctx, index)
	}
	if client.IgnoreNotFound(err) != nil || !needed {
		return client.IgnoreNotFound(err)
	}
	return r.setLabel(ctx, namespace, `"true"`)
}

// removeLabel deletes the index, and only then asks whether a new Release needs the label. A Release that comes later
// finds no index, and waits.
func (r *Reconciler) removeLabel(ctx context.Context, namespace *corev1.Namespace) error {
	if err := r.Client.Delete(ctx, newIndex(namespace.Name)); client.IgnoreNotFound(err) != nil {
		return err
	}
	if needed, err := needsLabel(ctx, r.Live, namespace.Name); needed || err != nil {
		return err
	}
	return r.setLabel(ctx, namespace, "null")
}

// setLabel writes the label, if the namespace is unchanged. The value is JSON.
func (r *Reconciler) setLabel(ctx context.Context, namespace *corev1.Namespace, value string) error {
	patch := fmt.Appendf(nil, `{"metadata":{"resourceVersion":%q,"labels":{%q:%s}}}`,
		namespace.ResourceVersion, v1alpha2.GovernedLabel, value)
	return r.Client.Patch(ctx, namespace, client.RawPatch(types.MergePatchType, patch))
}

// enqueueCoveredNamespaces maps an ApprovalPolicy to the requests for its namespaces.
func enqueueCoveredNamespaces(c client.Reader) handler.MapFunc {
	return func(ctx context.Context, policy client.Object) (requests []reconcile.Request) {
		var namespaces corev1.NamespaceList
		if err := c.List(ctx, &namespaces, client.UnsafeDisableDeepCopy); err != nil {
			log.FromContext(ctx).Error(err, "Cannot list the namespaces of an ApprovalPolicy")
		}
		for i := range namespaces.Items {
			name := namespaces.Items[i].Name
			if approval.Covers(policy.(*v1alpha2.ApprovalPolicy), name) {
				requests = append(requests, requestFor(name))
			}
		}
		return requests
	}
}
