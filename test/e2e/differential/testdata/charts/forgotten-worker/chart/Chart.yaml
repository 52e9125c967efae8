apiVersion: v2
name: forgotten-worker
version: 1.0.0
description: >-
  A value turns off an optional worker and CronJob, and the Release stays as it is. Their removal has to be a candidate.
