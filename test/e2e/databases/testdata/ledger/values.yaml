# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# These three describe the database.
tag: v1
workMem: 4MB
dataDir: pgdata

countersign: false
observationSeconds: 5
# checkTemplate is the CheckTemplate that a policy requires.
checkTemplate: ""
# checkedRoute is a route of the frontend that the observation checks.
checkedRoute: ""
