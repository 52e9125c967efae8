apiVersion: v2
name: rename
version: 1.0.0
description: >-
  An upgrade renames all objects. Users must reach the old Service until the new Service has approved Pods.
