# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Only for GitHub. A reusable workflow does not get the other files of its repository, but an action does.
name: signer
description: Sets SIGNER to the path of signer.sh.
runs:
  using: composite
  steps:
  - shell: bash
    run: echo "SIGNER=$GITHUB_ACTION_PATH/signer.sh" >>"$GITHUB_ENV"
