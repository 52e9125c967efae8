approvals: 1/2
because: 'shop/security needs 1 more approval, from a member of security. To approve:
  kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c'
candidate:
  authors:
  - dev@example.com
  digest: sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c
  tested: true
colors:
- about: epoch 1, since 2026-12-26 17:50:03 UTC
  authors:
  - dev@example.com
  color: blue
  digest: sha256:74a3d25b1b21c275e3d097fb5bffdf0a7bf17723b24978d13ffa9cbe361ba74b
  ready: 1
  replicas: 1
  revisionNumber: 1
  role: active
  services:
  - shop
- about: since 2026-12-26 17:50:04 UTC
  authors:
  - dev@example.com
  color: green
  digest: sha256:774565bf3b73593877cafeb53704f38ac4412306013cd49c571c132fb601c21c
  ready: 1
  replicas: 1
  revisionNumber: 2
  role: candidate
  services:
  - shop-preview
name: shop
namespace: shop
next:
- for: review the changes
  line: kubectl countersign diff shop -n shop
- for: see why each vote counts or not, and who can still approve
  line: kubectl countersign explain shop -n shop
- for: approve the candidate
  line: kubectl countersign approve shop -n shop
- for: reject the candidate
  line: kubectl countersign reject shop -n shop
phase: AwaitingApproval
votes:
- comment: CHG-481, tested on stage
  counted: true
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
