// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/internal/revision/speccheck"
	"github.com/countersign/countersign/test/integration/harness"
)

// restrictedPod has an exception in RefusalsText, and meets the level restricted.
const restrictedPod = `
apiVersion: v1
kind: Pod
metadata: {name: made}
spec:
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  initContainers: [{name: init, image: "` + harness.ToolImage + `", securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]
  containers: [{name: app, image: "` + harness.ToolImage + `", securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]
`

// securityPatches are strategic merge patches of restrictedPod, for each control of the Pod Security Standards.
func securityPatches() []string {
	patches := []string{
		"{}", "metadata: {annotations: {container.apparmor.security.beta.kubernetes.io/app: unconfined}}",
		"metadata: {annotations: {container.apparmor.security.beta.kubernetes.io/app: runtime/default}}",
	}
	spec := func(fields ...string) {
		for _, f := range fields {
			patches = append(patches, "spec: {"+f+"}")
		}
	}
	container := func(fields ...string) {
		for _, f := range fields {
			spec("containers: [{name: app, " + f + "}]")
		}
	}
	both := func(pod, context string) string {
		return pod + ", containers: [{name: app, securityContext: " + context + "}], initContainers: [{name: init, securityContext: " + context + "}]"
	}
	spec("hostNetwork: true", "hostPID: true", "hostIPC: true",
		"volumes: [{name: v, hostPath: {path: /}}]", "volumes: [{name: v, nfs: {server: a, path: /}}]", "volumes: [{name: v, secret: {secretName: a}}]",
		"volumes: [{name: a, configMap: {name: a}}, {name: b, persistentVolumeClaim: {claimName: a}}, {name: c, csi: {driver: a}}, {name: d, emptyDir: {}}]",
		"securityContext: {sysctls: [{name: kernel.msgmax, value: '1'}]}", "securityContext: {sysctls: [{name: net.ipv4.tcp_rmem, value: '1'}]}",
		"securityContext: {runAsNonRoot: null}", "securityContext: {seccompProfile: null}",
		both("securityContext: null", "{runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}"),
		both("securityContext: {runAsNonRoot: false}", "{runAsNonRoot: true}"),
		both("os: {name: windows}, securityContext: {seccompProfile: null}", "null"),
		both("hostNetwork: true, securityContext: {windowsOptions: {hostProcess: true}}", "{}"),
		"initContainers: [{name: init, securityContext: {allowPrivilegeEscalation: null}}]")
	container("ports: [{containerPort: 80, hostPort: 80}]", "ports: [{containerPort: 80}]", "readinessProbe: {httpGet: {port: 80}}",
		"readinessProbe: {httpGet: {host: a, port: 80}}", "livenessProbe: {tcpSocket: {host: a, port: 80}}", "lifecycle: {preStop: {httpGet: {host: a, port: 80}}}")
	for _, f := range []string{
		"privileged: true, allowPrivilegeEscalation: null", "allowPrivilegeEscalation: true", "capabilities: null", "capabilities: {drop: [NET_RAW]}",
		"capabilities: {add: [NET_RAW]}", "capabilities: {add: [CHOWN]}", "capabilities: {add: [NET_BIND_SERVICE]}",
	} {
		container("securityContext: {" + f + "}")
	}
	for _, f := range []string{
		"runAsUser: 0", "runAsUser: 1000", "runAsNonRoot: false", "seccompProfile: {type: Unconfined}", "seccompProfile: {type: Localhost, localhostProfile: a}",
		"seLinuxOptions: {type: spc_t}", "seLinuxOptions: {type: container_t, level: s0}", "seLinuxOptions: {user: a}", "seLinuxOptions: {role: a}",
		"appArmorProfile: {type: Unconfined}", "appArmorProfile: {type: RuntimeDefault}",
	} {
		spec("securityContext: {" + f + "}")
		container("securityContext: {" + f + "}")
	}
	if !harness.Oldest { // it drops the fields of user namespaces
		spec("hostUsers: false, securityContext: {runAsNonRoot: false, runAsUser: 0}", both("hostUsers: false", "{procMount: Unmasked}"))
	}
	return patches
}

// TestPolicyAgreesWithThePodSecurityStandards compares no-unapproved-pods with the code of Kubernetes.
func TestPolicyAgreesWithThePodSecurityStandards(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := harness.OthersStage(t)
	for _, level := range []string{"restricted", "baseline"} {
		s.Put(t, "operator", harness.Object(t, harness.IndexText("shop")+"podSecurity: "+level+"\ndenyRules:"+harness.RefusalsText))
		s.SaysSoon(t, harness.Attempt{Who: "dev", Create: harness.OtherPod(harness.DbImage, "", "hostPID: true,", "")}, "level "+level)
		for _, patch := range securityPatches() {
			manifest, pod := patchedPod(t, patch)
			why := speccheck.WhyInsecure(&corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}, level)
			err, _ := s.Try(t, s.Actors["dev"], harness.Attempt{Create: manifest}, harness.CreateVerbs[0])
			if why == "" && err != nil || why != "" && !strings.Contains(harness.Text(err), "requires the Pod Security level "+level) {
				t.Errorf("sec/711 %s, %s: Kubernetes finds %q, and the API server answers %v", level, patch, why, err)
			}
		}
	}
}

func patchedPod(t *testing.T, patch string) (manifest string, pod corev1.Pod) {
	t.Helper()
	var base, change harness.FieldsOf
	if err := errors.Join(yaml.Unmarshal([]byte(restrictedPod), &base), yaml.Unmarshal([]byte(patch), &change)); err != nil {
		t.Fatal(err)
	}
	merged, err := strategicpatch.StrategicMergeMapPatch(base, change, pod)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := yaml.Marshal(merged)
	if err = errors.Join(err, yaml.UnmarshalStrict(raw, &pod)); err != nil {
		t.Fatal(err)
	}
	return string(raw), pod
}
