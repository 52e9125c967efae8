apiVersion: v2
name: new-main
version: 1.0.0
description: >-
  A value adds a blue/green workload that comes first in the Release. Each Service has to reach its own Deployment.
