# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

image: ""
replicas: 2
# journal is the address to which each Pod reports its start.
journal: ""
migration:
  enabled: true
# With Countersign, the chart gets a Release, and the migration is a pre-promotion Job.
countersign:
  enabled: false
  checkTemplate: healthy
