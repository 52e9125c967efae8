// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package hazard_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/internal/workload/hazard"
)

func parse[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte("{"+text+"}"), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

const (
	claim    = "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}], "
	readOnly = "volumeMounts: [{name: v, mountPath: /a, readOnly: true}]"
	writable = "volumeMounts: [{name: v, mountPath: /a}]"
)

func TestAtStart(t *testing.T) {
	const writes = "writable PersistentVolumeClaim data"
	for pod, want := range map[string]string{
		"containers: [{name: app}]":                                                   "",
		"initContainers: [{name: proxy, restartPolicy: Always}]":                      "",
		"initContainers: [{name: proxy, restartPolicy: Always}, {name: migrate}]":     "init container migrate",
		"initContainers: [{name: migrate, restartPolicy: OnFailure}]":                 "init container migrate",
		"volumes: [{name: v, emptyDir: {}}], containers: [{" + writable + "}]":        "",
		"volumes: [{name: v, ephemeral: {}}], containers: [{" + writable + "}]":       "",
		"volumes: [{name: v, persistentVolumeClaim: {claimName: d, readOnly: true}}]": "",
		claim + "containers: [{" + readOnly + "}]":                                    "",
		claim + "containers: [{" + writable + "}]":                                    writes,
		claim + "containers: [{" + readOnly + "}, {" + writable + "}]":                writes,
		claim + "containers: [{volumeDevices: [{name: v, devicePath: /dev/a}]}]":      writes,
		claim + "containers: [{name: app}]":                                           writes,

		claim + "containers: [{" + readOnly + "}], initContainers: [{restartPolicy: Always, " + writable + "}]": writes,
	} {
		if got := hazard.AtStart(new(parse[corev1.PodSpec](t, pod))); got != want {
			t.Errorf("%s: got %q, want %q", pod, got, want)
		}
	}
}

func TestOfBlueGreen(t *testing.T) {
	const volume, store, peers = "mounts PersistentVolumeClaim data", "data store", "peers through Service shop"
	for _, c := range []struct{ name, pod, service, modes, want string }{
		{"shop", "", "ports: [{port: 80}]", "", ""},
		{"shop", claim, "", "ReadWriteOnce", volume},
		{"shop", claim, "", "ReadWriteOncePod", volume},
		{"shop", claim, "", "", volume},
		{"shop", claim + "containers: [{" + readOnly + "}]", "", "ReadWriteOnce", volume},
		{"shop", claim, "", "ReadWriteOnce ReadWriteMany", ""},
		{"shop", claim, "", "ReadOnlyMany", ""},
		{"shop-redis-master", "", "", "", store},
		{"redis-commander", "", "", "", ""},
		{"shop", "containers: [{image: 'registry.example.com:5000/lib/postgres:17'}]", "", "", store},
		{"shop", "", "ports: [{port: 80, targetPort: 6379}]", "", store},
		{"shop", "containers: [{ports: [{name: sql, containerPort: 5432}]}]", "ports: [{port: 1, targetPort: sql}]", "", store},
		{"shop", "", "ports: [{port: 5432, targetPort: sql}]", "", ""},
		{"shop", "", "publishNotReadyAddresses: true", "", peers},
	} {
		service := &corev1.Service{Spec: parse[corev1.ServiceSpec](t, c.service)}
		service.Name = "shop"
		workload := hazard.Workload{
			Name:        c.name,
			Template:    &corev1.PodTemplateSpec{Spec: parse[corev1.PodSpec](t, c.pod)},
			Services:    []hazard.Service{hazard.ServiceOf(service)},
			AccessModes: map[string][]corev1.PersistentVolumeAccessMode{},
		}
		for mode := range strings.FieldsSeq(c.modes) {
			workload.AccessModes["data"] = append(workload.AccessModes["data"], corev1.PersistentVolumeAccessMode(mode))
		}
		if got := hazard.OfBlueGreen(workload); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
