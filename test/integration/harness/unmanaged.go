// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

const (
	OthersPolicy = "no-unapproved-pods.countersign.dev"

	DbImage   = "registry/db@sha256:1111111111111111111111111111111111111111111111111111111111111111"
	ToolImage = "registry/tool@sha256:2222222222222222222222222222222222222222222222222222222222222222"
	oneImage  = "registry/one@sha256:3333333333333333333333333333333333333333333333333333333333333333"
)

// RefusalsText has two policies. Only the first one has an exception for oneImage.
const RefusalsText = `
- policy: first
  except:
  - {name: db, images: [` + DbImage + `], commands: [db --fast, ready], env: [PASSWORD], paths: [/data]}
  - {name: tool, images: [` + ToolImage + `], commands: ["*"], env: ["*"], paths: ["*"]}
  - {name: one, images: [` + oneImage + `]}
- policy: second
  except:
  - {name: both, images: [` + DbImage + `, ` + ToolImage + `], commands: ["*"], env: ["*"], paths: ["*"]}
`

// OtherPod returns a Pod with one container. The other arguments are more fields, each with a final comma.
func OtherPod(image, container, spec, metadata string) string {
	return fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {%s name: made}, spec: {%s volumes: [{name: v, emptyDir: {}}], containers: [{%s name: app, image: %s}]}}",
		metadata, spec, container, image)
}

// atTokenPath returns a Pod that mounts a volume where Kubernetes would mount the token of its ServiceAccount.
func atTokenPath(volume string) string {
	return strings.Replace(OtherPod(DbImage, "volumeMounts: [{name: v, mountPath: /var/run/secrets/kubernetes.io/serviceaccount}],", "", ""), "emptyDir: {}", volume, 1)
}

// OtherPods are Pods without a Release, and whether RefusalsText allows them.
var OtherPods = []struct {
	What, Text string
	Allowed    bool
}{
	{"the image of an exception", OtherPod(DbImage, "", "", ""), true},
	{"its digest with a tag", OtherPod(strings.Replace(DbImage, "@", ":16@", 1), "", "", ""), true},
	{"its digest in a mirror", OtherPod("mirror:5000/"+DbImage, "", "", ""), true},
	{"its repository with a tag", OtherPod("registry/db:16", "", "", ""), false},
	{"its repository with another digest", OtherPod(strings.Replace(DbImage, ":1", ":4", 1), "", "", ""), false},
	{"its digest as a tag", OtherPod(strings.Replace(DbImage, "@", "/", 1), "", "", ""), false},
	{"the start of its digest", OtherPod(DbImage[:len(DbImage)-1], "", "", ""), false},
	{"its digest after another one", OtherPod(oneImage+strings.TrimPrefix(DbImage, "registry/db"), "", "", ""), false},
	{"everything that an exception lists", OtherPod(DbImage, `command: [db], args: [--fast], env: [{name: PASSWORD, value: x}], workingDir: /data, `+
		`volumeMounts: [{name: v, mountPath: /data}], readinessProbe: {exec: {command: [ready]}}, livenessProbe: {tcpSocket: {port: 1}},`, "", ""), true},
	{"the token of the ServiceAccount", atTokenPath(`projected: {sources: [{serviceAccountToken: {path: token}}, {configMap: {name: kube-root-ca.crt, items: [{key: ca.crt, path: ca.crt}]}},
 {downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}}]}`), true},
	{"a directory of the node at the path of the token", atTokenPath("hostPath: {path: /}"), false},
	{"a Secret beside the token", atTokenPath("projected: {sources: [{serviceAccountToken: {path: token}}, {secret: {name: x}}]}"), false},
	{"another CA beside the token", atTokenPath("projected: {sources: [{configMap: {name: mine, items: [{key: ca.crt, path: ca.crt}]}}]}"), false},
	{"more keys of the CA's ConfigMap", atTokenPath("projected: {sources: [{configMap: {name: kube-root-ca.crt}}]}"), false},
	{"an annotation as the token", atTokenPath("projected: {sources: [{downwardAPI: {items: [{path: token, fieldRef: {fieldPath: metadata.annotations}}]}}]}"), false},
	{"anything, with stars", OtherPod(ToolImage, "command: [sh], envFrom: [{secretRef: {name: x}}], volumeMounts: [{name: v, mountPath: /bin}],", "", ""), true},
	{"another image", OtherPod("registry/evil", "", "", ""), false},
	{"the name, labels and owner of a database", OtherPod("registry/evil", "", "",
		"labels: {app: db}, ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: x, controller: true}],"), false},
	{"an exception in only one policy", OtherPod(oneImage, "", "", ""), false},
	{"the images of two exceptions", OtherPod(DbImage, "", "initContainers: [{name: init, image: "+ToolImage+"}],", ""), false},
	{"a command", OtherPod(DbImage, "command: [sh],", "", ""), false},
	{"a command in an init container", OtherPod(DbImage, "", "initContainers: [{name: init, command: [sh], image: "+DbImage+"}],", ""), false},
	{"arguments", OtherPod(DbImage, "args: [sh],", "", ""), false},
	{"more arguments", OtherPod(DbImage, "command: [db, --fast], args: [--run=sh],", "", ""), false},
	{"a startup probe", OtherPod(DbImage, "startupProbe: {exec: {command: [sh]}},", "", ""), false},
	{"a readiness probe", OtherPod(DbImage, "readinessProbe: {exec: {command: [sh]}},", "", ""), false},
	{"a liveness probe", OtherPod(DbImage, "livenessProbe: {exec: {command: [sh]}},", "", ""), false},
	{"a hook after the start", OtherPod(DbImage, "lifecycle: {postStart: {exec: {command: [sh]}}},", "", ""), false},
	{"a hook before the end", OtherPod(DbImage, "lifecycle: {preStop: {exec: {command: [sh]}}},", "", ""), false},
	{"a variable", OtherPod(DbImage, "env: [{name: BASH_ENV, value: x}],", "", ""), false},
	{"variables from a ConfigMap", OtherPod(DbImage, "envFrom: [{configMapRef: {name: x}}],", "", ""), false},
	{"a volume over the program", OtherPod(DbImage, "volumeMounts: [{name: v, mountPath: /usr/bin}],", "", ""), false},
	{"a working directory", OtherPod(DbImage, "workingDir: /var/run/secrets/kubernetes.io/serviceaccount,", "", ""), false},
}

