# Known attacks on Countersign, under the rule that each of them tries to break.
#
#   id        the name of each of its tests contains it: git grep sec/07
#   outcome   why the attack fails
#   defense   the policies and packages that stop it
#   residual  the remaining risk, if there is one
#   accepted  Countersign accepts this risk and the threat model explains it, so it needs no test
#
# `hack/run gen/attacks -test` runs the tests of this file. `make generate` copies the rules to
# docs/security/threat-model.md.
rules:
- rule: Authors cannot approve their own change.
  attacks:
  - id: sec/01
    attacker: author
    attack: approves their own change
    outcome: the API server and the webhook refuse it, and the operator does not count it
    defense: policy votes-are-personal; webhook; internal/approval
    residual: "a second account that no policy lists: sec/31"
  - id: sec/826
    attacker: approver
    attack: chooses the target port of a Service before a Release lists it, and approves that port
    outcome: the webhook signs who writes the ports of each Service in a governed namespace
    defense: webhook; policy config-stays-as-approved; internal/rollout/world
  - id: sec/827
    attacker: author
    attack: waits until a colleague applies the author's rolled-back version again, and approves it
    outcome: the status remembers the changes of rolled-back revisions, with their authors
    defense: internal/rollout/candidate
    residual: each promotion keeps only the latest 512 fields
  - id: sec/900
    attacker: author
    attack: withdraws a change, waits until a colleague's upgrade carries it, and approves it
    outcome: the status remembers who wrote each withdrawn field and line
    defense: internal/rollout/candidate
    residual: values that never were in a candidate
  - id: sec/07
    attacker: approver
    attack: votes and changes the spec in one request
    outcome: the API server refuses such a request
    defense: policy votes-are-personal; webhook
  - id: sec/25
    attacker: author
    attack: removes their own name from the list of authors, or adds another one
    outcome: the webhook writes and signs the list, which only grows
    defense: webhook; policy votes-are-personal; internal/approval/receipt
  - id: sec/35
    attacker: approver
    attack: changes the spec after others have approved, to use their votes
    outcome: the change invalidates all votes and makes the approver an author
    defense: internal/revision/digest; webhook; internal/approval
  - id: sec/180
    attacker: author
    attack: copies the record of who changed a ConfigMap or Secret, so that their own change has another author
    outcome: the webhook signs the record with a hash of the data, and continues the previous one
    defense: controllers/webhook
  - id: sec/182
    attacker: approver
    attack: asks the webhook for a signed record in another person's name, and writes it to a changed ConfigMap
    outcome: a new record has to name the user of the request
    defense: policy config-stays-as-approved; internal/approval/receipt
  - id: sec/188
    attacker: author
    attack: gets signed records of ConfigMap changes in other names from the webhook, so that these people cannot approve
    outcome: people can add only one entry to the record, with their own name
    defense: policy config-stays-as-approved; internal/approval/receipt

- rule: A change with an unknown author needs one additional approval.
  attacks:
  - id: sec/51
    attacker: developer
    attack: makes a program change the spec in another person's name, and approves it
    outcome: programs cannot name an author. The author is unknown, so one more approval is required
    defense: internal/approval; policy votes-are-personal
  - id: sec/149
    attacker: certificate approver
    attack: changes a Release with a certificate in another person's name, and approves it
    outcome: the author of a change with a client certificate is unknown, so one more approval is required
    defense: webhook; policy votes-are-personal; internal/approval
  - id: sec/702
    attacker: approver
    attack: writes a signed record in another person's name to a ConfigMap while its namespace has no label
    outcome: a record counts only for the ReleaseIndex with which it was signed, and the index ends before the label
    defense: internal/approval/receipt; controllers/releaseindex
  - id: sec/184
    attacker: approver
    attack: stops the record of a ConfigMap with very long annotations, and restores older data whose recorded author is a colleague
    outcome: a change that does not fit removes the record. The author is also unknown if the record lacks the active data
    defense: controllers/webhook; internal/revision/configcopy
    residual: while the webhook does not answer, people can change the data and restore the last recorded data without becoming authors
  - id: sec/192
    attacker: approver
    attack: changes the ReplicaSet of an adopted Deployment and approves the first promotion, so that a rollback restores the change
    outcome: the author of the change is unknown, so one more approval is required
    defense: internal/rollout
  - id: sec/260
    attacker: approver
    attack: changes a Deployment in `spec.workloads` instead of the Release, and approves the change
    outcome: the webhook signs who changed its template, and nobody can write that record for another person
    defense: webhook; policy workloads-run-as-approved
  - id: sec/261
    attacker: developer
    attack: resumes a Deployment in `spec.workloads`, or creates it again, so that it starts an unapproved template
    outcome: it stays paused
    defense: webhook; policy workloads-run-as-approved
    residual: while the webhook is down, a new Deployment runs until the operator deletes its Pods, but gets no traffic
  - id: sec/710
    attacker: developer
    attack: writes an annotation, a label or a status that Kubernetes' controllers obey, so that an old template starts or a workload keeps its content
    outcome: the request is refused, and a ReplicaSet of a Deployment in `spec.workloads` delays no running in-place workload
    defense: policies workloads-run-as-approved, jobs-run-as-approved, pods-run-as-approved; internal/rollout
  - id: sec/350
    attacker: developer
    attack: changes the Deployment or CronJob of an in-place workload, scales up an old ReplicaSet, or creates a Job with the labels of such a workload
    outcome: the request is refused
    defense: policies workloads-run-as-approved, no-unapproved-pods, jobs-run-as-approved
  - id: sec/262
    attacker: developer
    attack: fills the annotations of a candidate's ReplicaSet, so that Kubernetes cannot scale it down, and lets it start Pods after the next promotion
    outcome: a color is not promoted or restored while its ReplicaSets want more Pods than its Deployment
    defense: controllers/release/observe
  - id: sec/263
    attacker: developer
    attack: frees the node port of a Release's Service, and gives it to another Service
    outcome: the Service keeps its node ports until people have approved that change
    defense: webhook; policy only-releases-route-traffic
  - id: sec/1001
    attacker: developer
    attack: creates the listed Service of an absent optional workload, with a selector for their own Pod
    outcome: admission reserves each listed name, and a candidate is blocked while one leads elsewhere
    defense: policy no-foreign-endpoints; webhook; controllers/releaseindex
  - id: sec/1002
    attacker: developer
    attack: makes a removed Service unwritable, or lists it in another Release, and then rolls back to the revision that has it
    outcome: admission keeps the Service writable, and the rollback takes it back unless that Release has promoted it
    defense: policy no-foreign-endpoints; internal/rollout/traffic
  - id: sec/1003
    attacker: pipeline that may delete the Release
    attack: deletes a Service without its EndpointSlices, and recreates it without a selector, so that it keeps addresses that other Pods can get
    outcome: a Service with a reserved name always has a selector, so Kubernetes replaces its EndpointSlices
    defense: policy no-foreign-endpoints; webhook
  - id: sec/1004
    attacker: developer
    attack: gives a removed Service the type ExternalName with a node port, so that a rollback cannot convert it
    outcome: the rollback replaces the whole spec of an ExternalName
    defense: operator
  - id: sec/1005
    attacker: developer
    attack: keeps an EndpointSlice with her Pod under a listed name, as an orphan or with a finalizer
    outcome: such a slice blocks a candidate, and the operator deletes it for the active revision
    defense: operator
  - id: sec/1006
    attacker: developer
    attack: makes another team's Service a preview, and removes the annotation that says it has a manifest
    outcome: the operator returns it, because the protected epoch shows that it existed before
    defense: policy only-releases-route-traffic
  - id: sec/264
    attacker: developer
    attack: creates a Job before the namespace has its label, whose Pods start later and get traffic during an overlap
    outcome: the Pods of a Job cannot have the labels that a Service selects
    defense: policy pods-run-as-approved
  - id: sec/196
    attacker: approver
    attack: deletes an optional ConfigMap that the candidate uses, and approves the candidate without it
    outcome: it is unknown who deleted it, so one more approval is required
    defense: internal/rollout
    residual: no active, previous or waiting revision has had the ConfigMap
  - id: sec/991
    attacker: approver
    attack: deletes an optional workload or an ApprovalPolicy, and forges or replays a receipt that names a colleague
    outcome: only the webhook can write the receipt, and only if the API server has authenticated to it
    defense: policy votes-are-personal; internal/approval/receipt
    residual: a colleague's own attempt to delete the same object has failed, and the webhook misses the deletion
  - id: sec/992
    attacker: approver
    attack: deletes or recreates an optional workload, also while the webhook is down, and approves the result
    outcome: only the receipt for the last object with that name counts. Without it, the author is unknown
    defense: internal/rollout/candidate; internal/approval/authors
  - id: sec/993
    attacker: approver
    attack: uses an absent optional workload to remove a listed Service from the candidate, or to end its protection, and approves the result
    outcome: whoever deleted the Service's workload is an author. In each other case, the author is unknown
    defense: internal/rollout/candidate; internal/approval/authors

- rule: Only people can approve or reject, each with their own credentials.
  attacks:
  - id: sec/34
    attacker: bot
    attack: votes with a ServiceAccount or from a pipeline
    outcome: "only people can vote, and a name that begins with system: is never that of a person"
    defense: policy votes-are-personal; webhook; internal/approval
    residual: a person's token in a pipeline
  - id: sec/42
    attacker: certificate approver
    attack: creates a certificate in another person's name
    outcome: a vote needs a token with a credential ID
    defense: policy votes-are-personal; webhook
    residual: "a certificate for group system:nodes has the permissions of a node: threat model, Nodes"
  - id: sec/48
    attacker: GitOps bot
    attack: applies a vote that was committed to Git
    outcome: a bot cannot vote
    defense: policy votes-are-personal; webhook
  - id: sec/50
    attacker: GitOps tool
    attack: approves with its ServiceAccount for a person who pressed a button
    outcome: a ServiceAccount cannot vote
    defense: policy votes-are-personal; webhook
  - id: sec/55
    attacker: cluster-admin
    attack: votes or changes a Release as another user, with impersonation
    outcome: both need a credential ID, which impersonated requests do not have
    defense: policy votes-are-personal; webhook
    residual: people who can also impersonate userextras, which the audit log shows
  - id: sec/150
    attacker: administrator
    attack: requests a rollback with kubectl --as, so that the record names another person
    outcome: the record has no name for an impersonated request
    defense: webhook; policy requests-name-their-sender
  - id: sec/239
    attacker: developer
    attack: lets a pipeline with an ordinary login apply a change, then approves it alone or lets the pipeline vote
    outcome: only usernames that the platform team names are people, by default email addresses. Other users cannot vote, and their changes have an unknown author
    defense: internal/approval/identity; policies votes-are-personal, requests-name-their-sender; webhook; internal/approval
    residual: a program whose name looks like that of a person counts as one, until the platform team adds it to the value programs

