// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package testapp is the application of the suites faults and neighbors. It adds a witness to [framework.App]: clients that
// record every response, and a reader that records what the status claims meanwhile. Package witness judges these records.
package testapp

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/e2e/faults/soak"
	"github.com/countersign/countersign/test/e2e/faults/witness"
	"github.com/countersign/countersign/test/framework"
)

// App is a Release with a witness. Its own methods retry their writes, because the suites take the API server and the
// webhook down on purpose.
type App struct {
	*framework.App
	// ClientNodes are the nodes from which the witness sends requests. They default to all nodes.
	ClientNodes []string
	// Address is the IP:PORT for the clients that start from now on. It defaults to that of the Service.
	Address string

	newConnections, openConnections []*framework.Load
	stopReadingStatus               func()

	mu     sync.Mutex
	seen   witness.Testimony
	traces []trace
}

// New creates a governed namespace without a Service. The Release keeps the API's defaults for all periods and thresholds.
func New(t framework.T, c *framework.Cluster, namespace string) *App {
	t.Helper()
	defaults := []framework.ReleaseOption{
		framework.WithObservation(0),
		framework.WithHTTPProbe(3),
		framework.WithHTTPChecks(),
		framework.WithContainer(func(container *corev1.Container) {
			container.ImagePullPolicy = corev1.PullNever
			container.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("10m")}
		}),
	}
	app := c.NewApp(t, framework.AppOptions{Namespace: namespace, WithoutService: true, Defaults: defaults})
	app.Grant(t, "countersign-release-approver", "sre-oncall")
	return Wrap(app)
}

// Wrap adds a witness that has yet to be started.
func Wrap(app *framework.App) *App { return &App{App: app, ClientNodes: app.Local.Nodes()} }

// Bootstrap creates the Service, and makes v1 stable and reachable.
func (a *App) Bootstrap(t framework.T, options ...framework.ReleaseOption) {
	t.Helper()
	a.Apply(t, framework.Developer, framework.NewService(a.Namespace, a.Name))
	a.Propose(t, "v1", append(options, framework.WithObservation(1))...)
	a.ApproveAll(t)
	a.AwaitStable(t)
	a.AwaitRoutes(t)
}

// Submit applies a version as the developer.
func (a *App) Submit(t framework.T, version string, options ...framework.ReleaseOption) {
	t.Helper()
	a.Logf(t, "applying %s", version)
	release := a.Manifest(version, options...)
	framework.Eventually(t, version+" is applied", func() error { return a.TryApply(t, framework.Developer, release) })
}

// Propose applies a version, and waits until it awaits approval.
func (a *App) Propose(t framework.T, version string, options ...framework.ReleaseOption) {
	t.Helper()
	a.Submit(t, version, options...)
	a.AwaitCandidate(t)
}

// AnnotateWithRetry sets an annotation of the Release as a user.
func (a *App) AnnotateWithRetry(t framework.T, user, key, value string) {
	t.Helper()
	a.Logf(t, "%s sets %s", user, key)
	framework.Eventually(t, user+" has set "+key, func() error { return a.TryAnnotate(t, user, key, value) })
}

// ApproveAs waits for the candidate, approves it as each user, and returns its digest.
func (a *App) ApproveAs(t framework.T, users ...string) (digest string) {
	t.Helper()
	digest = a.AwaitCandidate(t)
	for _, user := range users {
		a.approveWithRetry(t, user, digest)
	}
	return digest
}

func (a *App) approveWithRetry(t framework.T, user, digest string) {
	t.Helper()
	a.Logf(t, "%s approves %s", user, digest)
	framework.Eventually(t, user+" has approved", func() error { return a.TryApprove(t, user, digest) })
}

// ApproveAll gives the candidate all required approvals, and waits until it is active.
func (a *App) ApproveAll(t framework.T) *v1alpha2.Release {
	t.Helper()
	return a.AwaitActive(t, a.ApproveAs(t, framework.QA, framework.Security))
}

// PromoteAndReconnect approves the candidate, and waits until it responds on new and on open connections.
func (a *App) PromoteAndReconnect(t framework.T) {
	t.Helper()
	a.Reconnect(t, ActiveVersion(a.ApproveAll(t)))
}

// ExpectApprovalKept proves that an earlier approval from qa still counts: the one from security must complete the promotion.
func (a *App) ExpectApprovalKept(t framework.T, digest string) {
	t.Helper()
	a.approveWithRetry(t, framework.Security, digest)
	a.AwaitActive(t, digest)
}

