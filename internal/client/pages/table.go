// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/internal/client/view"
)

// rowsInTable is the number of Releases on one page of the table.
const rowsInTable = 50

// tablePage is the data of templates/releases.html.
type tablePage struct {
	Scope *scope
	// Search and State are what the person chose, or empty.
	Search string
	State  view.ListState
	States []view.ListState
	// Counts has the number of Releases that each state would show.
	Counts map[view.ListState]int
	// Namespaces are suggestions for the filter.
	Namespaces []string
	// Rows are the Releases from First to Last, of Total that match.
	Rows               []tableRow
	First, Last, Total int
	// Previous and Next are the queries of the other pages, or empty.
	Previous, Next string
}

// tableRow has only short texts, because the page sorts the rows of a whole cluster.
type tableRow struct {
	Name, Namespace, Link, Versions, WaitingFor string
	State                                       view.ListState
}

// serveAllReleases lists the most urgent Releases first.
func (v *visit) serveAllReleases(ctx context.Context) (err error) {
	query := v.r.URL.Query()
	page := tablePage{
		Search: strings.ToLower(strings.TrimSpace(query.Get("name"))),
		State:  view.ListState(query.Get("state")),
		States: view.ListStates,
		Counts: map[view.ListState]int{},
	}
	if page.Scope, err = v.findScope(ctx); err != nil {
		return err
	}
	rows, err := v.findRows(ctx, &page)
	if err != nil {
		return err
	}
	slices.SortStableFunc(rows, func(a, b tableRow) int {
		return cmp.Compare(slices.Index(view.ListStates, a.State), slices.Index(view.ListStates, b.State))
	})

	skip, _ := strconv.Atoi(query.Get("skip"))
	if skip < 0 || skip >= len(rows) {
		skip = 0
	}
	page.Total = len(rows)
	page.First = skip + 1
	page.Last = min(skip+rowsInTable, page.Total)
	page.Rows = rows[skip:page.Last]
	linkTo := func(skip int) string {
		query.Set("skip", strconv.Itoa(max(0, skip)))
		return "?" + query.Encode()
	}
	if skip > 0 {
		page.Previous = linkTo(skip - rowsInTable)
	}
	if page.Last < page.Total {
		page.Next = linkTo(page.Last)
	}
	return v.renderPage(http.StatusOK, "releases", frame{Title: "All releases", Page: page})
}

// findRows returns the Releases that match. It also fills in the counts and the namespaces of the page.
func (v *visit) findRows(ctx context.Context, page *tablePage) (rows []tableRow, _ error) {
	namespaces := sets.New[string]()
	for rel, err := range page.Scope.listReleases(ctx, nil) {
		if err != nil {
			return nil, err
		}
		namespaces.Insert(rel.Namespace)
		if !strings.Contains(rel.Name, page.Search) {
			continue
		}
		r := v.rowOf(rel)
		page.Counts[r.State]++
		if page.State == "" || page.State == r.State {
			rows = append(rows, tableRow{
				Name: r.Name, Namespace: r.Namespace, Link: r.Link, State: r.State, Versions: r.Versions(), WaitingFor: r.WaitingFor,
			})
		}
	}
	page.Namespaces = sets.List(namespaces)
	return rows, nil
}
