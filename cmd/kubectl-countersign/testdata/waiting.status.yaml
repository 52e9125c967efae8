approvals: 1/2
because: 'shop/security needs 1 more approval, from a member of security. To approve:
  kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9'
colors:
- about: epoch 1, since 2026-12-26 14:53:33 UTC
  authors:
  - dev@example.com
  color: blue
  digest: sha256:bbe99425297a89a3eaa5c1e66b1edaeddb42e60a2f1f404f93fca4d0c11e070a
  ready: 1
  replicas: 1
  revisionNumber: 1
  role: active
  services:
  - shop
- about: since 2026-12-26 14:53:35 UTC
  authors:
  - dev@example.com
  color: green
  digest: sha256:ef9133fe2075208410fd533de3443271303cc956766e497e6fb5d4ac80f3d7c9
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
  time: "2026-12-26T14:53:37Z"
  user: alice@example.com
  why: it fills a seat of shop/qa
- counted: false
  decision: approve
  slot: bob
  time: "2026-12-26T14:53:33Z"
  user: bob@example.com
  why: The vote helped to promote the active revision (epoch 1). The current candidate
    needs new votes
waitingFor: 1 of security (security)
