// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
)

// judgeAliases holds if the name backend leads each serving frontend to the Pods that serve as the backend. Its /etc/hosts must have
// that name only if the frontend callsOwnBackend.
func judgeAliases(s snapshot, callsOwnBackend bool) (findings []finding) {
	callers := s.podsBehind(s["Service "+frontend])
	if callsOwnBackend && len(callers) == 0 {
		return []finding{{judge: mixedVersions, object: "Service " + frontend, details: []string{"has no ready Pod"}}}
	}
	want := sets.KeySet(s.podsBehind(s["Service "+backend]))
	for _, pod := range callers {
		ip := aliasOf(pod, backend)
		reached := sets.KeySet(s.podsBehind(s.serviceAt(ip)))
		var detail string
		switch {
		case !callsOwnBackend && ip != "":
			detail = "has an alias for the backend without the setting"
		case callsOwnBackend && (len(reached) == 0 || !reached.Equal(want)):
			detail = fmt.Sprintf("calls %q with the Pods %s, but the backend has %s", ip, sets.List(reached), sets.List(want))
		default:
			continue
		}
		findings = append(findings, finding{judge: mixedVersions, object: idOf(pod), details: []string{detail}})
	}
	return findings
}

// aliasOf returns the address that the kubelet writes into a Pod's /etc/hosts for a name. It is empty if there is none.
func aliasOf(pod *corev1.Pod, hostname string) string {
	for _, alias := range pod.Spec.HostAliases {
		if slices.Contains(alias.Hostnames, hostname) {
			return alias.IP
		}
	}
	return ""
}

// serviceAt returns the Service with a cluster IP, or nil.
func (s snapshot) serviceAt(ip string) *corev1.Service {
	for _, service := range objectsOf[*corev1.Service](s) {
		if ip != "" && service.Spec.ClusterIP == ip {
			return service
		}
	}
	return nil
}

// podsBehind returns the ready Pods of a Service by their names. The Service can be nil.
func (s snapshot) podsBehind(object any) map[string]*corev1.Pod {
	pods := map[string]*corev1.Pod{}
	if service, _ := object.(*corev1.Service); service != nil {
		for _, endpoints := range s.endpointsOf(service) {
			for _, e := range endpoints {
				pods[e.pod.Name] = e.pod
			}
		}
	}
	return pods
}

func TestOnlyAFrontendWithoutTheSettingMayMixVersions(t *testing.T) {
	without := firstValues()
	with := firstValues()
	with.setTags("v2")
	with.RevisionServices = true
	u := newUsers(nil, "", nil)
	u.expect(without, with)
	for response, want := range map[string]bool{
		"frontend v1 s1 p1 + backend v2 s1 p1": false,
		"frontend v2 s1 p1 + backend v2 s1 p1": false,
		"frontend v2 s1 p1 + backend v1 s1 p1": true,
	} {
		if got := u.isMixed(response, time.Now()); got != want {
			t.Errorf("isMixed(%q) = %t", response, got)
		}
	}
}
