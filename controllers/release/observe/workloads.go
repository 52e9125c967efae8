// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/caches"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/workload/propagation"
	"github.com/countersign/countersign/internal/workload/restart"
)

// readWorkloads reads everything that runs Pods of the Release: the colors, the parts, and the Jobs of checks and steps.
func (o *Observer) readWorkloads(ctx context.Context, w *world.World) error {
	rel := &w.Release
	pods, err := listPods(ctx, o.Client, rel)
	if err != nil {
		return err
	}
	if !w.HasNoColors() {
		deployments := deploymentsByColor(w)
		for _, color := range []v1alpha1.Color{v1alpha1.Blue, v1alpha1.Green} { // A fixed order makes the requests repeatable.
			deployment := deployments[color]
			deployment.Pods = podsOf(pods.Items, color)
			if err := o.readColor(ctx, rel, color, deployment); err != nil {
				return err
			}
			deployment.RestartRequest = pendingRestart(w, deployment)
			deployment.Ready = min(deployment.Ready, countReadyPods(deployment.Pods))
		}
	}
	if err := o.readParts(ctx, w, pods.Items); err != nil {
		return err
	}
	return o.readJobs(ctx, w, pods.Items)
}

func deploymentsByColor(w *world.World) map[v1alpha1.Color]*world.Deployment {
	return map[v1alpha1.Color]*world.Deployment{v1alpha1.Blue: &w.Blue, v1alpha1.Green: &w.Green}
}

func listPods(ctx context.Context, reader client.Reader, rel *v1alpha1.Release) (corev1.PodList, error) {
	ofRelease := client.MatchingLabels{v1alpha1.ReleaseLabel: rel.Name}
	var pods corev1.PodList
	if err := reader.List(ctx, &pods, client.InNamespace(rel.Namespace), ofRelease); err != nil {
		return pods, fmt.Errorf("list Pods of Release %s/%s: %w", rel.Namespace, rel.Name, err)
	}
	return pods, nil
}

// podsAtOnce is how many Pods the operator reads from the API server with one request. People can make each
// of them large.
const podsAtOnce = 50

// livePods yields all Pods that a selector matches, from the API server. The cache has only the Pods of Releases, and can be late.
//
//guard:i18
func livePods(ctx context.Context, live client.Reader, namespace string, selector labels.Selector) iter.Seq2[*corev1.Pod, error] {
	filter := &client.ListOptions{Namespace: namespace, LabelSelector: selector}
	return paging.List[*corev1.Pod](ctx, live, &corev1.PodList{}, paging.Limits{PageSize: podsAtOnce}, filter)
}

// RereadPods reads the Pods of both colors from the API server, because the cache can be late.
func RereadPods(ctx context.Context, live client.Reader, w *world.World) error {
	rel := &w.Release
	byColor := map[v1alpha1.Color][]world.Pod{}
	for pod, err := range livePods(ctx, live, rel.Namespace, labels.SelectorFromSet(labels.Set{v1alpha1.ReleaseLabel: rel.Name})) {
		if err != nil {
			return fmt.Errorf("list Pods of Release %s/%s: %w", rel.Namespace, rel.Name, err)
		}
		color := v1alpha1.Color(pod.Labels[v1alpha1.ColorLabel])
		byColor[color] = append(byColor[color], podOf(pod))
	}
	for color, deployment := range deploymentsByColor(w) {
		deployment.Pods = slices.SortedFunc(slices.Values(byColor[color]), func(a, b world.Pod) int { return cmp.Compare(a.Name, b.Name) })
	}
	return nil
}

// readColor reads the Deployment of a color into deployment, which already has its Pods.
func (o *Observer) readColor(ctx context.Context, rel *v1alpha1.Release, color v1alpha1.Color, deployment *world.Deployment) error {
	deployment.Name = world.DeploymentName(rel.Name, color)
	key := types.NamespacedName{Namespace: rel.Namespace, Name: deployment.Name}
	object := &appsv1.Deployment{}
	err := o.Client.Get(ctx, key, object)

	shouldExist := deploymentShouldExist(&rel.Status, color)
	// The cache has only Deployments with the Release's label. Another Deployment can have this name, for
	// example one that was orphaned with its Pods.
	mayLackLabel := apierrors.IsNotFound(err) && (shouldExist || len(deployment.Pods) > 0)
	// The cached Deployment can be from an earlier Release with this name. If somebody deleted that
	// Release, its Deployment was orphaned and still serves traffic. Only its current labels show
	// whether this Release may replace it.
	_, isOwnWrite := o.Written[color]
	mayBeOrphaned := err == nil && !isOwnWrite && rel.Status.Active == nil && !shouldExist
	switch {
	case mayLackLabel || mayBeOrphaned:
		object, err = o.readLiveDeployment(ctx, key, deployment)
	case err == nil:
		fillDeployment(deployment, object)
		// An empty hash matches no approved revision.
		deployment.TemplateHash, _ = o.Memory.templateHashes.load(object, func() (string, error) {
			return digest.TemplateHash(deployment.Template)
		})
	}

	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("get Deployment %s/%s: %w", rel.Namespace, deployment.Name, err)
	}
	deployment.Foreign = object.Labels[v1alpha1.ReleaseLabel] != rel.Name || object.Labels[v1alpha1.ColorLabel] != string(color)
	return nil
}

