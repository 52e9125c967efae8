# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Everything that an installation needs except config/crd, with a first policy. The
# CustomResourceDefinitions are separate, so that deleting this kustomization does not delete
# Releases and their applications (docs/getting-started/installation.md).
#
#   kubectl apply --server-side -k config/crd
#   kubectl wait --for=condition=Established crd/approvalpolicies.countersign.dev crd/auditrecords.countersign.dev crd/checktemplates.countersign.dev crd/releaseindexes.countersign.dev crd/releases.countersign.dev
#   kubectl apply --server-side -k config/default
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
- ../rbac
- ../policy
- ../webhook
- ../manager
- policy.yaml
