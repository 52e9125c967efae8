---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2026-12-26T14:48:08Z"
  labels:
    kubernetes.io/metadata.name: kube-system
  name: kube-system
  resourceVersion: "11"
  uid: 02a1147d-1651-46fc-8d69-54e1f37f9040
spec:
  finalizers:
  - kubernetes
status:
  phase: Active
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata:
  creationTimestamp: "2026-12-26T14:48:48Z"
  generation: 1
  name: shop
  resourceVersion: "438"
  uid: a2b7f6fc-f203-4bae-9a99-d123686cee9f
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
    approvals.countersign.dev/alice: sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab
    approvals.countersign.dev/bob: sha256:4b68332ecae556541a79f1ee531339f3a677d82992387c121e840ed5309ac50f
    comments.approvals.countersign.dev/alice: CHG-481, tested on stage
    countersign.dev/authors: '["dev@example.com"]'
    example.com/team: shop
    receipts.approvals.countersign.dev/alice: v1 alice@example.com sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1ESmhNVEUwTjJRdE1UWTFNUzAwTm1aakxUaGtOamt0TlRSbE1XWXpOMlk1TURRd0lpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWW1ZNE1UYzFOall0TWpZellpMDBaRE5oTFRoa1ptSXROakU1WXpZM01XRmhNbVE1SWl3aWMyeHZkQ0k2SW1Gc2FXTmxJaXdpWkdsblpYTjBJam9pYzJoaE1qVTJPamN4TVRKalpUazJZMlJpT1dWbE9URTVOR1ZpTkRZNVpURmpZek0zTlRWa01qY3dObVUyTXpRNU1qZGhNMk0zWWpjNE1tVTNZek14TkRWbE1HVmhZV0lpTENKa1pXTnBjMmx2YmlJNkltRndjSEp2ZG1VaUxDSjFjMlZ5SWpvaVlXeHBZMlZBWlhoaGJYQnNaUzVqYjIwaUxDSm5jbTkxY0hNaU9sc2ljV0VpWFN3aVlYUWlPaUl5TURJMkxURXlMVEkyVkRFME9qUTVPakF5V2lJc0ltNXZibU5sSWpvaU9ERXdOREEzTkRRdE16QTROQzAwT1RVeExUa3dNbU10TkRsa1l6UTFZVFptWm1GaEluMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6IjRlYzMwZTc1NDBkYzdmYjIiLCJzaWciOiJ4VHJPMFh5dW16clVjRlZNK1IvR2NpV2Y0bllORitPcHFISVdmbzhtTzFweXJQbHBtZW1LY0JRM1VjcmFLWHhDUXJiYkZkR2tRRjJGZ1pPMmFVZGlEZz09In1dfQ
    receipts.approvals.countersign.dev/bob: v1 bob@example.com sha256:4b68332ecae556541a79f1ee531339f3a677d82992387c121e840ed5309ac50f
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1ESmhNVEUwTjJRdE1UWTFNUzAwTm1aakxUaGtOamt0TlRSbE1XWXpOMlk1TURRd0lpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWW1ZNE1UYzFOall0TWpZellpMDBaRE5oTFRoa1ptSXROakU1WXpZM01XRmhNbVE1SWl3aWMyeHZkQ0k2SW1KdllpSXNJbVJwWjJWemRDSTZJbk5vWVRJMU5qbzBZalk0TXpNeVpXTmhaVFUxTmpVME1XRTNPV1l4WldVMU16RXpNemxtTTJFMk56ZGtPREk1T1RJek9EZGpNVEl4WlRnME1HVmtOVE13T1dGak5UQm1JaXdpWkdWamFYTnBiMjRpT2lKaGNIQnliM1psSWl3aWRYTmxjaUk2SW1KdllrQmxlR0Z0Y0d4bExtTnZiU0lzSW1keWIzVndjeUk2V3lKelpXTjFjbWwwZVNKZExDSmhkQ0k2SWpJd01qWXRNVEl0TWpaVU1UUTZORGc2TlRsYUlpd2libTl1WTJVaU9pSTVNak0yTnpSaU55MWhZMkV3TFRReE5tTXRPR1k0WlMwek9XTmxObUU1TlRGa09ESWlmUT09Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI0ZWMzMGU3NTQwZGM3ZmIyIiwic2lnIjoicXB1ZW9senQ0U2E5L0g4RTBSaDJFWDcwSDNDdHdsSjJzcDVGL0w5UzdELzQ1ZTUyME0vUDhLTFZzMnB3Y3dURFFRNlk2dnJURDFzOVFqZ0dXVWVOQVE9PSJ9XX0
    receipts.countersign.dev/authors: v1 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5hdXRob3JzLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaU1ESmhNVEUwTjJRdE1UWTFNUzAwTm1aakxUaGtOamt0TlRSbE1XWXpOMlk1TURRd0lpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pWW1ZNE1UYzFOall0TWpZellpMDBaRE5oTFRoa1ptSXROakU1WXpZM01XRmhNbVE1SWl3aWNtVjJhWE5wYjI0aU9pSmhaRFk0TmpZMFpUazBZVEJqTkRSbE16a3dOVEkwWmpGaU5UWTJNell6TmlJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJbUYwSWpvaU1qQXlOaTB4TWkweU5sUXhORG8wT1Rvd01Gb2lMQ0p1YjI1alpTSTZJalUzTURabFl6UXhMVFUyWkdVdE5EYzBaUzA1WlRVNUxXVXhaVE0xTkdOa09UUmpOU0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiI0ZWMzMGU3NTQwZGM3ZmIyIiwic2lnIjoiUnRhZW1TeEFKQ1FpZGZMSUZObWdaQThSQlgxMGI3VzB0WlNuQjVWbzNhRUhqcld1d1crdXozKzFSNE1ySklQRXN0K2cxYjZlb2tPVHkrNWoxc0RoRHc9PSJ9XX0
  creationTimestamp: "2026-12-26T14:48:57Z"
  finalizers:
  - countersign.dev/release
  generation: 2
  name: shop
  namespace: shop
  resourceVersion: "580"
  uid: bf817566-263b-4d3a-8dfb-619c671aa2d9
