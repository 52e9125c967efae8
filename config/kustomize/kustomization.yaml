# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Makes kustomize treat a Release like a Deployment. Copy this directory, and add it to the
# kustomization that has the Release in its resources. Overlays inherit it.
#
#   resources: [release.yaml, service.yaml]
#   components: [../countersign]
#
# Do not add it to a kustomization without a Release, and do not name schema.yaml in your own
# openapi. kustomize then forgets the schemas of Kubernetes, and patches replace the lists of all kinds.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
configurations: [fields.yaml]
openapi: {path: schema.yaml}
