---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2026-12-26T14:52:20Z"
  labels:
    kubernetes.io/metadata.name: kube-system
  name: kube-system
  resourceVersion: "4"
  uid: b6db30a8-961a-410b-841e-e35b247e28ef
spec:
  finalizers:
  - kubernetes
status:
  phase: Active
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata:
  creationTimestamp: "2026-12-26T14:53:05Z"
  generation: 1
  name: shop
  resourceVersion: "439"
  uid: f99d8e2b-c550-4708-b8b7-3ae60cd9ca9a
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
---
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata:
  annotations:
    approvals.countersign.dev/alice: sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
    approvals.countersign.dev/bob: sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
    comments.approvals.countersign.dev/alice: CHG-481, tested on stage
    comments.approvals.countersign.dev/bob: the base image is fixed, ours is not affected
    countersign.dev/authors: '["dev@example.com"]'
    countersign.dev/rollback: sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
    countersign.dev/rollback-by: dev@example.com
    example.com/team: shop
    receipts.approvals.countersign.dev/alice: v1 alice@example.com sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaVlqWmtZak13WVRndE9UWXhZUzAwTVRCaUxUZzBNV1V0WlRNMVlqSTBOMlV5T0dWbUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pTURBeU9XSmlPVGN0T1RReU5TMDBNall6TFdJek1qY3RPVFprWTJNM09UZzFPREJoSWl3aWMyeHZkQ0k2SW1Gc2FXTmxJaXdpWkdsblpYTjBJam9pYzJoaE1qVTJPbVZtT1RFek0yWmxNakEzTlRJd09EUXhNR1prTlRNelpHVXpORFF6TWpjeE16QXpZMk01TlRZM05qWmxORGszWlRabVlqVmtOR0ZqT0RCbU0yUTNZemtpTENKa1pXTnBjMmx2YmlJNkltRndjSEp2ZG1VaUxDSjFjMlZ5SWpvaVlXeHBZMlZBWlhoaGJYQnNaUzVqYjIwaUxDSm5jbTkxY0hNaU9sc2ljV0VpWFN3aVlYUWlPaUl5TURJMkxURXlMVEkyVkRFME9qVXpPalF3V2lJc0ltNXZibU5sSWpvaU5UUTJNakpoTVRZdFpXUmxOQzAwWmpNNExUa3lNakV0WmpWa01EUTRZalUxWTJJM0luMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjdlMTEwMjAzZDQ0NjkxMTIiLCJzaWciOiJLcnUxZVJ4RTQxK2ZqOWdSbG9TOGdEeGtCMG9CekJiemgrTUpwMFdDOEVkQlYvOVVKSFYyQmZvLzlLOW9Kd3lhUW1JbklFL3RpNnNmbGJaK1NvSEREdz09In1dfQ
    receipts.approvals.countersign.dev/bob: v1 bob@example.com sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaVlqWmtZak13WVRndE9UWXhZUzAwTVRCaUxUZzBNV1V0WlRNMVlqSTBOMlV5T0dWbUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pTURBeU9XSmlPVGN0T1RReU5TMDBNall6TFdJek1qY3RPVFprWTJNM09UZzFPREJoSWl3aWMyeHZkQ0k2SW1KdllpSXNJbVJwWjJWemRDSTZJbk5vWVRJMU5qcGxaamt4TXpObVpUSXdOelV5TURnME1UQm1aRFV6TTJSbE16UTBNekkzTVRNd00yTmpPVFUyTnpZMlpUUTVOMlUyWm1JMVpEUmhZemd3WmpOa04yTTVJaXdpWkdWamFYTnBiMjRpT2lKaGNIQnliM1psSWl3aWRYTmxjaUk2SW1KdllrQmxlR0Z0Y0d4bExtTnZiU0lzSW1keWIzVndjeUk2V3lKelpXTjFjbWwwZVNKZExDSmhkQ0k2SWpJd01qWXRNVEl0TWpaVU1UUTZOVE02TkRSYUlpd2libTl1WTJVaU9pSTRNR0ZqTVRNeU9DMDFORGxrTFRReVltWXRZbVEzT0MxaVlXVXpOalF3TkdNek5tWWlmUT09Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI3ZTExMDIwM2Q0NDY5MTEyIiwic2lnIjoiM08rWTRlOGo5L0YwR1hnR3RSckdaYXBhcHRiQm9yQzVkMEdUcFpOWkJjQmlUb0Q3VXMvajZGUkxvQmRRQlk2TmpkKy9ubzI0VngzTm1teXh1dWgxREE9PSJ9XX0
    receipts.countersign.dev/authors: v1 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5hdXRob3JzLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaVlqWmtZak13WVRndE9UWXhZUzAwTVRCaUxUZzBNV1V0WlRNMVlqSTBOMlV5T0dWbUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pTURBeU9XSmlPVGN0T1RReU5TMDBNall6TFdJek1qY3RPVFprWTJNM09UZzFPREJoSWl3aWNtVjJhWE5wYjI0aU9pSmhaRFk0TmpZMFpUazBZVEJqTkRSbE16a3dOVEkwWmpGaU5UWTJNell6TmlJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJbUYwSWpvaU1qQXlOaTB4TWkweU5sUXhORG8xTXpvek5Wb2lMQ0p1YjI1alpTSTZJbUZoTnpCbVltSXpMVGc1TkdFdE5HSmpPQzA1TXpWaUxXVXhNemxqT1RrNE16RmtaQ0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI3ZTExMDIwM2Q0NDY5MTEyIiwic2lnIjoiWWg4cUNiRGdrS2szdHhPZWtnbEt1dE5BalUrNlR4ZWoyUUc2QVdVenc0cllsUVRwZXVDUkduV3NVUFQ1K0ErajgzMnA1aE00N2dNbGFMRm9jYnMyQXc9PSJ9XX0
  creationTimestamp: "2026-12-26T14:53:27Z"
  finalizers:
  - countersign.dev/release
  generation: 4
  name: shop
  namespace: shop
  resourceVersion: "657"
  uid: 0029bb97-9425-4263-b327-96dcc798580a
