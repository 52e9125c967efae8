# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A precondition that requires an open issue with the digest of the candidate in its title, and with the label approved.
# The author of an issue can change its title later. So use a private repository in which only change managers open issues.
# The Secret needs the key Authorization, with the value "token TOKEN". The token needs the scope read:issue. make test-e2e
# SUITE=pipelines runs this sample against Gitea.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: change-ticket}
spec:
  api:
    url: http://gitea.tickets.svc:3000/api/v1/repos/acme/changes/issues
    query: {type: issues, state: all, q: "${digest}"}
    headersFrom: {name: gitea-login}
    # The search also finds comments and similar words, so the expression looks for the digest again.
    passes: >-
      required(answer.filter(t, t.title.contains(digest)))
      .exists(t, t.state == 'open' && t.labels.exists(l, l.name == 'approved'))
    shows: answer.filter(t, t.title.contains(digest)).map(t, 'ticket ' + string(t.number)).join(', ')
  periodSeconds: 15