spec:
  minReadySeconds: 1
  observationSeconds: 300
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
    completionTime: "2026-12-26T14:49:00Z"
    digest: sha256:4b68332ecae556541a79f1ee531339f3a677d82992387c121e840ed5309ac50f
    epoch: 1
    images:
    - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    observationSeconds: 1
    observedSeconds: 1
    observedTime: "2026-12-26T14:49:00.692736Z"
    portHashes:
      shop: 5e89480357011975
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    revisionHash: 3b5e48c6b59ac658525d7dd5704a9174
    revisionNumber: 1
    scaleDownDelaySeconds: 3600
    services:
    - name: shop
    specHash: d071381fdb024853eefaaa32e3932d28
    startTime: "2026-12-26T14:48:59Z"
    templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  approvals: 1/2
  candidate:
    authors:
    - dev@example.com
    color: green
    digest: sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab
    images:
    - countersign.local/demoapp:v2@sha256:777545c885ed48354a7efd9921232917d4f5e67d11c860950e4075fd8c73b306
    observedGeneration: 2
    policies: '[{"name":"shop","rules":[{"name":"qa","requiredApprovals":1,"groups":["qa"],"canVeto":false},{"name":"security","requiredApprovals":1,"groups":["security"],"canVeto":true}],"minDistinctApprovers":0,"validFor":"86400000000000"}]'
    readyTime: "2026-12-26T14:49:02Z"
    revisionHash: 268d85d1307b11c8721c1c543d273533
    revisionNumber: 2
    size: Full
    specHash: ad68664e94a0c44e390524f1b5663636
    startTime: "2026-12-26T14:49:00Z"
    templateHash: sha256:cb3787fccc63792b3eab451804bb938e8266e6179bb924f93ed5e5fb8ed991f7
    testTime: "2026-12-26T14:49:02Z"
    testedReplicas: 1
  conditions:
  - lastTransitionTime: "2026-12-26T14:49:02Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve:
      kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "True"
    type: Ready
  - lastTransitionTime: "2026-12-26T14:49:01Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve:
      kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "False"
    type: Released
  - lastTransitionTime: "2026-12-26T14:48:59Z"
    message: Revision sha256:4b68332ecae5 in blue serves traffic
    observedGeneration: 2
    reason: ActiveServing
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T14:49:01Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve:
      kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab'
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
    digest: sha256:4b68332ecae556541a79f1ee531339f3a677d82992387c121e840ed5309ac50f
    epoch: 1
    image: countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
    reason: Promote
    rules:
    - shop/qa
    - shop/security
    time: "2026-12-26T14:48:59Z"
  observedGeneration: 2
  phase: AwaitingApproval
  replicas: 1
  revisionNumber: 2
  revisions:
  - controllerRevisionName: shop-8d7d90fec495f4ca
    digest: sha256:4b68332ecae556541a79f1ee531339f3a677d82992387c121e840ed5309ac50f
    epoch: 1
    hash: sha256:8d7d90fec495f4ca69605116a82b7f40751199057bbb54f2d7ef7392bd32bbe7
    startTime: "2026-12-26T14:48:59Z"
  selector: countersign.dev/release=shop,countersign.dev/color=blue
  switch:
    epoch: 1
    patchTime: "2026-12-26T14:48:59.595775Z"
    reason: Promote
    rules:
    - shop/qa
    - shop/security
    settleTime: "2026-12-26T14:48:59.692736Z"
    startTime: "2026-12-26T14:48:59.447369Z"
    to:
      approvers:
      - alice@example.com
      - bob@example.com
      authors:
      - dev@example.com
      color: blue
      digest: sha256:4b68332ecae556541a79f1ee531339f3a677d82992387c121e840ed5309ac50f
      images:
      - countersign.local/demoapp:v1@sha256:2651fdc220a8b073afcdf424a471513f5ba28656db7002557e5b0ed8f6d4d99a
      observationSeconds: 1
      portHashes:
        shop: 5e89480357011975
      progressDeadlineSeconds: 600
      readinessGraceSeconds: 15
      revisionHash: 3b5e48c6b59ac658525d7dd5704a9174
      revisionNumber: 1
      scaleDownDelaySeconds: 3600
      services:
      - name: shop
      specHash: d071381fdb024853eefaaa32e3932d28
      templateHash: sha256:15b0f46936013fc936f446c408606e884bc1bfc089e619fe59ad5163fca872cd
  uid: bf817566-263b-4d3a-8dfb-619c671aa2d9
  votes:
  - counted: true
    decision: approve
    rule: shop/qa
    slot: alice
    time: "2026-12-26T14:49:02Z"
    user: alice@example.com
    why: it fills a seat of shop/qa
  - counted: false
    decision: approve
    slot: bob
    time: "2026-12-26T14:48:59Z"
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
  creationTimestamp: "2026-12-26T14:48:57Z"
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
    uid: bf817566-263b-4d3a-8dfb-619c671aa2d9
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: b300793a-342e-4ae4-a17a-633dc5e00c2f
  resourceVersion: "509"
  uid: 113008fd-a288-418a-be9d-50b0fd947a81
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
        countersign.dev/origin: 04b3523891c10506271f600232eac53f.d071381fdb024853eefaaa32e3932d28.
        countersign.dev/written: "1798296537944062"
      labels:
        app: shop
        countersign.dev/color: blue
        countersign.dev/deployment: shop-blue
        countersign.dev/release: shop
        countersign.dev/revision: 3b5e48c6b59ac658525d7dd5704a9174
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
  - lastTransitionTime: "2026-12-26T14:48:57Z"
    lastUpdateTime: "2026-12-26T14:48:57Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T14:48:57Z"
    lastUpdateTime: "2026-12-26T14:48:58Z"
    message: ReplicaSet "shop-blue-677874899f" has successfully progressed.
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
  creationTimestamp: "2026-12-26T14:49:00Z"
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
    uid: bf817566-263b-4d3a-8dfb-619c671aa2d9
  - apiVersion: v1
    kind: Namespace
    name: shop
    uid: b300793a-342e-4ae4-a17a-633dc5e00c2f
  resourceVersion: "573"
  uid: dd5b391a-fb19-470e-a98d-8fe8911fc2a2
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
        countersign.dev/origin: 04b3523891c10506271f600232eac53f.ad68664e94a0c44e390524f1b5663636.
        countersign.dev/written: "1798296541178673"
      labels:
        app: shop
        countersign.dev/color: green
        countersign.dev/deployment: shop-green
        countersign.dev/release: shop
        countersign.dev/revision: 268d85d1307b11c8721c1c543d273533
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
  - lastTransitionTime: "2026-12-26T14:49:01Z"
    lastUpdateTime: "2026-12-26T14:49:01Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-12-26T14:49:01Z"
    lastUpdateTime: "2026-12-26T14:49:02Z"
    message: ReplicaSet "shop-green-7b85cd4b98" has successfully progressed.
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
  creationTimestamp: "2026-12-26T14:48:48Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: shop
  namespace: shop
  resourceVersion: "526"
  uid: 9dfb044c-0d34-4929-9a31-eeda56cd800d
spec:
  clusterIP: 10.96.175.238
  clusterIPs:
  - 10.96.175.238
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
  creationTimestamp: "2026-12-26T14:48:58Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: preview
  name: shop-preview
  namespace: shop
  resourceVersion: "575"
  uid: 6c7fff48-9ea4-4922-84c8-cfb5eb941a67
spec:
  clusterIP: 10.96.49.175
  clusterIPs:
  - 10.96.49.175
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
