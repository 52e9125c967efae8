// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/view"
	"k8s.io/apimachinery/pkg/util/sets"
)

func (v *visit) me(ctx context.Context) error {
	var w view.World
	if err := v.session.Policies(ctx, &w); err != nil {
		return err
	}
	page := struct {
		Person                *view.Person
		Problem               string
		Known, Hidden, Hosted bool
		Rules                 []string
	}{Person: v.person, Problem: v.person.LoginProblem(v.Logins, v.People), Known: v.Logins != nil, Hidden: w.PoliciesHidden, Hosted: v.Host != nil}
	for _, p := range w.Policies {
		for _, r := range p.Spec.Rules {
			rule := fmt.Sprintf("%s/%s, in %s", p.Name, r.Name, strings.Join(p.Spec.Namespaces, ", "))
			if slices.Contains(r.Users, v.person.User) || sets.New(r.Groups...).HasAny(v.person.Groups...) {
				page.Rules = append(page.Rules, rule)
			} else if r.Approvers == v1alpha1.ByRBAC {
				page.Rules = append(page.Rules, rule+" (only where you have a role to approve)")
			}
		}
	}
	return v.render(http.StatusOK, "me", frame{Title: "Your login", Page: page})
}
