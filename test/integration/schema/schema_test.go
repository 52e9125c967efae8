// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

// schemaCase is an invalid change of a valid object.
type schemaCase struct {
	what   string
	change func(*unstructured.Unstructured)
	// says is a part of the error.
	says string
}

func names(n int) []any {
	list := make([]any, n)
	for i := range list {
		list[i] = fmt.Sprintf("n%d", i)
	}
	return list
}

// objects returns a list with n entries that have different names.
func objects(n int, more map[string]any) []any {
	list := make([]any, n)
	for i := range list {
		o := map[string]any{"name": fmt.Sprintf("n%d", i)}
		for k, v := range more {
			o[k] = v
		}
		list[i] = o
	}
	return list
}

func TestApprovalPolicySchema(t *testing.T) {
	plane := harness.PolicyPool.Join(t)
	refusals := tryCases(t, plane, harness.Object(t, harness.PolicyText), policyCases(), map[string]func(*unstructured.Unstructured){
		"as it is":                         func(*unstructured.Unstructured) {},
		"validFor at its minimum":          harness.Set("spec.validFor", "1m"),
		"validFor at its maximum":          harness.Set("spec.validFor", "720h"),
		"users instead of groups":          harness.All(harness.First("spec.rules", "groups", nil), harness.First("spec.rules", "users", []any{"carol@corp"})),
		"a star in the middle":             harness.Set("spec.namespaces", []any{"a*z", "*"}),
		"the maximum number of rules":      harness.Set("spec.rules", objects(16, map[string]any{"requiredApprovals": int64(1), "groups": []any{"qa"}})),
		"the maximum number of namespaces": harness.Set("spec.namespaces", names(64)),
		"break-glass":                      harness.Set("spec.breakGlass", map[string]any{"groups": []any{"sre"}}),
		"reviewWithin at its bounds":       harness.Set("spec.breakGlass", map[string]any{"groups": []any{"sre"}, "reviewWithin": "720h"}),
		"a rule by RBAC":                   harness.All(harness.First("spec.rules", "groups", nil), harness.First("spec.rules", "approvers", "RBAC")),
		"only a change freeze":             harness.All(harness.Drop("spec.rules"), harness.Set("spec.changeFreeze.reason", "INC-1: the database is being moved")),
		"windows alone":                    harness.All(harness.Drop("spec.rules"), harness.Windows("allow", harness.Window("0 9 * * 1-5", "8h"))),
		"windows at their bounds":          harness.All(harness.Windows("allow", harness.Window("0 9 * * *", "1m"), harness.Window("0 9 * * *", "744h")), harness.Set("spec.windows.timeZone", "America/Argentina/Buenos_Aires")),
		"exclusions of both kinds":         harness.Windows("exclude", harness.Window("0 9 * * *", "1m"), harness.Window("0 9 * * *", "744h"), map[string]any{"from": "2026-12-21T00:00:00+01:00", "to": "2027-01-04T00:00:00Z"}),
		"the maximum number of windows":    harness.All(harness.Windows("allow", many(16, harness.Window("0 9 * * *", "8h"))...), harness.Set("spec.windows.exclude", many(32, harness.Window("0 9 * * *", "8h")))),
		"no approval":                      harness.All(harness.Drop("spec.rules"), harness.Set("spec.promotion", "WithoutApproval")),
		"an unknown author refused":        harness.Set("spec.unknownAuthorPolicy", "Deny"),
		"images by digest":                 harness.Set("spec.requirements.imageDigests", true),
		"only requirements":                harness.All(harness.Drop("spec.rules"), harness.Set("spec.requirements.minObservationSeconds", int64(300))),
		"only people":                      harness.All(harness.Drop("spec.rules"), harness.Set("spec.people", []any{harness.FieldsOf{"name": "alice", "users": []any{"a", "b"}}})),
		"only trusted programs":            harness.All(harness.Drop("spec.rules"), harness.Set("spec.trustedAutomation", []any{harness.FieldsOf{"user": "a", "may": []any{"RestartPods"}}})),
		"only other workloads":             harness.All(harness.Drop("spec.rules"), harness.Set("spec.unmanagedWorkloads.action", "Report")),
		"only break-glass":                 harness.All(harness.Drop("spec.rules"), harness.Set("spec.breakGlass.groups", []any{"sre"})),
		"only known authors":               harness.All(harness.Drop("spec.rules"), harness.Set("spec.unknownAuthorPolicy", "Deny")),
		"a level for Pods":                 harness.Set("spec.requirements.podSecurity", "restricted"),
		"a person with two accounts":       harness.Set("spec.people", []any{map[string]any{"name": "alice", "users": []any{"a", "b"}}}),
	})
	wantsEveryRuleTested(t, "approvalpolicies", refusals)
}

