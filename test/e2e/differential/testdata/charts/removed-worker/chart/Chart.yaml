apiVersion: v2
name: removed-worker
version: 1.0.0
description: >-
  An upgrade removes a worker with its Service. The serving Pods need that Service until the promotion.
