---
apiVersion: countersign.dev/v1alpha2
kind: ApprovalPolicy
metadata:
  creationTimestamp: "2026-12-27T10:39:19Z"
  generation: 1
  name: shop
  resourceVersion: "450"
  uid: 9ebd9dbc-b268-4e19-91ad-eecd518bd013
spec:
  namespaces:
  - shop
  rules:
  - groups:
    - qa
    name: qa
    requiredApprovals: 1
  - canVeto: true
    groups:
    - security
    name: security
    requiredApprovals: 1
  unknownAuthorPolicy: RequireExtraApproval
  validFor: 24h
status:
  conditions:
  - lastTransitionTime: "2026-12-27T10:39:19Z"
    message: ""
    observedGeneration: 1
    reason: Valid
    status: "True"
    type: Valid
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata:
  annotations:
    approvals.countersign.dev/alice: sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
    approvals.countersign.dev/bob: reject:sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
    comments.approvals.countersign.dev/alice: CHG-481, tested on stage
    comments.approvals.countersign.dev/bob: the image has a known hole
    countersign.dev/authors: '["dev@example.com"]'
    example.com/team: shop
    receipts.approvals.countersign.dev/alice: v1 alice@example.com sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1XRmhPV013TUdJdE1qTTVNUzAwT0RnekxUaGxNV1l0TWprd1kyUXpPVFpoT0dabUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pT0Rjd1lUazVOemd0WTJWa1lpMDBaak01TFRrNVlXTXRNV1F5WTJVME9ETm1ZamcwSWl3aWMyeHZkQ0k2SW1Gc2FXTmxJaXdpWkdsblpYTjBJam9pYzJoaE1qVTJPbVk0WkRCaFlUWmhOVFJsTnpnME4yWTFOV1ZoWmpSbFpqYzBOamt4T1dSbVpHSmpORE15WXprMFl6ZzNZMlJpTkRReU1EQXdNak01TXpRME1EazNNakVpTENKa1pXTnBjMmx2YmlJNkltRndjSEp2ZG1VaUxDSjFjMlZ5SWpvaVlXeHBZMlZBWlhoaGJYQnNaUzVqYjIwaUxDSm5jbTkxY0hNaU9sc2ljV0VpWFN3aVlYUWlPaUl5TURJMkxURXlMVEkzVkRFd09qTTVPalF5V2lJc0ltNXZibU5sSWpvaU1XRmhaalkxWVdRdE16QTVPQzAwTWprMUxXRXpOVFl0WkRNeU5tSTVOakZoT1RFeUluMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjY3MDdhMzQ1MTQ2N2VkOWUiLCJzaWciOiJxMmw5ZDIxMUNZaThIRU1pa0tYcXNBalM1YWwxci80ZFIyejFZMUs1VllsWG1XcGV1U2VNRmxTZU9JVFRPTHFzTDBXbmllRkx4QUF6SEpUMEk3eWdEUT09In1dfQ
    receipts.approvals.countersign.dev/bob: v1 bob@example.com reject:sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1XRmhPV013TUdJdE1qTTVNUzAwT0RnekxUaGxNV1l0TWprd1kyUXpPVFpoT0dabUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pT0Rjd1lUazVOemd0WTJWa1lpMDBaak01TFRrNVlXTXRNV1F5WTJVME9ETm1ZamcwSWl3aWMyeHZkQ0k2SW1KdllpSXNJbVJwWjJWemRDSTZJbk5vWVRJMU5qcG1PR1F3WVdFMllUVTBaVGM0TkRkbU5UVmxZV1kwWldZM05EWTVNVGxrWm1SaVl6UXpNbU01TkdNNE4yTmtZalEwTWpBd01ESXpPVE0wTkRBNU56SXhJaXdpWkdWamFYTnBiMjRpT2lKeVpXcGxZM1FpTENKMWMyVnlJam9pWW05aVFHVjRZVzF3YkdVdVkyOXRJaXdpWjNKdmRYQnpJanBiSW5ObFkzVnlhWFI1SWl3aWMzbHpkR1Z0T21GMWRHaGxiblJwWTJGMFpXUWlYU3dpWVhRaU9pSXlNREkyTFRFeUxUSTNWREV3T2pNNU9qUXlXaUlzSW01dmJtTmxJam9pTlRrMVptSXdPV0V0Tnpaa1pDMDBaVEJrTFdKbU5qY3ROelU1TkdKak16Wm1NRFZpSW4wPSIsInNpZ25hdHVyZXMiOlt7ImtleWlkIjoiNjcwN2EzNDUxNDY3ZWQ5ZSIsInNpZyI6IkRpSlpNV01oallocExlbWIvNFQ3Qm9iSmNqc01xZ2orZDVSYjVBNzVRcXlzaFQ4T2hUS08vVWE2SzF5SW1EbC9kQVRCQ0RWQXN2NC84TjFiaDNvc0RnPT0ifV19
    receipts.countersign.dev/authors: v1 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5hdXRob3JzLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1XRmhPV013TUdJdE1qTTVNUzAwT0RnekxUaGxNV1l0TWprd1kyUXpPVFpoT0dabUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pT0Rjd1lUazVOemd0WTJWa1lpMDBaak01TFRrNVlXTXRNV1F5WTJVME9ETm1ZamcwSWl3aWNtVjJhWE5wYjI0aU9pSXlNek01TVdReU9XUmlPVEpoTUdFME5UZzNZMk5oTVRka1ltSmpNakEwTVNJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJbUYwSWpvaU1qQXlOaTB4TWkweU4xUXhNRG96T1Rvek9Gb2lMQ0p1YjI1alpTSTZJak5tWmpjeVlqSTFMVEF3TWprdE5EUmpNUzFpTVdVNUxUTmlNREE0WTJFMU9EWTJPU0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI2NzA3YTM0NTE0NjdlZDllIiwic2lnIjoieGVhSGRCMUFWQWk5MFdxV2xCQm8vQ1IrTjJDVFZ6N2gxVUYwc0VoeWZ1REIwS2hDZzBxU0lLNlp1MXlrUzY3Q2pRREl1eGRDVHpjb2JmeXRqbDZlQmc9PSJ9XX0
  creationTimestamp: "2026-12-27T10:39:33Z"
  finalizers:
  - countersign.dev/release
  generation: 2
  name: shop
  namespace: shop
  resourceVersion: "611"
  uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
