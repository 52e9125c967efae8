// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command flux runs the libraries of Flux's kustomize-controller for the objects of a
// Kustomization. It applies them, finds drift, and evaluates their health with kstatus and with
// health check expressions. It is a separate module, because only this command needs these
// libraries.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	"github.com/fluxcd/pkg/apis/kustomize"
	"github.com/fluxcd/pkg/runtime/cel"
	"github.com/fluxcd/pkg/ssa"
	"github.com/fluxcd/pkg/ssa/normalize"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/hack/test/gitops/engine"
)

// controller is the field manager of kustomize-controller.
const controller = "kustomize-controller"

func main() {
	kubeconfig := flag.String("kubeconfig", "", "kubeconfig of the account that applies objects")
	examples := flag.String("examples", "", "directory of Kustomizations with health check expressions")
	flag.Parse()
	f, err := newFlux(*kubeconfig, *examples)
	if err == nil {
		err = engine.Serve(f.handle)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "flux:", err)
		os.Exit(1)
	}
}

type flux struct {
	manager *ssa.ResourceManager
	// checks are the health checks by the name of their example, and their kind.
	checks map[[2]string]*cel.StatusEvaluator
}

func newFlux(kubeconfig, examples string) (*flux, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, err
	}
	config.QPS, config.WarningHandler = -1, rest.NoWarnings{}
	c, err := client.New(config, client.Options{})
	if err != nil {
		return nil, err
	}
	f := &flux{manager: ssa.NewResourceManager(c, nil, ssa.Owner{Field: controller, Group: "kustomize.toolkit.fluxcd.io"})}
	f.checks, err = checksIn(examples)
	return f, err
}

func checksIn(directory string) (map[[2]string]*cel.StatusEvaluator, error) {
	files, err := filepath.Glob(filepath.Join(directory, "*.yaml"))
	if err != nil {
		return nil, err
	}
	checks := map[[2]string]*cel.StatusEvaluator{}
	for _, file := range files {
		raw, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		var example struct {
			Kind string `json:"kind"`
			Spec struct {
				HealthCheckExprs []kustomize.CustomHealthCheck `json:"healthCheckExprs"`
			} `json:"spec"`
		}
		if err := yaml.Unmarshal(raw, &example); err != nil {
			return nil, fmt.Errorf("read %s: %w", file, err)
		}
		if example.Kind != "Kustomization" {
			continue
		}
		name := strings.TrimSuffix(filepath.Base(file), ".yaml")
		for _, check := range example.Spec.HealthCheckExprs {
			if checks[[2]string{name, check.Kind}], err = cel.NewStatusEvaluator(&check.HealthCheckExpressions); err != nil {
				return nil, fmt.Errorf("read %s: %w", file, err)
			}
		}
	}
	return checks, nil
}

func (f *flux) handle(request engine.Request) (engine.Answer, error) {
	ctx := context.Background()
	switch request.Do {
	case engine.Sync:
		return f.sync(ctx, request.Git)
	case engine.Compare:
		return f.compare(ctx, request.Git)
	case engine.Prune:
		git, err := objects(request.Git)
		if err != nil {
			return engine.Answer{}, err
		}
		_, err = f.manager.DeleteAll(ctx, git, ssa.DefaultDeleteOptions())
		return engine.Answer{}, err
	case engine.Judge:
		return f.judge(ctx, request.Live)
	}
	return engine.Answer{}, fmt.Errorf("unknown operation %q", request.Do)
}

func objects(raw []json.RawMessage) (all []*unstructured.Unstructured, err error) {
	for _, text := range raw {
		o := &unstructured.Unstructured{}
		if err := o.UnmarshalJSON(text); err != nil {
			return nil, fmt.Errorf("read the manifest in Git: %w", err)
		}
		all = append(all, o)
	}
	return all, normalize.UnstructuredList(all)
}

// sync runs one reconciliation, and returns the differences that the next one would change.
func (f *flux) sync(ctx context.Context, raw []json.RawMessage) (engine.Answer, error) {
	git, err := objects(raw)
	if err != nil {
		return engine.Answer{}, err
	}
	f.manager.SetOwnerLabels(git, "shop", "flux-system")
	changes, err := f.manager.ApplyAllStaged(ctx, git, options())
	if err != nil {
		return engine.Answer{}, err
	}
	answer, err := f.compare(ctx, raw)
	for _, entry := range changes.Entries {
		if entry.Action != ssa.UnchangedAction {
			answer.Message += entry.String() + " "
		}
	}
	return answer, err
}

// options returns the options of kustomize-controller. It takes ownership of fields that kubectl
// wrote, so that it removes those that are not in Git.
func options() ssa.ApplyOptions {
	options := ssa.DefaultApplyOptions()
	for _, m := range []struct {
		name      string
		operation metav1.ManagedFieldsOperationType
	}{
		{"kubectl", metav1.ManagedFieldsOperationApply},
		{"kubectl", metav1.ManagedFieldsOperationUpdate},
		{"before-first-apply", metav1.ManagedFieldsOperationUpdate},
		{controller, metav1.ManagedFieldsOperationUpdate},
	} {
		options.Cleanup.FieldManagers = append(options.Cleanup.FieldManagers, ssa.FieldManager{Name: m.name, OperationType: m.operation})
	}
	options.Cleanup.Annotations = []string{corev1.LastAppliedConfigAnnotation}
	return options
}

// compare returns the drift, which is everything that an apply would change.
func (f *flux) compare(ctx context.Context, raw []json.RawMessage) (engine.Answer, error) {
	var answer engine.Answer
	git, err := objects(raw)
	if err != nil {
		return answer, err
	}
	f.manager.SetOwnerLabels(git, "shop", "flux-system")
	for _, o := range git {
		entry, live, merged, err := f.manager.Diff(ctx, o, ssa.DefaultDiffOptions())
		if err != nil {
			return answer, err
		}
		if entry.Action != ssa.UnchangedAction {
			answer.Diffs = append(answer.Diffs, fmt.Sprintf("%s: %v, applied it would be %v", entry, live, merged))
		}
	}
	return answer, nil
}

// judge returns the state of an object from kstatus and from the health checks of each example.
func (f *flux) judge(ctx context.Context, raw json.RawMessage) (engine.Answer, error) {
	live := &unstructured.Unstructured{}
	if err := live.UnmarshalJSON(raw); err != nil {
		return engine.Answer{}, fmt.Errorf("read the live object: %w", err)
	}
	generic, err := status.Compute(live)
	if err != nil {
		return engine.Answer{}, err
	}
	answer := engine.Answer{Verdicts: map[string]string{"kstatus": string(generic.Status)}, Message: generic.Message}
	for key, check := range f.checks {
		name := key[0]
		if key[1] != live.GetKind() {
			continue
		}
		result, err := check.Evaluate(ctx, live)
		if err != nil {
			return answer, fmt.Errorf("%s: %w", name, err)
		}
		answer.Verdicts[name] = string(result.Status)
	}
	return answer, nil
}