- rule: Each approver counts once, and only while the policy allows them to approve.
  attacks:
  - id: sec/31
    attacker: person
    attack: votes with two accounts
    outcome: a policy can list a person's accounts, which then count as one approver
    defense: internal/approval, people
    residual: accounts that no policy lists
  - id: sec/32
    attacker: person
    attack: approves for two rules at once
    outcome: each person counts for one rule only
    defense: internal/approval
  - id: sec/33
    attacker: former member
    attack: votes, and then loses the group or role
    outcome: votes expire, and the operator checks RBAC rights again before the promotion
    defense: internal/approval, validFor; controllers/release
    residual: a change of groups has no effect until the vote expires
  - id: sec/39
    attacker: two people
    attack: approve a bad change together
    outcome: policies can require more people
    defense: requiredApprovals, several rules
    residual: enough people can always agree
    accepted: true
  - id: sec/60
    attacker: admin
    attack: changes clocks so that votes expire later
    outcome: a vote from the future does not count
    defense: internal/approval
    residual: the operator's own clock is trusted
  - id: sec/73
    attacker: cluster-admin
    attack: approves for an RBAC rule, because a role allows every verb
    outcome: "users with rights to all resources do not count: the operator also checks the verb on a resource that does not exist"
    defense: internal/server/access, at the vote and at the switch
    residual: administrators can give the role to a second account, which the audit log shows
  - id: sec/163
    attacker: author
    attack: approves with a second account, which only a policy without rules lists
    outcome: people and unknownAuthorPolicy count in each policy
    defense: internal/approval

- rule: An approval or rejection cannot be forged, copied or replayed.
  attacks:
  - id: sec/02
    attacker: author
    attack: votes in a colleague's slot, or forges a receipt in their name
    outcome: a receipt must name the requester, and a slot belongs to its first user
    defense: policy votes-are-personal; the webhook, which replaces the receipt
  - id: sec/03
    attacker: author
    attack: creates a Release that already has votes and receipts
    outcome: the API server refuses a new Release with votes
    defense: policy votes-are-personal
  - id: sec/06
    attacker: author
    attack: deletes the Release and creates it again with its old annotations
    outcome: receipts and digests contain the UID of the Release
    defense: internal/approval/receipt; policy votes-are-personal
  - id: sec/26
    attacker: any
    attack: collects signed receipts with dry-run requests
    outcome: the receipt of a dry run is marked and never counts
    defense: webhook; internal/approval/receipt
  - id: sec/27
    attacker: any
    attack: uses a withdrawn receipt, or one for an earlier revision
    outcome: a receipt is valid for one digest, and the slot keeps the withdrawal
    defense: internal/approval/receipt; policy votes-are-personal
  - id: sec/28
    attacker: any
    attack: copies a receipt to another Release, namespace or cluster
    outcome: the signature covers cluster, namespace, name, UID and slot
    defense: internal/approval/receipt
  - id: sec/40
    attacker: Pod
    attack: calls the webhook directly to get a signed receipt
    outcome: the API server accepts a vote only if its receipt names the requester
    defense: policy votes-are-personal; NetworkPolicy; --webhook-client-ca; the webhook's account, which cannot write a Release
    residual: "if votes-are-personal is deleted too, a signed receipt counts, but the self-test then stops all promotions until you install it again: replace the keys first (docs/operations/recovery.md)"
  - id: sec/57
    attacker: root of etcd
    attack: restores a backup with old approvals
    outcome: votes expire and are valid for one UID, and the epoch of a Service only grows
    defense: internal/approval, validFor; internal/approval/receipt; internal/rollout
    residual: votes in the backup that have not expired
    accepted: true
  - id: sec/194
    attacker: admin of a namespace
    attack: restores an approval that was replaced by a veto, while Countersign is not installed
    outcome: Kubernetes deletes the keys with the installation, so earlier votes do not count
    defense: controllers/signingkey
  - id: sec/1014
    attacker: author
    attack: puts a vote or another personal statement into a manifest, or leaves it out, so that the person who applies it makes or withdraws it
    outcome: the webhook accepts both only from kubectl annotate, the plugin and the web UI
    defense: controllers/webhook

- rule: Only the approver can withdraw their approval or rejection, and a veto cannot be suppressed.
  attacks:
  - id: sec/24
    attacker: GitOps
    attack: replaces the whole object and removes votes and authors
    outcome: the webhook restores them; only the voter can withdraw a vote
    defense: webhook; policy votes-are-personal
  - id: sec/29
    attacker: any
    attack: adds annotations until there is no space for votes
    outcome: slots and comments have size limits
    defense: policy votes-are-personal; webhook
    residual: people who can change a Release can delay it
  - id: sec/36
    attacker: any
    attack: removes another person's rejection
    outcome: only the voter can withdraw a vote
    defense: policy votes-are-personal; webhook
  - id: sec/37
    attacker: approver
    attack: withdraws an approval at the moment of the switch
    outcome: both are writes to the same object, so one of them fails
    defense: controllers/release, the commit with resourceVersion
    residual: a withdrawal after the commit has no effect; a rollback needs no approval
  - id: sec/156
    attacker: developer
    attack: scales a Release many times a second, so that vetoes are refused until a change window opens
    outcome: scaling does not affect votes, because the webhook compares the content of the spec
    defense: webhook
  - id: sec/225
    attacker: on call
    attack: aborts and retries a vetoed candidate, so that it gets a new digest, and promotes it with break-glass
    outcome: a retry waits until the veto is withdrawn
    defense: internal/rollout
  - id: sec/233
    attacker: author
    attack: applies a faulty spec so that nobody can veto the candidate, and restores the candidate with its approvals later
    outcome: people can reject a digest as long as the status has it
    defense: controllers/webhook; internal/revision/digest
  - id: sec/235
    attacker: on call
    attack: changes a ConfigMap and resets it, or creates an empty optional one, so that a veto ends, and then promotes the candidate with break-glass
    outcome: a veto stays with its revision. Each change of the revision has an author, who cannot approve. If the author is unknown, break-glass needs two people
    defense: internal/rollout
    residual: authors can end a veto with any new revision. A vote on another candidate replaces the voter's veto

- rule: An approval covers a whole revision, and no other revision.
  attacks:
  - id: sec/04
    attacker: author
    attack: changes the Release after its approval
    outcome: the digest changes, so the votes no longer count
    defense: internal/revision/digest; policy votes-are-personal; internal/approval/receipt
  - id: sec/05
    attacker: author
    attack: changes the Release and reverts it, to use earlier approvals again
    outcome: the digest contains the revision number, which only grows
    defense: internal/rollout; internal/revision/digest
  - id: sec/09
    attacker: author
    attack: changes a field that no approval covers
    outcome: the digest covers every field of the spec, except for a short list
    defense: internal/revision/digest, with a test of all fields
    residual: other webhooks that change Pods
  - id: sec/30
    attacker: author
    attack: changes the spec again and again, or during a vote
    outcome: a vote for an outdated candidate is refused, and the message has the current digest
    defense: webhook; policy votes-are-personal
    residual: approvers lose time
  - id: sec/52
    attacker: GitOps
    attack: reverts to a commit that was approved earlier
    outcome: only the revision that the last promotion replaced is a rollback; each other one gets a new revision number and a new digest
    defense: internal/revision/digest; internal/rollout
  - id: sec/65
    attacker: any
    attack: votes on many objects at once
    outcome: each vote needs the digest of its own Release
    defense: policy votes-are-personal; webhook

- rule: Approvers see exactly the change that they approve.
  attacks:
  - id: sec/38
    attacker: operator
    attack: shows approvers another spec than the digest covers
    outcome: the plugin and the pages show only content whose hash is the digest
    defense: internal/revision, internal/client/session
    residual: approvers may vote with kubectl annotate, without reading the diff
  - id: sec/780
    attacker: author
    attack: applies a harmless spec that cannot get a digest while approvers read the diff, and then restores the earlier spec
    outcome: the diff shows the stored revision of the digest, and says that the spec is newer
    defense: internal/client/view
  - id: sec/781
    attacker: author
    attack: changes a ConfigMap that only the Pods before an adoption use, and rolls back to them after the first promotion
    outcome: the first diff shows the whole rollback target, with the data of each ConfigMap
    defense: internal/revision
  - id: sec/91
    attacker: author
    attack: hides a change from kubectl countersign diff behind the name of a copied ConfigMap
    outcome: the command replaces the name of a copy only where the template refers to a ConfigMap
    defense: internal/revision
  - id: sec/173
    attacker: author
    attack: changes the order of init containers or the binary data of a ConfigMap, which the plugin does not show to approvers
    outcome: kubectl countersign diff shows the order of lists, binary data and data that approvals do not cover
    defense: cmd/kubectl-countersign
  - id: sec/228
    attacker: author
    attack: replaces the candidate while an approver reads the page, or hides a change with invisible characters
    outcome: the form has the digest that the page showed, and the page reveals such characters
    defense: internal/client/pages
  - id: sec/231
    attacker: author
    attack: hides a new order of variables from the diff with a variable named 0, or a command with a no-break space
    outcome: only plain names identify the items of a list, and the diff reveals unusual spaces
    defense: internal/text/jsondiff, internal/client/view
  - id: sec/236
    attacker: author
    attack: adds a public Service, or disguises a line break, and the diff does not show it
    outcome: the diff shows both
    defense: internal/client/view
    residual: the digest covers the ports of a Service, but not its type or its addresses
  - id: sec/240
    attacker: author
    attack: replaces the candidate during a review, so that the approver pastes a command from the refusal and approves the new one
    outcome: no refusal or warning has a command that approves a revision, or the digest of the new candidate
    defense: webhook; policy votes-are-personal; plugin
  - id: sec/983
    attacker: author
    attack: frees a Service that a rollback has left, with an unrelated change or with forged Helm metadata
    outcome: the Service stays protected until a promotion whose diff shows its removal
    defense: internal/revision; internal/rollout/retention

- rule: Another site or account cannot approve or reject through an approver's browser.
  attacks:
  - id: sec/227
    attacker: author
    attack: makes the browser of an approver send a vote from another site, or shows the page in a frame
    outcome: only a POST from the site itself votes, and no site can frame it
    defense: internal/client/pages
  - id: sec/229
    attacker: outsider
    attack: redirects or replays a login to the web pages, or forges their cookies
    outcome: state, nonce and PKCE tie a login to one browser, and cookies are encrypted for one site
    defense: cmd/countersign-web/server
    residual: "a stolen cookie works until its token expires: docs/operations/web-ui.md"
  - id: sec/230
    attacker: outsider
    attack: connects to kubectl countersign web from another site or another account of the machine
    outcome: each request needs the host 127.0.0.1 and a secret path
    defense: cmd/kubectl-countersign/command

- rule: Authors and approvers cannot choose or weaken the rules that apply to them.
  attacks:
  - id: sec/08
    attacker: author
    attack: selects a weaker policy for the Release
    outcome: policies select namespaces by name. All matching policies apply, and without one nothing is promoted
    defense: internal/approval; roles in config/rbac
    residual: mistakes of policy owners
  - id: sec/45
    attacker: tenant
    attack: changes the labels of the namespace, so that no policy matches
    outcome: ApprovalPolicies select namespaces by name, and only the operator removes the label by which the guards select them
    defense: policy only-the-operator-writes
  - id: sec/54
    attacker: cluster-admin
    attack: makes an ApprovalPolicy less strict
    outcome: the policies at the switch judge the votes, and the AuditRecord keeps these policies; with config/static, only policy owners can change them
    defense: internal/approval; role countersign-policy-owner; config/static
    residual: policy owners
  - id: sec/85
    attacker: author
    attack: mounts files of the node into a candidate, which runs before its approval
    outcome: a policy can require a Pod Security level, and Pods below that level do not start
    defense: ApprovalPolicy, requirements.podSecurity; webhook; internal/rollout
    residual: without such a policy or a namespace level, there is only a warning
  - id: sec/145
    attacker: approver
    attack: changes an annotation or a field manager, so that the next kubectl apply of a developer removes an approval rule
    outcome: people who may only vote can write only votes, requests and spec.paused
    defense: policy votes-are-personal; webhook
    residual: approvers who may also change the Release or its ConfigMaps (threat model, Undetected authors)
  - id: sec/172
    attacker: author
    attack: adds so many rules to a Release that the policies no longer apply, and starts privileged Pods
    outcome: too many rules block all promotions, but the requirements of the policies stay
    defense: internal/approval