// UnmanagedWorkload returns a Deployment, StatefulSet, Job or CronJob.
func UnmanagedWorkload(kind, name, labels, image string) string {
	api, spec := "apps/v1", fmt.Sprintf("selector: {matchLabels: %s}, template: {metadata: {labels: %[1]s}, spec: {containers: [{name: app, image: %q}]}}", labels, image)
	if strings.HasSuffix(kind, "Job") {
		api, spec = "batch/v1", fmt.Sprintf("template: {metadata: {labels: %s}, spec: {restartPolicy: Never, containers: [{name: app, image: %q}]}}", labels, image)
	}
	if kind == "CronJob" {
		spec = "schedule: '0 0 1 1 *', jobTemplate: {spec: {" + spec + "}}"
	}
	return fmt.Sprintf("{apiVersion: %s, kind: %s, metadata: {name: %s}, spec: {%s}}", api, kind, name, spec)
}

// OthersStage has Release shop in its index, objects that are older than the refusal, and no webhook.
func OthersStage(t *testing.T) *Stage {
	s := NewStage(t)
	for _, name := range []string{"replicaset-controller", "job-controller"} {
		s.Actors[name] = s.Account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.InstallObjects(t, Documents(t, []byte(`
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: test-debugger}
rules: [{apiGroups: [countersign.dev], resources: [releases], verbs: [debug]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: test-tenant}
rules: [{apiGroups: [""], resources: [pods, pods/exec, pods/attach, pods/ephemeralcontainers], verbs: ["*"]}]
`))...)
	for _, who := range []string{"tenant", "debugger"} {
		s.Actors[who] = s.Impersonating(t, "admin", rest.ImpersonationConfig{UserName: who})
	}
	s.Allow(t, s.Namespace, "test-tenant", "debugger", "tenant")
	s.Allow(t, s.Namespace, "test-debugger", "debugger")
	s.Put(t, "admin", Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}"))
	s.Put(t, "dev", Object(t, PodText("old", "{app: old}", "")))
	s.Put(t, "dev", Object(t, UnmanagedWorkload("Deployment", "own", "{app: own}", "registry/app:v1")))
	s.Put(t, "operator", Object(t, UnmanagedWorkload("Deployment", "gone-blue", "{countersign.dev/release: gone}", "registry/app:v1")))
	s.Put(t, "operator", Object(t, UnmanagedWorkload("Deployment", "left-blue", "{countersign.dev/release: left}", "registry/app:v1")))
	s.Put(t, "operator", Object(t, IndexText("shop")+"left: {left: {digest: d, color: blue, templateHash: h}}\npodSecurity: baseline\ndenyRules:"+RefusalsText))
	s.SaysSoon(t, Attempt{Who: "dev", Create: OtherPod("registry/evil", "", "", "")}, "belongs to no Release")
	return s
}
