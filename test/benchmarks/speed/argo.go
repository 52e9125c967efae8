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

	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// argo is Argo Rollouts with the strategy blueGreen, a preview Service and a manual promotion. It
// gets the same client limits and as many workers as the operator.
type argo struct {
	workload
	testbed.Argo
	dev client.Client
	// restart is as in controller.
	restart func(meanwhile func() error) error
}

const argoAccount = "argo-rollouts"

func (r *argo) start(t framework.T, bed *testbed.Testbed, objects cache.Cache, saw func(app, event)) (controller, error) {
	pid := r.install(t, bed)
	r.dev = bed.Client(t, framework.Developer)
	if r.realistic || r.equalWork {
		bed.Create(t, r.analysisTemplate())
	}
	c := controller{pids: []int{pid}, accounts: []string{"system:serviceaccount:" + argoAccount + ":" + argoAccount}}
	c.restart = r.restart
	c.rollBack = func(ctx context.Context, a app) error {
		withoutPause := merge(`{"spec":{"strategy":{"blueGreen":{"autoPromotionEnabled":true}}}}`)
		return errors.Join(r.dev.Patch(ctx, rollout(a), withoutPause), r.setVersion(ctx, a, r.first))
	}
	return c, follow(t.Context(), objects, rollout(app{}), func(_, o *unstructured.Unstructured) {
		phase, _, _ := unstructured.NestedString(o.Object, "status", "phase")
		if phase == "Paused" || (phase == "Healthy" && o.GetGeneration() == 1) {
			saw(app{o.GetNamespace(), o.GetName()}, ready)
		}
		if phase == "Healthy" {
			saw(app{o.GetNamespace(), o.GetName()}, finished)
		}
	})
}

// install applies the manifests of Argo Rollouts, and runs its controller until t ends.
func (r *argo) install(t framework.T, bed *testbed.Testbed) (pid int) {
	bed.Kubectl(t, framework.Admin, "create", "namespace", argoAccount)
	bed.Kubectl(t, framework.Admin, "apply", "--server-side", "-n", argoAccount, "-f", r.Manifest)
	// kubectl wait fails immediately for a CRD that has no conditions yet.
	framework.Eventually(t, "the CRDs are established", func() error {
		_, err := bed.TryKubectl(t, framework.Admin, "wait", "--for=condition=Established", "crd", "--all")
		return err
	})
	kubeconfig := bed.ServiceAccountKubeconfig(t, argoAccount, argoAccount)
	spec := process.Spec{
		Name: "Argo Rollouts", Path: r.Program, Log: filepath.Join(bed.Plane.Dir(), "logs", "argo.log"),
		Env:  []string{"POD_NAMESPACE=" + argoAccount},
		Args: []string{"--kubeconfig=" + kubeconfig, "--qps=200", "--burst=400", "--rollout-threads=32", "--metricsPort=0", "--healthzPort=0"},
	}
	p, err := process.Start(spec)
	framework.Must(t, err)
	t.Cleanup(func() { p.Stop(0) })
	r.restart = func(meanwhile func() error) error {
		p.Stop(0)
		if err := meanwhile(); err != nil {
			return err
		}
		next, err := process.Start(spec)
		if err == nil {
			t.Cleanup(func() { next.Stop(0) })
		}
		return err
	}
	bed.Kubectl(t, framework.Admin, "wait", "--for=create", "--timeout=1m", "-n", argoAccount, "lease/argo-rollouts-controller-lock")
	return p.Pid()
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
		service := testbed.NewService(a.namespace, name)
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
