// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"cmp"
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	jsonpatch "github.com/evanphx/json-patch/v5"
	admissionv1 "k8s.io/api/admission/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// write is one request to the webhook, with the expected response.
type write struct {
	reason   string
	by       authenticationv1.UserInfo // defaults to bob of oidc:qa
	was      *v1alpha2.Release         // defaults to stored
	change   func(*v1alpha2.Release)
	dryRun   bool
	manager  string          // the field manager, which defaults to kubectl-annotate
	policies []client.Object // defaults to prod

	refused string            // the reason in one word, or empty if the request is allowed
	says    []string          // parts of the message
	warns   string            // a part of a warning, or empty if there is none
	want    map[string]string // parts of annotations. "-" means absent, and "=" means unchanged
	check   func(*testing.T, *v1alpha2.Release)
}

func (tc write) run(t *testing.T) {
	t.Helper()
	if tc.by.Username == "" {
		tc.by = person(qa, "oidc:qa", "system:authenticated")
	}
	if tc.was == nil {
		tc.was = stored(t)
	}
	if tc.policies == nil {
		tc.policies = []client.Object{prod()}
	}
	now := tc.was.DeepCopy()
	tc.change(now)
	w := webhook(t, tc.policies...)
	req := updating(t, tc.by, tc.was, now)
	req.DryRun, req.Options.Raw = &tc.dryRun, []byte(`{"fieldManager":"`+cmp.Or(tc.manager, "kubectl-annotate")+`"}`)
	tc.judge(t, w, req)
}

func (tc write) judge(t *testing.T, w *Webhook, req admission.Request) {
	t.Helper()
	response, reason := w.reviewRelease(t.Context(), req)
	if response.Allowed != (tc.refused == "") || reason != tc.refused {
		t.Fatalf("%s: got allowed %v for %q (%+v), want %q", tc.reason, response.Allowed, reason, response.Result, tc.refused)
	}
	if again := w.Handle(t.Context(), req); !reflect.DeepEqual(again, response) {
		t.Errorf("%s: handled again, got %+v, want %+v", tc.reason, again, response)
	}
	warnings := strings.Join(withoutEffect(response.Warnings), "\n")
	if !strings.Contains(warnings, tc.warns) || (tc.warns == "") != (warnings == "") {
		t.Errorf("%s: got warnings %q, want %q", tc.reason, warnings, tc.warns)
	}
	approvesNothing(t, warnings)
	if !response.Allowed {
		message := response.Result.Message
		approvesNothing(t, message)
		for _, part := range tc.says {
			if !strings.Contains(message, part) {
				t.Errorf("%s: the message is %q, want %q in it", tc.reason, message, part)
			}
		}
		readable(t, response.Result.Message)
		return
	}
	got := patched(t, req.Object.Raw, response)
	tc.annotations(t, got)
	if tc.check != nil {
		tc.check(t, got)
	}
	reinvoked(t, w, req, got)
}

// approvesNothing checks that no command in a message votes on a revision, uses break-glass for it or reviews it.
func approvesNothing(t *testing.T, message string) {
	t.Helper()
	if regexp.MustCompile(`countersign\.dev/\S+=["']?(reject:)?(sha256:|\$\()`).MatchString(message) {
		t.Errorf("a command approves a revision that the user has not named: %q", message)
	}
}

// readable checks that a denial fits a terminal, and that its only command is on the last line.
func readable(t *testing.T, message string) {
	t.Helper()
	lines := strings.Split(message, "\n")
	if n := utf8.RuneCountInString(lines[0]); n > maxFirstLine {
		t.Errorf("the first line has %d characters: %q", n, lines[0])
	}
	if strings.Contains(strings.Join(lines[:len(lines)-1], "\n"), "kubectl ") {
		t.Errorf("a command is not on the last line of %q", message)
	}
	if regexp.MustCompile("sha256:[0-9a-f]{64}").MatchString(message) {
		t.Errorf("a whole digest is in %q", message)
	}
}