const (
	namesNobody     = "the rule names no approvers: add users or groups, or set approvers to RBAC"
	requiresNothing = "the policy requires nothing: add rules, or a restriction such as requirements, windows or changeFreeze"
	either          = "an exclusion needs either schedule and duration, or from and to"
)

func many(n int, one map[string]any) []any {
	list := make([]any, n)
	for i := range list {
		list[i] = one
	}
	return list
}

func policyCases() []schemaCase {
	long := strings.Repeat("x", 254)
	rule := func(field string, value any) func(*unstructured.Unstructured) {
		return harness.First("spec.rules", field, value)
	}
	return []schemaCase{
		{"no spec", harness.Drop("spec"), "spec: Required value"},
		{"no rules", harness.Set("spec.rules", []any{}), requiresNothing},
		{"rules left out", harness.Drop("spec.rules"), requiresNothing},
		{"no rules and an empty change freeze", harness.All(harness.Drop("spec.rules"), harness.Set("spec.changeFreeze.reason", "")), "spec.changeFreeze.reason"},
		{"rules without an effect", harness.Set("spec.promotion", "WithoutApproval"), "a policy with rules always requires their approvals: remove promotion"},
		{"a trusted program with a star", harness.Set("spec.trustedAutomation", []any{map[string]any{"user": "system:*", "may": []any{"RestartPods"}}}), "write one exact user"},
		{"a change freeze with a line break", harness.Set("spec.changeFreeze.reason", "a\nb"), "spec.changeFreeze.reason"},
		{"a change freeze with a control character", harness.Set("spec.changeFreeze.reason", "a\x1b[2J"), "spec.changeFreeze.reason"},
		{"attestations of nothing", harness.Set("spec.requirements.attestations", harness.FieldsOf{"publicKeys": []any{"key"}}), "attestations requires nothing"},
		{"an unknown level for Pods", harness.Set("spec.requirements.podSecurity", "privileged"), "spec.requirements.podSecurity: Unsupported value"},
		{"a change freeze that is too long", harness.Set("spec.changeFreeze.reason", strings.Repeat("x", 257)), "spec.changeFreeze.reason"},
		{"windows that are empty", harness.Set("spec.windows", map[string]any{"timeZone": "UTC"}), "windows is empty: add allow or exclude"},
		{"windows with empty lists", harness.Set("spec.windows", map[string]any{"allow": []any{}, "exclude": []any{}}), "windows is empty: add allow or exclude"},
		{"too many windows", harness.Windows("allow", many(17, harness.Window("0 9 * * *", "8h"))...), "must have at most 16 items"},
		{"too many exclusions", harness.Windows("exclude", many(33, harness.Window("0 9 * * *", "8h"))...), "must have at most 32 items"},
		{"a window that is too short", harness.Windows("allow", harness.Window("0 9 * * *", "59s")), "the duration of a window must be from 1m to 744h, for example 8h"},
		{"a window that is too long", harness.Windows("allow", harness.Window("0 9 * * *", "745h")), "the duration of a window must be from 1m to 744h, for example 8h"},
		{"a window without a schedule", harness.Windows("allow", map[string]any{"duration": "8h"}), "schedule: Required value"},
		{"a window without a duration", harness.Windows("allow", map[string]any{"schedule": "0 9 * * *"}), "duration: Required value"},
		{"a schedule that is too short", harness.Windows("allow", harness.Window("* * * *", "8h")), "spec.windows.allow[0].schedule"},
		{"an exclusion that is empty", harness.Windows("exclude", map[string]any{}), either},
		{"an exclusion without a duration", harness.Windows("exclude", map[string]any{"schedule": "0 9 * * *"}), either},
		{"an exclusion without an end", harness.Windows("exclude", map[string]any{"from": "2026-12-21T00:00:00Z"}), either},
		{"an exclusion of both kinds", harness.Windows("exclude", map[string]any{"schedule": "0 9 * * *", "duration": "1h", "from": "2026-12-21T00:00:00Z", "to": "2026-12-22T00:00:00Z"}), either},
		{"an exclusion that is too short", harness.Windows("exclude", harness.Window("0 9 * * *", "59s")), "the duration of an exclusion must be from 1m to 744h, for example 48h"},
		{"an exclusion that is too long", harness.Windows("exclude", harness.Window("0 9 * * *", "745h")), "the duration of an exclusion must be from 1m to 744h, for example 48h"},
		{"an exclusion that ends before it begins", harness.Windows("exclude", map[string]any{"from": "2026-12-21T00:00:00Z", "to": "2026-12-21T00:00:00Z"}), "to must be later than from"},
		{"a time zone that is a path", harness.All(harness.Windows("allow", harness.Window("0 9 * * *", "8h")), harness.Set("spec.windows.timeZone", "../UTC")), "spec.windows.timeZone"},
		{"an invalid unknownAuthorPolicy", harness.Set("spec.unknownAuthorPolicy", "Ignore"), "spec.unknownAuthorPolicy"},
		{"no namespaces", harness.Set("spec.namespaces", []any{}), "spec.namespaces: Invalid value"},
		{"namespaces left out", harness.Drop("spec.namespaces"), "spec.namespaces: Required value"},
		{"a namespace that is an expression", harness.Set("spec.namespaces", []any{"prod.*"}), "should match '^[a-z0-9*]"},
		{"an empty namespace", harness.Set("spec.namespaces", []any{""}), "spec.namespaces[0]"},
		{"too many namespaces", harness.Set("spec.namespaces", names(65)), "must have at most 64 items"},
		{"a namespace twice", harness.Set("spec.namespaces", []any{"a", "a"}), "Duplicate value"},
		{"too many rules", harness.Set("spec.rules", objects(17, map[string]any{"requiredApprovals": int64(1), "groups": []any{"qa"}})), "must have at most 16 items"},
		{"a rule twice", harness.Set("spec.rules", []any{
			map[string]any{"name": "qa", "requiredApprovals": int64(1), "groups": []any{"qa"}},
			map[string]any{"name": "qa", "requiredApprovals": int64(1), "groups": []any{"qa"}}}), "Duplicate value"},
		{"a rule without approvers", rule("groups", nil), namesNobody},
		{"code reviews without reviewers", rule("codeReviews", map[string]any{}), "codeReviews names no reviewers"},
		{"a rule with empty groups", rule("groups", []any{}), namesNobody},
		{"a rule with empty users", harness.All(rule("groups", nil), rule("users", []any{})), namesNobody},
		{"a rule not by RBAC", harness.All(rule("groups", nil), rule("approvers", "Listed")), namesNobody},
		{"a rule without a name", rule("name", nil), "name: Required value"},
		{"a rule's name with a space", rule("name", "the qa"), "spec.rules[0].name"},
		{"a rule of zero seats", rule("requiredApprovals", int64(0)), "spec.rules[0].requiredApprovals"},
		{"a rule without a count", rule("requiredApprovals", nil), "requiredApprovals: Required value"},
		{"a rule of too many seats", rule("requiredApprovals", int64(17)), "spec.rules[0].requiredApprovals"},
		{"an empty group", rule("groups", []any{""}), "spec.rules[0].groups[0]"},
		{"too long a group", rule("groups", []any{long}), "spec.rules[0].groups[0]"},
		{"too many groups", rule("groups", names(65)), "must have at most 64 items"},
		{"too many users", rule("users", names(65)), "must have at most 64 items"},
		{"Deny with a start before the approval", harness.Set("spec.unmanagedWorkloads.action", "Deny"), "set requirements.start to AfterApproval"},
		{"an exception for a tag", harness.Set("spec.unmanagedWorkloads.except", []any{harness.FieldsOf{"name": "db", "images": []any{"postgres:17"}}}), "write IMAGE@sha256:DIGEST"},
		{"validFor too short", harness.Set("spec.validFor", "59s"), "validFor must be from 1m to 720h, for example 24h"},
		{"validFor too long", harness.Set("spec.validFor", "721h"), "validFor must be from 1m to 720h, for example 24h"},
		{"validFor negative", harness.Set("spec.validFor", "-24h"), "validFor must be from 1m to 720h, for example 24h"},
		{"a person without accounts", harness.Set("spec.people", []any{map[string]any{"name": "alice", "users": []any{}}}), "spec.people[0].users"},
		{"break-glass for nobody", harness.Set("spec.breakGlass", map[string]any{"groups": []any{}}), "spec.breakGlass.groups"},
		{"break-glass without groups", harness.Set("spec.breakGlass", map[string]any{"reviewWithin": "1h"}), "groups: Required value"},
		{"break-glass for too many groups", harness.Set("spec.breakGlass", map[string]any{"groups": names(17)}), "must have at most 16 items"},
		{"break-glass for an empty group", harness.Set("spec.breakGlass", map[string]any{"groups": []any{""}}), "spec.breakGlass.groups[0]"},
		{"reviewWithin too short", harness.Set("spec.breakGlass", map[string]any{"groups": []any{"sre"}, "reviewWithin": "59s"}), "breakGlass.reviewWithin must be from 1m to 720h, for example 48h"},
		{"reviewWithin too long", harness.Set("spec.breakGlass", map[string]any{"groups": []any{"sre"}, "reviewWithin": "721h"}), "breakGlass.reviewWithin must be from 1m to 720h, for example 48h"},
		{"an unknown field", harness.Set("spec.approvers", int64(2)), `unknown field "spec.approvers"`},
		{"an unknown field of a rule", rule("veto", true), `unknown field "spec.rules[0].veto"`},
	}
}