// RollBackV2 requests the rollback of v2 as the on-call engineer.
func (a *App) RollBackV2(t framework.T) {
	t.Helper()
	a.MarkBad("v2")
	a.AnnotateWithRetry(t, framework.OnCall, v1alpha2.RollbackAnnotation, a.Release(t).Status.Active.RollbackRequest())
}

// AwaitRollbackToV1 waits until v2 is rolled back and gets no requests. It returns how long open connections stayed on v2.
func (a *App) AwaitRollbackToV1(t framework.T) time.Duration {
	t.Helper()
	release := a.Await(t, "v2 is rolled back", func(r *v1alpha2.Release) bool {
		return ActiveVersion(r) == "v1" && r.Status.Switch.Reason == v1alpha2.SwitchRollback && r.Status.Switch.PatchTime != nil
	})
	a.AwaitTraffic(t, "v1")
	lingered := a.Testimony().Lingered("v2", release.Status.Switch.StartTime.Time)
	if lingered > soak.ReconnectWithin {
		t.Fatalf("open connections reached v2 for %.0f s after the rollback, want at most %s", lingered.Seconds(), soak.ReconnectWithin)
	}
	return lingered
}

// AwaitActiveVersion waits until the status names a version as active.
func (a *App) AwaitActiveVersion(t framework.T, version string) {
	t.Helper()
	a.Await(t, version+" is active", func(r *v1alpha2.Release) bool { return ActiveVersion(r) == version })
}

// ExpectStillActive fails the test unless a version is active now, and gets all requests.
func (a *App) ExpectStillActive(t framework.T, version string) {
	t.Helper()
	release := a.Release(t)
	if ActiveVersion(release) != version {
		t.Fatalf("%s was rolled back: %s", version, release.Status.Switch.Message)
	}
	a.AwaitTraffic(t, version)
}

// VersionPods returns the Pods of a version, except for those of Jobs.
func (a *App) VersionPods(t framework.T, version string) []corev1.Pod {
	t.Helper()
	return slices.DeleteFunc(a.Pods(t, nil), func(pod corev1.Pod) bool {
		return imageTag(pod.Spec.Containers[0].Image) != version || pod.Labels[v1alpha2.JobLabel] != ""
	})
}

// RequirePods is [App.VersionPods] for a version that must have Pods.
func (a *App) RequirePods(t framework.T, version string) []corev1.Pod {
	t.Helper()
	pods := a.VersionPods(t, version)
	if len(pods) == 0 {
		t.Fatalf("no Pod in namespace %s runs %s", a.Namespace, version)
	}
	return pods
}

// Break makes a version respond with errors. Its Pods stay ready.
func (a *App) Break(t framework.T, version string) {
	t.Helper()
	a.BreakPods(t, a.RequirePods(t, version), Indefinitely)
}

// Indefinitely is a duration for [App.BreakPods].
const Indefinitely time.Duration = 0

// BreakPods makes Pods respond with errors for some time. It needs no API server.
func (a *App) BreakPods(t framework.T, pods []corev1.Pod, duration time.Duration) {
	t.Helper()
	path := "/sick"
	if duration != Indefinitely {
		path += "?for=" + duration.String()
	}
	for _, pod := range pods {
		a.MarkBad(imageTag(pod.Spec.Containers[0].Image))
		a.Logf(t, "POST %s to Pod %s", path, pod.Name)
		a.Post(t, path, pod)
	}
}

// Logf logs a step with the time of day, to which the findings of the witness refer.
func (a *App) Logf(t framework.T, format string, args ...any) {
	t.Helper()
	t.Logf("%s %s: %s", time.Now().UTC().Format(time.TimeOnly), a.Namespace, fmt.Sprintf(format, args...))
}

// ActiveVersion returns the image tag of the active revision, or "" if there is none.
func ActiveVersion(release *v1alpha2.Release) string {
	for _, entry := range release.Status.History {
		if release.Status.Active != nil && entry.Digest == release.Status.Active.Digest {
			return imageTag(entry.Image)
		}
	}
	return ""
}

func imageTag(image string) string {
	image, _, _ = strings.Cut(image, "@")
	_, tag, _ := strings.Cut(image, ":")
	return tag
}

// Sleep lets a fault or a measurement last for some time. An interruption fails the test.
func Sleep(t framework.T, duration time.Duration) {
	t.Helper()
	select {
	case <-framework.Context().Done():
		t.Fatalf("%v", context.Cause(framework.Context()))
	case <-time.After(duration):
	}
}
