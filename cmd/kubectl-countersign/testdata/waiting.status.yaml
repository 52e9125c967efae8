approvals: 1/2
because: 'shop/security needs 1 more approval, from a member of security. To review
  and approve it: kubectl countersign approve shop -n shop'
blockers:
- actor: Approvers
  commands:
  - diff
  - explain
  - approve
  - reject
  - break-glass
  reason: AwaitingApproval
  waitingFor: 1 approval from security
candidate:
  authors:
  - dev@example.com
  digest: sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
  tested: true
  version: v2
colors:
- about: epoch 1, since 2026-12-27 10:39:36 UTC
  authors:
  - dev@example.com
  color: blue
  digest: sha256:38e560692f347efb39df2e879766c11fa98f460a80420c290c32b65bae551b95
  name: v1
  ready: 1
  replicas: 1
  revisionNumber: 1
  role: active
  services:
  - shop
  version: v1
  workloads:
  - name: shop
    object: shop-blue
    ready: 1
    replicas: 1
- about: since 2026-12-27 10:39:38 UTC
  authors:
  - dev@example.com
  color: green
  digest: sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
  name: v2
  previewServices:
  - shop-preview
  ready: 1
  replicas: 1
  revisionNumber: 2
  role: candidate
  version: v2
  workloads:
  - name: shop
    object: shop-green
    ready: 1
    replicas: 1
excluded:
- user: dev@example.com
  why: changed the candidate
health: Healthy
missing:
- count: 1
  groups:
  - security
  rule: shop/security
name: shop
namespace: shop
next:
- for: review the changes
  line: kubectl countersign diff shop -n shop
- for: approve exactly this candidate
  line: kubectl countersign approve shop -n shop --digest sha256:f8d0aa6a54e7847f55eaf4ef746919dfdbc432c94c87cdb44200023934409721
- for: reject the candidate
  line: kubectl countersign reject shop -n shop
outcome:
  headline: Users get v1
  next: v2 waits for 1 approval from security
phase: AwaitingApproval
policies:
- name: shop
  requirements:
  - 'qa: 1 approval from members of qa (each can veto, except in an emergency)'
  - 'security: 1 approval from members of security (each can veto)'
  - 'namespaces: shop'
  - 'unknownAuthorPolicy: RequireExtraApproval'
  - 'validFor: 24 hours'
state: Awaiting approval
version: v1
votes:
- comment: CHG-481, tested on stage
  counted: true
  decision: approve
  key: alice
  message: it counts for shop/qa
  rule: shop/qa
  time: "2026-12-27T10:39:40Z"
  user: alice@example.com
- counted: false
  decision: approve
  key: bob
  message: The vote helped to promote the active revision (epoch 1). The current candidate
    needs new votes
  time: "2026-12-27T10:39:36Z"
  user: bob@example.com
waitingFor: 1 approval from security
you:
  effect: Yours is the last approval. The traffic can switch as soon as you approve
  mayApprove: true
  mayReject: true
  seat: shop/security
  user: bob@example.com
  validFor: 24 hours
  veto: true
