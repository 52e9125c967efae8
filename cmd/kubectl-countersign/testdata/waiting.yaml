---
apiVersion: v1
kind: Namespace
metadata:
  creationTimestamp: "2026-11-28T22:58:10Z"
  labels:
    countersign.dev/governed: "true"
    kubernetes.io/metadata.name: kube-system
  name: kube-system
  resourceVersion: "5"
  uid: a69398f8-15b3-49b3-8937-dc04c55836c5
spec:
  finalizers:
  - kubernetes
status:
  phase: Active
---
apiVersion: countersign.dev/v1alpha1
kind: ApprovalPolicy
metadata:
  creationTimestamp: "2026-11-28T22:58:22Z"
  generation: 1
  name: shop
  resourceVersion: "395"
  uid: d9506cbc-353c-4a9f-8257-16bf3d5e085f
spec:
  namespaces:
  - shop
  rules:
  - requiredApprovals: 1
    groups:
    - qa
    name: qa
  - canVeto: true
    requiredApprovals: 1
    groups:
    - security
    name: security
  unknownAuthorPolicy: RequireExtraApproval
  validFor: 24h
---
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata:
  annotations:
    approvals.countersign.dev/alice: sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619
    approvals.countersign.dev/bob: sha256:10f5a9cea56ebe651b06d751fe94c56034c36f64329b900dac4b4f2560b6a3b4
    comments.approvals.countersign.dev/alice: CHG-481, tested on stage
    countersign.dev/authors: '["dev@example.com"]'
    example.com/team: shop
    receipts.approvals.countersign.dev/alice: v1 alice@example.com sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaVlUWTVNems0WmpndE1UVmlNeTAwT1dJekxUZzVNemN0WkdNd05HTTFOVGd6Tm1NMUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pTXpoaFpUQTJZVFl0WTJaaVppMDBaVGhpTFdKaVpESXRNVEE0T0RWbU1EWXpOVGRrSWl3aWMyeHZkQ0k2SW1Gc2FXTmxJaXdpWkdsblpYTjBJam9pYzJoaE1qVTJPbVF4TXprMFlUSTJOR0ZsWWpnelpXVXhZVFUwWW1WaFlUSTVNRFl6TldObU5qaGxaR1l3T0dGbU1XTTBPVEkyWXpKaE9Ea3pZbVU1WVROaE56VmlPRE1pTENKa1pXTnBjMmx2YmlJNkltRndjSEp2ZG1VaUxDSjFjMlZ5SWpvaVlXeHBZMlZBWlhoaGJYQnNaUzVqYjIwaUxDSm5jbTkxY0hNaU9sc2ljV0VpWFN3aVlYUWlPaUl5TURJMkxURXhMVEk0VkRJeU9qVTRPak0wV2lJc0ltNXZibU5sSWpvaU4yWmlOR1UyTlRrdE1HWTFZeTAwTkdGaExXSXpOakF0TkRWak16Um1ObVl5WTJNMUluMD0iLCJzaWduYXR1cmVzIjpbeyJrZXlpZCI6ImUyMzVhMDY1ZDkxNTYzNTUiLCJzaWciOiJVYkltS29iOVh4UUNvN3pTMDhVNWZhMUxlaENNdmxGV0pDN1h0SEdDNm1HTWdlM0NXK3lnQW80QzBLYkVtSmdoL3l2QnA1T21vK2l4cVBDN1dZclhBZz09In1dfQ
    receipts.approvals.countersign.dev/bob: v1 bob@example.com sha256:10f5a9cea56ebe651b06d751fe94c56034c36f64329b900dac4b4f2560b6a3b4
      eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi52b3RlLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaVlUWTVNems0WmpndE1UVmlNeTAwT1dJekxUZzVNemN0WkdNd05HTTFOVGd6Tm1NMUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pTXpoaFpUQTJZVFl0WTJaaVppMDBaVGhpTFdKaVpESXRNVEE0T0RWbU1EWXpOVGRrSWl3aWMyeHZkQ0k2SW1KdllpSXNJbVJwWjJWemRDSTZJbk5vWVRJMU5qb3hNR1kxWVRsalpXRTFObVZpWlRZMU1XSXdObVEzTlRGbVpUazBZelUyTURNMFl6TTJaalkwTXpJNVlqa3dNR1JoWXpSaU5HWXlOVFl3WWpaaE0ySTBJaXdpWkdWamFYTnBiMjRpT2lKaGNIQnliM1psSWl3aWRYTmxjaUk2SW1KdllrQmxlR0Z0Y0d4bExtTnZiU0lzSW1keWIzVndjeUk2V3lKelpXTjFjbWwwZVNKZExDSmhkQ0k2SWpJd01qWXRNVEV0TWpoVU1qSTZOVGc2TXpGYUlpd2libTl1WTJVaU9pSTVaV05qT1RZd05TMHdOV1ExTFRRM09UWXRPRGt6TXkwek1HVmxNalF6Wmpjd016VWlmUT09Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiJlMjM1YTA2NWQ5MTU2MzU1Iiwic2lnIjoiYlBpOGUxZkFoakN3aWRITTFmczMxZjFGRHRtMVVOaWZENk9sNC9HRGZnYW9BcGM1NGNBZmFCakV1ZlJlU3V3dXE3STdWTHB5NW5aVExrQzZpQ0w5QlE9PSJ9XX0
    receipts.countersign.dev/authors: v1 eyJwYXlsb2FkVHlwZSI6ImFwcGxpY2F0aW9uL3ZuZC5jb3VudGVyc2lnbi5hdXRob3JzLnYxK2pzb24iLCJwYXlsb2FkIjoiZXlKamJIVnpkR1Z5SWpvaVlUWTVNems0WmpndE1UVmlNeTAwT1dJekxUZzVNemN0WkdNd05HTTFOVGd6Tm1NMUlpd2libUZ0WlhOd1lXTmxJam9pYzJodmNDSXNJbTVoYldVaU9pSnphRzl3SWl3aWRXbGtJam9pTXpoaFpUQTJZVFl0WTJaaVppMDBaVGhpTFdKaVpESXRNVEE0T0RWbU1EWXpOVGRrSWl3aWNtVjJhWE5wYjI0aU9pSm1PR1UxTmpobU9EbGtOalZqTUdFeVkyUTFOekZtTTJaaU5UZ3dPV0V5WkNJc0ltRjFkR2h2Y25NaU9sc2laR1YyUUdWNFlXMXdiR1V1WTI5dElsMHNJbUYwSWpvaU1qQXlOaTB4TVMweU9GUXlNam8xT0Rvek1sb2lMQ0p1YjI1alpTSTZJalUzWmpjeE1XVTBMVEU1TTJFdE5ETXdNaTFoTVRVNExUaGxOVEZpTmpReFlqZGpNU0o5Iiwic2lnbmF0dXJlcyI6W3sia2V5aWQiOiJlMjM1YTA2NWQ5MTU2MzU1Iiwic2lnIjoiVXMvYWtHSHU3VUw0OGhOMUUvUzk4bkNzeWVsZWJaTHBvTUF1ZmRnZUszL1pEWldkb2hldXZYMzdVcXVwMFo5ZCtTNk0xaTZ5YnZlcVFjZzlBOGdSQkE9PSJ9XX0
  creationTimestamp: "2026-11-28T22:58:31Z"
  finalizers:
  - countersign.dev/release
  generation: 2
  name: shop
  namespace: shop
  resourceVersion: "509"
  uid: 38ae06a6-cfbf-4e8b-bbd2-10885f06357d
