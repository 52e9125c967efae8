# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The operator promotes candidates only in working hours, and neither on Friday afternoons nor over
# the holidays. Users can approve at any time, and a rollback needs no window. This policy requires
# no approvals itself. Those of the other policies still apply.
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  name: change-windows
spec:
  namespaces: ["prod-*"]
  windows:
    timeZone: Europe/Berlin
    allow:
    - schedule: "0 9 * * 1-5"
      duration: 8h
    exclude:
    - schedule: "0 13 * * 5"
      duration: 4h
    - from: "2026-12-21T00:00:00+01:00"
      to: "2027-01-04T00:00:00+01:00"
