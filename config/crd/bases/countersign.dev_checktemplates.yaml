---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: checktemplates.countersign.dev
spec:
  group: countersign.dev
  names:
    kind: CheckTemplate
    listKind: CheckTemplateList
    plural: checktemplates
    singular: checktemplate
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.stage
      name: Stage
      type: string
    - jsonPath: .spec.prometheus.query
      name: Query
      type: string
    - jsonPath: .spec.prometheus.min
      name: Min
      type: string
    - jsonPath: .spec.prometheus.max
      name: Max
      type: string
    - jsonPath: .spec.api.url
      name: URL
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha2
    schema:
      openAPIV3Schema:
        description: |-
          CheckTemplate is a reusable check that any Release can use. A check refers to it with
          templateRef. An ApprovalPolicy can require it by name, as a check or as a precondition.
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
            description: spec defines the test.
            properties:
              api:
                description: |-
                  api queries an HTTP API. Its periodSeconds defaults to 30 and its timeoutSeconds to 10, and a check cannot change
                  them. Active revisions keep the approved query, body and passes, but use the current url, tls, httpHeaders and
                  headersFrom.
                properties:
                  body:
                    description: body makes the request a POST with the Content-Type
                      application/json. Defaults to a GET without a body.
                    maxLength: 4096
                    minLength: 1
                    type: string
                  headersFrom:
                    description: headersFrom refers to a Secret whose keys are additional
                      headers. Defaults to none.
                    properties:
                      name:
                        description: name is the name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  httpHeaders:
                    description: httpHeaders lists headers that are not secret. Defaults
                      to none.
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
                          description: value is the value of the header, in printable
                            ASCII.
                          maxLength: 1024
                          pattern: ^[ -~]*$
                          type: string
                      required:
                      - name
                      - value
                      type: object
                      x-kubernetes-validations:
                      - message: 'the check sets this header itself: remove it'
                        rule: '!(self.name.lowerAscii() in [''connection'', ''content-length'',
                          ''transfer-encoding'', ''upgrade'', ''te'', ''trailer''])'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  passes:
                    description: |-
                      passes is a CEL expression over the variable answer, the JSON response. True passes, false fails, and any other
                      result or an error is inconclusive. So is a response that is not status 200, is not JSON, or exceeds 1 MiB.
                    maxLength: 2048
                    minLength: 1
                    type: string
                  query:
                    additionalProperties:
                      description: QueryValue is the value of a parameter in a URL,
                        with at most 2048 characters.
                      maxLength: 2048
                      type: string
                    description: query lists the URL's query parameters. The operator
                      encodes them. Defaults to none.
                    maxProperties: 16
                    type: object
                  shows:
                    description: |-
                      shows is a CEL expression for text to display to approvers and auditors next to a precondition, such as a ticket
                      number. It is truncated to 128 characters. Defaults to no text.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  tls:
                    description: tls configures server verification. Defaults to the
                      public CAs.
                    properties:
                      ca:
                        description: |-
                          ca refers to the CA certificates that verify the certificate of the server.
                          Required unless insecureSkipVerify is true.
                        properties:
                          key:
                            description: key is the key of the object that holds the
                              certificates. Defaults to ca.crt.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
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
                    - message: 'tls needs either ca, or insecureSkipVerify: true to
                        accept any certificate'
                      rule: has(self.ca) != (has(self.insecureSkipVerify) && self.insecureSkipVerify)
                    - message: 'ca needs serverName: add the name that the certificate
                        is valid for'
                      rule: '!has(self.ca) || has(self.serverName)'
                  url:
                    description: |-
                      url is an https URL, or a Service URL, such as http://alertmanager.monitoring.svc:9093/api/v2/alerts. Requests to
                      hosts other than Services use the operator's HTTPS_PROXY.
                    maxLength: 512
                    minLength: 1
                    type: string
                required:
                - passes
                - url
                type: object
                x-kubernetes-validations:
                - message: 'url must be https://<host>/<path>, with placeholders only
                    in the path: put parameters into query, and credentials into headersFrom'
                  rule: self.url.matches('^https?://[a-z0-9]([-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/%:@,=+${}]*)?$')
                - message: 'a url outside the cluster needs a verified certificate:
                    use https without insecureSkipVerify, or http://<service>.<namespace>.svc:<port>'
                  rule: self.url.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.:/].*)?$')
                    || self.url.startsWith('https:') && !(has(self.tls) && has(self.tls.insecureSkipVerify)
                    && self.tls.insecureSkipVerify)
                - message: 'url and tls do not match: use https with tls, or http
                    without tls'
                  rule: self.url.startsWith('https:') || !has(self.tls)
                - message: 'all teams can read a CheckTemplate: put credentials in
                    a Secret, and name it in headersFrom'
                  rule: '!has(self.httpHeaders) || self.httpHeaders.all(h, h.name.lowerAscii()
                    != ''authorization'')'
              failureThreshold:
                description: |-
                  failureThreshold overrides that field in each check that uses the template. If it is unset
                  and a policy requires the template, the check must keep the default, 3.
                format: int32
                maximum: 100
                minimum: 1
                type: integer
              grpc:
                description: grpc queries each Pod with the gRPC health protocol,
                  as in a check.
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
                    description: tls enables TLS. Defaults to plaintext.
                    properties:
                      ca:
                        description: |-
                          ca refers to the CA certificates that verify the certificate of the server.
                          Required unless insecureSkipVerify is true.
                        properties:
                          key:
                            description: key is the key of the object that holds the
                              certificates. Defaults to ca.crt.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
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
                    - message: 'tls needs either ca, or insecureSkipVerify: true to
                        accept any certificate'
                      rule: has(self.ca) != (has(self.insecureSkipVerify) && self.insecureSkipVerify)
                    - message: 'ca needs serverName: add the name that the certificate
                        is valid for'
                      rule: '!has(self.ca) || has(self.serverName)'
                required:
                - port
                type: object
              http:
                description: http sends an HTTP request to each Pod, as in a check.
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
                      httpHeaders lists the headers of the request. The Host header sets the requested host. Do not
                      put secrets here: anyone who can read the Release can read them. Defaults to none.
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
                          description: value is the value of the header, in printable
                            ASCII.
                          maxLength: 1024
                          pattern: ^[ -~]*$
                          type: string
                      required:
                      - name
                      - value
                      type: object
                      x-kubernetes-validations:
                      - message: 'the check sets this header itself: remove it'
                        rule: '!(self.name.lowerAscii() in [''connection'', ''content-length'',
                          ''transfer-encoding'', ''upgrade'', ''te'', ''trailer''])'
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  method:
                    description: method is the HTTP method of the request. Defaults
                      to GET.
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
                        as 200-299. It must be a string.
                      maxLength: 7
                      pattern: ^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                      - message: write the status in quotes, such as "200"
                        rule: type(self) == string
                      - message: a range must begin with the smaller status, for example
                          200-299
                        rule: type(self) != string || self.size() < 7 || self.substring(0,
                          3) <= self.substring(4)
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: set
                  tls:
                    description: tls enables HTTPS. Defaults to plain HTTP.
                    properties:
                      ca:
                        description: |-
                          ca refers to the CA certificates that verify the certificate of the server.
                          Required unless insecureSkipVerify is true.
                        properties:
                          key:
                            description: key is the key of the object that holds the
                              certificates. Defaults to ca.crt.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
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
                    - message: 'tls needs either ca, or insecureSkipVerify: true to
                        accept any certificate'
                      rule: has(self.ca) != (has(self.insecureSkipVerify) && self.insecureSkipVerify)
                    - message: 'ca needs serverName: add the name that the certificate
                        is valid for'
                      rule: '!has(self.ca) || has(self.serverName)'
                required:
                - port
                type: object
                x-kubernetes-validations:
                - message: 'this method cannot have a body: set method to POST, PUT
                    or PATCH, or remove body'
                  rule: '!has(self.body) || has(self.method) && self.method in [''POST'',
                    ''PUT'', ''PATCH'']'
                - message: 'the response to HEAD has no body: set method to GET, or
                    remove bodyContains and bodyMatches'
                  rule: '!has(self.method) || self.method != ''HEAD'' || !has(self.bodyContains)
                    && !has(self.bodyMatches)'
              initialDelaySeconds:
                description: |-
                  initialDelaySeconds overrides that field in each check that uses the template. If it is unset
                  and a policy requires the template, the check must keep the default, 0.
                format: int32
                maximum: 3600
                minimum: 1
                type: integer
              job:
                description: job runs a Job in the namespace of the Release, as in
                  a check.
                properties:
                  backoffLimit:
                    description: backoffLimit is the number of retries after the test
                      failed. Defaults to 0.
                    format: int32
                    maximum: 10
                    minimum: 0
                    type: integer
                  template:
                    description: |-
                      template is the PodTemplateSpec of the Job, up to 32 KiB. Its Pods always get the restartPolicy Never, and
                      backoffLimit controls retries. The operator describes the revision in the environment variables
                      COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE, COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES,
                      COUNTERSIGN_SERVICES and COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
                      template refers to. Unknown fields are rejected.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  timeoutSeconds:
                    default: 300
                    description: |-
                      timeoutSeconds is the timeout of each attempt, in seconds, counted from the start of its
                      containers. After that, the operator stops the Job and the attempt fails. Defaults to 300.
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
              periodSeconds:
                description: |-
                  periodSeconds overrides that field in each check that uses the template. If it is unset and a
                  policy requires the template, the check must keep the default, 5.
                format: int32
                maximum: 3600
                minimum: 1
                type: integer
              prometheus:
                description: |-
                  prometheus is a query, as in a check. Active revisions keep the query that was approved
                  with them, but use the current address, tls, httpHeaders and secretRef.
                properties:
                  address:
                    description: |-
                      address is the URL of an in-cluster Service with the Prometheus API, for example
                      http://prometheus.monitoring.svc:9090. If the API has a path before /api/v1/query, add it.
                      The Service needs a cluster IP, and the operator connects to that. A CheckTemplate can also
                      have an external https URL.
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
                          description: value is the value of the header, in printable
                            ASCII.
                          maxLength: 1024
                          pattern: ^[ -~]*$
                          type: string
                      required:
                      - name
                      - value
                      type: object
                      x-kubernetes-validations:
                      - message: 'the check sets this header itself: remove it'
                        rule: '!(self.name.lowerAscii() in [''connection'', ''content-length'',
                          ''transfer-encoding'', ''upgrade'', ''te'', ''trailer''])'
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
                      query is a PromQL query that returns one number. ${namespace} stands for the Release's
                      namespace. ${pods} stands for a regular expression that matches the names of the tested Pods.
                    maxLength: 2048
                    minLength: 1
                    type: string
                  secretRef:
                    description: secretRef refers to credentials. Only a CheckTemplate
                      can set it. Defaults to none.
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
                      tls configures server verification. A Release needs it if address begins with https. In a
                      CheckTemplate, it defaults to the public CAs.
                    properties:
                      ca:
                        description: |-
                          ca refers to the CA certificates that verify the certificate of the server.
                          Required unless insecureSkipVerify is true.
                        properties:
                          key:
                            description: key is the key of the object that holds the
                              certificates. Defaults to ca.crt.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[-._a-zA-Z0-9]+$
                            type: string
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
                    - message: 'tls needs either ca, or insecureSkipVerify: true to
                        accept any certificate'
                      rule: has(self.ca) != (has(self.insecureSkipVerify) && self.insecureSkipVerify)
                    - message: 'ca needs serverName: add the name that the certificate
                        is valid for'
                      rule: '!has(self.ca) || has(self.serverName)'
                required:
                - address
                - query
                type: object
                x-kubernetes-validations:
                - message: 'address must be a URL without credentials or parameters:
                    write https://<host>/<path>, and put credentials in secretRef'
                  rule: self.address.matches('^https?://[a-z0-9]([-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                - message: 'an address outside the cluster needs a verified certificate:
                    use https without insecureSkipVerify, or http://<service>.<namespace>.svc:<port>'
                  rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.:/].*)?$')
                    || self.address.startsWith('https:') && !(has(self.tls) && has(self.tls.insecureSkipVerify)
                    && self.tls.insecureSkipVerify)
                - message: 'address and tls do not match: use https with tls, or http
                    without tls'
                  rule: self.address.startsWith('https:') || !has(self.tls)
                - message: 'all teams can read a CheckTemplate: put credentials in
                    a Secret, and name it in secretRef'
                  rule: '!has(self.httpHeaders) || self.httpHeaders.all(h, h.name.lowerAscii()
                    != ''authorization'')'
                - message: 'the check accepts any result: write min, max or both'
                  rule: has(self.min) || has(self.max)
              readinessProbe:
                description: |-
                  readinessProbe, if true, uses the result of the kubelet's readiness probe, and sends no request. Without such a
                  probe, the check connects to the Pods' first port. Defaults to false.
                type: boolean
              stage:
                description: |-
                  stage is where a Release must use the template if a policy requires it: PrePromotion or
                  PostPromotion. Defaults to PostPromotion for prometheus and api, and to PrePromotion otherwise.
                enum:
                - PrePromotion
                - PostPromotion
                type: string
              successThreshold:
                description: |-
                  successThreshold overrides that field in each check that uses the template. If it is unset
                  and a policy requires the template, the check must keep the default, 1.
                format: int32
                maximum: 100
                minimum: 1
                type: integer
              tcp:
                description: tcp opens a connection to each Pod, as in a check.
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
              timeoutSeconds:
                description: |-
                  timeoutSeconds overrides that field in each check that uses the template. If it is unset and
                  a policy requires the template, the check must keep the default, 1.
                format: int32
                maximum: 300
                minimum: 1
                type: integer
            type: object
            x-kubernetes-validations:
            - message: a CheckTemplate needs exactly one of http, tcp, grpc, readinessProbe,
                prometheus, api and job
              rule: '[has(self.http), has(self.tcp), has(self.grpc), self.?readinessProbe.orValue(false),
                has(self.prometheus), has(self.api), has(self.job)].exists_one(x,
                x)'
            - message: timeoutSeconds must not be longer than periodSeconds, which
                defaults to 5, and to 30 for api
              rule: '!has(self.timeoutSeconds) || self.timeoutSeconds <= (has(self.periodSeconds)
                ? self.periodSeconds : has(self.api) ? 30 : 5)'
            - message: 'vendor APIs are rate-limited: set periodSeconds to 10 or more'
              rule: '!has(self.api) || !has(self.periodSeconds) || self.periodSeconds
                >= 10'
            - message: 'a job runs once: remove periodSeconds, timeoutSeconds and
                the thresholds, and use job.timeoutSeconds or job.backoffLimit'
              rule: '!has(self.job) || !has(self.periodSeconds) && !has(self.timeoutSeconds)
                && !has(self.successThreshold) && !has(self.failureThreshold)'
          status:
            description: status has the result of a trial.
            properties:
              trial:
                description: trial is the result of kubectl countersign try. Unset
                  unless that command runs.
                properties:
                  digest:
                    description: digest identifies the candidate, or else the active
                      revision. Unset if the Release has neither.
                    type: string
                  id:
                    description: id is the value of the annotation countersign.dev/try.
                    type: string
                  message:
                    description: message says why the state is Inconclusive.
                    type: string
                  requests:
                    description: requests lists the first requests as text, without
                      the headers from the Secret.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  shows:
                    description: shows is the result of the shows expression. Unset
                      without one.
                    type: string
                  state:
                    description: state is Passed, Failed or Inconclusive.
                    type: string
                required:
                - id
                - state
                type: object
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
