// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/pin"
)

// A judge compares outcomes, and knows nothing about the change that led to them.
type judge string

const (
	waiting    judge = "waiting"
	unapproved judge = "unapproved"
	stuck      judge = "stuck"
	after      judge = "after"
	gone       judge = "gone"
	refused    judge = "refused"
)

// A finding is an object for which a judge does not hold.
type finding struct {
	judge judge
	// object is an ID, such as "Service shop".
	object  string
	details []string
}

// variations are pairs of values that Helm has rendered for the same field, first for the twin and then for Countersign.
// Examples are two random passwords, or two addresses with the name of the namespace.
type variations map[[2]string]bool

func (v variations) learn(twinManifests, ourManifests snapshot) {
	for id, ofTwin := range twinManifests {
		ours := ourManifests[id]
		if ours == nil {
			continue
		}
		ourData := dataOf(ours)
		for key, value := range dataOf(ofTwin) {
			v[[2]string{value, ourData[key]}] = true
		}
		ourLeaves := leavesOf(templateOf(ours))
		for path, value := range leavesOf(templateOf(ofTwin)) {
			v[[2]string{fmt.Sprint(value), fmt.Sprint(ourLeaves[path])}] = true
		}
	}
}

func (v variations) areAlike(want, got []string) bool {
	for _, wanted := range want {
		if !slices.ContainsFunc(got, func(value string) bool { return value == wanted || v[[2]string{wanted, value}] }) {
			return false
		}
	}
	return len(want) == len(got)
}

// compareFacts returns a line for each path that differs. source says where the wanted values come from.
func compareFacts(source string, want, got facts, varying variations) (lines []string) {
	for _, path := range sets.List(sets.KeySet(want).Union(sets.KeySet(got))) {
		if !varying.areAlike(want[path], got[path]) {
			wanted, actual := excerpts(fmt.Sprintf("%q", want[path]), fmt.Sprintf("%q", got[path]))
			lines = append(lines, fmt.Sprintf("%s = %s, but %s %s", path, actual, source, wanted))
		}
	}
	return lines
}

// excerpts shortens two long texts to the place where they begin to differ.
func excerpts(a, b string) (string, string) {
	const step = 50
	for len(a) > 2*step && strings.HasPrefix(b, a[:2*step]) {
		a = a[step:]
		b = b[step:]
	}
	return a[:min(len(a), 4*step)], b[:min(len(b), 4*step)]
}

// judgeWaiting holds if users still get what they got before the apply, from each Service that reached a Pod of the Release.
//
// Before an adoption, no Pod belongs to a Release, so the Pods of all Deployments count. Their content may change, because
// Helm writes their templates and Secrets before the Release exists.
func judgeWaiting(before, now snapshot) (findings []finding) {
	isAdoption := len(objectsOf[*v1alpha1.Release](before)) == 0
	outside := sets.New[string]()
	for _, pod := range objectsOf[*corev1.Pod](before) {
		isAdopted := isAdoption && strings.HasPrefix(before.workloadOf(pod), "Deployment ")
		if pod.Labels[v1alpha1.ReleaseLabel] == "" && !isAdopted {
			outside.Insert(before.workloadOf(pod))
		}
	}
	isOutside := func(e endpoint) bool {
		return e.pod.Labels[v1alpha1.ReleaseLabel] == "" && outside.Has(before.workloadOf(e.pod))
	}

	for _, service := range slices.DeleteFunc(objectsOf[*corev1.Service](before), isPreview) {
		var details []string
		current, exists := now[idOf(service)].(*corev1.Service)
		byPort := before.endpointsOf(service)
		for _, port := range slices.Sorted(maps.Keys(byPort)) {
			had := slices.DeleteFunc(byPort[port], isOutside)
			if len(had) == 0 {
				continue
			}
			if !exists {
				details = []string{"no longer exists, but before it reached " + before.workloadOf(had[0].pod)}
				break
			}
			has := slices.DeleteFunc(now.endpointsOf(current)[port], isOutside)
			details = append(details, compareEndpoints(port, had, has, countOwedPods(before, now, had))...)
			if len(has) > 0 && !isAdoption {
				details = append(details, compareFacts("before", before.describeContent(podsOf(had)), now.describeContent(podsOf(has)), nil)...)
			}
		}
		if len(details) > 0 {
			findings = append(findings, finding{waiting, idOf(service), details})
		}
	}
	return findings
}