// check returns a check of a Release.
func check(more map[string]any) map[string]any {
	c := map[string]any{"name": "smoke", "http": map[string]any{"port": int64(80)}}
	for k, v := range more {
		c[k] = v
	}
	return c
}

func service(name, preview string) map[string]any {
	s := map[string]any{"name": name}
	if preview != "" {
		s["previewName"] = preview
	}
	return s
}

func TestReleaseSchema(t *testing.T) {
	plane := harness.PolicyPool.Join(t)
	o := harness.Object(t, harness.ReleaseText("checked"))
	harness.Stamp(harness.Email("admin"), "system:certificate")(o)
	o.SetNamespace(plane.NewNamespace(t))
	admitted := goodChecks()
	for _, sample := range harness.Manifests(t, "samples/checks") {
		admitted["the checks of the sample "+sample.GetName()] = harness.Set("spec.checks", sample.Object["spec"].(map[string]any)["checks"])
	}
	maps.Copy(admitted, goodPorts())
	maps.Copy(admitted, goodWorkloads())
	maps.Copy(admitted, map[string]func(*unstructured.Unstructured){
		"as it is":                                   func(*unstructured.Unstructured) {},
		"the longest name":                           harness.Set("metadata.name", strings.Repeat("n", 63)),
		"a preview with another name":                harness.ServicesAre(service("a", "a-next"), service("a-preview", "b-next")),
		"timeout as long as period":                  harness.Checks("prePromotion", check(map[string]any{"periodSeconds": int64(3), "timeoutSeconds": int64(3)})),
		"timeout as long as period after the switch": harness.Checks("postPromotion", check(map[string]any{"periodSeconds": int64(3), "timeoutSeconds": int64(3)})),
		"a named port":                               harness.Checks("prePromotion", check(map[string]any{"http": map[string]any{"port": "http", "path": "/a?b=c"}})),
		"replicas at their bounds":                   harness.Set("spec.replicas", int64(10000)),
		"one preview Pod":                            harness.Set("spec.previewReplicas", int64(1)),
		"more previews than replicas":                harness.Set("spec.previewReplicas", int64(10000)),
		"no scale-down delay":                        harness.Set("spec.scaleDownDelaySeconds", int64(0)),
		"the maximum number of Services":             harness.ServicesAre(objects(8, nil)...),
		"no grace at all":                            harness.Set("spec.readinessGraceSeconds", int64(0)),
	})
	refusals := tryCases(t, plane, o, slices.Concat(releaseCases(), portCases(), workloadCases()), admitted)
	wantsEveryRuleTested(t, "releases", slices.Concat(refusals, tryStatus(t, plane, o)))
}