spec:
  minReadySeconds: 1
  observationSeconds: 300
  progressDeadlineSeconds: 600
  readinessGraceSeconds: 15
  replicas: 1
  scaleDownDelaySeconds: 3600
  services:
  - name: shop
  template:
    metadata:
      labels:
        app: shop
    spec:
      containers:
      - image: countersign.local/demoapp:v2
        name: app
        ports:
        - containerPort: 8080
          name: http
        readinessProbe:
          tcpSocket:
            port: http
status:
  active:
    approvers:
    - alice@example.com
    - bob@example.com
    authors:
    - dev@example.com
    color: blue
    completionTime: "2026-12-27T10:39:37Z"
    digest: sha256:38e560692f347efb39df2e879766c11fa98f460a80420c290c32b65bae551b95
    epoch: 1
    images:
    - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    observationSeconds: 1
    observedSeconds: 1
    observedTime: "2026-12-27T10:39:37.738361Z"
    portHashes:
      shop: 5e89480357011975
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    revisionHash: 29a6abda982836417afc98fb231adb77
    revisionNumber: 1
    version: v1
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
      strategy: BlueGreen
      workload: shop
    specHash: 004c91fede2dc1cf7cbcfa22615afad3
    startTime: "2026-12-27T10:39:36Z"
    templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  approvals: 1/2
  missingApprovals: 1 approval from security
  candidate:
    authors:
    - dev@example.com
    color: green
    digest: sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
    gateTime: "2026-12-27T10:39:40Z"
    images:
    - countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
    observedGeneration: 2
    readyTime: "2026-12-27T10:39:40Z"
    revisionHash: 913fb085b1afbba5b26365e0abcfd030
    revisionNumber: 2
    version: v2
    size: Full
    specHash: 23391d29db92a0a4587cca17dbbc2041
    startTime: "2026-12-27T10:39:38Z"
    templateHash: sha256:cb3787fccc63792b3eab451804bb938e8266e6179bb924f93ed5e5fb8ed991f7
    testTime: "2026-12-27T10:39:40Z"
    testedReplicas: 1
    vetoTime: "2026-12-27T10:39:42Z"
  conditions:
  - lastTransitionTime: "2026-12-27T10:39:42Z"
    message: rejected by bob@example.com (shop/security); it stays blocked until they
      withdraw the vote or the release changes
    observedGeneration: 2
    reason: Rejected
    status: "False"
    type: Ready
  - lastTransitionTime: "2026-12-27T10:39:38Z"
    message: rejected by bob@example.com (shop/security); it stays blocked until they
      withdraw the vote or the release changes
    observedGeneration: 2
    reason: Rejected
    status: "False"
    type: Released
  - lastTransitionTime: "2026-12-27T10:39:36Z"
    message: Revision sha256:38e560692f34 in blue serves traffic
    observedGeneration: 2
    reason: Serving
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-27T10:39:38Z"
    message: rejected by bob@example.com (shop/security); it stays blocked until they
      withdraw the vote or the release changes
    observedGeneration: 2
    reason: Rejected
    status: "False"
    type: Approved
  - lastTransitionTime: "2026-12-27T10:39:42Z"
    message: rejected by bob@example.com (shop/security); it stays blocked until they
      withdraw the vote or the release changes
    observedGeneration: 2
    reason: Rejected
    status: "True"
    type: Stalled
  epoch: 1
  history:
  - approvers:
    - alice@example.com
    - bob@example.com
    color: blue
    digest: sha256:38e560692f347efb39df2e879766c11fa98f460a80420c290c32b65bae551b95
    epoch: 1
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    reason: Promote
    time: "2026-12-27T10:39:36Z"
  observedGeneration: 2
  blockers:
  - actor: Authors
    commands:
    - diff
    - withdraw
    reason: Rejected
    waitingFor: a new version, or bob@example.com to withdraw the veto
  phase: Rejected
  rejected:
    sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721: 913fb085b1afbba5b26365e0abcfd030
  replicas: 1
  revisionNumber: 2
  selector: countersign.dev/release=shop,countersign.dev/color=blue
  switch:
    epoch: 1
    patchTime: "2026-12-27T10:39:36.654569Z"
    reason: Promote
    settleTime: "2026-12-27T10:39:36.738361Z"
    startTime: "2026-12-27T10:39:36.509002Z"
    to:
      approvers:
      - alice@example.com
      - bob@example.com
      authors:
      - dev@example.com
      color: blue
      digest: sha256:38e560692f347efb39df2e879766c11fa98f460a80420c290c32b65bae551b95
      images:
      - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
      observationSeconds: 1
      portHashes:
        shop: 5e89480357011975
      progressDeadlineSeconds: 600
      readinessGraceSeconds: 15
      revisionHash: 29a6abda982836417afc98fb231adb77
      revisionNumber: 1
      scaleDownDelaySeconds: 3600
      services:
      - name: shop
        strategy: BlueGreen
        workload: shop
      specHash: 004c91fede2dc1cf7cbcfa22615afad3
      templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
  votes:
  - counted: true
    decision: approve
    rule: shop/qa
    key: alice
    time: "2026-12-27T10:39:42Z"
    user: alice@example.com
    message: it counts for shop/qa
  - counted: true
    decision: reject
    rejects: true
    vetoReason: the image has a known hole
    rule: shop/security
    key: bob
    time: "2026-12-27T10:39:42Z"
    user: bob@example.com
    message: it blocks the candidate; it counts until the user withdraws it or the release
      changes
  waitingFor: a new version, or bob@example.com to withdraw the veto
  writes: 14
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "2"
  creationTimestamp: "2026-12-27T10:39:33Z"
  generation: 2
  labels:
    countersign.dev/color: blue
    countersign.dev/release: shop
  name: shop-blue
  namespace: shop
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: 2bae4adb-2daf-49c9-8fd5-3af552792274
  resourceVersion: "527"
  uid: c0c220d5-de0d-4dd8-a4cc-71b6b72cd81e
