# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: v2
name: store
version: 1.0.0
