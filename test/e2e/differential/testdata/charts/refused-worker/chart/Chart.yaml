apiVersion: v2
name: refused-worker
version: 1.0.0
description: >-
  The team forgets to list a new worker, so the policy refuses its Pods. Helm has to name the Service that stays empty.
