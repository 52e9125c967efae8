approvals: 1/2
because: 'shop/security needs 1 more approval, from a member of security. To approve:
  kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab'
colors:
- about: epoch 1, since 2026-12-26 14:48:59 UTC
  authors:
  - dev@example.com
  color: blue
  digest: sha256:4b68332ecae556541a79f1ee531339f3a677d82992387c121e840ed5309ac50f
  ready: 1
  replicas: 1
  revisionNumber: 1
  role: active
  services:
  - shop
- about: since 2026-12-26 14:49:00 UTC
  authors:
  - dev@example.com
  color: green
  digest: sha256:7112ce96cdb9ee9194eb469e1cc3755d2706e634927a3c7b782e7c3145e0eaab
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
