{{- /* Generated from config/crd/bases/countersign.dev_releaseindexes.yaml. To change it, edit that file and run: make generate */}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    helm.sh/resource-policy: keep
    controller-gen.kubebuilder.io/version: v0.23.0
  name: releaseindexes.countersign.dev
spec:
  group: countersign.dev
  names:
    kind: ReleaseIndex
    listKind: ReleaseIndexList
    plural: releaseindexes
    singular: releaseindex
  scope: Namespaced
  versions:
  - name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          ReleaseIndex lists the Releases of a namespace and the Services that they route. Only
          the operator writes it. Admission policies look up names in it, which costs the same
          for one Release and for a thousand. Each namespace with the label countersign.dev/governed
          has one.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          inspected:
            description: |-
              inspected is true when the operator has found no planted object in the namespace. It
              looks once, for the first Release. Until then, the index lists nothing.
            type: boolean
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
          planted:
            description: |-
              planted names an object that could run unapproved Pods with the labels of a Release,
              for example replicaset/old. Somebody created it before the namespace had its label.
            maxLength: 320
            type: string
          podNetworks:
            description: |-
              podNetworks lists the address ranges from which Nodes assign addresses to Pods
              (spec.podCIDRs), for example 10.244.0.0/16. An admission policy rejects Services
              that claim such an address. Only the index in namespace countersign-probe has
              this list.
            items:
              type: string
            maxItems: 16384
            type: array
            x-kubernetes-list-type: atomic
          releases:
            additionalProperties:
              type: boolean
            description: releases has the name of each Release as a key. All values
              are true.
            maxProperties: 2048
            type: object
            x-kubernetes-map-type: atomic
          resizers:
            description: resizers lists the programs that the ApprovalPolicies trust
              to resize Pods.
            items:
              type: string
            maxItems: 2048
            type: array
            x-kubernetes-list-type: atomic
          services:
            additionalProperties:
              type: string
            description: |-
              services maps the name of each routed Service and of each preview Service to the
              name of its Release.
            maxProperties: 2048
            type: object
            x-kubernetes-map-type: atomic
          spent:
            description: |-
              spent lists the revision hashes and names of copies that objects had at the
              inspection. No candidate can use them, because anybody could have written these objects.
            items:
              type: string
            maxItems: 2048
            type: array
            x-kubernetes-list-type: atomic
        type: object
        x-kubernetes-validations:
        - message: the name of a ReleaseIndex must be releases
          rule: self.metadata.name == 'releases'
    served: true
    storage: true
