// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	_ "embed"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/test/framework"
)

//go:embed testdata/platform.yaml
var platformManifests string

const (
	onCall = "erin"
	// longName has 63 characters.
	longName = "customer-facing-storefront-and-checkout-platform-europe-central"
	commit   = "3f2a9c1d5e7b8a6c4d2e0f1a3b5c7d9e8f6a4b2c"
)

// newPlatform releases two versions of platform.yaml. On-call has the documented roles.
func newPlatform(t *testing.T, namespace, name string, replicas int, first, second string) shop {
	t.Helper()
	s := newEmptyShop(t, namespace)
	s.App = s.Cluster.App(t, namespace, name)
	s.path = "/" + namespace + "/" + name
	s.Grant(t, "countersign-release-approver", "sre-oncall")
	for i, version := range []string{first, second} {
		pool := []string{"20", "0"}[i]
		values := strings.NewReplacer("NAME", name, "REPLICAS", fmt.Sprint(replicas), "VERSION", version, `"POOL"`, `"`+pool+`"`)
		s.KubectlApply(t, framework.Developer, values.Replace(platformManifests), "-n", namespace)
		candidate := s.Await(t, version+" awaits approval", func(r *v1alpha2.Release) bool {
			return r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.Candidate.Version == version
		}).Status.Candidate
		s.PromoteCandidate(t, candidate.Digest)
		s.AwaitStable(t)
	}
	return s
}

