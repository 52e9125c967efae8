# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# For an AppProject that warns about orphaned resources. It ignores the objects that the operator
# creates without an owner. The patch replaces the list, so add your own entries first:
#   kubectl patch appproject shop -n argocd --type=merge --patch-file orphans.yaml
spec:
  orphanedResources:
    warn: true
    ignore:
    - {kind: ConfigMap, name: "*.countersign-copy"}
    - {kind: Secret, name: "*.countersign-copy"}
    - {kind: Service, name: "*-preview"}
    - {group: countersign.dev, kind: ReleaseIndex}
