// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// CronJobManifest returns a CronJob with labels for itself, its Jobs and their Pods.
func CronJobManifest(name, labels, job, pod string) string {
	return fmt.Sprintf(`
apiVersion: batch/v1
kind: CronJob
metadata: {name: %s, labels: %s}
spec:
  schedule: "0 0 1 1 *"
  jobTemplate:
    metadata: {labels: %s}
    spec:
      template:
        metadata: {labels: %s}
        spec: {restartPolicy: Never, containers: [{name: app, image: "countersign.local/demoapp:v1"}]}
`, name, labels, job, pod)
}

const JobPolicy = "jobs-run-as-approved.countersign.dev"

// JobText returns a Job like those of the operator.
func JobText(name, labels, template string) string {
	return fmt.Sprintf(`
apiVersion: batch/v1
kind: Job
metadata:
  name: %s
  labels: %s
  ownerReferences: [{apiVersion: countersign.dev/v1alpha2, kind: Release, name: shop, uid: x, controller: true}]
spec:
  backoffLimit: 0
  template:
    metadata: {labels: %s}
    spec: {restartPolicy: Never, containers: [{name: test, image: "registry/test:v1"}]}
`, name, labels, template)
}

const HoldPolicy = "leave-before-deploying.countersign.dev"

const InvoicesText = "apiVersion: batch/v1\nkind: CronJob\nmetadata: {name: invoices}\nspec: {schedule: '0 0 1 1 *', " +
	"jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: job, image: 'countersign.local/demoapp:v1'}]}}}}}"

var Owners = []any{map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "name": "x", "uid": "x"}}

const ReferencedText = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: shop}}
  template: {metadata: {labels: {app: shop}}, spec: {containers: [{name: app, image: "shop:1"}]}}
`

const OurLabels = "{countersign.dev/release: shop, countersign.dev/workload: shop, countersign.dev/color: blue, tier: front}"

// WorkloadText returns a Deployment, ReplicaSet or StatefulSet.
func WorkloadText(kind, name, labels, template string) string {
	return fmt.Sprintf(`
apiVersion: apps/v1
kind: %s
metadata: {name: %s, labels: %s}
spec:
  replicas: 1
  selector: {matchLabels: %s}
  template:
    metadata: {labels: %s}
    spec: {containers: [{name: app, image: "registry/app:v1"}]}
`, kind, name, labels, template, template)
}

// PodText returns a Pod. It has resources, because a resize can only change existing ones.
func PodText(name, labels, owner string) string {
	text := fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: %s, labels: %s, annotations: {countersign.dev/approved-keys: account tier}}
spec:
  automountServiceAccountToken: false
  containers: [{name: app, image: "registry/app:v1", resources: {requests: {cpu: "1"}, limits: {cpu: "1"}}}]
  volumes:
  - name: self
    downwardAPI: {items: [{path: account, fieldRef: {fieldPath: "metadata.annotations['account']"}}, {path: all, fieldRef: {fieldPath: metadata.labels}}]}
`, name, labels)
	if owner == "" {
		return text
	}
	return Transform(text, ControlledBy(owner))
}

func ControlledBy(kind string) func(*unstructured.Unstructured) {
	return Set("metadata.ownerReferences", []any{map[string]any{
		"apiVersion": "apps/v1", "kind": kind, "name": "shop-blue-1", "uid": "x", "controller": true,
	}})
}

// Restarts sets an annotation of the template, which restarts all Pods.
func Restarts(key, value string) func(*unstructured.Unstructured) {
	return Set("spec.template.metadata.annotations", map[string]any{key: value})
}