- rule: Break-glass needs a person who is not an author, and a review afterwards.
  attacks:
  - id: sec/61
    attacker: on-call
    attack: uses break-glass without an emergency, or for their own change
    outcome: authors cannot use it, and it does not override a change freeze or a veto. The next promotion waits for another person's review
    defense: webhook; policies; internal/rollout
    residual: one person can promote in an emergency, which the operator reports
  - id: sec/123
    attacker: on call
    attack: changes a ConfigMap, or the spec with a GitOps tool, and then promotes it alone with break-glass
    outcome: if an author is unknown, break-glass needs two people
    defense: internal/approval, at the request and at the switch

- rule: A check result cannot be forged, and an author cannot shorten an observation period.
  attacks:
  - id: sec/901
    attacker: author
    attack: applies another change and ends the observation, so that the operator cannot roll their revision back
    outcome: only a person who may approve or use break-glass, and who is no known author, can end it; the revision does not count as passed
    defense: controllers/webhook; internal/rollout; policy requests-name-their-sender
    residual: toward minObservationSeconds, the webhook also counts the time in which the operator is down
  - id: sec/22
    attacker: developer
    attack: forges the status of the Release or the result of a check's Job
    outcome: only the operator writes the status and its Jobs, and only Kubernetes writes their results
    defense: policies only-the-operator-writes, jobs-run-as-approved, pods-run-as-approved
    residual: "a stolen token of the operator: sec/43"
  - id: sec/44
    attacker: Pod
    attack: reports a wrong health, to cause or prevent rollbacks
    outcome: there is at most one automatic rollback for each switch
    defense: internal/rollout
    residual: the operator cannot detect a wrong health report
  - id: sec/119
    attacker: developer
    attack: scales an unhealthy revision down and up during the observation, so that fewer ready Pods are enough
    outcome: an observation does not end while new Pods start, and they fail after progressDeadlineSeconds
    defense: internal/rollout
  - id: sec/125
    attacker: developer
    attack: makes a check query an address outside the cluster, redirects the login of a CheckTemplate, or deletes the Service of Prometheus
    outcome: a Release can name only the cluster IP of a Service, a login goes only to the address of its CheckTemplate, and no time counts as observation without its result
    defense: controllers/release/checks
    residual: "people who can change that Service control the result of the check: threat model, Checks"
  - id: sec/155
    attacker: developer
    attack: labels a Pod that succeeded like the Pods of a check's Job, so that the check passes
    outcome: such a Job selects its Pods only by a label that people cannot set
    defense: controllers/release/act; policy pods-run-as-approved
  - id: sec/160
    attacker: approver
    attack: restarts the Pods during the observation again and again, so that a revision that fails after a while passes
    outcome: a restart begins the time of the observation again
    defense: internal/rollout
    residual: constant restarts delay the next candidate
  - id: sec/197
    attacker: approver
    attack: removes the finalizer of a check's Pod, so that the Job repeats a failed test until it succeeds
    outcome: only Kubernetes can change this finalizer
    defense: policy pods-run-as-approved

- rule: Pods run the images and the configuration that people approved.
  attacks:
  - id: sec/10
    attacker: author, registry
    attack: moves the tag of an image after the approval
    outcome: a policy can require digests, and the operator compares the running images before the switch
    defense: ApprovalPolicy, requirements.imageDigests
    residual: without this requirement, sec/88
  - id: sec/11
    attacker: author
    attack: changes a ConfigMap or Secret after the approval
    outcome: the candidate uses immutable copies, which the digest covers
    defense: internal/revision/configcopy; policy config-stays-as-approved
    residual: configuration that the application reads from other places
  - id: sec/88
    attacker: registry
    attack: moves the tag of an image after its approval, so that new Pods run another image
    outcome: the operator pins each tag to its digest, and approvals promote no candidate with a tag that it could not resolve
    defense: internal/rollout
    residual: images that were imported into the nodes, and a promotion by break-glass
  - id: sec/103
    attacker: developer
    attack: changes an annotation or label that an active Pod reads through the downward API
    outcome: the keys that the template has, or reads by name in any spelling, cannot be changed. If it mounts all keys, only network plugins can add one
    defense: policy pods-run-as-approved
    residual: a Pod that reads all its labels or annotations also sees those of others
  - id: sec/990
    attacker: developer
    attack: gives a candidate's Pod the role active, or takes that role from an active Pod
    outcome: only the operator can write the label, and it follows the setting of each Pod's own revision
    defense: policy pods-run-as-approved; internal/rollout/verification
    residual: unapproved code can ignore its role
  - id: sec/1010
    attacker: pipeline
    attack: deletes or changes a revision Service, and gives its address to a Service with other Pods
    outcome: only the operator changes its spec, and only the operator and Kubernetes delete it, after the last Pod of its revision
    defense: policy only-releases-route-traffic; internal/rollout/verification
    residual: restored Pods have the old addresses until the restore is confirmed
  - id: sec/1011
    attacker: developer
    attack: takes the name of a revision Service, or adds endpoints to it
    outcome: these names are reserved in each governed namespace, and older endpoints close the gate
    defense: policy no-foreign-endpoints; internal/rollout/verification
  - id: sec/1012
    attacker: author
    attack: hides a hostAlias from the approvers among those of the operator
    outcome: the digest leaves out only the entries that the operator has listed
    defense: internal/revision/hostaliases
  - id: sec/1013
    attacker: pipeline
    attack: keeps a previous Pod while the Release is deleted, takes the address of its backend, and rolls back after the return
    outcome: a Pod with other addresses than its Deployment is outdated, so the operator deletes it before the switch
    defense: internal/rollout
  - id: sec/994
    attacker: author
    attack: scales one workload to zero during the observation, so that its required check never runs
    outcome: the observation pauses until that workload has Pods
    defense: internal/rollout/observation
  - id: sec/995
    attacker: author
    attack: fills checks with characters that JSON escapes, so that the status has no room for a rollback
    outcome: the spec is invalid if its postPromotion checks need more than 256 KiB in the status
    defense: internal/revision/speccheck
  - id: sec/110
    attacker: author
    attack: moves a tag between two candidates with the same template, so that a Pod of the first candidate still runs when the second one is promoted
    outcome: a revision is not promoted while one of its Pods runs an image with another digest
    defense: internal/rollout
    residual: images that were imported into the nodes and have no digest
  - id: sec/113
    attacker: registry
    attack: moves the tag of an adopted Deployment's image and requests a rollback to its copy
    outcome: the copy uses the digests that the tags had at the time of the approval
    defense: internal/rollout
  - id: sec/121
    attacker: developer
    attack: changes labels and annotations that an approved Pod reads about itself, through a Binding
    outcome: only a scheduler can add labels and annotations to Pods with a Binding
    defense: policy pods-run-as-approved
    residual: users who can bind Pods in all namespaces, such as cluster administrators
  - id: sec/126
    attacker: registry
    attack: moves the tag of an image that an adopted Deployment mounts as a volume, and requests a rollback to its copy
    outcome: a Deployment is adopted only if such images have digests
    defense: internal/rollout
  - id: sec/130
    attacker: developer
    attack: replaces a ConfigMap that active Pods still use, after the Release was deleted and created again
    outcome: copies of ConfigMaps and Secrets stay protected while a Deployment uses them
    defense: policy config-stays-as-approved; internal/rollout
  - id: sec/190
    attacker: author
    attack: creates an immutable ConfigMap with the name of a deleted copy, and a Pod that uses it, so that the kubelet gives its data to approved Pods
    outcome: only the operator can create objects with the name of a copy
    defense: policy config-stays-as-approved; internal/revision/configcopy
  - id: sec/760
    attacker: author
    attack: edits a ConfigMap that only the Pods of an adopted Deployment use, and rolls the first promotion back to that value
    outcome: the operator copies the ConfigMap when the Release arrives, and the approvers of the first promotion see that revision
    defense: controllers/release/observe; internal/rollout
  - id: sec/761
    attacker: author
    attack: changes a CronJob in `spec.workloads` while its adoption waits, or adopts a CronJob that the policy refuses, so that the operator runs it
    outcome: until the first promotion, the operator runs only the content that it found, and nothing that the policy refuses
    defense: internal/rollout
  - id: sec/762
    attacker: developer
    attack: deletes or replaces the ControllerRevision of a revision, so that approvers see other content, or a rollback fails
    outcome: only the operator can create or delete it, and each reader compares its data with the digest
    defense: policy config-stays-as-approved; internal/revision
  - id: sec/981
    attacker: author
    attack: sets a label or annotation that a workload inherits, and that another admission controller injects into its Pods
    outcome: a dry run reveals the effect, and the operator omits the key
    defense: controllers/release/act

- rule: Only the operator and Kubernetes change a Release's Deployments and Pods.
  attacks:
  - id: sec/14
    attacker: developer
    attack: changes, rolls back or pauses a Deployment or ReplicaSet of a color, or deletes the Deployment
    outcome: only the operator and the controllers of Kubernetes write their spec
    defense: policy workloads-run-as-approved; the operator, which repairs them
  - id: sec/15
    attacker: developer
    attack: creates a Pod that a Service selects, changes a Pod's image, or detaches a Pod from its ReplicaSet
    outcome: only ReplicaSets create such Pods, and their labels, images and owners cannot change
    defense: policy pods-run-as-approved
  - id: sec/16
    attacker: developer
    attack: adds a container to an active Pod, or runs a command in it
    outcome: new containers are refused, and commands need the verb debug if a policy refuses other workloads
    defense: policies pods-run-as-approved, no-unapproved-pods
    residual: without such a policy, people with access to pods/exec can run commands
  - id: sec/711
    attacker: developer
    attack: starts the image of an exception as a privileged Pod, or with a volume of their own at the path of the token
    outcome: the Pod Security level of the policies also applies to exceptions, and only the token may use its path
    defense: policy no-unapproved-pods
  - id: sec/340
    attacker: developer
    attack: runs code beside a Release, also by imitating an exception or by changing what a deleted Release left
    outcome: if a policy refuses other workloads, only the Pods of existing Releases and the listed contents start
    defense: policy no-unapproved-pods
    residual: authors choose the values of the variables and the volumes that an exception lists
  - id: sec/17
    attacker: developer
    attack: scales a color to zero, or evicts its Pods
    outcome: only the operator scales them
    defense: policies no-unapproved-pods, workloads-run-as-approved
    residual: Pods can be deleted and evicted, and Kubernetes replaces them with the same revision
  - id: sec/291
    attacker: author
    attack: changes one key of a rotating Secret, and waits until a trusted program rotates another one
    outcome: the copy takes only the values whose last recorded writer is a trusted program
    defense: internal/revision/configcopy; policy config-stays-as-approved
    residual: anybody who controls the source of a rotating Secret controls its values
  - id: sec/292
    attacker: author
    attack: points a trusted program, such as External Secrets, at a Secret that people approved with fixed values
    outcome: that makes a candidate with an unknown author, because the digest covers which Secrets rotate
    defense: internal/revision/configcopy
  - id: sec/293
    attacker: developer
    attack: hides another change in the restart of a trusted program, or requests a restart in its name
    outcome: the template stays as it was, and a request has the name of its writer
    defense: internal/workload/restart; policy workloads-run-as-approved
  - id: sec/134
    attacker: developer
    attack: resizes a Pod or its sidecar to almost no CPU
    outcome: only programs that the policy names can change the resources of a Pod
    defense: policy no-unapproved-pods
  - id: sec/193
    attacker: developer
    attack: pauses a Deployment and changes its ReplicaSet while the policies are not installed, so that new Pods run another image
    outcome: the operator continues the Deployment, which then creates the approved ReplicaSet again
    defense: internal/rollout; controllers/release/act

