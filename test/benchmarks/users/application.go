// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"errors"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// parts is the number of Deployments in one Release, and of the Rollouts that stand for them.
const parts = 10

// An application has several workloads of one Pod, each behind its own Service.
type application struct {
	*framework.App
	isRelease bool
	workloads []*framework.App
}

// measureApplication times a rollback, from the request until the last Service has its earlier selector.
func measureApplication(t framework.T, with tool, app *framework.App, images [2]string) float64 {
	a := &application{App: app, isRelease: with.kind == countersign.kind}
	for i := range parts {
		workload := &framework.App{Cluster: app.Cluster, Namespace: app.Namespace, Name: fmt.Sprint("part-", i)}
		a.workloads = append(a.workloads, workload)
		service := testbed.NewService(app.Namespace, workload.Name)
		service.Spec.Selector = map[string]string{"app": workload.Name}
		app.Apply(t, framework.Developer, service)
	}
	a.release(t, images[0], true)
	first := a.selectors(t)
	a.release(t, images[1], false)
	time.Sleep(calm)

	changes, err := app.Client(t, framework.Admin).Watch(t.Context(), &corev1.ServiceList{}, client.InNamespace(app.Namespace))
	framework.Must(t, err)
	defer changes.Stop()
	rollBack := a.prepareRollback(t)
	start := time.Now()
	requested := make(chan error, 1)
	go func() { requested <- rollBack() }()
	for timeout := time.After(givenUp); len(first) > 0; {
		select {
		case change := <-changes.ResultChan():
			if service, ok := change.Object.(*corev1.Service); ok && maps.Equal(service.Spec.Selector, first[service.Name]) {
				delete(first, service.Name)
			}
		case <-timeout:
			return never
		}
	}
	took := time.Since(start)
	framework.Must(t, <-requested)
	return took.Seconds()
}

// release returns when the first version is stable, or when a later one has the traffic and is under observation.
func (a *application) release(t framework.T, image string, isFirst bool) {
	before := a.selectors(t)
	release := &v1alpha2.Release{Namespace: a.Namespace, Name: a.Name}
	for _, workload := range a.workloads {
		manifest := "Rollout of a part"
		if a.isRelease {
			manifest = "Deployment of a part"
		}
		a.Apply(t, framework.Developer, values{App: workload, Image: image}.renderObject(t, manifest))
		release.Spec.Workloads = append(release.Spec.Workloads, v1alpha2.WorkloadRef{Name: workload.Name})
		release.Spec.Services = append(release.Spec.Services, v1alpha2.ServiceRef{Name: workload.Name})
	}
	if a.isRelease {
		a.promote(t, release, isFirst)
		return
	}
	framework.Eventually(t, "each Service selects the new version", func() error {
		for name, selector := range a.selectors(t) {
			if maps.Equal(selector, before[name]) {
				return errors.New("Service " + name + " has its earlier selector")
			}
		}
		return nil
	})
	if isFirst {
		a.Kubectl(t, framework.Admin, "wait", "rollouts", "--all", "--for=jsonpath={.status.phase}=Healthy", "--timeout=120s", "-n", a.Namespace)
	}
}

func (a *application) promote(t framework.T, release *v1alpha2.Release, isFirst bool) {
	phase := v1alpha2.PhaseObserving
	if isFirst {
		release.Spec.ObservationSeconds = 1
		phase = v1alpha2.PhaseStable
	}
	manifest := framework.Unstructured(t, release)
	unstructured.RemoveNestedField(manifest.Object, "spec", "template")
	a.Apply(t, framework.Developer, manifest)
	a.Approve(t, framework.QA, a.AwaitCandidate(t))
	a.AwaitPhase(t, phase)
}

func (a *application) selectors(t framework.T) map[string]map[string]string {
	all := map[string]map[string]string{}
	for _, workload := range a.workloads {
		var service corev1.Service
		framework.Must(t, a.Client(t, framework.Developer).Get(t.Context(), workload.Key(), &service))
		all[workload.Name] = service.Spec.Selector
	}
	return all
}

// prepareRollback returns the requests of `kubectl countersign rollback`, or of `kubectl argo rollouts abort` for all Rollouts at once.
func (a *application) prepareRollback(t framework.T) func() error {
	if a.isRelease {
		request := a.Release(t).Status.Active.RollbackRequest()
		return func() error { return a.TryAnnotate(t, framework.Developer, v1alpha2.RollbackAnnotation, request) }
	}
	var rollouts []client.Object
	for _, workload := range a.workloads {
		rollouts = append(rollouts, values{App: workload}.renderObject(t, "Rollout of a part"))
	}
	abort := client.RawPatch(types.MergePatchType, []byte(`{"status":{"abort":true}}`))
	return func() error {
		return parallel.Each(parts, rollouts, func(rollout client.Object) error {
			return a.Client(t, framework.Developer).Status().Patch(t.Context(), rollout, abort)
		})
	}
}
