// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// database is the name of an application's StatefulSet.
const database = "db"

// An application has Deployments that call each other, a StatefulSet, and a Service for each.
type application struct {
	namespace   string
	deployments int
	// configs is the number of its ConfigMaps and Secrets, and largeConfigs of those with 900 KiB.
	configs, largeConfigs int
	// version changes each Deployment, ConfigMap and Secret.
	version int
}

func (a application) describe() string { return fmt.Sprint(a.deployments, " Deployments") }

func workloadName(i int) string { return fmt.Sprint("svc-", i) }

func image(version int) string {
	return fmt.Sprintf("registry.example.com/shop@sha256:%064x", version)
}

// objects returns the manifests without the Release.
func (a application) objects(random *rand.Rand) (all []client.Object) {
	volumes := make([][]corev1.Volume, a.deployments)
	for i := range a.configs {
		config, volume := a.config(i, random)
		all = append(all, config)
		volumes[i%a.deployments] = append(volumes[i%a.deployments], volume)
	}
	for i := range a.deployments {
		name := workloadName(i)
		template := podTemplate(name, a.version, random)
		container := &template.Spec.Containers[0]
		for call := range min(3, a.deployments-i-1) {
			backend := workloadName(i + 1 + random.IntN(a.deployments-i-1))
			container.Env = append(container.Env, corev1.EnvVar{Name: fmt.Sprint("URL_", call), Value: "http://" + backend + ":80/api"})
		}
		template.Spec.Volumes = volumes[i]
		for _, volume := range volumes[i] {
			container.VolumeMounts = append(container.VolumeMounts, corev1.VolumeMount{Name: volume.Name, MountPath: "/etc/" + volume.Name})
		}
		spec := appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template}
		all = append(all, a.service(name), &appsv1.Deployment{Namespace: a.namespace, Name: name, Spec: spec})
	}
	template := podTemplate(database, 1, random)
	spec := appsv1.StatefulSetSpec{ServiceName: database, Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template}
	return append(all, a.service(database), &appsv1.StatefulSet{Namespace: a.namespace, Name: database, Spec: spec})
}

func (a application) config(i int, random *rand.Rand) (client.Object, corev1.Volume) {
	lines := 20 + random.IntN(40)
	if i < a.largeConfigs {
		lines = 21500
	}
	var text strings.Builder
	for line := range lines {
		fmt.Fprintf(&text, "key%d: %016x%016x\n", line, random.Uint64(), random.Uint64())
	}
	fmt.Fprintln(&text, "version:", a.version)

	name := fmt.Sprint("config-", i)
	if i%2 == 1 {
		secret := &corev1.Secret{Namespace: a.namespace, Name: name, Data: map[string][]byte{"file": []byte(text.String())}}
		return secret, corev1.Volume{Name: name, Secret: &corev1.SecretVolumeSource{SecretName: name}}
	}
	configMap := &corev1.ConfigMap{Namespace: a.namespace, Name: name, Data: map[string]string{"file": text.String()}}
	return configMap, corev1.Volume{Name: name, ConfigMap: &corev1.ConfigMapVolumeSource{Name: name}}
}

func podTemplate(name string, version int, random *rand.Rand) corev1.PodTemplateSpec {
	container := corev1.Container{Name: "app", Image: image(version), Ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 8080}}}
	for i := range 5 + random.IntN(10) {
		container.Env = append(container.Env, corev1.EnvVar{Name: fmt.Sprint("SETTING_", i), Value: fmt.Sprint(random.Uint32())})
	}
	return corev1.PodTemplateSpec{Labels: map[string]string{"app": name}, Spec: corev1.PodSpec{Containers: []corev1.Container{container}}}
}

func (a application) service(name string) *corev1.Service {
	service := testbed.NewService(a.namespace, name)
	service.Spec.Selector = map[string]string{"app": name}
	return service
}

// release observes the first version for only a second, to shorten the setup.
func (a application) release() *v1alpha2.Release {
	release := &v1alpha2.Release{Namespace: a.namespace, Name: "shop"}
	if a.version == 1 {
		release.Spec.ObservationSeconds = 1
	}
	for i := range a.deployments {
		release.Spec.Workloads = append(release.Spec.Workloads, v1alpha2.WorkloadRef{Name: workloadName(i)})
		release.Spec.Services = append(release.Spec.Services, v1alpha2.ServiceRef{Name: workloadName(i)})
	}
	release.Spec.Workloads = append(release.Spec.Workloads, v1alpha2.WorkloadRef{Name: database, Kind: string(v1alpha2.StatefulSetKind)})
	release.Spec.Services = append(release.Spec.Services, v1alpha2.ServiceRef{Name: database})
	return release
}

// writeChart returns the directory of a chart, and the file in it that has all objects.
func (b *bench) writeChart(objects []client.Object) (chart, manifests string) {
	chart = b.t.TempDir()
	manifests = filepath.Join(chart, "templates", "all.yaml")
	var text []byte
	for _, object := range objects {
		manifest := framework.Unstructured(b.t, object)
		if release, isRelease := object.(*v1alpha2.Release); isRelease && len(release.Spec.Workloads) > 0 {
			delete(manifest.Object["spec"].(map[string]any), "template")
		}
		document, err := json.Marshal(manifest)
		framework.Must(b.t, err)
		text = fmt.Appendf(text, "---\n%s\n", document)
	}
	framework.Must(b.t, os.Mkdir(filepath.Dir(manifests), 0o755))
	framework.Must(b.t, os.WriteFile(manifests, text, 0o644))
	framework.Must(b.t, os.WriteFile(filepath.Join(chart, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o644))
	return chart, manifests
}
