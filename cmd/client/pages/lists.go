// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/digest"
	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/fields"
)

// rowsInList is the number of Releases on one page of a long list.
const rowsInList = 25

// waiting lets the API server leave out the Releases that wait for nothing. The phase cannot do that,
// because a Stable Release can also need attention.
var waiting = fields.OneTermNotEqualSelector("status.waitingReason", "")

// scope is the part of the cluster that a list covers.
type scope struct {
	// Namespaces are those that the list is limited to, if Limited is true. Filter is the one that the person chose.
	Namespaces []string
	Limited    bool
	Filter     string
	// Next is the query of the next page, or empty.
	Next     string
	sessions []*session.Session
}

func (v *visit) filter() string { return v.r.URL.Query().Get("namespace") }

// scope returns the whole cluster, or else the known namespaces in which the person may list Releases.
func (v *visit) scope(ctx context.Context) (*scope, error) {
	if name := v.filter(); name != "" {
		return &scope{Namespaces: []string{name}, Limited: true, Filter: name, sessions: []*session.Session{v.session.In(name)}}, nil
	}
	if may, err := v.session.MayList(ctx); may || err != nil {
		return &scope{sessions: []*session.Session{v.session}}, err
	}
	s := &scope{Limited: true}
	for _, name := range v.Namespaces {
		if may, err := v.session.In(name).MayList(ctx); err != nil {
			return nil, err
		} else if may {
			s.Namespaces, s.sessions = append(s.Namespaces, name), append(s.sessions, v.session.In(name))
		}
	}
	return s, nil
}

func (s *scope) releases(ctx context.Context, selector fields.Selector) iter.Seq2[*v1alpha1.Release, error] {
	return func(yield func(*v1alpha1.Release, error) bool) {
		for _, in := range s.sessions {
			for rel, err := range in.Releases(ctx, selector) {
				if !yield(rel, err) {
					return
				}
			}
		}
	}
}

// row is a Release in a list.
type row struct {
	view.Summary
	Link string
	// Seat is the rule for which the approval of the person is needed, or empty.
	Seat string
	// Approvable is true if the candidate needs that approval. A review of a break-glass also has a Seat.
	Approvable bool
}

func (v *visit) row(rel *v1alpha1.Release) row {
	return row{Summary: view.SummaryOf(&view.World{Release: *rel}), Link: v.link(rel)}
}

type inboxPage struct {
	Scope                *scope
	Yours, Stuck, Moving []row
	Rest                 int
	// Several are the first Releases that need an approval of the person.
	Several []row
}

func (v *visit) inbox(ctx context.Context) (err error) {
	var page inboxPage
	if page.Scope, err = v.scope(ctx); err != nil {
		return err
	}
	// The API server can delay each list by 100 ms, so they run at the same time.
	requests, ctx := errgroup.WithContext(ctx)
	requests.Go(func() error { return v.sortWaiting(ctx, &page) })
	var total atomic.Int64
	for _, in := range page.Scope.sessions {
		requests.Go(func() error {
			n, err := in.Count(ctx)
			total.Add(int64(n))
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		return err
	}
	slices.SortStableFunc(page.Yours, func(a, b row) int { return a.Candidate.Since.Compare(b.Candidate.Since) })
	page.Several = slices.DeleteFunc(slices.Clone(page.Yours), func(r row) bool { return !r.Approvable })
	page.Several = page.Several[:min(len(page.Several), mostTogether)]
	page.Rest = max(0, int(total.Load())-len(page.Yours)-len(page.Stuck)-len(page.Moving))
	return v.render(http.StatusOK, "inbox", frame{Title: "Inbox", Refresh: v.Base + v.r.URL.RequestURI(), Page: page})
}

// sortWaiting adds each Release that waits for something to its group.
func (v *visit) sortWaiting(ctx context.Context, page *inboxPage) error {
	w := &view.World{Now: v.session.Now(), People: v.People, Logins: v.Logins}
	policies := sync.OnceValue(func() error { return v.session.Policies(ctx, w) })
	go func() { _ = policies() }() // the loop waits for it before it uses w
	rights := map[string]*view.Person{}
	for rel, err := range page.Scope.releases(ctx, waiting) {
		if err := cmp.Or(err, policies()); err != nil {
			return err
		}
		r := v.row(rel)
		if w.Release = *rel; digest.OfCandidate(rel) != "" || len(rel.Status.Reviews) > 0 {
			key := fmt.Sprint(rel.Namespace, approval.RulesByRBAC(w.Applicable()))
			if w.Person = rights[key]; w.Person == nil {
				w.Person = new(*v.person)
				rights[key] = w.Person
				if err := v.session.In(rel.Namespace).Rights(ctx, w); err != nil {
					return err
				}
			}
			you := view.YouOf(w)
			if r.Seat, r.Approvable = you.Seat, you.MayApprove; len(you.Reviews) > 0 {
				r.Seat = "review of a break-glass"
			}
		}
		switch {
		case r.Seat != "":
			page.Yours = append(page.Yours, r)
		case r.Wrong || len(rel.Status.Reviews) > 0:
			page.Stuck = append(page.Stuck, r)
		default:
			page.Moving = append(page.Moving, r)
		}
	}
	return nil
}

func (v *visit) all(ctx context.Context) (err error) {
	var page struct {
		Scope *scope
		All   []row
	}
	if page.Scope, err = v.scope(ctx); err != nil {
		return err
	}
	skip, _ := strconv.Atoi(v.r.FormValue("skip")) // anything else is the first page
	seen := 0
	for rel, err := range page.Scope.releases(ctx, nil) {
		if err != nil {
			return err
		}
		if seen >= skip+rowsInList {
			page.Scope.Next = "?" + url.Values{"namespace": {page.Scope.Filter}, "skip": {strconv.Itoa(seen)}}.Encode()
			break
		}
		if seen++; seen > skip {
			page.All = append(page.All, v.row(rel))
		}
	}
	return v.render(http.StatusOK, "releases", frame{Title: "All releases", Page: page})
}
