# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

apiVersion: v2
name: shop
description: An application with a web server, a worker, a CronJob and a migration
version: 1.0.0
