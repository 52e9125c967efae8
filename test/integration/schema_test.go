// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// schemaCase is an invalid change of a valid object.
type schemaCase struct {
	what   string
	change func(*unstructured.Unstructured)
	// says is a part of the error.
	says string
}

const policyText = `
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata: {name: checked}
spec:
  namespaces: ["nowhere-*"]
  rules: [{name: qa, requiredApprovals: 1, groups: [qa]}]
`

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

// first changes a field of the first entry of a list.
func first(path, field string, value any) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		list, _, err := unstructured.NestedSlice(o.Object, fields(path)...)
		if err != nil || len(list) == 0 {
			panic(fmt.Sprintf("%s has no entries: %v", path, err))
		}
		entry := list[0].(map[string]any)
		if value == nil {
			delete(entry, field)
		} else {
			entry[field] = value
		}
		set(path, list)(o)
	}
}

func TestApprovalPolicySchema(t *testing.T) {
	plane := policyPool.join(t)
	refusals := tryCases(t, plane, object(t, policyText), policyCases(), map[string]func(*unstructured.Unstructured){
		"as it is":                         func(*unstructured.Unstructured) {},
		"validFor at its minimum":          set("spec.validFor", "1m"),
		"validFor at its maximum":          set("spec.validFor", "720h"),
		"users instead of groups":          all(first("spec.rules", "groups", nil), first("spec.rules", "users", []any{"carol@corp"})),
		"a star in the middle":             set("spec.namespaces", []any{"a*z", "*"}),
		"the maximum number of rules":      set("spec.rules", objects(16, map[string]any{"requiredApprovals": int64(1), "groups": []any{"qa"}})),
		"the maximum number of namespaces": set("spec.namespaces", names(64)),
		"break-glass":                      set("spec.breakGlass", map[string]any{"groups": []any{"sre"}}),
		"reviewWithin at its bounds":       set("spec.breakGlass", map[string]any{"groups": []any{"sre"}, "reviewWithin": "720h"}),
		"a rule by RBAC":                   all(first("spec.rules", "groups", nil), first("spec.rules", "approvers", "RBAC")),
		"only a change freeze":             all(drop("spec.rules"), set("spec.changeFreeze.reason", "INC-1: the database is being moved")),
		"windows alone":                    all(drop("spec.rules"), windows("allow", window("0 9 * * 1-5", "8h"))),
		"windows at their bounds":          all(windows("allow", window("0 9 * * *", "1m"), window("0 9 * * *", "744h")), set("spec.windows.timeZone", "America/Argentina/Buenos_Aires")),
		"exclusions of both kinds":         windows("exclude", window("0 9 * * *", "1m"), window("0 9 * * *", "744h"), map[string]any{"from": "2026-12-21T00:00:00+01:00", "to": "2027-01-04T00:00:00Z"}),
		"the maximum number of windows":    all(windows("allow", many(16, window("0 9 * * *", "8h"))...), set("spec.windows.exclude", many(32, window("0 9 * * *", "8h")))),
		"no approval":                      all(drop("spec.rules"), set("spec.promotion", "WithoutApproval")),
		"an unknown author refused":        set("spec.unknownAuthorPolicy", "Deny"),
		"images by digest":                 set("spec.requirements.imageDigests", true),
		"only requirements":                all(drop("spec.rules"), set("spec.requirements.minObservationSeconds", int64(300))),
		"only people":                      all(drop("spec.rules"), set("spec.people", []any{fieldsOf{"name": "alice", "users": []any{"a", "b"}}})),
		"only trusted programs":            all(drop("spec.rules"), set("spec.trustedAutomation", []any{fieldsOf{"user": "a", "may": []any{"RestartPods"}}})),
		"only other workloads":             all(drop("spec.rules"), set("spec.unmanagedWorkloads.action", "Report")),
		"only break-glass":                 all(drop("spec.rules"), set("spec.breakGlass.groups", []any{"sre"})),
		"only known authors":               all(drop("spec.rules"), set("spec.unknownAuthorPolicy", "Deny")),
		"a level for Pods":                 set("spec.requirements.podSecurity", "restricted"),
		"a person with two accounts":       set("spec.people", []any{map[string]any{"name": "alice", "users": []any{"a", "b"}}}),
	})
	wantsEveryRuleTested(t, "approvalpolicies", refusals)
}

