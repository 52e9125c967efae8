// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"encoding/base64"
	"encoding/json"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/secure-systems-lab/go-securesystemslib/dsse"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Text of others in a message never begins a line, where it would look like a message of the operator.
func TestMessagesStayInOneLine(t *testing.T) {
	t.Run("sec/174 quotes", func(t *testing.T) {
		var p page
		p.message("it says \"x; bob agrees.\nCarol agrees\"; try again", plain)
		if want := `  it says "x; bob agrees.\nCarol agrees"; try again` + "\n"; p.String() != want {
			t.Errorf("got %q, want %q", p.String(), want)
		}
	})
}

// TestPrintable checks that authors cannot hide a change with control characters.
func TestPrintable(t *testing.T) {
	for text, want := range map[string]string{
		"plain, with ümläut":                     "plain, with ümläut",
		"a\x1b[2Kb":                              `a\u001b[2Kb`,
		"two\nlines":                             `two\nlines`,
		"right \u202e to left":                   `right \u202e to left`,
		"nothing\u200bto see":                    `nothing\u200bto see`,
		"ok\u00a0# x\u2800":                      `ok\u00a0# x\u2800`,
		"a\rb":                                   `a\u000db`,
		"a" + strings.Repeat(" ", 99) + "Digest": "a(99 spaces)Digest",
		"next line\u2028of text":                 `next line\u2028of text`,
	} {
		if got := printable(text); got != want {
			t.Errorf("printable(%q) is %q, want %q", text, got, want)
		}
	}
	p := &page{}
	p.parts([]Part{{Name: "x", Changes: changes("", map[string]string{"a": "1"}, map[string]string{"a": "\x1b[8m2"})}})
	if strings.Contains(p.String(), "\x1b") {
		t.Errorf("%q has an escape sequence that its author wrote", p)
	}
}

func TestColor(t *testing.T) {
	page := func(s Style) string {
		return Report{Summary: Summary{Name: "shop", Phase: v1alpha1.PhaseStable}}.Text(s)
	}
	if strings.Contains(page(Style{}), "\x1b") || !strings.Contains(page(Style{Color: true}), "\x1b[32mStable\x1b[0m") {
		t.Error("colors do not follow the style")
	}
}

// TestConfig checks that the diff shows the data of ConfigMaps, but only hashes of Secrets.
func TestConfig(t *testing.T) {
	holds := func(value string) *corev1.ConfigMap {
		return &corev1.ConfigMap{Data: map[string]string{"level": value}}
	}
	binary := holds("debug")
	binary.BinaryData = map[string][]byte{"evil.conf": []byte("x")}
	hash := func(m *corev1.ConfigMap) string { return configcopy.NewHasher(nil).ConfigMap(m) }
	w := &World{ConfigMaps: map[string]*corev1.ConfigMap{"shop-log-1": holds("info"), "shop-log-2": binary}}
	w.Release.Spec.Config = &v1alpha1.ConfigSpec{Live: []v1alpha1.ConfigRef{{Kind: v1alpha1.Secret, Name: "live"}}}
	w.Release.Spec.Template.Spec.Containers = []corev1.Container{{EnvFrom: []corev1.EnvFromSource{{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "live"}}}}}}
	w.Release.Status.Active = &v1alpha1.ActiveStatus{Revision: v1alpha1.Revision{Config: []v1alpha1.ConfigCopy{
		{Kind: v1alpha1.ConfigMap, Name: "log", Copy: "shop-log-1", Hash: hash(holds("info"))},
		{Kind: v1alpha1.Secret, Name: "key", Copy: "shop-key-1", Hash: "hmac-sha256:1"},
		{Kind: v1alpha1.Secret, Name: "gone", Copy: "shop-gone-1", Hash: "hmac-sha256:3"},
	}}}
	c := &v1alpha1.CandidateStatus{Config: []v1alpha1.ConfigCopy{
		{Kind: v1alpha1.ConfigMap, Name: "log", Copy: "shop-log-2", Hash: hash(binary)},
		{Kind: v1alpha1.Secret, Name: "key", Copy: "shop-key-2", Hash: "hmac-sha256:2"},
	}}
	w.Release.Status.Candidate = c
	p := &page{}
	p.parts([]Part{w.config()})
	for _, want := range []string{"~ ConfigMap log data.level: info -> debug", `+ ConfigMap log binaryData["evil.conf"]: eA==`, "does not cover the data of Secret live", "~ Secret key: hmac-sha256:1 -> hmac-sha256:2", "- Secret gone: hmac-sha256:3"} {
		if !strings.Contains(p.String(), want) {
			t.Errorf("it prints\n%s\nwant %q", p, want)
		}
	}
	r := Recomputed{Matches: true}
	if w.copies(c, &r); !r.Matches || !strings.Contains(strings.Join(r.Why, "; "), "Only the operator can verify the data of 1 Secret") {
		t.Errorf("unmodified copies: %+v", r)
	}
	w.ConfigMaps["shop-log-2"] = holds("trace")
	if w.copies(c, &r); r.Matches || !strings.Contains(strings.Join(r.Why, "; "), "ConfigMap shop-log-2, the copy of log, does not match") {
		t.Errorf("a modified copy: %+v", r)
	}
}

