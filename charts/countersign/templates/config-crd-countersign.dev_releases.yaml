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
                            job runs a Job of your own once, before or after the switch. periodSeconds,
                            timeoutSeconds, successThreshold and failureThreshold do not apply to it.
                          properties:
                            backoffLimit:
                              description: backoffLimit is the number of retries after
                                the test failed. Defaults to 0.
                              format: int32
                              maximum: 10
                              minimum: 0
                              type: integer
                            template:
                              description: |-
                                template is the PodTemplateSpec of the Job, with at most 32 KiB. Its Pods always
                                get the restartPolicy Never, and backoffLimit decides about retries. The operator describes the revision in
                                the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES, COUNTERSIGN_SERVICES and
                                COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                template refers to. Unknown fields are rejected.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            timeoutSeconds:
                              default: 300
                              description: |-
                                timeoutSeconds is the number of seconds in which each try must complete, counted from the
                                start of its containers. After that, the operator stops the Job and the try fails. Defaults to 300.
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
                            the result is not exactly one number, the run is inconclusive. For a Prometheus
                            with a login, with headers or outside the cluster, use templateRef.
                          properties:
                            address:
                              description: |-
                                address is the URL of a Service in the cluster that has the API of Prometheus,
                                for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                to that. A CheckTemplate can also have an https URL outside the cluster.
                              maxLength: 512
                              minLength: 1
                              type: string
                            dataQuery:
                              description: |-
                                dataQuery is a PromQL query that has a result only if Prometheus has data about the
                                tested Pods. Without a result, the run is inconclusive. Defaults to a query for two
                                samples of each metric that query selects by ${pods}, or two successful scrapes. Write
                                vector(1) if query needs no data about the Pods.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            httpHeaders:
                              description: |-
                                httpHeaders lists the headers of the request, such as X-Scope-OrgID. Only a
                                CheckTemplate can have them. ${namespace} in a value stands for the namespace of the
                                Release. Defaults to none.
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
                            secretRef:
                              description: secretRef refers to the login. Only a CheckTemplate
                                can have it. Defaults to none.
                              properties:
                                name:
                                  description: name is the name of the Secret.
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                              required:
                              - name
                              type: object
                            tls:
                              description: |-
                                tls says how the check verifies the server. A Release needs it if address begins with
                                https. In a CheckTemplate, it defaults to the public CAs.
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
                              http://<service>.<namespace>.svc:<port>, or ask the
                              platform team for a CheckTemplate'
                            rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                          - message: 'address and tls do not match: use https with
                              tls, or http without tls'
                            rule: self.address.startsWith('https:') == has(self.tls)
                          - message: 'only a CheckTemplate can have httpHeaders and
                              secretRef: ask the platform team for one, and name it
                              in templateRef'
                            rule: '!has(self.httpHeaders) && !has(self.secretRef)'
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
                            templateRef refers to a CheckTemplate, whose test the check runs. The times and
                            thresholds that the template sets replace those of the check. Approvals cover the test.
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
                            job runs a Job of your own once, before or after the switch. periodSeconds,
                            timeoutSeconds, successThreshold and failureThreshold do not apply to it.
                          properties:
                            backoffLimit:
                              description: backoffLimit is the number of retries after
                                the test failed. Defaults to 0.
                              format: int32
                              maximum: 10
                              minimum: 0
                              type: integer
                            template:
                              description: |-
                                template is the PodTemplateSpec of the Job, with at most 32 KiB. Its Pods always
                                get the restartPolicy Never, and backoffLimit decides about retries. The operator describes the revision in
                                the environment variables COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE,
                                COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES, COUNTERSIGN_SERVICES and
                                COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                                template refers to. Unknown fields are rejected.
                              type: object
                              x-kubernetes-preserve-unknown-fields: true
                            timeoutSeconds:
                              default: 300
                              description: |-
                                timeoutSeconds is the number of seconds in which each try must complete, counted from the
                                start of its containers. After that, the operator stops the Job and the try fails. Defaults to 300.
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
                            the result is not exactly one number, the run is inconclusive. For a Prometheus
                            with a login, with headers or outside the cluster, use templateRef.
                          properties:
                            address:
                              description: |-
                                address is the URL of a Service in the cluster that has the API of Prometheus,
                                for example http://prometheus.monitoring.svc:9090. If the API has a path before
                                /api/v1/query, add it. The Service needs a cluster IP, and the operator connects
                                to that. A CheckTemplate can also have an https URL outside the cluster.
                              maxLength: 512
                              minLength: 1
                              type: string
                            dataQuery:
                              description: |-
                                dataQuery is a PromQL query that has a result only if Prometheus has data about the
                                tested Pods. Without a result, the run is inconclusive. Defaults to a query for two
                                samples of each metric that query selects by ${pods}, or two successful scrapes. Write
                                vector(1) if query needs no data about the Pods.
                              maxLength: 2048
                              minLength: 1
                              type: string
                            httpHeaders:
                              description: |-
                                httpHeaders lists the headers of the request, such as X-Scope-OrgID. Only a
                                CheckTemplate can have them. ${namespace} in a value stands for the namespace of the
                                Release. Defaults to none.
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
                            secretRef:
                              description: secretRef refers to the login. Only a CheckTemplate
                                can have it. Defaults to none.
                              properties:
                                name:
                                  description: name is the name of the Secret.
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                              required:
                              - name
                              type: object
                            tls:
                              description: |-
                                tls says how the check verifies the server. A Release needs it if address begins with
                                https. In a CheckTemplate, it defaults to the public CAs.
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
                              http://<service>.<namespace>.svc:<port>, or ask the
                              platform team for a CheckTemplate'
                            rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                          - message: 'address and tls do not match: use https with
                              tls, or http without tls'
                            rule: self.address.startsWith('https:') == has(self.tls)
                          - message: 'only a CheckTemplate can have httpHeaders and
                              secretRef: ask the platform team for one, and name it
                              in templateRef'
                            rule: '!has(self.httpHeaders) && !has(self.secretRef)'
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
                            templateRef refers to a CheckTemplate, whose test the check runs. The times and
                            thresholds that the template sets replace those of the check. Approvals cover the test.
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
                      live lists objects that the Pods use directly instead of a copy, for example feature
                      flags. Approvals cover only their names, so each promotion needs one more approver.
                      A Secret that a trusted program rotates needs no entry. Defaults to none.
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
                type: object
              cronJobs:
                description: cronJobs lists scheduled tasks. They run the active revision.
                  Defaults to none.
                items:
                  description: |-
                    CronJob is a scheduled task. It has no colors. It changes after a promotion, and changes back after a
                    rollback. A Job that is already running finishes.
                  properties:
                    name:
                      description: name identifies the CronJob among the workers and
                        CronJobs of the Release.
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    suspend:
                      description: suspend stops new Jobs from starting. Changes need
                        no approval. Defaults to false.
                      type: boolean
                    workloadRef:
                      description: |-
                        workloadRef names the CronJob whose spec the Release runs. The operator suspends that CronJob, so a
                        change of it only makes a candidate.
                      properties:
                        name:
                          description: name is the name of the object in the Release's
                            namespace.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                  required:
                  - name
                  - workloadRef
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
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
                  candidate. With 0, no Pod starts before the approval. Changes need no approval.
                  Defaults to replicas. A larger number has no effect.
                format: int32
                maximum: 10000
                minimum: 0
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
                description: |-
                  replicas is the number of Pods of the active color, and of the candidate before
                  it is promoted (see previewReplicas). Autoscalers can set it through the scale
                  subresource. Changes need no approval. Defaults to the replicas of the Deployment
                  in workloadRef, or else to 1.
                format: int32
                maximum: 10000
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
                  services lists the Services that route traffic to the active color. You create them
                  in the Release's namespace, and they cannot belong to another Release. All Services are switched
                  together. If unset, the Release has no colors, and its template runs as the worker main.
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
                        ports lists the ports of the Service that the candidate must serve, each by the number in
                        spec.ports[].port of the Service. Set it if the Service also has a port on which the
                        application does not listen. It changes no port of the Service. If unset, the candidate
                        must serve all ports.
                      items:
                        format: int32
                        maximum: 65535
                        minimum: 1
                        type: integer
                      maxItems: 16
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: set
                    previewName:
                      description: |-
                        previewName is the name of the Service that routes to the candidate. If it does not exist,
                        the operator creates it with the ports of the active Service. Defaults to the name of the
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
                maxItems: 8
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              steps:
                description: |-
                  steps lists tasks such as a migration. They run in this order, after the approval and
                  before the switch. Rollbacks run no steps. Defaults to none.
                items:
                  description: |-
                    Step is a task that runs once for each revision, after the approval and before the switch. An example is
                    the migration of a database. It must be safe to repeat, because Kubernetes can start a Pod twice.
                  properties:
                    job:
                      description: job is the Job of the step.
                      properties:
                        backoffLimit:
                          description: backoffLimit is the number of retries after
                            a Pod of the Job failed or was evicted. Defaults to 0.
                          format: int32
                          maximum: 10
                          minimum: 0
                          type: integer
                        template:
                          description: |-
                            template is the PodTemplateSpec of the Job, with at most 32 KiB. restartPolicy can be Never (the
                            default) or OnFailure. Its containers get the same environment variables as those of a check.
                            Approvals also cover the ConfigMaps and Secrets that the template refers to. Unknown fields are rejected.
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        timeoutSeconds:
                          description: |-
                            timeoutSeconds is the number of seconds in which the Job must complete, including all retries.
                            After that, Kubernetes stops the Job and the step fails. If unset, the step has no deadline.
                          format: int32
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
                      description: name identifies the step among the others.
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                  required:
                  - job
                  - name
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              template:
                description: |-
                  template is the Pod template of the application, with the same fields as in a Deployment.
                  To list them, run kubectl explain deployment.spec.template. The webhook refuses unknown fields.
                  The labels and annotations countersign.dev/* are reserved for the operator. If unset, set workloadRef.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              workers:
                description: workers lists Deployments without a Service. They run
                  the active revision. Defaults to none.
                items:
                  description: |-
                    Worker is a Deployment without a Service, such as the consumer of a queue. It has no colors. It
                    changes after a promotion, and changes back after a rollback.
                  properties:
                    name:
                      description: name identifies the worker among the workers and
                        CronJobs of the Release.
                      maxLength: 40
                      minLength: 1
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      type: string
                    replicas:
                      description: |-
                        replicas is the number of Pods. Changes need no approval. Defaults to the replicas of the
                        Deployment in workloadRef.
                      format: int32
                      maximum: 10000
                      minimum: 0
                      type: integer
                    workloadRef:
                      description: |-
                        workloadRef names the Deployment whose template, strategy and minReadySeconds the worker uses.
                        The operator pauses that Deployment, so a change of it only makes a candidate.
                      properties:
                        name:
                          description: name is the name of the object in the Release's
                            namespace.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                  required:
                  - name
                  - workloadRef
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              workloadRef:
                description: |-
                  workloadRef names the Deployment whose Pod template the Release runs. The operator pauses
                  that Deployment, so a change of its template starts no Pod and only makes a candidate. Its
                  Pods serve until the first promotion. If unset, set template.
                properties:
                  name:
                    description: name is the name of the object in the Release's namespace.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                type: object
            type: object
            x-kubernetes-validations:
            - message: 'services[].previewName is the name of an active Service: choose
                another name, or remove it to get <name>-preview'
              rule: '!has(self.services) || self.services.all(s, !has(s.previewName)
                || !self.services.exists(t, t.name == s.previewName))'
            - message: 'the default preview name <name>-preview is the name of an
                active Service: set services[].previewName to another name'
              rule: '!has(self.services) || self.services.all(s, has(s.previewName)
                || !self.services.exists(t, t.name == s.name + ''-preview''))'
            - message: 'two Services have the same preview Service: give each its
                own services[].previewName'
              rule: '!has(self.services) || self.services.all(s, self.services.exists_one(t,
                (has(t.previewName) ? t.previewName : t.name + ''-preview'') == (has(s.previewName)
                ? s.previewName : s.name + ''-preview'')))'
            - message: set either spec.workloadRef, which names your Deployment, or
                spec.template
              rule: has(self.template) != has(self.workloadRef) || !has(self.template)
                && !has(self.services) && (has(self.workers) && self.workers.size()
                > 0 || has(self.cronJobs) && self.cronJobs.size() > 0)
            - message: 'a Release cannot gain its first Service or lose its last one:
                create another Release'
              rule: has(self.services) == has(oldSelf.services)
            - message: 'a worker and a CronJob have the same name: rename one of them'
              rule: '!has(self.workers) || !has(self.cronJobs) || self.workers.all(w,
                !self.cronJobs.exists(c, c.name == w.name))'
            - message: 'without services, the template or workloadRef runs as the
                worker main: give the other part another name'
              rule: has(self.services) || !has(self.template) && !has(self.workloadRef)
                || !(has(self.workers) && self.workers.exists(w, w.name == 'main')
                || has(self.cronJobs) && self.cronJobs.exists(c, c.name == 'main'))
            - message: 'checks test the Pods behind a Service: add spec.services,
                or remove spec.checks and give the workers a readinessProbe'
              rule: has(self.services) || !has(self.checks)
          status:
            default:
              observedGeneration: -1
            description: |-
              status is the state that the operator observed and recorded. Only the operator
              can write it. Until it does, observedGeneration is -1, so that tools such as Flux and Helm wait.
            properties:
              active:
                description: |-
                  active is the revision to which traffic was last switched. Unset until the first
                  switch.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              adopted:
                description: |-
                  adopted describes the Pods that the Deployment in spec.workloadRef ran before the
                  Release adopted it. Unset once the operator has deleted them.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              approvals:
                description: |-
                  approvals is the number of approvals given and the number required, for example
                  1/2.
                maxLength: 16
                type: string
              candidate:
                description: candidate is the newest revision, if it differs from
                  the active one.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              checks:
                description: checks lists the latest results of the checks.
                x-kubernetes-preserve-unknown-fields: true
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
                description: |-
                  history lists the last five switches and recent repairs, latest first. The AuditRecords
                  keep earlier switches, and the evidence.
                x-kubernetes-preserve-unknown-fields: true
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status describes.
                format: int64
                type: integer
              outdatedSecrets:
                description: |-
                  outdatedSecrets lists the Secrets whose values differ from those that the active
                  revision uses.
                items:
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              parts:
                description: parts describes the workers and CronJobs of the active
                  revision.
                x-kubernetes-preserve-unknown-fields: true
              phase:
                description: |-
                  phase summarizes the progress of the newest revision, for people. Tools should
                  use the conditions.
                enum:
                - Preparing
                - Testing
                - AwaitingApproval
                - RunningSteps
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
                type: object
                x-kubernetes-preserve-unknown-fields: true
              rejected:
                additionalProperties:
                  type: string
                description: |-
                  rejected maps the digest of each rejected candidate since the last promotion to its
                  revisionHash. If that revision returns with a new digest, its rejections count again.
                maxProperties: 32
                type: object
              replicas:
                description: replicas is the number of Pods of the active color, for
                  the scale subresource.
                format: int32
                type: integer
              restore:
                description: |-
                  restore is the revision from a backup that the Services select. Unset once a cluster
                  administrator has confirmed it, and without a backup.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              reviews:
                description: |-
                  reviews lists the uses of break-glass that another person must review, earliest
                  first. Approvals promote no other candidate until then.
                x-kubernetes-preserve-unknown-fields: true
              revisionNumber:
                description: revisionNumber is the last number that a candidate got.
                format: int64
                type: integer
              rolledBack:
                description: |-
                  rolledBack is the revision that the last rollback replaced. Unset after the next
                  promotion.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              selector:
                description: selector selects the Pods of the active color, for the
                  scale subresource.
                maxLength: 256
                type: string
              serviceUIDs:
                additionalProperties:
                  type: string
                description: |-
                  serviceUIDs has the UID of each Service of the active revision, by its name. If a Service
                  loses its UID, the operator writes an AuditRecord. Unset without an active revision.
                type: object
              steps:
                description: steps lists the steps that the operator started for the
                  latest revision that ran any.
                x-kubernetes-preserve-unknown-fields: true
              switch:
                description: switch is the switch in progress or the last one.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              uid:
                description: |-
                  uid is the UID of the Release for which the operator wrote this status. The operator
                  ignores the revisions in a status with another UID, because it comes from a backup.
                maxLength: 128
                type: string
              unrecorded:
                description: |-
                  unrecorded lists the records that the operator still has to store as AuditRecords, earliest
                  first. Each has the format of the archive. Promotions wait for them. Usually unset.
                items:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                type: array
                x-kubernetes-list-type: atomic
              url:
                description: url is the web page of the Release. Unset if the installation
                  has no web pages.
                maxLength: 512
                type: string
              votes:
                description: votes lists every vote on the Release, and why it counts
                  or not.
                x-kubernetes-preserve-unknown-fields: true
              waitingFor:
                description: waitingFor says in a few words what must happen next.
                maxLength: 256
                type: string
              warnings:
                description: warnings lists risks that do not stop the Release. Each
                  names the object and the fix.
                items:
                  maxLength: 512
                  type: string
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              workloadObservedGeneration:
                description: |-
                  workloadObservedGeneration is the sum of the generations that this status describes, of the
                  Deployments and CronJobs in all workloadRefs. Unset without such an object.
                format: int64
                type: integer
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
    - jsonPath: .spec.workloadRef.name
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
