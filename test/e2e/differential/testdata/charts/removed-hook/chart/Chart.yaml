apiVersion: v2
name: removed-hook
version: 1.0.0
description: >-
  An upgrade removes a hook with its step. The stored hook must not outlive an uninstall.
