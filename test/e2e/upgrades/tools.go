// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	_ "embed" // the application
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

// values are those of the chart.
type values struct {
	Tag, Setting, Account                string
	ContainerPort, ServicePort, Replicas int
	Hashed, Suspend, Release             bool
	Services, Workers, CronJobs, Steps   []string
	// Hook adds a hook of Helm with its own ConfigMap, and a step that names it.
	Hook bool
	// SuspendInRelease is for Helm 3, which sends no request if a CronJob that is always suspended gets suspend: true.
	SuspendInRelease bool
	// Broken is true for an image whose Pods never become ready. The deadline is then short, so that the story does not
	// wait for ten minutes.
	Broken bool

	// keptReplicas replaces Replicas for some Deployments. Only the twin has it.
	keptReplicas map[string]int
}

var firstValues = values{
	Tag: "v1", Setting: "s1", Account: "account1", ContainerPort: 8001, ServicePort: 80, Replicas: 2,
	Workers: []string{"worker0"}, CronJobs: []string{"cronjob0"},
}

// ConfigMap returns the name of the ConfigMap. With a hashed name, each change prunes the earlier one.
func (v values) ConfigMap() string {
	if v.Hashed {
		return "settings-" + v.Setting
	}
	return "settings"
}

// content identifies what needs an approval.
func (v values) content() string {
	v.Replicas, v.Suspend, v.Release = 0, false, false
	return fmt.Sprint(v)
}

//go:embed application.yaml
var applicationText string

var application = template.Must(template.New("").Parse(applicationText))

func (v values) manifests() string {
	var text strings.Builder
	utilruntime.Must(application.Execute(&text, v))
	return text.String()
}

// objects returns the manifests by kind and name.
func (v values) objects(namespace string) map[string]*unstructured.Unstructured {
	all := map[string]*unstructured.Unstructured{}
	for text := range strings.SplitSeq(v.manifests(), "\n---\n") {
		o := &unstructured.Unstructured{}
		utilruntime.Must(yaml.Unmarshal([]byte(text), o))
		o.SetNamespace(namespace)
		if kept, has := v.keptReplicas[o.GetName()]; has && o.GetKind() == "Deployment" {
			utilruntime.Must(unstructured.SetNestedField(o.Object, int64(kept), "spec", "replicas"))
		}
		all[o.GetKind()+"/"+o.GetName()] = o
	}
	return all
}

// templateOf returns the Pod template of a Deployment as text. It is empty if these values have no such Deployment.
func (v values) templateOf(name string) string {
	deployment := v.objects("")["Deployment/"+name]
	if deployment == nil {
		return ""
	}
	return fmt.Sprint(deployment.Object["spec"].(map[string]any)["template"])
}

// A tool writes the objects of the chart.
type tool string

const (
	helm3    tool = "Helm 3"
	helm4    tool = "Helm 4"
	anyOrder tool = "writes in any order"
)

// longestPause is the sum of all pauses in one change of anyOrder.
const longestPause = 5 * time.Second

// apply writes what differs between two sets of values, and prunes what is gone. With rng, it does that in a random
// order, and pauses between the writes.
func apply(ctx context.Context, c client.Client, namespace string, was *values, now values, rng *rand.Rand) error {
	want, had := now.objects(namespace), map[string]*unstructured.Unstructured{}
	if was != nil {
		had = was.objects(namespace)
	}
	keys := slices.DeleteFunc(sets.List(sets.KeySet(want).Union(sets.KeySet(had))), func(key string) bool {
		isHook := key == "ConfigMap/schema" || strings.HasPrefix(key, "Job/") // only Helm runs them
		return isHook || reflect.DeepEqual(want[key], had[key])
	})
	var pauses []time.Duration
	if rng != nil {
		rng.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
		for range len(keys) - 1 { // many pauses are short, so that one can be long
			pauses = append(pauses, longestPause*time.Duration(min(10, max(0, rng.IntN(20)-5)))/10)
		}
		slices.Sort(pauses)
	}
	start := time.Now()
	for i, key := range keys {
		if i > 0 && rng != nil {
			time.Sleep(time.Until(start.Add(pauses[i-1])))
		}
		var err error
		if want[key] == nil {
			err = c.Delete(ctx, had[key], client.PropagationPolicy(metav1.DeletePropagationBackground))
		} else {
			err = c.Apply(ctx, client.ApplyConfigurationFromUnstructured(want[key]), client.FieldOwner("sync"))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
	}
	return nil
}

// writeChart writes a chart that installs its value "manifests".
func writeChart(dir string) error {
	return errors.Join(
		os.MkdirAll(filepath.Join(dir, "templates"), 0o755),
		os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o644),
		os.WriteFile(filepath.Join(dir, "templates", "all.yaml"), []byte("{{ .Values.manifests }}"), 0o644),
	)
}

// helm runs helm upgrade with some values. If revision is not 0, it runs helm rollback to that revision instead.
func (l *lab) helm(ctx context.Context, t tool, namespace string, v values, revision int) error {
	args := []string{"upgrade", "--install", "shop", l.chart, "--values=-", "--history-max=0", "--disable-openapi-validation"}
	if revision > 0 {
		args = []string{"rollback", "shop", strconv.Itoa(revision), "--history-max=0"}
	}
	input, _ := json.Marshal(map[string]string{"manifests": v.manifests()}) // strings always have an encoding
	cmd := exec.CommandContext(ctx, l.programs[t], append(args, "--kubeconfig="+l.kubeconfig, "--kube-context=dev", "--namespace="+namespace)...)
	cmd.Stdin = bytes.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("helm %s: %w: %s", args[0], err, out[max(0, len(out)-1000):])
	}
	return nil
}

// advisesUpgradeInstead reports whether helm rollback has failed at a Service that the operator has kept, and has printed the way out.
func advisesUpgradeInstead(err error, revision int) bool {
	output := fmt.Sprint(err)
	return strings.Contains(output, "Error: no Service with the name") && strings.Contains(output, fmt.Sprintf("helm rollback shop %d -n", revision))
}
