// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// hookLog records the hooks that Helm has sent.
type hookLog struct {
	// mustWait has the hook Jobs that a step named when Helm created them.
	mustWait map[types.UID]bool
	// latestHookAt is the latest creation time of a hook Job. isOutOfOrder is true if the last hook has another name than its
	// predecessor, and no later time, because the clock went back. Nothing then shows which of them is newer.
	latestHookAt time.Time
	isOutOfOrder bool
	// lastUpgrade is the last upgrade if it has succeeded, or nil.
	lastUpgrade *succeededUpgrade
}

// succeededUpgrade is what an upgrade has applied.
type succeededUpgrade struct {
	// editedAt is the version at which people had last changed the content of the Release.
	editedAt int64
	content  string
	hooks    hookContent
}

func (o *oracle) upgraded(rel *v1alpha2.Release, hooks hookContent) {
	if o.isOutOfOrder {
		return
	}
	o.lastUpgrade = &succeededUpgrade{editedAt: o.contentAt, content: contentOf(rel.Spec), hooks: hooks}
	o.sim.seen.add("upgrades with hooks")
}

// observeHook checks I20: a hook that a step names never has a Pod, and ends only after the operator has stored it.
func (o *oracle) observeHook(r record, j *batchv1.Job) {
	s := o.sim
	if r.before == nil {
		rel := s.release()
		o.mustWait[j.UID] = rel != nil && rel.DeletionTimestamp == nil && slices.ContainsFunc(rel.Spec.PrePromotionJobs, namesHook)
		o.isOutOfOrder = s.parts.chart.numbersJobs && !j.CreationTimestamp.After(o.latestHookAt)
		if j.CreationTimestamp.After(o.latestHookAt) {
			o.latestHookAt = j.CreationTimestamp.Time
		}
		o.wrote(r, jobKey(hookName), podLine(&j.Spec.Template))
	}
	if !o.mustWait[j.UID] || r.after == nil {
		return
	}
	if j.Status.Active > 0 {
		s.violate("I20", "hook %s has a Pod, although a step names it", j.Name)
	}
	if r.actor == jobController && finished(j) {
		s.seen.add("hooks that complete without a Pod")
		o.hookIsStored(j)
	}
}

// hookIsStored checks I20 when a hook ends for which Helm waits. Helm may delete that hook next.
func (o *oracle) hookIsStored(j *batchv1.Job) {
	s := o.sim
	up := s.parts.chart.running
	if up == nil || up.job != j.Name || s.clock.After(up.givesUpAt) || o.isOutOfOrder {
		return
	}
	isStored := slices.ContainsFunc(s.server.shelves[kindSecret].sorted(storesHook), func(secret client.Object) bool {
		return strings.Contains(secret.GetAnnotations()[v1alpha2.HookAnnotation], strconv.Quote(string(j.UID)))
	})
	if !isStored {
		s.violate("I20", "hook %s ends, but the operator has not stored it", j.Name)
	}
}

// hookIn returns the Pod template of the hook in a stored revision, or nil.
func (o *oracle) hookIn(digest string) *corev1.PodTemplateSpec {
	content := o.contents[digest]
	if content == nil {
		return nil
	}
	for _, job := range content.Hooks { // the chart has only one
		template, err := job.PodTemplate()
		o.sim.must(err)
		return &template
	}
	return nil
}

// hookSettingsIn returns the copy of hookSettings that a stored revision has. ok is false if it has none.
func (o *oracle) hookSettingsIn(digest string) (ref v1alpha2.ConfigRef, ok bool) {
	content := o.contents[digest]
	if content == nil {
		return ref, false
	}
	for _, c := range content.Config {
		if c.Name == hookSettings.Name {
			return v1alpha2.ConfigRef{Kind: c.Kind, Name: c.Copy}, true
		}
	}
	return ref, false
}

// hooksIn describes the hooks of a stored revision, by their object. It leaves out a ConfigMap that the operator has not copied yet.
func (o *oracle) hooksIn(digest string) map[key]string {
	hooks := map[key]string{}
	if template := o.hookIn(digest); template != nil {
		hooks[jobKey(hookName)] = podLine(template)
	}
	ref, _ := o.hookSettingsIn(digest)
	if made, isCopied := o.copies[ref]; isCopied {
		hooks[configKey(hookSettings)] = made.value
	}
	return hooks
}

// stepsOf returns the steps that have to run for a digest. A step with an optional hook does not run until that hook has arrived.
func (o *oracle) stepsOf(digest string) []v1alpha2.PrePromotionJob {
	spec := o.everOffered[digest].spec
	if spec == nil {
		return nil
	}
	if content := o.contents[digest]; content != nil && len(content.Hooks) == 0 {
		isOptional := func(job v1alpha2.PrePromotionJob) bool { return namesHook(job) && job.JobRef.Optional }
		return slices.DeleteFunc(slices.Clone(spec.PrePromotionJobs), isOptional)
	}
	return spec.PrePromotionJobs
}

// runsStoredHook checks I20: a step runs the hook that approvers saw, with the ConfigMap that they saw. Helm has sent both.
func (o *oracle) runsStoredHook(digest string, j *batchv1.Job) {
	s := o.sim
	runs := podLine(&j.Spec.Template)
	if approved := o.hooksIn(digest)[jobKey(hookName)]; runs != approved || len(o.writesOf(jobKey(hookName), runs)) == 0 {
		s.violate("I20", "step %s of %s runs %s, but people approved the hook %q", hookStep, digest, runs, approved)
	}
	s.seen.add("steps that run a hook")
	if !s.parts.chart.hasSettings {
		return
	}
	approved, _ := o.hookSettingsIn(digest)
	uses := j.Spec.Template.Spec.Containers[0].EnvFrom[0].ConfigMapRef.Name
	if _, isCopy := o.copies[approved]; !isCopy || uses != approved.Name {
		s.violate("I20", "step %s of %s uses ConfigMap %s, but people approved the copy %q", hookStep, digest, uses, approved.Name)
	}
	if s.server.get(configKey(hookSettings)) == nil {
		s.seen.add("steps whose hook ConfigMap is deleted")
	}
}

// hooksAtRest checks I20: after a successful upgrade, the newest revision has the hooks of that upgrade.
func (s *sim) hooksAtRest(rel *v1alpha2.Release) {
	o, st := s.oracle, &rel.Status
	up := o.lastUpgrade
	if up == nil || up.editedAt != o.contentAt || conditionOf(st, v1alpha2.ConditionStalled) != nil {
		return
	}
	newest := activeIn(rel)
	if st.Candidate != nil {
		newest = st.Candidate.Digest
	}
	if o.offered[newest].content != up.content || o.contents[newest] == nil {
		return
	}
	has := o.hooksIn(newest)
	want := fmt.Sprint(named(up.hooks.image), []string{up.hooks.argument})
	setting, isCopied := has[configKey(hookSettings)]
	if has[jobKey(hookName)] != want || (isCopied && setting != up.hooks.setting) {
		s.violate("I20", "the last upgrade sent the hooks %v, but its revision %s has %v: %s", up.hooks, newest, has, s.whyNot())
	}
	s.seen.add("revisions with the hooks of their upgrade")
}
