# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

tag: v1
observationSeconds: 600
progressDeadlineSeconds: 600
revisionServices: false
# With this value, the frontend is ready only if it can call the API, and it keeps calling the API while it terminates.
frontendNeedsAPI: false
workloads:
  shop:
    START_DELAY: 20s
    # The kubelet sets this variable for each Service, so the cluster needs no DNS.
    UPSTREAM: http://$(SHOP_API_SERVICE_HOST)/
  shop-api:
    START_DELAY: 20s