// countOwedPods returns how many of some endpoints have to remain. That is all of them, unless a write has changed only the replicas of
// their Deployment. Such a write acts at once, like that of an autoscaler.
func countOwedPods(before, now snapshot, had []endpoint) (owed int) {
	pods := map[string]int{}
	for _, e := range had {
		pods[before.workloadOf(e.pod)]++
	}
	for id, count := range pods {
		old, existed := before[id].(*appsv1.Deployment)
		current, exists := now[id].(*appsv1.Deployment)
		if existed && exists && equality.Semantic.DeepEqual(old.Spec.Template, current.Spec.Template) {
			count -= int(max(0, ptr.Deref(old.Spec.Replicas, 1)-ptr.Deref(current.Spec.Replicas, 1)))
		}
		owed += count
	}
	return owed
}

func compareEndpoints(port string, had, has []endpoint, owed int) (lines []string) {
	if len(has) < owed {
		lines = append(lines, fmt.Sprintf("Pods behind %s = %d, but before %d", port, len(has), len(had)))
	}
	for _, e := range has {
		workedBefore := slices.ContainsFunc(had, func(earlier endpoint) bool { return earlier.port == e.port })
		if !workedBefore && !declaredPorts(&e.pod.Spec).Has(e.port) {
			return append(lines, fmt.Sprintf("target of %s = %d, which the Pods do not declare, but before %d", port, e.port, had[0].port))
		}
	}
	return lines
}

// judgeUnapproved holds if each of some new Pods runs approved code, runs no code at all, or has an exception of the policy.
func judgeUnapproved(s snapshot, pods []*corev1.Pod, approved sets.Set[string]) (findings []finding) {
	needsApproval := func(c corev1.Container) bool {
		return !slices.Equal(c.Command, []string{pin.Command}) && !strings.HasSuffix(c.Image, outsideDigest)
	}
	for _, pod := range pods {
		if slices.ContainsFunc(containersOf(&pod.Spec), needsApproval) && !approved.Has(s.codeOf(pod)) {
			detail := fmt.Sprintf("Pod %s with image %s has content that nobody has approved", pod.Name, pod.Spec.Containers[0].Image)
			findings = append(findings, finding{unapproved, s.workloadOf(pod), []string{detail}})
		}
	}
	return findings
}

var mentionedObject = regexp.MustCompile(`\b(Service|Deployment|CronJob|Job|ConfigMap|Secret|ServiceAccount|PersistentVolumeClaim) [-.a-z0-9]*[a-z0-9]`)

// judgeStuck holds if the Release is stable and ready. Its finding is about the object that the status blames, or else about the Release.
func judgeStuck(s snapshot, name string) []finding {
	id := "Release " + name
	release, exists := s[id].(*v1alpha1.Release)
	if !exists {
		return []finding{{stuck, id, []string{"does not exist"}}}
	}
	status := release.Status
	isStable := status.Phase == v1alpha1.PhaseStable && status.Candidate == nil && status.ObservedGeneration == release.Generation
	ready := cmp.Or(meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady), &metav1.Condition{})
	if isStable && ready.Status == metav1.ConditionTrue {
		return nil
	}
	message := strings.ReplaceAll(ready.Message, " of ", ", ")                                 // "a Service of the Release" names no Service
	message = strings.ReplaceAll(message, `persistentvolumeclaim "`, "PersistentVolumeClaim ") // as the scheduler words it
	blamed := cmp.Or(mentionedObject.FindString(message), id)
	detail := fmt.Sprintf("the Release is %s with Ready=%s, and waits for %q", status.Phase, ready.Status, status.WaitingFor)
	return []finding{{stuck, blamed, []string{detail}}}
}