spec:
  scaleDownDelaySeconds: 3600
  minReadySeconds: 1
  observationSeconds: 300
  progressDeadlineSeconds: 600
  readinessGraceSeconds: 15
  replicas: 1
  revisionHistoryLimit: 5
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
status:
  active:
    authors:
    - dev@example.com
    color: blue
    digest: sha256:10f5a9cea56ebe651b06d751fe94c56034c36f64329b900dac4b4f2560b6a3b4
    epoch: 1
    completionTime: "2026-11-28T22:58:32Z"
    scaleDownDelaySeconds: 3600
    observationSeconds: 1
    minReadySeconds: 1
    progressDeadlineSeconds: 600
    readinessGraceSeconds: 15
    readyPeak: 1
    revisionHash: 0c8dae77758df5bedc319930b82216b1
    revisionNumber: 1
    services:
    - name: shop
    startTime: "2026-11-28T22:58:31Z"
    templateHash: sha256:ebb674a52d0785f754d8ca350858049932e563bfffec8e9587a3b37a86fa3080
  approvals: 1/2
  budgets:
  - color: blue
    maxUnavailable: 25%
  - color: green
    maxUnavailable: 25%
  candidate:
    authors:
    - dev@example.com
    color: green
    digest: sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619
    observedGeneration: 2
    policies: '[{"name":"shop","rules":[{"name":"qa","requiredApprovals":1,"groups":["qa"],"canVeto":false},{"name":"security","requiredApprovals":1,"groups":["security"],"canVeto":true}],"minDistinctApprovers":0,"validFor":"86400000000000"}]'
    readyTime: "2026-11-28T22:58:34Z"
    revisionHash: f8e568f89d65c0a2cd571f3fb5809a2d
    revisionNumber: 2
    startTime: "2026-11-28T22:58:33Z"
    size: Full
    specHash: 80c52e0263fad6a3cdc51ade57a3b867
    templateHash: sha256:98a4599b964c1c6ebc293ef1895e110b87dc9731e8f1322302c9178c0df87d48
    testTime: "2026-11-28T22:58:34Z"
    testedReplicas: 1
  conditions:
  - lastTransitionTime: "2026-11-28T22:58:34Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve: kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "True"
    type: Ready
  - lastTransitionTime: "2026-11-28T22:58:33Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve: kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "False"
    type: Released
  - lastTransitionTime: "2026-11-28T22:58:31Z"
    message: Revision sha256:10f5a9cea56e in blue serves traffic
    observedGeneration: 2
    reason: ActiveServing
    status: "True"
    type: Available
  - lastTransitionTime: "2026-11-28T22:58:34Z"
    message: All Pods of green are available
    observedGeneration: 2
    reason: PodsAvailable
    status: "True"
    type: CandidateReady
  - lastTransitionTime: "2026-11-28T22:58:34Z"
    message: There are no checks before the switch
    observedGeneration: 2
    reason: ChecksPassed
    status: "True"
    type: Tested
  - lastTransitionTime: "2026-11-28T22:58:33Z"
    message: 'shop/security needs 1 more approval, from a member of security. To approve: kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619'
    observedGeneration: 2
    reason: AwaitingApproval
    status: "False"
    type: Approved
  - lastTransitionTime: "2026-11-28T22:58:31Z"
    message: All endpoints belong to the active revision
    observedGeneration: 2
    reason: EndpointsMatch
    status: "True"
    type: TrafficSettled
  - lastTransitionTime: "2026-11-28T22:58:32Z"
    message: The active revision passed its observation
    observedGeneration: 2
    reason: ChecksPassed
    status: "True"
    type: Verified
  epoch: 1
  history:
  - approvers:
    - alice@example.com
    - bob@example.com
    time: "2026-11-28T22:58:31Z"
    color: blue
    digest: sha256:10f5a9cea56ebe651b06d751fe94c56034c36f64329b900dac4b4f2560b6a3b4
    epoch: 1
    image: countersign.local/demoapp:v1
    reason: Promote
  revisions:
  - digest: sha256:10f5a9cea56ebe651b06d751fe94c56034c36f64329b900dac4b4f2560b6a3b4
    epoch: 1
    hash: sha256:895989432f0e86d335f929a653704147df877e1e4b51884cd5ee1fbba44194dc
    controllerRevisionName: shop-895989432f0e86d3
    startTime: "2026-11-28T22:58:31Z"
  observedGeneration: 2
  phase: AwaitingApproval
  replicas: 1
  selector: countersign.dev/release=shop,countersign.dev/color=blue
  revisionNumber: 2
  switch:
    approvers:
    - alice@example.com
    - bob@example.com
    epoch: 1
    startTime: "2026-11-28T22:58:31.800356Z"
    patchTime: "2026-11-28T22:58:31.891328Z"
    reason: Promote
    settleTime: "2026-11-28T22:58:31.902488Z"
    to:
      authors:
      - dev@example.com
      color: blue
      digest: sha256:10f5a9cea56ebe651b06d751fe94c56034c36f64329b900dac4b4f2560b6a3b4
      scaleDownDelaySeconds: 3600
      observationSeconds: 1
      readinessGraceSeconds: 15
      revisionHash: 0c8dae77758df5bedc319930b82216b1
      revisionNumber: 1
      services:
      - name: shop
      templateHash: sha256:ebb674a52d0785f754d8ca350858049932e563bfffec8e9587a3b37a86fa3080
  votes:
  - time: "2026-11-28T22:58:34Z"
    counted: true
    decision: approve
    rule: shop/qa
    slot: alice
    user: alice@example.com
    why: it fills a seat of shop/qa
  - time: "2026-11-28T22:58:31Z"
    counted: false
    decision: approve
    slot: bob
    user: bob@example.com
    why: The vote helped to promote the active revision (epoch 1). The current candidate sha256:fd5f464e046a needs new votes
  waitingFor: 1 of security (security)
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2026-11-28T22:58:31Z"
  generation: 1
  labels:
    countersign.dev/color: blue
    countersign.dev/release: shop
  name: shop-blue
  namespace: shop
  resourceVersion: "449"
  uid: 767208ef-7211-44ee-b324-b12176157f9d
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
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      labels:
        app: shop
        countersign.dev/color: blue
        countersign.dev/release: shop
        countersign.dev/revision: 0c8dae77758df5bedc319930b82216b1
    spec:
      containers:
      - image: countersign.local/demoapp:v1
        imagePullPolicy: IfNotPresent
        name: app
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
  - lastTransitionTime: "2026-11-28T22:58:31Z"
    lastUpdateTime: "2026-11-28T22:58:31Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-11-28T22:58:31Z"
    lastUpdateTime: "2026-11-28T22:58:31Z"
    message: ReplicaSet "shop-blue-76d4b95d4c" has successfully progressed.
    reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 1
  readyReplicas: 1
  replicas: 1
  terminatingReplicas: 0
  updatedReplicas: 1
