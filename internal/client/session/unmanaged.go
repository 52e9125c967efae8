// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/workload/unmanaged"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Tenants can create many large Pods, so Others reads a limited number, in small pages.
const (
	podsAtOnce = 10
	podPages   = 30
)

// Others lists the other workloads of the namespace. w needs only its policies. The result is nil if
// none of them covers the namespace.
func (s *Session) Others(ctx context.Context, w *view.World) (*view.Others, error) {
	return s.others(ctx, w, s.Names)
}

// OthersWithoutReleases is Others for a cluster without Countersign.
func (s *Session) OthersWithoutReleases(ctx context.Context, policies []v1alpha2.ApprovalPolicy) (*view.Others, error) {
	return s.others(ctx, &view.World{Policies: policies}, func(context.Context) ([]string, error) { return nil, nil })
}

func (s *Session) others(ctx context.Context, w *view.World, listReleases func(context.Context) ([]string, error)) (*view.Others, error) {
	o := &view.Others{Namespace: s.Namespace, Workloads: map[string]unmanaged.Proposal{}}
	notAllowedToList := func(resource string) (*view.Others, error) {
		o.Unread = fmt.Sprintf("You are not allowed to list %s, so the other workloads of namespace %s are unknown. "+
			"That requires ClusterRole countersign-auditor", resource, s.Namespace)
		return o, nil
	}
	if w.PoliciesHidden {
		return notAllowedToList("ApprovalPolicies")
	}
	rules := unmanaged.RulesOf(w.Policies, s.Namespace)
	if !rules.Apply {
		return nil, nil
	}
	if len(rules.DenyRules) > 0 {
		o.DeniedBy = rules.DenyRules[0].Policy
	}
	if err := s.Client.List(ctx, &corev1.PodList{}, client.InNamespace(s.Namespace), client.Limit(1)); apierrors.IsForbidden(err) {
		return notAllowedToList("Pods")
	}

	releases, err := listReleases(ctx)
	if err != nil {
		return nil, err
	}
	filter := &client.ListOptions{Namespace: s.Namespace, LabelSelector: unmanaged.Selector(releases)}
	limits := paging.Limits{PageSize: podsAtOnce, MaxPages: podPages}
	for pod, err := range paging.List[*corev1.Pod](ctx, s.Client, &corev1.PodList{}, limits, filter) {
		switch {
		case errors.Is(err, paging.ErrIncomplete):
			o.Unread = fmt.Sprintf("This report covers only the first %d Pods without a Release in namespace %s. "+
				"Delete unused Pods, and try again",
				podsAtOnce*podPages, s.Namespace)
		case err != nil:
			return nil, s.Explain(err, "list", "pods")
		default:
			for _, name := range rules.List(releases, []corev1.Pod{*pod}) {
				o.Workloads[name] = o.Workloads[name].With(pod)
			}
		}
	}
	return o, nil
}
