# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Save this file as .github/workflows/attest.yaml in acme/signer. Only the platform team may write to that repository.
#
# The workflow runs within the calling repository, which controls the inputs, variables, secrets, artifacts and
# caches. So no secret protects a key here, and the two jobs share only a job output.
name: attest
on:
  workflow_call:
    inputs:
      service: {type: string, required: true, description: The name of a file in services}
      subject: {type: string, required: true, description: Either image or manifests}
      digest: {type: string, description: The digest of the image. Only for a service with ownBuild}
      tag: {type: string, description: The tag of the image. Only for a service with ownBuild}
    secrets:
      REGISTRY_PASSWORD: {description: Lets the signer push the image}
concurrency: signer-${{ inputs.service }}-${{ inputs.subject }}
jobs:
  # Dockerfiles and templates are the developers' code. They run here, without an ID token.
  build:
    runs-on: {group: signer, labels: [self-hosted]} # a repository can add a runner with any label, but not to this group
    permissions: {contents: read}
    outputs:
      built: ${{ steps.result.outputs.built }}
    steps:
    - uses: acme/signer@main
    - env:
        SERVICE: ${{ inputs.service }}
        SUBJECT: ${{ inputs.subject }}
        DIGEST: ${{ inputs.digest }}
        TAG: ${{ inputs.tag }}
        READ_TOKEN: ${{ github.token }}
        REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
      run: |
        echo "::stop-commands::$(head -c 32 /dev/urandom | sha256sum | cut -c 1-64)" # a build can print commands for the runner
        bash "$SIGNER" build "$RUNNER_TEMP/built" 2>&1
    - id: result
      shell: bash
      run: |
        built=$(tar --create --xz --directory "$RUNNER_TEMP" built | base64 --wrap 0)
        if [ ${#built} -gt 130000 ]; then
          echo "The manifests do not fit into a variable. Ask the platform team to lower RENDERED_COMMITS."
          exit 1
        fi
        echo "built=$built" >>"$GITHUB_OUTPUT"

  # This job reads the history of the caller, and runs nothing from it.
  sign:
    needs: build
    runs-on: {group: signer, labels: [self-hosted]}
    permissions: {id-token: write}
    steps:
    - uses: acme/signer@main
    - shell: bash
      env:
        SERVICE: ${{ inputs.service }}
        SUBJECT: ${{ inputs.subject }}
        BUILT: ${{ needs.build.outputs.built }}
      run: |
        base64 --decode <<<"$BUILT" | tar --extract --xz --directory "$RUNNER_TEMP" built
        ID_TOKEN=$(curl --silent --show-error --fail --header @- "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=signer" \
          <<<"Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" | jq --raw-output .value)
        export ID_TOKEN
        bash "$SIGNER" sign "$RUNNER_TEMP/built"
