# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A check that fails if less than 99% of the tested Pods' requests succeeded in the last two minutes.
# Only 5xx is a failure, because any anonymous client can cause a 4xx. Exclude paths on which it can cause a 5xx.
# Up to five failures in that range are ignored, so that a single error does not roll back a service with little traffic.
# So are the failures before the first scrape of their series, which increase() cannot see.
# Without any request, the check is inconclusive, and the observation period does not advance.
# Adapt the address, the metric and its code label. If the metric also counts probes, exclude their paths.
# The range suits a scrape interval of up to 30 seconds. For a longer interval, use four times that interval.
# make test SUITE=tools runs this sample against Prometheus.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: success-rate}
spec:
  prometheus:
    address: http://prometheus.monitoring.svc:9090
    query: >-
      1 - (sum(increase(http_requests_total{namespace="${namespace}",pod=~"${pods}",code=~"5.."}[2m])) > 5 or vector(0))
      / (sum(increase(http_requests_total{namespace="${namespace}",pod=~"${pods}"}[2m])) > 0)
    min: "0.99"
  periodSeconds: 15
  timeoutSeconds: 10
  failureThreshold: 2