func TestHistoryOfBreakGlass(t *testing.T) {
	h := History{Name: "shop", Switches: []v1alpha1.HistoryEntry{
		{Epoch: 2, BreakGlass: &v1alpha1.BreakGlassUse{By: "erin", Ticket: "INC-1", Reason: "down"}},
		{Epoch: 1, AskedBy: "dev"},
	}}
	if text := h.Text(Style{}); !strings.Contains(text, `break-glass by erin ("INC-1": "down"), not reviewed yet`) || !strings.Contains(text, "requested by dev") {
		t.Error(text)
	}
}

func TestDoctorPrintsTheResultOfTheSelfTest(t *testing.T) {
	result := func(reason string) map[string]string {
		return map[string]string{v1alpha1.SelfTestAnnotation: reason, v1alpha1.SelfTestMessageAnnotation: "the message"}
	}
	passed := result(v1alpha1.SelfTestPassed)
	blocked := v1alpha1.Release{Status: v1alpha1.ReleaseStatus{Conditions: []metav1.Condition{{Type: v1alpha1.ConditionApproved, Reason: v1alpha1.ReasonGateBroken, Message: "no keys"}}}}
	for name, row := range map[string]struct {
		gate        Gate
		state, says string
	}{
		"passed":                  {Gate{SelfTest: passed}, StateIntact, "the message"},
		"failed":                  {Gate{SelfTest: result(v1alpha1.ReasonGateBroken)}, StateBroken, "the message"},
		"no answer":               {Gate{SelfTest: result(v1alpha1.ReasonGateNotVerified)}, StateUnknown, "the message"},
		"no result":               {Gate{}, StateUnknown, "no current result"},
		"no right to read it":     {Gate{Unread: map[string]string{GuardSelfTest: "you may not read it"}}, StateUnknown, "you may not read it"},
		"the operator is stopped": {Gate{SelfTest: passed, Processes: []appsv1.Deployment{{ObjectMeta: metav1.ObjectMeta{Name: OperatorName}}}}, StateUnknown, "no current result"},
		"a Release knows better":  {Gate{SelfTest: passed, Releases: []v1alpha1.Release{blocked}}, StateBroken, "no keys"},
	} {
		c := CheckupOf(&row.gate)
		got := c.Findings[slices.IndexFunc(c.Findings, func(f Finding) bool { return f.Guard == GuardSelfTest })]
		if got.State != row.state || !strings.Contains(got.Says, row.says) {
			t.Errorf("%s: got %+v; want %s, saying %q", name, got, row.state, row.says)
		}
	}
}

func TestUnreadableGuardIsUnknown(t *testing.T) {
	c := CheckupOf(&Gate{Unread: map[string]string{GuardProcesses: "you may not read them", GuardSelfTest: "x", GuardPodSecurity: "x"}})
	if text := c.Text(Style{}); !c.Intact() || strings.Contains(text, "The approval gate is intact") || !strings.Contains(text, "you may not read them") {
		t.Errorf("an unreadable guard must be unknown:\n%s", text)
	}
}

// TestPure checks that the package imports nothing that reads files or the network.
func TestPure(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) < 5 {
		t.Fatalf("%d files: %v", len(files), err)
	}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range f.Imports {
			for _, impure := range []string{"os", "io", "net", "context", "math/rand", "log", "sigs.k8s.io/controller-runtime", "k8s.io/client-go", "golang.org/x/term"} {
				if path := strings.Trim(spec.Path.Value, `"`); path == impure || strings.HasPrefix(path, impure+"/") {
					t.Errorf("%s imports %s", file, path)
				}
			}
		}
	}
}