spec:
  progressDeadlineSeconds: 600
  replicas: 1
  revisionHistoryLimit: 2
  selector:
    matchLabels:
      countersign.dev/color: blue
      countersign.dev/release: shop
  strategy:
    rollingUpdate:
      maxSurge: 100%
      maxUnavailable: 100%
    type: RollingUpdate
  template:
    metadata:
      annotations:
        countersign.dev/approved-keys: app countersign.dev/color countersign.dev/deployment
          countersign.dev/origin countersign.dev/release countersign.dev/revision
          countersign.dev/routable countersign.dev/written
        countersign.dev/origin: b3545a6d95cc10eee44cebf791185372
        countersign.dev/written: "1798367974299136"
      labels:
        app: shop
        countersign.dev/color: blue
        countersign.dev/deployment: shop-blue
        countersign.dev/release: shop
        countersign.dev/revision: 29a6abda982836417afc98fb231adb77
        countersign.dev/routable: "true"
    spec:
      containers:
      - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
        imagePullPolicy: IfNotPresent
        name: app
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          periodSeconds: 10
          successThreshold: 1
          tcpSocket:
            port: http
          timeoutSeconds: 1
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  availableReplicas: 1
  conditions:
  - lastTransitionTime: "2026-12-27T10:39:33Z"
    lastUpdateTime: "2026-12-27T10:39:33Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-27T10:39:33Z"
    lastUpdateTime: "2026-12-27T10:39:34Z"
    message: ReplicaSet "shop-blue-5c5f646b97" has successfully progressed.
    reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 2
  readyReplicas: 1
  replicas: 1
  terminatingReplicas: 0
  updatedReplicas: 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "2"
  creationTimestamp: "2026-12-27T10:39:38Z"
  generation: 2
  labels:
    countersign.dev/color: green
    countersign.dev/release: shop
  name: shop-green
  namespace: shop
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: 2bae4adb-2daf-49c9-8fd5-3af552792274
  resourceVersion: "594"
  uid: fcb63e9a-56d1-4501-a62d-65a20f10683a
