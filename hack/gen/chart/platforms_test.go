// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// everything are the values with which the chart creates each of its objects.
const everything = `
web: {enabled: true, url: 'https://a.example.com', issuer: 'https://b.example.com', clientID: c}
firstPolicy: {groups: [qa]}
serviceMonitor: {enabled: true}
prometheusRule: {enabled: true}
dashboard: {enabled: true}
`

func TestEachObjectHasTheCommonLabels(t *testing.T) {
	without := mustRender(t, everything)
	for key, o := range mustRender(t, everything+"commonLabels: {team: '7'}") {
		labels, _ := at(o, "metadata.labels").(map[string]any)
		own, _ := at(without[key], "metadata.labels").(map[string]any)
		if labels["team"] != "7" || len(labels) != len(own)+1 {
			t.Errorf("%s has the labels %v, want team and %v", key, labels, own)
		}
		if got, want := fmt.Sprint(at(o, "spec.selector")), fmt.Sprint(at(without[key], "spec.selector")); got != want {
			t.Errorf("%s has the selector %s, want %s, because an upgrade cannot change it", key, got, want)
		}
	}
}

// OpenShift gives each namespace its own range of user IDs. Its constraint restricted-v2 refuses a Pod
// that chooses IDs itself, and everything that the Pod Security level restricted refuses.
func TestPodsFitOpenShift(t *testing.T) {
	deployments := 0
	for key, o := range mustRender(t, everything+"platform: openshift") {
		if o["kind"] != "Deployment" {
			continue
		}
		deployments++
		for path, want := range map[string]string{
			pod + "securityContext":       "map[runAsNonRoot:true seccompProfile:map[type:RuntimeDefault]]",
			container + "securityContext": "map[allowPrivilegeEscalation:false capabilities:map[drop:[ALL]] readOnlyRootFilesystem:true]",
			pod + "hostNetwork":           "<nil>",
		} {
			if got := fmt.Sprint(at(o, path)); got != want {
				t.Errorf("%s has %s at %s, want %s", key, got, path, want)
			}
		}
	}
	if deployments != 3 {
		t.Errorf("the chart has %d Deployments, want 3", deployments)
	}
}

// GKE Autopilot refuses webhooks for all resources or for those of the nodes. GKE can also refuse bindings to the
// groups that include every Google account.
func TestWebhooksAndBindingsFitGKE(t *testing.T) {
	refused := []string{"*", "*/*", "nodes", "persistentvolumes", "certificatesigningrequests", "tokenreviews", "subjectaccessreviews"}
	objects := mustRender(t, everything+"platform: gke")
	for _, webhook := range at(objects["MutatingWebhookConfiguration <nil>/countersign"], "webhooks").([]any) {
		for _, rule := range at(webhook, "rules").([]any) {
			for _, name := range slices.Concat(at(rule, "apiGroups").([]any), at(rule, "resources").([]any)) {
				if slices.Contains(refused, name.(string)) {
					t.Errorf("webhook %s has a rule for %s", at(webhook, "name"), name)
				}
			}
		}
	}
	for key, o := range objects {
		if subjects := fmt.Sprint(o["subjects"]); strings.Contains(subjects, "name:system:") {
			t.Errorf("%s has the subjects %s", key, subjects)
		}
	}
}
