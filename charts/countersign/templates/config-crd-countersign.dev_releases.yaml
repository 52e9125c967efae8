{{- /* Generated from config/crd/bases/countersign.dev_releases.yaml. To change it, edit that file and run: make generate */}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    controller-gen.kubebuilder.io/version: v0.23.0
  name: releases.countersign.dev
spec:
  group: countersign.dev
  names:
    categories:
    - all
    kind: Release
    listKind: ReleaseList
    plural: releases
    shortNames:
    - rel
    singular: release
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.active.color
      name: Active
      type: string
    - jsonPath: .status.candidate.color
      name: Candidate
      type: string
    - jsonPath: .status.approvals
      name: Approvals
      type: string
    - jsonPath: .status.waitingFor
      name: Waiting-For
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.candidate.digest
      name: Digest
      priority: 1
      type: string
    - jsonPath: .spec.irreversible
      name: Irreversible
      priority: 1
      type: boolean
    - jsonPath: .status.url
      name: URL
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Release runs an application with blue/green deployments. It defines the Pods, the
          Services that route to them, and the tests of each new revision. ApprovalPolicies
          define the required approvals, and a Release can add more.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec defines the application and how it is released.
            properties:
              abortScaleDownDelaySeconds:
                description: |-
                  abortScaleDownDelaySeconds is the number of seconds for which the Pods of a revision keep
                  running after it failed, or was rolled back, aborted or vetoed. Open connections reach them
                  until then, also after a rollback. Changes need no approval. Defaults to 10.
                format: int32
                maximum: 604800
                minimum: 0
                type: integer
              additionalApprovalRules:
                description: |-
                  additionalApprovalRules adds required approvals to those of the ApprovalPolicies. It cannot
                  remove any. Defaults to none.
                items:
                  description: |-
                    ApprovalRule requires a number of approvals from the people that users, groups and
                    rbac define. Authors of a revision cannot approve it. To exclude people who wrote the
                    code in its images, name groups that do not include them.
                  properties:
                    canVeto:
                      description: |-
                        canVeto allows the people of this rule to block a candidate. Their rejection
                        blocks it until they withdraw the rejection. Defaults to false.
                      type: boolean
                    groups:
                      description: |-
                        groups lists the groups whose members may approve, by the names that the API
                        server uses.
                      items:
                        maxLength: 253
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: set
                    name:
                      description: name identifies the rule in messages and in the
                        status.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    rbac:
                      description: |-
                        rbac also accepts approvals from users whom RBAC grants the verb approve. The
                        resource is approvalrules in the API group countersign.dev, with the name
                        POLICY.RULE, in the namespace of the Release. Countersign checks this when a user
                        votes, and again before it switches traffic. A role that allows everything, such
                        as cluster-admin, is not sufficient. Defaults to false.
                      type: boolean
                    requiredApprovals:
                      description: requiredApprovals is the number of people who must
                        approve under this rule.
                      format: int32
                      maximum: 16
                      minimum: 1
                      type: integer
                    users:
                      description: |-
                        users lists the users who may approve, by the names that the API server uses, for
                        example alice@example.com.
                      items:
                        maxLength: 253
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: set
                  required:
                  - name
                  - requiredApprovals
                  type: object
                  x-kubernetes-validations:
                  - message: 'the rule names no approvers: add users or groups, or
                      set rbac to true'
                    rule: (has(self.users) && self.users.size() > 0) || (has(self.groups)
                      && self.groups.size() > 0) || (has(self.rbac) && self.rbac)
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              adoptedDeploymentRef:
                description: |-
                  adoptedDeploymentRef names an existing Deployment to adopt. The Deployment serves until
                  the first promotion and must exist until then. At least one of the Services must
                  select its Pods. If that promotion is rolled back, traffic goes to a copy of the
                  Deployment, which the operator runs in the other color. After the observation and
                  scaleDownDelaySeconds, the operator scales the Deployment to zero, once, unless another
                  Service still selects its Pods. The field has no effect afterwards. By default,
                  no Deployment is adopted.
                properties:
                  name:
                    description: name is the name of the Deployment in the Release's
                      namespace.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
              checks:
                description: |-
                  checks test the candidate before it receives traffic, and the active revision
                  afterwards. By default, only the readiness of the Pods counts.
                properties:
                  afterSwitch:
                    description: |-
                      afterSwitch lists the checks of the active revision. They run against its Pods
                      during the observation after a switch. If one fails, the operator rolls back.
                      Defaults to none.
                    items:
                      description: |-
                        Check is one test. It runs every periodSeconds against every Pod of the color. A run
                        succeeds if every Pod answers as expected. A job runs only once.
                      properties:
                        failureThreshold:
                          default: 3
                          description: |-
                            failureThreshold is the number of runs that must fail, without a successful run
                            between them, before the check fails. Defaults to 3.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        grpc:
                          description: grpc queries each Pod with the gRPC health
                            protocol (grpc.health.v1).
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            service:
                              description: |-
                                service is the name of the gRPC service to query. Defaults to the server as a
                                whole.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._/A-Za-z0-9]+$
                              type: string
                            tls:
                              description: tls makes the check use TLS. Defaults to
                                a connection without TLS.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                        http:
                          description: http sends an HTTP request to each Pod and
                            checks the response.
                          properties:
                            body:
                              description: |-
                                body is the body of the request. It needs the method POST, PUT or PATCH. Defaults
                                to none.
                              maxLength: 8192
                              minLength: 1
                              type: string
                            bodyContains:
                              description: |-
                                bodyContains is text that the first 64 KiB of the response must contain. If
                                unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            bodyMatches:
                              description: |-
                                bodyMatches is a regular expression (RE2) that must match somewhere in the first
                                64 KiB of the response. If unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            httpHeaders:
                              description: |-
                                httpHeaders lists the headers of the request. The header Host sets the requested
                                host. Do not write secrets here, because everyone who can read the Release can
                                read them. Defaults to none.
                              items:
                                description: HTTPHeader is one header of a request.
                                properties:
                                  name:
                                    description: name is the name of the header.
                                    maxLength: 128
                                    minLength: 1
                                    pattern: ^[-A-Za-z0-9_]+$
                                    type: string
                                  value:
                                    description: value is the value of the header,
                                      in printable ASCII.
                                    maxLength: 1024
                                    pattern: ^[ -~]*$
                                    type: string
                                required:
                                - name
                                - value
                                type: object
                                x-kubernetes-validations:
                                - message: 'the check sets this header itself: remove
                                    it'
                                  rule: '!(self.name.lowerAscii() in [''connection'',
                                    ''content-length'', ''transfer-encoding'', ''upgrade'',
                                    ''te'', ''trailer''])'
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            method:
                              description: method is the HTTP method of the request.
                                Defaults to GET.
                              enum:
                              - GET
                              - HEAD
                              - POST
                              - PUT
                              - PATCH
                              - DELETE
                              - OPTIONS
                              type: string
                            path:
                              default: /
                              description: |-
                                path is the path of the request and begins with a slash, for example /healthz.
                                Defaults to /.
                              maxLength: 1024
                              minLength: 1
                              pattern: ^/[!-~]*$
                              type: string
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            statuses:
                              description: |-
                                statuses lists the status codes that count as success: numbers and ranges, such
                                as "200" or "200-299". Defaults to 200-399.
                              items:
                                description: |-
                                  StatusRange is an HTTP status code, such as 200, or an inclusive range of them, such
                                  as 200-299.
                                maxLength: 7
                                pattern: ^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$
                                type: string
                                x-kubernetes-validations:
                                - message: a range must begin with the smaller status,
                                    for example 200-299
                                  rule: self.size() < 7 || self.substring(0, 3) <=
                                    self.substring(4)
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: set
                            tls:
                              description: tls makes the check use HTTPS. Defaults
                                to plain HTTP.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                          x-kubernetes-validations:
                          - message: 'this method cannot have a body: set method to
                              POST, PUT or PATCH, or remove body'
                            rule: '!has(self.body) || has(self.method) && self.method
                              in [''POST'', ''PUT'', ''PATCH'']'
                          - message: 'the response to HEAD has no body: set method
                              to GET, or remove bodyContains and bodyMatches'
                            rule: '!has(self.method) || self.method != ''HEAD'' ||
                              !has(self.bodyContains) && !has(self.bodyMatches)'
                        initialDelaySeconds:
                          description: |-
                            initialDelaySeconds is the number of seconds to wait before the first run,
                            counted from when the check could run. Defaults to 0.
                          format: int32
                          maximum: 3600
                          minimum: 0
                          type: integer
                        job:
                          description: |-
                            job runs a Job of your own once to test the candidate. It is allowed only in
                            beforeSwitch. periodSeconds, timeoutSeconds, successThreshold and
                            failureThreshold do not apply to it.
                          properties:
                            backoffLimit:
                              description: |-
                                backoffLimit is the number of retries after a Pod of the Job failed. Defaults to
                                0.
                              format: int32
                              maximum: 10
                              minimum: 0
                              type: integer
                            template:
                              description: |-
                                template is the PodTemplateSpec of the Job, with at most 32 KiB. restartPolicy
                                can be Never (the default) or OnFailure. The operator describes the candidate in
                                the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES and
                                COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                template refers to. Unknown fields are rejected.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            timeoutSeconds:
                              default: 300
                              description: |-
                                timeoutSeconds is the number of seconds in which the Job must complete, including
                                all retries. After that, the Job is stopped and the check fails. Defaults to 300.
                              format: int32
                              maximum: 86400
                              minimum: 5
                              type: integer
                            ttlSecondsAfterFinished:
                              default: 3600
                              description: |-
                                ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
                                logs of its Pods. Defaults to 3600.
                              format: int32
                              maximum: 604800
                              minimum: 60
                              type: integer
                          required:
                          - template
                          type: object
                        name:
                          description: name identifies the check among the others.
                          maxLength: 40
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        periodSeconds:
                          default: 5
                          description: periodSeconds is the number of seconds from
                            one run to the next. Defaults to 5.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        prometheus:
                          description: |-
                            prometheus queries a Prometheus in the cluster about the color, once per run. If
                            the result is not exactly one number, the run is inconclusive.
                          properties:
                            address:
                              description: |-
                                address is the URL of a Service in the cluster that has the API of Prometheus,
                                for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                to that.
                              maxLength: 512
                              minLength: 1
                              type: string
                            max:
                              description: |-
                                max is the highest result that passes: a decimal number, for example "0.01". Unset
                                means no upper limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            min:
                              description: |-
                                min is the lowest result that passes: a decimal number, for example "0.99". Unset
                                means no lower limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            query:
                              description: |-
                                query is a PromQL query with one number as its result. ${namespace} stands for
                                the namespace of the Release. ${pods} stands for a regular expression that
                                matches the names of the tested Pods.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            tls:
                              description: tls makes the check use HTTPS. Required
                                if address begins with https.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - address
                          - query
                          type: object
                          x-kubernetes-validations:
                          - message: 'address must be a Service in the cluster: write
                              http://<service>.<namespace>.svc:<port>'
                            rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                          - message: 'address and tls do not match: use https with
                              tls, or http without tls'
                            rule: self.address.startsWith('https:') == has(self.tls)
                          - message: 'the check accepts any result: write min, max
                              or both'
                            rule: has(self.min) || has(self.max)
                        successThreshold:
                          default: 1
                          description: |-
                            successThreshold is the number of consecutive runs that must succeed. Only
                            beforeSwitch checks use it. Defaults to 1.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        tcp:
                          description: tcp opens a connection to each Pod and closes
                            it.
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                          required:
                          - port
                          type: object
                        templateRef:
                          description: |-
                            templateRef refers to a CheckTemplate, whose query the check uses like a prometheus
                            of its own. Approvals cover the query.
                          properties:
                            name:
                              description: name is the name of the CheckTemplate.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        timeoutSeconds:
                          default: 1
                          description: |-
                            timeoutSeconds is the number of seconds in which a Pod must answer. It cannot be
                            longer than periodSeconds. Defaults to 1.
                          format: int32
                          maximum: 300
                          minimum: 1
                          type: integer
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: timeoutSeconds must not be longer than periodSeconds
                        rule: '!has(self.timeoutSeconds) || !has(self.periodSeconds)
                          || self.timeoutSeconds <= self.periodSeconds'
                      - message: a check needs exactly one of http, tcp, grpc, prometheus,
                          templateRef and job
                        rule: '[has(self.http), has(self.tcp), has(self.grpc), has(self.prometheus),
                          has(self.templateRef), has(self.job)].exists_one(x, x)'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                    x-kubernetes-validations:
                    - message: 'a job cannot run after the switch: move it to beforeSwitch,
                        or use http, tcp, grpc or prometheus'
                      rule: self.all(c, !has(c.job))
                  beforeSwitch:
                    description: |-
                      beforeSwitch lists the checks of the candidate. They run directly against each of
                      its Pods as soon as the Pods are ready. All of them must pass before the
                      candidate can be promoted. Defaults to none.
                    items:
                      description: |-
                        Check is one test. It runs every periodSeconds against every Pod of the color. A run
                        succeeds if every Pod answers as expected. A job runs only once.
                      properties:
                        failureThreshold:
                          default: 3
                          description: |-
                            failureThreshold is the number of runs that must fail, without a successful run
                            between them, before the check fails. Defaults to 3.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        grpc:
                          description: grpc queries each Pod with the gRPC health
                            protocol (grpc.health.v1).
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            service:
                              description: |-
                                service is the name of the gRPC service to query. Defaults to the server as a
                                whole.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._/A-Za-z0-9]+$
                              type: string
                            tls:
                              description: tls makes the check use TLS. Defaults to
                                a connection without TLS.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                        http:
                          description: http sends an HTTP request to each Pod and
                            checks the response.
                          properties:
                            body:
                              description: |-
                                body is the body of the request. It needs the method POST, PUT or PATCH. Defaults
                                to none.
                              maxLength: 8192
                              minLength: 1
                              type: string
                            bodyContains:
                              description: |-
                                bodyContains is text that the first 64 KiB of the response must contain. If
                                unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            bodyMatches:
                              description: |-
                                bodyMatches is a regular expression (RE2) that must match somewhere in the first
                                64 KiB of the response. If unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            httpHeaders:
                              description: |-
                                httpHeaders lists the headers of the request. The header Host sets the requested
                                host. Do not write secrets here, because everyone who can read the Release can
                                read them. Defaults to none.
                              items:
                                description: HTTPHeader is one header of a request.
                                properties:
                                  name:
                                    description: name is the name of the header.
                                    maxLength: 128
                                    minLength: 1
                                    pattern: ^[-A-Za-z0-9_]+$
                                    type: string
                                  value:
                                    description: value is the value of the header,
                                      in printable ASCII.
                                    maxLength: 1024
                                    pattern: ^[ -~]*$
                                    type: string
                                required:
                                - name
                                - value
                                type: object
                                x-kubernetes-validations:
                                - message: 'the check sets this header itself: remove
                                    it'
                                  rule: '!(self.name.lowerAscii() in [''connection'',
                                    ''content-length'', ''transfer-encoding'', ''upgrade'',
                                    ''te'', ''trailer''])'
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            method:
                              description: method is the HTTP method of the request.
                                Defaults to GET.
                              enum:
                              - GET
                              - HEAD
                              - POST
                              - PUT
                              - PATCH
                              - DELETE
                              - OPTIONS
                              type: string
                            path:
                              default: /
                              description: |-
                                path is the path of the request and begins with a slash, for example /healthz.
                                Defaults to /.
                              maxLength: 1024
                              minLength: 1
                              pattern: ^/[!-~]*$
                              type: string
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            statuses:
                              description: |-
                                statuses lists the status codes that count as success: numbers and ranges, such
                                as "200" or "200-299". Defaults to 200-399.
                              items:
                                description: |-
                                  StatusRange is an HTTP status code, such as 200, or an inclusive range of them, such
                                  as 200-299.
                                maxLength: 7
                                pattern: ^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$
                                type: string
                                x-kubernetes-validations:
                                - message: a range must begin with the smaller status,
                                    for example 200-299
                                  rule: self.size() < 7 || self.substring(0, 3) <=
                                    self.substring(4)
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: set
                            tls:
                              description: tls makes the check use HTTPS. Defaults
                                to plain HTTP.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                          x-kubernetes-validations:
                          - message: 'this method cannot have a body: set method to
                              POST, PUT or PATCH, or remove body'
                            rule: '!has(self.body) || has(self.method) && self.method
                              in [''POST'', ''PUT'', ''PATCH'']'
                          - message: 'the response to HEAD has no body: set method
                              to GET, or remove bodyContains and bodyMatches'
                            rule: '!has(self.method) || self.method != ''HEAD'' ||
                              !has(self.bodyContains) && !has(self.bodyMatches)'
                        initialDelaySeconds:
                          description: |-
                            initialDelaySeconds is the number of seconds to wait before the first run,
                            counted from when the check could run. Defaults to 0.
                          format: int32
                          maximum: 3600
                          minimum: 0
                          type: integer
                        job:
                          description: |-
                            job runs a Job of your own once to test the candidate. It is allowed only in
                            beforeSwitch. periodSeconds, timeoutSeconds, successThreshold and
                            failureThreshold do not apply to it.
                          properties:
                            backoffLimit:
                              description: |-
                                backoffLimit is the number of retries after a Pod of the Job failed. Defaults to
                                0.
                              format: int32
                              maximum: 10
                              minimum: 0
                              type: integer
                            template:
                              description: |-
                                template is the PodTemplateSpec of the Job, with at most 32 KiB. restartPolicy
                                can be Never (the default) or OnFailure. The operator describes the candidate in
                                the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES and
                                COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                template refers to. Unknown fields are rejected.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            timeoutSeconds:
                              default: 300
                              description: |-
                                timeoutSeconds is the number of seconds in which the Job must complete, including
                                all retries. After that, the Job is stopped and the check fails. Defaults to 300.
                              format: int32
                              maximum: 86400
                              minimum: 5
                              type: integer
                            ttlSecondsAfterFinished:
                              default: 3600
                              description: |-
                                ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
                                logs of its Pods. Defaults to 3600.
                              format: int32
                              maximum: 604800
                              minimum: 60
                              type: integer
                          required:
                          - template
                          type: object
                        name:
                          description: name identifies the check among the others.
                          maxLength: 40
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        periodSeconds:
                          default: 5
                          description: periodSeconds is the number of seconds from
                            one run to the next. Defaults to 5.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        prometheus:
                          description: |-
                            prometheus queries a Prometheus in the cluster about the color, once per run. If
                            the result is not exactly one number, the run is inconclusive.
                          properties:
                            address:
                              description: |-
                                address is the URL of a Service in the cluster that has the API of Prometheus,
                                for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                to that.
                              maxLength: 512
                              minLength: 1
                              type: string
                            max:
                              description: |-
                                max is the highest result that passes: a decimal number, for example "0.01". Unset
                                means no upper limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            min:
                              description: |-
                                min is the lowest result that passes: a decimal number, for example "0.99". Unset
                                means no lower limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            query:
                              description: |-
                                query is a PromQL query with one number as its result. ${namespace} stands for
                                the namespace of the Release. ${pods} stands for a regular expression that
                                matches the names of the tested Pods.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            tls:
                              description: tls makes the check use HTTPS. Required
                                if address begins with https.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - address
                          - query
                          type: object
                          x-kubernetes-validations:
                          - message: 'address must be a Service in the cluster: write
                              http://<service>.<namespace>.svc:<port>'
                            rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                          - message: 'address and tls do not match: use https with
                              tls, or http without tls'
                            rule: self.address.startsWith('https:') == has(self.tls)
                          - message: 'the check accepts any result: write min, max
                              or both'
                            rule: has(self.min) || has(self.max)
                        successThreshold:
                          default: 1
                          description: |-
                            successThreshold is the number of consecutive runs that must succeed. Only
                            beforeSwitch checks use it. Defaults to 1.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        tcp:
                          description: tcp opens a connection to each Pod and closes
                            it.
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                          required:
                          - port
                          type: object
                        templateRef:
                          description: |-
                            templateRef refers to a CheckTemplate, whose query the check uses like a prometheus
                            of its own. Approvals cover the query.
                          properties:
                            name:
                              description: name is the name of the CheckTemplate.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        timeoutSeconds:
                          default: 1
                          description: |-
                            timeoutSeconds is the number of seconds in which a Pod must answer. It cannot be
                            longer than periodSeconds. Defaults to 1.
                          format: int32
                          maximum: 300
                          minimum: 1
                          type: integer
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: timeoutSeconds must not be longer than periodSeconds
                        rule: '!has(self.timeoutSeconds) || !has(self.periodSeconds)
                          || self.timeoutSeconds <= self.periodSeconds'
                      - message: a check needs exactly one of http, tcp, grpc, prometheus,
                          templateRef and job
                        rule: '[has(self.http), has(self.tcp), has(self.grpc), has(self.prometheus),
                          has(self.templateRef), has(self.job)].exists_one(x, x)'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                type: object
              config:
                description: |-
                  config defines how approvals cover the ConfigMaps and Secrets that the template
                  refers to. By default, the operator copies all of them, and approvals cover their
                  data.
                properties:
                  live:
                    description: |-
                      live lists objects that the Pods use directly although snapshot is true, for
                      example a certificate that is renewed while it is in use. Approvals cover only
                      their names, so each promotion needs one more approver. Defaults to none.
                    items:
                      description: ConfigRef refers to a ConfigMap or Secret in the
                        Release's namespace.
                      properties:
                        kind:
                          description: 'kind is the kind of the object: ConfigMap
                            or Secret.'
                          enum:
                          - ConfigMap
                          - Secret
                          type: string
                        name:
                          description: name is the name of the object.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - kind
                      - name
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - kind
                    - name
                    x-kubernetes-list-type: map
                  snapshot:
                    description: |-
                      snapshot makes the data of ConfigMaps and Secrets part of each revision, so that
                      approvals cover it. The operator copies the objects that the template refers to,
                      and the Pods use the copies. The copies never change, and a rollback restores the
                      copies of its revision. If false, the Pods use the live objects and approvals
                      cover only their names. Each promotion then needs one more approver, because the
                      author of the data is unknown. Defaults to true.
                    type: boolean
                type: object
              deletionPolicy:
                description: |-
                  deletionPolicy controls what happens to the running Deployments when the Release
                  is deleted. Retain keeps the active Deployment and the Services, and the operator
                  stops managing them. Delete deletes both Deployments of the Release and keeps the
                  Services. Changes need approval: Delete has an effect only if both the spec and
                  the active revision contain it. Defaults to Retain.
                enum:
                - Retain
                - Delete
                type: string
              disruptionBudget:
                description: |-
                  disruptionBudget limits how many Pods of a color can be evicted at the same time.
                  The operator creates a PodDisruptionBudget for each color that has Pods, unless
                  another one already covers them. Changes need no approval. Defaults to a
                  maxUnavailable of 25%.
                properties:
                  maxUnavailable:
                    anyOf:
                    - type: integer
                    - type: string
                    description: |-
                      maxUnavailable is the maximum number of Pods of a color that can be unavailable
                      because of evictions. It is a number or a percentage, which is rounded up. It is
                      at least 1, so that nodes can always be drained, one Pod at a time. Defaults to
                      25%.
                    x-kubernetes-int-or-string: true
                type: object
                x-kubernetes-validations:
                - message: disruptionBudget.maxUnavailable must be at least 1, or
                    from 1% to 100%, so that nodes can be drained
                  rule: '!has(self.maxUnavailable) || (type(self.maxUnavailable) ==
                    int ? self.maxUnavailable >= 1 : self.maxUnavailable.matches(''^([1-9][0-9]?|100)%$''))'
              irreversible:
                description: |-
                  irreversible marks a revision that is unsafe to roll back, for example because it
                  migrates a database. Approvers see the mark before they vote. Once all Services
                  route to the revision, the operator never rolls it back automatically. If it
                  fails, people decide. Changes need approval. Defaults to false.
                type: boolean
              minReadySeconds:
                description: |-
                  minReadySeconds is the number of seconds for which a Pod of the candidate must be
                  ready before it counts as available. Defaults to 0.
                format: int32
                maximum: 3600
                minimum: 0
                type: integer
              observationSeconds:
                default: 600
                description: |-
                  observationSeconds is the number of seconds for which the operator observes a
                  revision after the switch. It watches the afterSwitch checks and the readiness of
                  the Pods, and rolls back on a failure if the previous revision is healthy. Only time in which
                  it sees a healthy revision counts. Defaults to 600.
                format: int32
                maximum: 604800
                minimum: 1
                type: integer
              overlapSeconds:
                description: |-
                  overlapSeconds is the number of seconds for which the Services select both colors
                  at each switch, also at a rollback. Set it if a load balancer sends traffic to Pods
                  directly, and choose more seconds than it needs to use a new Pod. The first promotion
                  has no overlap. Defaults to 0.
                format: int32
                maximum: 600
                minimum: 0
                type: integer
              paused:
                description: |-
                  paused stops the release: the operator neither prepares nor promotes a candidate.
                  Rollbacks still work. Changes need no approval. Defaults to false.
                type: boolean
              previewReplicas:
                description: |-
                  previewReplicas is the number of Pods of the candidate while it is tested and
                  waits for approval. Once it is approved, the operator scales it to replicas and
                  runs the beforeSwitch checks again on all of its Pods. Then it promotes the
                  candidate. Changes need no approval. Defaults to replicas. A larger number has no
                  effect.
                format: int32
                maximum: 10000
                minimum: 1
                type: integer
              progressDeadlineSeconds:
                default: 600
                description: |-
                  progressDeadlineSeconds is the number of seconds in which the candidate must
                  become ready and pass its checks. Otherwise, the operator halts the candidate.
                  Time that the release waits for people does not count. Defaults to 600.
                format: int32
                maximum: 86400
                minimum: 10
                type: integer
              readinessGraceSeconds:
                default: 15
                description: |-
                  readinessGraceSeconds is the number of seconds for which some Pods of the active
                  color may be unready during the observation. After that, the operator rolls back.
                  It rolls back immediately if no other Pod is ready. Evicted and starting Pods do not
                  count. Defaults to 15.
                format: int32
                maximum: 3600
                minimum: 0
                type: integer
              replicas:
                default: 1
                description: |-
                  replicas is the number of Pods of the active color, and of the candidate before
                  it is promoted (see previewReplicas). Autoscalers can set it through the scale
                  subresource. Changes need no approval. Defaults to 1.
                format: int32
                maximum: 10000
                minimum: 1
                type: integer
              revisionHistoryLimit:
                default: 5
                description: |-
                  revisionHistoryLimit is the number of earlier promoted revisions to retain,
                  besides the active one. Each is stored as a ControllerRevision with its copies of
                  ConfigMaps and Secrets. Only a rollback to the latest of them needs no approval.
                  Changes need no approval. Defaults to 5.
                format: int32
                maximum: 10
                minimum: 0
                type: integer
              scaleDownDelaySeconds:
                default: 3600
                description: |-
                  scaleDownDelaySeconds is the number of seconds for which the previous revision keeps
                  running after the observation. The operator then scales it to zero. Defaults to
                  3600.
                format: int32
                maximum: 604800
                minimum: 0
                type: integer
              services:
                description: |-
                  services lists the Services that route traffic to the active color. They must be
                  in the Release's namespace and cannot belong to another Release. The operator
                  creates a missing Service if its ports are set. All Services are switched
                  together.
                items:
                  description: ServiceRef names a Service that routes traffic to the
                    active color.
                  properties:
                    name:
                      description: name is the name of the Service in the Release's
                        namespace.
                      maxLength: 55
                      minLength: 1
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    ports:
                      description: |-
                        ports lists the ports of the Service. If the Service does not exist, the operator
                        creates it with these ports and type ClusterIP. It has no endpoints until the
                        first promotion. If the Service has other ports, they change together with its
                        selector, at the promotion and at a rollback. If unset,
                        create the Service yourself, with any ports.
                      items:
                        description: ServicePort is a port of a Service that the operator
                          creates.
                        properties:
                          appProtocol:
                            description: |-
                              appProtocol is the application protocol, as in a Service. It is a name that IANA
                              lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                              Defaults to none.
                            maxLength: 128
                            minLength: 1
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                            type: string
                          name:
                            description: name is the name of the port. Required if
                              the Service has several ports.
                            maxLength: 63
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                            type: string
                          port:
                            description: port is the port that clients connect to.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                          protocol:
                            default: TCP
                            description: 'protocol is the transport protocol: TCP,
                              UDP or SCTP. Defaults to TCP.'
                            enum:
                            - TCP
                            - UDP
                            - SCTP
                            type: string
                          targetPort:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              targetPort is the port of the Pods: a number, or the name of a container port in
                              the template. Defaults to the number in port.
                            maxLength: 15
                            pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                            x-kubernetes-int-or-string: true
                        required:
                        - port
                        type: object
                        x-kubernetes-validations:
                        - message: services[].ports[].targetPort must be a number
                            from 1 to 65535, or the name of a container port
                          rule: '!has(self.targetPort) || type(self.targetPort) ==
                            string || (self.targetPort >= 1 && self.targetPort <=
                            65535)'
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-map-keys:
                      - port
                      - protocol
                      x-kubernetes-list-type: map
                    previewName:
                      description: |-
                        previewName is the name of the Service that routes to the candidate. The operator
                        creates it with the ports of the active Service. Defaults to the name of the
                        active Service with the suffix -preview, for example shop-preview.
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: services[].previewName must differ from services[].name
                    rule: '!has(self.previewName) || self.previewName != self.name'
                  - message: 'several ports need unique names: set services[].ports[].name'
                    rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                      has(p.name) && self.ports.exists_one(q, has(q.name) && q.name
                      == p.name))'
                maxItems: 8
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              template:
                description: |-
                  template is the Pod template of the application. The labels and annotations
                  countersign.dev/* are reserved for the operator.
                properties:
                  metadata:
                    description: |-
                      Standard object's metadata.
                      More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#metadata
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        type: object
                      finalizers:
                        items:
                          type: string
                        type: array
                      labels:
                        additionalProperties:
                          type: string
                        type: object
                      name:
                        type: string
                      namespace:
                        type: string
                    type: object
                  spec:
                    description: |-
                      Specification of the desired behavior of the pod.
                      More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#spec-and-status
                    properties:
                      activeDeadlineSeconds:
                        description: |-
                          Optional duration in seconds the pod may be active on the node relative to
                          StartTime before the system will actively try to mark it failed and kill associated containers.
                          Value must be a positive integer.
                        format: int64
                        type: integer
                      affinity:
                        description: If specified, the pod's scheduling constraints
                        properties:
                          nodeAffinity:
                            description: Describes node affinity scheduling rules
                              for the pod.
                            properties:
                              preferredDuringSchedulingIgnoredDuringExecution:
                                description: |-
                                  The scheduler will prefer to schedule pods to nodes that satisfy
                                  the affinity expressions specified by this field, but it may choose
                                  a node that violates one or more of the expressions. The node that is
                                  most preferred is the one with the greatest sum of weights, i.e.
                                  for each node that meets all of the scheduling requirements (resource
                                  request, requiredDuringScheduling affinity expressions, etc.),
                                  compute a sum by iterating through the elements of this field and adding
                                  "weight" to the sum if the node matches the corresponding matchExpressions; the
                                  node(s) with the highest sum are the most preferred.
                                items:
                                  description: |-
                                    An empty preferred scheduling term matches all objects with implicit weight 0
                                    (i.e. it's a no-op). A null preferred scheduling term matches no objects (i.e. is also a no-op).
                                  properties:
                                    preference:
                                      description: A node selector term, associated
                                        with the corresponding weight.
                                      properties:
                                        matchExpressions:
                                          description: A list of node selector requirements
                                            by node's labels.
                                          items:
                                            description: |-
                                              A node selector requirement is a selector that contains values, a key, and an operator
                                              that relates the key and values.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  Represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                                type: string
                                              values:
                                                description: |-
                                                  An array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. If the operator is Gt or Lt, the values
                                                  array must have a single element, which will be interpreted as an integer.
                                                  This array is replaced during a strategic merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchFields:
                                          description: A list of node selector requirements
                                            by node's fields.
                                          items:
                                            description: |-
                                              A node selector requirement is a selector that contains values, a key, and an operator
                                              that relates the key and values.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  Represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                                type: string
                                              values:
                                                description: |-
                                                  An array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. If the operator is Gt or Lt, the values
                                                  array must have a single element, which will be interpreted as an integer.
                                                  This array is replaced during a strategic merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    weight:
                                      description: Weight associated with matching
                                        the corresponding nodeSelectorTerm, in the
                                        range 1-100.
                                      format: int32
                                      type: integer
                                  required:
                                  - preference
                                  - weight
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                              requiredDuringSchedulingIgnoredDuringExecution:
                                description: |-
                                  If the affinity requirements specified by this field are not met at
                                  scheduling time, the pod will not be scheduled onto the node.
                                  If the affinity requirements specified by this field cease to be met
                                  at some point during pod execution (e.g. due to an update), the system
                                  may or may not try to eventually evict the pod from its node.
                                properties:
                                  nodeSelectorTerms:
                                    description: Required. A list of node selector
                                      terms. The terms are ORed.
                                    items:
                                      description: |-
                                        A null or empty node selector term matches no objects. The requirements of
                                        them are ANDed.
                                        The TopologySelectorTerm type implements a subset of the NodeSelectorTerm.
                                      properties:
                                        matchExpressions:
                                          description: A list of node selector requirements
                                            by node's labels.
                                          items:
                                            description: |-
                                              A node selector requirement is a selector that contains values, a key, and an operator
                                              that relates the key and values.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  Represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                                type: string
                                              values:
                                                description: |-
                                                  An array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. If the operator is Gt or Lt, the values
                                                  array must have a single element, which will be interpreted as an integer.
                                                  This array is replaced during a strategic merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchFields:
                                          description: A list of node selector requirements
                                            by node's fields.
                                          items:
                                            description: |-
                                              A node selector requirement is a selector that contains values, a key, and an operator
                                              that relates the key and values.
                                            properties:
                                              key:
                                                description: The label key that the
                                                  selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  Represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                                type: string
                                              values:
                                                description: |-
                                                  An array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. If the operator is Gt or Lt, the values
                                                  array must have a single element, which will be interpreted as an integer.
                                                  This array is replaced during a strategic merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    type: array
                                    x-kubernetes-list-type: atomic
                                required:
                                - nodeSelectorTerms
                                type: object
                                x-kubernetes-map-type: atomic
                            type: object
                          podAffinity:
                            description: Describes pod affinity scheduling rules (e.g.
                              co-locate this pod in the same node, zone, etc. as some
                              other pod(s)).
                            properties:
                              preferredDuringSchedulingIgnoredDuringExecution:
                                description: |-
                                  The scheduler will prefer to schedule pods to nodes that satisfy
                                  the affinity expressions specified by this field, but it may choose
                                  a node that violates one or more of the expressions. The node that is
                                  most preferred is the one with the greatest sum of weights, i.e.
                                  for each node that meets all of the scheduling requirements (resource
                                  request, requiredDuringScheduling affinity expressions, etc.),
                                  compute a sum by iterating through the elements of this field and adding
                                  "weight" to the sum if the node has pods which matches the corresponding podAffinityTerm; the
                                  node(s) with the highest sum are the most preferred.
                                items:
                                  description: The weights of all of the matched WeightedPodAffinityTerm
                                    fields are added per-node to find the most preferred
                                    node(s)
                                  properties:
                                    podAffinityTerm:
                                      description: Required. A pod affinity term,
                                        associated with the corresponding weight.
                                      properties:
                                        labelSelector:
                                          description: |-
                                            A label query over a set of resources, in this case pods.
                                            If it's null, this PodAffinityTerm matches with no Pods.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions is a list
                                                of label selector requirements. The
                                                requirements are ANDed.
                                              items:
                                                description: |-
                                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                                  relates the key and values.
                                                properties:
                                                  key:
                                                    description: key is the label
                                                      key that the selector applies
                                                      to.
                                                    type: string
                                                  operator:
                                                    description: |-
                                                      operator represents a key's relationship to a set of values.
                                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                                    type: string
                                                  values:
                                                    description: |-
                                                      values is an array of string values. If the operator is In or NotIn,
                                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                      the values array must be empty. This array is replaced during a strategic
                                                      merge patch.
                                                    items:
                                                      type: string
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                type: string
                                              description: |-
                                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                                              type: object
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        matchLabelKeys:
                                          description: |-
                                            MatchLabelKeys is a set of pod label keys to select which pods will
                                            be taken into consideration. The keys are used to lookup values from the
                                            incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                            to select the group of existing pods which pods will be taken into consideration
                                            for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                            pod labels will be ignored. The default value is empty.
                                            The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                            Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        mismatchLabelKeys:
                                          description: |-
                                            MismatchLabelKeys is a set of pod label keys to select which pods will
                                            be taken into consideration. The keys are used to lookup values from the
                                            incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                            to select the group of existing pods which pods will be taken into consideration
                                            for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                            pod labels will be ignored. The default value is empty.
                                            The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                            Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        namespaceSelector:
                                          description: |-
                                            A label query over the set of namespaces that the term applies to.
                                            The term is applied to the union of the namespaces selected by this field
                                            and the ones listed in the namespaces field.
                                            null selector and null or empty namespaces list means "this pod's namespace".
                                            An empty selector ({}) matches all namespaces.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions is a list
                                                of label selector requirements. The
                                                requirements are ANDed.
                                              items:
                                                description: |-
                                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                                  relates the key and values.
                                                properties:
                                                  key:
                                                    description: key is the label
                                                      key that the selector applies
                                                      to.
                                                    type: string
                                                  operator:
                                                    description: |-
                                                      operator represents a key's relationship to a set of values.
                                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                                    type: string
                                                  values:
                                                    description: |-
                                                      values is an array of string values. If the operator is In or NotIn,
                                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                      the values array must be empty. This array is replaced during a strategic
                                                      merge patch.
                                                    items:
                                                      type: string
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                type: string
                                              description: |-
                                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                                              type: object
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        namespaces:
                                          description: |-
                                            namespaces specifies a static list of namespace names that the term applies to.
                                            The term is applied to the union of the namespaces listed in this field
                                            and the ones selected by namespaceSelector.
                                            null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        topologyKey:
                                          description: |-
                                            This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                            the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                            whose value of the label with key topologyKey matches that of any node on which any of the
                                            selected pods is running.
                                            Empty topologyKey is not allowed.
                                          type: string
                                      required:
                                      - topologyKey
                                      type: object
                                    weight:
                                      description: |-
                                        weight associated with matching the corresponding podAffinityTerm,
                                        in the range 1-100.
                                      format: int32
                                      type: integer
                                  required:
                                  - podAffinityTerm
                                  - weight
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                              requiredDuringSchedulingIgnoredDuringExecution:
                                description: |-
                                  If the affinity requirements specified by this field are not met at
                                  scheduling time, the pod will not be scheduled onto the node.
                                  If the affinity requirements specified by this field cease to be met
                                  at some point during pod execution (e.g. due to a pod label update), the
                                  system may or may not try to eventually evict the pod from its node.
                                  When there are multiple elements, the lists of nodes corresponding to each
                                  podAffinityTerm are intersected, i.e. all terms must be satisfied.
                                items:
                                  description: |-
                                    Defines a set of pods (namely those matching the labelSelector
                                    relative to the given namespace(s)) that this pod should be
                                    co-located (affinity) or not co-located (anti-affinity) with,
                                    where co-located is defined as running on a node whose value of
                                    the label with key <topologyKey> matches that of any node on which
                                    a pod of the set of pods is running
                                  properties:
                                    labelSelector:
                                      description: |-
                                        A label query over a set of resources, in this case pods.
                                        If it's null, this PodAffinityTerm matches with no Pods.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    matchLabelKeys:
                                      description: |-
                                        MatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                        Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: |-
                                        MismatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                        Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: |-
                                        A label query over the set of namespaces that the term applies to.
                                        The term is applied to the union of the namespaces selected by this field
                                        and the ones listed in the namespaces field.
                                        null selector and null or empty namespaces list means "this pod's namespace".
                                        An empty selector ({}) matches all namespaces.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    namespaces:
                                      description: |-
                                        namespaces specifies a static list of namespace names that the term applies to.
                                        The term is applied to the union of the namespaces listed in this field
                                        and the ones selected by namespaceSelector.
                                        null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: |-
                                        This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                        the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                        whose value of the label with key topologyKey matches that of any node on which any of the
                                        selected pods is running.
                                        Empty topologyKey is not allowed.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                            type: object
                          podAntiAffinity:
                            description: Describes pod anti-affinity scheduling rules
                              (e.g. avoid putting this pod in the same node, zone,
                              etc. as some other pod(s)).
                            properties:
                              preferredDuringSchedulingIgnoredDuringExecution:
                                description: |-
                                  The scheduler will prefer to schedule pods to nodes that satisfy
                                  the anti-affinity expressions specified by this field, but it may choose
                                  a node that violates one or more of the expressions. The node that is
                                  most preferred is the one with the greatest sum of weights, i.e.
                                  for each node that meets all of the scheduling requirements (resource
                                  request, requiredDuringScheduling anti-affinity expressions, etc.),
                                  compute a sum by iterating through the elements of this field and subtracting
                                  "weight" from the sum if the node has pods which matches the corresponding podAffinityTerm; the
                                  node(s) with the highest sum are the most preferred.
                                items:
                                  description: The weights of all of the matched WeightedPodAffinityTerm
                                    fields are added per-node to find the most preferred
                                    node(s)
                                  properties:
                                    podAffinityTerm:
                                      description: Required. A pod affinity term,
                                        associated with the corresponding weight.
                                      properties:
                                        labelSelector:
                                          description: |-
                                            A label query over a set of resources, in this case pods.
                                            If it's null, this PodAffinityTerm matches with no Pods.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions is a list
                                                of label selector requirements. The
                                                requirements are ANDed.
                                              items:
                                                description: |-
                                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                                  relates the key and values.
                                                properties:
                                                  key:
                                                    description: key is the label
                                                      key that the selector applies
                                                      to.
                                                    type: string
                                                  operator:
                                                    description: |-
                                                      operator represents a key's relationship to a set of values.
                                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                                    type: string
                                                  values:
                                                    description: |-
                                                      values is an array of string values. If the operator is In or NotIn,
                                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                      the values array must be empty. This array is replaced during a strategic
                                                      merge patch.
                                                    items:
                                                      type: string
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                type: string
                                              description: |-
                                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                                              type: object
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        matchLabelKeys:
                                          description: |-
                                            MatchLabelKeys is a set of pod label keys to select which pods will
                                            be taken into consideration. The keys are used to lookup values from the
                                            incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                            to select the group of existing pods which pods will be taken into consideration
                                            for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                            pod labels will be ignored. The default value is empty.
                                            The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                            Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        mismatchLabelKeys:
                                          description: |-
                                            MismatchLabelKeys is a set of pod label keys to select which pods will
                                            be taken into consideration. The keys are used to lookup values from the
                                            incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                            to select the group of existing pods which pods will be taken into consideration
                                            for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                            pod labels will be ignored. The default value is empty.
                                            The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                            Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        namespaceSelector:
                                          description: |-
                                            A label query over the set of namespaces that the term applies to.
                                            The term is applied to the union of the namespaces selected by this field
                                            and the ones listed in the namespaces field.
                                            null selector and null or empty namespaces list means "this pod's namespace".
                                            An empty selector ({}) matches all namespaces.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions is a list
                                                of label selector requirements. The
                                                requirements are ANDed.
                                              items:
                                                description: |-
                                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                                  relates the key and values.
                                                properties:
                                                  key:
                                                    description: key is the label
                                                      key that the selector applies
                                                      to.
                                                    type: string
                                                  operator:
                                                    description: |-
                                                      operator represents a key's relationship to a set of values.
                                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                                    type: string
                                                  values:
                                                    description: |-
                                                      values is an array of string values. If the operator is In or NotIn,
                                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                      the values array must be empty. This array is replaced during a strategic
                                                      merge patch.
                                                    items:
                                                      type: string
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                type: string
                                              description: |-
                                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                                              type: object
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        namespaces:
                                          description: |-
                                            namespaces specifies a static list of namespace names that the term applies to.
                                            The term is applied to the union of the namespaces listed in this field
                                            and the ones selected by namespaceSelector.
                                            null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        topologyKey:
                                          description: |-
                                            This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                            the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                            whose value of the label with key topologyKey matches that of any node on which any of the
                                            selected pods is running.
                                            Empty topologyKey is not allowed.
                                          type: string
                                      required:
                                      - topologyKey
                                      type: object
                                    weight:
                                      description: |-
                                        weight associated with matching the corresponding podAffinityTerm,
                                        in the range 1-100.
                                      format: int32
                                      type: integer
                                  required:
                                  - podAffinityTerm
                                  - weight
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                              requiredDuringSchedulingIgnoredDuringExecution:
                                description: |-
                                  If the anti-affinity requirements specified by this field are not met at
                                  scheduling time, the pod will not be scheduled onto the node.
                                  If the anti-affinity requirements specified by this field cease to be met
                                  at some point during pod execution (e.g. due to a pod label update), the
                                  system may or may not try to eventually evict the pod from its node.
                                  When there are multiple elements, the lists of nodes corresponding to each
                                  podAffinityTerm are intersected, i.e. all terms must be satisfied.
                                items:
                                  description: |-
                                    Defines a set of pods (namely those matching the labelSelector
                                    relative to the given namespace(s)) that this pod should be
                                    co-located (affinity) or not co-located (anti-affinity) with,
                                    where co-located is defined as running on a node whose value of
                                    the label with key <topologyKey> matches that of any node on which
                                    a pod of the set of pods is running
                                  properties:
                                    labelSelector:
                                      description: |-
                                        A label query over a set of resources, in this case pods.
                                        If it's null, this PodAffinityTerm matches with no Pods.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    matchLabelKeys:
                                      description: |-
                                        MatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                        Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    mismatchLabelKeys:
                                      description: |-
                                        MismatchLabelKeys is a set of pod label keys to select which pods will
                                        be taken into consideration. The keys are used to lookup values from the
                                        incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                        to select the group of existing pods which pods will be taken into consideration
                                        for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                        pod labels will be ignored. The default value is empty.
                                        The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                        Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    namespaceSelector:
                                      description: |-
                                        A label query over the set of namespaces that the term applies to.
                                        The term is applied to the union of the namespaces selected by this field
                                        and the ones listed in the namespaces field.
                                        null selector and null or empty namespaces list means "this pod's namespace".
                                        An empty selector ({}) matches all namespaces.
                                      properties:
                                        matchExpressions:
                                          description: matchExpressions is a list
                                            of label selector requirements. The requirements
                                            are ANDed.
                                          items:
                                            description: |-
                                              A label selector requirement is a selector that contains values, a key, and an operator that
                                              relates the key and values.
                                            properties:
                                              key:
                                                description: key is the label key
                                                  that the selector applies to.
                                                type: string
                                              operator:
                                                description: |-
                                                  operator represents a key's relationship to a set of values.
                                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                                type: string
                                              values:
                                                description: |-
                                                  values is an array of string values. If the operator is In or NotIn,
                                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                  the values array must be empty. This array is replaced during a strategic
                                                  merge patch.
                                                items:
                                                  type: string
                                                type: array
                                                x-kubernetes-list-type: atomic
                                            required:
                                            - key
                                            - operator
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        matchLabels:
                                          additionalProperties:
                                            type: string
                                          description: |-
                                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                                          type: object
                                      type: object
                                      x-kubernetes-map-type: atomic
                                    namespaces:
                                      description: |-
                                        namespaces specifies a static list of namespace names that the term applies to.
                                        The term is applied to the union of the namespaces listed in this field
                                        and the ones selected by namespaceSelector.
                                        null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    topologyKey:
                                      description: |-
                                        This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                        the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                        whose value of the label with key topologyKey matches that of any node on which any of the
                                        selected pods is running.
                                        Empty topologyKey is not allowed.
                                      type: string
                                  required:
                                  - topologyKey
                                  type: object
                                type: array
                                x-kubernetes-list-type: atomic
                            type: object
                        type: object
                      automountServiceAccountToken:
                        description: AutomountServiceAccountToken indicates whether
                          a service account token should be automatically mounted.
                        type: boolean
                      containers:
                        description: |-
                          List of containers belonging to the pod.
                          Containers cannot currently be added or removed.
                          There must be at least one container in a Pod.
                          Cannot be updated.
                        items:
                          description: A single application container that you want
                            to run within a pod.
                          properties:
                            args:
                              description: |-
                                Arguments to the entrypoint.
                                The container image's CMD is used if this is not provided.
                                Variable references $(VAR_NAME) are expanded using the container's environment. If a variable
                                cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced
                                to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will
                                produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless
                                of whether the variable exists or not. Cannot be updated.
                                More info: https://kubernetes.io/docs/tasks/inject-data-application/define-command-argument-container/#running-a-command-in-a-shell
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            command:
                              description: |-
                                Entrypoint array. Not executed within a shell.
                                The container image's ENTRYPOINT is used if this is not provided.
                                Variable references $(VAR_NAME) are expanded using the container's environment. If a variable
                                cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced
                                to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will
                                produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless
                                of whether the variable exists or not. Cannot be updated.
                                More info: https://kubernetes.io/docs/tasks/inject-data-application/define-command-argument-container/#running-a-command-in-a-shell
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            env:
                              description: |-
                                List of environment variables to set in the container.
                                Cannot be updated.
                              items:
                                description: EnvVar represents an environment variable
                                  present in a Container.
                                properties:
                                  name:
                                    description: |-
                                      Name of the environment variable.
                                      May consist of any printable ASCII characters except '='.
                                    type: string
                                  value:
                                    description: |-
                                      Variable references $(VAR_NAME) are expanded
                                      using the previously defined environment variables in the container and
                                      any service environment variables. If a variable cannot be resolved,
                                      the reference in the input string will be unchanged. Double $$ are reduced
                                      to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e.
                                      "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)".
                                      Escaped references will never be expanded, regardless of whether the variable
                                      exists or not.
                                      Defaults to "".
                                    type: string
                                  valueFrom:
                                    description: Source for the environment variable's
                                      value. Cannot be used if value is not empty.
                                    properties:
                                      configMapKeyRef:
                                        description: Selects a key of a ConfigMap.
                                        properties:
                                          key:
                                            description: |-
                                              The key to select from the ConfigMap's Data field.
                                              Keys in the BinaryData field are not currently propagated to container env vars.
                                            type: string
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: Specify whether the ConfigMap
                                              or its key must be defined
                                            type: boolean
                                        required:
                                        - key
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      fieldRef:
                                        description: |-
                                          Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels['<KEY>']`, `metadata.annotations['<KEY>']`,
                                          spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.
                                        properties:
                                          apiVersion:
                                            description: Version of the schema the
                                              FieldPath is written in terms of, defaults
                                              to "v1".
                                            type: string
                                          fieldPath:
                                            description: Path of the field to select
                                              in the specified API version.
                                            type: string
                                        required:
                                        - fieldPath
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      fileKeyRef:
                                        description: |-
                                          FileKeyRef selects a key of the env file.
                                          Requires the EnvFiles feature gate to be enabled.
                                        properties:
                                          key:
                                            description: |-
                                              The key within the env file. An invalid key will prevent the pod from starting.
                                              The keys defined within a source may consist of any printable ASCII characters except '='.
                                              During Alpha stage of the EnvFiles feature gate, the key size is limited to 128 characters.
                                            type: string
                                          optional:
                                            default: false
                                            description: |-
                                              Specify whether the file or its key must be defined. If the file or key
                                              does not exist, then the env var is not published.
                                              If optional is set to true and the specified key does not exist,
                                              the environment variable will not be set in the Pod's containers.

                                              If optional is set to false and the specified key does not exist,
                                              an error will be returned during Pod creation.
                                            type: boolean
                                          path:
                                            description: |-
                                              The path within the volume from which to select the file.
                                              Must be relative and may not contain the '..' path or start with '..'.
                                            type: string
                                          volumeName:
                                            description: The name of the volume mount
                                              containing the env file.
                                            type: string
                                        required:
                                        - key
                                        - path
                                        - volumeName
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      resourceFieldRef:
                                        description: |-
                                          Selects a resource of the container: only resources limits and requests
                                          (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.
                                        properties:
                                          containerName:
                                            description: 'Container name: required
                                              for volumes, optional for env vars'
                                            type: string
                                          divisor:
                                            anyOf:
                                            - type: integer
                                            - type: string
                                            description: Specifies the output format
                                              of the exposed resources, defaults to
                                              "1"
                                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                            x-kubernetes-int-or-string: true
                                          resource:
                                            description: 'Required: resource to select'
                                            type: string
                                        required:
                                        - resource
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      secretKeyRef:
                                        description: Selects a key of a secret in
                                          the pod's namespace
                                        properties:
                                          key:
                                            description: The key of the secret to
                                              select from.  Must be a valid secret
                                              key.
                                            type: string
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: Specify whether the Secret
                                              or its key must be defined
                                            type: boolean
                                        required:
                                        - key
                                        type: object
                                        x-kubernetes-map-type: atomic
                                    type: object
                                required:
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            envFrom:
                              description: |-
                                List of sources to populate environment variables in the container.
                                The keys defined within a source may consist of any printable ASCII characters except '='.
                                When a key exists in multiple
                                sources, the value associated with the last source will take precedence.
                                Values defined by an Env with a duplicate key will take precedence.
                                Cannot be updated.
                              items:
                                description: EnvFromSource represents the source of
                                  a set of ConfigMaps or Secrets
                                properties:
                                  configMapRef:
                                    description: The ConfigMap to select from
                                    properties:
                                      name:
                                        default: ""
                                        description: |-
                                          Name of the referent.
                                          This field is effectively required, but due to backwards compatibility is
                                          allowed to be empty. Instances of this type with an empty value here are
                                          almost certainly wrong.
                                          More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                        type: string
                                      optional:
                                        description: Specify whether the ConfigMap
                                          must be defined
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  prefix:
                                    description: |-
                                      Optional text to prepend to the name of each environment variable.
                                      May consist of any printable ASCII characters except '='.
                                    type: string
                                  secretRef:
                                    description: The Secret to select from
                                    properties:
                                      name:
                                        default: ""
                                        description: |-
                                          Name of the referent.
                                          This field is effectively required, but due to backwards compatibility is
                                          allowed to be empty. Instances of this type with an empty value here are
                                          almost certainly wrong.
                                          More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                        type: string
                                      optional:
                                        description: Specify whether the Secret must
                                          be defined
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            image:
                              description: |-
                                Container image name.
                                More info: https://kubernetes.io/docs/concepts/containers/images
                                This field is optional to allow higher level config management to default or override
                                container images in workload controllers like Deployments and StatefulSets.
                              type: string
                            imagePullPolicy:
                              description: |-
                                Image pull policy.
                                One of Always, Never, IfNotPresent.
                                Defaults to Always if :latest tag is specified, or IfNotPresent otherwise.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/containers/images#updating-images
                              type: string
                            lifecycle:
                              description: |-
                                Actions that the management system should take in response to container lifecycle events.
                                Cannot be updated.
                              properties:
                                postStart:
                                  description: |-
                                    PostStart is called immediately after a container is created. If the handler fails,
                                    the container is terminated and restarted according to its restart policy.
                                    Other management of the container blocks until the hook completes.
                                    More info: https://kubernetes.io/docs/concepts/containers/container-lifecycle-hooks/#container-hooks
                                  properties:
                                    exec:
                                      description: Exec specifies a command to execute
                                        in the container.
                                      properties:
                                        command:
                                          description: |-
                                            Command is the command line to execute inside the container, the working directory for the
                                            command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                            not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                            a shell, you need to explicitly call out to that shell.
                                            Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    httpGet:
                                      description: HTTPGet specifies an HTTP GET request
                                        to perform.
                                      properties:
                                        host:
                                          description: |-
                                            Host name to connect to, defaults to the pod IP. You probably want to set
                                            "Host" in httpHeaders instead.
                                          type: string
                                        httpHeaders:
                                          description: Custom headers to set in the
                                            request. HTTP allows repeated headers.
                                          items:
                                            description: HTTPHeader describes a custom
                                              header to be used in HTTP probes
                                            properties:
                                              name:
                                                description: |-
                                                  The header field name.
                                                  This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                                type: string
                                              value:
                                                description: The header field value
                                                type: string
                                            required:
                                            - name
                                            - value
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        path:
                                          description: Path to access on the HTTP
                                            server.
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Name or number of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                        protocol:
                                          description: |-
                                            Protocol selects the wire protocol for the probe connection.
                                            Nil defaults to HTTP/1.1.
                                          type: string
                                        scheme:
                                          description: |-
                                            Scheme to use for connecting to the host.
                                            Defaults to HTTP.
                                          type: string
                                      required:
                                      - port
                                      type: object
                                    sleep:
                                      description: Sleep represents a duration that
                                        the container should sleep.
                                      properties:
                                        seconds:
                                          description: Seconds is the number of seconds
                                            to sleep.
                                          format: int64
                                          type: integer
                                      required:
                                      - seconds
                                      type: object
                                    tcpSocket:
                                      description: |-
                                        Deprecated. TCPSocket is NOT supported as a LifecycleHandler and kept
                                        for backward compatibility. There is no validation of this field and
                                        lifecycle hooks will fail at runtime when it is specified.
                                      properties:
                                        host:
                                          description: 'Optional: Host name to connect
                                            to, defaults to the pod IP.'
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Number or name of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                      required:
                                      - port
                                      type: object
                                  type: object
                                preStop:
                                  description: |-
                                    PreStop is called immediately before a container is terminated due to an
                                    API request or management event such as liveness/startup probe failure,
                                    preemption, resource contention, etc. The handler is not called if the
                                    container crashes or exits. The Pod's termination grace period countdown begins before the
                                    PreStop hook is executed. Regardless of the outcome of the handler, the
                                    container will eventually terminate within the Pod's termination grace
                                    period (unless delayed by finalizers). Other management of the container blocks until the hook completes
                                    or until the termination grace period is reached.
                                    More info: https://kubernetes.io/docs/concepts/containers/container-lifecycle-hooks/#container-hooks
                                  properties:
                                    exec:
                                      description: Exec specifies a command to execute
                                        in the container.
                                      properties:
                                        command:
                                          description: |-
                                            Command is the command line to execute inside the container, the working directory for the
                                            command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                            not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                            a shell, you need to explicitly call out to that shell.
                                            Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    httpGet:
                                      description: HTTPGet specifies an HTTP GET request
                                        to perform.
                                      properties:
                                        host:
                                          description: |-
                                            Host name to connect to, defaults to the pod IP. You probably want to set
                                            "Host" in httpHeaders instead.
                                          type: string
                                        httpHeaders:
                                          description: Custom headers to set in the
                                            request. HTTP allows repeated headers.
                                          items:
                                            description: HTTPHeader describes a custom
                                              header to be used in HTTP probes
                                            properties:
                                              name:
                                                description: |-
                                                  The header field name.
                                                  This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                                type: string
                                              value:
                                                description: The header field value
                                                type: string
                                            required:
                                            - name
                                            - value
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        path:
                                          description: Path to access on the HTTP
                                            server.
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Name or number of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                        protocol:
                                          description: |-
                                            Protocol selects the wire protocol for the probe connection.
                                            Nil defaults to HTTP/1.1.
                                          type: string
                                        scheme:
                                          description: |-
                                            Scheme to use for connecting to the host.
                                            Defaults to HTTP.
                                          type: string
                                      required:
                                      - port
                                      type: object
                                    sleep:
                                      description: Sleep represents a duration that
                                        the container should sleep.
                                      properties:
                                        seconds:
                                          description: Seconds is the number of seconds
                                            to sleep.
                                          format: int64
                                          type: integer
                                      required:
                                      - seconds
                                      type: object
                                    tcpSocket:
                                      description: |-
                                        Deprecated. TCPSocket is NOT supported as a LifecycleHandler and kept
                                        for backward compatibility. There is no validation of this field and
                                        lifecycle hooks will fail at runtime when it is specified.
                                      properties:
                                        host:
                                          description: 'Optional: Host name to connect
                                            to, defaults to the pod IP.'
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Number or name of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                      required:
                                      - port
                                      type: object
                                  type: object
                                stopSignal:
                                  description: |-
                                    StopSignal defines which signal will be sent to a container when it is being stopped.
                                    If not specified, the default is defined by the container runtime in use.
                                    StopSignal can only be set for Pods with a non-empty .spec.os.name
                                  type: string
                              type: object
                            livenessProbe:
                              description: |-
                                Periodic probe of container liveness.
                                Container will be restarted if the probe fails.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            name:
                              description: |-
                                Name of the container specified as a DNS_LABEL.
                                Each container in a pod must have a unique name (DNS_LABEL).
                                Cannot be updated.
                              type: string
                            ports:
                              description: |-
                                List of ports to expose from the container. Not specifying a port here
                                DOES NOT prevent that port from being exposed. Any port which is
                                listening on the default "0.0.0.0" address inside a container will be
                                accessible from the network.
                                Modifying this array with strategic merge patch may corrupt the data.
                                For more information See https://github.com/kubernetes/kubernetes/issues/108255.
                                Cannot be updated.
                              items:
                                description: ContainerPort represents a network port
                                  in a single container.
                                properties:
                                  containerPort:
                                    description: |-
                                      Number of port to expose on the pod's IP address.
                                      This must be a valid port number, 0 < x < 65536.
                                    format: int32
                                    type: integer
                                  hostIP:
                                    description: What host IP to bind the external
                                      port to.
                                    type: string
                                  hostPort:
                                    description: |-
                                      Number of port to expose on the host.
                                      If specified, this must be a valid port number, 0 < x < 65536.
                                      If HostNetwork is specified, this must match ContainerPort.
                                      Most containers do not need this.
                                    format: int32
                                    type: integer
                                  name:
                                    description: |-
                                      If specified, this must be an IANA_SVC_NAME and unique within the pod. Each
                                      named port in a pod must have a unique name. Name for the port that can be
                                      referred to by services.
                                    type: string
                                  protocol:
                                    default: TCP
                                    description: |-
                                      Protocol for port. Must be UDP, TCP, or SCTP.
                                      Defaults to "TCP".
                                    type: string
                                required:
                                - containerPort
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - containerPort
                              - protocol
                              x-kubernetes-list-type: map
                            readinessProbe:
                              description: |-
                                Periodic probe of container service readiness.
                                Container will be removed from service endpoints if the probe fails.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            resizePolicy:
                              description: |-
                                Resources resize policy for the container.
                                This field cannot be set on ephemeral containers.
                              items:
                                description: ContainerResizePolicy represents resource
                                  resize policy for the container.
                                properties:
                                  resourceName:
                                    description: |-
                                      Name of the resource to which this resource resize policy applies.
                                      Supported values: cpu, memory.
                                    type: string
                                  restartPolicy:
                                    description: |-
                                      Restart policy to apply when specified resource is resized.
                                      If not specified, it defaults to NotRequired.
                                    type: string
                                required:
                                - resourceName
                                - restartPolicy
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            resources:
                              description: |-
                                Compute Resources required by this container.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                              properties:
                                claims:
                                  description: |-
                                    Claims lists the names of resources, defined in spec.resourceClaims,
                                    that are used by this container.

                                    This field depends on the
                                    DynamicResourceAllocation feature gate.

                                    This field is immutable. It can only be set for containers.
                                  items:
                                    description: ResourceClaim references one entry
                                      in PodSpec.ResourceClaims.
                                    properties:
                                      name:
                                        description: |-
                                          Name must match the name of one entry in pod.spec.resourceClaims of
                                          the Pod where this field is used. It makes that resource available
                                          inside a container.
                                        type: string
                                      request:
                                        description: |-
                                          Request is the name chosen for a request in the referenced claim.
                                          If empty, everything from the claim is made available, otherwise
                                          only the result of this request.
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  type: array
                                  x-kubernetes-list-map-keys:
                                  - name
                                  x-kubernetes-list-type: map
                                limits:
                                  additionalProperties:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  description: |-
                                    Limits describes the maximum amount of compute resources allowed.
                                    More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                  type: object
                                requests:
                                  additionalProperties:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  description: |-
                                    Requests describes the minimum amount of compute resources required.
                                    If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                                    otherwise to an implementation-defined value. Requests cannot exceed Limits.
                                    More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                  type: object
                              type: object
                            restartPolicy:
                              description: |-
                                RestartPolicy defines the restart behavior of individual containers in a pod.
                                This overrides the pod-level restart policy. When this field is not specified,
                                the restart behavior is defined by the Pod's restart policy and the container type.
                                Additionally, setting the RestartPolicy as "Always" for the init container will
                                have the following effect:
                                this init container will be continually restarted on
                                exit until all regular containers have terminated. Once all regular
                                containers have completed, all init containers with restartPolicy "Always"
                                will be shut down. This lifecycle differs from normal init containers and
                                is often referred to as a "sidecar" container. Although this init
                                container still starts in the init container sequence, it does not wait
                                for the container to complete before proceeding to the next init
                                container. Instead, the next init container starts immediately after this
                                init container is started, or after any startupProbe has successfully
                                completed.
                              type: string
                            restartPolicyRules:
                              description: |-
                                Represents a list of rules to be checked to determine if the
                                container should be restarted on exit. The rules are evaluated in
                                order. Once a rule matches a container exit condition, the remaining
                                rules are ignored. If no rule matches the container exit condition,
                                the Container-level restart policy determines the whether the container
                                is restarted or not. Constraints on the rules:
                                - At most 20 rules are allowed.
                                - Rules can have the same action.
                                - Identical rules are not forbidden in validations.
                                When rules are specified, container MUST set RestartPolicy explicitly
                                even it if matches the Pod's RestartPolicy.
                              items:
                                description: ContainerRestartRule describes how a
                                  container exit is handled.
                                properties:
                                  action:
                                    description: |-
                                      Specifies the action taken on a container exit if the requirements
                                      are satisfied. The only possible value is "Restart" to restart the
                                      container.
                                    type: string
                                  exitCodes:
                                    description: Represents the exit codes to check
                                      on container exits.
                                    properties:
                                      operator:
                                        description: |-
                                          Represents the relationship between the container exit code(s) and the
                                          specified values. Possible values are:
                                          - In: the requirement is satisfied if the container exit code is in the
                                            set of specified values.
                                          - NotIn: the requirement is satisfied if the container exit code is
                                            not in the set of specified values.
                                        type: string
                                      values:
                                        description: |-
                                          Specifies the set of values to check for container exit codes.
                                          At most 255 elements are allowed.
                                        items:
                                          format: int32
                                          type: integer
                                        type: array
                                        x-kubernetes-list-type: set
                                    required:
                                    - operator
                                    type: object
                                required:
                                - action
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            securityContext:
                              description: |-
                                SecurityContext defines the security options the container should be run with.
                                If set, the fields of SecurityContext override the equivalent fields of PodSecurityContext.
                                More info: https://kubernetes.io/docs/tasks/configure-pod-container/security-context/
                              properties:
                                allowPrivilegeEscalation:
                                  description: |-
                                    AllowPrivilegeEscalation controls whether a process can gain more
                                    privileges than its parent process. This bool directly controls if
                                    the no_new_privs flag will be set on the container process.
                                    AllowPrivilegeEscalation is true always when the container is:
                                    1) run as Privileged
                                    2) has CAP_SYS_ADMIN
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                appArmorProfile:
                                  description: |-
                                    appArmorProfile is the AppArmor options to use by this container. If set, this profile
                                    overrides the pod's appArmorProfile.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    localhostProfile:
                                      description: |-
                                        localhostProfile indicates a profile loaded on the node that should be used.
                                        The profile must be preconfigured on the node to work.
                                        Must match the loaded name of the profile.
                                        Must be set if and only if type is "Localhost".
                                      type: string
                                    type:
                                      description: |-
                                        type indicates which kind of AppArmor profile will be applied.
                                        Valid options are:
                                          Localhost - a profile pre-loaded on the node.
                                          RuntimeDefault - the container runtime's default profile.
                                          Unconfined - no AppArmor enforcement.
                                      type: string
                                  required:
                                  - type
                                  type: object
                                capabilities:
                                  description: |-
                                    The capabilities to add/drop when running containers.
                                    Defaults to the default set of capabilities granted by the container runtime.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    add:
                                      description: Added capabilities
                                      items:
                                        description: Capability represent POSIX capabilities
                                          type
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    drop:
                                      description: Removed capabilities
                                      items:
                                        description: Capability represent POSIX capabilities
                                          type
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                privileged:
                                  description: |-
                                    Run container in privileged mode.
                                    Processes in privileged containers are essentially equivalent to root on the host.
                                    Defaults to false.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                procMount:
                                  description: |-
                                    procMount denotes the type of proc mount to use for the containers.
                                    The default value is Default which uses the container runtime defaults for
                                    readonly paths and masked paths.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: string
                                readOnlyRootFilesystem:
                                  description: |-
                                    Whether this container has a read-only root filesystem.
                                    Default is false.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                runAsGroup:
                                  description: |-
                                    The GID to run the entrypoint of the container process.
                                    Uses runtime default if unset.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  format: int64
                                  type: integer
                                runAsNonRoot:
                                  description: |-
                                    Indicates that the container must run as a non-root user.
                                    If true, the Kubelet will validate the image at runtime to ensure that it
                                    does not run as UID 0 (root) and fail to start the container if it does.
                                    If unset or false, no such validation will be performed.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                  type: boolean
                                runAsUser:
                                  description: |-
                                    The UID to run the entrypoint of the container process.
                                    Defaults to user specified in image metadata if unspecified.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  format: int64
                                  type: integer
                                seLinuxOptions:
                                  description: |-
                                    The SELinux context to be applied to the container.
                                    If unspecified, the container runtime will allocate a random SELinux context for each
                                    container.  May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    level:
                                      description: Level is SELinux level label that
                                        applies to the container.
                                      type: string
                                    role:
                                      description: Role is a SELinux role label that
                                        applies to the container.
                                      type: string
                                    type:
                                      description: Type is a SELinux type label that
                                        applies to the container.
                                      type: string
                                    user:
                                      description: User is a SELinux user label that
                                        applies to the container.
                                      type: string
                                  type: object
                                seccompProfile:
                                  description: |-
                                    The seccomp options to use by this container. If seccomp options are
                                    provided at both the pod & container level, the container options
                                    override the pod options.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    localhostProfile:
                                      description: |-
                                        localhostProfile indicates a profile defined in a file on the node should be used.
                                        The profile must be preconfigured on the node to work.
                                        Must be a descending path, relative to the kubelet's configured seccomp profile location.
                                        Must be set if type is "Localhost". Must NOT be set for any other type.
                                      type: string
                                    type:
                                      description: |-
                                        type indicates which kind of seccomp profile will be applied.
                                        Valid options are:

                                        Localhost - a profile defined in a file on the node should be used.
                                        RuntimeDefault - the container runtime default profile should be used.
                                        Unconfined - no profile should be applied.
                                      type: string
                                  required:
                                  - type
                                  type: object
                                windowsOptions:
                                  description: |-
                                    The Windows specific settings applied to all containers.
                                    If unspecified, the options from the PodSecurityContext will be used.
                                    If set in both SecurityContext and PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is linux.
                                  properties:
                                    gmsaCredentialSpec:
                                      description: |-
                                        GMSACredentialSpec is where the GMSA admission webhook
                                        (https://github.com/kubernetes-sigs/windows-gmsa) inlines the contents of the
                                        GMSA credential spec named by the GMSACredentialSpecName field.
                                      type: string
                                    gmsaCredentialSpecName:
                                      description: GMSACredentialSpecName is the name
                                        of the GMSA credential spec to use.
                                      type: string
                                    hostProcess:
                                      description: |-
                                        HostProcess determines if a container should be run as a 'Host Process' container.
                                        All of a Pod's containers must have the same effective HostProcess value
                                        (it is not allowed to have a mix of HostProcess containers and non-HostProcess containers).
                                        In addition, if HostProcess is true then HostNetwork must also be set to true.
                                      type: boolean
                                    runAsUserName:
                                      description: |-
                                        The UserName in Windows to run the entrypoint of the container process.
                                        Defaults to the user specified in image metadata if unspecified.
                                        May also be set in PodSecurityContext. If set in both SecurityContext and
                                        PodSecurityContext, the value specified in SecurityContext takes precedence.
                                      type: string
                                  type: object
                              type: object
                            startupProbe:
                              description: |-
                                StartupProbe indicates that the Pod has successfully initialized.
                                If specified, no other probes are executed until this completes successfully.
                                If this probe fails, the Pod will be restarted, just as if the livenessProbe failed.
                                This can be used to provide different probe parameters at the beginning of a Pod's lifecycle,
                                when it might take a long time to load data or warm a cache, than during steady-state operation.
                                This cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            stdin:
                              description: |-
                                Whether this container should allocate a buffer for stdin in the container runtime. If this
                                is not set, reads from stdin in the container will always result in EOF.
                                Default is false.
                              type: boolean
                            stdinOnce:
                              description: |-
                                Whether the container runtime should close the stdin channel after it has been opened by
                                a single attach. When stdin is true the stdin stream will remain open across multiple attach
                                sessions. If stdinOnce is set to true, stdin is opened on container start, is empty until the
                                first client attaches to stdin, and then remains open and accepts data until the client disconnects,
                                at which time stdin is closed and remains closed until the container is restarted. If this
                                flag is false, a container processes that reads from stdin will never receive an EOF.
                                Default is false
                              type: boolean
                            terminationMessagePath:
                              description: |-
                                Optional: Path at which the file to which the container's termination message
                                will be written is mounted into the container's filesystem.
                                Message written is intended to be brief final status, such as an assertion failure message.
                                Will be truncated by the node if greater than 4096 bytes. The total message length across
                                all containers will be limited to 12kb.
                                Defaults to /dev/termination-log.
                                Cannot be updated.
                              type: string
                            terminationMessagePolicy:
                              description: |-
                                Indicate how the termination message should be populated. File will use the contents of
                                terminationMessagePath to populate the container status message on both success and failure.
                                FallbackToLogsOnError will use the last chunk of container log output if the termination
                                message file is empty and the container exited with an error.
                                The log output is limited to 2048 bytes or 80 lines, whichever is smaller.
                                Defaults to File.
                                Cannot be updated.
                              type: string
                            tty:
                              description: |-
                                Whether this container should allocate a TTY for itself, also requires 'stdin' to be true.
                                Default is false.
                              type: boolean
                            volumeDevices:
                              description: volumeDevices is the list of block devices
                                to be used by the container.
                              items:
                                description: volumeDevice describes a mapping of a
                                  raw block device within a container.
                                properties:
                                  devicePath:
                                    description: devicePath is the path inside of
                                      the container that the device will be mapped
                                      to.
                                    type: string
                                  name:
                                    description: name must match the name of a persistentVolumeClaim
                                      in the pod
                                    type: string
                                required:
                                - devicePath
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - devicePath
                              x-kubernetes-list-type: map
                            volumeMounts:
                              description: |-
                                Pod volumes to mount into the container's filesystem.
                                Cannot be updated.
                              items:
                                description: VolumeMount describes a mounting of a
                                  Volume within a container.
                                properties:
                                  bindMountOptions:
                                    description: |-
                                      bindMountOptions is the list of additional bind mount options to apply when
                                      mounting this volume into the container. Allowed values are noexec,
                                      nodev, and nosuid. These are Linux mount options and have no effect on
                                      Windows nodes.
                                      This field is not supported with image volumes.
                                      This is an alpha field and requires enabling the VolumeBindMountOptions feature gate.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: set
                                  mountPath:
                                    description: Path within the container at which
                                      the volume should be mounted.
                                    type: string
                                  mountPropagation:
                                    description: |-
                                      mountPropagation determines how mounts are propagated from the host
                                      to container and the other way around.
                                      When not set, MountPropagationNone is used.
                                      This field is beta in 1.10.
                                      When RecursiveReadOnly is set to IfPossible or to Enabled, MountPropagation must be None or unspecified
                                      (which defaults to None).
                                    type: string
                                  name:
                                    description: This must match the Name of a Volume.
                                    type: string
                                  readOnly:
                                    description: |-
                                      Mounted read-only if true, read-write otherwise (false or unspecified).
                                      Defaults to false.
                                    type: boolean
                                  recursiveReadOnly:
                                    description: |-
                                      RecursiveReadOnly specifies whether read-only mounts should be handled
                                      recursively.

                                      If ReadOnly is false, this field has no meaning and must be unspecified.

                                      If ReadOnly is true, and this field is set to Disabled, the mount is not made
                                      recursively read-only.  If this field is set to IfPossible, the mount is made
                                      recursively read-only, if it is supported by the container runtime.  If this
                                      field is set to Enabled, the mount is made recursively read-only if it is
                                      supported by the container runtime, otherwise the pod will not be started and
                                      an error will be generated to indicate the reason.

                                      If this field is set to IfPossible or Enabled, MountPropagation must be set to
                                      None (or be unspecified, which defaults to None).

                                      If this field is not specified, it is treated as an equivalent of Disabled.
                                    type: string
                                  subPath:
                                    description: |-
                                      Path within the volume from which the container's volume should be mounted.
                                      Defaults to "" (volume's root).
                                    type: string
                                  subPathExpr:
                                    description: |-
                                      Expanded path within the volume from which the container's volume should be mounted.
                                      Behaves similarly to SubPath but environment variable references $(VAR_NAME) are expanded using the container's environment.
                                      Defaults to "" (volume's root).
                                      SubPathExpr and SubPath are mutually exclusive.
                                    type: string
                                required:
                                - mountPath
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - mountPath
                              x-kubernetes-list-type: map
                            workingDir:
                              description: |-
                                Container's working directory.
                                If not specified, the container runtime's default will be used, which
                                might be configured in the container image.
                                Cannot be updated.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      dnsConfig:
                        description: |-
                          Specifies the DNS parameters of a pod.
                          Parameters specified here will be merged to the generated DNS
                          configuration based on DNSPolicy.
                        properties:
                          nameservers:
                            description: |-
                              A list of DNS name server IP addresses.
                              This will be appended to the base nameservers generated from DNSPolicy.
                              Duplicated nameservers will be removed.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                          options:
                            description: |-
                              A list of DNS resolver options.
                              This will be merged with the base options generated from DNSPolicy.
                              Duplicated entries will be removed. Resolution options given in Options
                              will override those that appear in the base DNSPolicy.
                            items:
                              description: PodDNSConfigOption defines DNS resolver
                                options of a pod.
                              properties:
                                name:
                                  description: |-
                                    Name is this DNS resolver option's name.
                                    Required.
                                  type: string
                                value:
                                  description: Value is this DNS resolver option's
                                    value.
                                  type: string
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          searches:
                            description: |-
                              A list of DNS search domains for host-name lookup.
                              This will be appended to the base search paths generated from DNSPolicy.
                              Duplicated search paths will be removed.
                            items:
                              type: string
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      dnsPolicy:
                        description: |-
                          Set DNS policy for the pod.
                          Defaults to "ClusterFirst".
                          Valid values are 'ClusterFirstWithHostNet', 'ClusterFirst', 'Default' or 'None'.
                          DNS parameters given in DNSConfig will be merged with the policy selected with DNSPolicy.
                          To have DNS options set along with hostNetwork, you have to specify DNS policy
                          explicitly to 'ClusterFirstWithHostNet'.
                        type: string
                      enableServiceLinks:
                        description: |-
                          EnableServiceLinks indicates whether information about services should be injected into pod's
                          environment variables, matching the syntax of Docker links.
                          Optional: Defaults to true.
                        type: boolean
                      ephemeralContainers:
                        description: |-
                          List of ephemeral containers run in this pod. Ephemeral containers may be run in an existing
                          pod to perform user-initiated actions such as debugging. This list cannot be specified when
                          creating a pod, and it cannot be modified by updating the pod spec. In order to add an
                          ephemeral container to an existing pod, use the pod's ephemeralcontainers subresource.
                        items:
                          description: |-
                            An EphemeralContainer is a temporary container that you may add to an existing Pod for
                            user-initiated activities such as debugging. Ephemeral containers have no resource or
                            scheduling guarantees, and they will not be restarted when they exit or when a Pod is
                            removed or restarted. The kubelet may evict a Pod if an ephemeral container causes the
                            Pod to exceed its resource allocation.

                            To add an ephemeral container, use the ephemeralcontainers subresource of an existing
                            Pod. Ephemeral containers may not be removed or restarted.
                          properties:
                            args:
                              description: |-
                                Arguments to the entrypoint.
                                The image's CMD is used if this is not provided.
                                Variable references $(VAR_NAME) are expanded using the container's environment. If a variable
                                cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced
                                to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will
                                produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless
                                of whether the variable exists or not. Cannot be updated.
                                More info: https://kubernetes.io/docs/tasks/inject-data-application/define-command-argument-container/#running-a-command-in-a-shell
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            command:
                              description: |-
                                Entrypoint array. Not executed within a shell.
                                The image's ENTRYPOINT is used if this is not provided.
                                Variable references $(VAR_NAME) are expanded using the container's environment. If a variable
                                cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced
                                to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will
                                produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless
                                of whether the variable exists or not. Cannot be updated.
                                More info: https://kubernetes.io/docs/tasks/inject-data-application/define-command-argument-container/#running-a-command-in-a-shell
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            env:
                              description: |-
                                List of environment variables to set in the container.
                                Cannot be updated.
                              items:
                                description: EnvVar represents an environment variable
                                  present in a Container.
                                properties:
                                  name:
                                    description: |-
                                      Name of the environment variable.
                                      May consist of any printable ASCII characters except '='.
                                    type: string
                                  value:
                                    description: |-
                                      Variable references $(VAR_NAME) are expanded
                                      using the previously defined environment variables in the container and
                                      any service environment variables. If a variable cannot be resolved,
                                      the reference in the input string will be unchanged. Double $$ are reduced
                                      to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e.
                                      "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)".
                                      Escaped references will never be expanded, regardless of whether the variable
                                      exists or not.
                                      Defaults to "".
                                    type: string
                                  valueFrom:
                                    description: Source for the environment variable's
                                      value. Cannot be used if value is not empty.
                                    properties:
                                      configMapKeyRef:
                                        description: Selects a key of a ConfigMap.
                                        properties:
                                          key:
                                            description: |-
                                              The key to select from the ConfigMap's Data field.
                                              Keys in the BinaryData field are not currently propagated to container env vars.
                                            type: string
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: Specify whether the ConfigMap
                                              or its key must be defined
                                            type: boolean
                                        required:
                                        - key
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      fieldRef:
                                        description: |-
                                          Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels['<KEY>']`, `metadata.annotations['<KEY>']`,
                                          spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.
                                        properties:
                                          apiVersion:
                                            description: Version of the schema the
                                              FieldPath is written in terms of, defaults
                                              to "v1".
                                            type: string
                                          fieldPath:
                                            description: Path of the field to select
                                              in the specified API version.
                                            type: string
                                        required:
                                        - fieldPath
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      fileKeyRef:
                                        description: |-
                                          FileKeyRef selects a key of the env file.
                                          Requires the EnvFiles feature gate to be enabled.
                                        properties:
                                          key:
                                            description: |-
                                              The key within the env file. An invalid key will prevent the pod from starting.
                                              The keys defined within a source may consist of any printable ASCII characters except '='.
                                              During Alpha stage of the EnvFiles feature gate, the key size is limited to 128 characters.
                                            type: string
                                          optional:
                                            default: false
                                            description: |-
                                              Specify whether the file or its key must be defined. If the file or key
                                              does not exist, then the env var is not published.
                                              If optional is set to true and the specified key does not exist,
                                              the environment variable will not be set in the Pod's containers.

                                              If optional is set to false and the specified key does not exist,
                                              an error will be returned during Pod creation.
                                            type: boolean
                                          path:
                                            description: |-
                                              The path within the volume from which to select the file.
                                              Must be relative and may not contain the '..' path or start with '..'.
                                            type: string
                                          volumeName:
                                            description: The name of the volume mount
                                              containing the env file.
                                            type: string
                                        required:
                                        - key
                                        - path
                                        - volumeName
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      resourceFieldRef:
                                        description: |-
                                          Selects a resource of the container: only resources limits and requests
                                          (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.
                                        properties:
                                          containerName:
                                            description: 'Container name: required
                                              for volumes, optional for env vars'
                                            type: string
                                          divisor:
                                            anyOf:
                                            - type: integer
                                            - type: string
                                            description: Specifies the output format
                                              of the exposed resources, defaults to
                                              "1"
                                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                            x-kubernetes-int-or-string: true
                                          resource:
                                            description: 'Required: resource to select'
                                            type: string
                                        required:
                                        - resource
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      secretKeyRef:
                                        description: Selects a key of a secret in
                                          the pod's namespace
                                        properties:
                                          key:
                                            description: The key of the secret to
                                              select from.  Must be a valid secret
                                              key.
                                            type: string
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: Specify whether the Secret
                                              or its key must be defined
                                            type: boolean
                                        required:
                                        - key
                                        type: object
                                        x-kubernetes-map-type: atomic
                                    type: object
                                required:
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            envFrom:
                              description: |-
                                List of sources to populate environment variables in the container.
                                The keys defined within a source may consist of any printable ASCII characters except '='.
                                When a key exists in multiple
                                sources, the value associated with the last source will take precedence.
                                Values defined by an Env with a duplicate key will take precedence.
                                Cannot be updated.
                              items:
                                description: EnvFromSource represents the source of
                                  a set of ConfigMaps or Secrets
                                properties:
                                  configMapRef:
                                    description: The ConfigMap to select from
                                    properties:
                                      name:
                                        default: ""
                                        description: |-
                                          Name of the referent.
                                          This field is effectively required, but due to backwards compatibility is
                                          allowed to be empty. Instances of this type with an empty value here are
                                          almost certainly wrong.
                                          More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                        type: string
                                      optional:
                                        description: Specify whether the ConfigMap
                                          must be defined
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  prefix:
                                    description: |-
                                      Optional text to prepend to the name of each environment variable.
                                      May consist of any printable ASCII characters except '='.
                                    type: string
                                  secretRef:
                                    description: The Secret to select from
                                    properties:
                                      name:
                                        default: ""
                                        description: |-
                                          Name of the referent.
                                          This field is effectively required, but due to backwards compatibility is
                                          allowed to be empty. Instances of this type with an empty value here are
                                          almost certainly wrong.
                                          More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                        type: string
                                      optional:
                                        description: Specify whether the Secret must
                                          be defined
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            image:
                              description: |-
                                Container image name.
                                More info: https://kubernetes.io/docs/concepts/containers/images
                              type: string
                            imagePullPolicy:
                              description: |-
                                Image pull policy.
                                One of Always, Never, IfNotPresent.
                                Defaults to Always if :latest tag is specified, or IfNotPresent otherwise.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/containers/images#updating-images
                              type: string
                            lifecycle:
                              description: Lifecycle is not allowed for ephemeral
                                containers.
                              properties:
                                postStart:
                                  description: |-
                                    PostStart is called immediately after a container is created. If the handler fails,
                                    the container is terminated and restarted according to its restart policy.
                                    Other management of the container blocks until the hook completes.
                                    More info: https://kubernetes.io/docs/concepts/containers/container-lifecycle-hooks/#container-hooks
                                  properties:
                                    exec:
                                      description: Exec specifies a command to execute
                                        in the container.
                                      properties:
                                        command:
                                          description: |-
                                            Command is the command line to execute inside the container, the working directory for the
                                            command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                            not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                            a shell, you need to explicitly call out to that shell.
                                            Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    httpGet:
                                      description: HTTPGet specifies an HTTP GET request
                                        to perform.
                                      properties:
                                        host:
                                          description: |-
                                            Host name to connect to, defaults to the pod IP. You probably want to set
                                            "Host" in httpHeaders instead.
                                          type: string
                                        httpHeaders:
                                          description: Custom headers to set in the
                                            request. HTTP allows repeated headers.
                                          items:
                                            description: HTTPHeader describes a custom
                                              header to be used in HTTP probes
                                            properties:
                                              name:
                                                description: |-
                                                  The header field name.
                                                  This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                                type: string
                                              value:
                                                description: The header field value
                                                type: string
                                            required:
                                            - name
                                            - value
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        path:
                                          description: Path to access on the HTTP
                                            server.
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Name or number of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                        protocol:
                                          description: |-
                                            Protocol selects the wire protocol for the probe connection.
                                            Nil defaults to HTTP/1.1.
                                          type: string
                                        scheme:
                                          description: |-
                                            Scheme to use for connecting to the host.
                                            Defaults to HTTP.
                                          type: string
                                      required:
                                      - port
                                      type: object
                                    sleep:
                                      description: Sleep represents a duration that
                                        the container should sleep.
                                      properties:
                                        seconds:
                                          description: Seconds is the number of seconds
                                            to sleep.
                                          format: int64
                                          type: integer
                                      required:
                                      - seconds
                                      type: object
                                    tcpSocket:
                                      description: |-
                                        Deprecated. TCPSocket is NOT supported as a LifecycleHandler and kept
                                        for backward compatibility. There is no validation of this field and
                                        lifecycle hooks will fail at runtime when it is specified.
                                      properties:
                                        host:
                                          description: 'Optional: Host name to connect
                                            to, defaults to the pod IP.'
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Number or name of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                      required:
                                      - port
                                      type: object
                                  type: object
                                preStop:
                                  description: |-
                                    PreStop is called immediately before a container is terminated due to an
                                    API request or management event such as liveness/startup probe failure,
                                    preemption, resource contention, etc. The handler is not called if the
                                    container crashes or exits. The Pod's termination grace period countdown begins before the
                                    PreStop hook is executed. Regardless of the outcome of the handler, the
                                    container will eventually terminate within the Pod's termination grace
                                    period (unless delayed by finalizers). Other management of the container blocks until the hook completes
                                    or until the termination grace period is reached.
                                    More info: https://kubernetes.io/docs/concepts/containers/container-lifecycle-hooks/#container-hooks
                                  properties:
                                    exec:
                                      description: Exec specifies a command to execute
                                        in the container.
                                      properties:
                                        command:
                                          description: |-
                                            Command is the command line to execute inside the container, the working directory for the
                                            command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                            not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                            a shell, you need to explicitly call out to that shell.
                                            Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    httpGet:
                                      description: HTTPGet specifies an HTTP GET request
                                        to perform.
                                      properties:
                                        host:
                                          description: |-
                                            Host name to connect to, defaults to the pod IP. You probably want to set
                                            "Host" in httpHeaders instead.
                                          type: string
                                        httpHeaders:
                                          description: Custom headers to set in the
                                            request. HTTP allows repeated headers.
                                          items:
                                            description: HTTPHeader describes a custom
                                              header to be used in HTTP probes
                                            properties:
                                              name:
                                                description: |-
                                                  The header field name.
                                                  This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                                type: string
                                              value:
                                                description: The header field value
                                                type: string
                                            required:
                                            - name
                                            - value
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        path:
                                          description: Path to access on the HTTP
                                            server.
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Name or number of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                        protocol:
                                          description: |-
                                            Protocol selects the wire protocol for the probe connection.
                                            Nil defaults to HTTP/1.1.
                                          type: string
                                        scheme:
                                          description: |-
                                            Scheme to use for connecting to the host.
                                            Defaults to HTTP.
                                          type: string
                                      required:
                                      - port
                                      type: object
                                    sleep:
                                      description: Sleep represents a duration that
                                        the container should sleep.
                                      properties:
                                        seconds:
                                          description: Seconds is the number of seconds
                                            to sleep.
                                          format: int64
                                          type: integer
                                      required:
                                      - seconds
                                      type: object
                                    tcpSocket:
                                      description: |-
                                        Deprecated. TCPSocket is NOT supported as a LifecycleHandler and kept
                                        for backward compatibility. There is no validation of this field and
                                        lifecycle hooks will fail at runtime when it is specified.
                                      properties:
                                        host:
                                          description: 'Optional: Host name to connect
                                            to, defaults to the pod IP.'
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Number or name of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                      required:
                                      - port
                                      type: object
                                  type: object
                                stopSignal:
                                  description: |-
                                    StopSignal defines which signal will be sent to a container when it is being stopped.
                                    If not specified, the default is defined by the container runtime in use.
                                    StopSignal can only be set for Pods with a non-empty .spec.os.name
                                  type: string
                              type: object
                            livenessProbe:
                              description: Probes are not allowed for ephemeral containers.
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            name:
                              description: |-
                                Name of the ephemeral container specified as a DNS_LABEL.
                                This name must be unique among all containers, init containers and ephemeral containers.
                              type: string
                            ports:
                              description: Ports are not allowed for ephemeral containers.
                              items:
                                description: ContainerPort represents a network port
                                  in a single container.
                                properties:
                                  containerPort:
                                    description: |-
                                      Number of port to expose on the pod's IP address.
                                      This must be a valid port number, 0 < x < 65536.
                                    format: int32
                                    type: integer
                                  hostIP:
                                    description: What host IP to bind the external
                                      port to.
                                    type: string
                                  hostPort:
                                    description: |-
                                      Number of port to expose on the host.
                                      If specified, this must be a valid port number, 0 < x < 65536.
                                      If HostNetwork is specified, this must match ContainerPort.
                                      Most containers do not need this.
                                    format: int32
                                    type: integer
                                  name:
                                    description: |-
                                      If specified, this must be an IANA_SVC_NAME and unique within the pod. Each
                                      named port in a pod must have a unique name. Name for the port that can be
                                      referred to by services.
                                    type: string
                                  protocol:
                                    default: TCP
                                    description: |-
                                      Protocol for port. Must be UDP, TCP, or SCTP.
                                      Defaults to "TCP".
                                    type: string
                                required:
                                - containerPort
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - containerPort
                              - protocol
                              x-kubernetes-list-type: map
                            readinessProbe:
                              description: Probes are not allowed for ephemeral containers.
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            resizePolicy:
                              description: Resources resize policy for the container.
                              items:
                                description: ContainerResizePolicy represents resource
                                  resize policy for the container.
                                properties:
                                  resourceName:
                                    description: |-
                                      Name of the resource to which this resource resize policy applies.
                                      Supported values: cpu, memory.
                                    type: string
                                  restartPolicy:
                                    description: |-
                                      Restart policy to apply when specified resource is resized.
                                      If not specified, it defaults to NotRequired.
                                    type: string
                                required:
                                - resourceName
                                - restartPolicy
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            resources:
                              description: |-
                                Resources are not allowed for ephemeral containers. Ephemeral containers use spare resources
                                already allocated to the pod.
                              properties:
                                claims:
                                  description: |-
                                    Claims lists the names of resources, defined in spec.resourceClaims,
                                    that are used by this container.

                                    This field depends on the
                                    DynamicResourceAllocation feature gate.

                                    This field is immutable. It can only be set for containers.
                                  items:
                                    description: ResourceClaim references one entry
                                      in PodSpec.ResourceClaims.
                                    properties:
                                      name:
                                        description: |-
                                          Name must match the name of one entry in pod.spec.resourceClaims of
                                          the Pod where this field is used. It makes that resource available
                                          inside a container.
                                        type: string
                                      request:
                                        description: |-
                                          Request is the name chosen for a request in the referenced claim.
                                          If empty, everything from the claim is made available, otherwise
                                          only the result of this request.
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  type: array
                                  x-kubernetes-list-map-keys:
                                  - name
                                  x-kubernetes-list-type: map
                                limits:
                                  additionalProperties:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  description: |-
                                    Limits describes the maximum amount of compute resources allowed.
                                    More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                  type: object
                                requests:
                                  additionalProperties:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  description: |-
                                    Requests describes the minimum amount of compute resources required.
                                    If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                                    otherwise to an implementation-defined value. Requests cannot exceed Limits.
                                    More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                  type: object
                              type: object
                            restartPolicy:
                              description: |-
                                Restart policy for the container to manage the restart behavior of each
                                container within a pod.
                                You cannot set this field on ephemeral containers.
                              type: string
                            restartPolicyRules:
                              description: |-
                                Represents a list of rules to be checked to determine if the
                                container should be restarted on exit. You cannot set this field on
                                ephemeral containers.
                              items:
                                description: ContainerRestartRule describes how a
                                  container exit is handled.
                                properties:
                                  action:
                                    description: |-
                                      Specifies the action taken on a container exit if the requirements
                                      are satisfied. The only possible value is "Restart" to restart the
                                      container.
                                    type: string
                                  exitCodes:
                                    description: Represents the exit codes to check
                                      on container exits.
                                    properties:
                                      operator:
                                        description: |-
                                          Represents the relationship between the container exit code(s) and the
                                          specified values. Possible values are:
                                          - In: the requirement is satisfied if the container exit code is in the
                                            set of specified values.
                                          - NotIn: the requirement is satisfied if the container exit code is
                                            not in the set of specified values.
                                        type: string
                                      values:
                                        description: |-
                                          Specifies the set of values to check for container exit codes.
                                          At most 255 elements are allowed.
                                        items:
                                          format: int32
                                          type: integer
                                        type: array
                                        x-kubernetes-list-type: set
                                    required:
                                    - operator
                                    type: object
                                required:
                                - action
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            securityContext:
                              description: |-
                                Optional: SecurityContext defines the security options the ephemeral container should be run with.
                                If set, the fields of SecurityContext override the equivalent fields of PodSecurityContext.
                              properties:
                                allowPrivilegeEscalation:
                                  description: |-
                                    AllowPrivilegeEscalation controls whether a process can gain more
                                    privileges than its parent process. This bool directly controls if
                                    the no_new_privs flag will be set on the container process.
                                    AllowPrivilegeEscalation is true always when the container is:
                                    1) run as Privileged
                                    2) has CAP_SYS_ADMIN
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                appArmorProfile:
                                  description: |-
                                    appArmorProfile is the AppArmor options to use by this container. If set, this profile
                                    overrides the pod's appArmorProfile.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    localhostProfile:
                                      description: |-
                                        localhostProfile indicates a profile loaded on the node that should be used.
                                        The profile must be preconfigured on the node to work.
                                        Must match the loaded name of the profile.
                                        Must be set if and only if type is "Localhost".
                                      type: string
                                    type:
                                      description: |-
                                        type indicates which kind of AppArmor profile will be applied.
                                        Valid options are:
                                          Localhost - a profile pre-loaded on the node.
                                          RuntimeDefault - the container runtime's default profile.
                                          Unconfined - no AppArmor enforcement.
                                      type: string
                                  required:
                                  - type
                                  type: object
                                capabilities:
                                  description: |-
                                    The capabilities to add/drop when running containers.
                                    Defaults to the default set of capabilities granted by the container runtime.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    add:
                                      description: Added capabilities
                                      items:
                                        description: Capability represent POSIX capabilities
                                          type
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    drop:
                                      description: Removed capabilities
                                      items:
                                        description: Capability represent POSIX capabilities
                                          type
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                privileged:
                                  description: |-
                                    Run container in privileged mode.
                                    Processes in privileged containers are essentially equivalent to root on the host.
                                    Defaults to false.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                procMount:
                                  description: |-
                                    procMount denotes the type of proc mount to use for the containers.
                                    The default value is Default which uses the container runtime defaults for
                                    readonly paths and masked paths.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: string
                                readOnlyRootFilesystem:
                                  description: |-
                                    Whether this container has a read-only root filesystem.
                                    Default is false.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                runAsGroup:
                                  description: |-
                                    The GID to run the entrypoint of the container process.
                                    Uses runtime default if unset.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  format: int64
                                  type: integer
                                runAsNonRoot:
                                  description: |-
                                    Indicates that the container must run as a non-root user.
                                    If true, the Kubelet will validate the image at runtime to ensure that it
                                    does not run as UID 0 (root) and fail to start the container if it does.
                                    If unset or false, no such validation will be performed.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                  type: boolean
                                runAsUser:
                                  description: |-
                                    The UID to run the entrypoint of the container process.
                                    Defaults to user specified in image metadata if unspecified.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  format: int64
                                  type: integer
                                seLinuxOptions:
                                  description: |-
                                    The SELinux context to be applied to the container.
                                    If unspecified, the container runtime will allocate a random SELinux context for each
                                    container.  May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    level:
                                      description: Level is SELinux level label that
                                        applies to the container.
                                      type: string
                                    role:
                                      description: Role is a SELinux role label that
                                        applies to the container.
                                      type: string
                                    type:
                                      description: Type is a SELinux type label that
                                        applies to the container.
                                      type: string
                                    user:
                                      description: User is a SELinux user label that
                                        applies to the container.
                                      type: string
                                  type: object
                                seccompProfile:
                                  description: |-
                                    The seccomp options to use by this container. If seccomp options are
                                    provided at both the pod & container level, the container options
                                    override the pod options.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    localhostProfile:
                                      description: |-
                                        localhostProfile indicates a profile defined in a file on the node should be used.
                                        The profile must be preconfigured on the node to work.
                                        Must be a descending path, relative to the kubelet's configured seccomp profile location.
                                        Must be set if type is "Localhost". Must NOT be set for any other type.
                                      type: string
                                    type:
                                      description: |-
                                        type indicates which kind of seccomp profile will be applied.
                                        Valid options are:

                                        Localhost - a profile defined in a file on the node should be used.
                                        RuntimeDefault - the container runtime default profile should be used.
                                        Unconfined - no profile should be applied.
                                      type: string
                                  required:
                                  - type
                                  type: object
                                windowsOptions:
                                  description: |-
                                    The Windows specific settings applied to all containers.
                                    If unspecified, the options from the PodSecurityContext will be used.
                                    If set in both SecurityContext and PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is linux.
                                  properties:
                                    gmsaCredentialSpec:
                                      description: |-
                                        GMSACredentialSpec is where the GMSA admission webhook
                                        (https://github.com/kubernetes-sigs/windows-gmsa) inlines the contents of the
                                        GMSA credential spec named by the GMSACredentialSpecName field.
                                      type: string
                                    gmsaCredentialSpecName:
                                      description: GMSACredentialSpecName is the name
                                        of the GMSA credential spec to use.
                                      type: string
                                    hostProcess:
                                      description: |-
                                        HostProcess determines if a container should be run as a 'Host Process' container.
                                        All of a Pod's containers must have the same effective HostProcess value
                                        (it is not allowed to have a mix of HostProcess containers and non-HostProcess containers).
                                        In addition, if HostProcess is true then HostNetwork must also be set to true.
                                      type: boolean
                                    runAsUserName:
                                      description: |-
                                        The UserName in Windows to run the entrypoint of the container process.
                                        Defaults to the user specified in image metadata if unspecified.
                                        May also be set in PodSecurityContext. If set in both SecurityContext and
                                        PodSecurityContext, the value specified in SecurityContext takes precedence.
                                      type: string
                                  type: object
                              type: object
                            startupProbe:
                              description: Probes are not allowed for ephemeral containers.
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            stdin:
                              description: |-
                                Whether this container should allocate a buffer for stdin in the container runtime. If this
                                is not set, reads from stdin in the container will always result in EOF.
                                Default is false.
                              type: boolean
                            stdinOnce:
                              description: |-
                                Whether the container runtime should close the stdin channel after it has been opened by
                                a single attach. When stdin is true the stdin stream will remain open across multiple attach
                                sessions. If stdinOnce is set to true, stdin is opened on container start, is empty until the
                                first client attaches to stdin, and then remains open and accepts data until the client disconnects,
                                at which time stdin is closed and remains closed until the container is restarted. If this
                                flag is false, a container processes that reads from stdin will never receive an EOF.
                                Default is false
                              type: boolean
                            targetContainerName:
                              description: |-
                                If set, the name of the container from PodSpec that this ephemeral container targets.
                                The ephemeral container will be run in the namespaces (IPC, PID, etc) of this container.
                                If not set then the ephemeral container uses the namespaces configured in the Pod spec.

                                The container runtime must implement support for this feature. If the runtime does not
                                support namespace targeting then the result of setting this field is undefined.
                              type: string
                            terminationMessagePath:
                              description: |-
                                Optional: Path at which the file to which the container's termination message
                                will be written is mounted into the container's filesystem.
                                Message written is intended to be brief final status, such as an assertion failure message.
                                Will be truncated by the node if greater than 4096 bytes. The total message length across
                                all containers will be limited to 12kb.
                                Defaults to /dev/termination-log.
                                Cannot be updated.
                              type: string
                            terminationMessagePolicy:
                              description: |-
                                Indicate how the termination message should be populated. File will use the contents of
                                terminationMessagePath to populate the container status message on both success and failure.
                                FallbackToLogsOnError will use the last chunk of container log output if the termination
                                message file is empty and the container exited with an error.
                                The log output is limited to 2048 bytes or 80 lines, whichever is smaller.
                                Defaults to File.
                                Cannot be updated.
                              type: string
                            tty:
                              description: |-
                                Whether this container should allocate a TTY for itself, also requires 'stdin' to be true.
                                Default is false.
                              type: boolean
                            volumeDevices:
                              description: volumeDevices is the list of block devices
                                to be used by the container.
                              items:
                                description: volumeDevice describes a mapping of a
                                  raw block device within a container.
                                properties:
                                  devicePath:
                                    description: devicePath is the path inside of
                                      the container that the device will be mapped
                                      to.
                                    type: string
                                  name:
                                    description: name must match the name of a persistentVolumeClaim
                                      in the pod
                                    type: string
                                required:
                                - devicePath
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - devicePath
                              x-kubernetes-list-type: map
                            volumeMounts:
                              description: |-
                                Pod volumes to mount into the container's filesystem. Subpath mounts are not allowed for ephemeral containers.
                                Cannot be updated.
                              items:
                                description: VolumeMount describes a mounting of a
                                  Volume within a container.
                                properties:
                                  bindMountOptions:
                                    description: |-
                                      bindMountOptions is the list of additional bind mount options to apply when
                                      mounting this volume into the container. Allowed values are noexec,
                                      nodev, and nosuid. These are Linux mount options and have no effect on
                                      Windows nodes.
                                      This field is not supported with image volumes.
                                      This is an alpha field and requires enabling the VolumeBindMountOptions feature gate.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: set
                                  mountPath:
                                    description: Path within the container at which
                                      the volume should be mounted.
                                    type: string
                                  mountPropagation:
                                    description: |-
                                      mountPropagation determines how mounts are propagated from the host
                                      to container and the other way around.
                                      When not set, MountPropagationNone is used.
                                      This field is beta in 1.10.
                                      When RecursiveReadOnly is set to IfPossible or to Enabled, MountPropagation must be None or unspecified
                                      (which defaults to None).
                                    type: string
                                  name:
                                    description: This must match the Name of a Volume.
                                    type: string
                                  readOnly:
                                    description: |-
                                      Mounted read-only if true, read-write otherwise (false or unspecified).
                                      Defaults to false.
                                    type: boolean
                                  recursiveReadOnly:
                                    description: |-
                                      RecursiveReadOnly specifies whether read-only mounts should be handled
                                      recursively.

                                      If ReadOnly is false, this field has no meaning and must be unspecified.

                                      If ReadOnly is true, and this field is set to Disabled, the mount is not made
                                      recursively read-only.  If this field is set to IfPossible, the mount is made
                                      recursively read-only, if it is supported by the container runtime.  If this
                                      field is set to Enabled, the mount is made recursively read-only if it is
                                      supported by the container runtime, otherwise the pod will not be started and
                                      an error will be generated to indicate the reason.

                                      If this field is set to IfPossible or Enabled, MountPropagation must be set to
                                      None (or be unspecified, which defaults to None).

                                      If this field is not specified, it is treated as an equivalent of Disabled.
                                    type: string
                                  subPath:
                                    description: |-
                                      Path within the volume from which the container's volume should be mounted.
                                      Defaults to "" (volume's root).
                                    type: string
                                  subPathExpr:
                                    description: |-
                                      Expanded path within the volume from which the container's volume should be mounted.
                                      Behaves similarly to SubPath but environment variable references $(VAR_NAME) are expanded using the container's environment.
                                      Defaults to "" (volume's root).
                                      SubPathExpr and SubPath are mutually exclusive.
                                    type: string
                                required:
                                - mountPath
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - mountPath
                              x-kubernetes-list-type: map
                            workingDir:
                              description: |-
                                Container's working directory.
                                If not specified, the container runtime's default will be used, which
                                might be configured in the container image.
                                Cannot be updated.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      evictionResponders:
                        description: |-
                          evictionResponders reference responders that react to Evictions based on EvictionRequests.
                          Responders should observe and communicate through the Eviction Resource API to help with
                          the graceful termination of a pod. The responders are selected sequentially, according to
                          their specified priority.

                          Responders should periodically report on an eviction progress by updating the
                          .status.responders[].heartbeatTime field of the Eviction object. If this field is not updated
                          within the heartbeat deadline defined by the Eviction API (currently 20 minutes), the eviction
                          is passed over to the next responder with a lower priority. If there is no other responder,
                          the last default imperative-eviction.k8s.io/evictor responder with a priority of 100 will
                          evict the pod using the imperative Eviction API (pods/<name>/eviction subresource).

                          The maximum length of the responders list is 10.
                          Responders are not supported when the pod is part of a PodGroup (.spec.schedulingGroup is set).
                          This field can only be set on creation and is immutable afterwards.
                        items:
                          description: |-
                            EvictionResponder allows you to specify the responder reacting to an Eviction.
                            Responders should observe and communicate through the Eviction Resource API to help with
                            the graceful eviction of a target (e.g. termination of a pod).
                          properties:
                            name:
                              description: |-
                                name allows you to identify the responder responding to the Eviction.

                                It must be a valid domain-prefixed key (such as "acme.io/foo").
                                Domain names *.k8s.io and *.kubernetes.io are reserved.
                                This field must be unique for each responder.
                                This field is required.
                              minLength: 1
                              type: string
                            priority:
                              description: |-
                                priority for this responder. Higher priorities are selected first by the evictionrequest-controller.
                                If there are responders with the same priority, the responder whose domain name comes first in the
                                alphabetical higher domain order, will be picked. This means that the top domain labels are compared
                                alphabetically first, followed by the lower domain labels. The key is compared last.

                                The responder that is the managing controller of the pod should set the value of
                                this field to 10000 to allow both for preemption or fallback registration by other
                                responders.

                                The minimum value is 0 and the maximum value is 100000.
                                The interval 0-999 is reserved for responders with *.k8s.io suffix.
                                This field is required.
                              format: int32
                              maximum: 100000
                              minimum: 0
                              type: integer
                          required:
                          - name
                          - priority
                          type: object
                          x-kubernetes-map-type: atomic
                        maxItems: 10
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      hostAliases:
                        description: |-
                          HostAliases is an optional list of hosts and IPs that will be injected into the pod's hosts
                          file if specified.
                        items:
                          description: |-
                            HostAlias holds the mapping between IP and hostnames that will be injected as an entry in the
                            pod's hosts file.
                          properties:
                            hostnames:
                              description: Hostnames for the above IP address.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            ip:
                              description: IP address of the host file entry.
                              type: string
                          required:
                          - ip
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - ip
                        x-kubernetes-list-type: map
                      hostIPC:
                        description: |-
                          Use the host's ipc namespace.
                          Optional: Default to false.
                        type: boolean
                      hostNetwork:
                        description: |-
                          Host networking requested for this pod. Use the host's network namespace.
                          When using HostNetwork you should specify ports so the scheduler is aware.
                          When `hostNetwork` is true, specified `hostPort` fields in port definitions must match `containerPort`,
                          and unspecified `hostPort` fields in port definitions are defaulted to match `containerPort`.
                          Default to false.
                        type: boolean
                      hostPID:
                        description: |-
                          Use the host's pid namespace.
                          Optional: Default to false.
                        type: boolean
                      hostUsers:
                        description: |-
                          Use the host's user namespace.
                          Optional: Default to true.
                          If set to true or not present, the pod will be run in the host user namespace, useful
                          for when the pod needs a feature only available to the host user namespace, such as
                          loading a kernel module with CAP_SYS_MODULE.
                          When set to false, a new userns is created for the pod. Setting false is useful for
                          mitigating container breakout vulnerabilities even allowing users to run their
                          containers as root without actually having root privileges on the host.
                        type: boolean
                      hostname:
                        description: |-
                          Specifies the hostname of the Pod
                          If not specified, the pod's hostname will be set to a system-defined value.
                        type: string
                      hostnameOverride:
                        description: |-
                          HostnameOverride specifies an explicit override for the pod's hostname as perceived by the pod.
                          This field only specifies the pod's hostname and does not affect its DNS records.
                          When this field is set to a non-empty string:
                          - It takes precedence over the values set in `hostname` and `subdomain`.
                          - The Pod's hostname will be set to this value.
                          - `setHostnameAsFQDN` must be nil or set to false.
                          - `hostNetwork` must be set to false.

                          This field must be a valid DNS subdomain as defined in RFC 1123 and contain at most 64 characters.
                        type: string
                      imagePullSecrets:
                        description: |-
                          ImagePullSecrets is an optional list of references to secrets in the same namespace to use for pulling any of the images used by this PodSpec.
                          If specified, these secrets will be passed to individual puller implementations for them to use.
                          More info: https://kubernetes.io/docs/concepts/containers/images#specifying-imagepullsecrets-on-a-pod
                        items:
                          description: |-
                            LocalObjectReference contains enough information to let you locate the
                            referenced object inside the same namespace.
                          properties:
                            name:
                              default: ""
                              description: |-
                                Name of the referent.
                                This field is effectively required, but due to backwards compatibility is
                                allowed to be empty. Instances of this type with an empty value here are
                                almost certainly wrong.
                                More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                              type: string
                          type: object
                          x-kubernetes-map-type: atomic
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      initContainers:
                        description: |-
                          List of initialization containers belonging to the pod.
                          Init containers are executed in order prior to containers being started. If any
                          init container fails, the pod is considered to have failed and is handled according
                          to its restartPolicy. The name for an init container or normal container must be
                          unique among all containers.
                          Init containers may not have Lifecycle actions, Readiness probes, Liveness probes, or Startup probes.
                          The resourceRequirements of an init container are taken into account during scheduling
                          by finding the highest request/limit for each resource type, and then using the max of
                          that value or the sum of the normal containers. Limits are applied to init containers
                          in a similar fashion.
                          Init containers cannot currently be added or removed.
                          Cannot be updated.
                          More info: https://kubernetes.io/docs/concepts/workloads/pods/init-containers/
                        items:
                          description: A single application container that you want
                            to run within a pod.
                          properties:
                            args:
                              description: |-
                                Arguments to the entrypoint.
                                The container image's CMD is used if this is not provided.
                                Variable references $(VAR_NAME) are expanded using the container's environment. If a variable
                                cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced
                                to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will
                                produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless
                                of whether the variable exists or not. Cannot be updated.
                                More info: https://kubernetes.io/docs/tasks/inject-data-application/define-command-argument-container/#running-a-command-in-a-shell
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            command:
                              description: |-
                                Entrypoint array. Not executed within a shell.
                                The container image's ENTRYPOINT is used if this is not provided.
                                Variable references $(VAR_NAME) are expanded using the container's environment. If a variable
                                cannot be resolved, the reference in the input string will be unchanged. Double $$ are reduced
                                to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e. "$$(VAR_NAME)" will
                                produce the string literal "$(VAR_NAME)". Escaped references will never be expanded, regardless
                                of whether the variable exists or not. Cannot be updated.
                                More info: https://kubernetes.io/docs/tasks/inject-data-application/define-command-argument-container/#running-a-command-in-a-shell
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            env:
                              description: |-
                                List of environment variables to set in the container.
                                Cannot be updated.
                              items:
                                description: EnvVar represents an environment variable
                                  present in a Container.
                                properties:
                                  name:
                                    description: |-
                                      Name of the environment variable.
                                      May consist of any printable ASCII characters except '='.
                                    type: string
                                  value:
                                    description: |-
                                      Variable references $(VAR_NAME) are expanded
                                      using the previously defined environment variables in the container and
                                      any service environment variables. If a variable cannot be resolved,
                                      the reference in the input string will be unchanged. Double $$ are reduced
                                      to a single $, which allows for escaping the $(VAR_NAME) syntax: i.e.
                                      "$$(VAR_NAME)" will produce the string literal "$(VAR_NAME)".
                                      Escaped references will never be expanded, regardless of whether the variable
                                      exists or not.
                                      Defaults to "".
                                    type: string
                                  valueFrom:
                                    description: Source for the environment variable's
                                      value. Cannot be used if value is not empty.
                                    properties:
                                      configMapKeyRef:
                                        description: Selects a key of a ConfigMap.
                                        properties:
                                          key:
                                            description: |-
                                              The key to select from the ConfigMap's Data field.
                                              Keys in the BinaryData field are not currently propagated to container env vars.
                                            type: string
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: Specify whether the ConfigMap
                                              or its key must be defined
                                            type: boolean
                                        required:
                                        - key
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      fieldRef:
                                        description: |-
                                          Selects a field of the pod: supports metadata.name, metadata.namespace, `metadata.labels['<KEY>']`, `metadata.annotations['<KEY>']`,
                                          spec.nodeName, spec.serviceAccountName, status.hostIP, status.podIP, status.podIPs.
                                        properties:
                                          apiVersion:
                                            description: Version of the schema the
                                              FieldPath is written in terms of, defaults
                                              to "v1".
                                            type: string
                                          fieldPath:
                                            description: Path of the field to select
                                              in the specified API version.
                                            type: string
                                        required:
                                        - fieldPath
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      fileKeyRef:
                                        description: |-
                                          FileKeyRef selects a key of the env file.
                                          Requires the EnvFiles feature gate to be enabled.
                                        properties:
                                          key:
                                            description: |-
                                              The key within the env file. An invalid key will prevent the pod from starting.
                                              The keys defined within a source may consist of any printable ASCII characters except '='.
                                              During Alpha stage of the EnvFiles feature gate, the key size is limited to 128 characters.
                                            type: string
                                          optional:
                                            default: false
                                            description: |-
                                              Specify whether the file or its key must be defined. If the file or key
                                              does not exist, then the env var is not published.
                                              If optional is set to true and the specified key does not exist,
                                              the environment variable will not be set in the Pod's containers.

                                              If optional is set to false and the specified key does not exist,
                                              an error will be returned during Pod creation.
                                            type: boolean
                                          path:
                                            description: |-
                                              The path within the volume from which to select the file.
                                              Must be relative and may not contain the '..' path or start with '..'.
                                            type: string
                                          volumeName:
                                            description: The name of the volume mount
                                              containing the env file.
                                            type: string
                                        required:
                                        - key
                                        - path
                                        - volumeName
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      resourceFieldRef:
                                        description: |-
                                          Selects a resource of the container: only resources limits and requests
                                          (limits.cpu, limits.memory, limits.ephemeral-storage, requests.cpu, requests.memory and requests.ephemeral-storage) are currently supported.
                                        properties:
                                          containerName:
                                            description: 'Container name: required
                                              for volumes, optional for env vars'
                                            type: string
                                          divisor:
                                            anyOf:
                                            - type: integer
                                            - type: string
                                            description: Specifies the output format
                                              of the exposed resources, defaults to
                                              "1"
                                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                            x-kubernetes-int-or-string: true
                                          resource:
                                            description: 'Required: resource to select'
                                            type: string
                                        required:
                                        - resource
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      secretKeyRef:
                                        description: Selects a key of a secret in
                                          the pod's namespace
                                        properties:
                                          key:
                                            description: The key of the secret to
                                              select from.  Must be a valid secret
                                              key.
                                            type: string
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: Specify whether the Secret
                                              or its key must be defined
                                            type: boolean
                                        required:
                                        - key
                                        type: object
                                        x-kubernetes-map-type: atomic
                                    type: object
                                required:
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - name
                              x-kubernetes-list-type: map
                            envFrom:
                              description: |-
                                List of sources to populate environment variables in the container.
                                The keys defined within a source may consist of any printable ASCII characters except '='.
                                When a key exists in multiple
                                sources, the value associated with the last source will take precedence.
                                Values defined by an Env with a duplicate key will take precedence.
                                Cannot be updated.
                              items:
                                description: EnvFromSource represents the source of
                                  a set of ConfigMaps or Secrets
                                properties:
                                  configMapRef:
                                    description: The ConfigMap to select from
                                    properties:
                                      name:
                                        default: ""
                                        description: |-
                                          Name of the referent.
                                          This field is effectively required, but due to backwards compatibility is
                                          allowed to be empty. Instances of this type with an empty value here are
                                          almost certainly wrong.
                                          More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                        type: string
                                      optional:
                                        description: Specify whether the ConfigMap
                                          must be defined
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                  prefix:
                                    description: |-
                                      Optional text to prepend to the name of each environment variable.
                                      May consist of any printable ASCII characters except '='.
                                    type: string
                                  secretRef:
                                    description: The Secret to select from
                                    properties:
                                      name:
                                        default: ""
                                        description: |-
                                          Name of the referent.
                                          This field is effectively required, but due to backwards compatibility is
                                          allowed to be empty. Instances of this type with an empty value here are
                                          almost certainly wrong.
                                          More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                        type: string
                                      optional:
                                        description: Specify whether the Secret must
                                          be defined
                                        type: boolean
                                    type: object
                                    x-kubernetes-map-type: atomic
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            image:
                              description: |-
                                Container image name.
                                More info: https://kubernetes.io/docs/concepts/containers/images
                                This field is optional to allow higher level config management to default or override
                                container images in workload controllers like Deployments and StatefulSets.
                              type: string
                            imagePullPolicy:
                              description: |-
                                Image pull policy.
                                One of Always, Never, IfNotPresent.
                                Defaults to Always if :latest tag is specified, or IfNotPresent otherwise.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/containers/images#updating-images
                              type: string
                            lifecycle:
                              description: |-
                                Actions that the management system should take in response to container lifecycle events.
                                Cannot be updated.
                              properties:
                                postStart:
                                  description: |-
                                    PostStart is called immediately after a container is created. If the handler fails,
                                    the container is terminated and restarted according to its restart policy.
                                    Other management of the container blocks until the hook completes.
                                    More info: https://kubernetes.io/docs/concepts/containers/container-lifecycle-hooks/#container-hooks
                                  properties:
                                    exec:
                                      description: Exec specifies a command to execute
                                        in the container.
                                      properties:
                                        command:
                                          description: |-
                                            Command is the command line to execute inside the container, the working directory for the
                                            command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                            not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                            a shell, you need to explicitly call out to that shell.
                                            Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    httpGet:
                                      description: HTTPGet specifies an HTTP GET request
                                        to perform.
                                      properties:
                                        host:
                                          description: |-
                                            Host name to connect to, defaults to the pod IP. You probably want to set
                                            "Host" in httpHeaders instead.
                                          type: string
                                        httpHeaders:
                                          description: Custom headers to set in the
                                            request. HTTP allows repeated headers.
                                          items:
                                            description: HTTPHeader describes a custom
                                              header to be used in HTTP probes
                                            properties:
                                              name:
                                                description: |-
                                                  The header field name.
                                                  This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                                type: string
                                              value:
                                                description: The header field value
                                                type: string
                                            required:
                                            - name
                                            - value
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        path:
                                          description: Path to access on the HTTP
                                            server.
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Name or number of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                        protocol:
                                          description: |-
                                            Protocol selects the wire protocol for the probe connection.
                                            Nil defaults to HTTP/1.1.
                                          type: string
                                        scheme:
                                          description: |-
                                            Scheme to use for connecting to the host.
                                            Defaults to HTTP.
                                          type: string
                                      required:
                                      - port
                                      type: object
                                    sleep:
                                      description: Sleep represents a duration that
                                        the container should sleep.
                                      properties:
                                        seconds:
                                          description: Seconds is the number of seconds
                                            to sleep.
                                          format: int64
                                          type: integer
                                      required:
                                      - seconds
                                      type: object
                                    tcpSocket:
                                      description: |-
                                        Deprecated. TCPSocket is NOT supported as a LifecycleHandler and kept
                                        for backward compatibility. There is no validation of this field and
                                        lifecycle hooks will fail at runtime when it is specified.
                                      properties:
                                        host:
                                          description: 'Optional: Host name to connect
                                            to, defaults to the pod IP.'
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Number or name of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                      required:
                                      - port
                                      type: object
                                  type: object
                                preStop:
                                  description: |-
                                    PreStop is called immediately before a container is terminated due to an
                                    API request or management event such as liveness/startup probe failure,
                                    preemption, resource contention, etc. The handler is not called if the
                                    container crashes or exits. The Pod's termination grace period countdown begins before the
                                    PreStop hook is executed. Regardless of the outcome of the handler, the
                                    container will eventually terminate within the Pod's termination grace
                                    period (unless delayed by finalizers). Other management of the container blocks until the hook completes
                                    or until the termination grace period is reached.
                                    More info: https://kubernetes.io/docs/concepts/containers/container-lifecycle-hooks/#container-hooks
                                  properties:
                                    exec:
                                      description: Exec specifies a command to execute
                                        in the container.
                                      properties:
                                        command:
                                          description: |-
                                            Command is the command line to execute inside the container, the working directory for the
                                            command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                            not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                            a shell, you need to explicitly call out to that shell.
                                            Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                      type: object
                                    httpGet:
                                      description: HTTPGet specifies an HTTP GET request
                                        to perform.
                                      properties:
                                        host:
                                          description: |-
                                            Host name to connect to, defaults to the pod IP. You probably want to set
                                            "Host" in httpHeaders instead.
                                          type: string
                                        httpHeaders:
                                          description: Custom headers to set in the
                                            request. HTTP allows repeated headers.
                                          items:
                                            description: HTTPHeader describes a custom
                                              header to be used in HTTP probes
                                            properties:
                                              name:
                                                description: |-
                                                  The header field name.
                                                  This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                                type: string
                                              value:
                                                description: The header field value
                                                type: string
                                            required:
                                            - name
                                            - value
                                            type: object
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        path:
                                          description: Path to access on the HTTP
                                            server.
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Name or number of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                        protocol:
                                          description: |-
                                            Protocol selects the wire protocol for the probe connection.
                                            Nil defaults to HTTP/1.1.
                                          type: string
                                        scheme:
                                          description: |-
                                            Scheme to use for connecting to the host.
                                            Defaults to HTTP.
                                          type: string
                                      required:
                                      - port
                                      type: object
                                    sleep:
                                      description: Sleep represents a duration that
                                        the container should sleep.
                                      properties:
                                        seconds:
                                          description: Seconds is the number of seconds
                                            to sleep.
                                          format: int64
                                          type: integer
                                      required:
                                      - seconds
                                      type: object
                                    tcpSocket:
                                      description: |-
                                        Deprecated. TCPSocket is NOT supported as a LifecycleHandler and kept
                                        for backward compatibility. There is no validation of this field and
                                        lifecycle hooks will fail at runtime when it is specified.
                                      properties:
                                        host:
                                          description: 'Optional: Host name to connect
                                            to, defaults to the pod IP.'
                                          type: string
                                        port:
                                          anyOf:
                                          - type: integer
                                          - type: string
                                          description: |-
                                            Number or name of the port to access on the container.
                                            Number must be in the range 1 to 65535.
                                            Name must be an IANA_SVC_NAME.
                                          x-kubernetes-int-or-string: true
                                      required:
                                      - port
                                      type: object
                                  type: object
                                stopSignal:
                                  description: |-
                                    StopSignal defines which signal will be sent to a container when it is being stopped.
                                    If not specified, the default is defined by the container runtime in use.
                                    StopSignal can only be set for Pods with a non-empty .spec.os.name
                                  type: string
                              type: object
                            livenessProbe:
                              description: |-
                                Periodic probe of container liveness.
                                Container will be restarted if the probe fails.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            name:
                              description: |-
                                Name of the container specified as a DNS_LABEL.
                                Each container in a pod must have a unique name (DNS_LABEL).
                                Cannot be updated.
                              type: string
                            ports:
                              description: |-
                                List of ports to expose from the container. Not specifying a port here
                                DOES NOT prevent that port from being exposed. Any port which is
                                listening on the default "0.0.0.0" address inside a container will be
                                accessible from the network.
                                Modifying this array with strategic merge patch may corrupt the data.
                                For more information See https://github.com/kubernetes/kubernetes/issues/108255.
                                Cannot be updated.
                              items:
                                description: ContainerPort represents a network port
                                  in a single container.
                                properties:
                                  containerPort:
                                    description: |-
                                      Number of port to expose on the pod's IP address.
                                      This must be a valid port number, 0 < x < 65536.
                                    format: int32
                                    type: integer
                                  hostIP:
                                    description: What host IP to bind the external
                                      port to.
                                    type: string
                                  hostPort:
                                    description: |-
                                      Number of port to expose on the host.
                                      If specified, this must be a valid port number, 0 < x < 65536.
                                      If HostNetwork is specified, this must match ContainerPort.
                                      Most containers do not need this.
                                    format: int32
                                    type: integer
                                  name:
                                    description: |-
                                      If specified, this must be an IANA_SVC_NAME and unique within the pod. Each
                                      named port in a pod must have a unique name. Name for the port that can be
                                      referred to by services.
                                    type: string
                                  protocol:
                                    default: TCP
                                    description: |-
                                      Protocol for port. Must be UDP, TCP, or SCTP.
                                      Defaults to "TCP".
                                    type: string
                                required:
                                - containerPort
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - containerPort
                              - protocol
                              x-kubernetes-list-type: map
                            readinessProbe:
                              description: |-
                                Periodic probe of container service readiness.
                                Container will be removed from service endpoints if the probe fails.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            resizePolicy:
                              description: |-
                                Resources resize policy for the container.
                                This field cannot be set on ephemeral containers.
                              items:
                                description: ContainerResizePolicy represents resource
                                  resize policy for the container.
                                properties:
                                  resourceName:
                                    description: |-
                                      Name of the resource to which this resource resize policy applies.
                                      Supported values: cpu, memory.
                                    type: string
                                  restartPolicy:
                                    description: |-
                                      Restart policy to apply when specified resource is resized.
                                      If not specified, it defaults to NotRequired.
                                    type: string
                                required:
                                - resourceName
                                - restartPolicy
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            resources:
                              description: |-
                                Compute Resources required by this container.
                                Cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                              properties:
                                claims:
                                  description: |-
                                    Claims lists the names of resources, defined in spec.resourceClaims,
                                    that are used by this container.

                                    This field depends on the
                                    DynamicResourceAllocation feature gate.

                                    This field is immutable. It can only be set for containers.
                                  items:
                                    description: ResourceClaim references one entry
                                      in PodSpec.ResourceClaims.
                                    properties:
                                      name:
                                        description: |-
                                          Name must match the name of one entry in pod.spec.resourceClaims of
                                          the Pod where this field is used. It makes that resource available
                                          inside a container.
                                        type: string
                                      request:
                                        description: |-
                                          Request is the name chosen for a request in the referenced claim.
                                          If empty, everything from the claim is made available, otherwise
                                          only the result of this request.
                                        type: string
                                    required:
                                    - name
                                    type: object
                                  type: array
                                  x-kubernetes-list-map-keys:
                                  - name
                                  x-kubernetes-list-type: map
                                limits:
                                  additionalProperties:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  description: |-
                                    Limits describes the maximum amount of compute resources allowed.
                                    More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                  type: object
                                requests:
                                  additionalProperties:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                    x-kubernetes-int-or-string: true
                                  description: |-
                                    Requests describes the minimum amount of compute resources required.
                                    If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                                    otherwise to an implementation-defined value. Requests cannot exceed Limits.
                                    More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                  type: object
                              type: object
                            restartPolicy:
                              description: |-
                                RestartPolicy defines the restart behavior of individual containers in a pod.
                                This overrides the pod-level restart policy. When this field is not specified,
                                the restart behavior is defined by the Pod's restart policy and the container type.
                                Additionally, setting the RestartPolicy as "Always" for the init container will
                                have the following effect:
                                this init container will be continually restarted on
                                exit until all regular containers have terminated. Once all regular
                                containers have completed, all init containers with restartPolicy "Always"
                                will be shut down. This lifecycle differs from normal init containers and
                                is often referred to as a "sidecar" container. Although this init
                                container still starts in the init container sequence, it does not wait
                                for the container to complete before proceeding to the next init
                                container. Instead, the next init container starts immediately after this
                                init container is started, or after any startupProbe has successfully
                                completed.
                              type: string
                            restartPolicyRules:
                              description: |-
                                Represents a list of rules to be checked to determine if the
                                container should be restarted on exit. The rules are evaluated in
                                order. Once a rule matches a container exit condition, the remaining
                                rules are ignored. If no rule matches the container exit condition,
                                the Container-level restart policy determines the whether the container
                                is restarted or not. Constraints on the rules:
                                - At most 20 rules are allowed.
                                - Rules can have the same action.
                                - Identical rules are not forbidden in validations.
                                When rules are specified, container MUST set RestartPolicy explicitly
                                even it if matches the Pod's RestartPolicy.
                              items:
                                description: ContainerRestartRule describes how a
                                  container exit is handled.
                                properties:
                                  action:
                                    description: |-
                                      Specifies the action taken on a container exit if the requirements
                                      are satisfied. The only possible value is "Restart" to restart the
                                      container.
                                    type: string
                                  exitCodes:
                                    description: Represents the exit codes to check
                                      on container exits.
                                    properties:
                                      operator:
                                        description: |-
                                          Represents the relationship between the container exit code(s) and the
                                          specified values. Possible values are:
                                          - In: the requirement is satisfied if the container exit code is in the
                                            set of specified values.
                                          - NotIn: the requirement is satisfied if the container exit code is
                                            not in the set of specified values.
                                        type: string
                                      values:
                                        description: |-
                                          Specifies the set of values to check for container exit codes.
                                          At most 255 elements are allowed.
                                        items:
                                          format: int32
                                          type: integer
                                        type: array
                                        x-kubernetes-list-type: set
                                    required:
                                    - operator
                                    type: object
                                required:
                                - action
                                type: object
                              type: array
                              x-kubernetes-list-type: atomic
                            securityContext:
                              description: |-
                                SecurityContext defines the security options the container should be run with.
                                If set, the fields of SecurityContext override the equivalent fields of PodSecurityContext.
                                More info: https://kubernetes.io/docs/tasks/configure-pod-container/security-context/
                              properties:
                                allowPrivilegeEscalation:
                                  description: |-
                                    AllowPrivilegeEscalation controls whether a process can gain more
                                    privileges than its parent process. This bool directly controls if
                                    the no_new_privs flag will be set on the container process.
                                    AllowPrivilegeEscalation is true always when the container is:
                                    1) run as Privileged
                                    2) has CAP_SYS_ADMIN
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                appArmorProfile:
                                  description: |-
                                    appArmorProfile is the AppArmor options to use by this container. If set, this profile
                                    overrides the pod's appArmorProfile.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    localhostProfile:
                                      description: |-
                                        localhostProfile indicates a profile loaded on the node that should be used.
                                        The profile must be preconfigured on the node to work.
                                        Must match the loaded name of the profile.
                                        Must be set if and only if type is "Localhost".
                                      type: string
                                    type:
                                      description: |-
                                        type indicates which kind of AppArmor profile will be applied.
                                        Valid options are:
                                          Localhost - a profile pre-loaded on the node.
                                          RuntimeDefault - the container runtime's default profile.
                                          Unconfined - no AppArmor enforcement.
                                      type: string
                                  required:
                                  - type
                                  type: object
                                capabilities:
                                  description: |-
                                    The capabilities to add/drop when running containers.
                                    Defaults to the default set of capabilities granted by the container runtime.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    add:
                                      description: Added capabilities
                                      items:
                                        description: Capability represent POSIX capabilities
                                          type
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    drop:
                                      description: Removed capabilities
                                      items:
                                        description: Capability represent POSIX capabilities
                                          type
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                privileged:
                                  description: |-
                                    Run container in privileged mode.
                                    Processes in privileged containers are essentially equivalent to root on the host.
                                    Defaults to false.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                procMount:
                                  description: |-
                                    procMount denotes the type of proc mount to use for the containers.
                                    The default value is Default which uses the container runtime defaults for
                                    readonly paths and masked paths.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: string
                                readOnlyRootFilesystem:
                                  description: |-
                                    Whether this container has a read-only root filesystem.
                                    Default is false.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  type: boolean
                                runAsGroup:
                                  description: |-
                                    The GID to run the entrypoint of the container process.
                                    Uses runtime default if unset.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  format: int64
                                  type: integer
                                runAsNonRoot:
                                  description: |-
                                    Indicates that the container must run as a non-root user.
                                    If true, the Kubelet will validate the image at runtime to ensure that it
                                    does not run as UID 0 (root) and fail to start the container if it does.
                                    If unset or false, no such validation will be performed.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                  type: boolean
                                runAsUser:
                                  description: |-
                                    The UID to run the entrypoint of the container process.
                                    Defaults to user specified in image metadata if unspecified.
                                    May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  format: int64
                                  type: integer
                                seLinuxOptions:
                                  description: |-
                                    The SELinux context to be applied to the container.
                                    If unspecified, the container runtime will allocate a random SELinux context for each
                                    container.  May also be set in PodSecurityContext.  If set in both SecurityContext and
                                    PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    level:
                                      description: Level is SELinux level label that
                                        applies to the container.
                                      type: string
                                    role:
                                      description: Role is a SELinux role label that
                                        applies to the container.
                                      type: string
                                    type:
                                      description: Type is a SELinux type label that
                                        applies to the container.
                                      type: string
                                    user:
                                      description: User is a SELinux user label that
                                        applies to the container.
                                      type: string
                                  type: object
                                seccompProfile:
                                  description: |-
                                    The seccomp options to use by this container. If seccomp options are
                                    provided at both the pod & container level, the container options
                                    override the pod options.
                                    Note that this field cannot be set when spec.os.name is windows.
                                  properties:
                                    localhostProfile:
                                      description: |-
                                        localhostProfile indicates a profile defined in a file on the node should be used.
                                        The profile must be preconfigured on the node to work.
                                        Must be a descending path, relative to the kubelet's configured seccomp profile location.
                                        Must be set if type is "Localhost". Must NOT be set for any other type.
                                      type: string
                                    type:
                                      description: |-
                                        type indicates which kind of seccomp profile will be applied.
                                        Valid options are:

                                        Localhost - a profile defined in a file on the node should be used.
                                        RuntimeDefault - the container runtime default profile should be used.
                                        Unconfined - no profile should be applied.
                                      type: string
                                  required:
                                  - type
                                  type: object
                                windowsOptions:
                                  description: |-
                                    The Windows specific settings applied to all containers.
                                    If unspecified, the options from the PodSecurityContext will be used.
                                    If set in both SecurityContext and PodSecurityContext, the value specified in SecurityContext takes precedence.
                                    Note that this field cannot be set when spec.os.name is linux.
                                  properties:
                                    gmsaCredentialSpec:
                                      description: |-
                                        GMSACredentialSpec is where the GMSA admission webhook
                                        (https://github.com/kubernetes-sigs/windows-gmsa) inlines the contents of the
                                        GMSA credential spec named by the GMSACredentialSpecName field.
                                      type: string
                                    gmsaCredentialSpecName:
                                      description: GMSACredentialSpecName is the name
                                        of the GMSA credential spec to use.
                                      type: string
                                    hostProcess:
                                      description: |-
                                        HostProcess determines if a container should be run as a 'Host Process' container.
                                        All of a Pod's containers must have the same effective HostProcess value
                                        (it is not allowed to have a mix of HostProcess containers and non-HostProcess containers).
                                        In addition, if HostProcess is true then HostNetwork must also be set to true.
                                      type: boolean
                                    runAsUserName:
                                      description: |-
                                        The UserName in Windows to run the entrypoint of the container process.
                                        Defaults to the user specified in image metadata if unspecified.
                                        May also be set in PodSecurityContext. If set in both SecurityContext and
                                        PodSecurityContext, the value specified in SecurityContext takes precedence.
                                      type: string
                                  type: object
                              type: object
                            startupProbe:
                              description: |-
                                StartupProbe indicates that the Pod has successfully initialized.
                                If specified, no other probes are executed until this completes successfully.
                                If this probe fails, the Pod will be restarted, just as if the livenessProbe failed.
                                This can be used to provide different probe parameters at the beginning of a Pod's lifecycle,
                                when it might take a long time to load data or warm a cache, than during steady-state operation.
                                This cannot be updated.
                                More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                              properties:
                                exec:
                                  description: Exec specifies a command to execute
                                    in the container.
                                  properties:
                                    command:
                                      description: |-
                                        Command is the command line to execute inside the container, the working directory for the
                                        command  is root ('/') in the container's filesystem. The command is simply exec'd, it is
                                        not run inside a shell, so traditional shell instructions ('|', etc) won't work. To use
                                        a shell, you need to explicitly call out to that shell.
                                        Exit status of 0 is treated as live/healthy and non-zero is unhealthy.
                                      items:
                                        type: string
                                      type: array
                                      x-kubernetes-list-type: atomic
                                  type: object
                                failureThreshold:
                                  description: |-
                                    Minimum consecutive failures for the probe to be considered failed after having succeeded.
                                    Defaults to 3. Minimum value is 1.
                                  format: int32
                                  type: integer
                                grpc:
                                  description: GRPC specifies a GRPC HealthCheckRequest.
                                  properties:
                                    mode:
                                      description: |-
                                        mode specifies the connection mode for the gRPC health probe.
                                        Set to "TLS" to use TLS without certificate verification.
                                        Set to "Plaintext" to use a plaintext (insecure) connection explicitly.
                                        If not specified, the probe uses a plaintext (insecure) connection.
                                      type: string
                                    port:
                                      description: Port number of the gRPC service.
                                        Number must be in the range 1 to 65535.
                                      format: int32
                                      type: integer
                                    service:
                                      default: ""
                                      description: |-
                                        Service is the name of the service to place in the gRPC HealthCheckRequest
                                        (see https://github.com/grpc/grpc/blob/master/doc/health-checking.md).

                                        If this is not specified, the default behavior is defined by gRPC.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                httpGet:
                                  description: HTTPGet specifies an HTTP GET request
                                    to perform.
                                  properties:
                                    host:
                                      description: |-
                                        Host name to connect to, defaults to the pod IP. You probably want to set
                                        "Host" in httpHeaders instead.
                                      type: string
                                    httpHeaders:
                                      description: Custom headers to set in the request.
                                        HTTP allows repeated headers.
                                      items:
                                        description: HTTPHeader describes a custom
                                          header to be used in HTTP probes
                                        properties:
                                          name:
                                            description: |-
                                              The header field name.
                                              This will be canonicalized upon output, so case-variant names will be understood as the same header.
                                            type: string
                                          value:
                                            description: The header field value
                                            type: string
                                        required:
                                        - name
                                        - value
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    path:
                                      description: Path to access on the HTTP server.
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Name or number of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                    protocol:
                                      description: |-
                                        Protocol selects the wire protocol for the probe connection.
                                        Nil defaults to HTTP/1.1.
                                      type: string
                                    scheme:
                                      description: |-
                                        Scheme to use for connecting to the host.
                                        Defaults to HTTP.
                                      type: string
                                  required:
                                  - port
                                  type: object
                                initialDelaySeconds:
                                  description: |-
                                    Number of seconds after the container has started before liveness probes are initiated.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                                periodSeconds:
                                  description: |-
                                    How often (in seconds) to perform the probe.
                                    Default to 10 seconds. Minimum value is 1.
                                  format: int32
                                  type: integer
                                successThreshold:
                                  description: |-
                                    Minimum consecutive successes for the probe to be considered successful after having failed.
                                    Defaults to 1. Must be 1 for liveness and startup. Minimum value is 1.
                                  format: int32
                                  type: integer
                                tcpSocket:
                                  description: TCPSocket specifies a connection to
                                    a TCP port.
                                  properties:
                                    host:
                                      description: 'Optional: Host name to connect
                                        to, defaults to the pod IP.'
                                      type: string
                                    port:
                                      anyOf:
                                      - type: integer
                                      - type: string
                                      description: |-
                                        Number or name of the port to access on the container.
                                        Number must be in the range 1 to 65535.
                                        Name must be an IANA_SVC_NAME.
                                      x-kubernetes-int-or-string: true
                                  required:
                                  - port
                                  type: object
                                terminationGracePeriodSeconds:
                                  description: |-
                                    Optional duration in seconds the pod needs to terminate gracefully upon probe failure.
                                    The grace period is the duration in seconds after the processes running in the pod are sent
                                    a termination signal and the time when the processes are forcibly halted with a kill signal.
                                    Set this value longer than the expected cleanup time for your process.
                                    If this value is nil, the pod's terminationGracePeriodSeconds will be used. Otherwise, this
                                    value overrides the value provided by the pod spec.
                                    Value must be non-negative integer. The value zero indicates stop immediately via
                                    the kill signal (no opportunity to shut down).
                                    This is a beta field and requires enabling ProbeTerminationGracePeriod feature gate.
                                    Minimum value is 1. spec.terminationGracePeriodSeconds is used if unset.
                                  format: int64
                                  type: integer
                                timeoutSeconds:
                                  description: |-
                                    Number of seconds after which the probe times out.
                                    Defaults to 1 second. Minimum value is 1.
                                    More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle#container-probes
                                  format: int32
                                  type: integer
                              type: object
                            stdin:
                              description: |-
                                Whether this container should allocate a buffer for stdin in the container runtime. If this
                                is not set, reads from stdin in the container will always result in EOF.
                                Default is false.
                              type: boolean
                            stdinOnce:
                              description: |-
                                Whether the container runtime should close the stdin channel after it has been opened by
                                a single attach. When stdin is true the stdin stream will remain open across multiple attach
                                sessions. If stdinOnce is set to true, stdin is opened on container start, is empty until the
                                first client attaches to stdin, and then remains open and accepts data until the client disconnects,
                                at which time stdin is closed and remains closed until the container is restarted. If this
                                flag is false, a container processes that reads from stdin will never receive an EOF.
                                Default is false
                              type: boolean
                            terminationMessagePath:
                              description: |-
                                Optional: Path at which the file to which the container's termination message
                                will be written is mounted into the container's filesystem.
                                Message written is intended to be brief final status, such as an assertion failure message.
                                Will be truncated by the node if greater than 4096 bytes. The total message length across
                                all containers will be limited to 12kb.
                                Defaults to /dev/termination-log.
                                Cannot be updated.
                              type: string
                            terminationMessagePolicy:
                              description: |-
                                Indicate how the termination message should be populated. File will use the contents of
                                terminationMessagePath to populate the container status message on both success and failure.
                                FallbackToLogsOnError will use the last chunk of container log output if the termination
                                message file is empty and the container exited with an error.
                                The log output is limited to 2048 bytes or 80 lines, whichever is smaller.
                                Defaults to File.
                                Cannot be updated.
                              type: string
                            tty:
                              description: |-
                                Whether this container should allocate a TTY for itself, also requires 'stdin' to be true.
                                Default is false.
                              type: boolean
                            volumeDevices:
                              description: volumeDevices is the list of block devices
                                to be used by the container.
                              items:
                                description: volumeDevice describes a mapping of a
                                  raw block device within a container.
                                properties:
                                  devicePath:
                                    description: devicePath is the path inside of
                                      the container that the device will be mapped
                                      to.
                                    type: string
                                  name:
                                    description: name must match the name of a persistentVolumeClaim
                                      in the pod
                                    type: string
                                required:
                                - devicePath
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - devicePath
                              x-kubernetes-list-type: map
                            volumeMounts:
                              description: |-
                                Pod volumes to mount into the container's filesystem.
                                Cannot be updated.
                              items:
                                description: VolumeMount describes a mounting of a
                                  Volume within a container.
                                properties:
                                  bindMountOptions:
                                    description: |-
                                      bindMountOptions is the list of additional bind mount options to apply when
                                      mounting this volume into the container. Allowed values are noexec,
                                      nodev, and nosuid. These are Linux mount options and have no effect on
                                      Windows nodes.
                                      This field is not supported with image volumes.
                                      This is an alpha field and requires enabling the VolumeBindMountOptions feature gate.
                                    items:
                                      type: string
                                    type: array
                                    x-kubernetes-list-type: set
                                  mountPath:
                                    description: Path within the container at which
                                      the volume should be mounted.
                                    type: string
                                  mountPropagation:
                                    description: |-
                                      mountPropagation determines how mounts are propagated from the host
                                      to container and the other way around.
                                      When not set, MountPropagationNone is used.
                                      This field is beta in 1.10.
                                      When RecursiveReadOnly is set to IfPossible or to Enabled, MountPropagation must be None or unspecified
                                      (which defaults to None).
                                    type: string
                                  name:
                                    description: This must match the Name of a Volume.
                                    type: string
                                  readOnly:
                                    description: |-
                                      Mounted read-only if true, read-write otherwise (false or unspecified).
                                      Defaults to false.
                                    type: boolean
                                  recursiveReadOnly:
                                    description: |-
                                      RecursiveReadOnly specifies whether read-only mounts should be handled
                                      recursively.

                                      If ReadOnly is false, this field has no meaning and must be unspecified.

                                      If ReadOnly is true, and this field is set to Disabled, the mount is not made
                                      recursively read-only.  If this field is set to IfPossible, the mount is made
                                      recursively read-only, if it is supported by the container runtime.  If this
                                      field is set to Enabled, the mount is made recursively read-only if it is
                                      supported by the container runtime, otherwise the pod will not be started and
                                      an error will be generated to indicate the reason.

                                      If this field is set to IfPossible or Enabled, MountPropagation must be set to
                                      None (or be unspecified, which defaults to None).

                                      If this field is not specified, it is treated as an equivalent of Disabled.
                                    type: string
                                  subPath:
                                    description: |-
                                      Path within the volume from which the container's volume should be mounted.
                                      Defaults to "" (volume's root).
                                    type: string
                                  subPathExpr:
                                    description: |-
                                      Expanded path within the volume from which the container's volume should be mounted.
                                      Behaves similarly to SubPath but environment variable references $(VAR_NAME) are expanded using the container's environment.
                                      Defaults to "" (volume's root).
                                      SubPathExpr and SubPath are mutually exclusive.
                                    type: string
                                required:
                                - mountPath
                                - name
                                type: object
                              type: array
                              x-kubernetes-list-map-keys:
                              - mountPath
                              x-kubernetes-list-type: map
                            workingDir:
                              description: |-
                                Container's working directory.
                                If not specified, the container runtime's default will be used, which
                                might be configured in the container image.
                                Cannot be updated.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      nodeName:
                        description: |-
                          NodeName indicates in which node this pod is scheduled.
                          If empty, this pod is a candidate for scheduling by the scheduler defined in schedulerName.
                          Once this field is set, the kubelet for this node becomes responsible for the lifecycle of this pod.
                          This field should not be used to express a desire for the pod to be scheduled on a specific node.
                          https://kubernetes.io/docs/concepts/scheduling-eviction/assign-pod-node/#nodename
                        type: string
                      nodeSelector:
                        additionalProperties:
                          type: string
                        description: |-
                          NodeSelector is a selector which must be true for the pod to fit on a node.
                          Selector which must match a node's labels for the pod to be scheduled on that node.
                          More info: https://kubernetes.io/docs/concepts/configuration/assign-pod-node/
                        type: object
                        x-kubernetes-map-type: atomic
                      os:
                        description: |-
                          Specifies the OS of the containers in the pod.
                          Some pod and container fields are restricted if this is set.

                          If the OS field is set to linux, the following fields must be unset:
                          -securityContext.windowsOptions

                          If the OS field is set to windows, following fields must be unset:
                          - spec.hostPID
                          - spec.hostIPC
                          - spec.hostUsers
                          - spec.resources
                          - spec.securityContext.appArmorProfile
                          - spec.securityContext.seLinuxOptions
                          - spec.securityContext.seccompProfile
                          - spec.securityContext.fsGroup
                          - spec.securityContext.fsGroupChangePolicy
                          - spec.securityContext.sysctls
                          - spec.shareProcessNamespace
                          - spec.securityContext.runAsUser
                          - spec.securityContext.runAsGroup
                          - spec.securityContext.supplementalGroups
                          - spec.securityContext.supplementalGroupsPolicy
                          - spec.containers[*].securityContext.appArmorProfile
                          - spec.containers[*].securityContext.seLinuxOptions
                          - spec.containers[*].securityContext.seccompProfile
                          - spec.containers[*].securityContext.capabilities
                          - spec.containers[*].securityContext.readOnlyRootFilesystem
                          - spec.containers[*].securityContext.privileged
                          - spec.containers[*].securityContext.allowPrivilegeEscalation
                          - spec.containers[*].securityContext.procMount
                          - spec.containers[*].securityContext.runAsUser
                          - spec.containers[*].securityContext.runAsGroup
                        properties:
                          name:
                            description: |-
                              Name is the name of the operating system. The currently supported values are linux and windows.
                              Additional value may be defined in future and can be one of:
                              https://github.com/opencontainers/runtime-spec/blob/master/config.md#platform-specific-configuration
                              Clients should expect to handle additional values and treat unrecognized values in this field as os: null
                            type: string
                        required:
                        - name
                        type: object
                      overhead:
                        additionalProperties:
                          anyOf:
                          - type: integer
                          - type: string
                          pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                          x-kubernetes-int-or-string: true
                        description: |-
                          Overhead represents the resource overhead associated with running a pod for a given RuntimeClass.
                          This field will be autopopulated at admission time by the RuntimeClass admission controller. If
                          the RuntimeClass admission controller is enabled, overhead must not be set in Pod create requests.
                          The RuntimeClass admission controller will reject Pod create requests which have the overhead already
                          set. If RuntimeClass is configured and selected in the PodSpec, Overhead will be set to the value
                          defined in the corresponding RuntimeClass, otherwise it will remain unset and treated as zero.
                          More info: https://git.k8s.io/enhancements/keps/sig-node/688-pod-overhead/README.md
                        type: object
                      preemptionPolicy:
                        description: |-
                          PreemptionPolicy is the Policy for preempting pods with lower priority.
                          One of Never, PreemptLowerPriority.
                          When Priority Admission Controller is enabled, it prevents users from setting
                          this field. The admission controller populates this field from PriorityClassName.
                          Defaults to PreemptLowerPriority if unset.
                        type: string
                      priority:
                        description: |-
                          The priority value. Various system components use this field to find the
                          priority of the pod. When Priority Admission Controller is enabled, it
                          prevents users from setting this field. The admission controller populates
                          this field from PriorityClassName.
                          The higher the value, the higher the priority.
                        format: int32
                        type: integer
                      priorityClassName:
                        description: |-
                          If specified, indicates the pod's priority. "system-node-critical" and
                          "system-cluster-critical" are two special keywords which indicate the
                          highest priorities with the former being the highest priority. Any other
                          name must be defined by creating a PriorityClass object with that name.
                          If not specified, the pod priority will be default or zero if there is no
                          default.
                        type: string
                      readinessGates:
                        description: |-
                          If specified, all readiness gates will be evaluated for pod readiness.
                          A pod is ready when all its containers are ready AND
                          all conditions specified in the readiness gates have status equal to "True"
                          More info: https://git.k8s.io/enhancements/keps/sig-network/580-pod-readiness-gates
                        items:
                          description: PodReadinessGate contains the reference to
                            a pod condition
                          properties:
                            conditionType:
                              description: ConditionType refers to a condition in
                                the pod's condition list with matching type.
                              type: string
                          required:
                          - conditionType
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      resourceClaims:
                        description: |-
                          ResourceClaims defines which ResourceClaims must be allocated
                          and reserved before the Pod is allowed to start. The resources
                          will be made available to those containers which consume them
                          by name.

                          This is a stable field but requires that the
                          DynamicResourceAllocation feature gate is enabled.

                          This field is immutable.
                        items:
                          description: |-
                            PodResourceClaim references exactly one ResourceClaim, either directly
                            or by naming a ResourceClaimTemplate which is then turned into a ResourceClaim
                            for the pod.

                            It adds a name to it that uniquely identifies the ResourceClaim inside the Pod.
                            Containers that need access to the ResourceClaim reference it with this name.

                            When the DRAWorkloadResourceClaims feature gate is enabled and this Pod
                            belongs to a PodGroup, a PodResourceClaim is matched to a
                            PodGroupResourceClaim if all of their fields are equal (Name,
                            ResourceClaimName, and ResourceClaimTemplateName). A matched claim references
                            a single ResourceClaim shared across all Pods in the PodGroup, reserved for
                            the PodGroup in ResourceClaimStatus.ReservedFor rather than for individual
                            Pods.
                          properties:
                            name:
                              description: |-
                                Name uniquely identifies this resource claim inside the pod.
                                This must be a DNS_LABEL.
                              type: string
                            resourceClaimName:
                              description: |-
                                ResourceClaimName is the name of a ResourceClaim object in the same
                                namespace as this pod.

                                Exactly one of ResourceClaimName and ResourceClaimTemplateName must
                                be set.
                              type: string
                            resourceClaimTemplateName:
                              description: |-
                                ResourceClaimTemplateName is the name of a ResourceClaimTemplate
                                object in the same namespace as this pod.

                                The template will be used to create a new ResourceClaim, which will
                                be bound to this pod. When this pod is deleted, the ResourceClaim
                                will also be deleted. The pod name and resource name, along with a
                                generated component, will be used to form a unique name for the
                                ResourceClaim, which will be recorded in pod.status.resourceClaimStatuses.

                                When the DRAWorkloadResourceClaims feature gate is enabled and the pod
                                belongs to a PodGroup that defines a PodGroupResourceClaim with the same
                                Name and ResourceClaimTemplateName, this PodResourceClaim resolves to the
                                ResourceClaim generated for the PodGroup. All pods in the group that
                                define an equivalent PodResourceClaim matching the
                                PodGroupResourceClaim's Name and ResourceClaimTemplateName share the same
                                generated ResourceClaim. ResourceClaims generated for a PodGroup are
                                owned by the PodGroup and their lifecycles are tied to the PodGroup
                                instead of any individual pod.

                                This field is immutable and no changes will be made to the
                                corresponding ResourceClaim by the control plane after creating the
                                ResourceClaim.

                                Exactly one of ResourceClaimName and ResourceClaimTemplateName must
                                be set.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      resources:
                        description: |-
                          Resources is the total amount of CPU and Memory resources required by all
                          containers in the pod. It supports specifying Requests and Limits for
                          "cpu", "memory" and "hugepages-" resource names only. ResourceClaims are not supported.

                          This field enables fine-grained control over resource allocation for the
                          entire pod, allowing resource sharing among containers in a pod.

                          This is an alpha field and requires enabling the PodLevelResources feature
                          gate.
                        properties:
                          claims:
                            description: |-
                              Claims lists the names of resources, defined in spec.resourceClaims,
                              that are used by this container.

                              This field depends on the
                              DynamicResourceAllocation feature gate.

                              This field is immutable. It can only be set for containers.
                            items:
                              description: ResourceClaim references one entry in PodSpec.ResourceClaims.
                              properties:
                                name:
                                  description: |-
                                    Name must match the name of one entry in pod.spec.resourceClaims of
                                    the Pod where this field is used. It makes that resource available
                                    inside a container.
                                  type: string
                                request:
                                  description: |-
                                    Request is the name chosen for a request in the referenced claim.
                                    If empty, everything from the claim is made available, otherwise
                                    only the result of this request.
                                  type: string
                              required:
                              - name
                              type: object
                            type: array
                            x-kubernetes-list-map-keys:
                            - name
                            x-kubernetes-list-type: map
                          limits:
                            additionalProperties:
                              anyOf:
                              - type: integer
                              - type: string
                              pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                              x-kubernetes-int-or-string: true
                            description: |-
                              Limits describes the maximum amount of compute resources allowed.
                              More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                            type: object
                          requests:
                            additionalProperties:
                              anyOf:
                              - type: integer
                              - type: string
                              pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                              x-kubernetes-int-or-string: true
                            description: |-
                              Requests describes the minimum amount of compute resources required.
                              If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                              otherwise to an implementation-defined value. Requests cannot exceed Limits.
                              More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                            type: object
                        type: object
                      restartPolicy:
                        description: |-
                          Restart policy for all containers within the pod.
                          One of Always, OnFailure, Never. In some contexts, only a subset of those values may be permitted.
                          Default to Always.
                          More info: https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#restart-policy
                        type: string
                      runtimeClassName:
                        description: |-
                          RuntimeClassName refers to a RuntimeClass object in the node.k8s.io group, which should be used
                          to run this pod.  If no RuntimeClass resource matches the named class, the pod will not be run.
                          If unset or empty, the "legacy" RuntimeClass will be used, which is an implicit class with an
                          empty definition that uses the default runtime handler.
                          More info: https://git.k8s.io/enhancements/keps/sig-node/585-runtime-class
                        type: string
                      schedulerName:
                        description: |-
                          If specified, the pod will be dispatched by specified scheduler.
                          If not specified, the pod will be dispatched by default scheduler.
                        type: string
                      schedulingGates:
                        description: |-
                          SchedulingGates is an opaque list of values that if specified will block scheduling the pod.
                          If schedulingGates is not empty, the pod will stay in the SchedulingGated state and the
                          scheduler will not attempt to schedule the pod.

                          SchedulingGates can only be set at pod creation time, and be removed only afterwards.
                        items:
                          description: PodSchedulingGate is associated to a Pod to
                            guard its scheduling.
                          properties:
                            name:
                              description: |-
                                Name of the scheduling gate.
                                Each scheduling gate must have a unique name field.
                              type: string
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      schedulingGroup:
                        description: |-
                          SchedulingGroup provides a reference to the immediate scheduling runtime
                          grouping object that this Pod belongs to.
                          This field is used by the scheduler to identify the group and apply the
                          correct group scheduling policies. The association with a group also
                          impacts other lifecycle aspects of a Pod that are relevant in a wider context
                          of scheduling like preemption, resource attachment, etc. If not specified,
                          the Pod is treated as a single unit in all of these aspects.
                          The group object referenced by this field may not exist at the time the
                          Pod is created.
                          This field is immutable, but a group object with the same name may be
                          recreated with different policies. Doing this during pod scheduling
                          may result in the placement not conforming to the expected policies.
                        properties:
                          podGroupName:
                            description: |-
                              PodGroupName specifies the name of the standalone PodGroup object
                              that represents the runtime instance of this group.
                              Must be a DNS subdomain.
                            type: string
                        type: object
                      securityContext:
                        description: |-
                          SecurityContext holds pod-level security attributes and common container settings.
                          Optional: Defaults to empty.  See type description for default values of each field.
                        properties:
                          appArmorProfile:
                            description: |-
                              appArmorProfile is the AppArmor options to use by the containers in this pod.
                              Note that this field cannot be set when spec.os.name is windows.
                            properties:
                              localhostProfile:
                                description: |-
                                  localhostProfile indicates a profile loaded on the node that should be used.
                                  The profile must be preconfigured on the node to work.
                                  Must match the loaded name of the profile.
                                  Must be set if and only if type is "Localhost".
                                type: string
                              type:
                                description: |-
                                  type indicates which kind of AppArmor profile will be applied.
                                  Valid options are:
                                    Localhost - a profile pre-loaded on the node.
                                    RuntimeDefault - the container runtime's default profile.
                                    Unconfined - no AppArmor enforcement.
                                type: string
                            required:
                            - type
                            type: object
                          fsGroup:
                            description: |-
                              A special supplemental group that applies to all containers in a pod.
                              Some volume types allow the Kubelet to change the ownership of that volume
                              to be owned by the pod:

                              1. The owning GID will be the FSGroup
                              2. The setgid bit is set (new files created in the volume will be owned by FSGroup)
                              3. The permission bits are OR'd with rw-rw----

                              If unset, the Kubelet will not modify the ownership and permissions of any volume.
                              Note that this field cannot be set when spec.os.name is windows.
                            format: int64
                            type: integer
                          fsGroupChangePolicy:
                            description: |-
                              fsGroupChangePolicy defines behavior of changing ownership and permission of the volume
                              before being exposed inside Pod. This field will only apply to
                              volume types which support fsGroup based ownership(and permissions).
                              It will have no effect on ephemeral volume types such as: secret, configmaps
                              and emptydir.
                              Valid values are "OnRootMismatch" and "Always". If not specified, "Always" is used.
                              Note that this field cannot be set when spec.os.name is windows.
                            type: string
                          runAsGroup:
                            description: |-
                              The GID to run the entrypoint of the container process.
                              Uses runtime default if unset.
                              May also be set in SecurityContext.  If set in both SecurityContext and
                              PodSecurityContext, the value specified in SecurityContext takes precedence
                              for that container.
                              Note that this field cannot be set when spec.os.name is windows.
                            format: int64
                            type: integer
                          runAsNonRoot:
                            description: |-
                              Indicates that the container must run as a non-root user.
                              If true, the Kubelet will validate the image at runtime to ensure that it
                              does not run as UID 0 (root) and fail to start the container if it does.
                              If unset or false, no such validation will be performed.
                              May also be set in SecurityContext.  If set in both SecurityContext and
                              PodSecurityContext, the value specified in SecurityContext takes precedence.
                            type: boolean
                          runAsUser:
                            description: |-
                              The UID to run the entrypoint of the container process.
                              Defaults to user specified in image metadata if unspecified.
                              May also be set in SecurityContext.  If set in both SecurityContext and
                              PodSecurityContext, the value specified in SecurityContext takes precedence
                              for that container.
                              Note that this field cannot be set when spec.os.name is windows.
                            format: int64
                            type: integer
                          seLinuxChangePolicy:
                            description: |-
                              seLinuxChangePolicy defines how the container's SELinux label is applied to all volumes used by the Pod.
                              It has no effect on nodes that do not support SELinux or to volumes does not support SELinux.
                              Valid values are "MountOption" and "Recursive".

                              "Recursive" means relabeling of all files on all Pod volumes by the container runtime.
                              This may be slow for large volumes, but allows mixing privileged and unprivileged Pods sharing the same volume on the same node.

                              "MountOption" mounts all eligible Pod volumes with `-o context` mount option.
                              This requires all Pods that share the same volume to use the same SELinux label.
                              It is not possible to share the same volume among privileged and unprivileged Pods.
                              Eligible volumes are in-tree FibreChannel and iSCSI volumes, and all CSI volumes
                              whose CSI driver announces SELinux support by setting spec.seLinuxMount: true in their
                              CSIDriver instance. Other volumes are always re-labelled recursively.

                              If not specified, "MountOption" is used.

                              This field affects only Pods that have SELinux label set, either in PodSecurityContext or in SecurityContext of all containers.

                              All Pods that use the same volume should use the same seLinuxChangePolicy, otherwise some pods can get stuck in ContainerCreating state.
                              Note that this field cannot be set when spec.os.name is windows.
                            type: string
                          seLinuxOptions:
                            description: |-
                              The SELinux context to be applied to all containers.
                              If unspecified, the container runtime will allocate a random SELinux context for each
                              container.  May also be set in SecurityContext.  If set in
                              both SecurityContext and PodSecurityContext, the value specified in SecurityContext
                              takes precedence for that container.
                              Note that this field cannot be set when spec.os.name is windows.
                            properties:
                              level:
                                description: Level is SELinux level label that applies
                                  to the container.
                                type: string
                              role:
                                description: Role is a SELinux role label that applies
                                  to the container.
                                type: string
                              type:
                                description: Type is a SELinux type label that applies
                                  to the container.
                                type: string
                              user:
                                description: User is a SELinux user label that applies
                                  to the container.
                                type: string
                            type: object
                          seccompProfile:
                            description: |-
                              The seccomp options to use by the containers in this pod.
                              Note that this field cannot be set when spec.os.name is windows.
                            properties:
                              localhostProfile:
                                description: |-
                                  localhostProfile indicates a profile defined in a file on the node should be used.
                                  The profile must be preconfigured on the node to work.
                                  Must be a descending path, relative to the kubelet's configured seccomp profile location.
                                  Must be set if type is "Localhost". Must NOT be set for any other type.
                                type: string
                              type:
                                description: |-
                                  type indicates which kind of seccomp profile will be applied.
                                  Valid options are:

                                  Localhost - a profile defined in a file on the node should be used.
                                  RuntimeDefault - the container runtime default profile should be used.
                                  Unconfined - no profile should be applied.
                                type: string
                            required:
                            - type
                            type: object
                          supplementalGroups:
                            description: |-
                              A list of groups applied to the first process run in each container, in
                              addition to the container's primary GID and fsGroup (if specified).  If
                              the SupplementalGroupsPolicy feature is enabled, the
                              supplementalGroupsPolicy field determines whether these are in addition
                              to or instead of any group memberships defined in the container image.
                              If unspecified, no additional groups are added, though group memberships
                              defined in the container image may still be used, depending on the
                              supplementalGroupsPolicy field.
                              Note that this field cannot be set when spec.os.name is windows.
                            items:
                              format: int64
                              type: integer
                            type: array
                            x-kubernetes-list-type: atomic
                          supplementalGroupsPolicy:
                            description: |-
                              Defines how supplemental groups of the first container processes are calculated.
                              Valid values are "Merge" and "Strict". If not specified, "Merge" is used.
                              (Alpha) Using the field requires the SupplementalGroupsPolicy feature gate to be enabled
                              and the container runtime must implement support for this feature.
                              Note that this field cannot be set when spec.os.name is windows.
                            type: string
                          sysctls:
                            description: |-
                              Sysctls hold a list of namespaced sysctls used for the pod. Pods with unsupported
                              sysctls (by the container runtime) might fail to launch.
                              Note that this field cannot be set when spec.os.name is windows.
                            items:
                              description: Sysctl defines a kernel parameter to be
                                set
                              properties:
                                name:
                                  description: Name of a property to set
                                  type: string
                                value:
                                  description: Value of a property to set
                                  type: string
                              required:
                              - name
                              - value
                              type: object
                            type: array
                            x-kubernetes-list-type: atomic
                          windowsOptions:
                            description: |-
                              The Windows specific settings applied to all containers.
                              If unspecified, the options within a container's SecurityContext will be used.
                              If set in both SecurityContext and PodSecurityContext, the value specified in SecurityContext takes precedence.
                              Note that this field cannot be set when spec.os.name is linux.
                            properties:
                              gmsaCredentialSpec:
                                description: |-
                                  GMSACredentialSpec is where the GMSA admission webhook
                                  (https://github.com/kubernetes-sigs/windows-gmsa) inlines the contents of the
                                  GMSA credential spec named by the GMSACredentialSpecName field.
                                type: string
                              gmsaCredentialSpecName:
                                description: GMSACredentialSpecName is the name of
                                  the GMSA credential spec to use.
                                type: string
                              hostProcess:
                                description: |-
                                  HostProcess determines if a container should be run as a 'Host Process' container.
                                  All of a Pod's containers must have the same effective HostProcess value
                                  (it is not allowed to have a mix of HostProcess containers and non-HostProcess containers).
                                  In addition, if HostProcess is true then HostNetwork must also be set to true.
                                type: boolean
                              runAsUserName:
                                description: |-
                                  The UserName in Windows to run the entrypoint of the container process.
                                  Defaults to the user specified in image metadata if unspecified.
                                  May also be set in PodSecurityContext. If set in both SecurityContext and
                                  PodSecurityContext, the value specified in SecurityContext takes precedence.
                                type: string
                            type: object
                        type: object
                      serviceAccount:
                        description: |-
                          DeprecatedServiceAccount is a deprecated alias for ServiceAccountName.
                          Deprecated: Use serviceAccountName instead.
                        type: string
                      serviceAccountName:
                        description: |-
                          ServiceAccountName is the name of the ServiceAccount to use to run this pod.
                          More info: https://kubernetes.io/docs/tasks/configure-pod-container/configure-service-account/
                        type: string
                      setHostnameAsFQDN:
                        description: |-
                          If true the pod's hostname will be configured as the pod's FQDN, rather than the leaf name (the default).
                          In Linux containers, this means setting the FQDN in the hostname field of the kernel (the nodename field of struct utsname).
                          In Windows containers, this means setting the registry value of hostname for the registry key HKEY_LOCAL_MACHINE\\SYSTEM\\CurrentControlSet\\Services\\Tcpip\\Parameters to FQDN.
                          If a pod does not have FQDN, this has no effect.
                          Default to false.
                        type: boolean
                      shareProcessNamespace:
                        description: |-
                          Share a single process namespace between all of the containers in a pod.
                          When this is set containers will be able to view and signal processes from other containers
                          in the same pod, and the first process in each container will not be assigned PID 1.
                          HostPID and ShareProcessNamespace cannot both be set.
                          Optional: Default to false.
                        type: boolean
                      subdomain:
                        description: |-
                          If specified, the fully qualified Pod hostname will be "<hostname>.<subdomain>.<pod namespace>.svc.<cluster domain>".
                          If not specified, the pod will not have a domainname at all.
                        type: string
                      terminationGracePeriodSeconds:
                        description: |-
                          Optional duration in seconds the pod needs to terminate gracefully. May be decreased in delete request.
                          Value must be non-negative integer. The value zero indicates stop immediately via
                          the kill signal (no opportunity to shut down).
                          If this value is nil, the default grace period will be used instead.
                          The grace period is the duration in seconds after the processes running in the pod are sent
                          a termination signal and the time when the processes are forcibly halted with a kill signal.
                          Set this value longer than the expected cleanup time for your process.
                          Defaults to 30 seconds.
                        format: int64
                        type: integer
                      tolerations:
                        description: If specified, the pod's tolerations.
                        items:
                          description: |-
                            The pod this Toleration is attached to tolerates any taint that matches
                            the triple <key,value,effect> using the matching operator <operator>.
                          properties:
                            effect:
                              description: |-
                                Effect indicates the taint effect to match. Empty means match all taint effects.
                                When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                              type: string
                            key:
                              description: |-
                                Key is the taint key that the toleration applies to. Empty means match all taint keys.
                                If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                              type: string
                            operator:
                              description: |-
                                Operator represents a key's relationship to the value.
                                Valid operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                                Exists is equivalent to wildcard for value, so that a pod can
                                tolerate all taints of a particular category.
                                Lt and Gt perform numeric comparisons (requires feature gate TaintTolerationComparisonOperators).
                              type: string
                            tolerationSeconds:
                              description: |-
                                TolerationSeconds represents the period of time the toleration (which must be
                                of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                                it is not set, which means tolerate the taint forever (do not evict). Zero and
                                negative values will be treated as 0 (evict immediately) by the system.
                              format: int64
                              type: integer
                            value:
                              description: |-
                                Value is the taint value the toleration matches to.
                                If the operator is Exists, the value should be empty, otherwise just a regular string.
                              type: string
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      topologySpreadConstraints:
                        description: |-
                          TopologySpreadConstraints describes how a group of pods ought to spread across topology
                          domains. Scheduler will schedule pods in a way which abides by the constraints.
                          All topologySpreadConstraints are ANDed.
                        items:
                          description: TopologySpreadConstraint specifies how to spread
                            matching pods among the given topology.
                          properties:
                            labelSelector:
                              description: |-
                                LabelSelector is used to find matching pods.
                                Pods that match this label selector are counted to determine the number of pods
                                in their corresponding topology domain.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            matchLabelKeys:
                              description: |-
                                MatchLabelKeys is a set of pod label keys to select the pods over which
                                spreading will be calculated. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are ANDed with labelSelector
                                to select the group of existing pods over which spreading will be calculated
                                for the incoming pod. The same key is forbidden to exist in both MatchLabelKeys and LabelSelector.
                                MatchLabelKeys cannot be set when LabelSelector isn't set.
                                Keys that don't exist in the incoming pod labels will
                                be ignored. A null or empty list means only match against labelSelector.

                                This is a beta field and requires the MatchLabelKeysInPodTopologySpread feature gate to be enabled (enabled by default).
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            maxSkew:
                              description: |-
                                MaxSkew describes the degree to which pods may be unevenly distributed.
                                When `whenUnsatisfiable=DoNotSchedule`, it is the maximum permitted difference
                                between the number of matching pods in the target topology and the global minimum.
                                The global minimum is the minimum number of matching pods in an eligible domain
                                or zero if the number of eligible domains is less than MinDomains.
                                For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                                labelSelector spread as 2/2/1:
                                In this case, the global minimum is 1.
                                | zone1 | zone2 | zone3 |
                                |  P P  |  P P  |   P   |
                                - if MaxSkew is 1, incoming pod can only be scheduled to zone3 to become 2/2/2;
                                scheduling it onto zone1(zone2) would make the ActualSkew(3-1) on zone1(zone2)
                                violate MaxSkew(1).
                                - if MaxSkew is 2, incoming pod can be scheduled onto any zone.
                                When `whenUnsatisfiable=ScheduleAnyway`, it is used to give higher precedence
                                to topologies that satisfy it.
                                It's a required field. Default value is 1 and 0 is not allowed.
                              format: int32
                              type: integer
                            minDomains:
                              description: |-
                                MinDomains indicates a minimum number of eligible domains.
                                When the number of eligible domains with matching topology keys is less than minDomains,
                                Pod Topology Spread treats "global minimum" as 0, and then the calculation of Skew is performed.
                                And when the number of eligible domains with matching topology keys equals or greater than minDomains,
                                this value has no effect on scheduling.
                                As a result, when the number of eligible domains is less than minDomains,
                                scheduler won't schedule more than maxSkew Pods to those domains.
                                If value is nil, the constraint behaves as if MinDomains is equal to 1.
                                Valid values are integers greater than 0.
                                When value is not nil, WhenUnsatisfiable must be DoNotSchedule.

                                For example, in a 3-zone cluster, MaxSkew is set to 2, MinDomains is set to 5 and pods with the same
                                labelSelector spread as 2/2/2:
                                | zone1 | zone2 | zone3 |
                                |  P P  |  P P  |  P P  |
                                The number of domains is less than 5(MinDomains), so "global minimum" is treated as 0.
                                In this situation, new pod with the same labelSelector cannot be scheduled,
                                because computed skew will be 3(3 - 0) if new Pod is scheduled to any of the three zones,
                                it will violate MaxSkew.
                              format: int32
                              type: integer
                            nodeAffinityPolicy:
                              description: |-
                                NodeAffinityPolicy indicates how we will treat Pod's nodeAffinity/nodeSelector
                                when calculating pod topology spread skew. Options are:
                                - Honor: only nodes matching nodeAffinity/nodeSelector are included in the calculations.
                                - Ignore: nodeAffinity/nodeSelector are ignored. All nodes are included in the calculations.

                                If this value is nil, the behavior is equivalent to the Honor policy.
                              type: string
                            nodeTaintsPolicy:
                              description: |-
                                NodeTaintsPolicy indicates how we will treat node taints when calculating
                                pod topology spread skew. Options are:
                                - Honor: nodes without taints, along with tainted nodes for which the incoming pod
                                has a toleration, are included.
                                - Ignore: node taints are ignored. All nodes are included.

                                If this value is nil, the behavior is equivalent to the Ignore policy.
                              type: string
                            topologyKey:
                              description: |-
                                TopologyKey is the key of node labels. Nodes that have a label with this key
                                and identical values are considered to be in the same topology.
                                We consider each <key, value> as a "bucket", and try to put balanced number
                                of pods into each bucket.
                                We define a domain as a particular instance of a topology.
                                Also, we define an eligible domain as a domain whose nodes meet the requirements of
                                nodeAffinityPolicy and nodeTaintsPolicy.
                                e.g. If TopologyKey is "kubernetes.io/hostname", each Node is a domain of that topology.
                                And, if TopologyKey is "topology.kubernetes.io/zone", each zone is a domain of that topology.
                                It's a required field.
                              type: string
                            whenUnsatisfiable:
                              description: |-
                                WhenUnsatisfiable indicates how to deal with a pod if it doesn't satisfy
                                the spread constraint.
                                - DoNotSchedule (default) tells the scheduler not to schedule it.
                                - ScheduleAnyway tells the scheduler to schedule the pod in any location,
                                  but giving higher precedence to topologies that would help reduce the
                                  skew.
                                A constraint is considered "Unsatisfiable" for an incoming pod
                                if and only if every possible node assignment for that pod would violate
                                "MaxSkew" on some topology.
                                For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                                labelSelector spread as 3/1/1:
                                | zone1 | zone2 | zone3 |
                                | P P P |   P   |   P   |
                                If WhenUnsatisfiable is set to DoNotSchedule, incoming pod can only be scheduled
                                to zone2(zone3) to become 3/2/1(3/1/2) as ActualSkew(2-1) on zone2(zone3) satisfies
                                MaxSkew(1). In other words, the cluster can still be imbalanced, but scheduler
                                won't make it *more* imbalanced.
                                It's a required field.
                              type: string
                          required:
                          - maxSkew
                          - topologyKey
                          - whenUnsatisfiable
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - topologyKey
                        - whenUnsatisfiable
                        x-kubernetes-list-type: map
                      volumes:
                        description: |-
                          List of volumes that can be mounted by containers belonging to the pod.
                          More info: https://kubernetes.io/docs/concepts/storage/volumes
                        items:
                          description: Volume represents a named volume in a pod that
                            may be accessed by any container in the pod.
                          properties:
                            awsElasticBlockStore:
                              description: |-
                                awsElasticBlockStore represents an AWS Disk resource that is attached to a
                                kubelet's host machine and then exposed to the pod.
                                Deprecated: AWSElasticBlockStore is deprecated. All operations for the in-tree
                                awsElasticBlockStore type are redirected to the ebs.csi.aws.com CSI driver.
                                More info: https://kubernetes.io/docs/concepts/storage/volumes#awselasticblockstore
                              properties:
                                fsType:
                                  description: |-
                                    fsType is the filesystem type of the volume that you want to mount.
                                    Tip: Ensure that the filesystem type is supported by the host operating system.
                                    Examples: "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#awselasticblockstore
                                  type: string
                                partition:
                                  description: |-
                                    partition is the partition in the volume that you want to mount.
                                    If omitted, the default is to mount by volume name.
                                    Examples: For volume /dev/sda1, you specify the partition as "1".
                                    Similarly, the volume partition for /dev/sda is "0" (or you can leave the property empty).
                                  format: int32
                                  type: integer
                                readOnly:
                                  description: |-
                                    readOnly value true will force the readOnly setting in VolumeMounts.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#awselasticblockstore
                                  type: boolean
                                volumeID:
                                  description: |-
                                    volumeID is unique ID of the persistent disk resource in AWS (Amazon EBS volume).
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#awselasticblockstore
                                  type: string
                              required:
                              - volumeID
                              type: object
                            azureDisk:
                              description: |-
                                azureDisk represents an Azure Data Disk mount on the host and bind mount to the pod.
                                Deprecated: AzureDisk is deprecated. All operations for the in-tree azureDisk type
                                are redirected to the disk.csi.azure.com CSI driver.
                              properties:
                                cachingMode:
                                  description: 'cachingMode is the Host Caching mode:
                                    None, Read Only, Read Write.'
                                  type: string
                                diskName:
                                  description: diskName is the Name of the data disk
                                    in the blob storage
                                  type: string
                                diskURI:
                                  description: diskURI is the URI of data disk in
                                    the blob storage
                                  type: string
                                fsType:
                                  default: ext4
                                  description: |-
                                    fsType is Filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                  type: string
                                kind:
                                  description: 'kind expected values are Shared: multiple
                                    blob disks per storage account  Dedicated: single
                                    blob disk per storage account  Managed: azure
                                    managed data disk (only in managed availability
                                    set). defaults to shared'
                                  type: string
                                readOnly:
                                  default: false
                                  description: |-
                                    readOnly Defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                  type: boolean
                              required:
                              - diskName
                              - diskURI
                              type: object
                            azureFile:
                              description: |-
                                azureFile represents an Azure File Service mount on the host and bind mount to the pod.
                                Deprecated: AzureFile is deprecated. All operations for the in-tree azureFile type
                                are redirected to the file.csi.azure.com CSI driver.
                              properties:
                                readOnly:
                                  description: |-
                                    readOnly defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                  type: boolean
                                secretName:
                                  description: secretName is the  name of secret that
                                    contains Azure Storage Account Name and Key
                                  type: string
                                shareName:
                                  description: shareName is the azure share Name
                                  type: string
                              required:
                              - secretName
                              - shareName
                              type: object
                            cephfs:
                              description: |-
                                cephFS represents a Ceph FS mount on the host that shares a pod's lifetime.
                                Deprecated: CephFS is deprecated and the in-tree cephfs type is no longer supported.
                              properties:
                                monitors:
                                  description: |-
                                    monitors is Required: Monitors is a collection of Ceph monitors
                                    More info: https://examples.k8s.io/volumes/cephfs/README.md#how-to-use-it
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                path:
                                  description: 'path is Optional: Used as the mounted
                                    root, rather than the full Ceph tree, default
                                    is /'
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly is Optional: Defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                    More info: https://examples.k8s.io/volumes/cephfs/README.md#how-to-use-it
                                  type: boolean
                                secretFile:
                                  description: |-
                                    secretFile is Optional: SecretFile is the path to key ring for User, default is /etc/ceph/user.secret
                                    More info: https://examples.k8s.io/volumes/cephfs/README.md#how-to-use-it
                                  type: string
                                secretRef:
                                  description: |-
                                    secretRef is Optional: SecretRef is reference to the authentication secret for User, default is empty.
                                    More info: https://examples.k8s.io/volumes/cephfs/README.md#how-to-use-it
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                                user:
                                  description: |-
                                    user is optional: User is the rados user name, default is admin
                                    More info: https://examples.k8s.io/volumes/cephfs/README.md#how-to-use-it
                                  type: string
                              required:
                              - monitors
                              type: object
                            cinder:
                              description: |-
                                cinder represents a cinder volume attached and mounted on kubelets host machine.
                                Deprecated: Cinder is deprecated. All operations for the in-tree cinder type
                                are redirected to the cinder.csi.openstack.org CSI driver.
                                More info: https://examples.k8s.io/mysql-cinder-pd/README.md
                              properties:
                                fsType:
                                  description: |-
                                    fsType is the filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Examples: "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                    More info: https://examples.k8s.io/mysql-cinder-pd/README.md
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                    More info: https://examples.k8s.io/mysql-cinder-pd/README.md
                                  type: boolean
                                secretRef:
                                  description: |-
                                    secretRef is optional: points to a secret object containing parameters used to connect
                                    to OpenStack.
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                                volumeID:
                                  description: |-
                                    volumeID used to identify the volume in cinder.
                                    More info: https://examples.k8s.io/mysql-cinder-pd/README.md
                                  type: string
                              required:
                              - volumeID
                              type: object
                            configMap:
                              description: configMap represents a configMap that should
                                populate this volume
                              properties:
                                defaultMode:
                                  description: |-
                                    defaultMode is optional: mode bits used to set permissions on created files by default.
                                    Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                    YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                    Defaults to 0644.
                                    Directories within the path are not affected by this setting.
                                    This might be in conflict with other options that affect the file
                                    mode, like fsGroup, and the result can be other mode bits set.
                                  format: int32
                                  type: integer
                                defaultUser:
                                  description: |-
                                    defaultUser is Optional: The owner UID of the created files by default.
                                    The defaultUser field is only used as a fallback when the item-level user field is unset.
                                    (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                  format: int64
                                  type: integer
                                items:
                                  description: |-
                                    items if unspecified, each key-value pair in the Data field of the referenced
                                    ConfigMap will be projected into the volume as a file whose name is the
                                    key and content is the value. If specified, the listed keys will be
                                    projected into the specified paths, and unlisted keys will not be
                                    present. If a key is specified which is not present in the ConfigMap,
                                    the volume setup will error unless it is marked optional. Paths must be
                                    relative and may not contain the '..' path or start with '..'.
                                  items:
                                    description: Maps a string key to a path within
                                      a volume.
                                    properties:
                                      key:
                                        description: key is the key to project.
                                        type: string
                                      mode:
                                        description: |-
                                          mode is Optional: mode bits used to set permissions on this file.
                                          Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                          YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                          If not specified, the volume defaultMode will be used.
                                          This might be in conflict with other options that affect the file
                                          mode, like fsGroup, and the result can be other mode bits set.
                                        format: int32
                                        type: integer
                                      path:
                                        description: |-
                                          path is the relative path of the file to map the key to.
                                          May not be an absolute path.
                                          May not contain the path element '..'.
                                          May not start with the string '..'.
                                        type: string
                                      user:
                                        description: |-
                                          user is Optional: The owner UID of the created file.
                                          If specified, the item-level user field takes precedence over defaultUser.
                                          (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                        format: int64
                                        type: integer
                                    required:
                                    - key
                                    - path
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                name:
                                  default: ""
                                  description: |-
                                    Name of the referent.
                                    This field is effectively required, but due to backwards compatibility is
                                    allowed to be empty. Instances of this type with an empty value here are
                                    almost certainly wrong.
                                    More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                  type: string
                                optional:
                                  description: optional specify whether the ConfigMap
                                    or its keys must be defined
                                  type: boolean
                              type: object
                              x-kubernetes-map-type: atomic
                            csi:
                              description: csi (Container Storage Interface) represents
                                ephemeral storage that is handled by certain external
                                CSI drivers.
                              properties:
                                driver:
                                  description: |-
                                    driver is the name of the CSI driver that handles this volume.
                                    Consult with your admin for the correct name as registered in the cluster.
                                  type: string
                                fsType:
                                  description: |-
                                    fsType to mount. Ex. "ext4", "xfs", "ntfs".
                                    If not provided, the empty value is passed to the associated CSI driver
                                    which will determine the default filesystem to apply.
                                  type: string
                                nodePublishSecretRef:
                                  description: |-
                                    nodePublishSecretRef is a reference to the secret object containing
                                    sensitive information to pass to the CSI driver to complete the CSI
                                    NodePublishVolume and NodeUnpublishVolume calls.
                                    This field is optional, and  may be empty if no secret is required. If the
                                    secret object contains more than one secret, all secret references are passed.
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                                readOnly:
                                  description: |-
                                    readOnly specifies a read-only configuration for the volume.
                                    Defaults to false (read/write).
                                  type: boolean
                                volumeAttributes:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    volumeAttributes stores driver-specific properties that are passed to the CSI
                                    driver. Consult your driver's documentation for supported values.
                                  type: object
                              required:
                              - driver
                              type: object
                            downwardAPI:
                              description: downwardAPI represents downward API about
                                the pod that should populate this volume
                              properties:
                                defaultMode:
                                  description: |-
                                    Optional: mode bits to use on created files by default. Must be a
                                    Optional: mode bits used to set permissions on created files by default.
                                    Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                    YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                    Defaults to 0644.
                                    Directories within the path are not affected by this setting.
                                    This might be in conflict with other options that affect the file
                                    mode, like fsGroup, and the result can be other mode bits set.
                                  format: int32
                                  type: integer
                                defaultUser:
                                  description: |-
                                    defaultUser is Optional: The owner UID of the created files by default.
                                    The defaultUser field is only used as a fallback when the item-level user field is unset.
                                    (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                  format: int64
                                  type: integer
                                items:
                                  description: Items is a list of downward API volume
                                    file
                                  items:
                                    description: DownwardAPIVolumeFile represents
                                      information to create the file containing the
                                      pod field
                                    properties:
                                      fieldRef:
                                        description: 'Required: Selects a field of
                                          the pod: only annotations, labels, name,
                                          namespace and uid are supported.'
                                        properties:
                                          apiVersion:
                                            description: Version of the schema the
                                              FieldPath is written in terms of, defaults
                                              to "v1".
                                            type: string
                                          fieldPath:
                                            description: Path of the field to select
                                              in the specified API version.
                                            type: string
                                        required:
                                        - fieldPath
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      mode:
                                        description: |-
                                          Optional: mode bits used to set permissions on this file, must be an octal value
                                          between 0000 and 0777 or a decimal value between 0 and 511.
                                          YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                          If not specified, the volume defaultMode will be used.
                                          This might be in conflict with other options that affect the file
                                          mode, like fsGroup, and the result can be other mode bits set.
                                        format: int32
                                        type: integer
                                      path:
                                        description: 'Required: Path is  the relative
                                          path name of the file to be created. Must
                                          not be absolute or contain the ''..'' path.
                                          Must be utf-8 encoded. The first item of
                                          the relative path must not start with ''..'''
                                        type: string
                                      resourceFieldRef:
                                        description: |-
                                          Selects a resource of the container: only resources limits and requests
                                          (limits.cpu, limits.memory, requests.cpu and requests.memory) are currently supported.
                                        properties:
                                          containerName:
                                            description: 'Container name: required
                                              for volumes, optional for env vars'
                                            type: string
                                          divisor:
                                            anyOf:
                                            - type: integer
                                            - type: string
                                            description: Specifies the output format
                                              of the exposed resources, defaults to
                                              "1"
                                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                            x-kubernetes-int-or-string: true
                                          resource:
                                            description: 'Required: resource to select'
                                            type: string
                                        required:
                                        - resource
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      user:
                                        description: |-
                                          user is Optional: The owner UID of the created file.
                                          If specified, the item-level user field takes precedence over defaultUser.
                                          (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                        format: int64
                                        type: integer
                                    required:
                                    - path
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            emptyDir:
                              description: |-
                                emptyDir represents a temporary directory that shares a pod's lifetime.
                                More info: https://kubernetes.io/docs/concepts/storage/volumes#emptydir
                              properties:
                                medium:
                                  description: |-
                                    medium represents what type of storage medium should back this directory.
                                    The default is "" which means to use the node's default medium.
                                    Must be an empty string (default) or Memory.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#emptydir
                                  type: string
                                mode:
                                  description: |-
                                    mode specifies the permission bits for the emptyDir directory, in numeric
                                    notation (e.g., 0755, 01777). Must be a value between 0000 and 01777.
                                    If not specified, defaults to 0777.
                                    This might be in conflict with other options that affect the file
                                    mode, like fsGroup. If fsGroup is specified, the fsGroup permissions
                                    will override the mode specified here.
                                    This field has no effect on Windows.
                                    This field is alpha and requires EmptyDirVolumeMode featuregate to be enabled.
                                  format: int32
                                  type: integer
                                sizeLimit:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  description: |-
                                    sizeLimit is the total amount of local storage required for this EmptyDir volume.
                                    The size limit is also applicable for memory medium.
                                    The maximum usage on memory medium EmptyDir would be the minimum value between
                                    the SizeLimit specified here and the sum of memory limits of all containers in a pod.
                                    The default is nil which means that the limit is undefined.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#emptydir
                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  x-kubernetes-int-or-string: true
                              type: object
                            ephemeral:
                              description: |-
                                ephemeral represents a volume that is handled by a cluster storage driver.
                                The volume's lifecycle is tied to the pod that defines it - it will be created before the pod starts,
                                and deleted when the pod is removed.

                                Use this if:
                                a) the volume is only needed while the pod runs,
                                b) features of normal volumes like restoring from snapshot or capacity
                                   tracking are needed,
                                c) the storage driver is specified through a storage class, and
                                d) the storage driver supports dynamic volume provisioning through
                                   a PersistentVolumeClaim (see EphemeralVolumeSource for more
                                   information on the connection between this volume type
                                   and PersistentVolumeClaim).

                                Use PersistentVolumeClaim or one of the vendor-specific
                                APIs for volumes that persist for longer than the lifecycle
                                of an individual pod.

                                Use CSI for light-weight local ephemeral volumes if the CSI driver is meant to
                                be used that way - see the documentation of the driver for
                                more information.

                                A pod can use both types of ephemeral volumes and
                                persistent volumes at the same time.
                              properties:
                                volumeClaimTemplate:
                                  description: |-
                                    Will be used to create a stand-alone PVC to provision the volume.
                                    The pod in which this EphemeralVolumeSource is embedded will be the
                                    owner of the PVC, i.e. the PVC will be deleted together with the
                                    pod.  The name of the PVC will be `<pod name>-<volume name>` where
                                    `<volume name>` is the name from the `PodSpec.Volumes` array
                                    entry. Pod validation will reject the pod if the concatenated name
                                    is not valid for a PVC (for example, too long).

                                    An existing PVC with that name that is not owned by the pod
                                    will *not* be used for the pod to avoid using an unrelated
                                    volume by mistake. Starting the pod is then blocked until
                                    the unrelated PVC is removed. If such a pre-created PVC is
                                    meant to be used by the pod, the PVC has to updated with an
                                    owner reference to the pod once the pod exists. Normally
                                    this should not be necessary, but it may be useful when
                                    manually reconstructing a broken cluster.

                                    This field is read-only and no changes will be made by Kubernetes
                                    to the PVC after it has been created.

                                    Required, must not be nil.
                                  properties:
                                    metadata:
                                      description: |-
                                        May contain labels and annotations that will be copied into the PVC
                                        when creating it. No other fields are allowed and will be rejected during
                                        validation.
                                      properties:
                                        annotations:
                                          additionalProperties:
                                            type: string
                                          type: object
                                        finalizers:
                                          items:
                                            type: string
                                          type: array
                                        labels:
                                          additionalProperties:
                                            type: string
                                          type: object
                                        name:
                                          type: string
                                        namespace:
                                          type: string
                                      type: object
                                    spec:
                                      description: |-
                                        The specification for the PersistentVolumeClaim. The entire content is
                                        copied unchanged into the PVC that gets created from this
                                        template. The same fields as in a PersistentVolumeClaim
                                        are also valid here.
                                      properties:
                                        accessModes:
                                          description: |-
                                            accessModes contains the desired access modes the volume should have.
                                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#access-modes-1
                                          items:
                                            type: string
                                          type: array
                                          x-kubernetes-list-type: atomic
                                        dataSource:
                                          description: |-
                                            dataSource field can be used to specify either:
                                            * An existing VolumeSnapshot object (snapshot.storage.k8s.io/VolumeSnapshot)
                                            * An existing PVC (PersistentVolumeClaim)
                                            If the provisioner or an external controller can support the specified data source,
                                            it will create a new volume based on the contents of the specified data source.
                                            dataSource contents will be copied to dataSourceRef, and dataSourceRef contents will be
                                            copied to dataSource when dataSourceRef.namespace is not specified.
                                            If the namespace is specified, then dataSourceRef will not be copied to dataSource.
                                          properties:
                                            apiGroup:
                                              description: |-
                                                APIGroup is the group for the resource being referenced.
                                                If APIGroup is not specified, the specified Kind must be in the core API group.
                                                For any other third-party types, APIGroup is required.
                                              type: string
                                            kind:
                                              description: Kind is the type of resource
                                                being referenced
                                              type: string
                                            name:
                                              description: Name is the name of resource
                                                being referenced
                                              type: string
                                          required:
                                          - kind
                                          - name
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        dataSourceRef:
                                          description: |-
                                            dataSourceRef specifies the object from which to populate the volume with data, if a non-empty
                                            volume is desired. This may be any object from a non-empty API group (non
                                            core object) or a PersistentVolumeClaim object.
                                            When this field is specified, volume binding will only succeed if the type of
                                            the specified object matches some installed volume populator or dynamic
                                            provisioner.
                                            This field will replace the functionality of the dataSource field and as such
                                            if both fields are non-empty, they must have the same value. For backwards
                                            compatibility, when namespace isn't specified in dataSourceRef,
                                            both fields (dataSource and dataSourceRef) will be set to the same
                                            value automatically if one of them is empty and the other is non-empty.
                                            When namespace is specified in dataSourceRef,
                                            dataSource isn't set to the same value and must be empty.
                                            There are three important differences between dataSource and dataSourceRef:
                                            * While dataSource only allows two specific types of objects, dataSourceRef
                                              allows any non-core object, as well as PersistentVolumeClaim objects.
                                            * While dataSource ignores disallowed values (dropping them), dataSourceRef
                                              preserves all values, and generates an error if a disallowed value is
                                              specified.
                                            * While dataSource only allows local objects, dataSourceRef allows objects
                                              in any namespaces.
                                            (Alpha) Using the namespace field of dataSourceRef requires the CrossNamespaceVolumeDataSource feature gate to be enabled.
                                          properties:
                                            apiGroup:
                                              description: |-
                                                APIGroup is the group for the resource being referenced.
                                                If APIGroup is not specified, the specified Kind must be in the core API group.
                                                For any other third-party types, APIGroup is required.
                                              type: string
                                            kind:
                                              description: Kind is the type of resource
                                                being referenced
                                              type: string
                                            name:
                                              description: Name is the name of resource
                                                being referenced
                                              type: string
                                            namespace:
                                              description: |-
                                                Namespace is the namespace of resource being referenced
                                                Note that when a namespace is specified, a gateway.networking.k8s.io/ReferenceGrant object is required in the referent namespace to allow that namespace's owner to accept the reference. See the ReferenceGrant documentation for details.
                                                (Alpha) This field requires the CrossNamespaceVolumeDataSource feature gate to be enabled.
                                              type: string
                                          required:
                                          - kind
                                          - name
                                          type: object
                                        resources:
                                          description: |-
                                            resources represents the minimum resources the volume should have.
                                            Users are allowed to specify resource requirements
                                            that are lower than previous value but must still be higher than capacity recorded in the
                                            status field of the claim.
                                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#resources
                                          properties:
                                            limits:
                                              additionalProperties:
                                                anyOf:
                                                - type: integer
                                                - type: string
                                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                                x-kubernetes-int-or-string: true
                                              description: |-
                                                Limits describes the maximum amount of compute resources allowed.
                                                More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                              type: object
                                            requests:
                                              additionalProperties:
                                                anyOf:
                                                - type: integer
                                                - type: string
                                                pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                                x-kubernetes-int-or-string: true
                                              description: |-
                                                Requests describes the minimum amount of compute resources required.
                                                If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                                                otherwise to an implementation-defined value. Requests cannot exceed Limits.
                                                More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                              type: object
                                          type: object
                                        selector:
                                          description: selector is a label query over
                                            volumes to consider for binding.
                                          properties:
                                            matchExpressions:
                                              description: matchExpressions is a list
                                                of label selector requirements. The
                                                requirements are ANDed.
                                              items:
                                                description: |-
                                                  A label selector requirement is a selector that contains values, a key, and an operator that
                                                  relates the key and values.
                                                properties:
                                                  key:
                                                    description: key is the label
                                                      key that the selector applies
                                                      to.
                                                    type: string
                                                  operator:
                                                    description: |-
                                                      operator represents a key's relationship to a set of values.
                                                      Valid operators are In, NotIn, Exists and DoesNotExist.
                                                    type: string
                                                  values:
                                                    description: |-
                                                      values is an array of string values. If the operator is In or NotIn,
                                                      the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                      the values array must be empty. This array is replaced during a strategic
                                                      merge patch.
                                                    items:
                                                      type: string
                                                    type: array
                                                    x-kubernetes-list-type: atomic
                                                required:
                                                - key
                                                - operator
                                                type: object
                                              type: array
                                              x-kubernetes-list-type: atomic
                                            matchLabels:
                                              additionalProperties:
                                                type: string
                                              description: |-
                                                matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                                map is equivalent to an element of matchExpressions, whose key field is "key", the
                                                operator is "In", and the values array contains only "value". The requirements are ANDed.
                                              type: object
                                          type: object
                                          x-kubernetes-map-type: atomic
                                        storageClassName:
                                          description: |-
                                            storageClassName is the name of the StorageClass required by the claim.
                                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#class-1
                                          type: string
                                        volumeAttributesClassName:
                                          description: |-
                                            volumeAttributesClassName may be used to set the VolumeAttributesClass used by this claim.
                                            If specified, the CSI driver will create or update the volume with the attributes defined
                                            in the corresponding VolumeAttributesClass. This has a different purpose than storageClassName,
                                            it can be changed after the claim is created. An empty string or nil value indicates that no
                                            VolumeAttributesClass will be applied to the claim. If the claim enters an Infeasible error state,
                                            this field can be reset to its previous value (including nil) to cancel the modification.
                                            If the resource referred to by volumeAttributesClass does not exist, this PersistentVolumeClaim will be
                                            set to a Pending state, as reflected by the modifyVolumeStatus field, until such as a resource
                                            exists.
                                            More info: https://kubernetes.io/docs/concepts/storage/volume-attributes-classes/
                                          type: string
                                        volumeMode:
                                          description: |-
                                            volumeMode defines what type of volume is required by the claim.
                                            Value of Filesystem is implied when not included in claim spec.
                                          type: string
                                        volumeName:
                                          description: volumeName is the binding reference
                                            to the PersistentVolume backing this claim.
                                          type: string
                                      type: object
                                  required:
                                  - spec
                                  type: object
                              type: object
                            fc:
                              description: fc represents a Fibre Channel resource
                                that is attached to a kubelet's host machine and then
                                exposed to the pod.
                              properties:
                                fsType:
                                  description: |-
                                    fsType is the filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                  type: string
                                lun:
                                  description: 'lun is Optional: FC target lun number'
                                  format: int32
                                  type: integer
                                readOnly:
                                  description: |-
                                    readOnly is Optional: Defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                  type: boolean
                                targetWWNs:
                                  description: 'targetWWNs is Optional: FC target
                                    worldwide names (WWNs)'
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                wwids:
                                  description: |-
                                    wwids Optional: FC volume world wide identifiers (wwids)
                                    Either wwids or combination of targetWWNs and lun must be set, but not both simultaneously.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            flexVolume:
                              description: |-
                                flexVolume represents a generic volume resource that is
                                provisioned/attached using an exec based plugin.
                                Deprecated: FlexVolume is deprecated. Consider using a CSIDriver instead.
                              properties:
                                driver:
                                  description: driver is the name of the driver to
                                    use for this volume.
                                  type: string
                                fsType:
                                  description: |-
                                    fsType is the filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs", "ntfs". The default filesystem depends on FlexVolume script.
                                  type: string
                                options:
                                  additionalProperties:
                                    type: string
                                  description: 'options is Optional: this field holds
                                    extra command options if any.'
                                  type: object
                                readOnly:
                                  description: |-
                                    readOnly is Optional: defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                  type: boolean
                                secretRef:
                                  description: |-
                                    secretRef is Optional: secretRef is reference to the secret object containing
                                    sensitive information to pass to the plugin scripts. This may be
                                    empty if no secret object is specified. If the secret object
                                    contains more than one secret, all secrets are passed to the plugin
                                    scripts.
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                              required:
                              - driver
                              type: object
                            flocker:
                              description: |-
                                flocker represents a Flocker volume attached to a kubelet's host machine. This depends on the Flocker control service being running.
                                Deprecated: Flocker is deprecated and the in-tree flocker type is no longer supported.
                              properties:
                                datasetName:
                                  description: |-
                                    datasetName is Name of the dataset stored as metadata -> name on the dataset for Flocker
                                    should be considered as deprecated
                                  type: string
                                datasetUUID:
                                  description: datasetUUID is the UUID of the dataset.
                                    This is unique identifier of a Flocker dataset
                                  type: string
                              type: object
                            gcePersistentDisk:
                              description: |-
                                gcePersistentDisk represents a GCE Disk resource that is attached to a
                                kubelet's host machine and then exposed to the pod.
                                Deprecated: GCEPersistentDisk is deprecated. All operations for the in-tree
                                gcePersistentDisk type are redirected to the pd.csi.storage.gke.io CSI driver.
                                More info: https://kubernetes.io/docs/concepts/storage/volumes#gcepersistentdisk
                              properties:
                                fsType:
                                  description: |-
                                    fsType is filesystem type of the volume that you want to mount.
                                    Tip: Ensure that the filesystem type is supported by the host operating system.
                                    Examples: "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#gcepersistentdisk
                                  type: string
                                partition:
                                  description: |-
                                    partition is the partition in the volume that you want to mount.
                                    If omitted, the default is to mount by volume name.
                                    Examples: For volume /dev/sda1, you specify the partition as "1".
                                    Similarly, the volume partition for /dev/sda is "0" (or you can leave the property empty).
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#gcepersistentdisk
                                  format: int32
                                  type: integer
                                pdName:
                                  description: |-
                                    pdName is unique name of the PD resource in GCE. Used to identify the disk in GCE.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#gcepersistentdisk
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly here will force the ReadOnly setting in VolumeMounts.
                                    Defaults to false.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#gcepersistentdisk
                                  type: boolean
                              required:
                              - pdName
                              type: object
                            gitRepo:
                              description: |-
                                gitRepo represents a git repository at a particular revision.
                                Deprecated: GitRepo is deprecated. To provision a container with a git repo, mount an
                                EmptyDir into an InitContainer that clones the repo using git, then mount the EmptyDir
                                into the Pod's container.
                              properties:
                                directory:
                                  description: |-
                                    directory is the target directory name.
                                    Must not contain or start with '..'.  If '.' is supplied, the volume directory will be the
                                    git repository.  Otherwise, if specified, the volume will contain the git repository in
                                    the subdirectory with the given name.
                                  type: string
                                repository:
                                  description: repository is the URL
                                  type: string
                                revision:
                                  description: revision is the commit hash for the
                                    specified revision.
                                  type: string
                              required:
                              - repository
                              type: object
                            glusterfs:
                              description: |-
                                glusterfs represents a Glusterfs mount on the host that shares a pod's lifetime.
                                Deprecated: Glusterfs is deprecated and the in-tree glusterfs type is no longer supported.
                              properties:
                                endpoints:
                                  description: endpoints is the endpoint name that
                                    details Glusterfs topology.
                                  type: string
                                path:
                                  description: |-
                                    path is the Glusterfs volume path.
                                    More info: https://examples.k8s.io/volumes/glusterfs/README.md#create-a-pod
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly here will force the Glusterfs volume to be mounted with read-only permissions.
                                    Defaults to false.
                                    More info: https://examples.k8s.io/volumes/glusterfs/README.md#create-a-pod
                                  type: boolean
                              required:
                              - endpoints
                              - path
                              type: object
                            hostPath:
                              description: |-
                                hostPath represents a pre-existing file or directory on the host
                                machine that is directly exposed to the container. This is generally
                                used for system agents or other privileged things that are allowed
                                to see the host machine. Most containers will NOT need this.
                                More info: https://kubernetes.io/docs/concepts/storage/volumes#hostpath
                              properties:
                                path:
                                  description: |-
                                    path of the directory on the host.
                                    If the path is a symlink, it will follow the link to the real path.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#hostpath
                                  type: string
                                type:
                                  description: |-
                                    type for HostPath Volume
                                    Defaults to ""
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#hostpath
                                  type: string
                              required:
                              - path
                              type: object
                            image:
                              description: |-
                                image represents an OCI object (a container image or artifact) pulled and mounted on the kubelet's host machine.
                                The volume is resolved at pod startup depending on which PullPolicy value is provided:

                                - Always: the kubelet always attempts to pull the reference. Container creation will fail If the pull fails.
                                - Never: the kubelet never pulls the reference and only uses a local image or artifact. Container creation will fail if the reference isn't present.
                                - IfNotPresent: the kubelet pulls if the reference isn't already present on disk. Container creation will fail if the reference isn't present and the pull fails.

                                The volume gets re-resolved if the pod gets deleted and recreated, which means that new remote content will become available on pod recreation.
                                A failure to resolve or pull the image during pod startup will block containers from starting and may add significant latency. Failures will be retried using normal volume backoff and will be reported on the pod reason and message.
                                The types of objects that may be mounted by this volume are defined by the container runtime implementation on a host machine and at minimum must include all valid types supported by the container image field.
                                The OCI object gets mounted in a single directory (spec.containers[*].volumeMounts.mountPath) by merging the manifest layers in the same way as for container images.
                                The volume will be mounted read-only (ro).
                                Sub path mounts for containers are not supported (spec.containers[*].volumeMounts.subpath) before 1.33.
                                The field spec.securityContext.fsGroupChangePolicy has no effect on this volume type.
                              properties:
                                pullPolicy:
                                  description: |-
                                    Policy for pulling OCI objects. Possible values are:
                                    Always: the kubelet always attempts to pull the reference. Container creation will fail If the pull fails.
                                    Never: the kubelet never pulls the reference and only uses a local image or artifact. Container creation will fail if the reference isn't present.
                                    IfNotPresent: the kubelet pulls if the reference isn't already present on disk. Container creation will fail if the reference isn't present and the pull fails.
                                    Defaults to Always if :latest tag is specified, or IfNotPresent otherwise.
                                  type: string
                                reference:
                                  description: |-
                                    Required: Image or artifact reference to be used.
                                    Behaves in the same way as pod.spec.containers[*].image.
                                    Pull secrets will be assembled in the same way as for the container image by looking up node credentials, SA image pull secrets, and pod spec image pull secrets.
                                    More info: https://kubernetes.io/docs/concepts/containers/images
                                    This field is optional to allow higher level config management to default or override
                                    container images in workload controllers like Deployments and StatefulSets.
                                  type: string
                              type: object
                            iscsi:
                              description: |-
                                iscsi represents an ISCSI Disk resource that is attached to a
                                kubelet's host machine and then exposed to the pod.
                                More info: https://kubernetes.io/docs/concepts/storage/volumes/#iscsi
                              properties:
                                chapAuthDiscovery:
                                  description: chapAuthDiscovery defines whether support
                                    iSCSI Discovery CHAP authentication
                                  type: boolean
                                chapAuthSession:
                                  description: chapAuthSession defines whether support
                                    iSCSI Session CHAP authentication
                                  type: boolean
                                fsType:
                                  description: |-
                                    fsType is the filesystem type of the volume that you want to mount.
                                    Tip: Ensure that the filesystem type is supported by the host operating system.
                                    Examples: "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#iscsi
                                  type: string
                                initiatorName:
                                  description: |-
                                    initiatorName is the custom iSCSI Initiator Name.
                                    If initiatorName is specified with iscsiInterface simultaneously, new iSCSI interface
                                    <target portal>:<volume name> will be created for the connection.
                                  type: string
                                iqn:
                                  description: iqn is the target iSCSI Qualified Name.
                                  type: string
                                iscsiInterface:
                                  default: default
                                  description: |-
                                    iscsiInterface is the interface Name that uses an iSCSI transport.
                                    Defaults to 'default' (tcp).
                                  type: string
                                lun:
                                  description: lun represents iSCSI Target Lun number.
                                  format: int32
                                  type: integer
                                portals:
                                  description: |-
                                    portals is the iSCSI Target Portal List. The portal is either an IP or ip_addr:port if the port
                                    is other than default (typically TCP ports 860 and 3260).
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                readOnly:
                                  description: |-
                                    readOnly here will force the ReadOnly setting in VolumeMounts.
                                    Defaults to false.
                                  type: boolean
                                secretRef:
                                  description: secretRef is the CHAP Secret for iSCSI
                                    target and initiator authentication
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                                targetPortal:
                                  description: |-
                                    targetPortal is iSCSI Target Portal. The Portal is either an IP or ip_addr:port if the port
                                    is other than default (typically TCP ports 860 and 3260).
                                  type: string
                              required:
                              - iqn
                              - lun
                              - targetPortal
                              type: object
                            name:
                              description: |-
                                name of the volume.
                                Must be a DNS_LABEL and unique within the pod.
                                More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                              type: string
                            nfs:
                              description: |-
                                nfs represents an NFS mount on the host that shares a pod's lifetime
                                More info: https://kubernetes.io/docs/concepts/storage/volumes#nfs
                              properties:
                                path:
                                  description: |-
                                    path that is exported by the NFS server.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#nfs
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly here will force the NFS export to be mounted with read-only permissions.
                                    Defaults to false.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#nfs
                                  type: boolean
                                server:
                                  description: |-
                                    server is the hostname or IP address of the NFS server.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#nfs
                                  type: string
                              required:
                              - path
                              - server
                              type: object
                            persistentVolumeClaim:
                              description: |-
                                persistentVolumeClaimVolumeSource represents a reference to a
                                PersistentVolumeClaim in the same namespace.
                                More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#persistentvolumeclaims
                              properties:
                                claimName:
                                  description: |-
                                    claimName is the name of a PersistentVolumeClaim in the same namespace as the pod using this volume.
                                    More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#persistentvolumeclaims
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly Will force the ReadOnly setting in VolumeMounts.
                                    Default false.
                                  type: boolean
                              required:
                              - claimName
                              type: object
                            photonPersistentDisk:
                              description: |-
                                photonPersistentDisk represents a PhotonController persistent disk attached and mounted on kubelets host machine.
                                Deprecated: PhotonPersistentDisk is deprecated and the in-tree photonPersistentDisk type is no longer supported.
                              properties:
                                fsType:
                                  description: |-
                                    fsType is the filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                  type: string
                                pdID:
                                  description: pdID is the ID that identifies Photon
                                    Controller persistent disk
                                  type: string
                              required:
                              - pdID
                              type: object
                            portworxVolume:
                              description: |-
                                portworxVolume represents a portworx volume attached and mounted on kubelets host machine.
                                Deprecated: PortworxVolume is deprecated. All operations for the in-tree portworxVolume type
                                are redirected to the pxd.portworx.com CSI driver.
                              properties:
                                fsType:
                                  description: |-
                                    fSType represents the filesystem type to mount
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs". Implicitly inferred to be "ext4" if unspecified.
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                  type: boolean
                                volumeID:
                                  description: volumeID uniquely identifies a Portworx
                                    volume
                                  type: string
                              required:
                              - volumeID
                              type: object
                            projected:
                              description: projected items for all in one resources
                                secrets, configmaps, and downward API
                              properties:
                                defaultMode:
                                  description: |-
                                    defaultMode are the mode bits used to set permissions on created files by default.
                                    Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                    YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                    Directories within the path are not affected by this setting.
                                    This might be in conflict with other options that affect the file
                                    mode, like fsGroup, and the result can be other mode bits set.
                                  format: int32
                                  type: integer
                                defaultUser:
                                  description: |-
                                    defaultUser is Optional: The owner UID of the created files by default.
                                    The defaultUser field is only used as a fallback when the item-level user field is unset.
                                    (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                  format: int64
                                  type: integer
                                sources:
                                  description: |-
                                    sources is the list of volume projections. Each entry in this list
                                    handles one source.
                                  items:
                                    description: |-
                                      Projection that may be projected along with other supported volume types.
                                      Exactly one of these fields must be set.
                                    properties:
                                      clusterTrustBundle:
                                        description: |-
                                          ClusterTrustBundle allows a pod to access the `.spec.trustBundle` field
                                          of ClusterTrustBundle objects in an auto-updating file.

                                          Alpha, gated by the ClusterTrustBundleProjection feature gate.

                                          ClusterTrustBundle objects can either be selected by name, or by the
                                          combination of signer name and a label selector.

                                          Kubelet performs aggressive normalization of the PEM contents written
                                          into the pod filesystem.  Esoteric PEM features such as inter-block
                                          comments and block headers are stripped.  Certificates are deduplicated.
                                          The ordering of certificates within the file is arbitrary, and Kubelet
                                          may change the order over time.
                                        properties:
                                          labelSelector:
                                            description: |-
                                              Select all ClusterTrustBundles that match this label selector.  Only has
                                              effect if signerName is set.  Mutually-exclusive with name.  If unset,
                                              interpreted as "match nothing".  If set but empty, interpreted as "match
                                              everything".
                                            properties:
                                              matchExpressions:
                                                description: matchExpressions is a
                                                  list of label selector requirements.
                                                  The requirements are ANDed.
                                                items:
                                                  description: |-
                                                    A label selector requirement is a selector that contains values, a key, and an operator that
                                                    relates the key and values.
                                                  properties:
                                                    key:
                                                      description: key is the label
                                                        key that the selector applies
                                                        to.
                                                      type: string
                                                    operator:
                                                      description: |-
                                                        operator represents a key's relationship to a set of values.
                                                        Valid operators are In, NotIn, Exists and DoesNotExist.
                                                      type: string
                                                    values:
                                                      description: |-
                                                        values is an array of string values. If the operator is In or NotIn,
                                                        the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                                        the values array must be empty. This array is replaced during a strategic
                                                        merge patch.
                                                      items:
                                                        type: string
                                                      type: array
                                                      x-kubernetes-list-type: atomic
                                                  required:
                                                  - key
                                                  - operator
                                                  type: object
                                                type: array
                                                x-kubernetes-list-type: atomic
                                              matchLabels:
                                                additionalProperties:
                                                  type: string
                                                description: |-
                                                  matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                                  map is equivalent to an element of matchExpressions, whose key field is "key", the
                                                  operator is "In", and the values array contains only "value". The requirements are ANDed.
                                                type: object
                                            type: object
                                            x-kubernetes-map-type: atomic
                                          name:
                                            description: |-
                                              Select a single ClusterTrustBundle by object name.  Mutually-exclusive
                                              with signerName and labelSelector.
                                            type: string
                                          optional:
                                            description: |-
                                              If true, don't block pod startup if the referenced ClusterTrustBundle(s)
                                              aren't available.  If using name, then the named ClusterTrustBundle is
                                              allowed not to exist.  If using signerName, then the combination of
                                              signerName and labelSelector is allowed to match zero
                                              ClusterTrustBundles.
                                            type: boolean
                                          path:
                                            description: Relative path from the volume
                                              root to write the bundle.
                                            type: string
                                          signerName:
                                            description: |-
                                              Select all ClusterTrustBundles that match this signer name.
                                              Mutually-exclusive with name.  The contents of all selected
                                              ClusterTrustBundles will be unified and deduplicated.
                                            type: string
                                          user:
                                            description: |-
                                              user is Optional: The owner UID of the created file.
                                              If specified, the item-level user field takes precedence over defaultUser.
                                              (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                            format: int64
                                            type: integer
                                        required:
                                        - path
                                        type: object
                                      configMap:
                                        description: configMap information about the
                                          configMap data to project
                                        properties:
                                          items:
                                            description: |-
                                              items if unspecified, each key-value pair in the Data field of the referenced
                                              ConfigMap will be projected into the volume as a file whose name is the
                                              key and content is the value. If specified, the listed keys will be
                                              projected into the specified paths, and unlisted keys will not be
                                              present. If a key is specified which is not present in the ConfigMap,
                                              the volume setup will error unless it is marked optional. Paths must be
                                              relative and may not contain the '..' path or start with '..'.
                                            items:
                                              description: Maps a string key to a
                                                path within a volume.
                                              properties:
                                                key:
                                                  description: key is the key to project.
                                                  type: string
                                                mode:
                                                  description: |-
                                                    mode is Optional: mode bits used to set permissions on this file.
                                                    Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                                    YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                                    If not specified, the volume defaultMode will be used.
                                                    This might be in conflict with other options that affect the file
                                                    mode, like fsGroup, and the result can be other mode bits set.
                                                  format: int32
                                                  type: integer
                                                path:
                                                  description: |-
                                                    path is the relative path of the file to map the key to.
                                                    May not be an absolute path.
                                                    May not contain the path element '..'.
                                                    May not start with the string '..'.
                                                  type: string
                                                user:
                                                  description: |-
                                                    user is Optional: The owner UID of the created file.
                                                    If specified, the item-level user field takes precedence over defaultUser.
                                                    (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                                  format: int64
                                                  type: integer
                                              required:
                                              - key
                                              - path
                                              type: object
                                            type: array
                                            x-kubernetes-list-type: atomic
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: optional specify whether
                                              the ConfigMap or its keys must be defined
                                            type: boolean
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      downwardAPI:
                                        description: downwardAPI information about
                                          the downwardAPI data to project
                                        properties:
                                          items:
                                            description: Items is a list of DownwardAPIVolume
                                              file
                                            items:
                                              description: DownwardAPIVolumeFile represents
                                                information to create the file containing
                                                the pod field
                                              properties:
                                                fieldRef:
                                                  description: 'Required: Selects
                                                    a field of the pod: only annotations,
                                                    labels, name, namespace and uid
                                                    are supported.'
                                                  properties:
                                                    apiVersion:
                                                      description: Version of the
                                                        schema the FieldPath is written
                                                        in terms of, defaults to "v1".
                                                      type: string
                                                    fieldPath:
                                                      description: Path of the field
                                                        to select in the specified
                                                        API version.
                                                      type: string
                                                  required:
                                                  - fieldPath
                                                  type: object
                                                  x-kubernetes-map-type: atomic
                                                mode:
                                                  description: |-
                                                    Optional: mode bits used to set permissions on this file, must be an octal value
                                                    between 0000 and 0777 or a decimal value between 0 and 511.
                                                    YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                                    If not specified, the volume defaultMode will be used.
                                                    This might be in conflict with other options that affect the file
                                                    mode, like fsGroup, and the result can be other mode bits set.
                                                  format: int32
                                                  type: integer
                                                path:
                                                  description: 'Required: Path is  the
                                                    relative path name of the file
                                                    to be created. Must not be absolute
                                                    or contain the ''..'' path. Must
                                                    be utf-8 encoded. The first item
                                                    of the relative path must not
                                                    start with ''..'''
                                                  type: string
                                                resourceFieldRef:
                                                  description: |-
                                                    Selects a resource of the container: only resources limits and requests
                                                    (limits.cpu, limits.memory, requests.cpu and requests.memory) are currently supported.
                                                  properties:
                                                    containerName:
                                                      description: 'Container name:
                                                        required for volumes, optional
                                                        for env vars'
                                                      type: string
                                                    divisor:
                                                      anyOf:
                                                      - type: integer
                                                      - type: string
                                                      description: Specifies the output
                                                        format of the exposed resources,
                                                        defaults to "1"
                                                      pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                                      x-kubernetes-int-or-string: true
                                                    resource:
                                                      description: 'Required: resource
                                                        to select'
                                                      type: string
                                                  required:
                                                  - resource
                                                  type: object
                                                  x-kubernetes-map-type: atomic
                                                user:
                                                  description: |-
                                                    user is Optional: The owner UID of the created file.
                                                    If specified, the item-level user field takes precedence over defaultUser.
                                                    (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                                  format: int64
                                                  type: integer
                                              required:
                                              - path
                                              type: object
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        type: object
                                      podCertificate:
                                        description: |-
                                          Projects an auto-rotating credential bundle (private key and certificate
                                          chain) that the pod can use either as a TLS client or server.

                                          Kubelet generates a private key and uses it to send a
                                          PodCertificateRequest to the named signer.  Once the signer approves the
                                          request and issues a certificate chain, Kubelet writes the key and
                                          certificate chain to the pod filesystem.  The pod does not start until
                                          certificates have been issued for each podCertificate projected volume
                                          source in its spec.

                                          Kubelet will begin trying to rotate the certificate at the time indicated
                                          by the signer using the PodCertificateRequest.Status.BeginRefreshAt
                                          timestamp.

                                          Kubelet can write a single file, indicated by the credentialBundlePath
                                          field, or separate files, indicated by the keyPath and
                                          certificateChainPath fields.

                                          The credential bundle is a single file in PEM format.  The first PEM
                                          entry is the private key (in PKCS#8 format), and the remaining PEM
                                          entries are the certificate chain issued by the signer (typically,
                                          signers will return their certificate chain in leaf-to-root order).

                                          Prefer using the credential bundle format, since your application code
                                          can read it atomically.  If you use keyPath and certificateChainPath,
                                          your application must make two separate file reads. If these coincide
                                          with a certificate rotation, it is possible that the private key and leaf
                                          certificate you read may not correspond to each other.  Your application
                                          will need to check for this condition, and re-read until they are
                                          consistent.

                                          The named signer controls chooses the format of the certificate it
                                          issues; consult the signer implementation's documentation to learn how to
                                          use the certificates it issues.
                                        properties:
                                          certificateChainPath:
                                            description: |-
                                              Write the certificate chain at this path in the projected volume.

                                              Most applications should use credentialBundlePath.  When using keyPath
                                              and certificateChainPath, your application needs to check that the key
                                              and leaf certificate are consistent, because it is possible to read the
                                              files mid-rotation.
                                            type: string
                                          credentialBundlePath:
                                            description: |-
                                              Write the credential bundle at this path in the projected volume.

                                              The credential bundle is a single file that contains multiple PEM blocks.
                                              The first PEM block is a PRIVATE KEY block, containing a PKCS#8 private
                                              key.

                                              The remaining blocks are CERTIFICATE blocks, containing the issued
                                              certificate chain from the signer (leaf and any intermediates).

                                              Using credentialBundlePath lets your Pod's application code make a single
                                              atomic read that retrieves a consistent key and certificate chain.  If you
                                              project them to separate files, your application code will need to
                                              additionally check that the leaf certificate was issued to the key.
                                            type: string
                                          keyPath:
                                            description: |-
                                              Write the key at this path in the projected volume.

                                              Most applications should use credentialBundlePath.  When using keyPath
                                              and certificateChainPath, your application needs to check that the key
                                              and leaf certificate are consistent, because it is possible to read the
                                              files mid-rotation.
                                            type: string
                                          keyType:
                                            description: |-
                                              The type of keypair Kubelet will generate for the pod.

                                              Valid values are "RSA3072", "RSA4096", "ECDSAP256", "ECDSAP384",
                                              "ECDSAP521", and "ED25519".
                                            type: string
                                          maxExpirationSeconds:
                                            description: |-
                                              maxExpirationSeconds is the maximum lifetime permitted for the
                                              certificate.

                                              Kubelet copies this value verbatim into the PodCertificateRequests it
                                              generates for this projection.

                                              If omitted, kube-apiserver will set it to 86400(24 hours). kube-apiserver
                                              will reject values shorter than 3600 (1 hour).  The maximum allowable
                                              value is 7862400 (91 days).

                                              The signer implementation is then free to issue a certificate with any
                                              lifetime *shorter* than MaxExpirationSeconds, but no shorter than 3600
                                              seconds (1 hour).  This constraint is enforced by kube-apiserver.
                                              `kubernetes.io` signers will never issue certificates with a lifetime
                                              longer than 24 hours.
                                            format: int32
                                            type: integer
                                          signerName:
                                            description: Kubelet's generated CSRs
                                              will be addressed to this signer.
                                            type: string
                                          user:
                                            description: |-
                                              user is Optional: The owner UID of the created file.
                                              If specified, the item-level user field takes precedence over defaultUser.
                                              (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                            format: int64
                                            type: integer
                                          userAnnotations:
                                            additionalProperties:
                                              type: string
                                            description: |-
                                              userAnnotations allow pod authors to pass additional information to
                                              the signer implementation.  Kubernetes does not restrict or validate this
                                              metadata in any way.

                                              These values are copied verbatim into the `spec.unverifiedUserAnnotations` field of
                                              the PodCertificateRequest objects that Kubelet creates.

                                              Entries are subject to the same validation as object metadata annotations,
                                              with the addition that all keys must be domain-prefixed. No restrictions
                                              are placed on values, except an overall size limitation on the entire field.

                                              Signers should document the keys and values they support. Signers should
                                              deny requests that contain keys they do not recognize.
                                            type: object
                                        required:
                                        - keyType
                                        - signerName
                                        type: object
                                      secret:
                                        description: secret information about the
                                          secret data to project
                                        properties:
                                          items:
                                            description: |-
                                              items if unspecified, each key-value pair in the Data field of the referenced
                                              Secret will be projected into the volume as a file whose name is the
                                              key and content is the value. If specified, the listed keys will be
                                              projected into the specified paths, and unlisted keys will not be
                                              present. If a key is specified which is not present in the Secret,
                                              the volume setup will error unless it is marked optional. Paths must be
                                              relative and may not contain the '..' path or start with '..'.
                                            items:
                                              description: Maps a string key to a
                                                path within a volume.
                                              properties:
                                                key:
                                                  description: key is the key to project.
                                                  type: string
                                                mode:
                                                  description: |-
                                                    mode is Optional: mode bits used to set permissions on this file.
                                                    Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                                    YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                                    If not specified, the volume defaultMode will be used.
                                                    This might be in conflict with other options that affect the file
                                                    mode, like fsGroup, and the result can be other mode bits set.
                                                  format: int32
                                                  type: integer
                                                path:
                                                  description: |-
                                                    path is the relative path of the file to map the key to.
                                                    May not be an absolute path.
                                                    May not contain the path element '..'.
                                                    May not start with the string '..'.
                                                  type: string
                                                user:
                                                  description: |-
                                                    user is Optional: The owner UID of the created file.
                                                    If specified, the item-level user field takes precedence over defaultUser.
                                                    (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                                  format: int64
                                                  type: integer
                                              required:
                                              - key
                                              - path
                                              type: object
                                            type: array
                                            x-kubernetes-list-type: atomic
                                          name:
                                            default: ""
                                            description: |-
                                              Name of the referent.
                                              This field is effectively required, but due to backwards compatibility is
                                              allowed to be empty. Instances of this type with an empty value here are
                                              almost certainly wrong.
                                              More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                            type: string
                                          optional:
                                            description: optional field specify whether
                                              the Secret or its key must be defined
                                            type: boolean
                                        type: object
                                        x-kubernetes-map-type: atomic
                                      serviceAccountToken:
                                        description: serviceAccountToken is information
                                          about the serviceAccountToken data to project
                                        properties:
                                          audience:
                                            description: |-
                                              audience is the intended audience of the token. A recipient of a token
                                              must identify itself with an identifier specified in the audience of the
                                              token, and otherwise should reject the token. The audience defaults to the
                                              identifier of the apiserver.
                                            type: string
                                          expirationSeconds:
                                            description: |-
                                              expirationSeconds is the requested duration of validity of the service
                                              account token. As the token approaches expiration, the kubelet volume
                                              plugin will proactively rotate the service account token. The kubelet will
                                              start trying to rotate the token if the token is older than 80 percent of
                                              its time to live or if the token is older than 24 hours.Defaults to 1 hour
                                              and must be at least 10 minutes.
                                            format: int64
                                            type: integer
                                          path:
                                            description: |-
                                              path is the path relative to the mount point of the file to project the
                                              token into.
                                            type: string
                                          user:
                                            description: |-
                                              user is Optional: The owner UID of the created file.
                                              If specified, the item-level user field takes precedence over defaultUser.
                                              (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                            format: int64
                                            type: integer
                                        required:
                                        - path
                                        type: object
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                            quobyte:
                              description: |-
                                quobyte represents a Quobyte mount on the host that shares a pod's lifetime.
                                Deprecated: Quobyte is deprecated and the in-tree quobyte type is no longer supported.
                              properties:
                                group:
                                  description: |-
                                    group to map volume access to
                                    Default is no group
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly here will force the Quobyte volume to be mounted with read-only permissions.
                                    Defaults to false.
                                  type: boolean
                                registry:
                                  description: |-
                                    registry represents a single or multiple Quobyte Registry services
                                    specified as a string as host:port pair (multiple entries are separated with commas)
                                    which acts as the central registry for volumes
                                  type: string
                                tenant:
                                  description: |-
                                    tenant owning the given Quobyte volume in the Backend
                                    Used with dynamically provisioned Quobyte volumes, value is set by the plugin
                                  type: string
                                user:
                                  description: |-
                                    user to map volume access to
                                    Defaults to serivceaccount user
                                  type: string
                                volume:
                                  description: volume is a string that references
                                    an already created Quobyte volume by name.
                                  type: string
                              required:
                              - registry
                              - volume
                              type: object
                            rbd:
                              description: |-
                                rbd represents a Rados Block Device mount on the host that shares a pod's lifetime.
                                Deprecated: RBD is deprecated and the in-tree rbd type is no longer supported.
                              properties:
                                fsType:
                                  description: |-
                                    fsType is the filesystem type of the volume that you want to mount.
                                    Tip: Ensure that the filesystem type is supported by the host operating system.
                                    Examples: "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#rbd
                                  type: string
                                image:
                                  description: |-
                                    image is the rados image name.
                                    More info: https://examples.k8s.io/volumes/rbd/README.md#how-to-use-it
                                  type: string
                                keyring:
                                  default: /etc/ceph/keyring
                                  description: |-
                                    keyring is the path to key ring for RBDUser.
                                    Default is /etc/ceph/keyring.
                                    More info: https://examples.k8s.io/volumes/rbd/README.md#how-to-use-it
                                  type: string
                                monitors:
                                  description: |-
                                    monitors is a collection of Ceph monitors.
                                    More info: https://examples.k8s.io/volumes/rbd/README.md#how-to-use-it
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                pool:
                                  default: rbd
                                  description: |-
                                    pool is the rados pool name.
                                    Default is rbd.
                                    More info: https://examples.k8s.io/volumes/rbd/README.md#how-to-use-it
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly here will force the ReadOnly setting in VolumeMounts.
                                    Defaults to false.
                                    More info: https://examples.k8s.io/volumes/rbd/README.md#how-to-use-it
                                  type: boolean
                                secretRef:
                                  description: |-
                                    secretRef is name of the authentication secret for RBDUser. If provided
                                    overrides keyring.
                                    Default is nil.
                                    More info: https://examples.k8s.io/volumes/rbd/README.md#how-to-use-it
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                                user:
                                  default: admin
                                  description: |-
                                    user is the rados user name.
                                    Default is admin.
                                    More info: https://examples.k8s.io/volumes/rbd/README.md#how-to-use-it
                                  type: string
                              required:
                              - image
                              - monitors
                              type: object
                            scaleIO:
                              description: |-
                                scaleIO represents a ScaleIO persistent volume attached and mounted on Kubernetes nodes.
                                Deprecated: ScaleIO is deprecated and the in-tree scaleIO type is no longer supported.
                              properties:
                                fsType:
                                  default: xfs
                                  description: |-
                                    fsType is the filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs", "ntfs".
                                    Default is "xfs".
                                  type: string
                                gateway:
                                  description: gateway is the host address of the
                                    ScaleIO API Gateway.
                                  type: string
                                protectionDomain:
                                  description: protectionDomain is the name of the
                                    ScaleIO Protection Domain for the configured storage.
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly Defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                  type: boolean
                                secretRef:
                                  description: |-
                                    secretRef references to the secret for ScaleIO user and other
                                    sensitive information. If this is not provided, Login operation will fail.
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                                sslEnabled:
                                  description: sslEnabled Flag enable/disable SSL
                                    communication with Gateway, default false
                                  type: boolean
                                storageMode:
                                  default: ThinProvisioned
                                  description: |-
                                    storageMode indicates whether the storage for a volume should be ThickProvisioned or ThinProvisioned.
                                    Default is ThinProvisioned.
                                  type: string
                                storagePool:
                                  description: storagePool is the ScaleIO Storage
                                    Pool associated with the protection domain.
                                  type: string
                                system:
                                  description: system is the name of the storage system
                                    as configured in ScaleIO.
                                  type: string
                                volumeName:
                                  description: |-
                                    volumeName is the name of a volume already created in the ScaleIO system
                                    that is associated with this volume source.
                                  type: string
                              required:
                              - gateway
                              - secretRef
                              - system
                              type: object
                            secret:
                              description: |-
                                secret represents a secret that should populate this volume.
                                More info: https://kubernetes.io/docs/concepts/storage/volumes#secret
                              properties:
                                defaultMode:
                                  description: |-
                                    defaultMode is Optional: mode bits used to set permissions on created files by default.
                                    Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                    YAML accepts both octal and decimal values, JSON requires decimal values
                                    for mode bits. Defaults to 0644.
                                    Directories within the path are not affected by this setting.
                                    This might be in conflict with other options that affect the file
                                    mode, like fsGroup, and the result can be other mode bits set.
                                  format: int32
                                  type: integer
                                defaultUser:
                                  description: |-
                                    defaultUser is Optional: The owner UID of the created files by default.
                                    The defaultUser field is only used as a fallback when the item-level user field is unset.
                                    (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                  format: int64
                                  type: integer
                                items:
                                  description: |-
                                    items If unspecified, each key-value pair in the Data field of the referenced
                                    Secret will be projected into the volume as a file whose name is the
                                    key and content is the value. If specified, the listed keys will be
                                    projected into the specified paths, and unlisted keys will not be
                                    present. If a key is specified which is not present in the Secret,
                                    the volume setup will error unless it is marked optional. Paths must be
                                    relative and may not contain the '..' path or start with '..'.
                                  items:
                                    description: Maps a string key to a path within
                                      a volume.
                                    properties:
                                      key:
                                        description: key is the key to project.
                                        type: string
                                      mode:
                                        description: |-
                                          mode is Optional: mode bits used to set permissions on this file.
                                          Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                          YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                          If not specified, the volume defaultMode will be used.
                                          This might be in conflict with other options that affect the file
                                          mode, like fsGroup, and the result can be other mode bits set.
                                        format: int32
                                        type: integer
                                      path:
                                        description: |-
                                          path is the relative path of the file to map the key to.
                                          May not be an absolute path.
                                          May not contain the path element '..'.
                                          May not start with the string '..'.
                                        type: string
                                      user:
                                        description: |-
                                          user is Optional: The owner UID of the created file.
                                          If specified, the item-level user field takes precedence over defaultUser.
                                          (Alpha) This field requires the AtomicWriteVolumeUserFields feature gate to be enabled.
                                        format: int64
                                        type: integer
                                    required:
                                    - key
                                    - path
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                optional:
                                  description: optional field specify whether the
                                    Secret or its keys must be defined
                                  type: boolean
                                secretName:
                                  description: |-
                                    secretName is the name of the secret in the pod's namespace to use.
                                    More info: https://kubernetes.io/docs/concepts/storage/volumes#secret
                                  type: string
                              type: object
                            storageos:
                              description: |-
                                storageOS represents a StorageOS volume attached and mounted on Kubernetes nodes.
                                Deprecated: StorageOS is deprecated and the in-tree storageos type is no longer supported.
                              properties:
                                fsType:
                                  description: |-
                                    fsType is the filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                  type: string
                                readOnly:
                                  description: |-
                                    readOnly defaults to false (read/write). ReadOnly here will force
                                    the ReadOnly setting in VolumeMounts.
                                  type: boolean
                                secretRef:
                                  description: |-
                                    secretRef specifies the secret to use for obtaining the StorageOS API
                                    credentials.  If not specified, default values will be attempted.
                                  properties:
                                    name:
                                      default: ""
                                      description: |-
                                        Name of the referent.
                                        This field is effectively required, but due to backwards compatibility is
                                        allowed to be empty. Instances of this type with an empty value here are
                                        almost certainly wrong.
                                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                                      type: string
                                  type: object
                                  x-kubernetes-map-type: atomic
                                volumeName:
                                  description: |-
                                    volumeName is the human-readable name of the StorageOS volume.  Volume
                                    names are only unique within a namespace.
                                  type: string
                                volumeNamespace:
                                  description: |-
                                    volumeNamespace specifies the scope of the volume within StorageOS.  If no
                                    namespace is specified then the Pod's namespace will be used.  This allows the
                                    Kubernetes name scoping to be mirrored within StorageOS for tighter integration.
                                    Set VolumeName to any name to override the default behaviour.
                                    Set to "default" if you are not using namespaces within StorageOS.
                                    Namespaces that do not pre-exist within StorageOS will be created.
                                  type: string
                              type: object
                            vsphereVolume:
                              description: |-
                                vsphereVolume represents a vSphere volume attached and mounted on kubelets host machine.
                                Deprecated: VsphereVolume is deprecated. All operations for the in-tree vsphereVolume type
                                are redirected to the csi.vsphere.vmware.com CSI driver.
                              properties:
                                fsType:
                                  description: |-
                                    fsType is filesystem type to mount.
                                    Must be a filesystem type supported by the host operating system.
                                    Ex. "ext4", "xfs", "ntfs". Implicitly inferred to be "ext4" if unspecified.
                                  type: string
                                storagePolicyID:
                                  description: storagePolicyID is the storage Policy
                                    Based Management (SPBM) profile ID associated
                                    with the StoragePolicyName.
                                  type: string
                                storagePolicyName:
                                  description: storagePolicyName is the storage Policy
                                    Based Management (SPBM) profile name.
                                  type: string
                                volumePath:
                                  description: volumePath is the path that identifies
                                    vSphere volume vmdk
                                  type: string
                              required:
                              - volumePath
                              type: object
                          required:
                          - name
                          type: object
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                    required:
                    - containers
                    type: object
                type: object
            required:
            - services
            - template
            type: object
            x-kubernetes-validations:
            - message: 'services[].previewName is the name of an active Service: choose
                another name, or remove it to get <name>-preview'
              rule: self.services.all(s, !has(s.previewName) || !self.services.exists(t,
                t.name == s.previewName))
            - message: 'the default preview name <name>-preview is the name of an
                active Service: set services[].previewName to another name'
              rule: self.services.all(s, has(s.previewName) || !self.services.exists(t,
                t.name == s.name + '-preview'))
            - message: 'two Services have the same preview Service: give each its
                own services[].previewName'
              rule: 'self.services.all(s, self.services.exists_one(t, (has(t.previewName)
                ? t.previewName : t.name + ''-preview'') == (has(s.previewName) ?
                s.previewName : s.name + ''-preview'')))'
          status:
            description: |-
              status is the state that the operator observed and recorded. Only the operator
              can write it.
            properties:
              active:
                description: |-
                  active is the revision to which traffic was last switched. Unset until the first
                  switch.
                properties:
                  afterSwitch:
                    description: afterSwitch lists the approved checks for the observation.
                    items:
                      description: |-
                        Check is one test. It runs every periodSeconds against every Pod of the color. A run
                        succeeds if every Pod answers as expected. A job runs only once.
                      properties:
                        failureThreshold:
                          default: 3
                          description: |-
                            failureThreshold is the number of runs that must fail, without a successful run
                            between them, before the check fails. Defaults to 3.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        grpc:
                          description: grpc queries each Pod with the gRPC health
                            protocol (grpc.health.v1).
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            service:
                              description: |-
                                service is the name of the gRPC service to query. Defaults to the server as a
                                whole.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._/A-Za-z0-9]+$
                              type: string
                            tls:
                              description: tls makes the check use TLS. Defaults to
                                a connection without TLS.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                        http:
                          description: http sends an HTTP request to each Pod and
                            checks the response.
                          properties:
                            body:
                              description: |-
                                body is the body of the request. It needs the method POST, PUT or PATCH. Defaults
                                to none.
                              maxLength: 8192
                              minLength: 1
                              type: string
                            bodyContains:
                              description: |-
                                bodyContains is text that the first 64 KiB of the response must contain. If
                                unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            bodyMatches:
                              description: |-
                                bodyMatches is a regular expression (RE2) that must match somewhere in the first
                                64 KiB of the response. If unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            httpHeaders:
                              description: |-
                                httpHeaders lists the headers of the request. The header Host sets the requested
                                host. Do not write secrets here, because everyone who can read the Release can
                                read them. Defaults to none.
                              items:
                                description: HTTPHeader is one header of a request.
                                properties:
                                  name:
                                    description: name is the name of the header.
                                    maxLength: 128
                                    minLength: 1
                                    pattern: ^[-A-Za-z0-9_]+$
                                    type: string
                                  value:
                                    description: value is the value of the header,
                                      in printable ASCII.
                                    maxLength: 1024
                                    pattern: ^[ -~]*$
                                    type: string
                                required:
                                - name
                                - value
                                type: object
                                x-kubernetes-validations:
                                - message: 'the check sets this header itself: remove
                                    it'
                                  rule: '!(self.name.lowerAscii() in [''connection'',
                                    ''content-length'', ''transfer-encoding'', ''upgrade'',
                                    ''te'', ''trailer''])'
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            method:
                              description: method is the HTTP method of the request.
                                Defaults to GET.
                              enum:
                              - GET
                              - HEAD
                              - POST
                              - PUT
                              - PATCH
                              - DELETE
                              - OPTIONS
                              type: string
                            path:
                              default: /
                              description: |-
                                path is the path of the request and begins with a slash, for example /healthz.
                                Defaults to /.
                              maxLength: 1024
                              minLength: 1
                              pattern: ^/[!-~]*$
                              type: string
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            statuses:
                              description: |-
                                statuses lists the status codes that count as success: numbers and ranges, such
                                as "200" or "200-299". Defaults to 200-399.
                              items:
                                description: |-
                                  StatusRange is an HTTP status code, such as 200, or an inclusive range of them, such
                                  as 200-299.
                                maxLength: 7
                                pattern: ^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$
                                type: string
                                x-kubernetes-validations:
                                - message: a range must begin with the smaller status,
                                    for example 200-299
                                  rule: self.size() < 7 || self.substring(0, 3) <=
                                    self.substring(4)
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: set
                            tls:
                              description: tls makes the check use HTTPS. Defaults
                                to plain HTTP.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                          x-kubernetes-validations:
                          - message: 'this method cannot have a body: set method to
                              POST, PUT or PATCH, or remove body'
                            rule: '!has(self.body) || has(self.method) && self.method
                              in [''POST'', ''PUT'', ''PATCH'']'
                          - message: 'the response to HEAD has no body: set method
                              to GET, or remove bodyContains and bodyMatches'
                            rule: '!has(self.method) || self.method != ''HEAD'' ||
                              !has(self.bodyContains) && !has(self.bodyMatches)'
                        initialDelaySeconds:
                          description: |-
                            initialDelaySeconds is the number of seconds to wait before the first run,
                            counted from when the check could run. Defaults to 0.
                          format: int32
                          maximum: 3600
                          minimum: 0
                          type: integer
                        job:
                          description: |-
                            job runs a Job of your own once to test the candidate. It is allowed only in
                            beforeSwitch. periodSeconds, timeoutSeconds, successThreshold and
                            failureThreshold do not apply to it.
                          properties:
                            backoffLimit:
                              description: |-
                                backoffLimit is the number of retries after a Pod of the Job failed. Defaults to
                                0.
                              format: int32
                              maximum: 10
                              minimum: 0
                              type: integer
                            template:
                              description: |-
                                template is the PodTemplateSpec of the Job, with at most 32 KiB. restartPolicy
                                can be Never (the default) or OnFailure. The operator describes the candidate in
                                the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES and
                                COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                template refers to. Unknown fields are rejected.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            timeoutSeconds:
                              default: 300
                              description: |-
                                timeoutSeconds is the number of seconds in which the Job must complete, including
                                all retries. After that, the Job is stopped and the check fails. Defaults to 300.
                              format: int32
                              maximum: 86400
                              minimum: 5
                              type: integer
                            ttlSecondsAfterFinished:
                              default: 3600
                              description: |-
                                ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
                                logs of its Pods. Defaults to 3600.
                              format: int32
                              maximum: 604800
                              minimum: 60
                              type: integer
                          required:
                          - template
                          type: object
                        name:
                          description: name identifies the check among the others.
                          maxLength: 40
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        periodSeconds:
                          default: 5
                          description: periodSeconds is the number of seconds from
                            one run to the next. Defaults to 5.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        prometheus:
                          description: |-
                            prometheus queries a Prometheus in the cluster about the color, once per run. If
                            the result is not exactly one number, the run is inconclusive.
                          properties:
                            address:
                              description: |-
                                address is the URL of a Service in the cluster that has the API of Prometheus,
                                for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                to that.
                              maxLength: 512
                              minLength: 1
                              type: string
                            max:
                              description: |-
                                max is the highest result that passes: a decimal number, for example "0.01". Unset
                                means no upper limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            min:
                              description: |-
                                min is the lowest result that passes: a decimal number, for example "0.99". Unset
                                means no lower limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            query:
                              description: |-
                                query is a PromQL query with one number as its result. ${namespace} stands for
                                the namespace of the Release. ${pods} stands for a regular expression that
                                matches the names of the tested Pods.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            tls:
                              description: tls makes the check use HTTPS. Required
                                if address begins with https.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - address
                          - query
                          type: object
                          x-kubernetes-validations:
                          - message: 'address must be a Service in the cluster: write
                              http://<service>.<namespace>.svc:<port>'
                            rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                          - message: 'address and tls do not match: use https with
                              tls, or http without tls'
                            rule: self.address.startsWith('https:') == has(self.tls)
                          - message: 'the check accepts any result: write min, max
                              or both'
                            rule: has(self.min) || has(self.max)
                        successThreshold:
                          default: 1
                          description: |-
                            successThreshold is the number of consecutive runs that must succeed. Only
                            beforeSwitch checks use it. Defaults to 1.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        tcp:
                          description: tcp opens a connection to each Pod and closes
                            it.
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                          required:
                          - port
                          type: object
                        templateRef:
                          description: |-
                            templateRef refers to a CheckTemplate, whose query the check uses like a prometheus
                            of its own. Approvals cover the query.
                          properties:
                            name:
                              description: name is the name of the CheckTemplate.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        timeoutSeconds:
                          default: 1
                          description: |-
                            timeoutSeconds is the number of seconds in which a Pod must answer. It cannot be
                            longer than periodSeconds. Defaults to 1.
                          format: int32
                          maximum: 300
                          minimum: 1
                          type: integer
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: timeoutSeconds must not be longer than periodSeconds
                        rule: '!has(self.timeoutSeconds) || !has(self.periodSeconds)
                          || self.timeoutSeconds <= self.periodSeconds'
                      - message: a check needs exactly one of http, tcp, grpc, prometheus,
                          templateRef and job
                        rule: '[has(self.http), has(self.tcp), has(self.grpc), has(self.prometheus),
                          has(self.templateRef), has(self.job)].exists_one(x, x)'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  approvers:
                    description: |-
                      approvers lists the people whose approvals counted when the revision was
                      promoted. The list stays the same while the revision is active, and after a
                      rollback to it.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  authors:
                    description: authors lists the users whose changes were promoted
                      with the revision.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  checkHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      checkHashes has a hash of each check that ran before the switch. The plugin uses
                      them to show approvers which checks the next candidate changes.
                    maxProperties: 16
                    type: object
                  color:
                    description: color is the color that runs the revision.
                    enum:
                    - blue
                    - green
                    type: string
                  completionTime:
                    description: |-
                      completionTime is when the observation ended, successfully or not. Unset during the
                      observation.
                    format: date-time
                    type: string
                  config:
                    description: config lists the ConfigMaps and Secrets of the revision.
                    items:
                      description: ConfigCopy is a ConfigMap or Secret of a revision,
                        with the copy that its Pods use.
                      properties:
                        absent:
                          description: |-
                            absent is true if the original does not exist and the template marks it as
                            optional. The copy is then empty, so that an object that is created later does
                            not become part of the revision.
                          type: boolean
                        copy:
                          description: copy is the name of the copy.
                          maxLength: 253
                          type: string
                        hash:
                          description: |-
                            hash is the hash of the data. For a ConfigMap, it is a SHA-256 hash. For a
                            Secret, it is an HMAC with a key of the operator, so that it reveals nothing
                            about the data.
                          maxLength: 80
                          type: string
                        kind:
                          description: kind is the kind of both objects.
                          enum:
                          - ConfigMap
                          - Secret
                          type: string
                        name:
                          description: name is the name of the original, as in the
                            template.
                          maxLength: 253
                          type: string
                      required:
                      - copy
                      - hash
                      - kind
                      - name
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - kind
                    - name
                    x-kubernetes-list-type: map
                  deletionPolicy:
                    description: deletionPolicy is the approved value of spec.deletionPolicy.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  digest:
                    description: digest identifies everything that the approvals covered.
                    maxLength: 71
                    type: string
                  epoch:
                    description: epoch is the number of the switch that made the revision
                      active.
                    format: int64
                    type: integer
                  failed:
                    description: |-
                      failed says why the observation failed, if the revision stayed active
                      nevertheless.
                    maxLength: 1024
                    type: string
                  failureTime:
                    description: |-
                      failureTime is when the revision began to fail, if automatic rollback is not
                      possible. Unset otherwise.
                    format: date-time
                    type: string
                  images:
                    description: |-
                      images lists the images that the spec names by tag, each with the digest that the
                      first Pod ran (example.com/app:v2@sha256:...). All Pods run these digests, even
                      if someone moves the tag. An image that was imported into the node has no digest.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  irreversible:
                    description: irreversible is the approved value of spec.irreversible.
                    type: boolean
                  minReadySeconds:
                    description: minReadySeconds is the approved value of spec.minReadySeconds.
                    format: int32
                    type: integer
                  observationSeconds:
                    description: observationSeconds is the approved value of spec.observationSeconds.
                    format: int32
                    type: integer
                  observedSeconds:
                    description: |-
                      observedSeconds is the number of seconds for which the operator saw the revision healthy.
                      The operator updates it a few times during the observation. A failure resets it to 0.
                    format: int32
                    type: integer
                  observedTime:
                    description: |-
                      observedTime is when the operator last updated observedSeconds. Unset while time does not
                      count, for example because a check has no result.
                    format: date-time
                    type: string
                  overlapSeconds:
                    description: overlapSeconds is the approved value of spec.overlapSeconds.
                    format: int32
                    type: integer
                  portHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      portHashes has a hash of the approved ports of each of these Services. If somebody
                      deletes a Service and creates it again, the operator routes it only with the same
                      ports.
                    maxProperties: 16
                    type: object
                  progressDeadlineSeconds:
                    description: progressDeadlineSeconds is the approved value of
                      spec.progressDeadlineSeconds.
                    format: int32
                    type: integer
                  readinessGraceSeconds:
                    description: readinessGraceSeconds is the approved value of spec.readinessGraceSeconds.
                    format: int32
                    type: integer
                  removedServices:
                    description: |-
                      removedServices lists those of these Services that the approved spec no longer
                      names. They route to the active revision until somebody deletes them.
                    items:
                      maxLength: 55
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                  replaced:
                    description: |-
                      replaced is the digest of the revision that the promotion of this one replaced. Only
                      a rollback to it needs no approval. Unset after a rollback.
                    maxLength: 71
                    type: string
                  replacedPorts:
                    description: |-
                      replacedPorts lists the ports that Services had before the switch to the revision
                      changed them. A rollback restores them.
                    items:
                      description: ServiceRef names a Service that routes traffic
                        to the active color.
                      properties:
                        name:
                          description: name is the name of the Service in the Release's
                            namespace.
                          maxLength: 55
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        ports:
                          description: |-
                            ports lists the ports of the Service. If the Service does not exist, the operator
                            creates it with these ports and type ClusterIP. It has no endpoints until the
                            first promotion. If the Service has other ports, they change together with its
                            selector, at the promotion and at a rollback. If unset,
                            create the Service yourself, with any ports.
                          items:
                            description: ServicePort is a port of a Service that the
                              operator creates.
                            properties:
                              appProtocol:
                                description: |-
                                  appProtocol is the application protocol, as in a Service. It is a name that IANA
                                  lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                  Defaults to none.
                                maxLength: 128
                                minLength: 1
                                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                type: string
                              name:
                                description: name is the name of the port. Required
                                  if the Service has several ports.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              port:
                                description: port is the port that clients connect
                                  to.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                              protocol:
                                default: TCP
                                description: 'protocol is the transport protocol:
                                  TCP, UDP or SCTP. Defaults to TCP.'
                                enum:
                                - TCP
                                - UDP
                                - SCTP
                                type: string
                              targetPort:
                                anyOf:
                                - type: integer
                                - type: string
                                description: |-
                                  targetPort is the port of the Pods: a number, or the name of a container port in
                                  the template. Defaults to the number in port.
                                maxLength: 15
                                pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                            type: object
                            x-kubernetes-validations:
                            - message: services[].ports[].targetPort must be a number
                                from 1 to 65535, or the name of a container port
                              rule: '!has(self.targetPort) || type(self.targetPort)
                                == string || (self.targetPort >= 1 && self.targetPort
                                <= 65535)'
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-map-keys:
                          - port
                          - protocol
                          x-kubernetes-list-type: map
                        previewName:
                          description: |-
                            previewName is the name of the Service that routes to the candidate. The operator
                            creates it with the ports of the active Service. Defaults to the name of the
                            active Service with the suffix -preview, for example shop-preview.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: services[].previewName must differ from services[].name
                        rule: '!has(self.previewName) || self.previewName != self.name'
                      - message: 'several ports need unique names: set services[].ports[].name'
                        rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                          has(p.name) && self.ports.exists_one(q, has(q.name) && q.name
                          == p.name))'
                    maxItems: 8
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  restart:
                    description: restart is the last request to restart the Pods.
                      Unset if there was none.
                    properties:
                      askedBy:
                        description: askedBy is the user who requested the restart.
                        maxLength: 253
                        type: string
                      cancelTime:
                        description: |-
                          cancelTime is when the restart was canceled, because traffic was switched
                          before all Pods had been replaced. Unset otherwise.
                        format: date-time
                        type: string
                      completionTime:
                        description: completionTime is when all Pods had been replaced.
                          Unset until then.
                        format: date-time
                        type: string
                      number:
                        description: |-
                          number is the number in the request. The next request needs a larger one, by at
                          most 9999999999.
                        format: int64
                        type: integer
                      requestTime:
                        description: requestTime is when the operator recorded the
                          request, before it replaced any Pod.
                        format: date-time
                        type: string
                    required:
                    - number
                    - requestTime
                    type: object
                  restored:
                    description: |-
                      restored is true if a person made the revision active again by undoing its rollback.
                      Nobody can undo another rollback of it.
                    type: boolean
                  revision:
                    description: |-
                      revision identifies the spec and the configuration that the revision was created
                      from.
                    maxLength: 64
                    type: string
                  ruleHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      ruleHashes has a hash of each additional approval rule. The plugin uses them to
                      show approvers which rules the next candidate changes or removes.
                    maxProperties: 16
                    type: object
                  scaleDownDelaySeconds:
                    description: scaleDownDelaySeconds is the approved value of spec.scaleDownDelaySeconds.
                    format: int32
                    type: integer
                  sequence:
                    description: sequence is the revision number.
                    format: int64
                    type: integer
                  services:
                    description: services lists the Services that route to the revision.
                    items:
                      description: ServiceRef names a Service that routes traffic
                        to the active color.
                      properties:
                        name:
                          description: name is the name of the Service in the Release's
                            namespace.
                          maxLength: 55
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        ports:
                          description: |-
                            ports lists the ports of the Service. If the Service does not exist, the operator
                            creates it with these ports and type ClusterIP. It has no endpoints until the
                            first promotion. If the Service has other ports, they change together with its
                            selector, at the promotion and at a rollback. If unset,
                            create the Service yourself, with any ports.
                          items:
                            description: ServicePort is a port of a Service that the
                              operator creates.
                            properties:
                              appProtocol:
                                description: |-
                                  appProtocol is the application protocol, as in a Service. It is a name that IANA
                                  lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                  Defaults to none.
                                maxLength: 128
                                minLength: 1
                                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                type: string
                              name:
                                description: name is the name of the port. Required
                                  if the Service has several ports.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              port:
                                description: port is the port that clients connect
                                  to.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                              protocol:
                                default: TCP
                                description: 'protocol is the transport protocol:
                                  TCP, UDP or SCTP. Defaults to TCP.'
                                enum:
                                - TCP
                                - UDP
                                - SCTP
                                type: string
                              targetPort:
                                anyOf:
                                - type: integer
                                - type: string
                                description: |-
                                  targetPort is the port of the Pods: a number, or the name of a container port in
                                  the template. Defaults to the number in port.
                                maxLength: 15
                                pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                            type: object
                            x-kubernetes-validations:
                            - message: services[].ports[].targetPort must be a number
                                from 1 to 65535, or the name of a container port
                              rule: '!has(self.targetPort) || type(self.targetPort)
                                == string || (self.targetPort >= 1 && self.targetPort
                                <= 65535)'
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-map-keys:
                          - port
                          - protocol
                          x-kubernetes-list-type: map
                        previewName:
                          description: |-
                            previewName is the name of the Service that routes to the candidate. The operator
                            creates it with the ports of the active Service. Defaults to the name of the
                            active Service with the suffix -preview, for example shop-preview.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: services[].previewName must differ from services[].name
                        rule: '!has(self.previewName) || self.previewName != self.name'
                      - message: 'several ports need unique names: set services[].ports[].name'
                        rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                          has(p.name) && self.ports.exists_one(q, has(q.name) && q.name
                          == p.name))'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  specRevision:
                    description: specRevision identifies the spec without the configuration.
                    maxLength: 64
                    type: string
                  startTime:
                    description: startTime is when all Services selected the revision.
                    format: date-time
                    type: string
                  templateHash:
                    description: templateHash is the hash of the Deployment's Pod
                      template.
                    maxLength: 71
                    type: string
                  unreadyTime:
                    description: |-
                      unreadyTime is since when a Pod of the revision fails during the observation, or none is
                      ready. Evicted Pods do not fail, and new ones have progressDeadlineSeconds to start.
                    format: date-time
                    type: string
                required:
                - color
                - digest
                - epoch
                - observationSeconds
                - readinessGraceSeconds
                - revision
                - scaleDownDelaySeconds
                - sequence
                - services
                - startTime
                - templateHash
                type: object
              adopted:
                description: |-
                  adopted is the adopted Deployment, which served before the first promotion
                  (spec.adoptedDeploymentRef).
                properties:
                  changed:
                    description: |-
                      changed is true if the Deployment, or a ConfigMap or Secret that it uses, changed
                      after the Release adopted it. It is unknown who changed it, so the first promotion
                      needs one more approval.
                    type: boolean
                  copyTemplateHash:
                    description: |-
                      copyTemplateHash identifies the Pod template of that copy. If it changes, the
                      operator writes the copy again.
                    maxLength: 71
                    type: string
                  drainTime:
                    description: |-
                      drainTime is when the operator saw that the Deployment was scaled to zero or
                      deleted. From then on, the operator never changes it, even if someone scales it
                      up again.
                    format: date-time
                    type: string
                  images:
                    description: |-
                      images lists the images of the copy that a rollback restores, as in
                      status.candidate.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  name:
                    description: name is the name of the Deployment.
                    maxLength: 253
                    type: string
                  revision:
                    description: |-
                      revision identifies the Pod template of the Deployment, and the ConfigMaps and
                      Secrets that it uses. Approvals of the first promotion cover it, because a
                      rollback restores it.
                    maxLength: 64
                    type: string
                  scaleDownTime:
                    description: |-
                      scaleDownTime is when the operator scales the Deployment to zero. Unset while it
                      observes the first revision.
                    format: date-time
                    type: string
                  services:
                    description: services lists the Services that selected the Pods
                      of the Deployment.
                    items:
                      description: AdoptedService is a Service that selected the Pods
                        of the adopted Deployment.
                      properties:
                        name:
                          description: name is the name of the Service.
                          maxLength: 63
                          type: string
                        selector:
                          additionalProperties:
                            type: string
                          description: selector is the selector that the Service had.
                          maxProperties: 64
                          type: object
                      required:
                      - name
                      - selector
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  uid:
                    description: |-
                      uid is the UID of the Deployment. After the first promotion, the operator never
                      changes another Deployment with the same name.
                    maxLength: 64
                    type: string
                  usedBy:
                    description: |-
                      usedBy is another Service that still selects the Pods of the Deployment. The
                      operator does not scale the Deployment to zero while there is one.
                    maxLength: 63
                    type: string
                required:
                - name
                - revision
                - services
                type: object
              approvals:
                description: |-
                  approvals is the number of approvals given and the number required, for example
                  1/2.
                maxLength: 16
                type: string
              budgets:
                description: budgets describes the PodDisruptionBudget of each color.
                items:
                  description: BudgetStatus describes the PodDisruptionBudget of a
                    color.
                  properties:
                    color:
                      description: color is the color whose Pods the budget covers.
                      enum:
                      - blue
                      - green
                      type: string
                    maxUnavailable:
                      description: |-
                        maxUnavailable is the value that the operator last saw in its
                        PodDisruptionBudget. Unset if the operator has none.
                      maxLength: 16
                      type: string
                    other:
                      description: |-
                        other is the name of a PodDisruptionBudget of another owner that covers the Pods.
                        The operator then creates none, because Kubernetes cannot evict a Pod that two
                        budgets cover.
                      maxLength: 253
                      type: string
                    repairTimes:
                      description: |-
                        repairTimes lists the last times at which the operator restored the
                        PodDisruptionBudget after someone else had changed or deleted it, latest first.
                      items:
                        format: date-time
                        type: string
                      maxItems: 3
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - color
                  type: object
                maxItems: 2
                type: array
                x-kubernetes-list-map-keys:
                - color
                x-kubernetes-list-type: map
              candidate:
                description: candidate is the newest revision, if it differs from
                  the active one.
                properties:
                  attempt:
                    description: |-
                      attempt counts how often the beforeSwitch checks began again, from 0. They begin again
                      when the candidate was scaled up. Results of earlier attempts do not count.
                    format: int32
                    type: integer
                  authors:
                    description: |-
                      authors lists the users whose changes since the last promotion need approval. The
                      operator does not know who wrote the code in the images.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  color:
                    description: color is the color that runs the candidate.
                    enum:
                    - blue
                    - green
                    type: string
                  config:
                    description: config lists the ConfigMaps and Secrets of the candidate.
                    items:
                      description: ConfigCopy is a ConfigMap or Secret of a revision,
                        with the copy that its Pods use.
                      properties:
                        absent:
                          description: |-
                            absent is true if the original does not exist and the template marks it as
                            optional. The copy is then empty, so that an object that is created later does
                            not become part of the revision.
                          type: boolean
                        copy:
                          description: copy is the name of the copy.
                          maxLength: 253
                          type: string
                        hash:
                          description: |-
                            hash is the hash of the data. For a ConfigMap, it is a SHA-256 hash. For a
                            Secret, it is an HMAC with a key of the operator, so that it reveals nothing
                            about the data.
                          maxLength: 80
                          type: string
                        kind:
                          description: kind is the kind of both objects.
                          enum:
                          - ConfigMap
                          - Secret
                          type: string
                        name:
                          description: name is the name of the original, as in the
                            template.
                          maxLength: 253
                          type: string
                      required:
                      - copy
                      - hash
                      - kind
                      - name
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - kind
                    - name
                    x-kubernetes-list-type: map
                  digest:
                    description: |-
                      digest identifies everything that an approval covers. People vote on it. Unset
                      until the operator has applied the candidate to the idle color.
                    maxLength: 71
                    type: string
                  halted:
                    description: halted says why the candidate was halted. Unset otherwise.
                    properties:
                      message:
                        description: message explains the cause and says what to do
                          next.
                        maxLength: 1024
                        type: string
                      reason:
                        description: reason is the cause in one word, for example
                          CheckFailed.
                        maxLength: 64
                        type: string
                      time:
                        description: time is when the candidate was halted.
                        format: date-time
                        type: string
                    required:
                    - message
                    - reason
                    - time
                    type: object
                  ignored:
                    description: |-
                      ignored lists the break-glass requests for the candidate that do not count, each
                      with its slot and the reason. The operator reports each of them once, as event
                      BreakGlassIgnored.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 8
                    type: array
                    x-kubernetes-list-type: set
                  images:
                    description: |-
                      images lists the images that the spec names by tag, each with the digest that the
                      first Pod ran (example.com/app:v2@sha256:...). All Pods run these digests, even
                      if someone moves the tag. An image that was imported into the node has no digest.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  observedGeneration:
                    description: observedGeneration is the generation of the spec
                      that the digest covers.
                    format: int64
                    type: integer
                  policies:
                    description: |-
                      policies is the part of the ApprovalPolicies that the digest covers, as JSON. A
                      change that only adds requirements keeps the digest and its votes. Any other
                      change to this part makes the votes invalid. Empty before there is a digest, and
                      if the JSON is too long to store. In that case, every change makes the votes
                      invalid.
                    maxLength: 32768
                    type: string
                  progressTime:
                    description: |-
                      progressTime is when the time of progressDeadlineSeconds began. Unset while the
                      release waits for people.
                    format: date-time
                    type: string
                  putBackFrom:
                    description: |-
                      putBackFrom is the hash of the foreign template that the operator last overwrote
                      in the candidate's Deployment. Unset while the Deployment has the template of the
                      candidate.
                    maxLength: 71
                    type: string
                  readyTime:
                    description: |-
                      readyTime is when all Pods of the candidate first were available. Unset again when
                      the candidate is scaled up.
                    format: date-time
                    type: string
                  revision:
                    description: |-
                      revision identifies the spec and the configuration that the candidate is created
                      from.
                    maxLength: 64
                    type: string
                  sequence:
                    description: sequence is the revision number. It grows with each
                      change that needs approval.
                    format: int64
                    type: integer
                  size:
                    description: |-
                      size is the number of Pods that the candidate should have: Preview
                      (spec.previewReplicas) or Full (spec.replicas). Unset until the operator prepares
                      the candidate.
                    enum:
                    - Preview
                    - Full
                    type: string
                  specRevision:
                    description: specRevision identifies the spec without the configuration.
                    maxLength: 64
                    type: string
                  startTime:
                    description: startTime is when the operator first saw this revision.
                    format: date-time
                    type: string
                  templateHash:
                    description: templateHash is the hash of the Deployment's Pod
                      template.
                    maxLength: 71
                    type: string
                  testTime:
                    description: |-
                      testTime is when all beforeSwitch checks had passed. Unset again when the
                      candidate is scaled up and must pass them on more Pods.
                    format: date-time
                    type: string
                  testedReplicas:
                    description: |-
                      testedReplicas is the minimum number of Pods that the checks of this attempt test.
                      Once testTime is set, that many Pods have passed. Unset before the checks run.
                    format: int32
                    type: integer
                  unknownAuthorOf:
                    description: |-
                      unknownAuthorOf is a ConfigMap, a Secret or the adopted Deployment, if an unknown
                      author changed it since the last promotion. Empty if all authors are known.
                    maxLength: 320
                    type: string
                  vetoTime:
                    description: vetoTime is when the operator saw a veto of the candidate.
                      Unset without one.
                    format: date-time
                    type: string
                  votesEndedBy:
                    description: |-
                      votesEndedBy is what changed when the candidate last got a new digest without a new
                      spec or configuration, for example "policy store". Unset if this never happened.
                    maxLength: 320
                    type: string
                required:
                - color
                - observedGeneration
                - revision
                - sequence
                - startTime
                type: object
              checks:
                description: checks lists the latest results of the checks.
                items:
                  description: CheckStatus is the latest result of one check.
                  properties:
                    digest:
                      description: digest identifies the revision that the check tests.
                      maxLength: 71
                      type: string
                    failures:
                      description: |-
                        failures is the number of failed runs since the last successful one, at most
                        failureThreshold. The count continues after a restart of the operator.
                      format: int32
                      type: integer
                    job:
                      description: |-
                        job is the Job that runs the check. Unset for other kinds of checks, and before
                        the first run.
                      properties:
                        name:
                          description: name is the name of the Job in the Release's
                            namespace.
                          maxLength: 63
                          type: string
                        run:
                          description: |-
                            run is the number of this run, from 1. The operator starts another run if the
                            last one proved nothing.
                          format: int32
                          type: integer
                        trouble:
                          description: |-
                            trouble is the last problem that kept the Pods of the Job from working. Unset if
                            there was none.
                          maxLength: 384
                          type: string
                        uid:
                          description: uid is the UID of the Job. Unset until the
                            operator has seen the Job.
                          maxLength: 64
                          type: string
                      required:
                      - name
                      - run
                      type: object
                    message:
                      description: |-
                        message describes the latest failure, or what passed. Of a response, it contains
                        only status codes and numbers. Of a job, it can contain the termination message.
                      maxLength: 512
                      type: string
                    name:
                      description: name is the name of the check.
                      maxLength: 40
                      type: string
                    stage:
                      description: 'stage is when the check runs: BeforeSwitch or
                        AfterSwitch.'
                      enum:
                      - BeforeSwitch
                      - AfterSwitch
                      type: string
                    state:
                      description: state is the result of the check.
                      enum:
                      - Running
                      - Passed
                      - Failed
                      - Inconclusive
                      type: string
                    time:
                      description: time is when the state or the message last changed.
                      format: date-time
                      type: string
                  required:
                  - digest
                  - name
                  - stage
                  - state
                  - time
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - stage
                - name
                x-kubernetes-list-type: map
              conditions:
                description: conditions describe the state of the Release, for people
                  and tools.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              epoch:
                description: epoch is the last number that a switch got.
                format: int64
                type: integer
              history:
                description: history lists the last switches, latest first.
                items:
                  description: HistoryEntry is a switch that was carried out.
                  properties:
                    approvers:
                      description: approvers lists the people whose approvals counted.
                      items:
                        maxLength: 253
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: set
                    askedBy:
                      description: |-
                        askedBy is the user who requested a rollback or its undoing. Unset if there
                        was no such request.
                      maxLength: 253
                      type: string
                    authors:
                      description: authors lists the users who changed the revision.
                        Set only for a promotion.
                      items:
                        maxLength: 253
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    breakGlass:
                      description: |-
                        breakGlass records who promoted the candidate without all approvals. Set only if
                        the reason is BreakGlass.
                      properties:
                        by:
                          description: by is the user who used break-glass, as authenticated
                            by the API server.
                          maxLength: 253
                          type: string
                        reason:
                          description: reason is the reason that the user gave.
                          maxLength: 512
                          type: string
                        reviewTime:
                          description: reviewTime is when the review happened. Unset
                            until the review.
                          format: date-time
                          type: string
                        reviewedBy:
                          description: reviewedBy is the user who reviewed the use
                            afterwards. Unset until the review.
                          maxLength: 253
                          type: string
                        ticket:
                          description: ticket is the ticket of the emergency, for
                            example INC-123.
                          maxLength: 64
                          type: string
                      required:
                      - by
                      - reason
                      - ticket
                      type: object
                    checks:
                      description: checks lists the names of the checks that passed
                        before the switch. Set only for a promotion.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    color:
                      description: color is the color that got the traffic.
                      enum:
                      - blue
                      - green
                      type: string
                    digest:
                      description: digest identifies the revision that got the traffic.
                      maxLength: 71
                      type: string
                    epoch:
                      description: epoch is the number of the switch.
                      format: int64
                      type: integer
                    image:
                      description: image is the image of the revision's first container.
                      maxLength: 512
                      type: string
                    message:
                      description: message explains the cause of a switch without
                        approvals.
                      maxLength: 256
                      type: string
                    reason:
                      description: 'reason is why traffic moved: Promote, BreakGlass,
                        Undo, Rollback or Repair.'
                      enum:
                      - Promote
                      - BreakGlass
                      - Undo
                      - Rollback
                      - Repair
                      - EndOverlap
                      type: string
                    rules:
                      description: rules lists the rule under which each approval
                        counted, in the order of approvers.
                      items:
                        maxLength: 128
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: atomic
                    time:
                      description: time is when all Services selected the color.
                      format: date-time
                      type: string
                  required:
                  - color
                  - digest
                  - epoch
                  - reason
                  - time
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-map-keys:
                - epoch
                x-kubernetes-list-type: map
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
              phase:
                description: |-
                  phase summarizes the progress of the newest revision, for people. Tools should
                  use the conditions.
                enum:
                - Preparing
                - Testing
                - AwaitingApproval
                - Switching
                - Observing
                - Stable
                - Unavailable
                - RollingBack
                - Halted
                - Paused
                - Deleting
                type: string
              previous:
                description: previous is the previous revision, while its Pods are
                  kept for a rollback.
                properties:
                  afterSwitch:
                    description: afterSwitch lists the approved checks for the observation.
                    items:
                      description: |-
                        Check is one test. It runs every periodSeconds against every Pod of the color. A run
                        succeeds if every Pod answers as expected. A job runs only once.
                      properties:
                        failureThreshold:
                          default: 3
                          description: |-
                            failureThreshold is the number of runs that must fail, without a successful run
                            between them, before the check fails. Defaults to 3.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        grpc:
                          description: grpc queries each Pod with the gRPC health
                            protocol (grpc.health.v1).
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            service:
                              description: |-
                                service is the name of the gRPC service to query. Defaults to the server as a
                                whole.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._/A-Za-z0-9]+$
                              type: string
                            tls:
                              description: tls makes the check use TLS. Defaults to
                                a connection without TLS.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                        http:
                          description: http sends an HTTP request to each Pod and
                            checks the response.
                          properties:
                            body:
                              description: |-
                                body is the body of the request. It needs the method POST, PUT or PATCH. Defaults
                                to none.
                              maxLength: 8192
                              minLength: 1
                              type: string
                            bodyContains:
                              description: |-
                                bodyContains is text that the first 64 KiB of the response must contain. If
                                unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            bodyMatches:
                              description: |-
                                bodyMatches is a regular expression (RE2) that must match somewhere in the first
                                64 KiB of the response. If unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            httpHeaders:
                              description: |-
                                httpHeaders lists the headers of the request. The header Host sets the requested
                                host. Do not write secrets here, because everyone who can read the Release can
                                read them. Defaults to none.
                              items:
                                description: HTTPHeader is one header of a request.
                                properties:
                                  name:
                                    description: name is the name of the header.
                                    maxLength: 128
                                    minLength: 1
                                    pattern: ^[-A-Za-z0-9_]+$
                                    type: string
                                  value:
                                    description: value is the value of the header,
                                      in printable ASCII.
                                    maxLength: 1024
                                    pattern: ^[ -~]*$
                                    type: string
                                required:
                                - name
                                - value
                                type: object
                                x-kubernetes-validations:
                                - message: 'the check sets this header itself: remove
                                    it'
                                  rule: '!(self.name.lowerAscii() in [''connection'',
                                    ''content-length'', ''transfer-encoding'', ''upgrade'',
                                    ''te'', ''trailer''])'
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            method:
                              description: method is the HTTP method of the request.
                                Defaults to GET.
                              enum:
                              - GET
                              - HEAD
                              - POST
                              - PUT
                              - PATCH
                              - DELETE
                              - OPTIONS
                              type: string
                            path:
                              default: /
                              description: |-
                                path is the path of the request and begins with a slash, for example /healthz.
                                Defaults to /.
                              maxLength: 1024
                              minLength: 1
                              pattern: ^/[!-~]*$
                              type: string
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            statuses:
                              description: |-
                                statuses lists the status codes that count as success: numbers and ranges, such
                                as "200" or "200-299". Defaults to 200-399.
                              items:
                                description: |-
                                  StatusRange is an HTTP status code, such as 200, or an inclusive range of them, such
                                  as 200-299.
                                maxLength: 7
                                pattern: ^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$
                                type: string
                                x-kubernetes-validations:
                                - message: a range must begin with the smaller status,
                                    for example 200-299
                                  rule: self.size() < 7 || self.substring(0, 3) <=
                                    self.substring(4)
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: set
                            tls:
                              description: tls makes the check use HTTPS. Defaults
                                to plain HTTP.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                          x-kubernetes-validations:
                          - message: 'this method cannot have a body: set method to
                              POST, PUT or PATCH, or remove body'
                            rule: '!has(self.body) || has(self.method) && self.method
                              in [''POST'', ''PUT'', ''PATCH'']'
                          - message: 'the response to HEAD has no body: set method
                              to GET, or remove bodyContains and bodyMatches'
                            rule: '!has(self.method) || self.method != ''HEAD'' ||
                              !has(self.bodyContains) && !has(self.bodyMatches)'
                        initialDelaySeconds:
                          description: |-
                            initialDelaySeconds is the number of seconds to wait before the first run,
                            counted from when the check could run. Defaults to 0.
                          format: int32
                          maximum: 3600
                          minimum: 0
                          type: integer
                        job:
                          description: |-
                            job runs a Job of your own once to test the candidate. It is allowed only in
                            beforeSwitch. periodSeconds, timeoutSeconds, successThreshold and
                            failureThreshold do not apply to it.
                          properties:
                            backoffLimit:
                              description: |-
                                backoffLimit is the number of retries after a Pod of the Job failed. Defaults to
                                0.
                              format: int32
                              maximum: 10
                              minimum: 0
                              type: integer
                            template:
                              description: |-
                                template is the PodTemplateSpec of the Job, with at most 32 KiB. restartPolicy
                                can be Never (the default) or OnFailure. The operator describes the candidate in
                                the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES and
                                COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                template refers to. Unknown fields are rejected.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            timeoutSeconds:
                              default: 300
                              description: |-
                                timeoutSeconds is the number of seconds in which the Job must complete, including
                                all retries. After that, the Job is stopped and the check fails. Defaults to 300.
                              format: int32
                              maximum: 86400
                              minimum: 5
                              type: integer
                            ttlSecondsAfterFinished:
                              default: 3600
                              description: |-
                                ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
                                logs of its Pods. Defaults to 3600.
                              format: int32
                              maximum: 604800
                              minimum: 60
                              type: integer
                          required:
                          - template
                          type: object
                        name:
                          description: name identifies the check among the others.
                          maxLength: 40
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        periodSeconds:
                          default: 5
                          description: periodSeconds is the number of seconds from
                            one run to the next. Defaults to 5.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        prometheus:
                          description: |-
                            prometheus queries a Prometheus in the cluster about the color, once per run. If
                            the result is not exactly one number, the run is inconclusive.
                          properties:
                            address:
                              description: |-
                                address is the URL of a Service in the cluster that has the API of Prometheus,
                                for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                to that.
                              maxLength: 512
                              minLength: 1
                              type: string
                            max:
                              description: |-
                                max is the highest result that passes: a decimal number, for example "0.01". Unset
                                means no upper limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            min:
                              description: |-
                                min is the lowest result that passes: a decimal number, for example "0.99". Unset
                                means no lower limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            query:
                              description: |-
                                query is a PromQL query with one number as its result. ${namespace} stands for
                                the namespace of the Release. ${pods} stands for a regular expression that
                                matches the names of the tested Pods.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            tls:
                              description: tls makes the check use HTTPS. Required
                                if address begins with https.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - address
                          - query
                          type: object
                          x-kubernetes-validations:
                          - message: 'address must be a Service in the cluster: write
                              http://<service>.<namespace>.svc:<port>'
                            rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                          - message: 'address and tls do not match: use https with
                              tls, or http without tls'
                            rule: self.address.startsWith('https:') == has(self.tls)
                          - message: 'the check accepts any result: write min, max
                              or both'
                            rule: has(self.min) || has(self.max)
                        successThreshold:
                          default: 1
                          description: |-
                            successThreshold is the number of consecutive runs that must succeed. Only
                            beforeSwitch checks use it. Defaults to 1.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        tcp:
                          description: tcp opens a connection to each Pod and closes
                            it.
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                          required:
                          - port
                          type: object
                        templateRef:
                          description: |-
                            templateRef refers to a CheckTemplate, whose query the check uses like a prometheus
                            of its own. Approvals cover the query.
                          properties:
                            name:
                              description: name is the name of the CheckTemplate.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        timeoutSeconds:
                          default: 1
                          description: |-
                            timeoutSeconds is the number of seconds in which a Pod must answer. It cannot be
                            longer than periodSeconds. Defaults to 1.
                          format: int32
                          maximum: 300
                          minimum: 1
                          type: integer
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: timeoutSeconds must not be longer than periodSeconds
                        rule: '!has(self.timeoutSeconds) || !has(self.periodSeconds)
                          || self.timeoutSeconds <= self.periodSeconds'
                      - message: a check needs exactly one of http, tcp, grpc, prometheus,
                          templateRef and job
                        rule: '[has(self.http), has(self.tcp), has(self.grpc), has(self.prometheus),
                          has(self.templateRef), has(self.job)].exists_one(x, x)'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  approvers:
                    description: |-
                      approvers lists the people whose approvals counted when the revision was
                      promoted. The list stays the same while the revision is active, and after a
                      rollback to it.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  authors:
                    description: authors lists the users whose changes were promoted
                      with the revision.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  checkHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      checkHashes has a hash of each check that ran before the switch. The plugin uses
                      them to show approvers which checks the next candidate changes.
                    maxProperties: 16
                    type: object
                  color:
                    description: color is the color that runs the revision.
                    enum:
                    - blue
                    - green
                    type: string
                  config:
                    description: config lists the ConfigMaps and Secrets of the revision.
                    items:
                      description: ConfigCopy is a ConfigMap or Secret of a revision,
                        with the copy that its Pods use.
                      properties:
                        absent:
                          description: |-
                            absent is true if the original does not exist and the template marks it as
                            optional. The copy is then empty, so that an object that is created later does
                            not become part of the revision.
                          type: boolean
                        copy:
                          description: copy is the name of the copy.
                          maxLength: 253
                          type: string
                        hash:
                          description: |-
                            hash is the hash of the data. For a ConfigMap, it is a SHA-256 hash. For a
                            Secret, it is an HMAC with a key of the operator, so that it reveals nothing
                            about the data.
                          maxLength: 80
                          type: string
                        kind:
                          description: kind is the kind of both objects.
                          enum:
                          - ConfigMap
                          - Secret
                          type: string
                        name:
                          description: name is the name of the original, as in the
                            template.
                          maxLength: 253
                          type: string
                      required:
                      - copy
                      - hash
                      - kind
                      - name
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - kind
                    - name
                    x-kubernetes-list-type: map
                  deletionPolicy:
                    description: deletionPolicy is the approved value of spec.deletionPolicy.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  digest:
                    description: digest identifies everything that the approvals covered.
                    maxLength: 71
                    type: string
                  images:
                    description: |-
                      images lists the images that the spec names by tag, each with the digest that the
                      first Pod ran (example.com/app:v2@sha256:...). All Pods run these digests, even
                      if someone moves the tag. An image that was imported into the node has no digest.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  irreversible:
                    description: irreversible is the approved value of spec.irreversible.
                    type: boolean
                  minReadySeconds:
                    description: minReadySeconds is the approved value of spec.minReadySeconds.
                    format: int32
                    type: integer
                  observationSeconds:
                    description: observationSeconds is the approved value of spec.observationSeconds.
                    format: int32
                    type: integer
                  overlapSeconds:
                    description: overlapSeconds is the approved value of spec.overlapSeconds.
                    format: int32
                    type: integer
                  portHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      portHashes has a hash of the approved ports of each of these Services. If somebody
                      deletes a Service and creates it again, the operator routes it only with the same
                      ports.
                    maxProperties: 16
                    type: object
                  progressDeadlineSeconds:
                    description: progressDeadlineSeconds is the approved value of
                      spec.progressDeadlineSeconds.
                    format: int32
                    type: integer
                  readinessGraceSeconds:
                    description: readinessGraceSeconds is the approved value of spec.readinessGraceSeconds.
                    format: int32
                    type: integer
                  removedServices:
                    description: |-
                      removedServices lists those of these Services that the approved spec no longer
                      names. They route to the active revision until somebody deletes them.
                    items:
                      maxLength: 55
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                  replacedPorts:
                    description: |-
                      replacedPorts lists the ports that Services had before the switch to the revision
                      changed them. A rollback restores them.
                    items:
                      description: ServiceRef names a Service that routes traffic
                        to the active color.
                      properties:
                        name:
                          description: name is the name of the Service in the Release's
                            namespace.
                          maxLength: 55
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        ports:
                          description: |-
                            ports lists the ports of the Service. If the Service does not exist, the operator
                            creates it with these ports and type ClusterIP. It has no endpoints until the
                            first promotion. If the Service has other ports, they change together with its
                            selector, at the promotion and at a rollback. If unset,
                            create the Service yourself, with any ports.
                          items:
                            description: ServicePort is a port of a Service that the
                              operator creates.
                            properties:
                              appProtocol:
                                description: |-
                                  appProtocol is the application protocol, as in a Service. It is a name that IANA
                                  lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                  Defaults to none.
                                maxLength: 128
                                minLength: 1
                                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                type: string
                              name:
                                description: name is the name of the port. Required
                                  if the Service has several ports.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              port:
                                description: port is the port that clients connect
                                  to.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                              protocol:
                                default: TCP
                                description: 'protocol is the transport protocol:
                                  TCP, UDP or SCTP. Defaults to TCP.'
                                enum:
                                - TCP
                                - UDP
                                - SCTP
                                type: string
                              targetPort:
                                anyOf:
                                - type: integer
                                - type: string
                                description: |-
                                  targetPort is the port of the Pods: a number, or the name of a container port in
                                  the template. Defaults to the number in port.
                                maxLength: 15
                                pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                            type: object
                            x-kubernetes-validations:
                            - message: services[].ports[].targetPort must be a number
                                from 1 to 65535, or the name of a container port
                              rule: '!has(self.targetPort) || type(self.targetPort)
                                == string || (self.targetPort >= 1 && self.targetPort
                                <= 65535)'
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-map-keys:
                          - port
                          - protocol
                          x-kubernetes-list-type: map
                        previewName:
                          description: |-
                            previewName is the name of the Service that routes to the candidate. The operator
                            creates it with the ports of the active Service. Defaults to the name of the
                            active Service with the suffix -preview, for example shop-preview.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: services[].previewName must differ from services[].name
                        rule: '!has(self.previewName) || self.previewName != self.name'
                      - message: 'several ports need unique names: set services[].ports[].name'
                        rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                          has(p.name) && self.ports.exists_one(q, has(q.name) && q.name
                          == p.name))'
                    maxItems: 8
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  restart:
                    description: restart is the last request to restart the Pods.
                      Unset if there was none.
                    properties:
                      askedBy:
                        description: askedBy is the user who requested the restart.
                        maxLength: 253
                        type: string
                      cancelTime:
                        description: |-
                          cancelTime is when the restart was canceled, because traffic was switched
                          before all Pods had been replaced. Unset otherwise.
                        format: date-time
                        type: string
                      completionTime:
                        description: completionTime is when all Pods had been replaced.
                          Unset until then.
                        format: date-time
                        type: string
                      number:
                        description: |-
                          number is the number in the request. The next request needs a larger one, by at
                          most 9999999999.
                        format: int64
                        type: integer
                      requestTime:
                        description: requestTime is when the operator recorded the
                          request, before it replaced any Pod.
                        format: date-time
                        type: string
                    required:
                    - number
                    - requestTime
                    type: object
                  restartTime:
                    description: |-
                      restartTime is when the operator restarted the Pods, because they have failed a check since the
                      switch. Unset if it did not.
                    format: date-time
                    type: string
                  revision:
                    description: |-
                      revision identifies the spec and the configuration that the revision was created
                      from.
                    maxLength: 64
                    type: string
                  ruleHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      ruleHashes has a hash of each additional approval rule. The plugin uses them to
                      show approvers which rules the next candidate changes or removes.
                    maxProperties: 16
                    type: object
                  scaleDownDelaySeconds:
                    description: scaleDownDelaySeconds is the approved value of spec.scaleDownDelaySeconds.
                    format: int32
                    type: integer
                  scaleDownTime:
                    description: |-
                      scaleDownTime is when the operator scales the previous revision to zero. Unset while
                      it observes the active revision.
                    format: date-time
                    type: string
                  sequence:
                    description: sequence is the revision number.
                    format: int64
                    type: integer
                  services:
                    description: services lists the Services that route to the revision.
                    items:
                      description: ServiceRef names a Service that routes traffic
                        to the active color.
                      properties:
                        name:
                          description: name is the name of the Service in the Release's
                            namespace.
                          maxLength: 55
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        ports:
                          description: |-
                            ports lists the ports of the Service. If the Service does not exist, the operator
                            creates it with these ports and type ClusterIP. It has no endpoints until the
                            first promotion. If the Service has other ports, they change together with its
                            selector, at the promotion and at a rollback. If unset,
                            create the Service yourself, with any ports.
                          items:
                            description: ServicePort is a port of a Service that the
                              operator creates.
                            properties:
                              appProtocol:
                                description: |-
                                  appProtocol is the application protocol, as in a Service. It is a name that IANA
                                  lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                  Defaults to none.
                                maxLength: 128
                                minLength: 1
                                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                type: string
                              name:
                                description: name is the name of the port. Required
                                  if the Service has several ports.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              port:
                                description: port is the port that clients connect
                                  to.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                              protocol:
                                default: TCP
                                description: 'protocol is the transport protocol:
                                  TCP, UDP or SCTP. Defaults to TCP.'
                                enum:
                                - TCP
                                - UDP
                                - SCTP
                                type: string
                              targetPort:
                                anyOf:
                                - type: integer
                                - type: string
                                description: |-
                                  targetPort is the port of the Pods: a number, or the name of a container port in
                                  the template. Defaults to the number in port.
                                maxLength: 15
                                pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                            type: object
                            x-kubernetes-validations:
                            - message: services[].ports[].targetPort must be a number
                                from 1 to 65535, or the name of a container port
                              rule: '!has(self.targetPort) || type(self.targetPort)
                                == string || (self.targetPort >= 1 && self.targetPort
                                <= 65535)'
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-map-keys:
                          - port
                          - protocol
                          x-kubernetes-list-type: map
                        previewName:
                          description: |-
                            previewName is the name of the Service that routes to the candidate. The operator
                            creates it with the ports of the active Service. Defaults to the name of the
                            active Service with the suffix -preview, for example shop-preview.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: services[].previewName must differ from services[].name
                        rule: '!has(self.previewName) || self.previewName != self.name'
                      - message: 'several ports need unique names: set services[].ports[].name'
                        rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                          has(p.name) && self.ports.exists_one(q, has(q.name) && q.name
                          == p.name))'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  specRevision:
                    description: specRevision identifies the spec without the configuration.
                    maxLength: 64
                    type: string
                  templateHash:
                    description: templateHash is the hash of the Deployment's Pod
                      template.
                    maxLength: 71
                    type: string
                  unhealthy:
                    description: |-
                      unhealthy says why the operator would not roll back to the revision automatically. Unset
                      if it would, and after the observation.
                    maxLength: 640
                    type: string
                required:
                - color
                - digest
                - observationSeconds
                - readinessGraceSeconds
                - revision
                - scaleDownDelaySeconds
                - sequence
                - services
                - templateHash
                type: object
              rejected:
                additionalProperties:
                  type: string
                description: |-
                  rejected maps the digest of each rejected candidate since the last promotion to its
                  revision. If that revision returns with a new digest, its rejections count again.
                maxProperties: 32
                type: object
              replicas:
                description: replicas is the number of Pods of the active color, for
                  the scale subresource.
                format: int32
                type: integer
              reviews:
                description: |-
                  reviews lists the uses of break-glass that another person must review, earliest
                  first. Approvals promote no other candidate until then.
                items:
                  description: |-
                    PendingReview is a use of break-glass that another person must review. Approvals
                    promote no other candidate until then.
                  properties:
                    authors:
                      description: authors lists the authors of the revision. They
                        cannot review it.
                      items:
                        maxLength: 253
                        type: string
                      maxItems: 64
                      type: array
                      x-kubernetes-list-type: set
                    by:
                      description: by is the user who used break-glass.
                      maxLength: 253
                      type: string
                    digest:
                      description: digest identifies the revision that was promoted.
                      maxLength: 71
                      type: string
                    dueTime:
                      description: dueTime is the review deadline.
                      format: date-time
                      type: string
                    epoch:
                      description: epoch is the number of the switch.
                      format: int64
                      type: integer
                    overdue:
                      description: overdue is true once the deadline has passed without
                        a review.
                      type: boolean
                    reason:
                      description: reason is the reason that the user gave.
                      maxLength: 512
                      type: string
                    ticket:
                      description: ticket is the ticket of the emergency.
                      maxLength: 64
                      type: string
                  required:
                  - by
                  - digest
                  - dueTime
                  - epoch
                  - reason
                  - ticket
                  type: object
                maxItems: 4
                type: array
                x-kubernetes-list-map-keys:
                - epoch
                x-kubernetes-list-type: map
              revisions:
                description: |-
                  revisions is the revision history, latest first. A rollback can restore only
                  active.replaced. It holds the active revision and as many earlier ones as
                  spec.revisionHistoryLimit allows. Revisions that were rolled back are not in it.
                items:
                  description: |-
                    PastRevision is a promoted revision in the revision history. If the last promotion replaced it,
                    a rollback can restore it, even if no color runs it any more.
                  properties:
                    digest:
                      description: digest identifies the revision.
                      maxLength: 71
                      type: string
                    epoch:
                      description: epoch is the number of the switch that promoted
                        the revision.
                      format: int64
                      type: integer
                    hash:
                      description: |-
                        hash is the hash of the ControllerRevision's data. A rollback is refused if the
                        data no longer matches.
                      maxLength: 71
                      type: string
                    revision:
                      description: |-
                        revision is the name of the ControllerRevision that stores the revision, in the
                        Release's namespace.
                      maxLength: 63
                      type: string
                    startTime:
                      description: startTime is when the revision was promoted.
                      format: date-time
                      type: string
                  required:
                  - digest
                  - epoch
                  - hash
                  - revision
                  - startTime
                  type: object
                maxItems: 11
                type: array
                x-kubernetes-list-map-keys:
                - digest
                x-kubernetes-list-type: map
              rolledBack:
                description: |-
                  rolledBack is the revision that the last rollback replaced. Unset after the next
                  promotion.
                properties:
                  afterSwitch:
                    description: afterSwitch lists the approved checks for the observation.
                    items:
                      description: |-
                        Check is one test. It runs every periodSeconds against every Pod of the color. A run
                        succeeds if every Pod answers as expected. A job runs only once.
                      properties:
                        failureThreshold:
                          default: 3
                          description: |-
                            failureThreshold is the number of runs that must fail, without a successful run
                            between them, before the check fails. Defaults to 3.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        grpc:
                          description: grpc queries each Pod with the gRPC health
                            protocol (grpc.health.v1).
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            service:
                              description: |-
                                service is the name of the gRPC service to query. Defaults to the server as a
                                whole.
                              maxLength: 253
                              minLength: 1
                              pattern: ^[-._/A-Za-z0-9]+$
                              type: string
                            tls:
                              description: tls makes the check use TLS. Defaults to
                                a connection without TLS.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                        http:
                          description: http sends an HTTP request to each Pod and
                            checks the response.
                          properties:
                            body:
                              description: |-
                                body is the body of the request. It needs the method POST, PUT or PATCH. Defaults
                                to none.
                              maxLength: 8192
                              minLength: 1
                              type: string
                            bodyContains:
                              description: |-
                                bodyContains is text that the first 64 KiB of the response must contain. If
                                unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            bodyMatches:
                              description: |-
                                bodyMatches is a regular expression (RE2) that must match somewhere in the first
                                64 KiB of the response. If unset, any text is accepted.
                              maxLength: 1024
                              minLength: 1
                              type: string
                            httpHeaders:
                              description: |-
                                httpHeaders lists the headers of the request. The header Host sets the requested
                                host. Do not write secrets here, because everyone who can read the Release can
                                read them. Defaults to none.
                              items:
                                description: HTTPHeader is one header of a request.
                                properties:
                                  name:
                                    description: name is the name of the header.
                                    maxLength: 128
                                    minLength: 1
                                    pattern: ^[-A-Za-z0-9_]+$
                                    type: string
                                  value:
                                    description: value is the value of the header,
                                      in printable ASCII.
                                    maxLength: 1024
                                    pattern: ^[ -~]*$
                                    type: string
                                required:
                                - name
                                - value
                                type: object
                                x-kubernetes-validations:
                                - message: 'the check sets this header itself: remove
                                    it'
                                  rule: '!(self.name.lowerAscii() in [''connection'',
                                    ''content-length'', ''transfer-encoding'', ''upgrade'',
                                    ''te'', ''trailer''])'
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: atomic
                            method:
                              description: method is the HTTP method of the request.
                                Defaults to GET.
                              enum:
                              - GET
                              - HEAD
                              - POST
                              - PUT
                              - PATCH
                              - DELETE
                              - OPTIONS
                              type: string
                            path:
                              default: /
                              description: |-
                                path is the path of the request and begins with a slash, for example /healthz.
                                Defaults to /.
                              maxLength: 1024
                              minLength: 1
                              pattern: ^/[!-~]*$
                              type: string
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                            statuses:
                              description: |-
                                statuses lists the status codes that count as success: numbers and ranges, such
                                as "200" or "200-299". Defaults to 200-399.
                              items:
                                description: |-
                                  StatusRange is an HTTP status code, such as 200, or an inclusive range of them, such
                                  as 200-299.
                                maxLength: 7
                                pattern: ^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$
                                type: string
                                x-kubernetes-validations:
                                - message: a range must begin with the smaller status,
                                    for example 200-299
                                  rule: self.size() < 7 || self.substring(0, 3) <=
                                    self.substring(4)
                              maxItems: 16
                              type: array
                              x-kubernetes-list-type: set
                            tls:
                              description: tls makes the check use HTTPS. Defaults
                                to plain HTTP.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - port
                          type: object
                          x-kubernetes-validations:
                          - message: 'this method cannot have a body: set method to
                              POST, PUT or PATCH, or remove body'
                            rule: '!has(self.body) || has(self.method) && self.method
                              in [''POST'', ''PUT'', ''PATCH'']'
                          - message: 'the response to HEAD has no body: set method
                              to GET, or remove bodyContains and bodyMatches'
                            rule: '!has(self.method) || self.method != ''HEAD'' ||
                              !has(self.bodyContains) && !has(self.bodyMatches)'
                        initialDelaySeconds:
                          description: |-
                            initialDelaySeconds is the number of seconds to wait before the first run,
                            counted from when the check could run. Defaults to 0.
                          format: int32
                          maximum: 3600
                          minimum: 0
                          type: integer
                        job:
                          description: |-
                            job runs a Job of your own once to test the candidate. It is allowed only in
                            beforeSwitch. periodSeconds, timeoutSeconds, successThreshold and
                            failureThreshold do not apply to it.
                          properties:
                            backoffLimit:
                              description: |-
                                backoffLimit is the number of retries after a Pod of the Job failed. Defaults to
                                0.
                              format: int32
                              maximum: 10
                              minimum: 0
                              type: integer
                            template:
                              description: |-
                                template is the PodTemplateSpec of the Job, with at most 32 KiB. restartPolicy
                                can be Never (the default) or OnFailure. The operator describes the candidate in
                                the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES and
                                COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                template refers to. Unknown fields are rejected.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            timeoutSeconds:
                              default: 300
                              description: |-
                                timeoutSeconds is the number of seconds in which the Job must complete, including
                                all retries. After that, the Job is stopped and the check fails. Defaults to 300.
                              format: int32
                              maximum: 86400
                              minimum: 5
                              type: integer
                            ttlSecondsAfterFinished:
                              default: 3600
                              description: |-
                                ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
                                logs of its Pods. Defaults to 3600.
                              format: int32
                              maximum: 604800
                              minimum: 60
                              type: integer
                          required:
                          - template
                          type: object
                        name:
                          description: name identifies the check among the others.
                          maxLength: 40
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        periodSeconds:
                          default: 5
                          description: periodSeconds is the number of seconds from
                            one run to the next. Defaults to 5.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        prometheus:
                          description: |-
                            prometheus queries a Prometheus in the cluster about the color, once per run. If
                            the result is not exactly one number, the run is inconclusive.
                          properties:
                            address:
                              description: |-
                                address is the URL of a Service in the cluster that has the API of Prometheus,
                                for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                to that.
                              maxLength: 512
                              minLength: 1
                              type: string
                            max:
                              description: |-
                                max is the highest result that passes: a decimal number, for example "0.01". Unset
                                means no upper limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            min:
                              description: |-
                                min is the lowest result that passes: a decimal number, for example "0.99". Unset
                                means no lower limit.
                              maxLength: 32
                              minLength: 1
                              pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                              type: string
                            query:
                              description: |-
                                query is a PromQL query with one number as its result. ${namespace} stands for
                                the namespace of the Release. ${pods} stands for a regular expression that
                                matches the names of the tested Pods.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            tls:
                              description: tls makes the check use HTTPS. Required
                                if address begins with https.
                              properties:
                                ca:
                                  description: |-
                                    ca refers to the CA certificates that verify the certificate of the server.
                                    Required unless insecureSkipVerify is true.
                                  properties:
                                    key:
                                      description: key is the key of the object that
                                        holds the certificates. Defaults to ca.crt.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[-._a-zA-Z0-9]+$
                                      type: string
                                    kind:
                                      description: 'kind is the kind of the object:
                                        ConfigMap or Secret.'
                                      enum:
                                      - ConfigMap
                                      - Secret
                                      type: string
                                    name:
                                      description: name is the name of the object.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - kind
                                  - name
                                  type: object
                                insecureSkipVerify:
                                  description: |-
                                    insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                    identity of the server is not verified. Defaults to false.
                                  type: boolean
                                serverName:
                                  description: |-
                                    serverName is the name that the certificate must be valid for. The check also
                                    sends it to the server. Required with ca.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                  type: string
                              type: object
                              x-kubernetes-validations:
                              - message: 'tls needs either ca, or insecureSkipVerify:
                                  true to accept any certificate'
                                rule: has(self.ca) != (has(self.insecureSkipVerify)
                                  && self.insecureSkipVerify)
                              - message: 'ca needs serverName: add the name that the
                                  certificate is valid for'
                                rule: '!has(self.ca) || has(self.serverName)'
                          required:
                          - address
                          - query
                          type: object
                          x-kubernetes-validations:
                          - message: 'address must be a Service in the cluster: write
                              http://<service>.<namespace>.svc:<port>'
                            rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                          - message: 'address and tls do not match: use https with
                              tls, or http without tls'
                            rule: self.address.startsWith('https:') == has(self.tls)
                          - message: 'the check accepts any result: write min, max
                              or both'
                            rule: has(self.min) || has(self.max)
                        successThreshold:
                          default: 1
                          description: |-
                            successThreshold is the number of consecutive runs that must succeed. Only
                            beforeSwitch checks use it. Defaults to 1.
                          format: int32
                          maximum: 100
                          minimum: 1
                          type: integer
                        tcp:
                          description: tcp opens a connection to each Pod and closes
                            it.
                          properties:
                            port:
                              anyOf:
                              - type: integer
                              - type: string
                              description: |-
                                port is the port of the Pod: a number, or the name of a container port in the
                                template.
                              x-kubernetes-int-or-string: true
                          required:
                          - port
                          type: object
                        templateRef:
                          description: |-
                            templateRef refers to a CheckTemplate, whose query the check uses like a prometheus
                            of its own. Approvals cover the query.
                          properties:
                            name:
                              description: name is the name of the CheckTemplate.
                              maxLength: 253
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        timeoutSeconds:
                          default: 1
                          description: |-
                            timeoutSeconds is the number of seconds in which a Pod must answer. It cannot be
                            longer than periodSeconds. Defaults to 1.
                          format: int32
                          maximum: 300
                          minimum: 1
                          type: integer
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: timeoutSeconds must not be longer than periodSeconds
                        rule: '!has(self.timeoutSeconds) || !has(self.periodSeconds)
                          || self.timeoutSeconds <= self.periodSeconds'
                      - message: a check needs exactly one of http, tcp, grpc, prometheus,
                          templateRef and job
                        rule: '[has(self.http), has(self.tcp), has(self.grpc), has(self.prometheus),
                          has(self.templateRef), has(self.job)].exists_one(x, x)'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  approvers:
                    description: |-
                      approvers lists the people whose approvals counted when the revision was
                      promoted. The list stays the same while the revision is active, and after a
                      rollback to it.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  askedBy:
                    description: |-
                      askedBy is the person whose request to undo the rollback is in progress. Unset if
                      there is none.
                    maxLength: 253
                    type: string
                  authors:
                    description: authors lists the users whose changes were promoted
                      with the revision.
                    items:
                      maxLength: 253
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  checkHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      checkHashes has a hash of each check that ran before the switch. The plugin uses
                      them to show approvers which checks the next candidate changes.
                    maxProperties: 16
                    type: object
                  color:
                    description: color is the color that runs the revision.
                    enum:
                    - blue
                    - green
                    type: string
                  config:
                    description: config lists the ConfigMaps and Secrets of the revision.
                    items:
                      description: ConfigCopy is a ConfigMap or Secret of a revision,
                        with the copy that its Pods use.
                      properties:
                        absent:
                          description: |-
                            absent is true if the original does not exist and the template marks it as
                            optional. The copy is then empty, so that an object that is created later does
                            not become part of the revision.
                          type: boolean
                        copy:
                          description: copy is the name of the copy.
                          maxLength: 253
                          type: string
                        hash:
                          description: |-
                            hash is the hash of the data. For a ConfigMap, it is a SHA-256 hash. For a
                            Secret, it is an HMAC with a key of the operator, so that it reveals nothing
                            about the data.
                          maxLength: 80
                          type: string
                        kind:
                          description: kind is the kind of both objects.
                          enum:
                          - ConfigMap
                          - Secret
                          type: string
                        name:
                          description: name is the name of the original, as in the
                            template.
                          maxLength: 253
                          type: string
                      required:
                      - copy
                      - hash
                      - kind
                      - name
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-map-keys:
                    - kind
                    - name
                    x-kubernetes-list-type: map
                  deletionPolicy:
                    description: deletionPolicy is the approved value of spec.deletionPolicy.
                    enum:
                    - Retain
                    - Delete
                    type: string
                  digest:
                    description: digest identifies everything that the approvals covered.
                    maxLength: 71
                    type: string
                  images:
                    description: |-
                      images lists the images that the spec names by tag, each with the digest that the
                      first Pod ran (example.com/app:v2@sha256:...). All Pods run these digests, even
                      if someone moves the tag. An image that was imported into the node has no digest.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                  irreversible:
                    description: irreversible is the approved value of spec.irreversible.
                    type: boolean
                  minReadySeconds:
                    description: minReadySeconds is the approved value of spec.minReadySeconds.
                    format: int32
                    type: integer
                  observationSeconds:
                    description: observationSeconds is the approved value of spec.observationSeconds.
                    format: int32
                    type: integer
                  overlapSeconds:
                    description: overlapSeconds is the approved value of spec.overlapSeconds.
                    format: int32
                    type: integer
                  portHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      portHashes has a hash of the approved ports of each of these Services. If somebody
                      deletes a Service and creates it again, the operator routes it only with the same
                      ports.
                    maxProperties: 16
                    type: object
                  progressDeadlineSeconds:
                    description: progressDeadlineSeconds is the approved value of
                      spec.progressDeadlineSeconds.
                    format: int32
                    type: integer
                  readinessGraceSeconds:
                    description: readinessGraceSeconds is the approved value of spec.readinessGraceSeconds.
                    format: int32
                    type: integer
                  removedServices:
                    description: |-
                      removedServices lists those of these Services that the approved spec no longer
                      names. They route to the active revision until somebody deletes them.
                    items:
                      maxLength: 55
                      type: string
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                  replacedPorts:
                    description: |-
                      replacedPorts lists the ports that Services had before the switch to the revision
                      changed them. A rollback restores them.
                    items:
                      description: ServiceRef names a Service that routes traffic
                        to the active color.
                      properties:
                        name:
                          description: name is the name of the Service in the Release's
                            namespace.
                          maxLength: 55
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        ports:
                          description: |-
                            ports lists the ports of the Service. If the Service does not exist, the operator
                            creates it with these ports and type ClusterIP. It has no endpoints until the
                            first promotion. If the Service has other ports, they change together with its
                            selector, at the promotion and at a rollback. If unset,
                            create the Service yourself, with any ports.
                          items:
                            description: ServicePort is a port of a Service that the
                              operator creates.
                            properties:
                              appProtocol:
                                description: |-
                                  appProtocol is the application protocol, as in a Service. It is a name that IANA
                                  lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                  Defaults to none.
                                maxLength: 128
                                minLength: 1
                                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                type: string
                              name:
                                description: name is the name of the port. Required
                                  if the Service has several ports.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              port:
                                description: port is the port that clients connect
                                  to.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                              protocol:
                                default: TCP
                                description: 'protocol is the transport protocol:
                                  TCP, UDP or SCTP. Defaults to TCP.'
                                enum:
                                - TCP
                                - UDP
                                - SCTP
                                type: string
                              targetPort:
                                anyOf:
                                - type: integer
                                - type: string
                                description: |-
                                  targetPort is the port of the Pods: a number, or the name of a container port in
                                  the template. Defaults to the number in port.
                                maxLength: 15
                                pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                            type: object
                            x-kubernetes-validations:
                            - message: services[].ports[].targetPort must be a number
                                from 1 to 65535, or the name of a container port
                              rule: '!has(self.targetPort) || type(self.targetPort)
                                == string || (self.targetPort >= 1 && self.targetPort
                                <= 65535)'
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-map-keys:
                          - port
                          - protocol
                          x-kubernetes-list-type: map
                        previewName:
                          description: |-
                            previewName is the name of the Service that routes to the candidate. The operator
                            creates it with the ports of the active Service. Defaults to the name of the
                            active Service with the suffix -preview, for example shop-preview.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: services[].previewName must differ from services[].name
                        rule: '!has(self.previewName) || self.previewName != self.name'
                      - message: 'several ports need unique names: set services[].ports[].name'
                        rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                          has(p.name) && self.ports.exists_one(q, has(q.name) && q.name
                          == p.name))'
                    maxItems: 8
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  restart:
                    description: restart is the last request to restart the Pods.
                      Unset if there was none.
                    properties:
                      askedBy:
                        description: askedBy is the user who requested the restart.
                        maxLength: 253
                        type: string
                      cancelTime:
                        description: |-
                          cancelTime is when the restart was canceled, because traffic was switched
                          before all Pods had been replaced. Unset otherwise.
                        format: date-time
                        type: string
                      completionTime:
                        description: completionTime is when all Pods had been replaced.
                          Unset until then.
                        format: date-time
                        type: string
                      number:
                        description: |-
                          number is the number in the request. The next request needs a larger one, by at
                          most 9999999999.
                        format: int64
                        type: integer
                      requestTime:
                        description: requestTime is when the operator recorded the
                          request, before it replaced any Pod.
                        format: date-time
                        type: string
                    required:
                    - number
                    - requestTime
                    type: object
                  revision:
                    description: |-
                      revision identifies the spec and the configuration that the revision was created
                      from.
                    maxLength: 64
                    type: string
                  ruleHashes:
                    additionalProperties:
                      type: string
                    description: |-
                      ruleHashes has a hash of each additional approval rule. The plugin uses them to
                      show approvers which rules the next candidate changes or removes.
                    maxProperties: 16
                    type: object
                  scaleDownDelaySeconds:
                    description: scaleDownDelaySeconds is the approved value of spec.scaleDownDelaySeconds.
                    format: int32
                    type: integer
                  sequence:
                    description: sequence is the revision number.
                    format: int64
                    type: integer
                  services:
                    description: services lists the Services that route to the revision.
                    items:
                      description: ServiceRef names a Service that routes traffic
                        to the active color.
                      properties:
                        name:
                          description: name is the name of the Service in the Release's
                            namespace.
                          maxLength: 55
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        ports:
                          description: |-
                            ports lists the ports of the Service. If the Service does not exist, the operator
                            creates it with these ports and type ClusterIP. It has no endpoints until the
                            first promotion. If the Service has other ports, they change together with its
                            selector, at the promotion and at a rollback. If unset,
                            create the Service yourself, with any ports.
                          items:
                            description: ServicePort is a port of a Service that the
                              operator creates.
                            properties:
                              appProtocol:
                                description: |-
                                  appProtocol is the application protocol, as in a Service. It is a name that IANA
                                  lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                  Defaults to none.
                                maxLength: 128
                                minLength: 1
                                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                type: string
                              name:
                                description: name is the name of the port. Required
                                  if the Service has several ports.
                                maxLength: 63
                                minLength: 1
                                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                type: string
                              port:
                                description: port is the port that clients connect
                                  to.
                                format: int32
                                maximum: 65535
                                minimum: 1
                                type: integer
                              protocol:
                                default: TCP
                                description: 'protocol is the transport protocol:
                                  TCP, UDP or SCTP. Defaults to TCP.'
                                enum:
                                - TCP
                                - UDP
                                - SCTP
                                type: string
                              targetPort:
                                anyOf:
                                - type: integer
                                - type: string
                                description: |-
                                  targetPort is the port of the Pods: a number, or the name of a container port in
                                  the template. Defaults to the number in port.
                                maxLength: 15
                                pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                x-kubernetes-int-or-string: true
                            required:
                            - port
                            type: object
                            x-kubernetes-validations:
                            - message: services[].ports[].targetPort must be a number
                                from 1 to 65535, or the name of a container port
                              rule: '!has(self.targetPort) || type(self.targetPort)
                                == string || (self.targetPort >= 1 && self.targetPort
                                <= 65535)'
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-map-keys:
                          - port
                          - protocol
                          x-kubernetes-list-type: map
                        previewName:
                          description: |-
                            previewName is the name of the Service that routes to the candidate. The operator
                            creates it with the ports of the active Service. Defaults to the name of the
                            active Service with the suffix -preview, for example shop-preview.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                      x-kubernetes-validations:
                      - message: services[].previewName must differ from services[].name
                        rule: '!has(self.previewName) || self.previewName != self.name'
                      - message: 'several ports need unique names: set services[].ports[].name'
                        rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                          has(p.name) && self.ports.exists_one(q, has(q.name) && q.name
                          == p.name))'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - name
                    x-kubernetes-list-type: map
                  specRevision:
                    description: specRevision identifies the spec without the configuration.
                    maxLength: 64
                    type: string
                  templateHash:
                    description: templateHash is the hash of the Deployment's Pod
                      template.
                    maxLength: 71
                    type: string
                  time:
                    description: time is when all Services selected the restored revision.
                    format: date-time
                    type: string
                  undoDeadline:
                    description: |-
                      undoDeadline is until when a person can undo the rollback with the annotation
                      countersign.dev/undo. Unset if nobody can.
                    format: date-time
                    type: string
                required:
                - color
                - digest
                - observationSeconds
                - readinessGraceSeconds
                - revision
                - scaleDownDelaySeconds
                - sequence
                - services
                - templateHash
                - time
                type: object
              selector:
                description: selector selects the Pods of the active color, for the
                  scale subresource.
                maxLength: 256
                type: string
              sequence:
                description: sequence is the last revision number that a candidate
                  got.
                format: int64
                type: integer
              switch:
                description: switch is the switch in progress or the last one.
                properties:
                  askedBy:
                    description: |-
                      askedBy is the user who requested a rollback or its undoing. Unset if there
                      was no such request.
                    maxLength: 253
                    type: string
                  breakGlass:
                    description: |-
                      breakGlass records who promoted the candidate without all approvals. Set only if
                      the reason is BreakGlass.
                    properties:
                      by:
                        description: by is the user who used break-glass, as authenticated
                          by the API server.
                        maxLength: 253
                        type: string
                      reason:
                        description: reason is the reason that the user gave.
                        maxLength: 512
                        type: string
                      reviewTime:
                        description: reviewTime is when the review happened. Unset
                          until the review.
                        format: date-time
                        type: string
                      reviewedBy:
                        description: reviewedBy is the user who reviewed the use afterwards.
                          Unset until the review.
                        maxLength: 253
                        type: string
                      ticket:
                        description: ticket is the ticket of the emergency, for example
                          INC-123.
                        maxLength: 64
                        type: string
                    required:
                    - by
                    - reason
                    - ticket
                    type: object
                  cancelTime:
                    description: |-
                      cancelTime is when the switch was canceled, before any traffic moved. Unset
                      otherwise.
                    format: date-time
                    type: string
                  epoch:
                    description: epoch is the number of the switch.
                    format: int64
                    type: integer
                  from:
                    description: from is the color that had the traffic. Unset for
                      the first switch.
                    enum:
                    - blue
                    - green
                    type: string
                  message:
                    description: message explains the cause of the switch.
                    maxLength: 1024
                    type: string
                  overlapSeconds:
                    description: |-
                      overlapSeconds is the number of seconds for which the Services select both colors.
                      Afterwards, another switch makes them select only the target. Unset without an
                      overlap.
                    format: int32
                    type: integer
                  patchTime:
                    description: patchTime is when the operator saw that all Services
                      select the target.
                    format: date-time
                    type: string
                  reason:
                    description: 'reason is why traffic moves: Promote, BreakGlass,
                      Undo, Rollback, Repair or EndOverlap.'
                    enum:
                    - Promote
                    - BreakGlass
                    - Undo
                    - Rollback
                    - Repair
                    - EndOverlap
                    type: string
                  rules:
                    description: rules lists the rule under which each approval of
                      a promotion counted, in the order of to.approvers.
                    items:
                      maxLength: 128
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  settleTime:
                    description: |-
                      settleTime is when all endpoints of the Services belonged to the target, or when
                      somebody changed a selector before that.
                    format: date-time
                    type: string
                  startTime:
                    description: startTime is when the operator recorded the decision.
                    format: date-time
                    type: string
                  to:
                    description: to is the revision that gets the traffic.
                    properties:
                      afterSwitch:
                        description: afterSwitch lists the approved checks for the
                          observation.
                        items:
                          description: |-
                            Check is one test. It runs every periodSeconds against every Pod of the color. A run
                            succeeds if every Pod answers as expected. A job runs only once.
                          properties:
                            failureThreshold:
                              default: 3
                              description: |-
                                failureThreshold is the number of runs that must fail, without a successful run
                                between them, before the check fails. Defaults to 3.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                            grpc:
                              description: grpc queries each Pod with the gRPC health
                                protocol (grpc.health.v1).
                              properties:
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  description: |-
                                    port is the port of the Pod: a number, or the name of a container port in the
                                    template.
                                  x-kubernetes-int-or-string: true
                                service:
                                  description: |-
                                    service is the name of the gRPC service to query. Defaults to the server as a
                                    whole.
                                  maxLength: 253
                                  minLength: 1
                                  pattern: ^[-._/A-Za-z0-9]+$
                                  type: string
                                tls:
                                  description: tls makes the check use TLS. Defaults
                                    to a connection without TLS.
                                  properties:
                                    ca:
                                      description: |-
                                        ca refers to the CA certificates that verify the certificate of the server.
                                        Required unless insecureSkipVerify is true.
                                      properties:
                                        key:
                                          description: key is the key of the object
                                            that holds the certificates. Defaults
                                            to ca.crt.
                                          maxLength: 253
                                          minLength: 1
                                          pattern: ^[-._a-zA-Z0-9]+$
                                          type: string
                                        kind:
                                          description: 'kind is the kind of the object:
                                            ConfigMap or Secret.'
                                          enum:
                                          - ConfigMap
                                          - Secret
                                          type: string
                                        name:
                                          description: name is the name of the object.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                      required:
                                      - kind
                                      - name
                                      type: object
                                    insecureSkipVerify:
                                      description: |-
                                        insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                        identity of the server is not verified. Defaults to false.
                                      type: boolean
                                    serverName:
                                      description: |-
                                        serverName is the name that the certificate must be valid for. The check also
                                        sends it to the server. Required with ca.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                      type: string
                                  type: object
                                  x-kubernetes-validations:
                                  - message: 'tls needs either ca, or insecureSkipVerify:
                                      true to accept any certificate'
                                    rule: has(self.ca) != (has(self.insecureSkipVerify)
                                      && self.insecureSkipVerify)
                                  - message: 'ca needs serverName: add the name that
                                      the certificate is valid for'
                                    rule: '!has(self.ca) || has(self.serverName)'
                              required:
                              - port
                              type: object
                            http:
                              description: http sends an HTTP request to each Pod
                                and checks the response.
                              properties:
                                body:
                                  description: |-
                                    body is the body of the request. It needs the method POST, PUT or PATCH. Defaults
                                    to none.
                                  maxLength: 8192
                                  minLength: 1
                                  type: string
                                bodyContains:
                                  description: |-
                                    bodyContains is text that the first 64 KiB of the response must contain. If
                                    unset, any text is accepted.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                bodyMatches:
                                  description: |-
                                    bodyMatches is a regular expression (RE2) that must match somewhere in the first
                                    64 KiB of the response. If unset, any text is accepted.
                                  maxLength: 1024
                                  minLength: 1
                                  type: string
                                httpHeaders:
                                  description: |-
                                    httpHeaders lists the headers of the request. The header Host sets the requested
                                    host. Do not write secrets here, because everyone who can read the Release can
                                    read them. Defaults to none.
                                  items:
                                    description: HTTPHeader is one header of a request.
                                    properties:
                                      name:
                                        description: name is the name of the header.
                                        maxLength: 128
                                        minLength: 1
                                        pattern: ^[-A-Za-z0-9_]+$
                                        type: string
                                      value:
                                        description: value is the value of the header,
                                          in printable ASCII.
                                        maxLength: 1024
                                        pattern: ^[ -~]*$
                                        type: string
                                    required:
                                    - name
                                    - value
                                    type: object
                                    x-kubernetes-validations:
                                    - message: 'the check sets this header itself:
                                        remove it'
                                      rule: '!(self.name.lowerAscii() in [''connection'',
                                        ''content-length'', ''transfer-encoding'',
                                        ''upgrade'', ''te'', ''trailer''])'
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: atomic
                                method:
                                  description: method is the HTTP method of the request.
                                    Defaults to GET.
                                  enum:
                                  - GET
                                  - HEAD
                                  - POST
                                  - PUT
                                  - PATCH
                                  - DELETE
                                  - OPTIONS
                                  type: string
                                path:
                                  default: /
                                  description: |-
                                    path is the path of the request and begins with a slash, for example /healthz.
                                    Defaults to /.
                                  maxLength: 1024
                                  minLength: 1
                                  pattern: ^/[!-~]*$
                                  type: string
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  description: |-
                                    port is the port of the Pod: a number, or the name of a container port in the
                                    template.
                                  x-kubernetes-int-or-string: true
                                statuses:
                                  description: |-
                                    statuses lists the status codes that count as success: numbers and ranges, such
                                    as "200" or "200-299". Defaults to 200-399.
                                  items:
                                    description: |-
                                      StatusRange is an HTTP status code, such as 200, or an inclusive range of them, such
                                      as 200-299.
                                    maxLength: 7
                                    pattern: ^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$
                                    type: string
                                    x-kubernetes-validations:
                                    - message: a range must begin with the smaller
                                        status, for example 200-299
                                      rule: self.size() < 7 || self.substring(0, 3)
                                        <= self.substring(4)
                                  maxItems: 16
                                  type: array
                                  x-kubernetes-list-type: set
                                tls:
                                  description: tls makes the check use HTTPS. Defaults
                                    to plain HTTP.
                                  properties:
                                    ca:
                                      description: |-
                                        ca refers to the CA certificates that verify the certificate of the server.
                                        Required unless insecureSkipVerify is true.
                                      properties:
                                        key:
                                          description: key is the key of the object
                                            that holds the certificates. Defaults
                                            to ca.crt.
                                          maxLength: 253
                                          minLength: 1
                                          pattern: ^[-._a-zA-Z0-9]+$
                                          type: string
                                        kind:
                                          description: 'kind is the kind of the object:
                                            ConfigMap or Secret.'
                                          enum:
                                          - ConfigMap
                                          - Secret
                                          type: string
                                        name:
                                          description: name is the name of the object.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                      required:
                                      - kind
                                      - name
                                      type: object
                                    insecureSkipVerify:
                                      description: |-
                                        insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                        identity of the server is not verified. Defaults to false.
                                      type: boolean
                                    serverName:
                                      description: |-
                                        serverName is the name that the certificate must be valid for. The check also
                                        sends it to the server. Required with ca.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                      type: string
                                  type: object
                                  x-kubernetes-validations:
                                  - message: 'tls needs either ca, or insecureSkipVerify:
                                      true to accept any certificate'
                                    rule: has(self.ca) != (has(self.insecureSkipVerify)
                                      && self.insecureSkipVerify)
                                  - message: 'ca needs serverName: add the name that
                                      the certificate is valid for'
                                    rule: '!has(self.ca) || has(self.serverName)'
                              required:
                              - port
                              type: object
                              x-kubernetes-validations:
                              - message: 'this method cannot have a body: set method
                                  to POST, PUT or PATCH, or remove body'
                                rule: '!has(self.body) || has(self.method) && self.method
                                  in [''POST'', ''PUT'', ''PATCH'']'
                              - message: 'the response to HEAD has no body: set method
                                  to GET, or remove bodyContains and bodyMatches'
                                rule: '!has(self.method) || self.method != ''HEAD''
                                  || !has(self.bodyContains) && !has(self.bodyMatches)'
                            initialDelaySeconds:
                              description: |-
                                initialDelaySeconds is the number of seconds to wait before the first run,
                                counted from when the check could run. Defaults to 0.
                              format: int32
                              maximum: 3600
                              minimum: 0
                              type: integer
                            job:
                              description: |-
                                job runs a Job of your own once to test the candidate. It is allowed only in
                                beforeSwitch. periodSeconds, timeoutSeconds, successThreshold and
                                failureThreshold do not apply to it.
                              properties:
                                backoffLimit:
                                  description: |-
                                    backoffLimit is the number of retries after a Pod of the Job failed. Defaults to
                                    0.
                                  format: int32
                                  maximum: 10
                                  minimum: 0
                                  type: integer
                                template:
                                  description: |-
                                    template is the PodTemplateSpec of the Job, with at most 32 KiB. restartPolicy
                                    can be Never (the default) or OnFailure. The operator describes the candidate in
                                    the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                    COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES and
                                    COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                    template refers to. Unknown fields are rejected.
                                  type: object
                                  x-kubernetes-preserve-unknown-fields: true
                                timeoutSeconds:
                                  default: 300
                                  description: |-
                                    timeoutSeconds is the number of seconds in which the Job must complete, including
                                    all retries. After that, the Job is stopped and the check fails. Defaults to 300.
                                  format: int32
                                  maximum: 86400
                                  minimum: 5
                                  type: integer
                                ttlSecondsAfterFinished:
                                  default: 3600
                                  description: |-
                                    ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
                                    logs of its Pods. Defaults to 3600.
                                  format: int32
                                  maximum: 604800
                                  minimum: 60
                                  type: integer
                              required:
                              - template
                              type: object
                            name:
                              description: name identifies the check among the others.
                              maxLength: 40
                              minLength: 1
                              pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            periodSeconds:
                              default: 5
                              description: periodSeconds is the number of seconds
                                from one run to the next. Defaults to 5.
                              format: int32
                              maximum: 3600
                              minimum: 1
                              type: integer
                            prometheus:
                              description: |-
                                prometheus queries a Prometheus in the cluster about the color, once per run. If
                                the result is not exactly one number, the run is inconclusive.
                              properties:
                                address:
                                  description: |-
                                    address is the URL of a Service in the cluster that has the API of Prometheus,
                                    for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                    /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                    to that.
                                  maxLength: 512
                                  minLength: 1
                                  type: string
                                max:
                                  description: |-
                                    max is the highest result that passes: a decimal number, for example "0.01". Unset
                                    means no upper limit.
                                  maxLength: 32
                                  minLength: 1
                                  pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                                  type: string
                                min:
                                  description: |-
                                    min is the lowest result that passes: a decimal number, for example "0.99". Unset
                                    means no lower limit.
                                  maxLength: 32
                                  minLength: 1
                                  pattern: ^-?[0-9]{1,15}([.][0-9]{1,9})?$
                                  type: string
                                query:
                                  description: |-
                                    query is a PromQL query with one number as its result. ${namespace} stands for
                                    the namespace of the Release. ${pods} stands for a regular expression that
                                    matches the names of the tested Pods.
                                  maxLength: 2048
                                  minLength: 1
                                  type: string
                                tls:
                                  description: tls makes the check use HTTPS. Required
                                    if address begins with https.
                                  properties:
                                    ca:
                                      description: |-
                                        ca refers to the CA certificates that verify the certificate of the server.
                                        Required unless insecureSkipVerify is true.
                                      properties:
                                        key:
                                          description: key is the key of the object
                                            that holds the certificates. Defaults
                                            to ca.crt.
                                          maxLength: 253
                                          minLength: 1
                                          pattern: ^[-._a-zA-Z0-9]+$
                                          type: string
                                        kind:
                                          description: 'kind is the kind of the object:
                                            ConfigMap or Secret.'
                                          enum:
                                          - ConfigMap
                                          - Secret
                                          type: string
                                        name:
                                          description: name is the name of the object.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                      required:
                                      - kind
                                      - name
                                      type: object
                                    insecureSkipVerify:
                                      description: |-
                                        insecureSkipVerify accepts any certificate. The connection is encrypted, but the
                                        identity of the server is not verified. Defaults to false.
                                      type: boolean
                                    serverName:
                                      description: |-
                                        serverName is the name that the certificate must be valid for. The check also
                                        sends it to the server. Required with ca.
                                      maxLength: 253
                                      minLength: 1
                                      pattern: ^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$
                                      type: string
                                  type: object
                                  x-kubernetes-validations:
                                  - message: 'tls needs either ca, or insecureSkipVerify:
                                      true to accept any certificate'
                                    rule: has(self.ca) != (has(self.insecureSkipVerify)
                                      && self.insecureSkipVerify)
                                  - message: 'ca needs serverName: add the name that
                                      the certificate is valid for'
                                    rule: '!has(self.ca) || has(self.serverName)'
                              required:
                              - address
                              - query
                              type: object
                              x-kubernetes-validations:
                              - message: 'address must be a Service in the cluster:
                                  write http://<service>.<namespace>.svc:<port>'
                                rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                              - message: 'address and tls do not match: use https
                                  with tls, or http without tls'
                                rule: self.address.startsWith('https:') == has(self.tls)
                              - message: 'the check accepts any result: write min,
                                  max or both'
                                rule: has(self.min) || has(self.max)
                            successThreshold:
                              default: 1
                              description: |-
                                successThreshold is the number of consecutive runs that must succeed. Only
                                beforeSwitch checks use it. Defaults to 1.
                              format: int32
                              maximum: 100
                              minimum: 1
                              type: integer
                            tcp:
                              description: tcp opens a connection to each Pod and
                                closes it.
                              properties:
                                port:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  description: |-
                                    port is the port of the Pod: a number, or the name of a container port in the
                                    template.
                                  x-kubernetes-int-or-string: true
                              required:
                              - port
                              type: object
                            templateRef:
                              description: |-
                                templateRef refers to a CheckTemplate, whose query the check uses like a prometheus
                                of its own. Approvals cover the query.
                              properties:
                                name:
                                  description: name is the name of the CheckTemplate.
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                              required:
                              - name
                              type: object
                            timeoutSeconds:
                              default: 1
                              description: |-
                                timeoutSeconds is the number of seconds in which a Pod must answer. It cannot be
                                longer than periodSeconds. Defaults to 1.
                              format: int32
                              maximum: 300
                              minimum: 1
                              type: integer
                          required:
                          - name
                          type: object
                          x-kubernetes-validations:
                          - message: timeoutSeconds must not be longer than periodSeconds
                            rule: '!has(self.timeoutSeconds) || !has(self.periodSeconds)
                              || self.timeoutSeconds <= self.periodSeconds'
                          - message: a check needs exactly one of http, tcp, grpc,
                              prometheus, templateRef and job
                            rule: '[has(self.http), has(self.tcp), has(self.grpc),
                              has(self.prometheus), has(self.templateRef), has(self.job)].exists_one(x,
                              x)'
                        maxItems: 16
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      approvers:
                        description: |-
                          approvers lists the people whose approvals counted when the revision was
                          promoted. The list stays the same while the revision is active, and after a
                          rollback to it.
                        items:
                          maxLength: 253
                          type: string
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: set
                      authors:
                        description: authors lists the users whose changes were promoted
                          with the revision.
                        items:
                          maxLength: 253
                          type: string
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: set
                      checkHashes:
                        additionalProperties:
                          type: string
                        description: |-
                          checkHashes has a hash of each check that ran before the switch. The plugin uses
                          them to show approvers which checks the next candidate changes.
                        maxProperties: 16
                        type: object
                      color:
                        description: color is the color that runs the revision.
                        enum:
                        - blue
                        - green
                        type: string
                      config:
                        description: config lists the ConfigMaps and Secrets of the
                          revision.
                        items:
                          description: ConfigCopy is a ConfigMap or Secret of a revision,
                            with the copy that its Pods use.
                          properties:
                            absent:
                              description: |-
                                absent is true if the original does not exist and the template marks it as
                                optional. The copy is then empty, so that an object that is created later does
                                not become part of the revision.
                              type: boolean
                            copy:
                              description: copy is the name of the copy.
                              maxLength: 253
                              type: string
                            hash:
                              description: |-
                                hash is the hash of the data. For a ConfigMap, it is a SHA-256 hash. For a
                                Secret, it is an HMAC with a key of the operator, so that it reveals nothing
                                about the data.
                              maxLength: 80
                              type: string
                            kind:
                              description: kind is the kind of both objects.
                              enum:
                              - ConfigMap
                              - Secret
                              type: string
                            name:
                              description: name is the name of the original, as in
                                the template.
                              maxLength: 253
                              type: string
                          required:
                          - copy
                          - hash
                          - kind
                          - name
                          type: object
                        maxItems: 64
                        type: array
                        x-kubernetes-list-map-keys:
                        - kind
                        - name
                        x-kubernetes-list-type: map
                      deletionPolicy:
                        description: deletionPolicy is the approved value of spec.deletionPolicy.
                        enum:
                        - Retain
                        - Delete
                        type: string
                      digest:
                        description: digest identifies everything that the approvals
                          covered.
                        maxLength: 71
                        type: string
                      images:
                        description: |-
                          images lists the images that the spec names by tag, each with the digest that the
                          first Pod ran (example.com/app:v2@sha256:...). All Pods run these digests, even
                          if someone moves the tag. An image that was imported into the node has no digest.
                        items:
                          maxLength: 512
                          type: string
                        maxItems: 64
                        type: array
                        x-kubernetes-list-type: set
                      irreversible:
                        description: irreversible is the approved value of spec.irreversible.
                        type: boolean
                      minReadySeconds:
                        description: minReadySeconds is the approved value of spec.minReadySeconds.
                        format: int32
                        type: integer
                      observationSeconds:
                        description: observationSeconds is the approved value of spec.observationSeconds.
                        format: int32
                        type: integer
                      overlapSeconds:
                        description: overlapSeconds is the approved value of spec.overlapSeconds.
                        format: int32
                        type: integer
                      portHashes:
                        additionalProperties:
                          type: string
                        description: |-
                          portHashes has a hash of the approved ports of each of these Services. If somebody
                          deletes a Service and creates it again, the operator routes it only with the same
                          ports.
                        maxProperties: 16
                        type: object
                      progressDeadlineSeconds:
                        description: progressDeadlineSeconds is the approved value
                          of spec.progressDeadlineSeconds.
                        format: int32
                        type: integer
                      readinessGraceSeconds:
                        description: readinessGraceSeconds is the approved value of
                          spec.readinessGraceSeconds.
                        format: int32
                        type: integer
                      removedServices:
                        description: |-
                          removedServices lists those of these Services that the approved spec no longer
                          names. They route to the active revision until somebody deletes them.
                        items:
                          maxLength: 55
                          type: string
                        maxItems: 16
                        type: array
                        x-kubernetes-list-type: set
                      replacedPorts:
                        description: |-
                          replacedPorts lists the ports that Services had before the switch to the revision
                          changed them. A rollback restores them.
                        items:
                          description: ServiceRef names a Service that routes traffic
                            to the active color.
                          properties:
                            name:
                              description: name is the name of the Service in the
                                Release's namespace.
                              maxLength: 55
                              minLength: 1
                              pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            ports:
                              description: |-
                                ports lists the ports of the Service. If the Service does not exist, the operator
                                creates it with these ports and type ClusterIP. It has no endpoints until the
                                first promotion. If the Service has other ports, they change together with its
                                selector, at the promotion and at a rollback. If unset,
                                create the Service yourself, with any ports.
                              items:
                                description: ServicePort is a port of a Service that
                                  the operator creates.
                                properties:
                                  appProtocol:
                                    description: |-
                                      appProtocol is the application protocol, as in a Service. It is a name that IANA
                                      lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                      Defaults to none.
                                    maxLength: 128
                                    minLength: 1
                                    pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                    type: string
                                  name:
                                    description: name is the name of the port. Required
                                      if the Service has several ports.
                                    maxLength: 63
                                    minLength: 1
                                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                    type: string
                                  port:
                                    description: port is the port that clients connect
                                      to.
                                    format: int32
                                    maximum: 65535
                                    minimum: 1
                                    type: integer
                                  protocol:
                                    default: TCP
                                    description: 'protocol is the transport protocol:
                                      TCP, UDP or SCTP. Defaults to TCP.'
                                    enum:
                                    - TCP
                                    - UDP
                                    - SCTP
                                    type: string
                                  targetPort:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    description: |-
                                      targetPort is the port of the Pods: a number, or the name of a container port in
                                      the template. Defaults to the number in port.
                                    maxLength: 15
                                    pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                    x-kubernetes-int-or-string: true
                                required:
                                - port
                                type: object
                                x-kubernetes-validations:
                                - message: services[].ports[].targetPort must be a
                                    number from 1 to 65535, or the name of a container
                                    port
                                  rule: '!has(self.targetPort) || type(self.targetPort)
                                    == string || (self.targetPort >= 1 && self.targetPort
                                    <= 65535)'
                              maxItems: 16
                              minItems: 1
                              type: array
                              x-kubernetes-list-map-keys:
                              - port
                              - protocol
                              x-kubernetes-list-type: map
                            previewName:
                              description: |-
                                previewName is the name of the Service that routes to the candidate. The operator
                                creates it with the ports of the active Service. Defaults to the name of the
                                active Service with the suffix -preview, for example shop-preview.
                              maxLength: 63
                              minLength: 1
                              pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                              type: string
                          required:
                          - name
                          type: object
                          x-kubernetes-validations:
                          - message: services[].previewName must differ from services[].name
                            rule: '!has(self.previewName) || self.previewName != self.name'
                          - message: 'several ports need unique names: set services[].ports[].name'
                            rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                              has(p.name) && self.ports.exists_one(q, has(q.name)
                              && q.name == p.name))'
                        maxItems: 8
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      restart:
                        description: restart is the last request to restart the Pods.
                          Unset if there was none.
                        properties:
                          askedBy:
                            description: askedBy is the user who requested the restart.
                            maxLength: 253
                            type: string
                          cancelTime:
                            description: |-
                              cancelTime is when the restart was canceled, because traffic was switched
                              before all Pods had been replaced. Unset otherwise.
                            format: date-time
                            type: string
                          completionTime:
                            description: completionTime is when all Pods had been
                              replaced. Unset until then.
                            format: date-time
                            type: string
                          number:
                            description: |-
                              number is the number in the request. The next request needs a larger one, by at
                              most 9999999999.
                            format: int64
                            type: integer
                          requestTime:
                            description: requestTime is when the operator recorded
                              the request, before it replaced any Pod.
                            format: date-time
                            type: string
                        required:
                        - number
                        - requestTime
                        type: object
                      revision:
                        description: |-
                          revision identifies the spec and the configuration that the revision was created
                          from.
                        maxLength: 64
                        type: string
                      ruleHashes:
                        additionalProperties:
                          type: string
                        description: |-
                          ruleHashes has a hash of each additional approval rule. The plugin uses them to
                          show approvers which rules the next candidate changes or removes.
                        maxProperties: 16
                        type: object
                      scaleDownDelaySeconds:
                        description: scaleDownDelaySeconds is the approved value of
                          spec.scaleDownDelaySeconds.
                        format: int32
                        type: integer
                      sequence:
                        description: sequence is the revision number.
                        format: int64
                        type: integer
                      services:
                        description: services lists the Services that route to the
                          revision.
                        items:
                          description: ServiceRef names a Service that routes traffic
                            to the active color.
                          properties:
                            name:
                              description: name is the name of the Service in the
                                Release's namespace.
                              maxLength: 55
                              minLength: 1
                              pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                              type: string
                            ports:
                              description: |-
                                ports lists the ports of the Service. If the Service does not exist, the operator
                                creates it with these ports and type ClusterIP. It has no endpoints until the
                                first promotion. If the Service has other ports, they change together with its
                                selector, at the promotion and at a rollback. If unset,
                                create the Service yourself, with any ports.
                              items:
                                description: ServicePort is a port of a Service that
                                  the operator creates.
                                properties:
                                  appProtocol:
                                    description: |-
                                      appProtocol is the application protocol, as in a Service. It is a name that IANA
                                      lists, such as https, or a name with a prefix, such as kubernetes.io/h2c.
                                      Defaults to none.
                                    maxLength: 128
                                    minLength: 1
                                    pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$
                                    type: string
                                  name:
                                    description: name is the name of the port. Required
                                      if the Service has several ports.
                                    maxLength: 63
                                    minLength: 1
                                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                                    type: string
                                  port:
                                    description: port is the port that clients connect
                                      to.
                                    format: int32
                                    maximum: 65535
                                    minimum: 1
                                    type: integer
                                  protocol:
                                    default: TCP
                                    description: 'protocol is the transport protocol:
                                      TCP, UDP or SCTP. Defaults to TCP.'
                                    enum:
                                    - TCP
                                    - UDP
                                    - SCTP
                                    type: string
                                  targetPort:
                                    anyOf:
                                    - type: integer
                                    - type: string
                                    description: |-
                                      targetPort is the port of the Pods: a number, or the name of a container port in
                                      the template. Defaults to the number in port.
                                    maxLength: 15
                                    pattern: ^([a-z0-9]+-)*[a-z0-9]*[a-z][a-z0-9]*(-[a-z0-9]+)*$
                                    x-kubernetes-int-or-string: true
                                required:
                                - port
                                type: object
                                x-kubernetes-validations:
                                - message: services[].ports[].targetPort must be a
                                    number from 1 to 65535, or the name of a container
                                    port
                                  rule: '!has(self.targetPort) || type(self.targetPort)
                                    == string || (self.targetPort >= 1 && self.targetPort
                                    <= 65535)'
                              maxItems: 16
                              minItems: 1
                              type: array
                              x-kubernetes-list-map-keys:
                              - port
                              - protocol
                              x-kubernetes-list-type: map
                            previewName:
                              description: |-
                                previewName is the name of the Service that routes to the candidate. The operator
                                creates it with the ports of the active Service. Defaults to the name of the
                                active Service with the suffix -preview, for example shop-preview.
                              maxLength: 63
                              minLength: 1
                              pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                              type: string
                          required:
                          - name
                          type: object
                          x-kubernetes-validations:
                          - message: services[].previewName must differ from services[].name
                            rule: '!has(self.previewName) || self.previewName != self.name'
                          - message: 'several ports need unique names: set services[].ports[].name'
                            rule: '!has(self.ports) || self.ports.size() < 2 || self.ports.all(p,
                              has(p.name) && self.ports.exists_one(q, has(q.name)
                              && q.name == p.name))'
                        maxItems: 16
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      specRevision:
                        description: specRevision identifies the spec without the
                          configuration.
                        maxLength: 64
                        type: string
                      templateHash:
                        description: templateHash is the hash of the Deployment's
                          Pod template.
                        maxLength: 71
                        type: string
                    required:
                    - color
                    - digest
                    - observationSeconds
                    - readinessGraceSeconds
                    - revision
                    - scaleDownDelaySeconds
                    - sequence
                    - services
                    - templateHash
                    type: object
                required:
                - epoch
                - reason
                - startTime
                - to
                type: object
              url:
                description: url is the web page of the Release. Unset if the installation
                  has no web pages.
                maxLength: 512
                type: string
              votes:
                description: votes lists every vote on the Release, and why it counts
                  or not.
                items:
                  description: VoteStatus explains one vote.
                  properties:
                    counted:
                      description: counted is true if the vote affects the current
                        candidate.
                      type: boolean
                    decision:
                      description: decision is approve or reject.
                      maxLength: 16
                      type: string
                    rule:
                      description: rule is the rule under which the approval counts,
                        as POLICY/RULE.
                      maxLength: 320
                      type: string
                    slot:
                      description: slot is the part of the annotation's key after
                        the slash.
                      maxLength: 63
                      type: string
                    time:
                      description: time is when the user voted.
                      format: date-time
                      type: string
                    user:
                      description: |-
                        user is the voter, as authenticated by the API server. Empty if the vote has no
                        valid receipt.
                      maxLength: 253
                      type: string
                    why:
                      description: why explains why the vote counts or not.
                      maxLength: 512
                      type: string
                  required:
                  - counted
                  - slot
                  - why
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - slot
                x-kubernetes-list-type: map
              waitingFor:
                description: waitingFor says in a few words what must happen next.
                maxLength: 256
                type: string
              writes:
                description: |-
                  writes is the number of times that the operator changed this status. Each change
                  tests the number, so that only one of two concurrent changes succeeds.
                format: int64
                type: integer
            type: object
            x-kubernetes-map-type: atomic
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'the name of a Release can have at most 40 characters: choose a
            shorter name'
          rule: self.metadata.name.size() <= 40
    selectableFields:
    - jsonPath: .status.phase
    - jsonPath: .status.waitingFor
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