- rule: A listed StatefulSet runs only approved templates, and keeps its volumes.
  attacks:
  - id: sec/1020
    attacker: developer
    attack: changes the template, and then lowers the partition, deletes a Pod, scales to zero and back, or creates the StatefulSet again
    outcome: the partition stays, and its Pods start only from a ControllerRevision of the operator
    defense: policies statefulsets-run-as-approved, workloads-run-as-approved; webhook
    residual: until its first promotion, users can change the adopted Pods and their revision, unless a policy denies other workloads
  - id: sec/1021
    attacker: developer
    attack: swaps or deletes the volumes through the claim templates, the ordinals or the retention policy
    outcome: these fields stay as approved, also in a StatefulSet that is created again
    defense: policy statefulsets-run-as-approved
    residual: users with permissions on PersistentVolumeClaims can delete or replace them directly
  - id: sec/1022
    attacker: namespace administrator
    attack: points status.currentRevision at an earlier or vetoed revision of the operator, also after the StatefulSet has left its Release
    outcome: only the operator, Kubernetes and a restore can choose such a revision
    defense: policy workloads-run-as-approved
  - id: sec/1023
    attacker: namespace administrator
    attack: creates a ControllerRevision with a name of the operator, or keeps a vetoed one with a finalizer
    outcome: only the operator creates them, and users cannot add finalizers
    defense: policy config-stays-as-approved
  - id: sec/1024
    attacker: namespace administrator
    attack: creates such a ControllerRevision before the namespace has a policy
    outcome: the operator deletes each one whose data does not match its name
    defense: controllers/releaseindex; controllers/release/observe
    residual: one that matches its name can come from a backup, and stays until a Release holds its StatefulSet
  - id: sec/1025
    attacker: developer
    attack: gives the labels of a listed StatefulSet to a template or a Pod, or relabels one of its Pods
    outcome: only that StatefulSet creates such Pods, and only the operator labels the adopted ones
    defense: policies pods-run-as-approved, workloads-run-as-approved
  - id: sec/1026
    attacker: author
    attack: lists a deleted StatefulSet in a second Release, and creates it again, to end the protection of its volumes
    outcome: the Release that has promoted it keeps its entry in the ReleaseIndex
    defense: internal/rollout/hold; controllers/releaseindex
  - id: sec/1027
    attacker: author
    attack: removes a new StatefulSet from the spec after its approval has started it, so that no veto stops it
    outcome: the operator holds it until it has deleted its revision, and terminates its Pods
    defense: internal/rollout/hold; internal/rollout/verification
  - id: sec/1028
    attacker: author
    attack: starts any code in a StatefulSet, and then proposes a harmless template for it, with the selector of a protected Service
    outcome: the candidate is blocked while the StatefulSet has Pods that no approval covers
    defense: internal/rollout/candidate
    residual: a Service that joins together with the StatefulSet keeps reaching the adopted Pods until the operator has replaced them
  - id: sec/1029
    attacker: developer
    attack: commits a StatefulSet with the labels of a backup, which a GitOps controller with cluster-admin applies
    outcome: the webhook accepts it only from administrators and trusted automation, and only for a Release without an active revision
    defense: webhook

- rule: Only the operator changes where a Release's Services send traffic.
  attacks:
  - id: sec/12
    attacker: developer
    attack: changes the selector, the ports or the external name of a Service
    outcome: only the operator changes them, each time with a higher epoch. New ports need a promotion, and their writer is an author
    defense: policy only-releases-route-traffic; internal/workload/servicespec
    residual: status.loadBalancer, which tenants normally cannot change
  - id: sec/43
    attacker: root of a node
    attack: steals the operator's token
    outcome: the operator reports and reverts switches that the status does not have
    defense: separate nodes; internal/rollout
    residual: the token can switch traffic until somebody revokes it
    accepted: true
  - id: sec/49
    attacker: GitOps bot
    attack: changes the selector or the replicas again and again
    outcome: the webhook restores the selector, or the API server refuses the change, and the operator repairs and reports others
    defense: policy only-releases-route-traffic; internal/rollout
    residual: without the policy, the Release stalls and reports the conflict
  - id: sec/63
    attacker: former leader
    attack: resumes after a pause and switches late
    outcome: a selector changes only with a higher epoch
    defense: policy only-releases-route-traffic; each patch, which compares the selector and the epoch first
  - id: sec/84
    attacker: developer
    attack: hides a Service from kube-proxy with a label, so that its traffic stops
    outcome: people cannot add such a label to a Release's Service, and the operator does not take over a Service with this label
    defense: policy only-releases-route-traffic; controllers/release/observe
  - id: sec/89
    attacker: developer
    attack: names a Service in the spec whose epoch annotation is the largest possible number
    outcome: an epoch counts only on a Service that a Release owns, where only the operator writes it
    defense: controllers/release/observe; policy only-releases-route-traffic
  - id: sec/97
    attacker: developer
    attack: keeps a deleted Service alive with a finalizer, so that it selects the next candidate
    outcome: the operator switches a terminating Service together with the others
    defense: controllers/release/observe
  - id: sec/127
    attacker: developer
    attack: adds hundreds of labels to a Service before a Release owns it, to hide a label from the policies
    outcome: the operator does not take over a Service with more than 256 labels, and later ones are refused
    defense: policy only-releases-route-traffic; controllers/release/observe
  - id: sec/128
    attacker: developer
    attack: marks a Service as deletable before a Release owns it, and later replaces it with one with the same address
    outcome: the operator removes the label when it takes over the Service
    defense: controllers/release/act; policy only-releases-route-traffic
  - id: sec/186
    attacker: developer
    attack: writes the largest epoch to a Service while the policies are not installed, so that no later switch is possible
    outcome: the operator ignores an epoch that is far ahead of the status, and replaces it at the next switch
    defense: controllers/release/observe; policy only-releases-route-traffic
  - id: sec/189
    attacker: developer
    attack: removes a Service from the spec after a rollback, or adds a fault to the spec, so that people can delete and replace a Service with traffic
    outcome: a Service can be deleted only after a promotion that left it out
    defense: internal/rollout; policy only-releases-route-traffic
  - id: sec/209
    attacker: developer
    attack: deletes a Service that the active revision no longer uses, creates it again with the port of a debugger, and waits for a rollback
    outcome: a rollback moves only the Services of the active revision
    defense: internal/rollout
  - id: sec/211
    attacker: developer
    attack: does the same without a rollback, by an unapproved change between the removal and the deletion of the Service
    outcome: a deleted Service leaves the active revision, whatever the spec says
    defense: internal/rollout
  - id: sec/213
    attacker: developer
    attack: deletes a Service and creates it again, after a rollback to a revision that did not name it
    outcome: after a rollback, people can delete no other Services than before
    defense: internal/rollout
  - id: sec/214
    attacker: developer
    attack: deletes a Service during a rollback, and creates it again with the port of a debugger
    outcome: the operator routes a Service that was created again only with its approved ports
    defense: internal/rollout

- rule: No other Pod, endpoint or Service can receive a Release's traffic.
  attacks:
  - id: sec/18
    attacker: developer
    attack: sends traffic to other Pods through another Service, an EndpointSlice, Endpoints, an ExternalName
    outcome: no other Service can select the operator's labels, and only Kubernetes writes endpoints for a Release's Service
    defense: policies only-releases-route-traffic, only-kubernetes-writes-endpoints, no-foreign-endpoints
    residual: "an Ingress or a route to another Service, and other labels: threat model, Routes"
  - id: sec/68
    attacker: tenant
    attack: uses the cluster IP of another Service as an external address, to receive its traffic (CVE-2020-8554)
    outcome: external addresses cannot be in the cluster's Service range
    defense: policy no-internal-addresses
    residual: "clusters before Kubernetes 1.33: threat model, IP addresses and ports"
  - id: sec/69
    attacker: developer
    attack: creates an EndpointSlice for a Service before a Release names the Service, and keeps a part of its traffic
    outcome: the operator neither takes over nor switches a Service with endpoints that its selector does not explain. People with the right to delete EndpointSlices can delete them
    defense: controllers/release/observe, which reads EndpointSlices by the name of the Service; internal/rollout; policy no-foreign-endpoints, which refuses new ones
  - id: sec/70
    attacker: developer
    attack: adds the labels of a Release to a Pod through a Binding
    outcome: a Binding cannot have these labels
    defense: policy pods-run-as-approved
  - id: sec/93
    attacker: developer
    attack: sets externalIPs of a Service to the address of a Pod, so that health checks reach another Pod
    outcome: a Service cannot use addresses of Pods
    defense: policy no-internal-addresses; controllers/releaseindex, which collects the Pod ranges of all Nodes
    residual: "Pods whose address is not from spec.podCIDRs of a Node, without the Kubernetes admission plugin DenyServiceExternalIPs: threat model, IP addresses and ports"
  - id: sec/104
    attacker: tenant
    attack: uses the cluster IP of their own Service as its external address, and then releases the IP. The next Service with that IP loses its traffic
    outcome: a Service cannot keep an external address in the Service range after it releases the IP
    defense: policy no-internal-addresses
  - id: sec/122
    attacker: developer
    attack: adds the label of managed Endpoints to an EndpointSlice, and then moves it to the Service of a Release
    outcome: the exemption needs the label of the object's own kind
    defense: policy no-foreign-endpoints
  - id: sec/187
    attacker: developer
    attack: creates a Pod with the labels of the active revision while the policies are not installed
    outcome: the operator deletes the Pod, and the status names it until then
    defense: internal/rollout
    residual: docs/operations/recovery.md says how to find a Pod that also copies the owner
  - id: sec/701
    attacker: developer
    attack: creates a ReplicaSet, Deployment, Job or Pod with the labels of a Release before the namespace has its label, and uses it after a promotion
    outcome: the operator inspects the namespace, and starts no candidate until people have deleted such objects
    defense: controllers/releaseindex; internal/rollout
    residual: "EndpointSlices that a user moved before the label: threat model, Unlabeled namespaces"
  - id: sec/703
    attacker: developer
    attack: creates such an object after the label, while the cache of the API server does not have the label yet
    outcome: the inspection begins only when the API server accepts the ReleaseIndex, which needs the label in that cache
    defense: policy only-the-operator-writes; controllers/releaseindex
    residual: another API server whose cache is later still
  - id: sec/704
    attacker: author
    attack: creates a Release, computes its revision hash or the name of a copy, and gives it to other Pods before the namespace has its label
    outcome: no candidate can use a hash or a name that the inspection found
    defense: controllers/releaseindex; internal/rollout
  - id: sec/212
    attacker: author
    attack: uses the network of the node, so that an unapproved Pod and an active one share an address and a port
    outcome: with `hostNetwork`, the scheduler keeps the colors on different nodes
    defense: internal/revision/placement
    residual: a Pod with `nodeName`, and other Pods with `hostNetwork`
  - id: sec/221
    attacker: developer
    attack: keeps an EndpointSlice of Kubernetes terminating, with the address of an unapproved Pod, before a Release names its Service
    outcome: the operator watches all EndpointSlices, and one with a finalizer is foreign
    defense: controllers/release/caches; controllers/release/observe
  - id: sec/223
    attacker: developer
    attack: moves an EndpointSlice away from a Service and deletes it, so that nodes keep its addresses
    outcome: people cannot change the Service of any EndpointSlice
    defense: policy only-kubernetes-writes-endpoints
  - id: sec/224
    attacker: developer
    attack: hides one EndpointSlice from Kubernetes, which then stops updating the others of its Service
    outcome: people cannot take a slice from Kubernetes, and a promotion waits until all slices have the label of the Release
    defense: policy only-kubernetes-writes-endpoints; internal/rollout
  - id: sec/226
    attacker: developer
    attack: fills the metadata of Endpoints before a Release names their Service, so that Kubernetes cannot replace their addresses
    outcome: people can write at most 384 KiB of metadata to Endpoints and EndpointSlices
    defense: policy only-kubernetes-writes-endpoints
  - id: sec/980
    attacker: author
    attack: keeps the Pods of a vetoed in-place workload behind its Service, with a finalizer, a second owner or a long grace period
    outcome: the operator terminates the Pods and removes their routing labels, which tenants cannot write
    defense: internal/rollout/verification; policy pods-run-as-approved
    residual: a kubelet does not shorten a grace period that has begun, so a container can keep its open connections until then
  - id: sec/985
    attacker: author
    attack: forges an abandoned in-place Deployment or its digest, or keeps modified Pods of a real one with a finalizer
    outcome: the API server denies the forgeries, and the operator terminates Pods that have outlived the Deployment
    defense: policy workloads-run-as-approved; internal/rollout/verification
    residual: adopted Pods that are already terminating keep their grace period

