// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"net/http"
	"slices"

	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
)

// iconOfVerb has the icon of each action.
var iconOfVerb = map[string]string{
	"rollback":        "undo-2",
	"cancel-rollback": "circle-stop",
	"reinstate":       "redo-2",
	"end-observation": "fast-forward",
	"abort":           "circle-stop",
	"retry":           "rotate-cw",
	"break-glass":     "siren",
	"restart":         "refresh-cw",
	"pause":           "pause",
	"resume":          "play",
}

// actionPage is the data of templates/action.html.
type actionPage struct {
	view.Action
	Name, Namespace, Link string
	// Move is nil if the action moves no traffic.
	Move *view.Move
}

// serveAction shows the consequences of an action, and asks. It needs only the Release, so that no other read can block a rollback.
// Admission checks the user's permissions when the form arrives.
func (v *visit) serveAction(ctx context.Context) error {
	rel, err := v.session.Release(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	actions := view.ActionsOf(&view.World{Release: *rel, Now: v.session.Now()})
	i := slices.IndexFunc(actions, func(action view.Action) bool { return action.Verb == v.r.PathValue("verb") })
	if i < 0 {
		return v.readAndShowRelease(ctx, "That action no longer applies. This is the current state.", "")
	}

	page := actionPage{Action: actions[i], Name: rel.Name, Namespace: rel.Namespace, Link: v.releaseLink(rel)}
	if page.Destination != "" {
		page.Move = new(v.session.ReadMove(ctx, rel, page.Destination))
		layOutDiff(&page.Move.Diff)
	}
	return v.renderPage(http.StatusOK, "action", frame{Title: page.Label + " " + rel.Name, Page: page})
}

// sendAction sends the form of serveAction. That form names the revision that the user has seen, and admission denies the request if
// that is no longer the current one.
func (v *visit) sendAction(ctx context.Context, verb string) error {
	rel, err := v.session.Release(ctx, v.r.PathValue("name"))
	if err != nil {
		return err
	}
	request := v.r.PostFormValue("id")
	switch verb {
	case "rollback":
		request = session.WithReason(request, v.formComment())
	case "reinstate":
		if err := v.session.PrepareReinstatement(ctx, rel); err != nil {
			return v.readAndShowRelease(ctx, capitalize(session.OneLine(err, "")), "")
		}
	}
	return v.showWriteResult(ctx, rel, v.session.Act(ctx, rel, verb, request))
}
