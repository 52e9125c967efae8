# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

name: Bug report
description: Report behavior that differs from the documentation.
labels: [bug]
body:
- type: markdown
  attributes:
    value: Do not report vulnerabilities here, including any way to bypass an approval. Follow SECURITY.md instead.
- type: textarea
  id: description
  attributes:
    label: Description
    description: What happened, and what did you expect?
  validations:
    required: true
- type: textarea
  id: reproduction
  attributes:
    label: Steps to reproduce
    description: Include the Release and the ApprovalPolicy, if possible.
  validations:
    required: true
- type: textarea
  id: environment
  attributes:
    label: Environment
    value: |
      - Countersign version:
      - Kubernetes version and distribution:
      - Deployment tool (kubectl, Helm, Argo CD, Flux) and version:
  validations:
    required: true
- type: textarea
  id: diagnostics
  attributes:
    label: Diagnostics
    description: The output of `kubectl describe release NAME` and `kubectl countersign doctor`, and the operator's logs. Remove confidential data.
    render: text
