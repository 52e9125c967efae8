apiVersion: v2
name: uninstall-without-colors
version: 1.0.0
description: >-
  Like uninstall-after-rollback, but all workloads are updated in place.
