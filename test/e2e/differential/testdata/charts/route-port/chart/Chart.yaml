apiVersion: v2
name: route-port
version: 1.0.0
description: >-
  An upgrade changes the port of a Service. Its Ingress and HTTPRoute must reach an existing port before and after the promotion.
