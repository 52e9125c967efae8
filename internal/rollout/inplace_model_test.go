// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// partsModel has the in-place workloads of a model, and the sources of all workloads but shop.
type partsModel struct {
	objects map[v1alpha2.Slot]*world.Instance
	// leftovers are Pods of the worker mail that its Deployment no longer wants.
	leftovers []world.Pod
	// changes are the contents that their sources have had.
	changes map[v1alpha2.ConfigRef][]configcopy.Change
	// ails changes the Pods of a worker that run an image. They are ready otherwise.
	ails map[string]func(*world.Pod)
	// starts lists each template that the operator wrote, as "mail v1".
	starts []string
	// earlyStart is when Deployment mail started Pods of its own, or zero.
	earlyStart time.Time
	// pinned are the copies that a running Job uses.
	pinned []v1alpha2.ConfigRef
	// formerReplicas is the size of Deployment mail.
	formerReplicas int32
	// workerTemplate is that of Deployment mail, and cronJobTemplate that of CronJob invoices.
	workerTemplate, cronJobTemplate corev1.PodTemplateSpec
	// deployments are further sources, and missing are those that do not exist.
	deployments map[string]*appsv1.Deployment
	missing     []v1alpha2.ConfigRef
	// adopted has the ReplicaSets of these sources. The operator has yet to pause those in unpaused.
	adopted  map[string]*color
	unpaused []string
}

// sources returns the objects that spec.workloads can name, except for Deployment shop.
func (p *partsModel) sources() resolved.Objects {
	cronJob := &batchv1.CronJob{Spec: batchv1.CronJobSpec{Schedule: "@daily"}}
	cronJob.Spec.JobTemplate.Spec.Template = *p.cronJobTemplate.DeepCopy()
	cronJob.Spec.JobTemplate.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	worker := appsv1.DeploymentSpec{Replicas: new(p.formerReplicas), Template: *p.workerTemplate.DeepCopy()}
	objects := resolved.Objects{
		Missing:     p.missing,
		Deployments: map[string]*appsv1.Deployment{"mail": {Spec: worker}},
		CronJobs:    map[string]*batchv1.CronJob{"invoices": cronJob},
	}
	for name, deployment := range p.deployments {
		objects.Deployments[name] = deployment.DeepCopy()
	}
	return objects
}

func newPartsModel() partsModel {
	return partsModel{
		formerReplicas: 1, workerTemplate: template("v1"), cronJobTemplate: template("v1"),
		changes: map[v1alpha2.ConfigRef][]configcopy.Change{}, objects: map[v1alpha2.Slot]*world.Instance{},
		ails: map[string]func(*world.Pod){}, deployments: map[string]*appsv1.Deployment{}, adopted: map[string]*color{},
	}
}

// readParts reads the parts as package observe does.
func (w *model) readParts(s *world.World) {
	for _, part := range s.Spec.Workloads {
		content := part.Workload
		if part.Source == "" || (part.Name == "shop" && w.source != nil) {
			continue
		}
		source := world.Source{Name: content.Source, CronJob: content.Kind == v1alpha2.CronJobKind, Labeled: true, Paused: true, StatusIsCurrent: true}
		source.MirroredPods, source.StatusMatchesMirror = w.shown[source.Name], true
		source.Hash, _ = digest.SourceHash(content)
		if source.Name == "mail" && !w.parts.earlyStart.IsZero() {
			source.CreationTime = w.parts.earlyStart
			source.ReplicaSets = []world.ReplicaSet{{Name: "mail-1", Replicas: 1}}
		}
		ref := source.Ref().ConfigRef
		source.UsesRecreate = content.UsesRecreate()
		source.Paused = !slices.Contains(w.parts.unpaused, source.Name)
		source.Labeled = source.Paused
		if pods := w.parts.adopted[source.Name]; pods != nil {
			w.readReplicaSet(&source, pods)
			if len(w.parts.changes[ref]) == 0 {
				w.parts.changes[ref] = []configcopy.Change{{Hash: hashTemplate(pods.template), Authors: []string{"dev"}}}
			}
		}
		if changes := w.parts.changes[ref]; len(changes) == 0 || changes[len(changes)-1].Hash != source.Hash {
			w.parts.changes[ref] = append(changes, configcopy.Change{Hash: source.Hash, Authors: []string{"dev"}})
		}
		source.Workload = content.Name
		s.Sources = append(s.Sources, source)
	}
	s.CopiesInUse = slices.Clone(w.parts.pinned)
	byWorkload := func(a, b v1alpha2.Slot) int { return cmp.Compare(a.Workload, b.Workload) }
	for _, id := range slices.SortedFunc(maps.Keys(w.parts.objects), byWorkload) {
		p := *w.parts.objects[id]
		p.StatusIsCurrent, p.Total, p.Updated = true, p.Replicas, p.Replicas
		for i := range p.Replicas {
			pod := world.Pod{Name: fmt.Sprint(p.Name, i), ContentHash: p.RevisionHash, RevisionHash: p.RevisionHash, Ready: true}
			if ail := w.parts.ails[imageOf(p.Template)]; ail != nil {
				ail(&pod)
			}
			if p.Pods = append(p.Pods, pod); pod.Ready {
				p.Available++
				p.Ready++
			}
		}
		for _, source := range configcopy.Sources(p.Template) {
			s.CopiesInUse = append(s.CopiesInUse, source.ConfigRef)
		}
		s.Instances = append(s.Instances, p)
	}
	if len(w.parts.leftovers) > 0 && w.parts.objects[mail] == nil {
		s.Instances = append(s.Instances, *s.Instance(mail))
	}
	worker := s.Instance(mail)
	for _, pod := range w.parts.leftovers {
		worker.Pods = append(worker.Pods, pod)
		if !pod.Terminating {
			worker.Total++
		}
	}
}

