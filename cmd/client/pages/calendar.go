// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/view"
	"k8s.io/apimachinery/pkg/api/meta"
)

// sharedCalendar is the calendar of all namespaces that have the same windows and change freezes.
type sharedCalendar struct {
	view.Calendar
	Namespaces []string
}

func (v *visit) calendar(ctx context.Context) (err error) {
	var page struct {
		Scope     *scope
		Hidden    bool
		Calendars map[string]*sharedCalendar
		Waiting   []row
	}
	if page.Scope, err = v.scope(ctx); err != nil {
		return err
	}
	var w view.World
	if err := v.session.Policies(ctx, &w); err != nil {
		return err
	}
	namespaces := slices.Clone(page.Scope.Namespaces)
	for rel, err := range page.Scope.releases(ctx, nil) {
		if err != nil {
			return err
		}
		namespaces = append(namespaces, rel.Namespace)
		c := meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionApproved)
		if c != nil && (c.Reason == v1alpha1.ReasonOutsideWindow || c.Reason == v1alpha1.ReasonChangeFreeze) {
			page.Waiting = append(page.Waiting, v.row(rel))
		}
	}
	page.Hidden, page.Calendars = w.PoliciesHidden, calendars(w.Policies, namespaces, v.session.Now())
	return v.render(http.StatusOK, "calendar", frame{Title: "Calendar", Page: page})
}

func calendars(policies []v1alpha1.ApprovalPolicy, namespaces []string, now time.Time) map[string]*sharedCalendar {
	all := map[string]*sharedCalendar{}
	slices.Sort(namespaces)
	for _, namespace := range slices.Compact(namespaces) {
		restricting, key := view.Restricting(policies, namespace), ""
		for _, p := range restricting {
			key += p.Name + " "
		}
		if all[key] == nil {
			all[key] = &sharedCalendar{Calendar: view.CalendarOf(restricting, now)}
		}
		all[key].Namespaces = append(all[key].Namespaces, namespace)
	}
	return all
}
