# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The settings of signer.sh for all services. Do not move them into variables of GitHub, which the calling repository can override.
VAULT_ADDR=https://vault.example.com
ATTESTATIONS=acme/attestations # the repository that Argo CD or Flux syncs
REGISTRY_USERNAME=signer
RENDERED_COMMITS=50 # an older commit of an image bot needs a review or approvals

# The flags of kubectl countersign attest, for images and for manifests.
ATTEST_FLAGS=(
  --team acme/developers      # a team whose reviews a policy accepts
  --bot 'github:updater#4711' # your image bot, with the ID of its account
)
