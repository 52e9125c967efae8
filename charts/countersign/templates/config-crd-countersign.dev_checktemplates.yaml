{{- /* Generated from config/crd/bases/countersign.dev_checktemplates.yaml. To change it, edit that file and run: make generate */}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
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
    - jsonPath: .spec.prometheus.query
      name: Query
      type: string
    - jsonPath: .spec.prometheus.min
      name: Min
      type: string
    - jsonPath: .spec.prometheus.max
      name: Max
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          CheckTemplate is a query that the checks of all Releases can use. A check refers to it
          with templateRef, and sets only when and how often the query runs.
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
            description: spec defines the query.
            properties:
              prometheus:
                description: |-
                  prometheus is the query, as in a check. If it changes, candidates that use it need
                  new approvals. Active revisions keep the query that was approved with them, but use
                  the current address, tls, httpHeaders and secretRef.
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
                - message: 'address must be a URL without a login or parameters: write
                    https://<host>/<path>, and put a login into secretRef'
                  rule: self.address.matches('^https?://[a-z0-9]([-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')
                - message: 'an address outside the cluster needs a verified certificate:
                    use https without insecureSkipVerify, or http://<service>.<namespace>.svc:<port>'
                  rule: self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.:/].*)?$')
                    || self.address.startsWith('https:') && !(has(self.tls) && has(self.tls.insecureSkipVerify)
                    && self.tls.insecureSkipVerify)
                - message: 'address and tls do not match: use https with tls, or http
                    without tls'
                  rule: self.address.startsWith('https:') || !has(self.tls)
                - message: 'all teams can read a CheckTemplate: put the login into
                    a Secret, and name it in secretRef'
                  rule: '!has(self.httpHeaders) || self.httpHeaders.all(h, h.name.lowerAscii()
                    != ''authorization'')'
                - message: 'the check accepts any result: write min, max or both'
                  rule: has(self.min) || has(self.max)
            required:
            - prometheus
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