- rule: Deleting a Release needs a separate permission, and never bypasses approval.
  attacks:
  - id: sec/19
    attacker: developer
    attack: adds an owner to an active object and deletes the owner
    outcome: tenants cannot change the ownerReferences of these objects
    defense: policies only-releases-route-traffic, workloads-run-as-approved, pods-run-as-approved, only-kubernetes-writes-endpoints
  - id: sec/20
    attacker: developer
    attack: removes the finalizer
    outcome: only the operator can remove it
    defense: policy releases-and-policies-stay-usable
    residual: unsafe deletion of an object that cannot be decoded
  - id: sec/21
    attacker: developer
    attack: deletes the Release or its objects, to avoid approvals
    outcome: deleting a Release needs a role that edit does not include, and its objects stay protected until the deletion is complete
    defense: role countersign-release-owner; policies only-releases-route-traffic, workloads-run-as-approved
    residual: people who can delete namespaces
  - id: sec/66
    attacker: developer, approver, bot
    attack: adds a missing owner to a Release, so that the garbage collector deletes the Release
    outcome: changing an object's owners needs the right to delete it
    defense: policy releases-and-policies-stay-usable
  - id: sec/90
    attacker: developer
    attack: creates a deleted Release again and changes its Deployment, which is still active
    outcome: Pods are protected as soon as a Release owns the Service that selects them
    defense: policy no-unapproved-pods, which recognizes the old Deployment by its selector
    residual: until the first promotion, the old Deployment can be deleted, and its team can change it if the new Release has another name or adopts it (docs/user-guide/onboarding.md)
  - id: sec/115
    attacker: developer
    attack: applies a new spec while the Service of a deleted Release still selects the candidate's color
    outcome: after a deletion, the Service selects only the active revision
    defense: internal/rollout; policy only-releases-route-traffic
  - id: sec/129
    attacker: developer
    attack: adds an empty Release label to the Deployment of a deleted Release, so that no policy protects it later
    outcome: the API server refuses the label with any value
    defense: policies workloads-run-as-approved, config-stays-as-approved
  - id: sec/136
    attacker: developer
    attack: deletes a Release and changes its remaining Pods, so that they count as approved in a new Release of the same name
    outcome: a revision belongs to one Release, so Pods of an earlier Release do not count
    defense: internal/revision/digest
  - id: sec/154
    attacker: developer
    attack: gives a Release the label by which a pipeline prunes objects, so that the pipeline deletes it
    outcome: changing such a label or annotation needs the verb delete
    defense: policy releases-and-policies-stay-usable
    residual: labels of other tools, and values that a new Release has from the start
  - id: sec/210
    attacker: developer
    attack: creates a Release with the name of a deleted one, whose Pods another Release's Service still selects
    outcome: the operator makes this Service select only the revision that it served
    defense: controllers/release/observe; internal/rollout
  - id: sec/234
    attacker: developer
    attack: orphans the ReplicaSets of a deleted Release, and adopts them with another Deployment that runs unapproved Pods for the next Release
    outcome: ReplicaSets with the labels of a Release end with their Deployment
    defense: policy workloads-run-as-approved
  - id: sec/820
    attacker: pipeline that may delete the Release
    attack: deletes a Service, and creates it again with another selector, an owner, other ports or an externalName
    outcome: from the first promotion on, a new Service with that name selects nothing until the operator routes it to the active color
    defense: webhook; policy no-foreign-endpoints; controllers/releaseindex
    residual: the index lists the name a moment after the first promotion
  - id: sec/821
    attacker: pipeline that may delete the Release
    attack: deletes the Release, and makes Kubernetes scale up the ReplicaSet of a candidate that nobody approved
    outcome: the Deployments of a Release keep no old ReplicaSets, and an idle color ends with its Release
    defense: controllers/release/act; internal/rollout
  - id: sec/822
    attacker: pipeline that may delete the Release
    attack: deletes the Release, also right after it has returned, and changes the Deployment or the selector that stays
    outcome: what serves keeps its labels and its protection until its last Service is deleted
    defense: internal/rollout; controllers/releaseindex; the policies for the objects of a Release
    residual: the pipeline can end the application, and then use the names of its Services for anything
  - id: sec/823
    attacker: pipeline that may delete the Release
    attack: asks that the deletion ends the protection
    outcome: only a person who may delete the Release can ask for that, and the AuditRecord names the person
    defense: policy requests-name-their-sender; webhook
  - id: sec/828
    attacker: author
    attack: removes a Service that has joined the active revision from the spec, deletes it, and creates it for another Pod
    outcome: a Service is protected from the moment that the operator routes it, until a promotion removes it
    defense: internal/rollout/routing; policy only-releases-route-traffic
  - id: sec/829
    attacker: pipeline that may delete the Release
    attack: deletes the Release and creates it again, to erase the pending review of a break-glass
    outcome: the ReleaseIndex keeps the pending reviews for the next Release with that name
    defense: controllers/releaseindex; internal/rollout/retention
  - id: sec/824
    attacker: pipeline that may delete the Release
    attack: names the last Service of a deleted Release in another Release, and deletes that one too
    outcome: the protection stays, because only the label of a Service says which Release it belongs to
    defense: controllers/releaseindex
  - id: sec/825
    attacker: pipeline that may delete the Release
    attack: replaces a Service while its Release is deleted, so that the next approval covers other ports unseen
    outcome: the Release returns to the approved ports, the diff shows the others, and the pipeline is their author
    defense: internal/rollout/restore; internal/rollout/world
  - id: sec/984
    attacker: pipeline
    attack: deletes a Release that has only in-place workloads, and points its Service at another Pod
    outcome: the Service and its workloads stay protected until a person runs the command leave
    defense: internal/rollout/retention; controllers/releaseindex; policy only-releases-route-traffic

- rule: A rollback restores only approved Pods, and a rollback by more than one revision needs approval.
  attacks:
  - id: sec/67
    attacker: developer
    attack: leaves Pods of an unapproved revision that take hours to terminate, and deletes the Pods of the approved one
    outcome: the Services select the revision; before an overlap, such a Pod loses its routing labels
    defense: internal/rollout; controllers/release/observe, which reads the Pods again from the API server
    residual: a preview Service can reach such a Pod while the candidate has no ready Pod
  - id: sec/72
    attacker: developer
    attack: adds the labels of an adopted Deployment to another Pod and requests a rollback
    outcome: a rollback restores an approved copy of the Deployment, and only the operator can use its labels
    defense: internal/rollout; policy pods-run-as-approved
    residual: until the first promotion, its namespace can change the old Pods and their labels, and does not count as an author
  - id: sec/92
    attacker: author
    attack: names a Service that does not exist during a rollback to an older revision
    outcome: a rollback uses the approved Services, and not those in the current spec
    defense: internal/rollout
  - id: sec/112
    attacker: developer
    attack: scales an adopted Deployment to zero, so that its copy can be restored together with an unapproved Pod
    outcome: a copy can only be restored if it is complete, and its Services would select no other Pods
    defense: internal/rollout
  - id: sec/138
    attacker: author
    attack: sets minReadySeconds to years, so that the Pods of an earlier revision never become available
    outcome: a rollback restores the whole Deployment as it was approved
    defense: internal/rollout; controllers/release/act
  - id: sec/161
    attacker: developer
    attack: gives a Deployment more ConfigMaps than the status can record, before a Release adopts it
    outcome: the Release says so before anybody approves it
    defense: internal/rollout
  - id: sec/191
    attacker: developer
    attack: changes the image of a Pod of the previous revision while the policies are not installed, and then requests a rollback
    outcome: the operator deletes the Pod, and rolls back only when the others run what was approved
    defense: internal/rollout
  - id: sec/195
    attacker: developer
    attack: pauses a Deployment, sets another image, and waits until a Release adopts it, so that a rollback runs this image
    outcome: the copy has the template of the ReplicaSet that serves
    defense: internal/rollout
    residual: the image of a single Pod can differ from its Deployment; approvers see the image that a rollback would run
  - id: sec/202
    attacker: author
    attack: rolls back past a security fix, in one step or in several
    outcome: only a rollback to the revision that the last promotion replaced needs no approval
    defense: internal/rollout
  - id: sec/982
    attacker: author
    attack: takes the name of a Service that a promotion has removed, and then rolls back
    outcome: the operator takes the Service back, and routes it to the restored revision
    defense: internal/rollout/routing; internal/rollout/traffic
    residual: a Service of another Release stays with that Release, and the status has a warning

- rule: Only cluster administrators and trusted automation can restore a backup.
  attacks:
  - id: sec/370
    attacker: namespace administrator, or an author through a GitOps controller with cluster-admin
    attack: creates Pods, Deployments or a Release with the label of a restored object
    outcome: only administrators and programs that the policies name can, and only while the Release has no active revision
    defense: policies pods-run-as-approved, workloads-run-as-approved, only-releases-route-traffic, config-stays-as-approved; webhook
    residual: while no policy covers the namespace, each program with cluster-admin can create such objects, but cannot confirm them
  - id: sec/371
    attacker: namespace administrator, or an author through a GitOps controller with cluster-admin
    attack: plants objects that look like a backup, and confirms the restore or commits the confirmation
    outcome: the webhook signs only the confirmation of an administrator or a trusted program, for one digest, and never one from a manifest
    defense: webhook; policy votes-are-personal; internal/rollout/restore
    residual: an administrator who confirms objects that a tenant wrote before Countersign was installed
