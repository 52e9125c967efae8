// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/otherworkloads"
	"github.com/countersign/countersign/controllers/rules/revision"
	"github.com/countersign/countersign/controllers/rules/rollout/checklist"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	"github.com/countersign/countersign/controllers/rules/servicespec"
	"github.com/countersign/countersign/controllers/rules/speccheck"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// arrived resolves the revision that the sources ran when the Release arrived. It keeps the copies that the operator has
// made for that revision, so neither a later change nor the deletion of an original reaches it.
//
//guard:i1
func (o *Observer) arrived(ctx context.Context, w *world.World) error {
	if w.Release.Status.Active != nil || len(w.SpecProblems) > 0 {
		return nil
	}
	spec, sources, ran := w.InitialSpec()
	if !ran {
		return nil
	}

	was, objects := cmp.Or(w.StoredRevision(w.Release.Status.Arrived), &revision.Stored{}), revision.Objects{Sources: sources, Services: w.ServedPorts(spec.Written.Services)}
	for _, c := range was.Config {
		m, err := o.metadata(ctx, w.Release.Namespace, v1alpha1.ConfigRef{Kind: c.Kind, Name: c.Copy})
		if err != nil {
			return err
		}
		if m != nil {
			objects.Config = append(objects.Config, c)
		}
	}
	a := &world.InitialRevision{Revision: revision.New(w.Owner(), spec, w.SpecHash, objects)}
	// An apply of this revision has the steps and checks of the Release, and so their ConfigMaps and Secrets.
	spec.Written.Steps = w.Spec.Written.Steps
	spec.Checks = w.Spec.Checks
	var err error
	if a.Missing, a.CopiesOfDeletedOriginals, err = o.resolve(ctx, w, spec, &a.Revision); err != nil {
		return err
	}
	a.CopiesOfDeletedOriginals = slices.DeleteFunc(a.CopiesOfDeletedOriginals, func(c v1alpha1.ConfigCopy) bool {
		return slices.ContainsFunc(w.Config.Wanted, func(wanted v1alpha1.ConfigCopy) bool { return wanted.Kind == c.Kind && wanted.Name == c.Name })
	})
	if w.InitialRevision = a; len(was.Images) > 0 && slices.Contains(was.Sources, sources[0]) {
		a.Images = was.Images
	}
	return o.arrivedImages(ctx, w)
}

// arrivedImages reads which images the old Pods run for their tags. A part that has not run yet has the content of the
// candidate, and so gets the images of the candidate.
//
//guard:i21
func (o *Observer) arrivedImages(ctx context.Context, w *world.World) error {
	old, r := &w.AdoptedDeployment, &w.InitialRevision.Revision
	if tagged := speccheck.Tagged(old.Template.Spec); len(tagged) > 0 && len(r.Images) == 0 {
		pods, err := o.somePods(ctx, w, labels.SelectorFromSet(labels.Merge(old.Template.Labels, labels.Set{servicespec.HashLabel: old.PodTemplateHash})))
		for i := range pods {
			if pod := &pods[i]; IsReady(pod) && r.Images == nil {
				r.Images = speccheck.PinAll(tagged, caches.Images(pod))
			}
		}
		if r.Images == nil {
			return err
		}
	}
	for _, part := range r.Parts() {
		for _, c := range speccheck.Tagged(r.Render(&part).Pod().Spec) {
			pinned := cmp.Or(w.Release.Status.Candidate, &v1alpha1.CandidateStatus{}).Images
			if i := slices.IndexFunc(pinned, func(image string) bool { return strings.HasPrefix(image, c.Image+"@") }); i >= 0 {
				r.Images = append(slices.Clip(r.Images), pinned[i])
			}
		}
	}
	return nil
}

// strangers finds a workload that would lose its traffic if a Service selected only the old Pods, or only the active
// color. It looks only until the operator owns that Service.
func (o *Observer) strangers(ctx context.Context, w *world.World) (err error) {
	old, active := &w.AdoptedDeployment, w.Release.Status.Active
	for i := range w.Services {
		switch svc := &w.Services[i]; {
		case w.IsNewService(active, svc):
			svc.OtherWorkload, err = o.stranger(ctx, w, svc, w.Deployment(active.Color).Template.Spec, v1alpha1.ReleaseLabel+"!="+w.Release.Name)
			if svc.OtherWorkload == "" && err == nil {
				svc.OtherWorkload, err = o.stranger(ctx, w, svc, w.Deployment(active.Color).Template.Spec, v1alpha1.PartLabel)
			}
		case w.InitialRevision != nil && old.OtherWorkload == "" && svc.Owner == "" && world.SelectorMatches(svc.Selector, old.Template.Labels):
			old.OtherWorkload, err = o.stranger(ctx, w, svc, old.Template.Spec, fmt.Sprintf("%s!=%s,!%s", servicespec.HashLabel, old.PodTemplateHash, v1alpha1.ReleaseLabel))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stranger names a workload among the Pods that both a Service and another selector match. serves is the Pod that the Service keeps.
func (o *Observer) stranger(ctx context.Context, w *world.World, svc *world.Service, serves corev1.PodSpec, among string) (string, error) {
	others, err := labels.Parse(fmt.Sprintf("%s,%s", labels.Set(svc.Selector), among))
	if err != nil {
		return "", nil // the API server has validated these labels
	}
	pods, err := o.somePods(ctx, w, others)
	for i := range pods {
		pod := &pods[i]
		owner := cmp.Or(metav1.GetControllerOfNoCopy(pod), &metav1.OwnerReference{Kind: "Pod", Name: pod.Name})
		ofSource := slices.ContainsFunc(w.Source.ReplicaSets, func(set world.ReplicaSet) bool { return set.UID == string(owner.UID) })
		if !ofSource && owner.Kind != "Job" && IsReady(pod) && pod.DeletionTimestamp == nil && (declares(pod.Spec, svc.Ports) || !declares(serves, svc.Ports)) {
			return otherworkloads.Name(pod), nil
		}
	}
	return "", err
}

// declares reports whether a Pod declares a target port of a Service. Charts often give a worker the labels of their web
// Pods, but not their port. Such a worker loses no traffic that it could answer.
func declares(pod corev1.PodSpec, ports []corev1.ServicePort) bool {
	return slices.ContainsFunc(ports, func(p corev1.ServicePort) bool {
		return checklist.Declares(pod, checklist.PortOf(v1alpha1.Check{TCP: &v1alpha1.TCPCheck{Port: p.TargetPort}}, pod))
	})
}

// somePods reads the first Pods that a selector matches from the API server, because the cache has only those of Releases.
func (o *Observer) somePods(ctx context.Context, w *world.World, selector labels.Selector) ([]corev1.Pod, error) {
	var pods corev1.PodList
	if err := o.Live.List(ctx, &pods, client.InNamespace(w.Release.Namespace), client.MatchingLabelsSelector{Selector: selector}, client.Limit(podsAtOnce)); err != nil {
		return nil, fmt.Errorf("list the Pods %s in namespace %s: %w", selector, w.Release.Namespace, err)
	}
	return pods.Items, nil
}
