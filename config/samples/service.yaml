# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# An ordinary Service. The operator changes its selector, so that it routes only to approved Pods.
apiVersion: v1
kind: Service
metadata:
  namespace: shop
  name: shop
spec:
  selector:
    app: shop
  ports:
  - name: http
    port: 80
    targetPort: http