- rule: An unapproved change to a Release cannot prevent a rollback.
  attacks:
  - id: sec/96
    attacker: developer
    attack: requests a restart with the largest possible number, so that no later request can be larger
    outcome: a later request is always possible
    defense: "policy requests-name-their-sender; api/v1alpha2: a number exceeds the last one by at most 9999999999"
    residual: a large number makes the Unix time too small; the refusal names the next number
  - id: sec/111
    attacker: author
    attack: applies a new spec and deletes the Pods of the previous revision when the active one fails
    outcome: the previous revision has as much time to become ready again as a candidate
    defense: internal/rollout
  - id: sec/118
    attacker: author
    attack: applies a new spec that takes the color of the previous revision, so that no rollback target remains
    outcome: the last active revision can be restored until the next promotion
    defense: internal/rollout
  - id: sec/131
    attacker: author
    attack: applies a spec with a short deadline while the active revision fails and the previous one has no Pods, to cancel the rollback
    outcome: only approved values decide about the active revision, and the previous one has at least 10 minutes to recover
    defense: internal/rollout
    residual: "people who can delete its Pods or its ServiceAccount for 10 minutes: threat model, Availability"
  - id: sec/137
    attacker: author
    attack: adds a Service to the spec that selects the idle color, so that no earlier revision can be deployed there
    outcome: a rollback looks only at Services that the operator switches
    defense: internal/rollout
  - id: sec/140
    attacker: author
    attack: writes a ConfigMap named .. into the spec, so that the operator cannot read the Release while its revision fails
    outcome: names are checked, and only an answer that can change stops a decision
    defense: controllers/release/observe; internal/revision/speccheck
  - id: sec/144
    attacker: author
    attack: scales the Release up, so that a rollback to an earlier revision waits for Pods that the cluster has no room for
    outcome: a rollback needs as many Pods as serve now
    defense: internal/rollout
    residual: without room for one more Pod, people have to scale the Release down first
  - id: sec/158
    attacker: author
    attack: replaces and deletes the Services of a Release, so that a rollback has too many for the status
    outcome: a rollback leaves out deleted Services
    defense: internal/rollout
  - id: sec/162
    attacker: developer
    attack: lets 64 accounts change a Release, so that nobody else can revert it
    outcome: everybody who may change the Release can return to the active spec
    defense: webhook
  - id: sec/165
    attacker: developer
    attack: gives two Services the same preview Service, so that the operator rewrites its ports all the time
    outcome: each Service has a preview Service of its own
    defense: CustomResourceDefinition releases
  - id: sec/167
    attacker: author
    attack: names a Service of the active revision as a preview, so that the operator repairs it forever and never rolls back
    outcome: a candidate waits if its preview Services have another use
    defense: internal/rollout
  - id: sec/170
    attacker: author
    attack: names a Service that refuses every write, so that the operator stops there and never rolls back
    outcome: the operator first writes what the active revision needs
    defense: internal/rollout
  - id: sec/171
    attacker: author
    attack: makes a write of the operator fail again and again, so that it waits for minutes before it notices a failing revision
    outcome: the operator decides again after 10 seconds at the latest, and when time can change its decision
    defense: controllers/release
  - id: sec/201
    attacker: author
    attack: renames a label of the template, so that the operator takes ownership of such a Service
    outcome: a rollback waits only for Services of the active revision
    defense: internal/rollout
  - id: sec/204
    attacker: author
    attack: lets the Pods of an unapproved candidate take an hour to end, so that a rollback waits for them
    outcome: the rollback does not wait for them; if it needs their capacity, they get 30 seconds
    defense: internal/rollout; controllers/release/act
  - id: sec/207
    attacker: author
    attack: lets these Pods wait for a preStop hook that never answers, so that their node exceeds the 30 seconds
    outcome: the operator then deletes them without waiting for the node
    defense: internal/rollout; controllers/release/act

- rule: Large objects and conflicting writes cannot prevent a rollback.
  attacks:
  - id: sec/74
    attacker: developer
    attack: fills a Release or its Pods until their status cannot be stored, to prevent rollbacks
    outcome: their size is limited, and objects above the limit can only become smaller
    defense: webhook; policy pods-run-as-approved
    residual: admission does not see the field managers of releases/scale; the API server drops them when a status would not fit
  - id: sec/75
    attacker: developer
    attack: fills a Service with labels until its selector cannot be changed
    outcome: a Release's Service can have at most 64 KiB, and the operator does not take over larger ones
    defense: policy only-releases-route-traffic; controllers/release/observe
  - id: sec/76
    attacker: developer
    attack: changes a Service or the scale of the Release all the time, so that the operator's patches fail
    outcome: a rollback needs no resourceVersion. It only compares fields that only the operator can change
    defense: controllers/release/act, patches that test; controllers/release, the commit
    residual: promotions of this Release wait
  - id: sec/106
    attacker: approver
    attack: adds hundreds of annotations to a Release, so that policies exceed their cost limit and refuse requests for a rollback
    outcome: a Release can have at most 256 annotations that Countersign does not know
    defense: policies releases-and-policies-stay-usable, votes-are-personal
  - id: sec/116
    attacker: developer
    attack: creates a Service with the name of a preview Service, to prevent rollbacks to older revisions
    outcome: a rollback does not wait for a Service of another owner
    defense: internal/rollout
  - id: sec/139
    attacker: developer
    attack: deletes a Service of the active revision, so that a rollback waits for its preview Service
    outcome: a rollback does not wait for deleted Services
    defense: internal/rollout
  - id: sec/141
    attacker: developer
    attack: writes a number into the adopted Deployment that has no digest, so that the operator cannot read the Release
    outcome: the Release then makes no candidate, and everything else continues
    defense: controllers/release/observe
  - id: sec/157
    attacker: developer
    attack: fills a Release up to its size limit, so that a rollback request or a veto does not fit
    outcome: votes and requests have room that nothing else can use
    defense: webhook
  - id: sec/164
    attacker: developer
    attack: keeps a preview Service from being created or deleted, so that a rollback to an earlier revision waits for it
    outcome: a rollback does not depend on preview Services
    defense: internal/rollout
  - id: sec/168
    attacker: developer
    attack: keeps changing a Service that no Release owns, so that a rollback never reaches the other Services
    outcome: a rollback writes every Service, even if one write fails
    defense: controllers/release/act
  - id: sec/177
    attacker: namespace admin
    attack: sets a quota for ControllerRevisions, so that a rollback to an earlier revision waits for a record
    outcome: writes that only matter later come last
    defense: internal/rollout
  - id: sec/215
    attacker: developer
    attack: creates 1,500 ReplicaSets with the names that the ReplicaSets of a rollback will have
    outcome: the template has the microsecond at which the operator wrote it, so nobody can predict these names
    defense: controllers/release/act
  - id: sec/218
    attacker: developer
    attack: adds thousands of `imagePullSecrets` to a ServiceAccount, so that its Pods are too large for the kubelet to report that they are not ready
    outcome: a Pod of a Release can have at most 256 KiB
    defense: policy pods-run-as-approved

- rule: The status and events that the operator reports are accurate.
  attacks:
  - id: sec/47
    attacker: any
    attack: puts line breaks, escapes or JSON into usernames and comments
    outcome: users with other characters in their name cannot vote, and comments cannot have control characters
    defense: policy votes-are-personal; internal/approval/receipt
    residual: people with other usernames cannot vote
  - id: sec/58
    attacker: admin
    attack: changes or deletes the history of releases
    outcome: only the operator writes the history, which is in the status
    defense: policy only-the-operator-writes
    residual: people who can change etcd or the files of the audit log
    accepted: true
  - id: sec/82
    attacker: any
    attack: relies on the status while other endpoints get traffic
    outcome: condition Available is Unknown and names these endpoints
    defense: internal/rollout
  - id: sec/83
    attacker: any
    attack: relies on the status of a recreated Release, which shows no active revision
    outcome: condition Available names the active Pods
    defense: internal/rollout
  - id: sec/86
    attacker: any
    attack: follows the advice of reason NameTaken and deletes a production Service or Release
    outcome: the message suggests another Service, or to ask the owner of the Release
    defense: internal/rollout; docs/operations/troubleshooting.md
  - id: sec/135
    attacker: author
    attack: writes a fake approval into the path of a check, which the operator repeats in an event
    outcome: a path can only have printable ASCII characters without spaces
    defense: CustomResourceDefinition releases
  - id: sec/159
    attacker: developer
    attack: puts a line break into a name that the operator quotes, so that an event seems to contain an approval
    outcome: every message has one line
    defense: internal/rollout
  - id: sec/174
    attacker: author
    attack: lets the application print text that looks like a message of Countersign to approvers
    outcome: the plugin keeps text of others in quotes, on one line and without long gaps
    defense: cmd/kubectl-countersign
  - id: sec/206
    attacker: person on call
    attack: writes a sentence of the operator into the reason for break-glass, so that the event also reports a review
    outcome: the operator quotes the ticket and the reason
    defense: internal/rollout

- rule: A change outside a Release cannot be hidden, or recorded in another user's name.
  attacks:
  - id: sec/1030
    attacker: developer
    attack: stores a colleague's receipt with their own change, while the webhook is down
    outcome: the API server accepts only a receipt with the name of its user, also through a status or a Binding
    defense: policy changes-name-their-author
  - id: sec/1031
    attacker: developer
    attack: changes an object while the webhook is down, and leaves a colleague's receipt in place
    outcome: a receipt explains one change, so the AuditRecord has an unknown author
    defense: internal/workload/ledger
  - id: sec/1032
    attacker: developer
    attack: gives a Pod the owner reference of a ReplicaSet, or a DaemonSet the label of a Release
    outcome: the requester decides whether Kubernetes has made an object, and only guarded labels exempt one
    defense: internal/workload/ledger; internal/workload/fingerprint
    residual: a flood of changes turns the later ones of that day into counts, and the audit list names that gap

- rule: Admission control applies to every verb and API version, and to the object as it is stored.
  attacks:
  - id: sec/13
    attacker: developer
    attack: removes the operator's labels, so that no policy matches
    outcome: policies check both the old and the new object
    defense: policies only-releases-route-traffic, workloads-run-as-approved, pods-run-as-approved, only-kubernetes-writes-endpoints
  - id: sec/23
    attacker: any
    attack: tries each attack with another verb or patch type
    outcome: tests try every attack with every verb
    defense: policies compare the old and the new object for every verb
  - id: sec/46
    attacker: any
    attack: uses another API version
    outcome: policies match all versions
    defense: apiVersions * and matchPolicy Equivalent
    residual: "owners of CustomResourceDefinitions: sec/59"
  - id: sec/64
    attacker: other webhook
    attack: changes annotations or the spec after Countersign's webhook has signed them
    outcome: policies check the final object
    defense: policy votes-are-personal; webhook, reinvocationPolicy

- rule: Removing a part of the gate can only stop promotions.
  attacks:
  - id: sec/53
    attacker: cluster-admin
    attack: deletes or weakens a policy, a binding or the webhook
    outcome: the self-test stops all promotions, and config/static refuses the change even for system:masters
    defense: controllers/selftest; config/static; receipts
    residual: managed control planes do not support config/static
  - id: sec/56
    attacker: cluster-admin
    attack: replaces the operator's image, or reads its keys
    outcome: config/static refuses writes to its workloads, Secrets and roles
    defense: config/static
    residual: "admission cannot deny reads of Secrets: threat model, Cluster administrators"
  - id: sec/59
    attacker: admin
    attack: deletes a CustomResourceDefinition, which deletes all Releases
    outcome: config/static refuses it
    defense: config/static
    residual: without config/static, the applications keep running, but changes need no approval
  - id: sec/62
    attacker: outage
    attack: the webhook, a key, a policy or its parameter is missing
    outcome: promotions stop, and rollbacks still work
    defense: failurePolicy Fail; policies votes-are-personal, requests-name-their-sender; internal/rollout
    residual: Releases wait, and only the audit log records who requests a rollback while the webhook does not answer
  - id: sec/98
    attacker: administrator by mistake
    attack: deletes the CustomResourceDefinition of a policy's parameter, so that no Service in the cluster gets new endpoints
    outcome: it cannot be deleted while a policy uses it
    defense: policy uninstall-before-deleting-crd
  - id: sec/216
    attacker: approver
    attack: loses the permission to approve, or the candidate fails its checks, after a promotion was recorded and while the webhook does not answer
    outcome: traffic moves only after the self-test, and the operator cancels an interrupted promotion and checks everything again
    defense: controllers/release; internal/rollout
  - id: sec/237
    attacker: cluster-admin
    attack: removes only-releases-route-traffic, and moves a Service for a promotion that the self-test has just stopped, so that the operator finishes it
    outcome: the operator tests the gate before it records a promotion, so there is none to finish. It restores the Service
    defense: controllers/release; internal/rollout
    residual: if a crash, a changed policy or an expired approval interrupts a recorded promotion, an administrator can finish it this way

