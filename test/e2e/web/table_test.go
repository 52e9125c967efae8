// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"golang.org/x/sync/errgroup"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestTableOf300Releases is in the last file, so that its Releases slow down no other test. 298 of them are paused.
func TestTableOf300Releases(t *testing.T) {
	b := newBrowser(t)
	shops := []shop{newShop(t, "many-a"), newShop(t, "many-b")}
	shops[0].PromoteCandidate(t, shops[0].AwaitCandidate(t))
	shops[0].AwaitStable(t)

	developer := webUI(t).Client(t, framework.Developer)
	var paused []*framework.App
	var creating errgroup.Group
	creating.SetLimit(4)
	for i := range 298 {
		app := &framework.App{Cluster: webUI(t).Cluster, Namespace: shops[i%2].Namespace, Name: fmt.Sprintf("app-%03d", i)}
		paused = append(paused, app)
		creating.Go(func() error {
			if err := developer.Create(t.Context(), framework.NewService(app.Namespace, app.Name)); err != nil {
				return err
			}
			return developer.Create(t.Context(), app.Manifest("v1", framework.WithSpec("paused: true")))
		})
	}
	framework.Must(t, creating.Wait())
	for _, app := range paused {
		app.AwaitPhase(t, v1alpha2.PhasePaused)
	}
	down := newPlatform(t, "many-"+longName[5:], longName, 1, "latest", commit)
	down.crash(t, down.Release(t).Status.Active.Color, "out of memory")
	down.AwaitPhase(t, v1alpha2.PhaseUnavailable)
	b.signIn("bob", "/releases").shows("1 to 50 of 3", "Unavailable")
	b.inspect("table")

	b.setJavaScript(false)
	search := func(field, keys string, want ...string) {
		t.Helper()
		run(b, chromedp.SendKeys(chromedp.CSS(field), keys))
		b.click("#filter")
		b.shows(want...)
	}
	search("#namespace", "many-b", "1 to 50 of 150", "shop", "!app-000") // shop is urgent, although its name is the last one
	b.click("[rel=next]")
	b.shows("51 to 100 of 150")
	search("#name", "APP-29", "1 to 4 of 4", "app-297")
	search("#name", "-nothing", "No releases found")
	b.open("/releases?namespace=many-b")
	b.shows("150 All", "1 Awaiting approval", "149 Paused")
	b.click(".counts .info")
	b.shows("1 to 1 of 1")
	b.click("tbody a")
	b.shows("v1 waits for your approval")
}
