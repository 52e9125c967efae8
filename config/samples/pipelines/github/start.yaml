# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Save this file in .github/workflows of acme/cart. In the repository with the manifests, write subject: manifests.
# Developers may change it, because Vault admits only the workflow in acme/signer.
on:
  push:
    branches: [main] # if services share the repository, also list the attested paths under paths
jobs:
  attest:
    permissions: {id-token: write, contents: read}
    uses: acme/signer/.github/workflows/attest.yaml@main
    with: {service: cart, subject: image}
    secrets: inherit
