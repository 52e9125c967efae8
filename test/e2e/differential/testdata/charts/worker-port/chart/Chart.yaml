apiVersion: v2
name: worker-port
version: 1.0.0
description: >-
  A second Deployment behind a Service gets another port. Its Service has to keep the old port until the promotion.
