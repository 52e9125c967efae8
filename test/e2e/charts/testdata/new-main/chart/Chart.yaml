apiVersion: v2
name: new-main
version: 1.0.0
description: >-
  A new Deployment becomes the main one, and shop becomes a worker. Each Service has to reach its own Deployment.