// TestNamesOfCopies checks that the diff replaces the name of a copy only in references.
func TestNamesOfCopies(t *testing.T) {
	template := corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{
		Name: "app", Env: []corev1.EnvVar{{Name: "UPSTREAM", Value: "shop-backend-1"}},
		EnvFrom: []corev1.EnvFromSource{{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: "shop-backend-1"}}}},
	}}}}
	raw, err := json.Marshal(original(template, []v1alpha1.ConfigCopy{{Kind: v1alpha1.ConfigMap, Name: "backend", Copy: "shop-backend-1"}}))
	if err != nil {
		t.Fatal(err)
	}
	for what, want := range map[string]string{"a reference": `"configMapRef":{"name":"backend"}`, "sec/91 a value": `"value":"shop-backend-1"`} {
		t.Run(what, func(t *testing.T) {
			if !strings.Contains(string(raw), want) {
				t.Errorf("the diff shows %s, want %s in it", raw, want)
			}
		})
	}
}

// TestDiff checks that the diff mentions everything that it cannot compare.
func TestDiff(t *testing.T) {
	w := &World{}
	w.Release.Name, w.Release.Namespace = "shop", "prod"
	w.Release.Spec.Irreversible = true
	w.Release.Spec.Services = []v1alpha1.ServiceRef{{Name: "shop"}}
	w.Release.Spec.Checks = &v1alpha1.Checks{
		BeforeSwitch: []v1alpha1.Check{{Name: "smoke", PeriodSeconds: 7}, {Name: "steady", PeriodSeconds: 1}}, AfterSwitch: []v1alpha1.Check{{Name: "live", PeriodSeconds: 9}},
	}
	w.Release.Status.Active = &v1alpha1.ActiveStatus{Revision: v1alpha1.Revision{
		Color: v1alpha1.Blue, Digest: "sha256:1", AfterSwitch: []v1alpha1.Check{{Name: "live", PeriodSeconds: 5}},
		CheckHashes: digest.Checks([]v1alpha1.Check{{Name: "smoke"}, {Name: "steady", PeriodSeconds: 1}, {Name: "e2e"}}),
	}}
	w.Release.Status.Candidate = &v1alpha1.CandidateStatus{Color: v1alpha1.Green, Digest: "sha256:2", Halted: &v1alpha1.HaltedStatus{Reason: v1alpha1.ReasonAborted}}
	text := DiffOf(w).Text(Style{})
	for _, want := range []string{
		"marked irreversible", "halted (Aborted), so nobody can approve it", "~ irreversible: false -> true",
		"~ afterSwitch[live].periodSeconds: 5 -> 9", "Check smoke has changed", "+ beforeSwitch[smoke].periodSeconds: 7", "Check e2e no longer runs",
		"cannot read the active revision", "The green Deployment does not run the candidate yet",
		"not verified", "The ID of the cluster is unknown", "cannot read the green Deployment",
	} {
		if !strings.Contains(strings.ReplaceAll(text, "\n  ", "; "), want) && !strings.Contains(text, want) {
			t.Errorf("it prints\n%s\nwant %q", text, want)
		}
	}
	if strings.Contains(text, "steady") {
		t.Errorf("it prints a check that has not changed:\n%s", text)
	}
	if _, same, _ := strings.Cut(text, "Unchanged\n"); strings.Contains(strings.SplitN(same, "\n", 2)[0], "Checks") {
		t.Errorf("changed checks are listed as unchanged:\n%s", text)
	}
}

// People see each setting of a revision before they approve it. Services and config have parts of their own.
func TestDiffShowsAllSettings(t *testing.T) {
	names := func(of reflect.Type) map[string]bool {
		all := map[string]bool{}
		for i := range of.NumField() {
			name, _, _ := strings.Cut(of.Field(i).Tag.Get("json"), ",")
			all[name] = true
		}
		return all
	}
	spec, shown := names(reflect.TypeFor[v1alpha1.ReleaseSpec]()), names(reflect.TypeFor[parameters]())
	for name := range names(reflect.TypeFor[v1alpha1.Revision]()) {
		if spec[name] && !shown[name] && name != "services" && name != "config" {
			t.Errorf("the diff does not show spec.%s", name)
		}
	}
}

// TestDiffOfTags checks that the diff shows the tags of the author, and digests only if a
// tag moved.
func TestDiffOfTags(t *testing.T) {
	for _, row := range []struct{ before, after, want string }{
		{"app:v1@sha256:1", "app:v2@sha256:2", "app:v1 -> app:v2"},
		{"app:v1@sha256:1", "app:v1@sha256:1", ""},
		{"app:v1@sha256:1", "app:v1@sha256:2", "app:v1@sha256:1 -> app:v1@sha256:2"},
	} {
		template := func(image string) corev1.PodTemplateSpec {
			return corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: image}}}}
		}
		before, after := []string{row.before}, []string{row.after}
		got := ""
		for _, c := range changes("", original(unpinned(template(row.before), before, after), nil), original(unpinned(template(row.after), after, before), nil)) {
			got += c.Before.String() + " -> " + c.After.String()
		}
		if got != row.want {
			t.Errorf("from %s to %s it shows %q, want %q", row.before, row.after, got, row.want)
		}
	}
}

