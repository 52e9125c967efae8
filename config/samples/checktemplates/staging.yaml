# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# A precondition that requires each image to have passed its observation in the staging cluster, in the Release with the same
# namespace and name. For staging in the same cluster, use https://kubernetes.default.svc and namespaces/staging-${namespace}.
# The Secret needs the key Authorization, with the value "Bearer TOKEN". That token's service account needs permission to get
# Releases there. The ConfigMap has the CA of that API server, in the key ca.crt. make test-e2e SUITE=pipelines runs this sample
# against a second cluster.
apiVersion: countersign.dev/v1alpha2
kind: CheckTemplate
metadata: {name: staging}
spec:
  api:
    url: https://staging.example.com:6443/apis/countersign.dev/v1alpha2/namespaces/${namespace}/releases/${release}
    headersFrom: {name: staging-reader}
    tls:
      ca: {kind: ConfigMap, name: staging-ca}
      serverName: kubernetes
    # An image that serves in production must have served in staging.
    passes: >-
      images.all(i, i.split('@')[1] in answer.status.passedImages) &&
      servingImages.all(i, answer.status.passedImages[i.split('@')[1]].served)
    shows: >-
      images.filter(i, !answer.status.passedImages[?i.split('@')[1]].optMap(p, p.served || !(i in servingImages)).orValue(false))
      .map(i, i.split('@')[0] + ' has not passed').join(', ')
  periodSeconds: 15