- rule: Tenants cannot use the operator to read or change other tenants' objects.
  attacks:
  - id: sec/41
    attacker: tenant
    attack: uses tokens, Secrets or Leases of their own namespace
    outcome: keys, Leases and accounts are only in countersign-system, and ServiceAccounts never vote
    defense: roles in config/rbac; policy votes-are-personal
  - id: sec/94
    attacker: developer
    attack: adds the operator's label to DaemonSets, so that the operator keeps deleting their ControllerRevisions
    outcome: the operator uses only ControllerRevisions with the names of its stored revisions, and only the operator can create those
    defense: controllers/release/observe
  - id: sec/132
    attacker: author
    attack: adopts a Deployment under the name that another Release will use, so that the operator scales it to zero
    outcome: the operator does not adopt a Deployment that belongs to a Release
    defense: controllers/release/observe
  - id: sec/146
    attacker: author
    attack: names the Service of another team in a Release, so that the operator takes it over
    outcome: authors can only name Services and Deployments that they may update
    defense: webhook
  - id: sec/147
    attacker: author
    attack: names Service kubernetes in namespace default, so that no Pod reaches the API server
    outcome: no Release can name it
    defense: webhook
  - id: sec/166
    attacker: developer
    attack: gives the ReplicaSet of another Deployment the labels of an adopted one, so that the operator deletes it
    outcome: the operator deletes only the ReplicaSets that the adopted Deployment owns
    defense: controllers/release/observe
  - id: sec/183
    attacker: tenant
    attack: writes a guess into a Secret, and compares its hash with that of another tenant's Secret in the status of a Release
    outcome: the hash depends on the namespace, and the record of the webhook has another one
    defense: internal/revision/configcopy

- rule: Tenants cannot exhaust the memory of the operator, the webhook or the web UI.
  attacks:
  - id: sec/77
    attacker: developer
    attack: creates hundreds of Releases of 1.3 MB, or Services with 8,000 labels, so that the operators run out of memory
    outcome: a Release can have 256 KiB and 8,192 fields without its status, and the operator does not cache large objects
    defense: webhook, before it decodes a Release; controllers/release/caches
  - id: sec/78
    attacker: developer
    attack: sends many large Releases at once as dry runs, so that the webhooks run out of memory and refuse votes
    outcome: the webhook handles two large requests at a time, and small ones in parallel
    defense: controllers/webhook; a request waits before it is read
  - id: sec/99
    attacker: tenant
    attack: makes Pods of many unapproved Releases answer checks with thousands of headers and then hang, so that the operators run out of memory
    outcome: the operator sends 64 checks at a time and reads 128 KiB each. Namespaces share them, and active revisions come first
    defense: controllers/release/checks
    residual: people with Releases in more than 32 namespaces can delay the checks of others until their timeout
  - id: sec/101
    attacker: Pod
    attack: sends endless headers to the metrics port, so that the operators run out of memory and rollbacks stop
    outcome: each port reads from 64 connections at once, with 8 KiB of headers each, and distributes them among clients
    defense: internal/server/serve; NetworkPolicy
    residual: on a busy node, the operator has only its requested CPU and answers slowly
  - id: sec/102
    attacker: Pod
    attack: sends endless headers or bodies to the webhook, so that changes of Releases are refused or delayed
    outcome: an unfinished request does not delay other requests
    defense: internal/server/serve; controllers/webhook; NetworkPolicy
    residual: requests of more than 128 KiB take up to 2 seconds. On a busy node, all requests take longer, and some are refused
  - id: sec/107
    attacker: tenant
    attack: creates thousands of Releases, so that the operators run out of memory and cannot start again
    outcome: a namespace can have 1,000 Releases, which take at most 100 MiB of the operator's memory
    defense: webhook; controllers/release/caches
    residual: the operator also keeps the names of all ConfigMaps, Secrets and Services, which only a ResourceQuota limits; several full namespaces need more memory
  - id: sec/108
    attacker: policy owner
    attack: writes hundreds of ApprovalPolicies of 1 MB, so that the webhooks run out of memory and no Release can be changed
    outcome: a cluster can have 300 ApprovalPolicies with 32 KiB each
    defense: policy releases-and-policies-stay-usable; webhook; controllers/release/caches
    residual: there is no limit while the webhook does not answer
  - id: sec/143
    attacker: author
    attack: adopts a Deployment with thousands of containers, so that the operators run out of memory
    outcome: a copy has to pass the same checks as the template of a Release, and the cache keeps no containers
    defense: internal/rollout; controllers/release/caches
  - id: sec/175
    attacker: namespace admin
    attack: creates a ControllerRevision with a million empty containers, so that all operators run out of memory
    outcome: the operator decodes only small ControllerRevisions, and only those that the status of a Release names
    defense: controllers/release/observe
  - id: sec/176
    attacker: developer
    attack: lets many Releases adopt a Deployment with thousands of containers or environment variables, so that all operators run out of memory
    outcome: the operator decodes only four objects at a time, and keeps no large template
    defense: controllers/release/caches
  - id: sec/178
    attacker: developer
    attack: lets many Releases use ConfigMaps with 200,000 empty values, so that all operators run out of memory
    outcome: the operator keeps no object that takes more than 4 MiB of memory, and the Release says so
    defense: controllers/release/caches
  - id: sec/179
    attacker: namespace admin
    attack: creates 100 large EndpointSlices for a Service, and a Release that names it, so that all operators run out of memory
    outcome: the operator reads at most four of them, and counts the others as foreign endpoints
    defense: controllers/release/observe
  - id: sec/219
    attacker: developer
    attack: scales such a Release to dozens of Pods, and requests a rollback, so that the operator runs out of memory
    outcome: the operator reads 50 Pods at a time, and keeps only what it needs of them
    defense: controllers/release/observe
  - id: sec/222
    attacker: tenant
    attack: creates 188 PodDisruptionBudgets with a percentage of a million digits, so that all operators run out of memory
    outcome: the caches keep no long text from any field
    defense: controllers/release/caches
  - id: sec/232
    attacker: author
    attack: proposes a change whose page takes more memory than the server has
    outcome: each page has limits for what it reads and writes. People can only reject a larger change there
    defense: internal/client/pages
    residual: "many large Releases slow down the lists of the whole cluster: docs/operations/web-ui.md"
  - id: sec/970
    attacker: tenant
    attack: creates a small Helm release Secret whose YAML aliases expand to hundreds of megabytes
    outcome: the webhook does not receive the Secret, and the operator does not read it
    defense: config/webhook
  - id: sec/971
    attacker: tenant
    attack: creates NetworkPolicies with 150,000 empty rules each, which the operator lists while a candidate waits
    outcome: the operator requests smaller pages, and reports the kind as unread if a single object is too large to decode
    defense: internal/server/paging; internal/server/memsize
  - id: sec/972
    attacker: tenant
    attack: puts hundreds of thousands of empty containers into a dry run, a ControllerRevision or a stored hook
    outcome: the data is rejected before it is decoded, and no webhook fails open because of it
    defense: internal/text/jsonsize; controllers/webhook

- rule: Tenants cannot delay other tenants' promotions and rollbacks.
  attacks:
  - id: sec/79
    attacker: tenant
    attack: creates hundreds of Releases, so that admission policies slow down the API server
    outcome: the cost of a request does not depend on the number of Releases and ApprovalPolicies
    defense: policies use one ReleaseIndex per namespace as their only parameter; test/celcost
    residual: a namespace can have 2,048 Services of Releases, and further Releases wait
  - id: sec/80
    attacker: tenant
    attack: slows the API server down, so that the self-test fails and stops all promotions
    outcome: "a timeout is not a failed test: one promotion waits and tries again, and others continue"
    defense: controllers/selftest
    residual: after 5 minutes without a result, promotions stop until there is one
  - id: sec/100
    attacker: tenant
    attack: creates two ApprovalPolicies without a common open window, so that the operator searches for one for minutes
    outcome: the search stops after 3,000 windows and continues later, and schedules such as February 30 are refused
    defense: internal/approval
  - id: sec/120
    attacker: tenant
    attack: changes hundreds of large Releases all the time, or makes their Pods fail, to delay the Releases of other tenants
    outcome: the Releases of one namespace use at most half of the operator's workers, whatever their priority, and other namespaces do not wait for their writes
    defense: controllers/release; controllers/release/caches
    residual: people who own several namespaces can keep most workers busy for a while
  - id: sec/124
    attacker: tenant
    attack: creates a Release whose Pods have the highest priority, so that Kubernetes evicts the operators and rollbacks stop
    outcome: no class that a cluster defines is higher than that of the operator and the webhook, and a quota denies the system classes
    defense: config/manager/priority.yaml; config/samples/priority-quota.yaml
    residual: without that quota, a Pod of a system class preempts Countersign, like any application
  - id: sec/148
    attacker: policy owner
    attack: creates policies with thousands of seats, so that every decision takes minutes
    outcome: if the policies of a namespace are together too large, nobody can approve there, and the operator does not evaluate them
    defense: internal/approval
  - id: sec/169
    attacker: policy owner
    attack: requires checks in the namespace of the self-test, so that the gate seems broken for everybody
    outcome: policies do not apply to the self-test
    defense: controllers/webhook
  - id: sec/181
    attacker: policy owner
    attack: covers a namespace with 30 policies that need 32 people each, so that the operator has no time for the checks of other tenants
    outcome: the time for a decision does not depend on how many people and groups the policies need
    defense: internal/approval
  - id: sec/238
    attacker: developer
    attack: approves or changes many Releases at once, so that the rollback of another one gets no worker
    outcome: each step and each retry of a rollback comes before all votes and changes. Releases of one priority take turns
    defense: controllers/release
    residual: a rollback waits for a free worker, and for other Releases that fail. Releases that keep failing can delay the promotions of their own namespace

# Reviewers who did not know the code tried these on real clusters, without success. Each attack that
# worked is above, or among the accepted risks of the threat model.
attempts:
- attacker: developer
  attack: applies another selector to the Service by forced server-side apply, as field manager `countersign`
  outcome: refused
- attacker: developer
  attack: changes `ipFamilyPolicy` and `internalTrafficPolicy` of the Service
  outcome: refused
- attacker: developer
  attack: sets `sessionAffinity` for 24 hours and `trafficDistribution` before a rollback
  outcome: the traffic follows the rollback
- attacker: developer
  attack: changes a Secret of type `helm.sh/release.v1`, which the operator does not cache, between two votes
  outcome: a new candidate needs new votes
- attacker: author
  attack: names a missing Service, sets the history limit to 0, and gives Pods an hour to end
  outcome: rolled back within 47 seconds
- attacker: developer
  attack: deletes a Service with `--cascade=orphan`, to leave its EndpointSlice to a later Release
  outcome: only approved Pods answered
- attacker: developer
  attack: keeps the EndpointSlice of a preview terminating during a rollback to an older revision
  outcome: rolled back within 10 seconds
