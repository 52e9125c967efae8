# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# An optional check for a busy service. It fails if more than half of the tested Pods' responses stay 4xx for about three minutes.
# Up to 600 such responses in two minutes (5 per second) are ignored, so it tolerates a crawler, and misses a flood on a quiet service.
# Any anonymous client can cause a rollback by exceeding both limits, with steady requests or with two large bursts.
# So use it only where clients are trusted or rate-limited before they reach the Pods.
# It does not compare revisions. Set max and the 600 well above what your service normally returns.
# Without any request, the check is inconclusive, and the observation period does not advance.
# Adapt the address, the metric and its code label. The range suits a scrape interval of up to 30 seconds.
# make test SUITE=tools runs this sample against Prometheus.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: client-errors}
spec:
  prometheus:
    address: http://prometheus.monitoring.svc:9090
    query: >-
      (sum(increase(http_requests_total{namespace="${namespace}",pod=~"${pods}",code=~"4.."}[2m])) > 600 or vector(0))
      / (sum(increase(http_requests_total{namespace="${namespace}",pod=~"${pods}"}[2m])) > 0)
    max: "0.5"
  periodSeconds: 30
  timeoutSeconds: 10
  failureThreshold: 6  # longer than the range, so that one burst passes
