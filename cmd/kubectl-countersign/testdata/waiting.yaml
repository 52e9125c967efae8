---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2026-12-26T17:49:36Z"
  labels:
    kubernetes.io/metadata.name: kube-system
  name: kube-system
  resourceVersion: "4"
  uid: 2bcc33cd-46c3-4289-8204-2d98d9216405
spec:
  finalizers:
  - kubernetes
status:
  phase: Active
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata:
  creationTimestamp: "2026-12-26T17:49:56Z"
  generation: 1
  name: shop
  resourceVersion: "436"
  uid: 964461d7-dd7a-422c-a0a3-ed21fd9f672a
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
    approvals.countersign.dev/alice: sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c
    approvals.countersign.dev/bob: sha256:74a3d25b1b21c275e3d097fb5bffdf0a7bf17723b24978d13ffa9cbe361ba74b
    comments.approvals.countersign.dev/alice: CHG-481, tested on stage
    countersign.dev/authors: '["dev@example.com"]'
    example.com/team: shop
    receipts.approvals.countersign.dev/alice: v1 alice@example.com sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1tSmpZek16WTJRdE5EWmpNeTAwTWpnNUxUZ3lNRFF0TW1RNU9HUTVNakUyTkRBMUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWVRjM1pETXlZV0l0WWpObU1DMDBNbU5sTFdGa1pXWXRaR0l5TkRJek5tSTVNemd3SWl3aWMyeHZkQ0k2SW1Gc2FXTmxJaXdpWkdsblpYTjBJam9pYzJoaE1qVTJPalE0T1dGbU5qTTRZVFEyT1RRek5HVmtZVFJpT1Rrd05tSmlaRGswT0RnMFpHRTFPR1E0TmpoallUSmxNMlEwTkRrNFpqaGtORGM1TlRRME5USTRaRGtpTENKa1pXTnBjMmx2YmlJNkltRndjSEp2ZG1VaUxDSjFjMlZ5SWpvaVlXeHBZMlZBWlhoaGJYQnNaUzVqYjIwaUxDSm5jbTkxY0hNaU9sc2ljV0VpWFN3aVlYUWlPaUl5TURJMkxURXlMVEkyVkRFM09qVXdPakExV2lJc0ltNXZibU5sSWpvaU9EVXlNekV6TWpndE5tTmxOeTAwTTJObExUa3hZVGN0TXpJMlptTTNNMlk0WmpGaUluMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6ImU2M2VlODI2ZjczOTIyZjMiLCJzaWciOiJXcU14TXp4UjRzR0dLb2pIN0FHRzUvU3JlOVlVdFB4S2FkbHk3UlQ1bkg5MFNQMXdQWFcxdHRMSnh3L08wa0NKSGpTS1BWVFBNQVVZOTg0WUUxOWNCdz09In1dfQ
    receipts.approvals.countersign.dev/bob: v1 bob@example.com sha256:74a3d25b1b21c275e3d097fb5bffdf0a7bf17723b24978d13ffa9cbe361ba74b
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1tSmpZek16WTJRdE5EWmpNeTAwTWpnNUxUZ3lNRFF0TW1RNU9HUTVNakUyTkRBMUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWVRjM1pETXlZV0l0WWpObU1DMDBNbU5sTFdGa1pXWXRaR0l5TkRJek5tSTVNemd3SWl3aWMyeHZkQ0k2SW1KdllpSXNJbVJwWjJWemRDSTZJbk5vWVRJMU5qbzNOR0V6WkRJMVlqRmlNakZqTWpjMVpUTmtNRGszWm1JMVltWm1aR1l3WVRkaVpqRTNOekl6WWpJME9UYzRaREV6Wm1aaE9XTmlaVE0yTVdKaE56UmlJaXdpWkdWamFYTnBiMjRpT2lKaGNIQnliM1psSWl3aWRYTmxjaUk2SW1KdllrQmxlR0Z0Y0d4bExtTnZiU0lzSW1keWIzVndjeUk2V3lKelpXTjFjbWwwZVNKZExDSmhkQ0k2SWpJd01qWXRNVEl0TWpaVU1UYzZOVEE2TUROYUlpd2libTl1WTJVaU9pSTVOR1ZsTmpFd015MHhNakU0TFRRME1UQXRZVEU1TmkxaFlXVmlPVE01WXpZeVpEZ2lmUT09Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiJlNjNlZTgyNmY3MzkyMmYzIiwic2lnIjoiWllWTWcyRTlES1FjTXZPbERCMzZwcEUyNnBxaVpoOXFRZnI0MWxrSldHQjBRSkJ2MGs2cUlIcTYvSnp0cWc5T2crVXZzMW02RUlYNEZQMkNjNHVuRFE9PSJ9XX0
    receipts.countersign.dev/authors: v1 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5hdXRob3JzLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1tSmpZek16WTJRdE5EWmpNeTAwTWpnNUxUZ3lNRFF0TW1RNU9HUTVNakUyTkRBMUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWVRjM1pETXlZV0l0WWpObU1DMDBNbU5sTFdGa1pXWXRaR0l5TkRJek5tSTVNemd3SWl3aWNtVjJhWE5wYjI0aU9pSmhaRFk0TmpZMFpUazBZVEJqTkRSbE16a3dOVEkwWmpGaU5UWTJNell6TmlJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJbUYwSWpvaU1qQXlOaTB4TWkweU5sUXhOem8xTURvd05Gb2lMQ0p1YjI1alpTSTZJbVl5WlROa09HTTBMVGM1TVRRdE5EVmhOQzFoWW1OaExXRTFZbUV6WVRjeFlUTTRaQ0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiJlNjNlZTgyNmY3MzkyMmYzIiwic2lnIjoiMkpPcUhMQTl1d2pIUElPaksxUkE3QWpkcC92dytNd0paWnBpNEc2UmJpd29JV003ODc4ejRRdXNjZWZheXh5NWFLcytZQ2lFU1BaSXlBclIyb1VGQ0E9PSJ9XX0
  creationTimestamp: "2026-12-26T17:50:02Z"
  finalizers:
  - countersign.dev/release
  generation: 2
  name: shop
  namespace: shop
  resourceVersion: "576"
  uid: a77d32ab-b3f0-42ce-adef-db24236b9380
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
    completionTime: "2026-12-26T17:50:04Z"
    digest: sha256:74a3d25b1b21c275e3d097fb5bffdf0a7bf17723b24978d13ffa9cbe361ba74b
    epoch: 1
    images:
    - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    observationSeconds: 1
    observedSeconds: 1
    observedTime: "2026-12-26T17:50:04.537386Z"
    portHashes:
      shop: 5e89480357011975
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    revisionHash: accffeb7a0c74d13286b0237fc6bd363
    revisionNumber: 1
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
    specHash: d071381fdb024853eefaaa32e3932d28
    startTime: "2026-12-26T17:50:03Z"
    templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  approvals: 1/2
  candidate:
    authors:
    - dev@example.com
    color: green
    digest: sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c
    images:
    - countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
    observedGeneration: 2
    readyTime: "2026-12-26T17:50:05Z"
    revisionHash: 268e9f6be0e71ef14a06e083d88d938d
    revisionNumber: 2
    size: Full
    specHash: ad68664e94a0c44e390524f1b5663636
    startTime: "2026-12-26T17:50:04Z"
    templateHash: sha256:cb3787fccc63792b3eab451804bb938e8266e6179bb924f93ed5e5fb8ed991f7
    testTime: "2026-12-26T17:50:05Z"
    testedReplicas: 1
  conditions:
  - lastTransitionTime: "2026-12-26T17:50:05Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve:
      kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "True"
    type: Ready
  - lastTransitionTime: "2026-12-26T17:50:04Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve:
      kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "False"
    type: Released
  - lastTransitionTime: "2026-12-26T17:50:03Z"
    message: Revision sha256:74a3d25b1b21 in blue serves traffic
    observedGeneration: 2
    reason: ActiveServing
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T17:50:04Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve:
      kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "False"
    type: Approved
  epoch: 1
  history:
  - approvers:
    - alice@example.com
    - bob@example.com
    authors:
    - dev@example.com
    color: blue
    digest: sha256:74a3d25b1b21c275e3d097fb5bffdf0a7bf17723b24978d13ffa9cbe361ba74b
    epoch: 1
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    reason: Promote
    rules:
    - shop/qa
    - shop/security
    time: "2026-12-26T17:50:03Z"
  observedGeneration: 2
  phase: AwaitingApproval
  replicas: 1
  revisionNumber: 2
  selector: countersign.dev/release=shop,countersign.dev/color=blue
  switch:
    epoch: 1
    patchTime: "2026-12-26T17:50:03.504705Z"
    reason: Promote
    rules:
    - shop/qa
    - shop/security
    settleTime: "2026-12-26T17:50:03.537386Z"
    startTime: "2026-12-26T17:50:03.421619Z"
    to:
      approvers:
      - alice@example.com
      - bob@example.com
      authors:
      - dev@example.com
      color: blue
      digest: sha256:74a3d25b1b21c275e3d097fb5bffdf0a7bf17723b24978d13ffa9cbe361ba74b
      images:
      - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
      observationSeconds: 1
      portHashes:
        shop: 5e89480357011975
      progressDeadlineSeconds: 600
      readinessGraceSeconds: 15
      revisionHash: accffeb7a0c74d13286b0237fc6bd363
      revisionNumber: 1
      scaleDownDelaySeconds: 3600
      services:
      - name: shop
      specHash: d071381fdb024853eefaaa32e3932d28
      templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  uid: a77d32ab-b3f0-42ce-adef-db24236b9380
  votes:
  - counted: true
    decision: approve
    rule: shop/qa
    slot: alice
    time: "2026-12-26T17:50:05Z"
    user: alice@example.com
    why: it fills a seat of shop/qa
  - counted: false
    decision: approve
    slot: bob
    time: "2026-12-26T17:50:03Z"
    user: bob@example.com
    why: The vote helped to promote the active revision (epoch 1). The current candidate
      needs new votes
  waitingFor: 1 of security (security)
  writes: 11
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "2"
  creationTimestamp: "2026-12-26T17:50:02Z"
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
    uid: a77d32ab-b3f0-42ce-adef-db24236b9380
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: bf67f9c2-3da5-4c7f-ba3b-b62c3717d9f2
  resourceVersion: "506"
  uid: 90a71541-8b62-49d4-9f42-287d26d552a4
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
        countersign.dev/origin: 718c3b1ef6c6737f726f059777b9530a.d071381fdb024853eefaaa32e3932d28.
        countersign.dev/written: "1798307402786898"
      labels:
        app: shop
        countersign.dev/color: blue
        countersign.dev/deployment: shop-blue
        countersign.dev/release: shop
        countersign.dev/revision: accffeb7a0c74d13286b0237fc6bd363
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
  - lastTransitionTime: "2026-12-26T17:50:02Z"
    lastUpdateTime: "2026-12-26T17:50:02Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T17:50:02Z"
    lastUpdateTime: "2026-12-26T17:50:02Z"
    message: ReplicaSet "shop-blue-5b8c74d549" has successfully progressed.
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
  creationTimestamp: "2026-12-26T17:50:04Z"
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
    uid: a77d32ab-b3f0-42ce-adef-db24236b9380
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: bf67f9c2-3da5-4c7f-ba3b-b62c3717d9f2
  resourceVersion: "569"
  uid: b3de61be-4e74-47a3-9e21-6e25928837e3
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
        countersign.dev/origin: 718c3b1ef6c6737f726f059777b9530a.ad68664e94a0c44e390524f1b5663636.
        countersign.dev/written: "1798307404789571"
      labels:
        app: shop
        countersign.dev/color: green
        countersign.dev/deployment: shop-green
        countersign.dev/release: shop
        countersign.dev/revision: 268e9f6be0e71ef14a06e083d88d938d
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
  - lastTransitionTime: "2026-12-26T17:50:04Z"
    lastUpdateTime: "2026-12-26T17:50:04Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T17:50:04Z"
    lastUpdateTime: "2026-12-26T17:50:05Z"
    message: ReplicaSet "shop-green-6cb587f67d" has successfully progressed.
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
  creationTimestamp: "2026-12-26T17:49:56Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: shop
  namespace: shop
  resourceVersion: "522"
  uid: b1236d60-2a5b-4000-85b2-0221010689e0
spec:
  clusterIP: 10.96.251.75
  clusterIPs:
  - 10.96.251.75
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
  creationTimestamp: "2026-12-26T17:50:02Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: preview
  name: shop-preview
  namespace: shop
  resourceVersion: "571"
  uid: 4c03dde5-6da4-47de-9a65-3bfcd35703ab
spec:
  clusterIP: 10.96.251.205
  clusterIPs:
  - 10.96.251.205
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
