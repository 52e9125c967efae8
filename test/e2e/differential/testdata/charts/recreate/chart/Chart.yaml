apiVersion: v2
name: recreate
version: 1.0.0
description: >-
  Two versions must not run at once, so the Release has no colors. The Service has to keep its port until the promotion,
  and an uninstall has to end the Pods.
