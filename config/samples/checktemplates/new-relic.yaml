# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A check that fails if more than 5% of the tested Deployment's transactions were errors since the switch. Use the
# host api.newrelic.com, or api.eu.newrelic.com in the EU. Replace 1234567 with the ID of your account. Transactions
# have deploymentName and namespaceName only if New Relic's Kubernetes metadata injection is installed. The Secret
# needs the key API-Key, with a user key as its value.
# https://docs.newrelic.com/docs/apis/nerdgraph/examples/nerdgraph-nrql-tutorial/ This sample follows the published
# API, and has never run against New Relic.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: new-relic}
spec:
  api:
    url: https://new-relic.example.com/graphql
    headersFrom: {name: new-relic-login}
    body: >-
      {"query": "{ actor { account(id: 1234567) { nrql(query:
      \"SELECT count(*) AS 'requests', filter(count(*), WHERE error IS TRUE) AS 'failures' FROM Transaction
      WHERE namespaceName = '${namespace}' AND deploymentName = '${deployment}' SINCE ${start}000 UNTIL ${now}000\"
      ) { results } } } }"}
    passes: >-
      required(has(answer.errors) ? [] : answer.data.actor.account.nrql.results.filter(r, r.requests > 0.0))
      .all(r, r.failures / r.requests <= 0.05)
  periodSeconds: 60
