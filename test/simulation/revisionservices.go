// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

// revisionServiceInfix follows the name of the listed Service in the name of a revision Service.
const revisionServiceInfix = "-countersign-"

func isRevisionService(o client.Object) bool {
	return o != nil && kindOf(o) == kindService && o.GetLabels()[v1alpha2.RoleLabel] == v1alpha2.RoleRevision
}

func (s *sim) revisionServices() []*corev1.Service {
	return live(s, kindService, func(svc *corev1.Service) bool { return isRevisionService(svc) })
}

// mutate is what the API server and the webhooks change in any write.
func (s *sim) mutate(actor string, before, after client.Object) client.Object {
	if before == nil && isRevisionService(after) {
		s.assignClusterIP(after.(*corev1.Service))
	}
	return s.admitBudget(actor, before, after)
}

// assignClusterIP chooses among the first three free addresses, so that another Service soon gets the address of a deleted one.
func (s *sim) assignClusterIP(svc *corev1.Service) {
	others := s.revisionServices()
	var free []string
	for n := 1; len(free) < 3; n++ {
		address := fmt.Sprintf("10.96.0.%d", n)
		if !slices.ContainsFunc(others, func(other *corev1.Service) bool { return other.Spec.ClusterIP == address }) {
			free = append(free, address)
		}
	}
	svc.Spec.ClusterIP = free[s.parts.calls.rng.IntN(len(free))]
	svc.Spec.ClusterIPs = []string{svc.Spec.ClusterIP}
}

// collectRevisionServices deletes those that a deleted Release has given to Deployments and Pods, after the last of these.
func (s *sim) collectRevisionServices() {
	isExistingPod := func(owner metav1.OwnerReference) bool {
		pod := s.server.get(sourceKey(kindPod, owner.Name))
		return owner.Kind == "Pod" && pod != nil && pod.GetUID() == owner.UID
	}
	for _, svc := range s.revisionServices() {
		if len(svc.OwnerReferences) > 0 && s.unowned(svc) && !slices.ContainsFunc(svc.OwnerReferences, isExistingPod) {
			s.seen.add("revision Services deleted after their owners")
			s.must(s.server.remove("garbage-collector", keyOf(svc), nil))
		}
	}
}

// drainCalls gives a deleted Pod with aliases its grace period, of which it uses a few seconds. The operator waits for no Pod without one.
func (s *sim) drainCalls(p *corev1.Pod) {
	if len(p.Spec.HostAliases) == 0 || !s.parts.calls.chance(700) {
		return
	}
	s.pods[p.Name].endsAt = s.clock.Add(seconds(1 + s.parts.calls.rng.IntN(8)))
	s.must(s.server.limitGracePeriod("deployment-controller", keyOf(p), *p.Spec.TerminationGracePeriodSeconds))
}

// toggleRevisionServices sometimes changes the setting, and nothing else.
func (s *sim) toggleRevisionServices() {
	if s.parts.calls.chance(s.weather.edit / 6) {
		_ = s.edit(dave, func(rel *v1alpha2.Release) { rel.Spec.RevisionServices = !rel.Spec.RevisionServices })
	}
}

// addressesOf describes the aliases in a template.
func addressesOf(template *corev1.PodTemplateSpec) string {
	var text strings.Builder
	for _, a := range aliasesIn(template) {
		fmt.Fprintf(&text, " %s=%s", a.service, a.address)
	}
	return text.String()
}