// maxTemplateBytes is how many bytes of memory the template of a Deployment that people wrote can take. To hash a template,
// the operator needs 20 times as much.
const maxTemplateBytes = 512 << 10

// readLiveDeployment reads a Deployment from the API server into deployment. People can write it, so it can be very large. A
// large template gets no hash, and so matches no revision.
//
//guard:i18
func (o *Observer) readLiveDeployment(ctx context.Context, key client.ObjectKey, deployment *world.Deployment) (*appsv1.Deployment, error) {
	object := &appsv1.Deployment{}
	if err := o.Live.Get(ctx, key, object); err != nil && !apierrors.IsRequestEntityTooLargeError(err) {
		return nil, err
	}
	hash, err := boundedHash(object.Spec.Template)
	if err != nil {
		object.Spec.Template = corev1.PodTemplateSpec{}
	}
	fillDeployment(deployment, object)
	deployment.TemplateHash = hash
	return object, nil
}

// fillDeployment copies the fields that the Deployments of colors and of workers have in common.
func fillDeployment(deployment *world.Deployment, object *appsv1.Deployment) {
	deployment.Name = object.Name
	deployment.UID = string(object.UID)
	deployment.Exists = object.DeletionTimestamp == nil
	deployment.ResourceVersion = object.ResourceVersion
	deployment.Generation = object.Generation
	deployment.OwnedByServices = caches.IsOwnedByServices(object)
	deployment.Inherited = object.Annotations[propagation.Annotation]
	deployment.RestartRequest = restart.Parse(object.Annotations)

	spec := &object.Spec
	deployment.Paused = spec.Paused
	deployment.Replicas = ptr.Deref(spec.Replicas, 0)
	deployment.Template = spec.Template
	deployment.RevisionHash = spec.Template.Labels[v1alpha1.RevisionLabel]
	deployment.Restarts = v1alpha1.ParseNumber(spec.Template.Annotations[v1alpha1.RestartsAnnotation])

	status := &object.Status
	deployment.StatusIsCurrent = status.ObservedGeneration >= object.Generation
	deployment.Total = status.Replicas
	deployment.Updated = status.UpdatedReplicas
	deployment.Ready = status.ReadyReplicas
	deployment.Available = status.AvailableReplicas
	wantedByReplicaSets := status.AvailableReplicas + status.UnavailableReplicas
	deployment.WantsExtraPods = wantedByReplicaSets > deployment.Replicas
	for _, c := range status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			deployment.Trouble = c.Message
			deployment.OverQuota = strings.Contains(c.Message, "exceeded quota")
			if _, why, namesPod := strings.Cut(c.Message, " is forbidden: "); namesPod { // without the name of the Pod, which changes
				deployment.Trouble = why
			}
		}
	}
}

// deploymentShouldExist reports whether the status has a revision in a color.
func deploymentShouldExist(status *v1alpha1.ReleaseStatus, color v1alpha1.Color) bool {
	runsActive := status.Active != nil && status.Active.Color == color
	runsCandidate := status.Candidate != nil && status.Candidate.Color == color
	return runsActive || runsCandidate
}

func podsOf(pods []corev1.Pod, color v1alpha1.Color) []world.Pod {
	var ofColor []world.Pod
	for i := range pods {
		if pod := &pods[i]; pod.Labels[v1alpha1.ColorLabel] == string(color) {
			ofColor = append(ofColor, podOf(pod))
		}
	}
	slices.SortFunc(ofColor, func(a, b world.Pod) int { return cmp.Compare(a.Name, b.Name) })
	return ofColor
}

func podOf(object *corev1.Pod) world.Pod {
	pod := world.Pod{
		Name:         object.Name,
		UID:          string(object.UID),
		IP:           object.Status.PodIP,
		CreationTime: object.CreationTimestamp.Time,
		RevisionHash: object.Labels[v1alpha1.RevisionLabel],
		Ready:        IsReady(object),
		Terminating:  object.DeletionTimestamp != nil,
		Images:       caches.Images(object),
		Ended:        hasEnded(object),
		Crash:        caches.Crash(object),
		EvictionTime: caches.EvictionByOwnFault(object),
	}
	pod.Crashes, pod.RestartTime = caches.Crashes(object)
	if pod.Terminating {
		pod.GracePeriod = time.Duration(ptr.Deref(object.DeletionGracePeriodSeconds, 0)) * time.Second
		pod.DeletionTime = object.DeletionTimestamp.Add(-pod.GracePeriod)
	}
	if metav1.GetControllerOf(object) == nil {
		pod.RevisionHash = "" // somebody created it with the labels of a revision
	}
	if !pod.Ready && !pod.Terminating {
		pod.OnLostNode = caches.IsOnLostNode(object)
		pod.Unschedulable = caches.Unplaced(object)
		pod.InitContainer = caches.InitContainer(object)
		pod.Trouble = caches.Trouble(object)
		failed, started := caches.Unready(object)
		pod.Failed = failed
		if started != nil {
			pod.StartTime = started.Time
		}
	}
	return pod
}

func hasEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// countReadyPods counts the ready Pods. The status of a Deployment has this number too, but it can be late: two controllers
// have to write it, and they work on every Deployment of the cluster. That would delay rollbacks.
//
//guard:i3
func countReadyPods(pods []world.Pod) (n int32) {
	for _, pod := range pods {
		if pod.IsServing() {
			n++
		}
	}
	return n
}

// IsReady reports whether a Pod has the condition Ready.
func IsReady(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}
