// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/controllers/rules/digest"
	"github.com/countersign/countersign/controllers/rules/restart"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func (o *Observer) workloads(ctx context.Context, w *world.World) error {
	rel := &w.Release
	pods, err := listPods(ctx, o.Client, rel)
	if err != nil {
		return err
	}
	for color, workload := range map[v1alpha1.Color]*world.Deployment{v1alpha1.Blue: &w.Blue, v1alpha1.Green: &w.Green} {
		if w.HasNoServices() {
			break
		}
		workload.Pods = podsOf(pods.Items, color)
		if err := o.workload(ctx, rel, color, workload); err != nil {
			return err
		}
		workload.RestartRequest = restartRequest(w, workload)
		workload.Ready = min(workload.Ready, readyPods(workload.Pods))
	}
	if err := o.parts(ctx, w, pods.Items); err != nil {
		return err
	}
	return o.jobs(ctx, w, pods.Items)
}

func listPods(ctx context.Context, reader client.Reader, rel *v1alpha1.Release, options ...client.ListOption) (pods corev1.PodList, err error) {
	options = append(options, client.InNamespace(rel.Namespace), client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name})
	if err := reader.List(ctx, &pods, options...); err != nil {
		return pods, fmt.Errorf("list Pods of Release %s/%s: %w", rel.Namespace, rel.Name, err)
	}
	return pods, nil
}

// podsAtOnce is how many Pods the operator reads from the API server with one request. People can make each
// of them large.
const podsAtOnce = 50

// RereadPods reads the Pods of both colors from the API server, because the cache can be late.
//
//guard:i18
func RereadPods(ctx context.Context, live client.Reader, w *world.World) error {
	var blue, green []world.Pod
	next := ""
	for {
		pods, err := listPods(ctx, live, &w.Release, client.Limit(podsAtOnce), client.Continue(next))
		if err != nil {
			return err
		}
		blue, green = append(blue, podsOf(pods.Items, v1alpha1.Blue)...), append(green, podsOf(pods.Items, v1alpha1.Green)...)
		if next = pods.Continue; next == "" {
			w.Blue.Pods, w.Green.Pods = blue, green
			return nil
		}
	}
}

func (o *Observer) workload(ctx context.Context, rel *v1alpha1.Release, color v1alpha1.Color, w *world.Deployment) error {
	w.Name = world.DeploymentName(rel.Name, color)
	d := &appsv1.Deployment{}
	key := types.NamespacedName{Namespace: rel.Namespace, Name: w.Name}
	err := o.Client.Get(ctx, key, d)
	// The cache has only Deployments with the Release's label. Another Deployment can have this name, for
	// example one that was orphaned with its Pods.
	hidden := apierrors.IsNotFound(err) && (expected(&rel.Status, color) || len(w.Pods) > 0)
	// The cached Deployment can be from an earlier Release with this name. If somebody deleted that
	// Release, its Deployment was orphaned and still serves traffic. Only its current labels show
	// whether this Release may replace it.
	_, own := o.Written[color]
	orphaned := err == nil && !own && rel.Status.Active == nil && !expected(&rel.Status, color)
	if hidden || orphaned {
		d, err = o.deployment(ctx, key, w)
	} else if err == nil {
		fill(w, d)
		// An empty hash matches no approved revision.
		w.TemplateHash, _ = o.Memory.hash("Deployment", d, func() (string, error) { return digest.TemplateHash(w.Template) })
	}
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get Deployment %s/%s: %w", rel.Namespace, w.Name, err)
	}
	w.Foreign = d.Labels[v1alpha1.ReleaseLabel] != rel.Name || d.Labels[v1alpha1.ColorLabel] != string(color)
	return nil
}

// maxTemplate is how many bytes of memory the template of a Deployment that people wrote can take. To hash a template,
// the operator needs 20 times as much.
const maxTemplate = 512 << 10

