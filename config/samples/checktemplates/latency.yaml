# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A check that fails if the tested Pods' 95th percentile latency stays above one second for three minutes.
# That is longer than the range, so the check tolerates a cold cache or another spike of about 45 seconds.
# Without any request, the check is inconclusive, and the observation period does not advance.
# Adapt the address, the metric and max. The histogram needs a finite bucket above max, or the check can never fail.
# The range suits a scrape interval of up to 30 seconds. If you extend it, raise failureThreshold by the same duration.
# make test SUITE=tools runs this sample against Prometheus.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: latency}
spec:
  prometheus:
    address: http://prometheus.monitoring.svc:9090
    query: >-
      histogram_quantile(0.95,
      sum by (le) (rate(http_request_duration_seconds_bucket{namespace="${namespace}",pod=~"${pods}"}[2m]))) >= 0
    max: "1"
  periodSeconds: 30
  timeoutSeconds: 10
  failureThreshold: 7