func imageOf(t corev1.PodTemplateSpec) string { return t.Spec.Containers[0].Image[:len("v1")] }

// writePart does what package act does with parts, and checks that only active or approved content runs (I19).
func (w *model) writePart(a effect.ApplyInPlace) bool {
	slot := a.Seen.Slot
	if a.Content != nil && w.offered[w.digestThatMayRun(a)][slot] != imageOf(*a.Content.Pod()) {
		w.t.Errorf("I19: %s gets content that is not active", slot)
	}
	if w.parts.objects[slot] == nil {
		w.parts.objects[slot] = &world.Instance{Slot: slot, UID: "uid", Exists: true, Name: slot.ObjectName()}
	}
	p := w.parts.objects[slot]
	p.Abandoned = false
	p.Epoch = fmt.Sprint(a.Epoch)
	p.Digest = a.Digest
	p.Hash = a.Sent
	p.Suspended = a.Suspend
	if a.Content != nil {
		p.Content = *a.Content
		p.Template = *a.Content.Pod().DeepCopy()
		w.admitPart(p)
		if slot.Kind == v1alpha2.Deployment {
			p.Replicas = a.Replicas
		}
	}
	w.written[slot] = world.TemplateWrite{Sent: a.Sent, Stored: p.TemplateHash}
	return true
}

// digestThatMayRun returns the digest that bob has approved for an early start, and otherwise the active one. Before a rollback, a workload
// that the active revision lacks may run the target.
func (w *model) digestThatMayRun(a effect.ApplyInPlace) string {
	if a.IsOfCandidate {
		return w.votes["bob"].Digest
	}
	status := &w.rel.Status
	if _, isActive := w.offered[status.Active.Digest][a.Seen.Slot]; !isActive {
		return cmp.Or(status.Active.RedeployableRevision(status.Previous), &v1alpha2.RevisionStatus{}).Digest
	}
	return status.Active.Digest
}

func (w *model) restartPart(a effect.Restart) bool {
	p := w.parts.objects[a.Slot]
	sent := p.TemplateHash
	p.Template = *p.Template.DeepCopy()
	metav1.SetMetaDataAnnotation(&p.Template.ObjectMeta, v1alpha2.RestartsAnnotation, fmt.Sprint(a.Mark))
	w.admitPart(p)
	w.written[a.Slot] = world.TemplateWrite{Sent: sent, Stored: p.TemplateHash}
	return true
}

// admitPart passes a new template through the other admission controllers, and starts its Pods.
func (w *model) admitPart(p *world.Instance) {
	if w.admit != nil {
		w.admit(&p.Template)
	}
	p.RevisionHash = p.Template.Labels[v1alpha2.ContentLabel]
	p.Restarts = v1alpha2.ParseNumber(p.Template.Annotations[v1alpha2.RestartsAnnotation])
	p.TemplateHash = hashTemplate(p.Template)
	w.parts.starts = append(w.parts.starts, p.Slot.Workload+" "+imageOf(p.Template))
}

// offer remembers the parts of the spec when a new digest appears.
func (w *model) offer() {
	for _, digest := range w.rel.Status.Digests() {
		if w.offered[digest] == nil {
			w.offered[digest] = map[v1alpha2.Slot]string{}
			_, spec := w.resolveSpec()
			for _, p := range spec.Workloads {
				if p.Strategy == v1alpha2.InPlace {
					w.offered[digest][p.Slot("")] = imageOf(*p.Pod())
				}
			}
		}
	}
}
