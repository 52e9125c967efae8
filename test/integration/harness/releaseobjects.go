// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

// BreakGlassOf adds a break-glass request with the receipt that the webhook would add.
func BreakGlassOf(suffix, user, digest, cause string) func(*unstructured.Unstructured) {
	return All(Annotate("break-glass.countersign.dev/"+suffix, digest+cause), BreakGlassReceipt(suffix, user, digest))
}

func BreakGlassReceipt(suffix, user, digest string) func(*unstructured.Unstructured) {
	return Annotate("receipts.break-glass.countersign.dev/"+suffix, "v1 "+user+" "+digest+" envelope")
}

const Cause = ";INC-1;checkout is down"

// AuthorsStage has Release shop, which dev and dana have changed. mallory is also an author, but
// only in the status.
func AuthorsStage(t *testing.T) *Stage {
	s := NewStage(t)
	o := Object(t, ReleaseText("shop"))
	Stamp(Email("dev"))(o)
	s.Put(t, "dev", o)
	s.Alter(t, "dana", "releases/shop", All(Image("v2"), Stamp(Email("dana"), Email("dev"))))
	s.Alter(t, "operator", "releases/shop/status", All(Candidate(DigestOne), Set("status.candidate.authors", []any{Email("mallory")})))

	// dev wrote these two Releases. The candidate of only the first one has the spec of the active revision.
	for name, hasActiveSpec := range map[string]bool{"same-spec": true, "other-spec": false} {
		o := Object(t, ReleaseText(name))
		Stamp(Email("dev"))(o)
		s.Put(t, "dev", o)
		s.Alter(t, "operator", "releases/"+name+"/status", func(o *unstructured.Unstructured) {
			Promoted(DigestTwo)(o)
			active, _, _ := unstructured.NestedMap(o.Object, "status", "active")
			All(Candidate(DigestOne), Set("status.internal.candidateHasActiveSpec", hasActiveSpec), Set("status.active", active))(o)
		})
	}

	s.Actors["webhook"] = s.AsAccount(t, framework.SystemNamespace, framework.WebhookName)
	s.Actors["recorder"] = s.Account(t, WebhookUser)
	s.Alter(t, "recorder", "releases/same-spec", Annotate("receipts.countersign.dev/deletions", "envelope"))
	return s
}

const RequestsPolicy = "requests-name-their-sender.countersign.dev"

// Asks adds a request with the name of the requester, as the webhook does.
func Asks(what, value, by string) func(*unstructured.Unstructured) {
	return All(Annotate("countersign.dev/"+what, value), Annotate("countersign.dev/"+what+"-by", by))
}

const VotesPolicy = "votes-are-personal.countersign.dev"

var (
	DigestOne = "sha256:" + strings.Repeat("1", 64)
	DigestTwo = "sha256:" + strings.Repeat("2", 64)
)

func Email(name string) string { return name + "@example.com" }

// Cast adds a vote with the receipt that the webhook would add.
func Cast(suffix, user, value string) func(*unstructured.Unstructured) {
	return All(Annotate("approvals.countersign.dev/"+suffix, value), Receipt(suffix, user, value))
}

func Receipt(suffix, user, value string) func(*unstructured.Unstructured) {
	return Annotate("receipts.approvals.countersign.dev/"+suffix, "v1 "+user+" "+value+" envelope")
}

func Vote(suffix, value string) func(*unstructured.Unstructured) {
	return Annotate("approvals.countersign.dev/"+suffix, value)
}

// Stamp sets the list of authors with its receipt.
func Stamp(users ...string) func(*unstructured.Unstructured) {
	return All(Annotate("countersign.dev/authors", `["`+strings.Join(users, `","`)+`"]`),
		Annotate("receipts.countersign.dev/authors", "v1 "+strings.Join(users, ",")))
}

func Image(version string) func(*unstructured.Unstructured) {
	return Set("spec.template.spec.containers", []any{map[string]any{"name": "app", "image": "registry/app:" + version}})
}

func ReleaseText(name string) string {
	return fmt.Sprintf(`
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  name: %s
  annotations: {example.com/team: shop}
spec:
  replicas: 1
  observationSeconds: 1
  services: [{name: %s}]
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: app, image: "registry/app:v1"}]}
`, name, name)
}

// Candidate sets the status of a Release with a candidate that waits for votes.
func Candidate(digest string) func(*unstructured.Unstructured) {
	return Set("status", map[string]any{
		"observedGeneration": int64(1),
		"candidate": map[string]any{
			"color": "blue", "digest": digest, "revisionNumber": int64(1), "startTime": "2026-01-01T00:00:00Z",
		},
		"conditions": []any{ApprovedIs("AwaitingApproval")},
	})
}

func ApprovedIs(reason string) map[string]any {
	return map[string]any{"type": "Approved", "status": "False", "reason": reason, "message": "x", "lastTransitionTime": "2026-01-01T00:00:00Z"}
}

// Promoted sets the status of a Release whose newest revision is active.
func Promoted(digest string) func(*unstructured.Unstructured) {
	return Set("status", map[string]any{
		"observedGeneration": int64(1),
		"active": map[string]any{
			"color": "blue", "digest": digest, "revisionNumber": int64(1), "epoch": int64(1), "startTime": "2026-01-01T00:00:00Z",
		},
	})
}
