apiVersion: v2
name: adoption-without-pods
version: 1.0.0
description: >-
  A CronJob has never run, and a worker has no replicas. One entry in the policy has to be enough for their adoption.
