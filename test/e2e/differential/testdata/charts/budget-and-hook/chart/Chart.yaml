apiVersion: v2
name: budget-and-hook
version: 1.0.0
description: >-
  The Pod of a hook has the labels of the web Pods. Its step must not block their budget, or leave a Secret after an
  uninstall.
