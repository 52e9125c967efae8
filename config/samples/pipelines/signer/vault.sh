#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Prepares Vault for the signer. An administrator of Vault runs it once, with the two tokens for the Git host
# in READ_TOKEN and PUBLISH_TOKEN:
#
#   vault.sh https://token.actions.githubusercontent.com vault-role.json staging production
#
# The arguments are the issuer of the pipeline's ID tokens, the role, and the names of the clusters.
set -euo pipefail

vault secrets enable -path=signer-keys transit
vault write signer-keys/keys/images type=ecdsa-p256
vault write signer-keys/keys/own-builds type=ecdsa-p256
for cluster in "${@:3}"; do
  vault write "signer-keys/keys/manifests-$cluster" type=ecdsa-p256
done

vault secrets enable -path=signer-tokens -version=1 kv
jq --null-input '{read: env.READ_TOKEN, publish: env.PUBLISH_TOKEN}' | vault write signer-tokens/git -

vault policy write signer - <<END
path "signer-keys/keys/+" { capabilities = ["read"] }
path "signer-keys/sign/*" { capabilities = ["update"] }
path "signer-tokens/git" { capabilities = ["read"] }
END

vault auth enable -path=signer jwt
vault write auth/signer/config oidc_discovery_url="$1" bound_issuer="$1"
vault write auth/signer/role/signer "@$2"