spec:
  minReadySeconds: 1
  progressDeadlineSeconds: 600
  replicas: 1
  revisionHistoryLimit: 2
  selector:
    matchLabels:
      countersign.dev/color: green
      countersign.dev/release: shop
  strategy:
    rollingUpdate:
      maxSurge: 100%
      maxUnavailable: 100%
    type: RollingUpdate
  template:
    metadata:
      annotations:
        countersign.dev/approved-keys: app countersign.dev/color countersign.dev/deployment
          countersign.dev/origin countersign.dev/release countersign.dev/revision
          countersign.dev/routable countersign.dev/written
        countersign.dev/origin: b3545a6d95cc10eee44cebf791185372
        countersign.dev/written: "1798367979107583"
      labels:
        app: shop
        countersign.dev/color: green
        countersign.dev/deployment: shop-green
        countersign.dev/release: shop
        countersign.dev/revision: 913fb085b1afbba5b26365e0abcfd030
        countersign.dev/routable: "true"
    spec:
      containers:
      - image: countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
        imagePullPolicy: IfNotPresent
        name: app
        ports:
        - containerPort: 8080
          name: http
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          periodSeconds: 10
          successThreshold: 1
          tcpSocket:
            port: http
          timeoutSeconds: 1
        resources: {}
        terminationMessagePath: /dev/termination-log
        terminationMessagePolicy: File
      dnsPolicy: ClusterFirst
      restartPolicy: Always
      schedulerName: default-scheduler
      securityContext: {}
      terminationGracePeriodSeconds: 30
status:
  availableReplicas: 1
  conditions:
  - lastTransitionTime: "2026-12-27T10:39:39Z"
    lastUpdateTime: "2026-12-27T10:39:39Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-27T10:39:38Z"
    lastUpdateTime: "2026-12-27T10:39:40Z"
    message: ReplicaSet "shop-green-557fd69565" has successfully progressed.
    reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 2
  readyReplicas: 1
  replicas: 1
  terminatingReplicas: 0
  updatedReplicas: 1
---
apiVersion: v1
kind: Service
metadata:
  annotations:
    countersign.dev/epoch: "1"
  creationTimestamp: "2026-12-27T10:39:19Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: shop
  namespace: shop
  resourceVersion: "543"
  uid: 80202698-fe85-4315-8ba9-875b9f11e422
