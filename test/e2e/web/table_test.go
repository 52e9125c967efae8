// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/benchmarks/stand"
)

// TestTableOf300Releases is in the last file, so that its Releases slow down no other test. 298 of them are paused.
func TestTableOf300Releases(t *testing.T) {
	b, dev := newBrowser(t), as("dev")
	newShop(t, "many-a").promote()
	newShop(t, "many-b")
	created := make([]*v1alpha1.Release, 298)
	workqueue.ParallelizeUntil(t.Context(), 4, len(created), func(i int) {
		namespace, name := []string{"many-a", "many-b"}[i%2], fmt.Sprintf("app-%03d", i)
		rel := stand.Release(namespace, name, "v1")
		rel.Spec.Paused = true
		must(dev.Create(t.Context(), stand.Service(namespace, name)))
		must(dev.Create(t.Context(), rel))
		created[i] = rel
	})
	for _, rel := range created {
		eventually(t, func() error {
			must(dev.Get(t.Context(), client.ObjectKeyFromObject(rel), rel))
			return contains(string(rel.Status.Phase), string(v1alpha1.PhasePaused))
		})
	}
	b.signIn("bob", "/releases").shows("1 to 50 of 3")
	b.inspect("table")

	check(chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}))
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
	search("#state", "W", "No releases found")
	b.open("/releases?namespace=many-b")
	search("#state", "W", "1 to 1 of 1")
	b.click("tbody a")
	b.shows("v1 waits for your approval")
}