func (tc write) annotations(t *testing.T, got *v1alpha2.Release) {
	t.Helper()
	for key, want := range tc.want {
		value, has := got.Annotations[key]
		was, had := "", false
		if tc.was != nil {
			was, had = tc.was.Annotations[key]
		}
		switch {
		case want == "-" && !has, want == "=" && has == had && value == was:
		case want == "-", want == "=", !has, !strings.Contains(value, want):
			t.Errorf("%s: %s is %q (%v), want %q", tc.reason, key, value, has, want)
		}
	}
}

// reinvoked sends the result to the webhook again, which must not change it. The API server does
// this, too.
func reinvoked(t *testing.T, w *Webhook, req admission.Request, got *v1alpha2.Release) {
	t.Helper()
	req.Object.Raw = encoded(t, got)
	response := w.Handle(t.Context(), req)
	if !response.Allowed {
		t.Fatalf("the webhook refuses its own result: %+v", response.Result)
	}
	if again := patched(t, req.Object.Raw, response); !reflect.DeepEqual(again, got) {
		t.Errorf("what was admitted is changed when it is reviewed again:\n%+v\n%+v", got.Annotations, again.Annotations)
	}
}

func updating(t testing.TB, by authenticationv1.UserInfo, was, now *v1alpha2.Release) admission.Request {
	t.Helper()
	req := creating(t, by, now)
	req.Operation = admissionv1.Update
	req.OldObject = runtime.RawExtension{Raw: encoded(t, was)}
	req.Options.Raw = []byte(`{"fieldManager":"kubectl-annotate"}`)
	return req
}

func creating(t testing.TB, by authenticationv1.UserInfo, now *v1alpha2.Release) admission.Request {
	t.Helper()
	return admission.Request{AdmissionRequest: admissionv1.AdmissionRequest{
		UID: types.UID("n1"), Operation: admissionv1.Create, Namespace: "shop", Name: now.Name, UserInfo: by,
		Object: runtime.RawExtension{Raw: encoded(t, now)},
	}}
}

func encoded(t testing.TB, o client.Object) []byte {
	t.Helper()
	raw, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// patched returns the object with the patch of the response.
func patched(t testing.TB, object []byte, response admission.Response) *v1alpha2.Release {
	t.Helper()
	if len(response.Patches) > 0 {
		raw, err := json.Marshal(response.Patches)
		if err != nil {
			t.Fatal(err)
		}
		patch, err := jsonpatch.DecodePatch(raw)
		if err != nil {
			t.Fatal(err)
		}
		if object, err = patch.Apply(object); err != nil {
			t.Fatalf("the patch %s does not apply: %v", raw, err)
		}
	}
	rel := &v1alpha2.Release{}
	if err := json.Unmarshal(object, rel); err != nil {
		t.Fatal(err)
	}
	return rel
}

func cases(t *testing.T, table map[string]write) {
	t.Helper()
	for name, tc := range table {
		t.Run(threat(tc.reason)+name, func(t *testing.T) { tc.run(t) })
	}
}

// threat returns the number at the start of a reason, such as sec/47.
func threat(reason string) string {
	if row, _, found := strings.Cut(reason, ":"); found && strings.HasPrefix(row, "sec/") {
		return row + " "
	}
	return ""
}

// counts checks that exactly these votes have valid receipts, as "slot=user decision".
func counts(want ...string) func(*testing.T, *v1alpha2.Release) {
	return func(t *testing.T, rel *v1alpha2.Release) {
		t.Helper()
		var got []string
		for _, v := range receipt.Votes(rel, "c1", verifier()) {
			if v.Invalid == "" {
				got = append(got, v.Suffix+"="+v.User+" "+string(v.Decision))
			}
		}
		if strings.Join(got, ", ") != strings.Join(want, ", ") {
			t.Errorf("the valid votes are %v, want %v", got, want)
		}
	}
}

// written checks that exactly these authors have a valid receipt.
func written(want ...string) func(*testing.T, *v1alpha2.Release) {
	return func(t *testing.T, rel *v1alpha2.Release) {
		t.Helper()
		got := receipt.KnownAuthors(rel, revision(t, rel.Spec), "c1", verifier())
		if !got.Known || !reflect.DeepEqual(got.Names, want) {
			t.Errorf("the authors are %+v, want %v", got, want)
		}
	}
}
