// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/integration/harness"
)

func goodWorkloads() map[string]func(*unstructured.Unstructured) {
	return map[string]func(*unstructured.Unstructured){
		"no preview Pods":                         harness.Set("spec.previewReplicas", int64(0)),
		"a template without Services":             harness.WithoutServices,
		"a workload name with a dot":              harness.WorkloadsAre(harness.WorkloadWith("legacy.shop", "kind", "Deployment")),
		"the longest workload name":               harness.WorkloadsAre(harness.WorkloadWith(strings.Repeat("n", 63))),
		"the most workloads":                      harness.WorkloadsAre(objects(80, nil)...),
		"only an in-place Deployment":             harness.All(harness.WithoutServices, harness.WorkloadsAre(harness.WorkloadWith("mail", "strategy", "InPlace"))),
		"only a StatefulSet":                      harness.All(harness.WithoutServices, harness.WorkloadsAre(harness.WorkloadWith("db", "kind", "StatefulSet"))),
		"only a CronJob":                          harness.All(harness.WithoutServices, harness.WorkloadsAre(harness.WorkloadWith("report", "kind", "CronJob"))),
		"a CronJob with the name of a Deployment": harness.WorkloadsAre(harness.WorkloadWith("shop"), harness.WorkloadWith("shop", "kind", "CronJob")),
		"all fields of a template":                harness.All(harness.Set("spec.strategy", "BlueGreen"), harness.Set("spec.startBeforeApproval", true)),
		"an in-place template without Services":   harness.All(harness.WithoutServices, harness.Set("spec.strategy", "InPlace")),
		"hooks that run immediately":              harness.Set("spec.immediateHooks", []any{"backup", "dump-*"}),
		"all fields of workloads": harness.WorkloadsAre(
			harness.WorkloadWith("shop", "strategy", "BlueGreen", "optional", false, "startBeforeApproval", true, "replicas", int64(0)),
			harness.WorkloadWith("mail", "strategy", "InPlace", "optional", true, "replicas", int64(10000)),
			harness.WorkloadWith("db", "kind", "StatefulSet", "strategy", "InPlace", "optional", true, "reversibleImages", true),
			harness.WorkloadWith("report", "kind", "CronJob", "strategy", "InPlace", "optional", true, "suspend", true),
		),
	}
}

func workloadCases() []schemaCase {
	const (
		oneForm      = "set either spec.workloads, which lists your Deployments, StatefulSets and CronJobs, or spec.template"
		needsService = "a blue/green workload needs a Service: list it in spec.services, or give the workload the strategy InPlace"
		ownReplicas  = "a StatefulSet is always updated in place, and keeps its own replicas: remove strategy and replicas"
		wrongKind    = "replicas is for a Deployment, and suspend for a CronJob: remove the field, or correct the kind"
	)
	one := func(pairs ...any) func(*unstructured.Unstructured) {
		return harness.WorkloadsAre(harness.WorkloadWith("shop", pairs...))
	}
	inPlace := harness.WorkloadWith("mail", "strategy", "InPlace")
	return []schemaCase{
		{"nothing to run", harness.Drop("spec.template"), oneForm},
		{"a template and workloads", harness.ListsInPlace("mail"), oneForm},
		{"no workloads", harness.WorkloadsAre(), "spec.workloads: Invalid value"},
		{"too many workloads", harness.WorkloadsAre(objects(81, nil)...), "must have at most 80 items"},
		{"a workload without a name", harness.WorkloadsAre(harness.FieldsOf{}), "spec.workloads[0].name: Required value"},
		{"an invalid workload name", one("name", "A_b"), "spec.workloads[0].name"},
		{"too long a workload name", one("name", strings.Repeat("n", 64)), "spec.workloads[0].name"},
		{"a DaemonSet", one("kind", "DaemonSet"), "spec.workloads[0].kind: Unsupported value"},
		{"a blue/green StatefulSet", one("kind", "StatefulSet", "strategy", "BlueGreen"), ownReplicas},
		{"a StatefulSet with replicas", one("kind", "StatefulSet", "replicas", int64(1)), ownReplicas},
		{"a suspended StatefulSet", one("kind", "StatefulSet", "suspend", true), wrongKind},
		{"reversible images of a Deployment", one("reversibleImages", true), "reversibleImages is for a StatefulSet"},
		{"an unknown strategy", one("strategy", "Canary"), "spec.workloads[0].strategy: Unsupported value"},
		{"negative replicas of a workload", one("replicas", int64(-1)), "spec.workloads[0].replicas"},
		{"the default strategy without Services", harness.All(harness.WithoutServices, harness.WorkloadsAre(inPlace, harness.WorkloadWith("shop"))), needsService},
		{"BlueGreen without Services", harness.All(harness.WithoutServices, one("strategy", "BlueGreen")), needsService},
		{"a blue/green template without Services", harness.All(harness.WithoutServices, harness.Set("spec.strategy", "BlueGreen")), "or remove spec.strategy"},
		{"the strategy of a template with workloads", harness.All(one(), harness.Set("spec.strategy", "InPlace")), "are for spec.template"},
		{"the start of a template with workloads", harness.All(one(), harness.Set("spec.startBeforeApproval", true)), "are for spec.template"},
		{"a wildcard for all hooks", harness.Set("spec.immediateHooks", []any{"*"}), "spec.immediateHooks[0]"},
		{"a blue/green CronJob", one("kind", "CronJob", "strategy", "BlueGreen"), "a CronJob is always updated in place: remove its strategy"},
		{"a CronJob with replicas", one("kind", "CronJob", "replicas", int64(1)), wrongKind},
		{"a suspended Deployment", one("suspend", true), wrongKind},
		{"only optional workloads", one("optional", true), "all workloads are optional: remove optional from the workload"},
		{"checks without Services", harness.All(harness.Drop("spec.services"), harness.Checks("prePromotion", check(nil))), "or remove spec.checks"},
	}
}
