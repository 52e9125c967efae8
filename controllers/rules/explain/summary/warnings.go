// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/explain/jsondiff"
	"github.com/countersign/countersign/controllers/rules/explain/wording"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/revision/configcopy"
	"github.com/countersign/countersign/controllers/rules/revision/imageref"
	corev1 "k8s.io/api/core/v1"
)

// warnings collects sentences. A sentence that is true of several places appears once.
type warnings struct {
	texts  []string
	places map[string][]string
}

func (w *warnings) add(place, format string, args ...any) {
	text := wording.Shorten(fmt.Sprintf(format, args...), 240)
	if _, exists := w.places[text]; !exists {
		w.texts = append(w.texts, text)
	}
	if !slices.Contains(w.places[text], place) {
		w.places[text] = append(w.places[text], place)
	}
}

// findWarnings says in which ways a revision may do more than the one before, or is watched less. before is nil for the first revision.
//
//guard:i1
func findWarnings(before, after *revision.Revision) (sentences []string) {
	w := warnings{places: map[string][]string{}}
	if before != nil {
		w.compareAccess(podsOf(before), podsOf(after))
		w.compareSafetyNet(before, after)
	}
	for _, section := range revision.Diff(before, after, nil) {
		w.inspectSection(section, before == nil)
	}

	for _, text := range w.texts {
		if places := w.places[text]; !slices.Contains(places, application) {
			text += " (in " + wording.Few(places, maxNames) + ")"
		}
		sentences = append(sentences, text)
	}
	return sentences
}

// pod is a Pod template of a revision, with the names that its authors wrote.
type pod struct {
	place string
	corev1.PodTemplateSpec
}

//guard:i1
func podsOf(r *revision.Revision) (pods []pod) {
	for _, workload := range r.Workloads {
		place := application
		if workload.Kind != v1alpha1.BlueGreen {
			place = placeOf(revision.Section{Kind: revision.SectionKind(workload.Kind), Object: workload.Name})
		}
		pods = append(pods, pod{place, *r.AsWritten(&workload).Pod()})
	}
	for _, step := range r.Steps() {
		if template, err := step.Job.PodTemplate(); err == nil && !step.IsCommand() {
			pods = append(pods, pod{"step " + step.Name, template})
		}
	}
	checks := cmp.Or(r.Spec.Checks, &v1alpha1.Checks{})
	for _, check := range slices.Concat(checks.BeforeSwitch, checks.AfterSwitch) {
		if check.Job != nil {
			template, _ := check.Job.PodTemplate() // an invalid template never runs
			pods = append(pods, pod{"check " + check.Name, template})
		}
	}
	return pods
}

// compareAccess warns of each ServiceAccount, Secret and image that a Pod did not have. It compares a new worker or step with all
// earlier Pods.
//
//guard:i1
func (w *warnings) compareAccess(before, after []pod) {
	for _, p := range after {
		earlier := slices.DeleteFunc(slices.Clone(before), func(old pod) bool { return old.place != p.place })
		if len(earlier) == 0 {
			earlier = before
		}
		var had []string
		for _, old := range earlier {
			had = append(had, old.describeAccess()...)
		}
		for _, access := range p.describeAccess() {
			if !slices.Contains(had, access) {
				w.add(p.place, "%s", access)
			}
		}
	}
}

// describeAccess returns the warnings that the Pod gets if all its access is new.
//
//guard:i1
func (p pod) describeAccess() []string {
	account := cmp.Or(p.Spec.ServiceAccountName, p.Spec.DeprecatedServiceAccount, "default")
	access := []string{"Runs with the permissions of another account: ServiceAccount " + account}
	for _, source := range configcopy.Sources(p.PodTemplateSpec) {
		if source.Kind == v1alpha1.Secret {
			access = append(access, "Can read a new Secret: "+revision.WithoutNameHash(source.Name))
		}
	}
	for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		access = append(access, "Runs a new image: "+cmp.Or(imageref.Parse(c.Image).Name, c.Image))
	}
	return access
}

