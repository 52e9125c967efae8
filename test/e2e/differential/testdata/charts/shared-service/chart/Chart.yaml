apiVersion: v2
name: shared-service
version: 1.0.0
description: >-
  One Service for metrics selects the web Pods and a worker. It has to keep both, or Helm has to say what it loses.
