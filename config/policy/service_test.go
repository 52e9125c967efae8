// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policy

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// guarded are the fields of a Service that people cannot change while it belongs to a Release. They
// decide where its traffic goes and which traffic it receives.
var guarded = []string{
	"selector", "ports", "type", "externalName", "externalIPs", "publishNotReadyAddresses", "clusterIP", "clusterIPs",
	"ipFamilies", "ipFamilyPolicy", "loadBalancerIP", "loadBalancerClass", "internalTrafficPolicy",
}

// TestEveryServiceField fails if Kubernetes adds a field to Services. service-guard refuses changes
// of that field until somebody adds it to one of the lists.
func TestEveryServiceField(t *testing.T) {
	manifest, err := Files.ReadFile("service-guard.yaml")
	if err != nil {
		t.Fatal(err)
	}
	list := regexp.MustCompile(`(?s)- name: changeable\n.*?\[(.*?)\]`).FindSubmatch(manifest)
	if list == nil {
		t.Fatal("service-guard.yaml has no variable free")
	}
	var free []string
	for _, quoted := range regexp.MustCompile(`'(\w+)'`).FindAllSubmatch(list[1], -1) {
		free = append(free, string(quoted[1]))
	}
	var fields []string
	for field := range reflect.TypeFor[corev1.ServiceSpec]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		fields = append(fields, name)
		if slices.Contains(free, name) == slices.Contains(guarded, name) {
			t.Errorf("sec/84: spec.%s of a Service is on both lists or on none: may people change it?", name)
		}
	}
	for _, name := range slices.Concat(free, guarded) {
		if !slices.Contains(fields, name) {
			t.Errorf("a Service has no field spec.%s", name)
		}
	}
}
