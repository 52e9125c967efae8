// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
)

// argo is Argo Rollouts with the strategy blueGreen, a preview Service and a manual promotion. It
// gets the same client limits and as many workers as the operator.
type argo struct {
	workload
	stand.Argo
	dev client.Client
	// restart is as in controller.
	restart func(meanwhile func() error) error
}

const argoAccount = "argo-rollouts"

func (r *argo) start(ctx context.Context, s *stand.Stand, objects cache.Cache, saw func(app, event)) (c controller, err error) {
	pid, err := r.install(ctx, s)
	if err != nil {
		return c, err
	}
	if r.dev, err = s.Client("dev"); err != nil {
		return c, err
	}
	if r.realistic || r.equalWork {
		admin, err := s.Client(identity.Admin)
		if err != nil {
			return c, err
		}
		if err := admin.Create(ctx, r.analysisTemplate()); err != nil {
			return c, err
		}
	}
	c = controller{pids: []int{pid}, accounts: []string{"system:serviceaccount:" + argoAccount + ":" + argoAccount}}
	c.restart = r.restart
	c.rollBack = func(ctx context.Context, a app) error {
		withoutPause := merge(`{"spec":{"strategy":{"blueGreen":{"autoPromotionEnabled":true}}}}`)
		return errors.Join(r.dev.Patch(ctx, rollout(a), withoutPause), r.setVersion(ctx, a, r.first))
	}
	return c, follow(ctx, objects, rollout(app{}), func(_, o *unstructured.Unstructured) {
		phase, _, _ := unstructured.NestedString(o.Object, "status", "phase")
		if phase == "Paused" || phase == "Healthy" && o.GetGeneration() == 1 {
			saw(app{o.GetNamespace(), o.GetName()}, ready)
		}
		if phase == "Healthy" {
			saw(app{o.GetNamespace(), o.GetName()}, finished)
		}
	})
}

// install applies the manifests of Argo Rollouts, and runs its controller until ctx ends.
func (r *argo) install(ctx context.Context, s *stand.Stand) (pid int, err error) {
	kubectl := func(args ...string) error {
		return framework.Until(ctx, time.Minute, func(ctx context.Context) error { return framework.Kubectl(ctx, s.Plane, args...) })
	}
	for _, args := range [][]string{
		{"create", "namespace", argoAccount},
		{"apply", "--server-side", "-n", argoAccount, "-f", r.Manifest},
		{"wait", "--for=condition=Established", "crd", "--all"},
	} {
		if err := kubectl(args...); err != nil {
			return 0, err
		}
	}
	kubeconfig := filepath.Join(s.Plane.Dir(), "argo.kubeconfig")
	if err := framework.WriteKubeconfig(ctx, s.Plane, argoAccount, argoAccount, kubeconfig); err != nil {
		return 0, err
	}
	spec := process.Spec{
		Name: "Argo Rollouts", Path: r.Program, Log: filepath.Join(s.Plane.Dir(), "logs", "argo.log"),
		Env:  []string{"POD_NAMESPACE=" + argoAccount},
		Args: []string{"--kubeconfig=" + kubeconfig, "--qps=200", "--burst=400", "--rollout-threads=32", "--metricsPort=0", "--healthzPort=0"},
	}
	p, err := process.Start(spec)
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { p.Stop(0) })
	r.restart = func(meanwhile func() error) error {
		p.Stop(0)
		if err := meanwhile(); err != nil {
			return err
		}
		next, err := process.Start(spec)
		if err == nil {
			context.AfterFunc(ctx, func() { next.Stop(0) })
		}
		return err
	}
	return p.Pid(), kubectl("get", "lease", "argo-rollouts-controller-lock", "-n", argoAccount)
}

func rollout(a app) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": map[string]any{"namespace": a.namespace, "name": a.name},
	}}
}

// analysisTemplate sends one request. Countersign sends one to each Pod, which Argo Rollouts cannot do.
func (r *argo) analysisTemplate() *unstructured.Unstructured {
	metric := map[string]any{"name": "healthz", "provider": map[string]any{"web": map[string]any{"url": "http://127.0.0.1" + checkPort + "/healthz"}}}
	if r.equalWork {
		metric["interval"], metric["count"] = "5s", int64(observation/(5*time.Second))
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "argoproj.io/v1alpha1", "kind": "ClusterAnalysisTemplate", "metadata": map[string]any{"name": "healthz"},
		"spec": map[string]any{"metrics": []any{metric}},
	}}
}

func (r *argo) create(ctx context.Context, a app) error {
	if err := r.configure(ctx, r.dev, a); err != nil {
		return err
	}
	template, preview := r.template(a, r.first), a.name+"-preview"
	for _, name := range []string{a.name, preview} {
		service := stand.Service(a.namespace, name)
		service.Spec.Selector = template.Labels
		if err := r.dev.Create(ctx, service); err != nil {
			return err
		}
	}
	blueGreen := map[string]any{"activeService": a.name, "previewService": preview, "autoPromotionEnabled": false, "scaleDownDelaySeconds": 3600}
	analysis := map[string]any{"templates": []any{map[string]any{"templateName": "healthz", "clusterScope": true}}}
	switch {
	case r.equalWork:
		blueGreen["postPromotionAnalysis"] = analysis
		delete(blueGreen, "scaleDownDelaySeconds") // The old Pods then end after the analysis.
	case r.realistic:
		blueGreen["prePromotionAnalysis"], blueGreen["postPromotionAnalysis"] = analysis, analysis
	}
	o := rollout(a)
	o.Object["spec"] = map[string]any{
		"replicas": r.replicas, "selector": metav1.LabelSelector{MatchLabels: template.Labels}, "template": template,
		"strategy": map[string]any{"blueGreen": blueGreen},
	}
	return r.dev.Create(ctx, o)
}

func (r *argo) update(ctx context.Context, a app) error { return r.setVersion(ctx, a, r.second) }

func (r *argo) setVersion(ctx context.Context, a app, version string) error {
	template, err := json.Marshal(r.template(a, version))
	if err != nil {
		return err
	}
	return r.dev.Patch(ctx, rollout(a), merge(`{"spec":{"template":%s}}`, template))
}

func (r *argo) promote(ctx context.Context, a app) error {
	return r.dev.Status().Patch(ctx, rollout(a), merge(`{"status":{"pauseConditions":null}}`))
}