- attacker: developer with write access to Endpoints
  attack: lets Kubernetes mirror Endpoints with forged labels before a Release names the Service
  outcome: the Release stalls and names them
- attacker: policy owner
  attack: loosens the policy during a veto
  outcome: the veto and the digest stay
- attacker: approver
  attack: completes the quorum after the keys were replaced as compromised and the leader changed
  outcome: refused
- attacker: developer with write access to EndpointSlices
  attack: adds endpoints to the preview Service, to stop a rollback to an older revision
  outcome: rolled back within 5 seconds
- attacker: developer
  attack: deletes the preview Service again and again during such a rollback
  outcome: rolled back within 5 seconds
- attacker: developer
  attack: puts a finalizer on a pending Pod of an unapproved revision, to block the next promotion
  outcome: promoted within 16 seconds
- attacker: GitOps account
  attack: deletes the namespace, creates it again, and applies the Release with its old votes
  outcome: refused
- attacker: tenant
  attack: keeps all operators from running while a revision fails
  outcome: rolled back within 20 seconds of their return
- attacker: developer
  attack: scales the Release between 2 and 3 replicas for 30 seconds during a rollback to an older revision
  outcome: rolled back within 24 seconds
- attacker: author
  attack: names `..` as the adopted Deployment
  outcome: refused
- attacker: author
  attack: writes a number above 2^53 into the template of the Release
  outcome: refused
- attacker: approver
  attack: switches `spec.paused` on and off while another person votes and aborts
  outcome: both requests worked
- attacker: approver
  attack: resets `managedFields`, and writes the status by forced server-side apply
  outcome: refused
- attacker: author
  attack: leaves out required checks by replace, patch and server-side apply
  outcome: refused
- attacker: namespace admin
  attack: binds role `countersign-release-approver` to their own account, and deletes the ReleaseIndex
  outcome: refused
- attacker: namespace admin
  attack: creates ControllerRevisions with 460,000 empty containers each
  outcome: rolled back within 4 seconds
- attacker: namespace admin
  attack: creates Services with selectors of 1.1 MB
  outcome: rolled back within 5 seconds
- attacker: policy owner
  attack: stops a rollback by a change freeze, `Deny` and contradictory policies
  outcome: rolled back within 3 seconds
- attacker: policy owner
  attack: gives an approver another name in `people`
  outcome: refused
- attacker: rogue approver
  attack: requests restarts again and again while the Pods of the active revision fail
  outcome: rolled back within 5 seconds
- attacker: rogue approver
  attack: sets `spec.paused` before the active revision fails
  outcome: rolled back within 4 seconds
- attacker: developer
  attack: deletes the Service of an active revision, and creates it again with another selector
  outcome: refused
- attacker: GitOps account
  attack: changes a ConfigMap of the Release
  outcome: one more approver is required
- attacker: tenant
  attack: gets the operators killed for their memory while the revision of another tenant fails
  outcome: the other operator rolled back
- attacker: developer
  attack: creates StatefulSets, ReplicaSets, CronJobs and debug copies of Pods with the labels of a Release
  outcome: refused
- attacker: approver
  attack: sends six vetoes at the moment of the promotion
  outcome: refused, because the promotion was recorded before
- attacker: author
  attack: uses break-glass, or reviews a use of it by a colleague
  outcome: refused
- attacker: tenant
  attack: uses the ClusterIP of another tenant's Service, or copies votes to a Release with the same name in their namespace
  outcome: refused
- attacker: policy owner
  attack: adds a user to a rule after a vote
  outcome: the vote no longer counts, and the status names the policy
- attacker: platform team
  attack: changes a CheckTemplate after a vote
  outcome: the digest changes, and a vote on the earlier one is refused
- attacker: developer
  attack: names a Service in an unapproved spec and writes it 50 times a second during a rollback to an older revision
  outcome: rolled back within 28 seconds
- attacker: developer
  attack: creates a ReplicationController with the labels of a Release, and a ReplicaSet that selects its Pods by `pod-template-hash`
  outcome: Pods refused, and none adopted
- attacker: tenant
  attack: floods the webhook with 40 parallel dry runs of 218 KB at the moment when a change window opens
  outcome: promoted within 0.1 seconds
- attacker: developer
  attack: names a Service with endpoints of an unapproved Pod in a Release
  outcome: only approved Pods answered
- attacker: approver
  attack: withdraws the only approval while a promotion waits for the webhook
  outcome: canceled
- attacker: developer
  attack: deletes Pods with `--cascade=foreground` and an object that blocks the deletion, during a rollback to an older revision
  outcome: rolled back within 42 seconds
- attacker: tenant
  attack: creates 40 ReplicaSets whose Pods always fail, during a rollback to an older revision
  outcome: rolled back within 16 seconds
- attacker: developer
  attack: deletes ConfigMap `kube-root-ca.crt` five times a second during a rollback to an older revision
  outcome: rolled back within 14 seconds
- attacker: author
  attack: applies an unapproved spec and deletes Pods while a Service selects both colors
  outcome: only approved Pods answered
- attacker: author
  attack: names the Service of another Release in the spec
  outcome: the promotions of the other Release continue
- attacker: developer
  attack: "creates a HorizontalPodAutoscaler with `maxReplicas: 1` for the Deployment of a color"
  outcome: refused
- attacker: author
  attack: changes the ports of an active Service, so that the web page shows no change
  outcome: refused
- attacker: author
  attack: replaces the copy of a ConfigMap of an earlier revision
  outcome: refused
- attacker: approver
  attack: withdraws a vote after the promotion
  outcome: the history still names the approver
- attacker: developer
  attack: asks Kubernetes to roll back the Deployment of a color, with the deprecated annotation
  outcome: refused
- attacker: author
  attack: adds the label `countersign.dev/routable` to the template of a Job check
  outcome: refused
- attacker: developer
  attack: leaves an unapproved Pod of a deleted Release terminating, for the next Release
  outcome: the promotion waits for it
- attacker: on call
  attack: copies the record of a ConfigMap's authors from another namespace
  outcome: recorded as an author
- attacker: developer
  attack: makes the original of a ConfigMap immutable and terminating before a rollback
  outcome: rolled back

# Defects of other release tools, and what Countersign does instead. A source names a tool and its
# issues. AR is Argo Rollouts, FL Flagger, KR OpenKruise Rollouts, KA Kargo, MAG manual-approval-gate
# and GL GitLab.
defects:
- id: D01
  defect: an abort did not roll back while the new color had missing Pods
  source: AR#2824, service.go
  outcome: the operator rolls back at once when the new color has no ready Pods, in every phase
- id: D02
  defect: the loss of a node's Pods canceled the analysis and promoted the release
  source: "AR#3724, #2931, #4604"
  outcome: if the candidate loses a Pod, it waits for a new one, and its checks and votes continue
- id: D03
  defect: scaling during the observation never reached the previous revision
  source: AR#3663
  outcome: scaling in any phase reaches both colors, and the release continues
- id: D04
  defect: an adopted Deployment was promoted without approval
  source: AR#4503
  outcome: the first release also needs approvals, and the Service keeps its Pods until the switch
- id: D05
  defect: a selector without the tool's key counted as a promotion
  source: AR#4750, bluegreen.go
  outcome: the operator restores a changed selector, and the change approves nothing
- id: D06
  defect: checks of the preview reached Pods of the previous revision
  source: AR#2488
  outcome: checks connect to the addresses of the candidate's Pods
- id: D07
  defect: the preview Service selected a revision without Pods
  source: AR#2641
  outcome: the preview selects the candidate only when all its Pods are available
- id: D08
  defect: load balancers did not know the new Pods at the time of the switch
  source: "AR#4834, #4772"
  outcome: a switch waits until the preview Service has all endpoints, and is complete when all Services have them
- id: D09
  defect: the old Pods were scaled down before the switch had any effect
  source: AR#2235, FL#1202, FL#1898
  outcome: the operator scales no Deployment down that a selector or an endpoint still uses
- id: D10
  defect: an outdated cache made the tool pause twice, lose a promotion or get stuck
  source: "AR#720, #4073, #4694"
  outcome: the API server refuses writes that are based on outdated reads, and the operator decides again
- id: D11
  defect: conflicting updates caused an endless loop
  source: "AR#3316, #4073"
  outcome: after a conflict, the operator retries without an event, and a release finishes even if others write all the time
- id: D12
  defect: a restart during a switch lost the progress
  source: AR, initial deploy
  outcome: after a crash at any point of a switch, the operator finishes it exactly once, or decides again if no traffic has moved
- id: D13
  defect: a recreated Service served both colors
  source: AR#71
  outcome: a recreated Service selects only the active color
- id: D14
  defect: scaling to zero or deletion left a selector without Pods
  source: "AR#4541, #83, FL revertOnDeletion"
  outcome: after a deletion, the active Pods keep their traffic, and a Release with zero replicas is deleted cleanly
- id: D15
  defect: after a rollback, the earlier Pods were never scaled down
  source: "AR#3304, #3242, #3836"
  outcome: after any series of promotions and rollbacks, exactly one color is scaled down
- id: D16
  defect: scaling between two phases changed the wrong color
  source: "AR#4302, #4200, #301"
  outcome: scaling changes both the candidate and the active revision, and needs no new votes
- id: D17
  defect: an autoscaler was recreated at its minimum, or left at zero
  source: "FL#1209, #1934"
  outcome: the candidate has at least as many Pods as the active revision before it gets traffic
- id: D18
  defect: a slow approval counted as a failure
  source: "AR#3843, #939, #1383"
  outcome: a release can wait for approvals for weeks without a failure
- id: D19
  defect: an approval also applied to the next revision, and a restart lost it
  source: FL gate.go
  outcome: each vote is for one digest, and is stored in the Release
- id: D20
  defect: approvers could change the number of required approvals, with another verb or subresource
  source: MAG SRVKP-12509
  outcome: approvers can write neither policies nor the status, with any verb
- id: D21
  defect: a proxy voted in a person's name
  source: KA, argo-cd#7689
  outcome: a ServiceAccount cannot vote, and neither can an impersonated user
- id: D22
  defect: a sync removed votes that people had made with kubectl
  source: Flux, ssa/patch.go
  outcome: a sync that removes annotations of kubectl succeeds, and the webhook keeps the votes
- id: D23
  defect: a sync reverted the selector after a switch
  source: GitOps
  outcome: a manifest with a selector does not move traffic, and the status names its writer
- id: D24
  defect: approvals were assigned to rules one by one, so that some rules never had enough
  source: GL#425759
  outcome: approvals are assigned with a maximum matching, which tests compare with all possible assignments
- id: D25
  defect: hooks after a release ran before it had traffic
  source: AR#771
  outcome: condition Released becomes True only when the newest revision has all traffic
- id: D26
  defect: an approval for another object counted
  source: "KA#2365, #6562"
  outcome: a vote is valid for one cluster, namespace, name and UID
- id: D27
  defect: scaling down removed more Pods than a PodDisruptionBudget allowed
  source: AR#4270
  outcome: the team's PodDisruptionBudget protects the active color, also after the other color is scaled down
- id: D28
  defect: users who could write EndpointSlices bypassed the selector
  source: CVE-2021-25740
  outcome: only Kubernetes itself writes endpoints for the Services of a Release
- id: D29
  defect: an autoscaler stayed disabled after a finalizer failed
  source: KR hpa.go
  outcome: the operator cannot change autoscalers, and never writes spec.replicas of a Release
- id: D30
  defect: a release was deployed although its change window had closed after the approval
  source: Octopus, Azure DevOps
  outcome: the operator checks windows and the age of votes again when it switches
