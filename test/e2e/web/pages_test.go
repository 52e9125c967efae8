// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/go-jose/go-jose/v4/jwt"
	corev1 "k8s.io/api/core/v1"
)

func TestBobApproves(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "prod")
	s.preview("https://preview.example.com/")
	s.promote()
	b.signIn("bob", "/?namespace=prod").shows("No release waits for you", "1 other release")
	s.update("v2")
	s.approve("alice", "CHG-481, tested on the preview")
	b.shows("1 release waits for you", "your vote: prod/security", "v1 → v2", "by dev@example.com", "1/2 approvals") // without a reload
	b.inspect("inbox")

	b.click(".row a")
	b.shows("v2 waits for your approval", "Verified: these", "Yours is the last approval",
		"Try the candidate at preview.example.com", "CHG-481", "Service shop", "1/1 Pods ready", "bob@example.com approves v2")
	b.inspect("release")
	b.standsAt("Approval")
	if n := b.weight(); n > 30_000 {
		t.Errorf("the page has %d bytes", n)
	}
	began := time.Now()
	b.click("#approve")
	b.shows("Users get v2", "approved by alice@example.com, bob@example.com")
	kubectl(t, "wait", "service/shop", "-n", "prod", `--for=jsonpath={.spec.selector.countersign\.dev/color}=green`)
	var writers []string
	for _, r := range check(story.Requests(cluster.Plane.AuditLog())) {
		if r.Received.After(began) && r.Namespace == "prod" && r.Resource == "releases" && r.Verb == "patch" && r.Subresource == "" {
			writers = append(writers, r.User)
		}
	}
	if !slices.Equal(writers, []string{"bob@example.com"}) {
		t.Errorf("the audit log names %q", writers)
	}

	s.phase(v1alpha1.PhaseStable)
	for _, page := range [][]string{
		{"history", s.path + "/history", "Promoted v1", "Promoted v2", "dev@example.com", "Applied", "approved by alice@example.com, bob@example.com"},
		{"me", "/me", "You signed in personally", "prod/security", "!prod/qa"},
		{"releases", "/releases", "Stable"},
		{"gone", "/prod/gone", "This release does not exist"},
	} {
		b.open(page[1])
		b.shows(page[2:]...)
		b.inspect(page[0])
	}
}

// standsAt checks the picture of the progress, and that the page needs none of the rarer terms.
func (b browser) standsAt(want string) {
	b.Helper()
	if got := evaluate[string](b, `document.querySelector("#progress :is(.current, .stopped)")?.textContent ?? ""`); got != want {
		b.Errorf("the picture shows the stage %q, want %q", got, want)
	}
	b.shows("!igest", "!epoch", "!seat", "!slot", "!quorum", "!receipt")
}

// weight returns the bytes of the page with its stylesheet and its script.
func (b browser) weight() int {
	return evaluate[int](b, `performance.getEntries().filter(e => e.initiatorType != "fetch").reduce((n, e) => n + (e.decodedBodySize ?? 0), 0)`)
}

func TestCandidateChangesWhileBobReads(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "changed")
	b.signIn("bob", s.path)
	s.update("v5")
	s.candidate()
	b.shows("The release changed while you were reading", "!demoapp:v5")
	b.comment("looks good")
	b.click("#approve")
	b.shows("Nothing was saved", "The candidate changed", "demoapp:v5", "looks good")
	b.inspect("changed")
	s.wantVote("")
}

func TestVetoWithKeyboardAndWithoutJavaScript(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "veto")
	check(chromedp.Call(b.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true}))
	press := func(id string) {
		t.Helper()
		for i := 0; evaluate[string](b, "document.activeElement.id") != id; i++ {
			if run(b, chromedp.KeyEvent(kb.Tab)); i == 30 {
				t.Fatalf("the keyboard does not reach %s", id)
			}
		}
		b.leave(chromedp.KeyEvent(kb.Enter))
	}
	digest := s.candidate()
	b.open(s.path)
	press("bob")
	press("reject")
	s.wantVote(v1alpha1.RejectPrefix + digest)
	b.shows("You rejected this candidate", "#withdraw", "!#approve")
	press("withdraw")
	s.wantVote("")
	s.candidate()
	b.open(s.path)
	press("approve")
	s.wantVote(digest)
	b.shows("You approved this candidate")
}