func releaseCases() []schemaCase {
	oneCheck := func(field string, value any) func(*unstructured.Unstructured) {
		return harness.Checks("prePromotion", check(map[string]any{field: value}))
	}
	http := func(path string) func(*unstructured.Unstructured) {
		return oneCheck("http", map[string]any{"port": int64(80), "path": path})
	}
	return append(checkCases(), []schemaCase{
		{"too long a name", harness.Set("metadata.name", strings.Repeat("n", 64)), "the name of a Release can have at most 63 characters: choose a shorter name"},
		{"no Services", harness.Set("spec.services", []any{}), "spec.services: Invalid value"},
		{"too many Services", harness.ServicesAre(objects(33, nil)...), "must have at most 32 items"},
		{"a Service twice", harness.ServicesAre(service("a", ""), service("a", "")), "Duplicate value"},
		{"an invalid Service name", harness.ServicesAre(service("A_b", "")), "spec.services[0].name"},
		{"too long a name of a Service", harness.ServicesAre(service(strings.Repeat("s", 64), "")), "spec.services[0].name"},
		{"a step that runs nothing", harness.Set("spec.prePromotionJobs", []any{harness.FieldsOf{"name": "a"}}),
			"a pre-promotion Job needs either command or args, which run in a workload's Pod template, or jobRef"},
		{"a container without a command", harness.Set("spec.prePromotionJobs", []any{harness.FieldsOf{"name": "a", "container": "app", "job": harness.FieldsOf{"template": harness.FieldsOf{}}}}),
			"workload, container and skipInitContainers need command or args: remove them, or remove job.template and jobRef"},
		{"a preview that is the Service", harness.ServicesAre(service("a", "a")), "services[].previewName must differ from services[].name"},
		{"a preview that is another Service", harness.ServicesAre(service("a", "b"), service("b", "")), "services[].previewName is the name of an active Service: choose another name, or remove it to get <name>-preview"},
		{"sec/165 two Services with one preview", harness.ServicesAre(service("a", "p"), service("b", "p")), "two Services have the same preview Service: give each its own services[].previewName"},
		{"sec/165 a preview with the default name of another", harness.ServicesAre(service("a", "b-preview"), service("b", "")), "two Services have the same preview Service: give each its own services[].previewName"},
		{"a preview that would be another Service", harness.ServicesAre(service("a", ""), service("a-preview", "x")), "the default preview name <name>-preview is the name of an active Service: set services[].previewName to another name"},
		{"negative replicas", harness.Set("spec.replicas", int64(-1)), "spec.replicas"},
		{"negative replicas", harness.Set("spec.replicas", int64(-1)), "spec.replicas"},
		{"too many replicas", harness.Set("spec.replicas", int64(10001)), "spec.replicas"},
		{"fewer than no preview Pods", harness.Set("spec.previewReplicas", int64(-1)), "spec.previewReplicas in body should be greater than or equal to 0"},
		{"too many preview Pods", harness.Set("spec.previewReplicas", int64(10001)), "spec.previewReplicas in body should be less than or equal to 10000"},
		{"no observation", harness.Set("spec.observationSeconds", int64(0)), "spec.observationSeconds"},
		{"negative scaleDownDelaySeconds", harness.Set("spec.scaleDownDelaySeconds", int64(-1)), "spec.scaleDownDelaySeconds"},
		{"too short a deadline", harness.Set("spec.progressDeadlineSeconds", int64(9)), "spec.progressDeadlineSeconds"},
		{"negative minReadySeconds", harness.Set("spec.minReadySeconds", int64(-1)), "spec.minReadySeconds"},
		{"negative grace", harness.Set("spec.readinessGraceSeconds", int64(-1)), "spec.readinessGraceSeconds"},
		{"a check without a port", oneCheck("http", map[string]any{"path": "/"}), "port: Required value"},
		{"a check's name with a space", oneCheck("name", "a b"), "spec.checks.prePromotion[0].name"},
		{"a path that is relative", http("healthz"), "spec.checks.prePromotion[0].http.path"},
		{"a path with a line break", http("/a\nHost: b"), "spec.checks.prePromotion[0].http.path"},
		{"no period", oneCheck("periodSeconds", int64(0)), "periodSeconds"},
		{"no failure allowed", oneCheck("failureThreshold", int64(0)), "failureThreshold"},
		{"too many successes", oneCheck("successThreshold", int64(101)), "successThreshold"},
		{"too many checks", harness.Checks("prePromotion", objects(17, map[string]any{"http": map[string]any{"port": int64(80)}})...), "must have at most 16 items"},
		{"a check twice", harness.Checks("postPromotion", check(nil), check(nil)), "Duplicate value"},
		{"an unknown field", harness.Set("spec.observeSecond", int64(5)), `unknown field "spec.observeSecond"`},
		{"a template that is no object", harness.Set("spec.template", "x"), "spec.template in body must be of type object"},
	}...)
}

// "kubectl delete all --all -n NAMESPACE" must not delete the policies of the whole cluster.
func TestOnlyNamespacedKindsAreInAll(t *testing.T) {
	for _, crd := range harness.Manifests(t, "crd") {
		scope, _, _ := unstructured.NestedString(crd.Object, "spec", "scope")
		categories, _, _ := unstructured.NestedStringSlice(crd.Object, "spec", "names", "categories")
		if scope != "Namespaced" && slices.Contains(categories, "all") {
			t.Errorf("%s is in category all", crd.GetName())
		}
	}
}
