apiVersion: v2
name: returning-worker
version: 1.0.0
description: >-
  A worker from before the adoption is turned off and on again. The person who creates its ConfigMap again is a known
  author.
