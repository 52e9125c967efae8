# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A check that fails if more than 5% of the requests to a service of the tested Deployment were server errors since the switch.
# A response with a warning is inconclusive, because its data can be incomplete. Use the host of your environment, such as
# ENVIRONMENT.live.dynatrace.com. The Secret needs the key Authorization, with the value "Api-Token TOKEN". The token needs the
# scope metrics.read. https://docs.dynatrace.com/docs/shortlink/api-metrics-v2-get-datapoints This sample follows the published
# API, and has never run against Dynatrace.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: dynatrace}
spec:
  api:
    url: https://dynatrace.example.com/api/v2/metrics/query
    query:
      metricSelector: builtin:service.errors.server.rate:avg
      entitySelector: "type(SERVICE),\
        fromRelationships.isServiceOf(type(CLOUD_APPLICATION),entityName.equals(\"${deployment}\")),\
        toRelationships.isNamespaceOfService(type(CLOUD_APPLICATION_NAMESPACE),entityName.equals(\"${namespace}\"))"
      from: "${start}000"
      to: "${now}000"
      resolution: Inf
    headersFrom: {name: dynatrace-login}
    passes: >-
      required(answer.?warnings.orValue([]) == [] && answer.result[0].?warnings.orValue([]) == []
      ? answer.result[0].data.filter(d, d.values[0] != null) : [])
      .all(d, d.values[0] <= 5.0)
  periodSeconds: 60
