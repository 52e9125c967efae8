apiVersion: v2
name: hook-config
version: 1.0.0
description: >-
  helm rollback does not restore a ConfigMap that is a hook. The Release does, so Helm has to name that ConfigMap.
