// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package helmrelease

import (
	"fmt"
	"strings"
	"testing"
)

func TestMayHave(t *testing.T) {
	for manifests, want := range map[string]bool{
		"kind: Secret\n---\nkind: Service\nmetadata: {name: api}":                           true,
		"kind: List\nitems: [{kind: Service, metadata: {name: 'api'}}]":                     true,
		"kind: Service\nmetadata: {name: api":                                               true,
		"kind: Service\nmetadata: {name: api-v2}\n---\nkind: Secret\nmetadata: {name: api}": false,
		"kind: ServiceAccount\nmetadata: {name: api}":                                       false,
	} {
		if got := MayHave(manifests, "Service", "api"); got != want {
			t.Errorf("got %t for:\n%s", got, manifests)
		}
	}
}

func TestAFailedUpgradeIsNotCurrent(t *testing.T) {
	for status, want := range map[string]int{"deployed": 7, "pending-upgrade": 7, "failed": 0, "superseded": 0, "uninstalling": 0} {
		if got := CurrentVersion(map[string]string{"status": status, "version": "7"}); got != want {
			t.Errorf("%s has the version %d", status, got)
		}
	}
}

func TestObjectsInEachFormOfAManifest(t *testing.T) {
	const manifests = `kind: Deployment
metadata: {name: plain}
---
kind: List
items: [{kind: Service, metadata: {name: other}}, {kind: Deployment, metadata: {name: listed}}]
---
{"kind": "Deployment", "metadata": {"name": "json"}}
---
kind: HorizontalPodAutoscaler
spec: {scaleTargetRef: {kind: Deployment, name: plain}}`
	type named struct{ Metadata struct{ Name string } }
	if got, want := fmt.Sprint(Objects[named](manifests, "Deployment")), "[{{plain}} {{listed}} {{json}}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestObjectsOfAForgedListAreLimited(t *testing.T) {
	list := "kind: List\nitems: [&a {kind: Release}" + strings.Repeat(",*a", 1000) + "]"
	if got := len(Objects[struct{}](list, "Release")); got != maxObjects {
		t.Errorf("got %d objects, want %d", got, maxObjects)
	}
}
