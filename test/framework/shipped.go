// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/countersign/countersign/hack/cluster/build"
)

// shipped is the configuration of a container in config/manager.
type shipped struct {
	account   string
	args, env []string
	memory    int64 // limit in bytes
}

// decodeShipped decodes the first object in a file of config/manager.
func decodeShipped(file string, into any) error {
	root, err := build.Root()
	if err != nil {
		return err
	}
	raw, err := os.ReadFile(filepath.Join(root, "config", "manager", file))
	if err != nil {
		return err
	}
	if err := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(raw), 4096).Decode(into); err != nil {
		return fmt.Errorf("read config/manager/%s: %w", file, err)
	}
	return nil
}

// readShipped reads the first Deployment in a file of config/manager.
func readShipped(file string) (shipped, error) {
	var deployment appsv1.Deployment
	if err := decodeShipped(file, &deployment); err != nil {
		return shipped{}, err
	}
	if len(deployment.Spec.Template.Spec.Containers) != 1 {
		return shipped{}, fmt.Errorf("config/manager/%s does not begin with a Deployment of one container", file)
	}
	return asKubelet(&deployment.Spec.Template.Spec, deployment.Name)
}

// asKubelet replaces variables as the kubelet does.
func asKubelet(spec *corev1.PodSpec, pod string) (shipped, error) {
	c := &spec.Containers[0]
	out := shipped{account: spec.ServiceAccountName, memory: c.Resources.Limits.Memory().Value()}
	fields := map[string]string{"metadata.namespace": SystemNamespace, "metadata.name": pod, "metadata.uid": pod}
	var words []string
	for _, e := range c.Env {
		value, known := e.Value, e.ValueFrom == nil
		if from := e.ValueFrom; from != nil && from.FieldRef != nil {
			value, known = fields[from.FieldRef.FieldPath], fields[from.FieldRef.FieldPath] != ""
		}
		if from := e.ValueFrom; from != nil && from.ResourceFieldRef != nil && from.ResourceFieldRef.Resource == "limits.memory" {
			value, known = strconv.FormatInt(out.memory/max(1, from.ResourceFieldRef.Divisor.Value()), 10), true
		}
		if !known {
			return out, fmt.Errorf("unknown value for variable %s of %s", e.Name, pod)
		}
		out.env = append(out.env, e.Name+"="+value)
		words = append(words, "$("+e.Name+")", value)
	}
	expand := strings.NewReplacer(words...)
	for _, a := range c.Args {
		out.args = append(out.args, expand.Replace(a))
	}
	return out, nil
}
