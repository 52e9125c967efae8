apiVersion: v2
name: forgotten-worker
version: 1.0.0
description: >-
  An upgrade removes a worker, and the team forgets to remove it from the Release. Helm has to name that Deployment.