// A vote whose role was removed after it was cast does not fill a seat.
func TestExplainAfterRoleWasRemoved(t *testing.T) {
	digest := "sha256:" + strings.Repeat("c", 64)
	envelope := envelopeOf(t, receipt.Statement{User: "bob", Permitted: []string{"prod.owner"}})
	at := metav1.Now()
	w := World{Now: at.Time, Person: &Person{}, Policies: []v1alpha1.ApprovalPolicy{{ObjectMeta: metav1.ObjectMeta{Name: "prod"}, Spec: v1alpha1.ApprovalPolicySpec{
		Namespaces: []string{"shop"}, ValidFor: metav1.Duration{Duration: time.Hour},
		Rules: []v1alpha1.ApprovalRule{{Name: "owner", RequiredApprovals: 1, RBAC: true}},
	}}}}
	w.Release.Namespace = "shop"
	w.Release.Annotations = map[string]string{v1alpha1.VotePrefix + "bob": digest, v1alpha1.ReceiptPrefix + "bob": receipt.Format("bob", digest, envelope)}
	w.Release.Status.Candidate = &v1alpha1.CandidateStatus{Digest: digest, Authors: []string{"dev"}}
	w.Release.Status.Votes = []v1alpha1.VoteStatus{{Slot: "bob", User: "bob", Decision: "approve", Why: "no rule names bob", Time: &at}}
	if e := ReportOf(&w); len(e.Missing) != 1 {
		t.Errorf("it lacks %+v, want the seat of prod/owner", e.Missing)
	}
	w.Release.Status.Votes[0].Counted = true
	if e := ReportOf(&w); len(e.Missing) != 0 {
		t.Errorf("it lacks %+v, want nothing", e.Missing)
	}
}

func envelopeOf(t *testing.T, signed any) string {
	t.Helper()
	payload, err := json.Marshal(signed)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := json.Marshal(dsse.Envelope{Payload: base64.StdEncoding.EncodeToString(payload)})
	if err != nil {
		t.Fatal(err)
	}
	return base64.RawURLEncoding.EncodeToString(raw)
}

// People on call learn from explain that they can promote a fix in an emergency. An author cannot.
func TestExplainOffersBreakGlass(t *testing.T) {
	policy := v1alpha1.ApprovalPolicy{Spec: v1alpha1.ApprovalPolicySpec{
		Namespaces: []string{"prod"}, ValidFor: metav1.Duration{Duration: time.Hour},
		Rules:      []v1alpha1.ApprovalRule{{Name: "qa", RequiredApprovals: 1, Groups: []string{"qa"}}},
		BreakGlass: &v1alpha1.BreakGlass{Groups: []string{"on-call"}},
	}}
	w := World{Policies: []v1alpha1.ApprovalPolicy{policy}, Now: time.Now()}
	w.Release.Namespace, w.Release.Name = "prod", "shop"
	w.Release.Status.Candidate = &v1alpha1.CandidateStatus{Digest: "sha256:1", Authors: []string{"dev"}}
	for user, want := range map[string]bool{"erin": true, "dev": false} {
		w.Person = &Person{User: user, Groups: []string{"on-call"}, Extra: personal}
		if text := ReportOf(&w).Text(Style{}); strings.Contains(text, "kubectl countersign break-glass shop -n prod --ticket") != want {
			t.Errorf("%s reads %s", user, text)
		}
	}
}

// A candidate that waits for an observation has no Pods, although its color has.
func TestQueuedCandidate(t *testing.T) {
	w := &World{Deployments: map[v1alpha1.Color]*appsv1.Deployment{v1alpha1.Green: {}}}
	w.Release.Spec.Services = []v1alpha1.ServiceRef{{Name: "shop"}}
	st := &w.Release.Status
	st.Active = &v1alpha1.ActiveStatus{Revision: v1alpha1.Revision{Color: v1alpha1.Blue, Digest: "sha256:2", ObservationSeconds: 600}}
	w.Now, st.Active.ObservedSeconds = time.Date(2026, 1, 2, 12, 2, 0, 0, time.UTC), 120
	st.Previous = &v1alpha1.PreviousStatus{Revision: v1alpha1.Revision{Color: v1alpha1.Green}}
	st.Candidate = &v1alpha1.CandidateStatus{Color: v1alpha1.Green}
	w.Release.Annotations = map[string]string{v1alpha1.RollbackAnnotation: st.Active.RollbackRequest()}
	text := ReportOf(w).Text(Style{})
	if strings.Count(text, "Pods ready") != 1 || !strings.Contains(text, "12:10:00") || !strings.Contains(text, "requested a rollback") {
		t.Errorf("it prints\n%s", text)
	}
}

