# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Configuration of crd-ref-docs, which generates docs/reference/api.md from api/v1alpha2.
processor:
  ignoreTypes:
  - List$
  # Only the internal fields of the status have these types.
  - \.(Actor|Backend|Blocker|Change|ImageUpdate|ReviewedChange|RollbackRequest|ServicePorts?|Source|Ticket)$
  ignoreFields: ["TypeMeta$"]
render:
  kubernetesVersion: "1.37"
