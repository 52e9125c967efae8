# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A check that fails if more than 5% of the tested Deployment's requests were errors in any minute since the switch. Use the
# host of your Datadog site, such as api.datadoghq.com, and replace http.request with the name of your spans. Trace metrics
# have the tags kube_namespace and kube_deployment only if you make them primary tags in Datadog. The Secret needs the keys
# DD-API-KEY and DD-APPLICATION-KEY. The application key needs the permission timeseries_query.
# https://docs.datadoghq.com/api/latest/metrics/query-timeseries-points/ This sample follows the published API, and has
# never run against Datadog.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: datadog}
spec:
  api:
    url: https://datadog.example.com/api/v1/query
    query:
      from: "${start}"
      to: "${now}"
      query: >-
        default_zero(
        sum:trace.http.request.errors{kube_namespace:${namespace},kube_deployment:${deployment}}.as_count().rollup(sum,60))
        / sum:trace.http.request.hits{kube_namespace:${namespace},kube_deployment:${deployment}}.as_count().rollup(sum,60)
    headersFrom: {name: datadog-login}
    passes: >-
      required(answer.status == 'ok' ? answer.series[0].pointlist.filter(p, p[1] != null) : [])
      .all(p, p[1] <= 0.05)
  periodSeconds: 60
