# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A check that fails if more than 1% of the tested Deployment's requests were errors since the switch. Without any
# request, the response has no series, and the check is inconclusive. make test-e2e SUITE=pipelines runs this
# sample against InfluxDB 1.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: error-rate}
spec:
  api:
    url: http://influxdb.monitoring.svc:8086/query
    query:
      db: metrics
      q: >-
        SELECT sum(errors), sum(total) FROM requests
        WHERE "namespace" = '${namespace}' AND "deployment" = '${deployment}' AND time >= ${start}s
    passes: required(answer.results[0].series[0].values.filter(v, v[2] > 0)).all(v, v[1] / v[2] <= 0.01)
  periodSeconds: 10
