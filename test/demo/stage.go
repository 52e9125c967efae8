// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/test/demo/story"
)

// setStage creates the namespace of a story with its policy, and lets dev create the Service. targetPort is the name or the
// number of the Pods' port.
func setStage(s *story.Story, targetPort string) {
	values := strings.NewReplacer("NAMESPACE", s.Release.Namespace, "TARGET_PORT", targetPort)
	govern(s)
	s.Apply("dev", "the Service", values.Replace(stageService))
}

// govern creates the namespace of a story with its policy.
func govern(s *story.Story) {
	s.Apply(identity.Admin, "the namespace and its policy", strings.ReplaceAll(stageManifest, "NAMESPACE", s.Release.Namespace))
	s.AwaitGoverned()
}

// stageManifest has a namespace with a policy, which requires an approval from qa and one from security.
const stageManifest = `
apiVersion: v1
kind: Namespace
metadata: {name: NAMESPACE}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: NAMESPACE, name: approvers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: release-approver}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: qa}
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: security}
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata: {name: NAMESPACE}
spec:
  namespaces: [NAMESPACE]
  rules:
  - {name: qa, requiredApprovals: 1, groups: [qa]}
  - {name: security, requiredApprovals: 1, groups: [security], canVeto: true}
`

const stageService = `
apiVersion: v1
kind: Service
metadata: {namespace: NAMESPACE, name: shop}
spec:
  ports: [{name: http, port: 80, targetPort: TARGET_PORT}]
`
