apiVersion: v2
name: fewer-replicas
version: 1.0.0
description: >-
  One upgrade has a new image and fewer replicas. The serving Pods have to keep their number until the promotion.
