// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// partsModel has the workers and CronJobs of a model.
type partsModel struct {
	objects map[world.PartID]*world.Part
	written map[world.PartID]string
	// changes are the contents that their sources have had.
	changes map[v1alpha1.ConfigRef][]configcopy.Change
	// ails changes the Pods of a worker that run an image. They are ready otherwise.
	ails map[string]func(*world.Pod)
	// starts lists each template that the operator wrote, as "mail v1".
	starts []string
	// earlyStart is when Deployment shop-mail started Pods of its own, or zero.
	earlyStart time.Time
	// pinned are the copies that a running Job uses.
	pinned []v1alpha1.ConfigRef
	// workerTemplate is that of Deployment shop-mail, and cronJobTemplate that of CronJob shop-invoices.
	workerTemplate, cronJobTemplate corev1.PodTemplateSpec
}

// sources returns the objects that the workers and CronJobs of the tests name.
func (p *partsModel) sources() resolved.Objects {
	cronJob := &batchv1.CronJob{Spec: batchv1.CronJobSpec{Schedule: "@daily"}}
	cronJob.Spec.JobTemplate.Spec.Template = *p.cronJobTemplate.DeepCopy()
	cronJob.Spec.JobTemplate.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	return resolved.Objects{
		Deployments: map[string]*appsv1.Deployment{"shop-mail": {Spec: appsv1.DeploymentSpec{Template: *p.workerTemplate.DeepCopy()}}},
		CronJobs:    map[string]*batchv1.CronJob{"shop-invoices": cronJob},
	}
}

func newPartsModel() partsModel {
	return partsModel{
		workerTemplate: template("v1"), cronJobTemplate: template("v1"),
		changes: map[v1alpha1.ConfigRef][]configcopy.Change{}, objects: map[world.PartID]*world.Part{}, written: map[world.PartID]string{}, ails: map[string]func(*world.Pod){},
	}
}

// readParts reads the parts as package observe does.
func (w *model) readParts(s *world.World) {
	for _, part := range s.Spec.Parts() {
		content := part.Workload
		if content.Source == "" {
			continue
		}
		source := world.Source{Name: "shop-" + content.Name, CronJob: content.Kind == v1alpha1.CronJobKind, Labeled: true, Paused: true, StatusIsCurrent: true}
		source.MirroredPods, source.StatusMatchesMirror = w.shown[source.Name], true
		source.Hash, _ = digest.SourceHash(content)
		if !source.CronJob && !w.parts.earlyStart.IsZero() {
			source.CreationTime = w.parts.earlyStart
			source.ReplicaSets = []world.ReplicaSet{{Name: "shop-mail-1", Replicas: 1}}
		}
		ref := source.Ref().ConfigRef
		if changes := w.parts.changes[ref]; len(changes) == 0 || changes[len(changes)-1].Hash != source.Hash {
			w.parts.changes[ref] = append(changes, configcopy.Change{Hash: source.Hash, Authors: []string{"dev"}})
		}
		s.PartSources = append(s.PartSources, world.PartSource{Part: content.Name, Source: source})
	}
	s.PartWrites, s.PartCopies = maps.Clone(w.parts.written), slices.Clone(w.parts.pinned)
	for _, id := range slices.SortedFunc(maps.Keys(w.parts.objects), func(a, b world.PartID) int { return cmp.Compare(a.Name, b.Name) }) {
		p := *w.parts.objects[id]
		p.StatusIsCurrent, p.Total, p.Updated = true, p.Replicas, p.Replicas
		for i := range p.Replicas {
			pod := world.Pod{Name: fmt.Sprint(p.Name, i), RevisionHash: p.RevisionHash, Ready: true}
			if ail := w.parts.ails[imageOf(p.Template)]; ail != nil {
				ail(&pod)
			}
			if p.Pods = append(p.Pods, pod); pod.Ready {
				p.Available++
			}
		}
		for _, source := range configcopy.Sources(p.Template) {
			s.PartCopies = append(s.PartCopies, source.ConfigRef)
		}
		s.Parts = append(s.Parts, p)
	}
}

func imageOf(t corev1.PodTemplateSpec) string { return t.Spec.Containers[0].Image[:len("v1")] }

// writePart does what package act does with parts, and checks that only active content runs (I19).
func (w *model) writePart(action effect.Action) bool {
	switch a := action.(type) {
	case effect.ApplyInPlace:
		id := a.Seen.PartID
		if a.Content != nil && w.offered[w.rel.Status.Active.Digest][id] != imageOf(*a.Content.Pod()) {
			w.t.Errorf("I19: %s gets content that is not active", id)
		}
		if w.parts.objects[id] == nil {
			w.parts.objects[id] = &world.Part{ID: id, Deployment: world.Deployment{UID: "uid", Exists: true, Name: v1alpha1.PartName("shop", id.Name)}}
			if id.Kind == v1alpha1.Deployment {
				w.parts.objects[id].Replicas = 1
			}
		}
		p := w.parts.objects[id]
		p.Labeled, p.Epoch, p.Hash, p.Suspended, p.Replicas = true, fmt.Sprint(a.Epoch), a.Sent, a.Suspend, *cmp.Or(a.Replicas, &p.Replicas)
		if a.Content != nil {
			if p.Template = *a.Content.Pod().DeepCopy(); w.admit != nil {
				w.admit(&p.Template)
			}
			p.RevisionHash, p.Restarts = p.Template.Labels[v1alpha1.ContentLabel], v1alpha1.ParseNumber(p.Template.Annotations[v1alpha1.RestartsAnnotation])
			p.Content = *a.Content
			p.TemplateHash, _ = digest.WorkloadHash(v1alpha1.Workload{Template: p.Template})
			w.parts.starts = append(w.parts.starts, id.Name+" "+imageOf(p.Template))
		}
		w.parts.written[id] = world.Fingerprint(a.Sent, p.TemplateHash)
	}
	return true
}

// offer remembers the parts of the spec when a new digest appears.
func (w *model) offer() {
	for _, digest := range w.rel.Status.Digests() {
		if w.offered[digest] == nil {
			w.offered[digest] = map[world.PartID]string{}
			_, spec := w.resolveSpec()
			for _, p := range spec.Parts() {
				w.offered[digest][world.IDOf(p.Workload)] = imageOf(*p.Pod())
			}
		}
	}
}
