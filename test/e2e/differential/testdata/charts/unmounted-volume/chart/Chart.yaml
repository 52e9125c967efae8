apiVersion: v2
name: unmounted-volume
version: 1.0.0
description: >-
  A volume names a ConfigMap that does not exist. No container mounts the volume, so the kubelet starts the Pod.
