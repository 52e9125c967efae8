# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: v2
name: ledger
description: An application with a hook that its Release does not name
version: 1.0.0