---
apiVersion: apps/v1
kind: Deployment
metadata:
  annotations:
    deployment.kubernetes.io/revision: "1"
  creationTimestamp: "2026-11-28T22:58:33Z"
  generation: 1
  labels:
    countersign.dev/color: green
    countersign.dev/release: shop
  name: shop-green
  namespace: shop
  resourceVersion: "501"
  uid: 3e6d0d17-f2e8-4601-a156-514dfa4145a0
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
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      labels:
        app: shop
        countersign.dev/color: green
        countersign.dev/release: shop
        countersign.dev/revision: f8e568f89d65c0a2cd571f3fb5809a2d
    spec:
      containers:
      - image: countersign.local/demoapp:v2
        imagePullPolicy: IfNotPresent
        name: app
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
  - lastTransitionTime: "2026-11-28T22:58:34Z"
    lastUpdateTime: "2026-11-28T22:58:34Z"
    message: Deployment has minimum availability.
    reason: MinimumReplicasAvailable
    status: "True"
    type: Available
  - lastTransitionTime: "2026-11-28T22:58:33Z"
    lastUpdateTime: "2026-11-28T22:58:34Z"
    message: ReplicaSet "shop-green-69485b7d6d" has successfully progressed.
    reason: NewReplicaSetAvailable
    status: "True"
    type: Progressing
  observedGeneration: 1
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
  creationTimestamp: "2026-11-28T22:58:22Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: active
  name: shop
  namespace: shop
  resourceVersion: "462"
  uid: 216abee7-6d7c-4fb5-a846-ee91121ffdf8
spec:
  clusterIP: 10.96.93.197
  clusterIPs:
  - 10.96.93.197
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
  creationTimestamp: "2026-11-28T22:58:31Z"
  labels:
    countersign.dev/release: shop
    countersign.dev/role: preview
  name: shop-preview
  namespace: shop
  resourceVersion: "503"
  uid: fb46c606-2e27-4290-a061-9405107935d2
spec:
  clusterIP: 10.96.96.198
  clusterIPs:
  - 10.96.96.198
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