const (
	namesNobody     = "the rule names no approvers: add users or groups, or set approvers to RBAC"
	requiresNothing = "the policy requires nothing: add rules, or a restriction such as requirements, windows or changeFreeze"
	either          = "an exclusion needs either schedule and duration, or from and to"
)

func window(schedule, duration string) map[string]any {
	return map[string]any{"schedule": schedule, "duration": duration}
}

func windows(kind string, list ...any) func(*unstructured.Unstructured) {
	return set("spec.windows", map[string]any{kind: list})
}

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
		return first("spec.rules", field, value)
	}
	return []schemaCase{
		{"no spec", drop("spec"), "spec: Required value"},
		{"no rules", set("spec.rules", []any{}), requiresNothing},
		{"rules left out", drop("spec.rules"), requiresNothing},
		{"no rules and an empty change freeze", all(drop("spec.rules"), set("spec.changeFreeze.reason", "")), "spec.changeFreeze.reason"},
		{"rules without an effect", set("spec.promotion", "WithoutApproval"), "a policy with rules always requires their approvals: remove promotion"},
		{"a trusted program with a star", set("spec.trustedAutomation", []any{map[string]any{"user": "system:*", "may": []any{"RestartPods"}}}), "write one exact user"},
		{"a change freeze with a line break", set("spec.changeFreeze.reason", "a\nb"), "spec.changeFreeze.reason"},
		{"a change freeze with a control character", set("spec.changeFreeze.reason", "a\x1b[2J"), "spec.changeFreeze.reason"},
		{"attestations of nothing", set("spec.requirements.attestations", fieldsOf{"publicKeys": []any{"key"}}), "attestations requires nothing"},
		{"an unknown level for Pods", set("spec.requirements.podSecurity", "privileged"), "spec.requirements.podSecurity: Unsupported value"},
		{"a change freeze that is too long", set("spec.changeFreeze.reason", strings.Repeat("x", 257)), "spec.changeFreeze.reason"},
		{"windows that are empty", set("spec.windows", map[string]any{"timeZone": "UTC"}), "windows is empty: add allow or exclude"},
		{"windows with empty lists", set("spec.windows", map[string]any{"allow": []any{}, "exclude": []any{}}), "windows is empty: add allow or exclude"},
		{"too many windows", windows("allow", many(17, window("0 9 * * *", "8h"))...), "must have at most 16 items"},
		{"too many exclusions", windows("exclude", many(33, window("0 9 * * *", "8h"))...), "must have at most 32 items"},
		{"a window that is too short", windows("allow", window("0 9 * * *", "59s")), "the duration of a window must be from 1m to 744h, for example 8h"},
		{"a window that is too long", windows("allow", window("0 9 * * *", "745h")), "the duration of a window must be from 1m to 744h, for example 8h"},
		{"a window without a schedule", windows("allow", map[string]any{"duration": "8h"}), "schedule: Required value"},
		{"a window without a duration", windows("allow", map[string]any{"schedule": "0 9 * * *"}), "duration: Required value"},
		{"a schedule that is too short", windows("allow", window("* * * *", "8h")), "spec.windows.allow[0].schedule"},
		{"an exclusion that is empty", windows("exclude", map[string]any{}), either},
		{"an exclusion without a duration", windows("exclude", map[string]any{"schedule": "0 9 * * *"}), either},
		{"an exclusion without an end", windows("exclude", map[string]any{"from": "2026-12-21T00:00:00Z"}), either},
		{"an exclusion of both kinds", windows("exclude", map[string]any{"schedule": "0 9 * * *", "duration": "1h", "from": "2026-12-21T00:00:00Z", "to": "2026-12-22T00:00:00Z"}), either},
		{"an exclusion that is too short", windows("exclude", window("0 9 * * *", "59s")), "the duration of an exclusion must be from 1m to 744h, for example 48h"},
		{"an exclusion that is too long", windows("exclude", window("0 9 * * *", "745h")), "the duration of an exclusion must be from 1m to 744h, for example 48h"},
		{"an exclusion that ends before it begins", windows("exclude", map[string]any{"from": "2026-12-21T00:00:00Z", "to": "2026-12-21T00:00:00Z"}), "to must be later than from"},
		{"a time zone that is a path", all(windows("allow", window("0 9 * * *", "8h")), set("spec.windows.timeZone", "../UTC")), "spec.windows.timeZone"},
		{"an invalid unknownAuthorPolicy", set("spec.unknownAuthorPolicy", "Ignore"), "spec.unknownAuthorPolicy"},
		{"no namespaces", set("spec.namespaces", []any{}), "spec.namespaces: Invalid value"},
		{"namespaces left out", drop("spec.namespaces"), "spec.namespaces: Required value"},
		{"a namespace that is an expression", set("spec.namespaces", []any{"prod.*"}), "should match '^[a-z0-9*]"},
		{"an empty namespace", set("spec.namespaces", []any{""}), "spec.namespaces[0]"},
		{"too many namespaces", set("spec.namespaces", names(65)), "must have at most 64 items"},
		{"a namespace twice", set("spec.namespaces", []any{"a", "a"}), "Duplicate value"},
		{"too many rules", set("spec.rules", objects(17, map[string]any{"requiredApprovals": int64(1), "groups": []any{"qa"}})), "must have at most 16 items"},
		{"a rule twice", set("spec.rules", []any{
			map[string]any{"name": "qa", "requiredApprovals": int64(1), "groups": []any{"qa"}},
			map[string]any{"name": "qa", "requiredApprovals": int64(1), "groups": []any{"qa"}}}), "Duplicate value"},
		{"a rule without approvers", rule("groups", nil), namesNobody},
		{"code reviews without reviewers", rule("codeReviews", map[string]any{}), "codeReviews names no reviewers"},
		{"a rule with empty groups", rule("groups", []any{}), namesNobody},
		{"a rule with empty users", all(rule("groups", nil), rule("users", []any{})), namesNobody},
		{"a rule not by RBAC", all(rule("groups", nil), rule("approvers", "Listed")), namesNobody},
		{"a rule without a name", rule("name", nil), "name: Required value"},
		{"a rule's name with a space", rule("name", "the qa"), "spec.rules[0].name"},
		{"a rule of zero seats", rule("requiredApprovals", int64(0)), "spec.rules[0].requiredApprovals"},
		{"a rule without a count", rule("requiredApprovals", nil), "requiredApprovals: Required value"},
		{"a rule of too many seats", rule("requiredApprovals", int64(17)), "spec.rules[0].requiredApprovals"},
		{"an empty group", rule("groups", []any{""}), "spec.rules[0].groups[0]"},
		{"too long a group", rule("groups", []any{long}), "spec.rules[0].groups[0]"},
		{"too many groups", rule("groups", names(65)), "must have at most 64 items"},
		{"too many users", rule("users", names(65)), "must have at most 64 items"},
		{"Deny with a start before the approval", set("spec.unmanagedWorkloads.action", "Deny"), "set requirements.start to AfterApproval"},
		{"an exception for a tag", set("spec.unmanagedWorkloads.except", []any{fieldsOf{"name": "db", "images": []any{"postgres:17"}}}), "write IMAGE@sha256:DIGEST"},
		{"validFor too short", set("spec.validFor", "59s"), "validFor must be from 1m to 720h, for example 24h"},
		{"validFor too long", set("spec.validFor", "721h"), "validFor must be from 1m to 720h, for example 24h"},
		{"validFor negative", set("spec.validFor", "-24h"), "validFor must be from 1m to 720h, for example 24h"},
		{"a person without accounts", set("spec.people", []any{map[string]any{"name": "alice", "users": []any{}}}), "spec.people[0].users"},
		{"break-glass for nobody", set("spec.breakGlass", map[string]any{"groups": []any{}}), "spec.breakGlass.groups"},
		{"break-glass without groups", set("spec.breakGlass", map[string]any{"reviewWithin": "1h"}), "groups: Required value"},
		{"break-glass for too many groups", set("spec.breakGlass", map[string]any{"groups": names(17)}), "must have at most 16 items"},
		{"break-glass for an empty group", set("spec.breakGlass", map[string]any{"groups": []any{""}}), "spec.breakGlass.groups[0]"},
		{"reviewWithin too short", set("spec.breakGlass", map[string]any{"groups": []any{"sre"}, "reviewWithin": "59s"}), "breakGlass.reviewWithin must be from 1m to 720h, for example 48h"},
		{"reviewWithin too long", set("spec.breakGlass", map[string]any{"groups": []any{"sre"}, "reviewWithin": "721h"}), "breakGlass.reviewWithin must be from 1m to 720h, for example 48h"},
		{"an unknown field", set("spec.approvers", int64(2)), `unknown field "spec.approvers"`},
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

func checks(stage string, list ...any) func(*unstructured.Unstructured) {
	return set("spec.checks", map[string]any{stage: list})
}

func service(name, preview string) map[string]any {
	s := map[string]any{"name": name}
	if preview != "" {
		s["previewName"] = preview
	}
	return s
}

func servicesAre(list ...any) func(*unstructured.Unstructured) { return set("spec.services", list) }

func TestReleaseSchema(t *testing.T) {
	plane := policyPool.join(t)
	o := object(t, releaseText("checked"))
	stamp(email("admin"), "system:certificate")(o)
	o.SetNamespace(plane.newNamespace(t))
	admitted := goodChecks()
	for _, sample := range manifests(t, "samples/checks") {
		admitted["the checks of the sample "+sample.GetName()] = set("spec.checks", sample.Object["spec"].(map[string]any)["checks"])
	}
	maps.Copy(admitted, goodPorts())
	maps.Copy(admitted, goodWorkloads())
	maps.Copy(admitted, map[string]func(*unstructured.Unstructured){
		"as it is":                                   func(*unstructured.Unstructured) {},
		"the longest name":                           set("metadata.name", strings.Repeat("n", 63)),
		"a preview with another name":                servicesAre(service("a", "a-next"), service("a-preview", "b-next")),
		"timeout as long as period":                  checks("prePromotion", check(map[string]any{"periodSeconds": int64(3), "timeoutSeconds": int64(3)})),
		"timeout as long as period after the switch": checks("postPromotion", check(map[string]any{"periodSeconds": int64(3), "timeoutSeconds": int64(3)})),
		"a named port":                               checks("prePromotion", check(map[string]any{"http": map[string]any{"port": "http", "path": "/a?b=c"}})),
		"replicas at their bounds":                   set("spec.replicas", int64(10000)),
		"one preview Pod":                            set("spec.previewReplicas", int64(1)),
		"more previews than replicas":                set("spec.previewReplicas", int64(10000)),
		"no scale-down delay":                        set("spec.scaleDownDelaySeconds", int64(0)),
		"the maximum number of Services":             servicesAre(objects(8, nil)...),
		"no grace at all":                            set("spec.readinessGraceSeconds", int64(0)),
	})
	refusals := tryCases(t, plane, o, slices.Concat(releaseCases(), portCases(), workloadCases()), admitted)
	wantsEveryRuleTested(t, "releases", slices.Concat(refusals, tryStatus(t, plane, o)))
}

func releaseCases() []schemaCase {
	oneCheck := func(field string, value any) func(*unstructured.Unstructured) {
		return checks("prePromotion", check(map[string]any{field: value}))
	}
	http := func(path string) func(*unstructured.Unstructured) {
		return oneCheck("http", map[string]any{"port": int64(80), "path": path})
	}
	return append(checkCases(), []schemaCase{
		{"too long a name", set("metadata.name", strings.Repeat("n", 64)), "the name of a Release can have at most 63 characters: choose a shorter name"},
		{"no Services", set("spec.services", []any{}), "spec.services: Invalid value"},
		{"too many Services", servicesAre(objects(33, nil)...), "must have at most 32 items"},
		{"a Service twice", servicesAre(service("a", ""), service("a", "")), "Duplicate value"},
		{"an invalid Service name", servicesAre(service("A_b", "")), "spec.services[0].name"},
		{"too long a name of a Service", servicesAre(service(strings.Repeat("s", 64), "")), "spec.services[0].name"},
		{"a step that runs nothing", set("spec.prePromotionJobs", []any{fieldsOf{"name": "a"}}),
			"a pre-promotion Job needs either command or args, which run in a workload's Pod template, or jobRef"},
		{"a container without a command", set("spec.prePromotionJobs", []any{fieldsOf{"name": "a", "container": "app", "job": fieldsOf{"template": fieldsOf{}}}}),
			"workload, container and skipInitContainers need command or args: remove them, or remove job.template and jobRef"},
		{"a preview that is the Service", servicesAre(service("a", "a")), "services[].previewName must differ from services[].name"},
		{"a preview that is another Service", servicesAre(service("a", "b"), service("b", "")), "services[].previewName is the name of an active Service: choose another name, or remove it to get <name>-preview"},
		{"sec/165 two Services with one preview", servicesAre(service("a", "p"), service("b", "p")), "two Services have the same preview Service: give each its own services[].previewName"},
		{"sec/165 a preview with the default name of another", servicesAre(service("a", "b-preview"), service("b", "")), "two Services have the same preview Service: give each its own services[].previewName"},
		{"a preview that would be another Service", servicesAre(service("a", ""), service("a-preview", "x")), "the default preview name <name>-preview is the name of an active Service: set services[].previewName to another name"},
		{"negative replicas", set("spec.replicas", int64(-1)), "spec.replicas"},
		{"negative replicas", set("spec.replicas", int64(-1)), "spec.replicas"},
		{"too many replicas", set("spec.replicas", int64(10001)), "spec.replicas"},
		{"fewer than no preview Pods", set("spec.previewReplicas", int64(-1)), "spec.previewReplicas in body should be greater than or equal to 0"},
		{"too many preview Pods", set("spec.previewReplicas", int64(10001)), "spec.previewReplicas in body should be less than or equal to 10000"},
		{"no observation", set("spec.observationSeconds", int64(0)), "spec.observationSeconds"},
		{"negative scaleDownDelaySeconds", set("spec.scaleDownDelaySeconds", int64(-1)), "spec.scaleDownDelaySeconds"},
		{"too short a deadline", set("spec.progressDeadlineSeconds", int64(9)), "spec.progressDeadlineSeconds"},
		{"negative minReadySeconds", set("spec.minReadySeconds", int64(-1)), "spec.minReadySeconds"},
		{"negative grace", set("spec.readinessGraceSeconds", int64(-1)), "spec.readinessGraceSeconds"},
		{"a check without a port", oneCheck("http", map[string]any{"path": "/"}), "port: Required value"},
		{"a check's name with a space", oneCheck("name", "a b"), "spec.checks.prePromotion[0].name"},
		{"a path that is relative", http("healthz"), "spec.checks.prePromotion[0].http.path"},
		{"a path with a line break", http("/a\nHost: b"), "spec.checks.prePromotion[0].http.path"},
		{"no period", oneCheck("periodSeconds", int64(0)), "periodSeconds"},
		{"no failure allowed", oneCheck("failureThreshold", int64(0)), "failureThreshold"},
		{"too many successes", oneCheck("successThreshold", int64(101)), "successThreshold"},
		{"too many checks", checks("prePromotion", objects(17, map[string]any{"http": map[string]any{"port": int64(80)}})...), "must have at most 16 items"},
		{"a check twice", checks("postPromotion", check(nil), check(nil)), "Duplicate value"},
		{"an unknown field", set("spec.observeSecond", int64(5)), `unknown field "spec.observeSecond"`},
		{"a template that is no object", set("spec.template", "x"), "spec.template in body must be of type object"},
	}...)
}

// "kubectl delete all --all -n NAMESPACE" must not delete the policies of the whole cluster.
func TestOnlyNamespacedKindsAreInAll(t *testing.T) {
	for _, crd := range manifests(t, "crd") {
		scope, _, _ := unstructured.NestedString(crd.Object, "spec", "scope")
		categories, _, _ := unstructured.NestedStringSlice(crd.Object, "spec", "names", "categories")
		if scope != "Namespaced" && slices.Contains(categories, "all") {
			t.Errorf("%s is in category all", crd.GetName())
		}
	}
}