// deployment reads a Deployment from the API server into w. People can write it, so it can be very large. A
// large template gets no hash, and so matches no revision.
//
//guard:i18
func (o *Observer) deployment(ctx context.Context, key client.ObjectKey, w *world.Deployment) (*appsv1.Deployment, error) {
	d := &appsv1.Deployment{}
	if err := o.Live.Get(ctx, key, d); err != nil && !apierrors.IsRequestEntityTooLargeError(err) {
		return nil, err
	}
	hash, err := boundedHash(d.Spec.Template)
	if err != nil {
		d.Spec.Template = corev1.PodTemplateSpec{}
	}
	fill(w, d)
	w.TemplateHash = hash
	return d, nil
}

// fill copies the fields that all Deployments have.
func fill(w *world.Deployment, d *appsv1.Deployment) {
	w.UID = string(d.UID)
	w.Name, w.Exists, w.ResourceVersion = d.Name, d.DeletionTimestamp == nil, d.ResourceVersion
	w.Generation, w.Paused, w.OwnedByServices = d.Generation, d.Spec.Paused, caches.IsOwnedByServices(d)
	w.RevisionHash = d.Spec.Template.Labels[v1alpha1.RevisionLabel]
	w.Template = d.Spec.Template
	w.Restarts = v1alpha1.ParseNumber(d.Spec.Template.Annotations[v1alpha1.RestartsAnnotation])
	w.RestartRequest = restart.Parse(d.Annotations)
	w.Replicas = ptr.Deref(d.Spec.Replicas, 0)
	w.StatusIsCurrent = d.Status.ObservedGeneration >= d.Generation
	w.Total, w.Updated = d.Status.Replicas, d.Status.UpdatedReplicas
	w.Ready, w.Available = d.Status.ReadyReplicas, d.Status.AvailableReplicas
	w.WantsExtraPods = d.Status.AvailableReplicas+d.Status.UnavailableReplicas > w.Replicas // the sum is what all ReplicaSets want
	for _, c := range d.Status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			w.Trouble, w.OverQuota = c.Message, strings.Contains(c.Message, "exceeded quota")
			if _, why, named := strings.Cut(c.Message, " is forbidden: "); named { // without the name of the Pod, which changes
				w.Trouble = why
			}
		}
	}
}

// expected reports whether the Deployment of a color should exist.
func expected(st *v1alpha1.ReleaseStatus, color v1alpha1.Color) bool {
	return st.Active != nil && st.Active.Color == color || st.Candidate != nil && st.Candidate.Color == color
}

func podsOf(pods []corev1.Pod, color v1alpha1.Color) []world.Pod {
	var out []world.Pod
	for i := range pods {
		if p := &pods[i]; p.Labels[v1alpha1.ColorLabel] == string(color) {
			out = append(out, podOf(p))
		}
	}
	slices.SortFunc(out, func(a, b world.Pod) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func podOf(p *corev1.Pod) world.Pod {
	pod := world.Pod{
		Name: p.Name, UID: string(p.UID), IP: p.Status.PodIP, RevisionHash: p.Labels[v1alpha1.RevisionLabel],
		Ready: IsReady(p), Terminating: p.DeletionTimestamp != nil, Images: caches.Images(p),
		Ended: p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed,
	}
	pod.Crashes, pod.RestartTime = caches.Crashes(p)
	if pod.Terminating {
		pod.DeletionTime = p.DeletionTimestamp.Time
		if grace := p.DeletionGracePeriodSeconds; grace != nil { // the timestamp includes this time
			pod.DeletionTime = pod.DeletionTime.Add(-time.Duration(*grace) * time.Second)
		}
	}
	if metav1.GetControllerOf(p) == nil {
		pod.RevisionHash = "" // somebody created it with the labels of a revision
	}
	if !pod.Ready && !pod.Terminating {
		pod.Unschedulable, pod.InitContainer = caches.Unplaced(p), caches.InitContainer(p)
		failed, started := caches.Unready(p)
		if pod.Trouble, pod.Failed = caches.Trouble(p), failed; started != nil {
			pod.StartTime = started.Time
		}
	}
	return pod
}

// readyPods counts the ready Pods. The status of the Deployment lists them as well, but two controllers
// work on every Deployment of the cluster to write it. That would delay rollbacks.
//
//guard:i3
func readyPods(pods []world.Pod) (n int32) {
	for _, pod := range pods {
		if pod.IsServing() {
			n++
		}
	}
	return n
}

// IsReady reports whether a Pod has the condition Ready.
func IsReady(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
