// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
	"k8s.io/apimachinery/pkg/util/sets"
)

// loginPage is the data of templates/me.html.
type loginPage struct {
	Person *view.Person
	// Problem says why this login cannot vote, or is empty.
	Problem string
	// LoginsKnown is true if the page knows which logins can vote.
	LoginsKnown bool
	// PoliciesHidden is true if the person may not list the ApprovalPolicies.
	PoliciesHidden bool
	// Hosted is true on a server that many people share.
	Hosted bool
	// Rules are the approval rules for which the person can vote.
	Rules []string
}

func (v *visit) serveLoginDetails(ctx context.Context) error {
	var w view.World
	if err := v.session.ReadPolicies(ctx, &w); err != nil {
		return err
	}
	page := loginPage{
		Person:         v.person,
		Problem:        v.person.LoginProblem(v.Logins, v.People),
		LoginsKnown:    v.Logins != nil,
		PoliciesHidden: w.PoliciesHidden,
		Hosted:         v.Host != nil,
	}
	for _, p := range w.Policies {
		for _, r := range p.Spec.Rules {
			rule := fmt.Sprintf("%s/%s, in %s", p.Name, r.Name, strings.Join(p.Spec.Namespaces, ", "))
			if slices.Contains(r.Users, v.person.User) || sets.New(r.Groups...).HasAny(v.person.Groups...) {
				page.Rules = append(page.Rules, rule)
			} else if r.Approvers == v1alpha2.ByRBAC {
				page.Rules = append(page.Rules, rule+" (only where you have a role to approve)")
			}
		}
	}
	return v.renderPage(http.StatusOK, "me", frame{Title: "Your identity", Page: page})
}