spec:
  minReadySeconds: 1
  observationSeconds: 300
  paused: false
  progressDeadlineSeconds: 600
  readinessGraceSeconds: 15
  replicas: 1
  revisionHistoryLimit: 5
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
    digest: sha256:bbe99425297a89a3eaa5c1e66b1edaeddb42e60a2f1f404f93fca4d0c11e070a
    epoch: 3
    images:
    - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    observationSeconds: 1
    observedTime: "2026-12-26T14:53:50.304436Z"
    portHashes:
      shop: 5e89480357011975
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    revisionHash: f3b620629b078c6013eeb7aa9c26f6c8
    revisionNumber: 1
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
    specHash: d071381fdb024853eefaaa32e3932d28
    startTime: "2026-12-26T14:53:50Z"
    templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  approvals: 2/2
  candidate:
    authors:
    - dev@example.com
    color: green
    digest: sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
    halted:
      message: 'dev@example.com requested a rollback. To try again, apply a fixed
        template, or add an annotation to spec.template. If the rollback was a mistake,
        a person can undo it within 24 hours: kubectl annotate release shop -n shop
        --overwrite countersign.dev/undo=sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9'
      reason: RolledBack
      time: "2026-12-26T14:53:50Z"
    images:
    - countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
    observedGeneration: 4
    policies: '[{"name":"shop","rules":[{"name":"qa","requiredApprovals":1,"groups":["qa"],"canVeto":false},{"name":"security","requiredApprovals":1,"groups":["security"],"canVeto":true}],"minDistinctApprovers":0,"validFor":"86400000000000"}]'
    revisionHash: 6693caac099e52ac58d17f160f05b4da
    revisionNumber: 2
    specHash: ad68664e94a0c44e390524f1b5663636
    startTime: "2026-12-26T14:53:48Z"
    templateHash: sha256:cb3787fccc63792b3eab451804bb938e8266e6179bb924f93ed5e5fb8ed991f7
  conditions:
  - lastTransitionTime: "2026-12-26T14:53:49Z"
    message: 'dev@example.com requested a rollback. To try again, apply a fixed template,
      or add an annotation to spec.template. If the rollback was a mistake, a person
      can undo it within 24 hours: kubectl annotate release shop -n shop --overwrite
      countersign.dev/undo=sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9'
    observedGeneration: 4
    reason: RolledBack
    status: "False"
    type: Ready
  - lastTransitionTime: "2026-12-26T14:53:50Z"
    message: 'dev@example.com requested a rollback. To try again, apply a fixed template,
      or add an annotation to spec.template. If the rollback was a mistake, a person
      can undo it within 24 hours: kubectl annotate release shop -n shop --overwrite
      countersign.dev/undo=sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9'
    observedGeneration: 4
    reason: RolledBack
    status: "False"
    type: Released
  - lastTransitionTime: "2026-12-26T14:53:50Z"
    message: Revision sha256:bbe99425297a in blue serves traffic
    observedGeneration: 4
    reason: ActiveServing
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T14:53:50Z"
    message: All required approvals are there
    observedGeneration: 4
    reason: QuorumMet
    status: "True"
    type: Approved
  - lastTransitionTime: "2026-12-26T14:53:50Z"
    message: 'dev@example.com requested a rollback. To try again, apply a fixed template,
      or add an annotation to spec.template. If the rollback was a mistake, a person
      can undo it within 24 hours: kubectl annotate release shop -n shop --overwrite
      countersign.dev/undo=sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9'
    observedGeneration: 4
    reason: RolledBack
    status: "True"
    type: Stalled
  epoch: 3
  history:
  - askedBy: dev@example.com
    color: blue
    digest: sha256:bbe99425297a89a3eaa5c1e66b1edaeddb42e60a2f1f404f93fca4d0c11e070a
    epoch: 3
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    message: dev@example.com requested a rollback
    reason: Rollback
    time: "2026-12-26T14:53:50Z"
  - approvers:
    - alice@example.com
    - bob@example.com
    authors:
    - dev@example.com
    color: green
    digest: sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
    epoch: 2
    image: countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
    reason: Promote
    rules:
    - shop/qa
    - shop/security
    time: "2026-12-26T14:53:48Z"
  - approvers:
    - alice@example.com
    - bob@example.com
    authors:
    - dev@example.com
    color: blue
    digest: sha256:bbe99425297a89a3eaa5c1e66b1edaeddb42e60a2f1f404f93fca4d0c11e070a
    epoch: 1
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    reason: Promote
    rules:
    - shop/qa
    - shop/security
    time: "2026-12-26T14:53:33Z"
  observedGeneration: 4
  phase: Halted
  replicas: 1
  revisionNumber: 2
  revisions:
  - controllerRevisionName: shop-d48845f8d78b2b23
    digest: sha256:bbe99425297a89a3eaa5c1e66b1edaeddb42e60a2f1f404f93fca4d0c11e070a
    epoch: 1
    hash: sha256:d48845f8d78b2b230d6aa55aa72d8a44839df78f4711d5b152c990bc4a134402
    startTime: "2026-12-26T14:53:33Z"
  rolledBack:
    approvers:
    - alice@example.com
    - bob@example.com
    authors:
    - dev@example.com
    color: green
    digest: sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
    images:
    - countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
    minReadySeconds: 1
    observationSeconds: 300
    portHashes:
      shop: 5e89480357011975
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    revisionHash: 6693caac099e52ac58d17f160f05b4da
    revisionNumber: 2
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
    specHash: ad68664e94a0c44e390524f1b5663636
    templateHash: sha256:cb3787fccc63792b3eab451804bb938e8266e6179bb924f93ed5e5fb8ed991f7
    time: "2026-12-26T14:53:50Z"
    undoDeadline: "2026-12-27T14:53:50Z"
  selector: countersign.dev/release=shop,countersign.dev/color=blue
  switch:
    askedBy: dev@example.com
    epoch: 3
    from: green
    message: dev@example.com requested a rollback
    patchTime: "2026-12-26T14:53:50.097744Z"
    reason: Rollback
    settleTime: "2026-12-26T14:53:50.304436Z"
    startTime: "2026-12-26T14:53:49.991385Z"
    to:
      approvers:
      - alice@example.com
      - bob@example.com
      authors:
      - dev@example.com
      color: blue
      digest: sha256:bbe99425297a89a3eaa5c1e66b1edaeddb42e60a2f1f404f93fca4d0c11e070a
      images:
      - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
      observationSeconds: 1
      portHashes:
        shop: 5e89480357011975
      progressDeadlineSeconds: 600
      readinessGraceSeconds: 15
      revisionHash: f3b620629b078c6013eeb7aa9c26f6c8
      revisionNumber: 1
      scaleDownDelaySeconds: 3600
      services:
      - name: shop
      specHash: d071381fdb024853eefaaa32e3932d28
      templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  uid: 0029bb97-9425-4263-b327-96dcc798580a
  votes:
  - counted: true
    decision: approve
    rule: shop/qa
    slot: alice
    time: "2026-12-26T14:53:40Z"
    user: alice@example.com
    why: it fills a seat of shop/qa
  - counted: true
    decision: approve
    rule: shop/security
    slot: bob
    time: "2026-12-26T14:53:44Z"
    user: bob@example.com
    why: it fills a seat of shop/security
  waitingFor: 'a new version (rolled back); the failed Pods of green to end, which
    open connections still reach (abortScaleDownDelaySeconds: 10)'
  writes: 26
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "2"
  creationTimestamp: "2026-12-26T14:53:28Z"
  generation: 2
  labels:
    countersign.dev/color: blue
    countersign.dev/release: shop
  name: shop-blue
  namespace: shop
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha1
    controller: true
    kind: Release
    name: shop
    uid: 0029bb97-9425-4263-b327-96dcc798580a
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: 9f9efb58-205f-4cf5-b519-73fbda0bd2d3
  resourceVersion: "523"
  uid: ee151ddb-01aa-4e60-b2a7-e3605f0524b5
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
        countersign.dev/origin: 7868b7dce311e337efe118f552b1a6b9.d071381fdb024853eefaaa32e3932d28.
        countersign.dev/written: "1798296809353886"
      labels:
        app: shop
        countersign.dev/color: blue
        countersign.dev/deployment: shop-blue
        countersign.dev/release: shop
        countersign.dev/revision: f3b620629b078c6013eeb7aa9c26f6c8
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
  - lastTransitionTime: "2026-12-26T14:53:28Z"
    lastUpdateTime: "2026-12-26T14:53:28Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T14:53:28Z"
    lastUpdateTime: "2026-12-26T14:53:30Z"
    message: ReplicaSet "shop-blue-7bb464d867" has successfully progressed.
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
  creationTimestamp: "2026-12-26T14:53:35Z"
  generation: 2
  labels:
    countersign.dev/color: green
    countersign.dev/release: shop
  name: shop-green
  namespace: shop
  ownerReferences:
  - apiVersion: countersign.dev/v1alpha1
    controller: true
    kind: Release
    name: shop
    uid: 0029bb97-9425-4263-b327-96dcc798580a
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: 9f9efb58-205f-4cf5-b519-73fbda0bd2d3
  resourceVersion: "591"
  uid: 2d79bbbf-2c63-4086-8b4f-41cdfc5ecdb7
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
        countersign.dev/origin: 7868b7dce311e337efe118f552b1a6b9.ad68664e94a0c44e390524f1b5663636.
        countersign.dev/written: "1798296816141976"
      labels:
        app: shop
        countersign.dev/color: green
        countersign.dev/deployment: shop-green
        countersign.dev/release: shop
        countersign.dev/revision: 6693caac099e52ac58d17f160f05b4da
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
  - lastTransitionTime: "2026-12-26T14:53:35Z"
    lastUpdateTime: "2026-12-26T14:53:35Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T14:53:35Z"
    lastUpdateTime: "2026-12-26T14:53:37Z"
    message: ReplicaSet "shop-green-f57bc4546" has successfully progressed.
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
    countersign.dev/epoch: "3"
  creationTimestamp: "2026-12-26T14:53:05Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: shop
  namespace: shop
  resourceVersion: "653"
  uid: e0f2da37-21db-42f6-a245-6b5a8795a21e
spec:
  clusterIP: 10.96.47.202
  clusterIPs:
  - 10.96.47.202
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
  creationTimestamp: "2026-12-26T14:53:31Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: preview
  name: shop-preview
  namespace: shop
  resourceVersion: "593"
  uid: 9a33fe41-94ac-4de2-ba90-4d46767562a0
spec:
  clusterIP: 10.96.27.216
  clusterIPs:
  - 10.96.27.216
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
