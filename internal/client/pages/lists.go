// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"context"
	"iter"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/server/parallel"
)

// waitingSelector lets the API server leave out the Releases that wait for nothing. The phase cannot do that,
// because a Stable Release can also need attention.
var waitingSelector = fields.OneTermNotEqualSelector("status.waitingReason", "")

// namespaceSelection is the part of the cluster that a list covers.
type namespaceSelection struct {
	// Limited is true if the list does not cover the whole cluster.
	Limited bool
	// Namespaces are those that a limited list covers.
	Namespaces []string
	// Filter is the namespace that the person chose, or empty.
	Filter string
	// sessions has one session for each of Namespaces, or one for the whole cluster.
	sessions []*session.Session
}

func (v *visit) namespaceFilter() string { return v.r.URL.Query().Get("namespace") }

// selectNamespaces returns the whole cluster, or else the known namespaces in which the person may list Releases.
func (v *visit) selectNamespaces(ctx context.Context) (*namespaceSelection, error) {
	if name := v.namespaceFilter(); name != "" {
		return &namespaceSelection{
			Limited:    true,
			Namespaces: []string{name},
			Filter:     name,
			sessions:   []*session.Session{v.session.In(name)},
		}, nil
	}

	mayListAll, err := v.session.MayList(ctx)
	if mayListAll || err != nil {
		return &namespaceSelection{sessions: []*session.Session{v.session}}, err
	}

	s := &namespaceSelection{Limited: true}
	ask := func(name string) (bool, error) { return v.session.In(name).MayList(ctx) }
	mayList, err := parallel.Map(session.ObjectsAtOnce, v.Namespaces, ask)
	for i, name := range v.Namespaces {
		if mayList[i] {
			s.Namespaces = append(s.Namespaces, name)
			s.sessions = append(s.sessions, v.session.In(name))
		}
	}
	return s, err
}

func (s *namespaceSelection) listReleases(ctx context.Context, selector fields.Selector) iter.Seq2[*v1alpha2.Release, error] {
	return func(yield func(*v1alpha2.Release, error) bool) {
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
	// NeededFor is the rule for which the user's approval is needed, or empty.
	NeededFor string
	// Approvable is true if the candidate needs that approval. A review of a break-glass also sets NeededFor.
	Approvable bool
	// needsReview is true if a use of break-glass lacks its review.
	needsReview bool
}

func (v *visit) rowOf(rel *v1alpha2.Release) row {
	summary := view.SummaryOf(&view.World{Release: *rel, Now: time.Now()})
	return row{Summary: summary, Link: v.releaseLink(rel), needsReview: len(rel.Status.BreakGlassReviews) > 0}
}

// inboxPage is the data of templates/inbox.html.
type inboxPage struct {
	Selection *namespaceSelection
	// Outages are the unavailable Releases. WaitingForYou also has those that wait for the user.
	Outages []row
	// WaitingForYou are the Releases that need a vote or a review of the person.
	WaitingForYou []row
	// NeedAttention are the other Releases that have a problem, or lack the review of a break-glass.
	NeedAttention []row
	// InProgress are the other Releases that wait for something.
	InProgress []row
	// OtherCount is the number of Releases that wait for nothing.
	OtherCount int
	// Selectable are the first Releases that need an approval of the person, who can decide on them together.
	Selectable []row
	// listed is the number of Releases in the groups.
	listed int
}

func (v *visit) serveInbox(ctx context.Context) (err error) {
	var page inboxPage
	if page.Selection, err = v.selectNamespaces(ctx); err != nil {
		return err
	}

	// The API server can delay each list by 100 ms, so they run at the same time.
	requests, ctx := errgroup.WithContext(ctx)
	requests.Go(func() error { return v.groupWaitingReleases(ctx, &page) })
	var total atomic.Int64
	for _, in := range page.Selection.sessions {
		requests.Go(func() error {
			n, err := in.Count(ctx)
			total.Add(int64(n))
			return err
		})
	}
	if err := requests.Wait(); err != nil {
		return err
	}

	slices.SortStableFunc(page.WaitingForYou, func(a, b row) int { return a.Candidate.Since.Compare(b.Candidate.Since) })
	approvable := slices.DeleteFunc(slices.Clone(page.WaitingForYou), func(r row) bool { return !r.Approvable })
	page.Selectable = approvable[:min(len(approvable), maxSelected)]
	page.OtherCount = max(0, int(total.Load())-page.listed)
	return v.renderPage(http.StatusOK, "inbox", frame{Title: "Inbox", Refresh: v.Base + v.r.URL.RequestURI(), Page: page})
}

// groupWaitingReleases adds each Release that waits for something to its group.
func (v *visit) groupWaitingReleases(ctx context.Context, page *inboxPage) error {
	shared := v.session.Sharing(&session.Answers{})
	go func() { _ = shared.ReadPolicies(ctx, &view.World{}) }() // the first row needs them, and reports the error

	// The next page of Releases arrives while the rows of this one wait for the user's permissions.
	var rows []*row
	var reads errgroup.Group
	reads.SetLimit(session.ReleasesInPage)
	for rel, err := range page.Selection.listReleases(ctx, waitingSelector) {
		if err != nil {
			return cmp.Or(err, reads.Wait())
		}
		r := new(v.rowOf(rel))
		rows = append(rows, r)
		if digest.OfCandidate(rel) != "" || r.needsReview {
			reads.Go(func() error { return v.readWhetherNeeded(ctx, shared.In(rel.Namespace), rel, r) })
		}
	}
	if err := reads.Wait(); err != nil {
		return err
	}
	for _, r := range rows {
		page.add(*r)
	}
	return nil
}

// readWhetherNeeded notes in a row what its Release needs from the user.
func (v *visit) readWhetherNeeded(ctx context.Context, s *session.Session, rel *v1alpha2.Release, r *row) error {
	w := &view.World{Release: *rel, Now: s.Now(), Person: new(*v.person), People: v.People, Logins: v.Logins}
	if err := s.ReadPerson(ctx, w); err != nil {
		return err
	}
	you := view.YouOf(w)
	r.NeededFor = you.NeededFor
	r.Approvable = you.MayApprove
	if len(you.Reviews) > 0 {
		r.NeededFor = "review of a break-glass"
	}
	return nil
}

func (page *inboxPage) add(r row) {
	page.listed++
	if r.Health == view.Unavailable {
		page.Outages = append(page.Outages, r)
	}
	switch {
	case r.NeededFor != "":
		page.WaitingForYou = append(page.WaitingForYou, r)
	case r.Health == view.Unavailable:
	case r.Wrong || r.Health.IsBad() || r.needsReview:
		page.NeedAttention = append(page.NeedAttention, r)
	default:
		page.InProgress = append(page.InProgress, r)
	}
}
