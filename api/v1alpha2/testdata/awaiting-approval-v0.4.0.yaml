# The status that version 0.4.0 wrote for a Release that awaits approval.
approvals: 0/2
candidate:
  authors:
  - dev@example.com
  color: blue
  digest: sha256:d82eeb572a1aec7850e0ba338127f2751b26a2caa60679c1b8dc832df926fb44
  images:
  - countersign.local/demoapp:v1@sha256:45c3bb4c2a607ce0682cfe7ddffdb7068e2376d29e8f12f7d4973353e3230e49
  revisionNumber: 1
  startTime: "2027-01-04T22:51:03Z"
  version: v1
candidateVersion: v1
checks:
- message: every Pod responded as expected
  name: smoke
  stage: PrePromotion
  state: Passed
  time: "2027-01-04T22:51:06Z"
conditions:
- lastTransitionTime: "2027-01-04T22:51:03Z"
  message: No revision has been promoted yet. The candidate may not be promoted
    yet. The condition Approved says why
  observedGeneration: 1
  reason: NothingPromoted
  status: "False"
  type: Ready
- lastTransitionTime: "2027-01-04T22:51:03Z"
  message: The candidate may not be promoted yet. The condition Approved says
    why
  observedGeneration: 1
  reason: AwaitingApproval
  status: "False"
  type: Released
- lastTransitionTime: "2027-01-04T22:51:03Z"
  message: No revision has been promoted yet, so the Services have no endpoints
  observedGeneration: 1
  reason: NothingPromoted
  status: "False"
  type: Available
- lastTransitionTime: "2027-01-04T22:51:03Z"
  message: 'shop/qa needs 1 more approval, from a member of qa; shop/security
    needs 1 more approval, from a member of security. Authors cannot approve:
    dev@example.com (made a change in Release shop). status.review has the changes,
    and the kubectl annotate command that approves them'
  observedGeneration: 1
  reason: AwaitingApproval
  status: "False"
  type: Approved
internal:
  state: '{"blockers":[{"reason":"AwaitingApproval","waitingFor":"1 approval from
    qa; 1 approval from security","actor":"Approvers","commands":["diff","explain","approve","reject","break-glass"]}],"candidate":{"changedBy":{"dev@example.com":"Release
    shop"},"changes":[{"revisionNumber":0,"authors":["dev@example.com"],"fields":["149e5d7f8e7b","2b883fd8dbf3","2d93726f5b53","3262fc5660a6","33e501330510","38f5bb1189b7","46db9a90fe07","47cba68da9bc","4d2251f3fa07","63563a678b9c","648a59da721d","7879188664e5","7c8d0a81aefe","843985eeef8d","861a3fbbd6d5","8b678877ed1c","955cbd5ce24f","9e382cc15cc8","aae9609cffb2","b57f4cce0215","baf216e265a0","cc3cc4e03350","d0e521c2ed9b","dd07687be5e7","fbe97f8762c4"]}],"gateTime":"2027-01-04T22:51:06Z","observedGeneration":1,"readyTime":"2027-01-04T22:51:06Z","revisionHash":"97dae5c3c3012d199257470c517ef564","size":"Full","specHash":"dd32a00c255f55a6b8f3689c65d34a29","templateHash":"sha256:8af389f4fed8cdaca3a2a53dcce1bc5928e136d0f80b2b04df53dd61b9b8eedb","testTime":"2027-01-04T22:51:06Z","testedReplicas":2},"checks":[{"digest":"sha256:d82eeb572a1aec7850e0ba338127f2751b26a2caa60679c1b8dc832df926fb44"}],"missingApprovals":"1
    approval from qa; 1 approval from security","revisionNumber":1,"uid":"c3481ec7-bf35-4778-a086-d4eddbc54335","unmanagedWorkloads":[{"hash":"f14b9cc4590bf8994313ea4123374976"}]}'
  writes: 3
observedGeneration: 1
operatorVersion: v0.4.0
phase: AwaitingApproval
review:
  approvers: '1 approval from qa; 1 approval from security. Authors cannot approve:
    dev@example.com (made a change in Release shop)'
  summary:
  - shop v1
  - 'the application: new'
  - 'Service shop: new'
  - 'check live (in postPromotion): new'
  - 'check smoke (in prePromotion): new'
  - 'the Release: new'
  toApprove: kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/$USER=sha256:d82eeb572a1aec7850e0ba338127f2751b26a2caa60679c1b8dc832df926fb44
  toReject: kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/$USER=reject:sha256:d82eeb572a1aec7850e0ba338127f2751b26a2caa60679c1b8dc832df926fb44
  toSeeFullDiff: kubectl get -n shop -o yaml controllerrevision/shop.countersign-revision-d82eeb572a1aec7850e0ba338127f275
unmanagedWorkloads:
- kind: RoleBinding
  name: countersign-release-approver-bdd42
waitingFor: 1 approval from qa; 1 approval from security
waitingReason: NothingPromoted