func TestPeopleWhoCannotApprove(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "others")
	b.signIn("dev", s.path).shows("You changed this release, so you cannot approve it", "!#approve", "#reject")
	b.inspect("author")
	change := func(user string) {
		b.open("/me")
		b.click("#logout")
		b.signIn(user, s.path)
	}
	change("carol")
	b.shows("You cannot approve it", "carol@example.com", "!#approve", "!#reject")
	change("bob")
	b.click("#reject")
	b.shows("You rejected this candidate", "Veto", "!#approve")
	b.inspect("voted")
	change("alice")
	b.shows("bob@example.com rejected this candidate", "!#approve")
	b.open("/?namespace=others")
	b.shows("No release waits for you", "Needs attention")
}

func TestHostileText(t *testing.T) {
	const markup = `<img/src=x/onerror=alert(1)></textarea><script>alert(1)</script>`
	b, s := newBrowser(t), newShop(t, "hostile")
	s.update("v2"+markup+"\u202e", corev1.EnvVar{Name: "A", Value: "ad\u200bmin\u2066\u3164"})
	s.preview("javascript://a/%0aalert(1)")
	s.approve("alice", markup)
	issue(front.URL, func(c *identity.Claims) { c.Email, c.Groups = markup+"\u202e", append(c.Groups, markup+"\u200b") })
	defer issue(front.URL, nil)
	b.signIn("bob", s.path).shows(`ad\u200bmin\u2066\u3164`, "!Try the candidate")
	b.inspect("hostile")
	for _, path := range []string{s.path, "/", "/me"} {
		b.open(path)
		b.shows(markup, `\u202e`, "!\u202e", "!\u200b", "!\u2066")
		if n := evaluate[int](b, `document.querySelectorAll("img, body script").length`); n > 0 {
			t.Errorf("%s has %d injected elements", path, n)
		}
	}
}

// The other site has the same host, so the browser does send the cookies.
func TestForgedForm(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "forged")
	b.signIn("bob", s.path)
	form := fmt.Sprintf(`<!doctype html><form method=post action="%s"><input name=digest value=%s><button name=do value=approve>Win</button>`, front.URL+s.path, s.candidate())
	other := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, form) }))
	other.Config.ErrorLog = silent
	other.StartTLS()
	defer other.Close()
	run(b, chromedp.Navigate(other.URL))
	b.click("button")
	if !s.wantVote("") {
		counts.forged++
	}
	b.shows("cross-origin request")
}

func TestCommentSurvivesTheLogin(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "expired")
	issue(front.URL, func(c *identity.Claims) { c.Expiry = jwt.NewNumericDate(time.Now().Add(10 * time.Second)) })
	b.signIn("bob", s.path)
	issue(front.URL, nil)
	b.comment("CHG-7")
	b.shows("This page may be outdated")
	b.click("#approve")
	b.shows("Your login has expired", "Your vote was not saved")
	b.inspect("expired")
	b.click("#sign-in")
	b.click("#bob")
	b.shows("waits for your approval", "CHG-7")
	s.wantVote("")
}

