// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

const screenshots = "../../../dist/screenshots"

// phoneHeight is the height of the page in a phone's browser, in pixels.
const phoneHeight = 760

// browser is a Chromium with an empty profile.
type browser struct {
	testing.TB
	ctx context.Context
}

func newBrowser(t testing.TB) browser {
	t.Helper()
	if os.Getenv("COUNTERSIGN_NODE_MODULES") == "" {
		t.Skip("needs a browser: make test ONLY=web")
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.NoSandbox, chromedp.IgnoreCertErrors, chromedp.DisableGPU, chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"))...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	must(chromedp.Do(ctx))
	return browser{t, ctx}
}

// signIn opens a page, which asks for the login first.
func (b browser) signIn(user, path string) browser {
	b.Helper()
	b.open(path)
	b.click("#" + user)
	return b
}

func run[T any](b browser, action chromedp.Action[T]) T {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		b.Fatal(err)
	}
	return result
}

func evaluate[T any](b browser, script string) T {
	b.Helper()
	return run(b, chromedp.Evaluate[T](script, chromedp.EvalAwaitPromise))
}

func (b browser) open(path string) {
	b.Helper()
	run(b, chromedp.Navigate(front.URL+path))
}

// leave runs an action that loads another page, and waits for that page.
func (b browser) leave(action chromedp.Action[chromedp.Void]) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if _, err := chromedp.RunResponse(ctx, action); err != nil {
		b.Fatalf("%v on this page:\n%s", err, b.text())
	}
}

func (b browser) click(selector string) {
	b.Helper()
	b.leave(chromedp.Click(chromedp.CSS(selector)))
}

// unfold opens a section of the page.
func (b browser) unfold(selector string) {
	b.Helper()
	run(b, chromedp.Click(chromedp.CSS(selector)))
}

func (b browser) comment(text string) {
	b.Helper()
	run(b, chromedp.SendKeys(chromedp.CSS("#comment"), text))
}

// text returns the visible text, the typed comment and, after a #, the ID of each button.
func (b browser) text() string {
	b.Helper()
	return evaluate[string](b, `[document.body.innerText, document.querySelector("textarea")?.value,
		...[...document.querySelectorAll("button")].map(b => "#" + b.id)].join("\n")`)
}

// shows waits until contains accepts the text of the page.
func (b browser) shows(parts ...string) {
	b.Helper()
	eventually(b, func() error { return contains(b.text(), parts...) })
}

func (b browser) emulate(width int64, feature, value string) {
	b.Helper()
	run(b, chromedp.EmulateViewport(width, phoneHeight))
	check(chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: feature, Value: value}}}))
}

// inspect runs axe-core and takes a screenshot for each size and color scheme.
func (b browser) inspect(name string) {
	b.Helper()
	counts.pages++
	must(os.MkdirAll(screenshots, 0o755))
	b.loadScript("axe-core/axe.min.js")
	for _, view := range []struct {
		name           string
		width, text    int64
		feature, value string
	}{
		{"narrow-forced-colors", 320, 200, "forced-colors", "active"},
		{"phone-light", 390, 100, "prefers-color-scheme", "light"}, {"phone-dark", 390, 100, "prefers-color-scheme", "dark"},
		{"desktop-dark", 1280, 100, "prefers-color-scheme", "dark"}, {"desktop-light", 1280, 100, "prefers-color-scheme", "light"},
	} {
		b.emulate(view.width, view.feature, view.value)
		width := evaluate[int64](b, fmt.Sprintf(`document.documentElement.style.fontSize = "%d%%"; document.documentElement.scrollWidth`, view.text))
		if width > view.width {
			b.Errorf("%s, %s: the page is %d pixels wide", name, view.name, width)
		}
		for _, violation := range evaluate[[]string](b, `axe.run({preload: false}).then(r => r.violations.map(v => v.id + ": " + v.nodes[0].html))`) {
			counts.violations++
			b.Errorf("%s, %s: %s", name, view.name, violation)
		}
		must(os.WriteFile(filepath.Join(screenshots, name+"-"+view.name+".png"), run(b, chromedp.FullScreenshot(100)), 0o644))
	}
}

func nodeModule(path string) string {
	return filepath.Join(os.Getenv("COUNTERSIGN_NODE_MODULES"), path)
}

func (b browser) loadScript(path string) {
	b.Helper()
	evaluate[bool](b, string(check(os.ReadFile(nodeModule(path))))+"\n; true")
}

// photograph saves what the browser shows without scrolling.
func (b browser) photograph(name string) {
	b.Helper()
	must(os.MkdirAll(screenshots, 0o755))
	must(os.WriteFile(filepath.Join(screenshots, name+".png"), run(b, chromedp.CaptureScreenshot()), 0o644))
}
