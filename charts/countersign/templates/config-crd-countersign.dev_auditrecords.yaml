{{- /* Generated from config/crd/bases/countersign.dev_auditrecords.yaml. To change it, edit that file and run: make generate */}}
---
{{- if .Values.crds.enabled }}
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  {{- with .Values.commonLabels }}
  labels: {{ toJson . }}
  {{- end }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false,ServerSideApply=true
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    controller-gen.kubebuilder.io/version: v0.23.0
  name: auditrecords.countersign.dev
spec:
  group: countersign.dev
  names:
    kind: AuditRecord
    listKind: AuditRecordList
    plural: auditrecords
    singular: auditrecord
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .summary
      name: Summary
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1alpha2
    schema:
      openAPIV3Schema:
        description: |-
          AuditRecord is one entry in the cluster's hash-chained audit trail: a switch, a review, a changed policy or
          an inventory. Only the operator writes it. To verify and read the trail, run kubectl countersign audit
          export.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          data:
            description: data is the record as one line of JSON, compressed with gzip.
            format: byte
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
          summary:
            description: summary describes the record in one line. Its hash does not
              cover this field.
            maxLength: 512
            type: string
        required:
        - data
        type: object
    served: true
    storage: true
    subresources: {}
{{- end }}
