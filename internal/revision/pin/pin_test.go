// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pin

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/revision/speccheck"
)

// With a VOLUME, an image decides the content of any directory, also of /dev.
func TestNoImageCanSupplyTheCommand(t *testing.T) {
	program := filepath.Join(t.TempDir(), Command)
	if err := os.MkdirAll(filepath.Dir(program), 0o700); err != nil {
		t.Fatal(err)
	}
	if os.WriteFile(program, nil, 0o600) == nil || os.Symlink("/app", program) == nil {
		t.Errorf("an image can have a program at %s", Command)
	}
}

func TestInjectionsAreRemoved(t *testing.T) {
	own := withoutProgram(corev1.Container{Name: "app", Image: "shop:v2"}, nil)
	wrapped := own
	wrapped.Command = []string{"/vault/env"}
	wrapped.Args = own.Command
	sidecar := corev1.Container{Name: "proxy", Image: "mesh"}
	pod := WithoutInjections(corev1.PodSpec{InitContainers: []corev1.Container{sidecar}, Containers: []corev1.Container{sidecar, wrapped}})
	if want := (corev1.PodSpec{Containers: []corev1.Container{own}}); !reflect.DeepEqual(pod, want) {
		t.Errorf("the Pod is %+v, want %+v", pod, want)
	}
}

func TestThePodHasNoPrivileges(t *testing.T) {
	template := corev1.PodTemplateSpec{Spec: corev1.PodSpec{
		HostPID: true,
		SecurityContext: &corev1.PodSecurityContext{
			Sysctls:        []corev1.Sysctl{{Name: "kernel.msgmax"}},
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeUnconfined},
			WindowsOptions: &corev1.WindowsSecurityContextOptions{HostProcess: new(true)},
		},
		Containers: []corev1.Container{{Name: "app", Image: "shop:v2", SecurityContext: &corev1.SecurityContext{
			Privileged:     new(true),
			ProcMount:      new(corev1.UnmaskedProcMount),
			Capabilities:   &corev1.Capabilities{Add: []corev1.Capability{"SYS_ADMIN"}},
			SELinuxOptions: &corev1.SELinuxOptions{Type: "spc_t"},
		}}},
	}}
	specOf := func(template corev1.PodTemplateSpec) resolved.Spec {
		return resolved.From(&v1alpha2.Release{Spec: v1alpha2.ReleaseSpec{Template: template}}, resolved.Objects{})
	}
	pod := Pods(specOf(template))[0].Spec
	if problems := speccheck.InsecurePods(specOf(corev1.PodTemplateSpec{Spec: pod}), "baseline"); len(problems) > 0 {
		t.Error(problems)
	}
	if pod.SecurityContext.RunAsNonRoot != nil || pod.Containers[0].SecurityContext.RunAsNonRoot != nil {
		t.Error("the kubelet would refuse an image that runs as root")
	}

	template.Spec.SecurityContext.RunAsNonRoot = new(true)
	pod = Pods(specOf(template))[0].Spec
	if problems := speccheck.InsecurePods(specOf(corev1.PodTemplateSpec{Spec: pod}), "restricted"); len(problems) > 0 {
		t.Error(problems)
	}
}
