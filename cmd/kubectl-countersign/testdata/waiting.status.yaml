approvals: 1/2
because: 'shop/security needs 1 more approval, from a member of security. To approve:
  kubectl annotate release shop -n shop --overwrite approvals.countersign.dev/YOUR-NAME=sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619'
colors:
- about: epoch 1, since 2026-11-28 22:58:31 UTC
  authors:
  - dev@example.com
  color: blue
  digest: sha256:10f5a9cea56ebe651b06d751fe94c56034c36f64329b900dac4b4f2560b6a3b4
  ready: 1
  replicas: 1
  revisionNumber: 1
  role: active
  services:
  - shop
- about: since 2026-11-28 22:58:33 UTC
  authors:
  - dev@example.com
  color: green
  digest: sha256:fd5f464e046a016729b14407d67bdd034eec1983d6465329cc6886fbd5ba5619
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
  time: "2026-11-28T22:58:34Z"
  user: alice@example.com
  why: it fills a seat of shop/qa
- counted: false
  decision: approve
  slot: bob
  time: "2026-11-28T22:58:31Z"
  user: bob@example.com
  why: The vote helped to promote the active revision (epoch 1). The current candidate
    sha256:fd5f464e046a needs new votes
waitingFor: 1 of security (security)
