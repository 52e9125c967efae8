// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/text/jsondiff"
)

// An author chooses the names of containers and workloads, and a new name makes each field look new. A missing restriction would then be
// no difference at all. So each Pod and each container is compared with its counterpart in the earlier revision, whatever its name.

// comparePrivileges warns of each privilege that a Pod gains, and of each readiness probe that it loses.
func (w *warnings) comparePrivileges(before, after []pod) {
	isGone := func(old pod) bool { return !slices.ContainsFunc(after, old.hasSamePlace) }
	for _, p := range after {
		if i := slices.IndexFunc(before, p.hasSamePlace); i >= 0 {
			w.comparePods(before[i], p)
			continue
		}
		// All privileges of a new Pod are new. It can also take the place of any Pod that is gone.
		w.comparePods(pod{}, p)
		for _, old := range before {
			if isGone(old) {
				w.comparePods(old, p)
			}
		}
	}
}

func (p pod) hasSamePlace(other pod) bool { return p.place == other.place }

func (w *warnings) comparePods(before, after pod) {
	oldContainers := before.containers()
	newContainers := after.containers()
	for _, container := range newContainers {
		old := counterpartOf(container, oldContainers)
		path := []string{"spec", "containers", container.Name}
		w.compareFields(after.place, path, old, container)
		if counterpartOf(old, newContainers).Name != container.Name { // an additional container inherits no privilege
			w.compareFields(after.place, path, corev1.Container{}, container)
		}
	}
	for _, old := range oldContainers {
		container := counterpartOf(old, newContainers)
		isRemoved := counterpartOf(container, oldContainers).Name != old.Name
		if old.ReadinessProbe != nil && !isRemoved && kindOfProbe(old.ReadinessProbe) != kindOfProbe(container.ReadinessProbe) {
			w.add(after.place, "Removes or replaces the readiness probe of container %s", container.Name)
		}
	}
	w.compareFields(after.place, []string{"spec"}, withoutContainers(before.Spec), withoutContainers(after.Spec))
}

// podContainer is a container or an init container.
type podContainer struct {
	corev1.Container
	// endsBeforeApplication is true for an init container that is no sidecar.
	endsBeforeApplication bool
}

func (p pod) containers() (all []podContainer) {
	for _, c := range p.Spec.Containers {
		all = append(all, podContainer{Container: c})
	}
	for _, c := range p.Spec.InitContainers {
		all = append(all, podContainer{Container: c, endsBeforeApplication: c.RestartPolicy == nil})
	}
	return all
}

// counterpartOf returns the container that is most like another, or else the first. The name counts least.
func counterpartOf(container podContainer, others []podContainer) podContainer {
	if len(others) == 0 {
		return podContainer{}
	}
	for _, isAlike := range []func(a, b podContainer) bool{
		func(a, b podContainer) bool { return a.endsBeforeApplication == b.endsBeforeApplication },
		func(a, b podContainer) bool { return imageref.Parse(a.Image).Name == imageref.Parse(b.Image).Name },
		func(a, b podContainer) bool {
			return slices.Equal(a.Command, b.Command) && slices.Equal(a.Args, b.Args)
		},
		func(a, b podContainer) bool { return a.Name == b.Name },
	} {
		alike := slices.DeleteFunc(slices.Clone(others), func(other podContainer) bool { return !isAlike(container, other) })
		if len(alike) > 0 {
			others = alike
		}
	}
	return others[0]
}

func withoutContainers(pod corev1.PodSpec) corev1.PodSpec {
	pod.Containers = nil
	pod.InitContainers = nil
	return pod
}

func kindOfProbe(probe *corev1.Probe) string {
	switch {
	case probe == nil:
		return ""
	case probe.HTTPGet != nil:
		return "httpGet"
	case probe.TCPSocket != nil:
		return "tcpSocket"
	case probe.GRPC != nil:
		return "grpc"
	}
	return "exec"
}

// compareFields compares two values that have a path within a Pod template.
func (w *warnings) compareFields(place string, path []string, before, after any) {
	for _, change := range jsondiff.Compare("", before, after) {
		keys := slices.Concat(path, change.Keys())
		if f := (field{Difference: change, keys: keys, inPod: keys}); f.widensPrivileges() {
			w.add(place, "Gets more privileges: %s", f.describeValue())
		}
	}
}

// privilegeFields are the fields of a Pod or container through which it reaches its node, the API server or another network.
var privilegeFields = []string{
	"securityContext", "hostNetwork", "hostPID", "hostIPC", "hostUsers", "hostAliases", "dnsConfig",
	"shareProcessNamespace", "automountServiceAccountToken", "runtimeClassName", "resourceClaims",
}

// harmlessVolumeFields give a Pod nothing, or only the ConfigMaps and Secrets that the summary names.
var harmlessVolumeFields = []string{"", "name", "configMap", "secret", "emptyDir", "downwardAPI", "projected", "ephemeral"}

// strictValues has the most restrictive value of the fields whose absence allows more.
var strictValues = map[string]jsondiff.Value{
	"allowPrivilegeEscalation":     `false`,
	"automountServiceAccountToken": `false`,
	"hostUsers":                    `false`,
	"readOnlyRootFilesystem":       `true`,
	"runAsNonRoot":                 `true`,
	"drop":                         `["ALL"]`,
	"type":                         `"RuntimeDefault"`,
}

// widensPrivileges reports whether a field can give a Pod more privileges. In doubt, it does.
func (f field) widensPrivileges() bool {
	key := f.lastKey()
	if key == jsondiff.OrderKey {
		return false
	}
	if f.podField() == "volumes" {
		isHarmless := slices.Contains(harmlessVolumeFields, keyAt(f.inPod, 3)) && !slices.Contains(f.inPod, "serviceAccountToken")
		return !isHarmless && f.After != "" && f.After != `""`
	}
	isHostPort := f.containerField() == "ports" && key == "hostPort"
	if !isHostPort && !slices.Contains(privilegeFields, cmp.Or(f.containerField(), f.podField())) {
		return false
	}

	if strict, isRestriction := strictValues[key]; isRestriction {
		return f.After != strict
	}
	if strings.HasPrefix(key, "runAs") || key == "fsGroup" {
		return f.After == "" || f.After == "0" // without a user, the image decides, and 0 is root
	}
	return !slices.Contains([]jsondiff.Value{"", "false", "{}"}, f.After)
}

// describeValue says what the field is now, such as "securityContext.privileged is true in container app".
func (f field) describeValue() string {
	value := cmp.Or(f.After.String(), "removed")
	if f.containerField() != "" {
		return fmt.Sprintf("%s is %s in container %s", strings.Join(f.inPod[3:], "."), value, f.inPod[2])
	}
	return fmt.Sprintf("%s is %s", strings.Join(f.inPod[1:], "."), value)
}
