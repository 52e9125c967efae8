# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A precondition that requires an approved change request in the state Implement (-1), with the digest in its field correlation_id.
# ServiceNow ignores an invalid filter and returns other change requests, so the expression compares the digest again. Use the host
# of your instance, such as INSTANCE.service-now.com. The Secret needs the key Authorization: "Basic " and then USER:PASSWORD in
# base64. The user needs to read change requests. https://www.servicenow.com/docs/r/api-reference/rest-apis/c_TableAPI.html This
# sample follows the published API, and has never run against ServiceNow.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: servicenow}
spec:
  api:
    url: https://servicenow.example.com/api/now/table/change_request
    query:
      sysparm_query: "correlation_id=${digest}^ORDERBYDESCsys_created_on"
      sysparm_fields: number,correlation_id,approval,state
      sysparm_limit: "10"
    headersFrom: {name: servicenow-login}
    passes: >-
      required(answer.result.filter(c, c.correlation_id == digest))
      .exists(c, c.approval == 'approved' && c.state == '-1')
    shows: answer.result.filter(c, c.correlation_id == digest).map(c, c.number).join(', ')
  periodSeconds: 60