spec:
  clusterIP: 10.96.116.22
  clusterIPs:
  - 10.96.116.22
  internalTrafficPolicy: Cluster
  ipFamilies:
  - IPv4
  ipFamilyPolicy: SingleStack
  ports:
  - name: http
    port: 80
    protocol: TCP
    targetPort: 8080
  selector:
    countersign.dev/color: blue
    countersign.dev/release: shop
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  creationTimestamp: "2026-12-27T10:39:35Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: preview
  name: shop-preview
  namespace: shop
  resourceVersion: "596"
  uid: 4bf91bc3-fedd-4e16-b04c-d49699b01f53
spec:
  clusterIP: 10.96.11.115
  clusterIPs:
  - 10.96.11.115
  internalTrafficPolicy: Cluster
  ipFamilies:
  - IPv4
  ipFamilyPolicy: SingleStack
  ports:
  - name: http
    port: 80
    protocol: TCP
    targetPort: 8080
  selector:
    countersign.dev/color: green
    countersign.dev/release: shop
  sessionAffinity: None
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: apps/v1
data:
  cluster: 1aa9c00b-2391-4883-8e1f-290cd396a8ff
  images:
  - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
  kind: countersign.dev/revision/v1
  name: shop
  namespace: shop
  number: "1"
  services:
  - name: shop
    ports:
    - name: http
      port: 80
      protocol: TCP
      targetPort: 8080
  spec:
    observationSeconds: 1
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
  specHash: 004c91fede2dc1cf7cbcfa22615afad3
  uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
  workloads:
  - kind: BlueGreen
    name: ""
    template:
      metadata:
        labels:
          app: shop
      spec:
        containers:
        - image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
          imagePullPolicy: IfNotPresent
          name: app
          ports:
          - containerPort: 8080
            name: http
            protocol: TCP
          readinessProbe:
            failureThreshold: 3
            periodSeconds: 10
            successThreshold: 1
            tcpSocket:
              port: http
            timeoutSeconds: 1
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  creationTimestamp: "2026-12-27T10:39:34Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/revision: 29a6abda982836417afc98fb231adb77
  name: shop.countersign-revision-38e560692f347efb39df2e879766c11f
  namespace: shop
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: 2bae4adb-2daf-49c9-8fd5-3af552792274
  resourceVersion: "504"
  uid: c131b984-f1cf-4d3b-99b2-e8a7bd1eb5a1
revision: 1
---
apiVersion: apps/v1
data:
  cluster: 1aa9c00b-2391-4883-8e1f-290cd396a8ff
  images:
  - countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
  kind: countersign.dev/revision/v1
  name: shop
  namespace: shop
  number: "2"
  services:
  - name: shop
    ports:
    - name: http
      port: 80
      protocol: TCP
      targetPort: 8080
  spec:
    minReadySeconds: 1
    observationSeconds: 300
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
  specHash: 23391d29db92a0a4587cca17dbbc2041
  uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
  workloads:
  - kind: BlueGreen
    name: ""
    template:
      metadata:
        labels:
          app: shop
      spec:
        containers:
        - image: countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
          imagePullPolicy: IfNotPresent
          name: app
          ports:
          - containerPort: 8080
            name: http
            protocol: TCP
          readinessProbe:
            failureThreshold: 3
            periodSeconds: 10
            successThreshold: 1
            tcpSocket:
              port: http
            timeoutSeconds: 1
          resources: {}
          terminationMessagePath: /dev/termination-log
          terminationMessagePolicy: File
        dnsPolicy: ClusterFirst
        restartPolicy: Always
        schedulerName: default-scheduler
        securityContext: {}
        terminationGracePeriodSeconds: 30
kind: ControllerRevision
metadata:
  creationTimestamp: "2026-12-27T10:39:39Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/revision: 913fb085b1afbba5b26365e0abcfd030
  name: shop.countersign-revision-f8d0aa6a54e7847f55eaf4ef746919df
  namespace: shop
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha2
    controller: true
    kind: Release
    name: shop
    uid: 870a9978-cedb-4f39-99ac-1d2ce483fb84
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: 2bae4adb-2daf-49c9-8fd5-3af552792274
  resourceVersion: "569"
  uid: f14c4257-5828-4c9f-a02f-72f94378f525
revision: 2
