// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

func TestPartsRunAsShipped(t *testing.T) {
	for _, part := range []struct{ file, flag string }{{"operator.yaml", "--webhook=false"}, {"webhook.yaml", "--controller=false"}} {
		as, err := readShipped(part.file)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(as.args, part.flag) || !slices.Contains(as.args, "--namespace="+SystemNamespace) {
			t.Errorf("%s: the arguments are %q", part.file, as.args)
		}
		if strings.Contains(strings.Join(as.args, " "), "$(") {
			t.Errorf("%s: a variable is left in %q", part.file, as.args)
		}
		if as.memory < 64<<20 {
			t.Errorf("%s: the memory limit is %d bytes", part.file, as.memory)
		}
	}
}

// TestPartsTakeNoCapacityFromOthers checks the settings that TestFullCluster, in the suite faults, tries on a real node.
func TestPartsTakeNoCapacityFromOthers(t *testing.T) {
	var class schedulingv1.PriorityClass
	Must(t, decodeShipped("priority.yaml", &class))
	const highestValue = 1_000_000_000
	if policy := ptr.Deref(class.PreemptionPolicy, corev1.PreemptLowerPriority); class.Value != highestValue || policy != corev1.PreemptNever {
		t.Errorf("the PriorityClass has the value %d and the policy %s", class.Value, policy)
	}

	for _, file := range []string{"operator.yaml", "webhook.yaml"} {
		var deployment appsv1.Deployment
		Must(t, decodeShipped(file, &deployment))
		if got := deployment.Spec.Template.Spec.PriorityClassName; got != class.Name {
			t.Errorf("%s: the Pods have the PriorityClass %q", file, got)
		}
		update := ptr.Deref(deployment.Spec.Strategy.RollingUpdate, appsv1.RollingUpdateDeployment{})
		for replicas, want := range map[int]int{1: 0, 2: 1} {
			got, err := intstr.GetScaledValueFromIntOrPercent(update.MaxUnavailable, replicas, false)
			if err != nil || got != want {
				t.Errorf("%s: an upgrade stops %d of %d Pods first, want %d (error: %v)", file, got, replicas, want, err)
			}
		}
	}
}
