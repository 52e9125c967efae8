# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# For teams that already review each pull request. A change that a colleague has reviewed is promoted without a further
# approval. Everything else waits for one colleague's approval. docs/security/attestations.md has the steps for your
# pipeline.
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  name: code-reviews
spec:
  namespaces: ["app-*"]
  rules:
  - name: colleague
    requiredApprovals: 1
    groups: [developers]
    canVeto: true
    codeReviews:
      teams: ["github:acme/developers"]
  # All authors, reviewers and approvers, with the ID of their Git account and the email addresses in their commits.
  people:
  - {name: alice, users: [alice@example.com, "github:alice#583231"]}
  - {name: bob, users: [bob@example.com, "github:bob#1024025"]}
  requirements:
    attestations:
      # Replace this key with the public key of your signing job.
      publicKeys:
      - |
        -----BEGIN PUBLIC KEY-----
        MCowBQYDK2VwAyEAqtyq6397oG62cL3oC2UCfFJDSWWFzaHLuUDjsuH9x08=
        -----END PUBLIC KEY-----
      images: ["registry.example.com/shop/*"]
      manifests: true
  # In an emergency, a member of this group can promote without the approval. A colleague reviews that afterwards.
  breakGlass:
    # Bind the ClusterRoles countersign-release-approver and view to this group in each namespace, as ../people.yaml does.
    groups: [sre-oncall]
    reviewWithin: 48h
  # Lets cert-manager renew certificates without an approval.
  # trustedAutomation:
  # - {user: "system:serviceaccount:cert-manager:cert-manager", may: [RotateSecrets]}
