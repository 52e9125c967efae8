apiVersion: v2
name: excepted-job
version: 1.0.0
description: >-
  The policy has an exception for an ordinary Job, which must complete. The Pods must keep their annotations and scheduling rules.
