// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"net/http"
	"strconv"

	"github.com/countersign/countersign/internal/client/view"
)

// historyPage is the data of templates/history.html and templates/changes.html.
type historyPage struct {
	view.History
	Link string
	// Title and Diff describe one switch.
	Title string
	Diff  view.Diff
}

func (v *visit) serveHistory(ctx context.Context) error {
	rel, err := v.session.Release(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	page := historyPage{History: view.HistoryOf(&view.World{Release: *rel}), Link: v.releaseLink(rel)}
	return v.renderPage(http.StatusOK, "history", frame{Title: "History of " + rel.Name, Page: page})
}

// serveChanges shows what one switch has changed.
func (v *visit) serveChanges(ctx context.Context) error {
	w, err := v.session.World(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	history := view.HistoryOf(w)
	epoch, _ := strconv.ParseInt(v.r.PathValue("epoch"), 10, 64) // no switch has epoch 0
	from, entry, found := history.Changes(epoch)
	if !found {
		return errNoPage
	}
	if err := v.session.ReadChanges(ctx, w, from, entry.Digest); err != nil {
		return err
	}

	page := historyPage{History: history, Link: v.releaseLink(&w.Release), Title: history.Describe(entry)}
	page.Diff = view.ChangesOf(w, from, entry.Digest)
	page.Diff.AddSwitch(entry)
	layOutDiff(&page.Diff)
	return v.renderPage(http.StatusOK, "changes", frame{Title: page.Title, Page: page})
}
