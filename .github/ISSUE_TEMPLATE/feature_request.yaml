# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

name: Feature request
description: Propose a new feature or an improvement.
labels: [enhancement]
body:
- type: textarea
  id: use-case
  attributes:
    label: Use case
    description: What are you trying to do, and what prevents it today?
  validations:
    required: true
- type: textarea
  id: proposal
  attributes:
    label: Proposal
    description: Describe the behavior that you want, with an example manifest or command.
- type: textarea
  id: alternatives
  attributes:
    label: Alternatives
    description: Which workarounds or other tools have you considered?
