// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import "github.com/countersign/countersign/controllers/rules/explain/jsondiff"

// defaults has the values that the API server fills in, by the name of a field's parent and of the field.
var defaults = func() map[[2]string]jsondiff.Value {
	all := map[[2]string]jsondiff.Value{
		{"", "concurrencyPolicy"}:                 `"Allow"`,
		{"", "failedJobsHistoryLimit"}:            `1`,
		{"", "successfulJobsHistoryLimit"}:        `3`,
		{"", "strategy"}:                          `{"rollingUpdate":{"maxSurge":"25%","maxUnavailable":"25%"},"type":"RollingUpdate"}`,
		{"spec", "dnsPolicy"}:                     `"ClusterFirst"`,
		{"spec", "restartPolicy"}:                 `"Always"`,
		{"spec", "schedulerName"}:                 `"default-scheduler"`,
		{"spec", "securityContext"}:               `{}`,
		{"spec", "terminationGracePeriodSeconds"}: `30`,
		{"ports", "protocol"}:                     `"TCP"`,
		{"httpGet", "scheme"}:                     `"HTTP"`,
		{"fieldRef", "apiVersion"}:                `"v1"`,
	}
	for _, parent := range []string{"", "template", "jobTemplate"} {
		all[[2]string{parent, "metadata"}] = `{}`
	}
	for _, parent := range []string{"containers", "initContainers"} {
		all[[2]string{parent, "imagePullPolicy"}] = `"IfNotPresent"`
		all[[2]string{parent, "resources"}] = `{}`
		all[[2]string{parent, "terminationMessagePath"}] = `"/dev/termination-log"`
		all[[2]string{parent, "terminationMessagePolicy"}] = `"File"`
	}
	for _, parent := range []string{"livenessProbe", "readinessProbe", "startupProbe"} {
		all[[2]string{parent, "failureThreshold"}] = `3`
		all[[2]string{parent, "periodSeconds"}] = `10`
		all[[2]string{parent, "successThreshold"}] = `1`
		all[[2]string{parent, "timeoutSeconds"}] = `1`
	}
	for _, parent := range []string{"configMap", "secret", "projected", "downwardAPI"} {
		all[[2]string{parent, "defaultMode"}] = `420`
	}
	return all
}()

// WithoutDefaults returns both versions of a section as results of jsondiff.Tree, without the fields that only state a default
// of Kubernetes. A version is nil if its revision lacks the section.
//
// It hides no difference. For example, if imagePullPolicy changes from Always to the default, both versions keep that field.
//
//guard:i1
func (s Section) WithoutDefaults() (before, after any) {
	before = jsondiff.Tree(s.before)
	after = jsondiff.Tree(s.after)
	removeDefaults("", before, after)
	return before, after
}

// removeDefaults changes two versions of the field with a name in place. One of them can be nil.
//
//guard:i1
func removeDefaults(name string, before, after any) {
	switch after := after.(type) {
	case nil:
		if before != nil {
			removeDefaults(name, nil, before) // the direction makes no difference
		}

	case []any:
		oldList, _ := before.([]any)
		_, oldItems := jsondiff.IndexItems(oldList)
		_, newItems := jsondiff.IndexItems(after)
		removeDefaultsOfChildren(oldItems, newItems, func(string) string { return name })

	case map[string]any:
		oldObject, hasBoth := before.(map[string]any)
		for key := range after {
			if isDefault(name, key, after) && (!hasBoth || isDefault(name, key, oldObject)) {
				delete(oldObject, key)
				delete(after, key)
			}
		}
		removeDefaultsOfChildren(oldObject, after, func(key string) string { return key })
	}
}

func removeDefaultsOfChildren(before, after map[string]any, nameOf func(key string) string) {
	for key, child := range after {
		removeDefaults(nameOf(key), before[key], child)
	}
	for key, child := range before {
		if after[key] == nil {
			removeDefaults(nameOf(key), child, nil)
		}
	}
}

//guard:i1
func isDefault(parent, key string, object map[string]any) bool {
	if parent == "spec" && key == "serviceAccount" { // the API server copies serviceAccountName into this deprecated field
		return jsondiff.ValueOf(object[key]) == jsondiff.ValueOf(object["serviceAccountName"])
	}
	value, hasDefault := defaults[[2]string{parent, key}]
	return hasDefault && jsondiff.ValueOf(object[key]) == value
}
