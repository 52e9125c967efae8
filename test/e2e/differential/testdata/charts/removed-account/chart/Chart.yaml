apiVersion: v2
name: removed-account
version: 1.0.0
description: >-
  An upgrade removes the ServiceAccount. The active revision must be able to replace its Pods until the promotion.
