// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speed

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/countersign/countersign/hack/bench/stand"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/hack/e2e/operator"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// argo is Argo Rollouts with the strategy blueGreen, a preview Service and a manual promotion. It
// gets the same client limits and as many workers as the operator.
type argo struct {
	versions
	program, source string
	dev             client.Client
}

const argoModule, argoAccount = "github.com/argoproj/argo-rollouts", "argo-rollouts"

// buildArgo builds the version that hack/bench/argo pins.
func buildArgo(ctx context.Context, v versions) (*argo, error) {
	root, err := operator.Root()
	if err != nil {
		return nil, err
	}
	r := &argo{versions: v}
	for _, step := range []struct {
		into *string
		args []string
	}{
		{&r.program, []string{"tool", "-n", "rollouts-controller"}},
		{&r.source, []string{"list", "-m", "-f={{.Dir}}", argoModule}},
	} {
		cmd := exec.CommandContext(ctx, "go", step.args...)
		cmd.Dir, cmd.Stderr = filepath.Join(root, "hack", "bench", "argo"), os.Stderr
		out, err := cmd.Output()
		if err != nil {
			return nil, fmt.Errorf("build Argo Rollouts: %w", err)
		}
		*step.into = strings.TrimSpace(string(out))
	}
	return r, nil
}

func (r *argo) start(ctx context.Context, s *stand.Stand, objects cache.Cache, saw func(app, event)) (c controller, err error) {
	pid, err := r.install(ctx, s)
	if err != nil {
		return c, err
	}
	if r.dev, err = s.Client("dev"); err != nil {
		return c, err
	}
	c = controller{pids: []int{pid}, accounts: []string{"system:serviceaccount:" + argoAccount + ":" + argoAccount}}
	return c, follow(ctx, objects, rollout(app{}), func(_, o *unstructured.Unstructured) {
		phase, _, _ := unstructured.NestedString(o.Object, "status", "phase")
		if phase == "Paused" || phase == "Healthy" && o.GetGeneration() == 1 {
			saw(app{o.GetNamespace(), o.GetName()}, ready)
		}
	})
}

// install applies the manifests of Argo Rollouts, and runs its controller until ctx ends.
func (r *argo) install(ctx context.Context, s *stand.Stand) (pid int, err error) {
	kubectl := func(args ...string) error {
		return stand.Until(ctx, time.Minute, func(ctx context.Context) error { return s.Kubectl(ctx, args...) })
	}
	for _, args := range [][]string{
		{"create", "namespace", argoAccount},
		{"apply", "--server-side", "-n", argoAccount, "-f", filepath.Join(r.source, "manifests", "install.yaml")},
		{"wait", "--for=condition=Established", "crd", "--all"},
	} {
		if err := kubectl(args...); err != nil {
			return 0, err
		}
	}
	kubeconfig, err := s.Kubeconfig(ctx, argoAccount, argoAccount)
	if err != nil {
		return 0, err
	}
	p, err := process.Start(process.Spec{
		Name: "Argo Rollouts", Path: r.program, Log: filepath.Join(s.Plane.Dir(), "logs", "argo.log"),
		Env:  []string{"POD_NAMESPACE=" + argoAccount},
		Args: []string{"--kubeconfig=" + kubeconfig, "--qps=200", "--burst=400", "--rollout-threads=32", "--metricsPort=0", "--healthzPort=0"},
	})
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { p.Stop(0) })
	return p.Pid(), kubectl("get", "lease", "argo-rollouts-controller-lock", "-n", argoAccount)
}

func rollout(a app) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "metadata": map[string]any{"namespace": a.namespace, "name": a.name},
	}}
}

func (r *argo) create(ctx context.Context, a app) error {
	template, preview := a.template(r.first), a.name+"-preview"
	for _, name := range []string{a.name, preview} {
		service := stand.Service(a.namespace, name)
		service.Spec.Selector = template.Labels
		if err := r.dev.Create(ctx, service); err != nil {
			return err
		}
	}
	o := rollout(a)
	o.Object["spec"] = map[string]any{
		"replicas": 1, "selector": metav1.LabelSelector{MatchLabels: template.Labels}, "template": template,
		"strategy": map[string]any{"blueGreen": map[string]any{
			"activeService": a.name, "previewService": preview, "autoPromotionEnabled": false, "scaleDownDelaySeconds": 3600,
		}},
	}
	return r.dev.Create(ctx, o)
}

func (r *argo) update(ctx context.Context, a app) error {
	template, err := json.Marshal(a.template(r.second))
	if err != nil {
		return err
	}
	return r.dev.Patch(ctx, rollout(a), merge(`{"spec":{"template":%s}}`, template))
}

func (r *argo) promote(ctx context.Context, a app) error {
	return r.dev.Status().Patch(ctx, rollout(a), merge(`{"status":{"pauseConditions":null}}`))
}
