# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Save this file as .gitlab-ci.yml in platform/signer. Only the platform team may be a member of that
# project, or of its groups. docs/security/pipelines.md lists the variables and settings.
spec:
  inputs: # A caller who could name a commit or a digest could hide an author.
    service:
      regex: ^[a-z0-9][a-z0-9-]*$
      default: none
    subject:
      options: [image, manifests]
      default: image
---
workflow:
  rules:
  - if: $CI_PIPELINE_SOURCE == "trigger" && $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
variables:
  SERVICE: $[[ inputs.service ]]
  SUBJECT: $[[ inputs.subject ]]
default:
  tags: [signer] # runners that serve only this project

# Dockerfiles and templates are the developers' code. They run here, without an ID token.
build:
  stage: build
  environment: {name: build, action: prepare}
  script:
  - bash signer.sh build built
  artifacts: {paths: [built]}

# This job reads the history of the service, and runs nothing from it.
sign:
  stage: deploy
  environment: {name: signing}
  resource_group: $SERVICE-$SUBJECT
  id_tokens:
    ID_TOKEN: {aud: signer}
  script:
  - bash signer.sh sign built