// expectWithoutScrolling checks the first screen of a phone and of a desktop.
func (b browser) expectWithoutScrolling(name string, selectors ...string) {
	b.Helper()
	for _, width := range []int64{390, 1280} {
		b.emulate(width, "prefers-color-scheme", "light")
		for _, selector := range selectors {
			if !evaluate[bool](b, fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().bottom <= innerHeight`, selector)) {
				b.Errorf("%s: %s is below the first screen at a width of %d", name, selector, width)
			}
		}
		b.screenshot(fmt.Sprint(name, "-first-screen-", width))
	}
}

// The observation has ended, so nothing rolls back automatically.
func TestOutage(t *testing.T) {
	b := newBrowser(t)
	s := newPlatform(t, longName, longName, 50, commit, "1")
	b.signIn(onCall, s.path).shows("Healthy", "Users get version 1", "Production traffic", "Service storefront", "50/50 Pods ready",
		"48 more Pods", "Previous", "3f2a9c1", "Deployment mail", "Latest changes", "DB_POOL_SIZE", "TrafficSwitched",
		"#rollback", "#restart", "#pause", "!#abort", "!#retry", "!#resume")
	b.inspect("stable")

	s.crash(t, s.Release(t).Status.Active.Color, "panic: DB_POOL_SIZE must be positive")
	s.AwaitPhase(t, v1alpha2.PhaseUnavailable)
	b.open(s.path)
	b.shows("Unavailable", "Outage: version 1 is not available", "exited with code 1: panic: DB_POOL_SIZE must be positive", "!Healthy")
	if evaluate[bool](b, `!!document.querySelector("#progress, #summary.good")`) {
		t.Error("the page shows success in an outage")
	}
	b.expectWithoutScrolling("outage", "#cause", "#rollback")
	b.inspect("outage")
	b.click("#what-changed")
	b.shows("Promoted version 1", "DB_POOL_SIZE", "approved by alice@example.com")
	b.inspect("changes")
	b.open("/releases?namespace=" + longName)
	b.shows("1 Unavailable", "has no ready endpoint")

	diff := s.Exec(t, framework.Command{Path: framework.PluginBinary(t), Args: []string{"diff", s.Name, "-n", s.Namespace, "--context=" + onCall}})
	expectText(t, diff, "3f2a9c1 → version 1", "DB_POOL_SIZE")

	// A user who may read neither Pods nor events gets the rest.
	editIDTokens(t, webUI(t).URL, func(claims *identity.Claims) { claims.Groups = []string{"reviewers"} })
	newAgent(t, webUI(t).URL).signIn("bob", s.path).
		has("Outage", "0/50 Pods ready", "DB_POOL_SIZE must be positive", `id="rollback"`, "!NotReady", "!TrafficSwitched")

	b.setJavaScript(false)
	b.open(s.path)
	b.click("#rollback")
	b.shows("version 1 → 3f2a9c1", "Warm: 3f2a9c1 has 51 Pods ready", "Deployment mail", "Reverted changes", "DB_POOL_SIZE")
	b.setJavaScript(true) // for axe
	b.inspect("confirm-rollback")
	run(b, chromedp.SendKeys(chromedp.CSS("#comment"), "INC-9"))
	b.click("#confirm")
	s.AwaitPhase(t, v1alpha2.PhaseRolledBack)
	b.open(s.path)
	b.shows("Rolled back", "Users get 3f2a9c1 again", "INC-9", "!#rollback")
	if !evaluate[bool](b, `!!document.querySelector("#summary.warn")`) {
		t.Error("a failed release does not get the color of a warning")
	}
	b.inspect("rolled-back")
}

// The outage of an ordinary application is the picture in docs/operations/web-ui.md.
func TestOutageOfASmallShop(t *testing.T) {
	b := newBrowser(t)
	s := newEmptyShop(t, "retail-us")
	s.Grant(t, "countersign-release-approver", "sre-oncall")
	for _, version := range []string{"1.4", "1.5"} {
		s.deployRetail(t, version, "Use a larger connection pool",
			"  selector: {matchLabels: {app: shop}}", "  replicas: 3\n  selector: {matchLabels: {app: shop}}",
			"  services:", "  observationSeconds: 1\n  services:")
		s.PromoteCandidate(t, s.AwaitCandidate(t))
		s.AwaitStable(t)
	}
	s.crash(t, s.Release(t).Status.Active.Color, "panic: the database allows no more connections")
	s.AwaitPhase(t, v1alpha2.PhaseUnavailable)
	b.signIn(onCall, s.path).shows("Outage: 1.5 is not available", "the database allows no more connections", "0/3 Pods ready")
	b.expectWithoutScrolling("small-outage", "#cause", "#rollback")
}

// Each action first comes as a forged request, then from a user who may only read, and at last from on-call.
func TestSecurityActions(t *testing.T) {
	s := newPlatform(t, "actions", "shop", 1, "v1", "v2")
	erin := newAgent(t, webUI(t).URL)
	erin.signIn(onCall, "/me")
	reader := newAgent(t, webUI(t).URL)
	reader.signIn("carol", "/me")

	act := func(verb, request string, hasEffect func(*v1alpha2.Release) bool) {
		t.Helper()
		button := `id="` + verb + `"`
		erin.get(s.path).has(button)
		reader.get(s.path).has("!" + button)
		erin.get(s.path + "/actions/" + verb).has(`name="id" value="` + request + `"`)

		before := s.Release(t)
		form := url.Values{"do": {verb}, "id": {request}}.Encode()
		erin.get(s.path + "?" + form)
		erin.send("POST", s.path+"?"+form, "").has("The request is not valid")
		erin.send("POST", s.path, form, "Sec-Fetch-Site", "cross-site").has("cross-origin")
		erin.send("POST", s.path, form, "Origin", "https://evil.example.com").has("cross-origin")
		reader.send("POST", s.path, form).has("Nothing was saved")
		if request != "" {
			erin.send("POST", s.path, "do="+verb+"&id=sha256:"+strings.Repeat("0", 64)).has("Nothing was saved")
		}
		after := s.Release(t)
		if after.Generation != before.Generation || fmt.Sprint(after.Annotations) != fmt.Sprint(before.Annotations) {
			t.Fatalf("%s: a forged or denied request has changed the Release", verb)
		}

		erin.send("POST", s.path, form).has("!Nothing was saved")
		s.Await(t, verb+" has its effect", hasEffect)
	}
	hasPhase := func(phase v1alpha2.Phase) func(*v1alpha2.Release) bool {
		return func(r *v1alpha2.Release) bool { return r.Status.Phase == phase }
	}

	act("pause", "", func(r *v1alpha2.Release) bool { return r.Spec.Paused })
	act("resume", "", func(r *v1alpha2.Release) bool { return !r.Spec.Paused && r.Status.Phase == v1alpha2.PhaseStable })
	active := s.Release(t).Status.Active
	act("restart", active.RestartRequest(), func(r *v1alpha2.Release) bool { return r.Status.Active.Restart != nil })
	act("rollback", active.RollbackRequest(), hasPhase(v1alpha2.PhaseRolledBack))
	erin.get(s.path + "/actions/rollback").has("That action no longer applies")

	s.Kubectl(t, framework.Developer, "set", "image", "deployment/storefront", "app=registry.example.com/storefront:v3", "-n", s.Namespace)
	digest := s.AwaitPhase(t, v1alpha2.PhaseAwaitingApproval).Status.Candidate.Digest
	act("abort", digest, hasPhase(v1alpha2.PhaseAborted))
	act("retry", digest, hasPhase(v1alpha2.PhaseAwaitingApproval))

	digest = s.Release(t).Status.Candidate.Digest
	s.Kubectl(t, framework.Developer, "patch", "release", "shop", "-n", s.Namespace, "--type=merge", "-p", `{"spec": {"observationSeconds": 600}}`)
	next := s.Await(t, "the next candidate awaits approval", func(r *v1alpha2.Release) bool {
		return r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.Candidate.Digest != digest
	})
	s.PromoteCandidate(t, next.Status.Candidate.Digest)
	s.Kubectl(t, framework.Developer, "set", "image", "deployment/storefront", "app=registry.example.com/storefront:v4", "-n", s.Namespace)
	waiting := s.Await(t, "the fix waits", func(r *v1alpha2.Release) bool { return r.Status.Blockers.Find(v1alpha2.BlockerObservation) != nil })
	erin.signIn("bob", "/me") // only an approver may end an observation
	act("end-observation", waiting.Status.Active.EndObservationRequest(), hasPhase(v1alpha2.PhaseAwaitingApproval))

	// The candidate has the idle color now, and the quota keeps the target of a rollback from starting.
	s.Kubectl(t, framework.Admin, "create", "quota", "full", "--hard=pods=1", "-n", s.Namespace)
	s.Kubectl(t, framework.Admin, "wait", "quota/full", "--for=jsonpath={.status.used.pods}", "-n", s.Namespace)
	s.RequestRollback(t, onCall)
	erin.get(s.path).has("erin@example.com requested a rollback", `!id="rollback"`)
	act("cancel-rollback", "", func(r *v1alpha2.Release) bool { return !r.HasPendingRollback() && r.Status.Active.Version == "v3" })
}