func TestChangeFreezeAndNextWindow(t *testing.T) {
	s, bob := newShop(t, "payments"), newAgent(t, front.URL)
	patch := func(spec string) {
		kubectl(t, "patch", "approvalpolicy", "payments", "--type=merge", "-p", `{"spec": `+spec+`}`)
	}
	patch(`{"changeFreeze": {"reason": "INC-4711: database restore"}}`)
	s.await(func(r *v1alpha1.Release) bool { return strings.Contains(r.Status.WaitingFor, "freeze") })
	bob.signIn("bob", s.path).has("What it waits for", "the platform team", "the end of the change freeze", "INC-4711")

	hour := time.Now().UTC().Add(6 * time.Hour).Hour()
	patch(fmt.Sprintf(`{"changeFreeze": null, "windows": {"timeZone": "UTC", "allow": [{"schedule": "0 %d * * *", "duration": "1h"}]}}`, hour))
	s.approve("alice", "fine")
	s.approve("bob", "fine")
	s.await(func(r *v1alpha1.Release) bool { return strings.Contains(r.Status.WaitingFor, "window") })
	bob.get(s.path).has("the next change window at", fmt.Sprintf("%02d:00", hour))
}

// TestPlugin starts the plugin with a browser program that only reports its argument.
func TestPlugin(t *testing.T) {
	b, s, dir := newBrowser(t), newShop(t, "plugin"), t.TempDir()
	plugin, opened := filepath.Join(dir, "plugin"), filepath.Join(dir, "opened")
	must(build.Program(t.Context(), "../../..", "./cmd/kubectl-countersign", plugin))
	for _, name := range []string{"xdg-open", "open"} {
		must(os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\nln -s \"${1#file://}\" "+opened), 0o700))
	}
	running := check(process.Start(process.Spec{
		Name: "plugin", Path: plugin, Log: filepath.Join(dir, "log"), Env: []string{"PATH=" + dir + ":" + os.Getenv("PATH")},
		Args: []string{"web", "shop", "-n", s.namespace, "--context=bob", "--kubeconfig=" + cluster.Plane.Kubeconfig()},
	}))
	defer running.Stop(time.Second)
	eventually(t, func() error { _, err := os.Stat(opened); return err })
	if mode := check(os.Stat(opened)).Mode(); mode != 0o600 {
		t.Errorf("the file with the secret has mode %s", mode)
	}
	run(b, chromedp.Navigate("file://"+check(os.Readlink(opened))))
	run(b, chromedp.WaitVisible(chromedp.CSS("#approve")))
	b.click("#approve")
	b.shows("You approved this candidate")
	s.wantVote(s.candidate())
}

// A paused candidate has no digest and no form yet.
func TestChangesAreNotReplaced(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "paused")
	pause := func(paused bool) {
		kubectl(t, "patch", "release", "shop", "-n", s.namespace, "--type=merge", "-p", fmt.Sprintf(`{"spec":{"paused":%t}}`, paused))
	}
	pause(true)
	s.update("v2")
	s.phase(v1alpha1.PhasePaused)
	b.signIn("bob", s.path).shows("no digest yet", "!demoapp:v2", "!#approve")
	s.update("v5")
	pause(false)
	s.candidate()
	b.shows("The release changed while you were reading", "!#approve")
}

func TestReviewOfBreakGlass(t *testing.T) {
	b, s := newBrowser(t), newShop(t, "emergency")
	kubectl(t, "patch", "approvalpolicy", s.namespace, "--type=merge", "-p", `{"spec": {"breakGlass": {"groups": ["security"]}}}`)
	bob := newAgent(t, front.URL)
	bob.signIn("bob", s.path).has("Is this an emergency?")
	s.annotate("bob", v1alpha1.BreakGlassPrefix+"bob="+s.candidate()+";INC-1;checkout is down")
	s.phase(v1alpha1.PhaseStable)
	bob.get(s.path).has("!Confirm my review")
	b.signIn("alice", "/?namespace=emergency").shows("1 release waits for you", "review of a break-glass")
	b.click(".row a")
	b.shows("You can review this emergency", "shop v1", "What changes")
	b.inspect("emergency")
	b.click("[value=confirm]")
	b.shows("reviewed by alice@example.com", "!Confirm my review")
}