//guard:i1
func (w *warnings) compareSafetyNet(before, after *revision.Revision) {
	if after.Spec.Irreversible && !before.Spec.Irreversible {
		w.add(application, "Is marked as irreversible, so there is no automatic rollback")
	}
	if seconds := after.Spec.ObservationSeconds; seconds < before.Spec.ObservationSeconds {
		w.add(application, "Is watched for only %s instead of %s",
			wording.Seconds(seconds), wording.Seconds(before.Spec.ObservationSeconds))
	}
	_, wasLive := configcopy.Split(before.ResolvedSpec())
	_, isLive := configcopy.Split(after.ResolvedSpec())
	for _, ref := range isLive {
		if !slices.Contains(wasLive, ref) {
			w.add(application, "Lets people change %s %s without an approval", ref.Kind, ref.Name)
		}
	}
}

//guard:i1
func (w *warnings) inspectSection(section revision.Section, isFirstRevision bool) {
	hasPods := []revision.SectionKind{
		revision.SectionPodTemplate, revision.SectionWorker, revision.SectionCronJob, revision.SectionStep, revision.SectionChecks,
	}
	if len(section.Changes) == 0 || !slices.Contains(hasPods, section.Kind) {
		return
	}
	place := placeOf(section)
	switch {
	case section.IsAdded() && section.Kind == revision.SectionStep:
		w.add(application, "Runs the new %s before the switch. A rollback does not undo it", place)
	case section.IsAdded() && section.Object != "" && !isFirstRevision:
		w.add(application, "Starts the new %s", place)
	case section.IsRemoved() && section.Kind != revision.SectionChecks:
		return
	}

	fields := changedFields(section)
	for _, f := range fields {
		if f.widensPrivileges() {
			w.add(place, "Gets more privileges: %s", f.describeValue())
		}
		isOrdinary := f.containerField() == "image" || f.onlyMakesRoom() // compareAccess warns of a new image
		removesProbe := f.containerField() == "readinessProbe" && f.After == "" && isProbeHandler(keyAt(f.inPod, 4))
		switch {
		case isOrdinary:
		case section.Kind == revision.SectionStep && !section.IsAdded():
			w.add(application, "Changes the %s, which runs before the switch. A rollback does not undo it", place)
		case removesProbe && f.containerState == Changed:
			w.add(place, "Removes or replaces the readiness probe of container %s", f.inPod[2])
		}
	}
	if section.Kind == revision.SectionChecks {
		w.inspectChecks(fields)
	}
}

func isProbeHandler(key string) bool {
	return slices.Contains([]string{"httpGet", "tcpSocket", "grpc", "exec"}, key)
}

// inspectChecks warns of each check that is removed or changed. Whether a changed check is weaker, only a person can tell.
//
//guard:i1
func (w *warnings) inspectChecks(fields []field) {
	type checkID struct{ stage, name string }
	states := map[checkID]State{}
	for _, f := range fields {
		if len(f.keys) == 3 && f.lastKey() == "name" {
			states[checkID{f.keys[0], f.keys[1]}] = stateOfField(f.Difference)
		}
	}
	for _, f := range fields {
		if len(f.keys) < 3 || f.containerField() == "image" {
			continue
		}
		switch name := f.keys[1]; states[checkID{f.keys[0], name}] {
		case Added:
		case Removed:
			w.add(application, "Removes the check %s", name)
		default:
			w.add(application, "Changes the check %s", name)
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

// widensPrivileges reports whether a field can give a Pod more rights. In doubt, it does.
//
//guard:i1
func (f field) widensPrivileges() bool {
	key := f.lastKey()
	if f.containerState == Removed || key == jsondiff.OrderKey {
		return false
	}
	if f.podField() == "volumes" {
		isHarmless := slices.Contains(harmlessVolumeFields, keyAt(f.inPod, 3)) && !slices.Contains(f.inPod, "serviceAccountToken")
		return !isHarmless && f.After != ""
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