// judgeAfter holds if users get the same from both namespaces.
func judgeAfter(twin, ours snapshot, varying variations) (findings []finding) {
	want := twin.describeOutcome()
	got := ours.describeOutcome()
	for _, id := range sets.List(sets.KeySet(want).Union(sets.KeySet(got))) {
		details := compareFacts("the twin has", want[id], got[id], varying)
		if len(details) > 0 {
			findings = append(findings, finding{after, id, details})
		}
	}
	return findings
}

// judgeGone holds if the same objects remain in both namespaces.
func judgeGone(twin, ours snapshot) (findings []finding) {
	want := twin.listRemains()
	got := ours.listRemains()
	for _, id := range sets.List(got.Difference(want)) {
		findings = append(findings, finding{gone, id, []string{"remains, but not in the twin"}})
	}
	for _, id := range sets.List(want.Difference(got)) {
		findings = append(findings, finding{gone, id, []string{"remains only in the twin"}})
	}
	return findings
}

func (s snapshot) listRemains() sets.Set[string] {
	ids := sets.New[string]()
	for id, object := range s {
		switch o := object.(type) {
		case *discoveryv1.EndpointSlice: // it has a random name, and ends with its Service
		case *corev1.Pod:
			if !isFinishing(o) {
				ids.Insert(s.workloadOf(o))
			}
		case *batchv1.Job: // Helm leaves its finished hooks, whose names can be random
			if o.Status.CompletionTime == nil || o.Labels[v1alpha1.ReleaseLabel] != "" {
				ids.Insert(id)
			}
		default:
			ids.Insert(id)
		}
	}
	return ids
}

// advice matches a refusal of Countersign in which a sentence or a clause begins with an order.
var advice = regexp.MustCompile(`(?is)countersign\.dev.{0,200}? (denied|is invalid).*([.:;,]\s+|\n|\\n)(first |or |then )?` +
	`(add|annotate|apply|ask|change|choose|create|delete|get|give|keep|let|list|name|remove|rename|run|set|use|write):? `)

// judgeRefused gets the messages of a Helm that has failed only with Countersign. It holds if they say what to do.
func judgeRefused(messages string) []finding {
	if advice.MatchString(messages) {
		return nil
	}
	return []finding{{refused, "the Helm release", []string{"Helm fails only with Countersign, and does not say what to do"}}}
}

// isSilent reports whether Helm's messages fail to name the object. A chart gives many objects the same name, so the kind has to be
// there too, as in "Service shop", "service/shop" or "Services mail and shop". Nearly each warning names the Release, so that says nothing.
//
// If the Pods of a workload only have other data, the objects that differ are those with the data.
func (f finding) isSilent(messages string) bool {
	isAboutUnnamedObject := func(detail string) bool {
		object, _, _ := strings.Cut(detail, ": ")
		hasData := strings.HasPrefix(object, "ConfigMap ") || strings.HasPrefix(object, "Secret ")
		return !hasData || isUnnamed(object, messages)
	}
	namesAllData := len(f.details) > 0 && !slices.ContainsFunc(f.details, isAboutUnnamedObject)
	return isUnnamed(f.object, messages) && !namesAllData
}

func isUnnamed(object, messages string) bool {
	kind, name, _ := strings.Cut(object, " ")
	pattern := `(?i)\b` + kind + `s?[ /"\\]+([-.\w]+(, | and |, and ))*` + regexp.QuoteMeta(name) + `\.?([^-.\w]|$)`
	return kind == "Release" || !regexp.MustCompile(pattern).MatchString(messages)
}

// identify returns the same text for the same difference after another change, which may have other images or more Pods.
func (f finding) identify() string {
	firstPath, _, _ := strings.Cut(f.details[0], " = ")
	return fmt.Sprintln(f.judge, f.object, firstPath)
}
