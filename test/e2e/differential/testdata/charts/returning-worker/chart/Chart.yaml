apiVersion: v2
name: returning-worker
version: 1.0.0
description: >-
  A worker from before the adoption is turned off and on again. Its ConfigMap stays as people have approved it, and must
  not block the Release for its unknown author.