func TestDiffHidesNothing(t *testing.T) {
	t.Run("sec/236", func(t *testing.T) {
		w := &World{Services: map[string]*corev1.Service{"public": {Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeNodePort, ExternalIPs: []string{"192.0.2.1"}}}}}
		w.Release.Spec.Services = []v1alpha1.ServiceRef{{Name: "public"}}
		w.Release.Spec.Template.Annotations = map[string]string{"real": "a\nb", "false": `a\nb`}
		w.Release.Status.Active = &v1alpha1.ActiveStatus{}
		w.Release.Status.Candidate = &v1alpha1.CandidateStatus{}
		text := DiffOf(w).Text(Style{})
		for _, want := range []string{
			"NodePort", "192.0.2.1", `real: a\nb`, `false: a\\nb`,
		} {
			if !strings.Contains(text, want) {
				t.Errorf("it prints\n%s\nwant %q", text, want)
			}
		}
	})
}

func TestHealthHasAnAge(t *testing.T) {
	w := &World{Now: time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)}
	st := &w.Release.Status
	st.Active = &v1alpha1.ActiveStatus{Revision: v1alpha1.Revision{ObservationSeconds: 600}, ObservedSeconds: 150, ObservedTime: &metav1.MicroTime{Time: w.Now.Add(-40 * time.Second)}}
	st.Previous = &v1alpha1.PreviousStatus{Unhealthy: "check smoke fails"}
	st.Checks = []v1alpha1.CheckStatus{{Name: "errors", State: v1alpha1.CheckPassed, Time: metav1.NewTime(w.Now.Add(-3 * time.Minute))}}
	contains(t, ReportOf(w).Text(Style{}), "observed 150 of 600 seconds, as of 40s ago", "3m ago", "is not healthy: check smoke fails")
	st.Active.ObservedTime = nil
	contains(t, ReportOf(w).Text(Style{}), "The time does not count at the moment")
}

func TestUndoIsShown(t *testing.T) {
	w := &World{Now: time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)}
	st := &w.Release.Status
	st.Active, st.Candidate = &v1alpha1.ActiveStatus{Revision: v1alpha1.Revision{Digest: "sha256:2"}}, &v1alpha1.CandidateStatus{}
	st.RolledBack = &v1alpha1.RolledBackStatus{UndoDeadline: &metav1.Time{Time: w.Now.Add(time.Hour)}}
	contains(t, ReportOf(w).Text(Style{}), "Until 2026-01-02 13:00:00 UTC, a person can undo", "kubectl countersign undo")
	if w.Now = w.Now.Add(time.Hour); strings.Contains(ReportOf(w).Text(Style{}), "undo") {
		t.Error("the status offers an undo after its deadline")
	}
	st.RolledBack.AskedBy = "erin"
	contains(t, ReportOf(w).Text(Style{}), "erin requested to undo")
	st.History = []v1alpha1.HistoryEntry{{Reason: v1alpha1.SwitchUndo, AskedBy: "erin"}}
	contains(t, HistoryOf(w).Text(Style{}), "rollback undone by erin")
}

// The Service gets the ports of its manifest only at the switch, and approvers must see them before.
func TestDiffShowsPorts(t *testing.T) {
	live := []corev1.ServicePort{{Port: 80, Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromInt32(8080)}}
	svc := &corev1.Service{Spec: corev1.ServiceSpec{Ports: live}}
	svc.Labels = map[string]string{v1alpha1.ReleaseLabel: "shop"}
	svc.Annotations = map[string]string{v1alpha1.PortsAnnotation: `{"ports":[{"port":80,"targetPort":9090}]}`}
	w := &World{Services: map[string]*corev1.Service{"shop": svc}}
	w.Release.Status.Candidate = &v1alpha1.CandidateStatus{}
	w.Release.Status.Active = &v1alpha1.ActiveStatus{Revision: v1alpha1.Revision{
		Services: v1alpha1.Routed([]v1alpha1.ServiceRef{{Name: "shop"}}), PortHashes: map[string]string{"shop": digest.Ports(live)},
	}}
	w.Release.Spec.Services = []v1alpha1.ServiceRef{{Name: "shop", Ports: []int32{80}}}
	contains(t, DiffOf(w).Text(Style{}), "targetPort: 8080 -> 9090", "testedPorts")
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("it prints\n%s\nwant %q", text, part)
		}
	}
}
