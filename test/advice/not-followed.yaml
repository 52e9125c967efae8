# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# The advice that TestAdvice does not follow, by reason. Each line is any part of one message that no other message has.

- noAdvice: Help, labels, verbs and names of commands.
  says: |
    list DIR
    kubectl countersign
    List the Releases of all namespaces
    Write the Release for the running Helm release shop, with checks of two routes
    Write the Release for rendered manifests, and choose its name
    Withdraw your approval or rejection
    withdraw shop
    Use break-glass for a Release that is named review
    List the changes of a quarter in namespace prod
    Run the CronJob shop-invoices now
    run shop --cronjob shop-invoices
    restore -A
    Allow promotions of Release shop again
    # * kubectl countersign *
    also work, such as --kubeconfig. To list them: kubectl options
    Name of the container. Defaults to the first one
    restore [RELEASE]
    Withdraw your vote on
    Use break-glass for
    use break-glass for
    use break-glass for it
    * *=TEXT
    use break-glass
    start the candidate now, and give up the automatic rollback
    withdraw your rejection
    create update patch
    create update
    run commands in approved Pods, with the verb debug on Releases
    delete a Release, and then use the names of its Services for any code
    delete deletecollection
    use the keys or the accounts in * or kube-system
    bind escalate
    change who has to approve
    remove the admission policies, restore a backup, or act as a node
    use the permissions that this report lists for *
    (run *, because run * *)
    this color has to run a stored revision, for a rollback or after its Deployment was deleted
    write Secret *: other clients changed it * times

- noAdvice: Explanations beside an advice.
  says: |
    is optional, so that the first promotion does not wait for it.
    the candidate keeps waiting until the next window opens
    It may have been deleted. The inbox has the current releases.
    The Pods of * are replaced, as with kubectl rollout restart. They keep their image digests
    No node reports it, and *
    The operator cannot see whether the active revision is healthy
    The operator then deletes the restored ReplicaSets that a Deployment in spec.workloads has adopted
    The Services select Deployment * with image *, and the operator changes nothing
    * * is missing, so new Pods cannot start
    Until then, calls between the workloads fail, because their Services have new addresses
    The original has changed too, so *
    The Release did not name it yet, or the webhook did not respond. That run does not count for *
    rolls back as soon as that is ready. A candidate keeps its votes
    The operator does not roll back while the previous revision is worse
    It starts again if the previous revision still fails after *
    clients with open connections to this Pod have to move to the active revision
    So open connections stay with the previous Pods until the observation period is over
    The operator replaces it
    The operator cannot repair it: *
    The operator leaves it running, because it lacks the status or the revision to compare
    The operator removes it from the Service, and terminates it
    With access mode ReadWriteOncePod, the next revision could not start (docs/concepts/comparison.md)
    restart while a newer template is failed, rejected or rolled back
    , unless only monitoring uses it
    . That makes spec.template blue/green

- why: They are about the flags or the environment of a process, which no ApprovalPolicy affects.
  says: |
    use an https URL without a path, such as https://countersign.example.com
    set --client-id, and --issuer to a URL with https
    the key for cookies needs at least * bytes. Create one: openssl rand -base64 32
    nothing to run; set --controller, --webhook or both
    --audit-max-size is *; write a size of at least 1Mi, such as 100Mi
    find the cluster: *; set KUBECONFIG or --kubeconfig
    Skipping namespaces without permissions. Restore their RoleBindings, and restart
    --logins has the entry *: *; use only letters, digits and ._/:=@-
    write the bucket's URL as https://HOST/BUCKET or https://HOST/BUCKET/PREFIX, without credentials
    the access key is incomplete: set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
    *; fix that, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
    * is not a list of channels; write each like this: *
    channel * in * needs one URL, in either slack or teams; write it like this: *
    * has * keys; use one, or up to * during a rotation, each on its own line
    --notify-url is not a URL; use one such as https://hooks.example.com/countersign
    --traces-endpoint * is not a URL; use one such as http://collector:4318/v1/traces

- why: They need a browser. No ApprovalPolicy affects the sign-in or the URL.
  says: |
    Try again in a minute.
    This browser did not begin the login, or it took too long. The browser has to allow cookies
    Sign in again. If that fails, send these details to the platform team.
    On a shared device, also sign out at your identity provider.
    There, run this on your own machine: kubectl countersign web
    Use the URL that kubectl countersign web has printed.
    Check the URL, or start from the inbox.
    If you wrote a long comment, shorten it.
    For a list, add ?namespace=NAME to the URL. Otherwise, use kubectl countersign.
    Sign in again to continue.
    The Countersign webhook does not respond. Ask the platform team, and try again later.
    Log in to the cluster again, and restart kubectl countersign web.
    Send these details to the platform team.
    Try again in a minute. If that fails, send these details to the platform team.
    Choose 1 to * releases in the inbox.
    The version is tested again, and promoted without new approvals
    Use this if the cause was outside the candidate. It is tested again, and needs new approvals

- why: They need a Git host or signed attestations, which neither sample policy requires.
  says: |
    codeReviews names no reviewers: add accounts or teams
    verifies the email addresses of committers, add --trust-commits
    --ticket-url * lacks {id}. Write it like https://jira.example.com/browse/{id}
    --team * has no members that the token can see. Write it like acme/reviewers
    so only reviews by the first * count. Use smaller teams
    or limits the rate of requests. Run attest again later
    so no review counts; upgrade to GitLab 18.5 or later
    only bots wrote and merged it. If developers cannot control them, name them with --bot
    * Install Git, and run attest in a checkout, or name one with --checkout
    Actions or GIT_DEPTH: 0 in GitLab CI, or run: git fetch --unshallow
    no commit touches --path *. Write it relative to the root of the repository
    cosign or in a KMS, let cosign sign the output of --statement
    --name and --output have no effect, because the command prints no ConfigMap Remove them
    --namespace has no effect, because the attestation of an image is valid in every namespace Remove it
    --name * is not a valid name for a ConfigMap. Use lowercase letters, digits, dots and hyphens
    kubectl countersign attest --key FILE --image IMAGE@sha256:DIGEST
    Write IMAGE@sha256:DIGEST with the digest that your build printed
    the oldest * ConfigMaps with attestations, because it reads only *; delete some
    each approver with their Git accounts, as in github:alice#583231
    its type is not *; with cosign, use --statement instead of --predicate
    ask another person to approve it
    ask the platform team to add this person with all their accounts
    apply the active revision, then release fewer changes at a time
    the attestation lacks the commit of the active revision, so revert with a new commit in Git
    to list a controller that writes it in spec.trustedAutomation
    could be one of the reviewers; ask the platform team to add it
    can match. Write the digest, as in NAME@sha256:<64 hex digits>
    *. Let the pipeline apply the output of: kubectl countersign attest --key KEY *
    policy * requires. Add one to its pull request, and attest again
    no attestation names the tag of image *; write its digest, or attest it as NAME:TAG@sha256:DIGEST
    the attestations of * disagree about its commit or repository; delete the older one
    requirements.attestations with publicKeys, images and manifests: true
    codeReviews.accounts has *, but a username can change; add the numeric ID, as in github:alice#583231
    codeReviews.teams has *; write it in lower case and with its host, as in github:acme/reviewers
    person, ask the platform team to add the account to spec.people
    spec.people; if that is a person, ask the platform team to add them
    The list omits *, which an approval also covers. To see them, run in that repository: git log *
    To see *: *
    Let the pipeline attest it, and apply its ConfigMap
    its whole selector: kubectl patch service * --type=json -p '*'
    it has no namespace. Add --namespace
    pre-promotion Job * matches several Jobs. Use a longer name in its jobRef

- why: They are about an audit archive or its bucket, which no ApprovalPolicy affects.
  says: |
    unknown output format *: use *
    exactly one directory is required Usage: kubectl countersign audit *
    it afterwards: kubectl countersign audit list DIR -n NAMESPACE
    belong to no Release. Omit --release to see them.
    --confirm is for an export from the cluster: omit it, because the operator knows what its bucket has
    unknown kind *: use *
    * is not a date: write it like 2027-12-31 or 2027-12-31T18:00:00Z
    a Release with an epoch, or the number of a record, is required Usage: kubectl countersign audit *
    countersign audit export DIR --confirm, or to raise audit.maxSize
    Ask the platform team to fix the bucket, or to raise audit.maxSize
    the bucket has no records at this URL Use the URL of the operator's flag --audit-bucket
    names to the URL, and export each chain into its own directory
    records Restore the missing files, or export into a new directory
    operator's namespace with --system-namespace, or upgrade Countersign
    the cluster has no records Check the operator: kubectl countersign doctor
    List all events: kubectl countersign audit list DIR --kind all
    * belongs to no namespace, so --namespace cannot select it Remove that flag
    the directory has no records Create an archive: kubectl countersign audit export DIR
    Auditors find earlier versions in the AuditRecords: kubectl countersign audit export DIR
    export the records, configure a bucket, or raise audit.maxSize
    kubectl countersign audit export DIR --confirm

- why: They are comments and errors of init, which reads manifests and changes nothing.
  says: |
    name either a Helm release or a file Usage: kubectl countersign init (HELM-RELEASE | -f FILE)
    cannot read the Secrets of Helm: * Pass the output of helm template to --filename instead
    another namespace, or pass the rendered manifests to --filename
    Each check tests one workload, so add checks for the others too.
    passes. For checks that expect 200 to 299, use init --route /PATH.
    the manifests have no workload in namespace * Set --namespace to one of these: *
    manifests to --filename, and set --namespace to one of these: *
    If the others run elsewhere, run init again with --namespace.
    # The workloads name this namespace. Remove it if Helm or Kustomize sets the namespace. namespace: *
    and for every revision, add it to spec.prePromotionJobs: - {*}
    If a hook has to run before the approval, such as a backup, name it in immediateHooks instead.
    If a Job gets a new name with each upgrade, replace the end of that name with *.
    before the approval, add this to the spec: immediateHooks: [*]
    lack. If a pre-promotion Job creates an object, list it as live:
    cannot read the Secret of the Helm release: *. Pass the output of helm template to --filename
    init writes checks for at most * routes: remove some, and add them to the Release yourself
    no Service has a plain HTTP port for route *: remove --route, and write the check yourself
    approval. If that is harmless, add startBeforeApproval: true.
    This Service no longer reaches Deployment *. If only monitoring uses it, remove this entry.
    Correct the targetPort of this Service. No container of * declares that name.
    Rename the Deployment, or give each its own Release.
    If the earlier image can always use that data, add reversibleImages: true.
    version. If it is a stateless server, choose BlueGreen, and see *.

- why: The webhook answers first, so they appear only if it is down or bypassed. The tests of the admission policies produce them.
  says: |
    You cannot write who changed * *: remove the annotation * from your manifest
    the rule names no approvers: add users or groups
    reviews.countersign.dev/* and their signatures from the manifest
    only once in a request: run a separate kubectl annotate for each
    You cannot use or review a break-glass and change the spec in one request: apply the change first
    do not use it, ask the platform team for a personal identity
    bytes and a reason of at most 512 bytes, all in one line: run
    waits for a review*: check it with kubectl describe release *
    of Release *, because no ApprovalPolicy covers namespace *: ask the platform team for one
    request of *: ask the platform team to run kubectl get mutatingwebhookconfiguration countersign
    annotation countersign.dev/break-glass or countersign.dev/review instead
    which is the limit: ask one of their owners to remove theirs
    annotate countersign.dev/break-glass or countersign.dev/review instead
    current state of Release *: *check it with kubectl describe release
    state of Release * (*): *check it with kubectl describe release
    countersign-release-owner to set countersign.dev/leave with personal credentials
    webhook is down, add countersign.dev/rollback-by- to your command
    Release waits for it: check it with kubectl describe release
    break-glass, review, rollback, reinstate, abort, retry or restart
    receipts.approvals.countersign.dev/* and comments.approvals.countersign.dev/* from the manifest
    You can send only one vote in a request: run a separate kubectl annotate for each
    request: apply the change first, then vote on the new candidate
    do not use it, ask the platform team for personal credentials
    the current candidate first, with kubectl describe release * -n
    on Release *, because no ApprovalPolicy covers namespace *: ask the platform team for one
    vote of *: ask the platform team to run kubectl get mutatingwebhookconfiguration countersign
    annotation countersign.dev/approve or countersign.dev/reject
    The Release has 32 votes, which is the limit: ask a person who voted to withdraw
    only Countersign may: to vote, annotate countersign.dev/approve
    control characters or line breaks: write a shorter one in one line
    countersign.dev/approve=DIGEST, as kubectl describe release * shows
    author of Release *: ask the platform team to run kubectl get mutatingwebhookconfiguration countersign
    authors of Release *: ask the platform team to run kubectl get mutatingwebhookconfiguration countersign
    only Countersign may: remove the annotation from your manifest
    The webhook's account can only record deletions in a Release: use your own account
    because it chooses what its Pods run: change the template instead, or roll back its Release

- why: They need a damaged, stopped, restricted or removed installation, and the rows share one that works.
  says: |
    the approval gate is broken: fix the checks that are marked fail
    Install it again, or first run: kubectl countersign leave * -n
    something else, first release a version without it in spec.services
    manifest, and try again when the webhook of Countersign runs
    16 ports, and try again when the webhook of Countersign runs
    Install this version of Countersign again (docs/operations/recovery.md)
    Delete it, then install this version of Countersign again: kubectl delete * *
    with kubectl get pods -A -l app.kubernetes.io/name=countersign
    the Helm value watchNamespaces, or remove them from the policy
    a cluster administrator to restore the Release from a backup
    who changed it. For details, see docs/operations/recovery.md.
    not verified *: *; to see its Pods: kubectl get pods -n * -l app.kubernetes.io/component=webhook
    log: kubectl logs -n * -l app.kubernetes.io/component=webhook
    after which every Release that uses Secrets needs new approvals
    be recast: kubectl annotate configmap * -n * --overwrite *=*
    *; create a new key, after which all votes must be recast: kubectl delete configmap * -n *
    * Nothing has changed. Repeat the command.
    its time is in the future; fix the clocks of the control plane, then withdraw it and cast it again
    the operator has not processed the latest spec yet Wait for it: *
    Install it, or choose another cluster: kubectl config get-contexts
    * Log in again, then check your user: kubectl auth whoami Details: *
    restore the webhook (docs/operations/recovery.md) Details: *
    another user or controller changed the object at the same time Run the command again Details: *
    cannot reach the API server: * Check the connection: kubectl cluster-info
    Start it, or uninstall Countersign. Then repeat this command
    namespace to the Helm value watchNamespaces. Then repeat this command
    no usable cluster configuration: * List your contexts: kubectl config get-contexts
    no usable namespace: * Set the namespace with -n
    the operator has not responded Check that it runs: kubectl get deployments -n countersign-system
    earlier request to reinstate this version Check that it runs: *
    read the operator's log, or add the label
    Check that the operator is running: kubectl get deployments -n countersign-system
    check that the operator is running: kubectl get deployments -n countersign-system
    may show less than you approve. Install version * of the plugin
    Ask the platform team to read the operator's log, and to check the label *
    Delete the Release and create it again
    Do not drain nodes until the webhook works again
    Check that the webhook and the admission policies of Countersign are installed
    If the operator does not replace it, find out what changes the Pods: kubectl describe pod * -n *
    the MutatingWebhookConfiguration * is missing or has no webhooks; apply config/webhook
    * is not a namespace name; list names without wildcards, such as shop,billing
    its RoleBinding with helm upgrade, and to restart the operator
    the platform team to add it to the Helm value watchNamespaces

- why: They need a restore from a backup.
  says: |
    --all-namespaces takes no name Usage: kubectl countersign restore -A
    Check that these revisions come from your backup, then add --yes
    ApprovalPolicy of namespace * (docs/operations/recovery.md).
    whose Pods belong to Release *. Restore it as the backup has it.
    --selector '!*'. Or restore the backup into another namespace.
    You cannot confirm a restore together with a spec. Remove the annotation * from the manifest.
    kubectl countersign restore * -n *
    Release without an active revision can be restored. Details: *
    A manifest cannot confirm a restore. Remove the annotation * from it, and run: *
    If these objects come from your backup, run: *

- why: They need Helm, Argo CD or Flux with a chart of their own.
  says: |
    * use: change the original instead, with kubectl edit * * -n
    kubectl prune it: ask for ClusterRole countersign-release-owner
    another Secret has the name *; delete it, or rename the Job
    ClusterRole countersign-release-owner, or undo it with helm rollback
    spec.services. Otherwise give each Deployment a Service of its own.
    names. If you want both Releases, give them different labels *.
    in Helm 4 waits for the first approval. Omit it in that case
    applies no revert in that time. Put the Release into the last wave
    remove spec.paused from the manifest, and do not sync with Replace
    all have started: kubectl rollout status deployment -n * -l *=*
    the earlier version: helm rollback can fail on a kept object
    same entry to the Release in your manifests, and deploy again.
    If * also matches another hook, use a longer name: a jobRef runs only one Job.
    If the end of its name changes with each upgrade, replace that end with *.
    reconcile.fluxcd.io/requestedAt=* reconcile.fluxcd.io/forceAt=*
    kubectl patch release * -n * --field-manager=* --type=json -p '*'
    with helm.sh/resource-policy=keep, or turn off pruning for it
    Unless you are uninstalling, change that entry of the Release
    it. To remove the application: kubectl delete release * -n *
    that uses it. Save its data now. When it is gone, apply again
    revision, name it in spec.prePromotionJobs or spec.immediateHooks
    For that, turn it into a Job
    it, ask the platform team for an exception in spec.unmanagedWorkloads
    name a post-upgrade Job in spec.checks.postPromotion[].jobRef
    * is a hook that no Release can hold, so *. Turn it off, or *
    or in spec.immediateHooks if it has to run before the approval
    the deployment tool deleted it early: rerun the upgrade or sync
    * Jobs and checks reference a hook; combine some, because the limit is *
    * names a hook with more than * KiB; move its scripts to a ConfigMap
    If the chart has such a Job, compare its name, and run the upgrade or the sync again
    If that upgrade has failed, run it again
    *. If nothing needs it, delete it
    : kubectl delete * * -n *
    Unless your chart still has it, delete it: kubectl delete service * -n *
    It still gets traffic. To keep it, list it in spec.services.
    Check the chart for routes, Roles, NetworkPolicies, and workloads that no Release names
    Name it in a jobRef in spec.prePromotionJobs, or remove it
    A Service gets new ports only with a promotion. Refer to the port by a name that both revisions have
    If that Job is left from an earlier upgrade, delete it, and run the upgrade or the sync again
    Apply the earlier manifests too, for example with helm rollback
    replace jobRef with a command or a job.template, and disable the Job
    version. Add pre-upgrade to its annotation *, or remove the entry
    no approval could cover it. Annotate it with *: PreSync, or *
    pre-promotion Job runs one. Remove its completions and parallelism, or *
    ServiceAccount and its roles (delete policy before-hook-creation), or *
    the new version, move its entry to spec.checks.postPromotion

- why: They need a server that a check queries, or Pods that respond.
  says: |
    the server returned *; ask the platform team for a longer periodSeconds
    CheckTemplate * has no api any more; ask the platform team to restore it
    Secret * does not exist, but headersFrom uses it; ask the platform team to create it
    Secret * is not meant for headersFrom; ask the platform team to give it the label *=true
    a value in Secret * has several lines; ask the platform team to correct it
    the check has no type; set http, tcp, grpc, readinessProbe, prometheus or templateRef
    tls cannot verify the certificate; set ca and serverName, or insecureSkipVerify: true
    * * does not exist, but tls.ca uses it; create it
    bodyMatches is not a valid regular expression; use RE2 syntax
    query; use a range of at least four scrape intervals, such as [5m]
    Prometheus has no data about the tested Pods yet; scrape them with a PodMonitor, or set dataQuery
    address is not a URL; use http://<service>.<namespace>.svc:<port>
    CheckTemplate * has no prometheus any more; ask the platform team to restore it
    CheckTemplate * does not exist; ask the platform team to create it
    Secret * does not exist, but secretRef uses it; ask the platform team to create it
    Secret * has no credentials; ask the platform team to add the key token, or username and password
    the query has no result; if that means zero, add to the query: or vector(0)
    the result is neither a vector nor a scalar; use a query that returns one number
    the platform team for a CheckTemplate with valid credentials
    Prometheus cannot parse the query (bad_data); fix it
    the response of * is larger than * KiB; use a query that returns less
    address does not name a Service; use http://<service>.<namespace>.svc:<port>
    Service * has no cluster IP; use a Service with one in address
    the response has too many fields or list items; use a query that returns less
    uses this port, list the other ports in spec.services[].ports
    Fix the port of the check
    timeoutSeconds and periodSeconds in the check or its CheckTemplate
    its CheckTemplate does not exist; ask the platform team to create it
    its CheckTemplate is not of the kind api; ask the platform team to correct the policy
    Look for a cause that both revisions share, such as a database

- why: They appear only at a limit of size or number, and the advice is to stay below it.
  says: |
    64 KiB, so the operator might fail to update it: remove some
    Service * cannot be larger than 64 KiB, because *: remove labels, annotations or field managers
    Service * has * addresses, and the limit is 64: move the others to another Service
    The metadata of * * is larger than 384 KiB: remove labels, annotations or owners
    Release * uses it: remove labels, annotations or field managers
    Service * has * labels, and the limit is 256: remove some
    template of the Release, or imagePullSecrets of the ServiceAccount
    Pod * has * labels and * annotations, and the limit is 256 of each: remove some
    * has * annotations, and the limit is 256 beside those of countersign.dev: remove some
    KiB: name groups instead of users, or write several policies
    exceed 64 KiB, so Kubernetes might fail to update it: remove some
    is too large. Remove labels and annotations
    has * labels, but only * are allowed. Remove some
    has * KiB, but only * KiB are allowed. Remove labels and annotations
    the limit. First get the current candidate approved. Details: *
    has more than 1,000 items. Remove the status from the manifest.
    stop all releases, set spec.changeFreeze of an existing policy.
    large values into ConfigMaps, and remove unused annotations.
    status, and the limit is *. Move long lists into ConfigMaps.
    the limit. Delete unused Releases, or use another namespace.
    is the limit. Ask one of their owners to withdraw. Details: *
    including those in its status and in metadata.managedFields.
    the revision has more than * tickets or images; split it into smaller releases
    It has too many Pods or EndpointSlices to compare them all. Delete unused Pods, and try again
    without a Release in namespace *. Delete unused Pods, and try again
    The changes are too large for this page. Review and approve them with kubectl countersign
    may read Secrets can see them: kubectl describe secret * -n *
    the number * is too large to be exact in JSON; write one from -* to *
    and the limit is * KiB; shorten its bodies, queries and scripts
    only *; combine some of them, or add some to spec.config.live
    *.spec has * containers, but only * are allowed; move some to other Pods
    * has * KiB, but only * KiB are allowed; move large values into ConfigMaps
    it has more than * KiB or * JSON objects; move large values into ConfigMaps
    *; move long lists into ConfigMaps
    Remove some
    it uses * ConfigMaps and Secrets, but the operator can snapshot only *; combine some of them

- why: They need Pods or Jobs that fail, or a shortage of capacity. A simulated Pod always starts and succeeds.
  says: |
    Its liveness probe may have failed: kubectl events -n * --for pod/*
    it did not finish within job.timeoutSeconds (kubectl logs * -n *)
    kubectl logs * -n * -c *
    back up its data now. Then apply a version with another claim
    Both colors need it at the same time, so use the access mode ReadWriteMany, or an ephemeral volume
    Add a node for each candidate Pod, or remove hostPort and hostNetwork
    promotion. Afterwards, the rule applies to each color on its own
    With spec.previewReplicas: 1, the other Pods start only after the approval
    . To see what was wrong: kubectl events -n * --for pod/*
    Deployment * to finish its rollout (or adopt it as it is: kubectl rollout pause deployment/* -n *)
    To deploy a newer image, use a new tag or its digest
    without that, add previewReplicas: 0 to the spec of the Release
    Add the digest, as in NAME@sha256:<64 hex digits>
    add the digest to the image, or find the cause
    kubectl describe jobs,pods -l * -n *
    *, or find the cause: *
    To stop it, abort or apply a fix, and run: kubectl delete pod -n * -l *=*
    Kubernetes cannot create its Pod. To see why: kubectl describe job * -n *
    . If that container waits for this Job, add it to the Job's skipInitContainers
    add revisionServices: true to the spec of the Release
    give its workload the strategy InPlace, and add previewReplicas: 0 to the spec of the Release
    If the namespace denies traffic by default, apply Countersign's config/network/allow-checks.yaml
    Another Job has the name that the operator needs. Delete it: kubectl delete job * -n *
    labels that it selects from job.template.metadata.labels of * *
    stops the Pods or deletes the Jobs (kubectl get events -n *)
    kubectl logs job/* -n *
    Job * did not finish within *. Fix the cause, or increase job.timeoutSeconds. *
    Job * cannot run its test* (kubectl describe job * -n *)
    revision still fails * after that began. To roll back now: *
    Fix what the check reads, apply a revision with another check, or roll back
    The revision has not failed, so the operator waits for Kubernetes. To roll back now: *
    Promote a new revision, or roll back
    There is no previous revision for a rollback. Apply a fixed template
    roll back automatically. Apply a fixed template, or roll back: *
    Add capacity for both colors
    Or set spec.previewReplicas
    Old Pods in * serve until the new ones are ready. Check the Pods: *
    To release a fix instead, first withdraw the request: *
    Restore the original, or withdraw the request: *
    Check its Pods: *
    To roll back anyway: *
    The rollback waits, because the previous revision *. Check its Pods: *
    To release a fix instead, apply it. An approver can then end the observation: *
    Apply the template that you need
    The Deployment of the previous revision was modified or deleted. To deploy it again: *
    version automatically. If that version was better, reinstate it: *
    The operator cannot roll back, because there is no previous revision. Check the active Pods: *
    apply another revision
    spec.scaleDownDelaySeconds. To accept that, set spec.keepPreviousPods: true
    To move them now, and lose the warm standby: kubectl delete pods -n * -l *
    ports. Change the template of the Release, and get that approved
    The API server rejects a write of the rollback. Fix the cause, and the rollback continues: *
    *. The operator could not roll back. Apply a fixed template
    kubectl get pods -n * -l *=*
    kubectl get pods -n * -l *
    image * has no digest; pull it from a registry, or name it by its digest

- why: They need another controller, such as an autoscaler, cert-manager or an admission webhook.
  says: |
    platform team to allow them, or remove spec.revisionServices
    of container * in * *. Ask the platform team to fix that rule
    Or approve each renewal, which costs one more approver, with this in spec.config of the Release: approveEachValue: [*]
    Or let the Pods read the original, which costs one more approver: live: [*]
    with rules: trustedAutomation: [{user: *, may: [RotateSecrets]}]
    spec.config.approveEachValue, because the policy promotes no change by a controller
    Give the Secret a new name, because the policy does not let approved, fixed values begin to rotate
    To let the values rotate, create a new candidate, for example with an annotation in the Pod template
    Set it once: kubectl scale release * -n * --replicas=*
    Remove that field, or make Release * its scaleTargetRef
    Set spec.replicas in the Release, and make Release * its scaleTargetRef
    Give it an External or Object metric with an AverageValue target
    Or keep the idle color small with spec.previewReplicas
    a rollback to it can fail. Restore the original
    new Pods cannot start. Promote a new revision, or restore the original
    Developers have to release a version with the new values before the old ones expire

- why: They need an application that runs before its Release, or that leaves it.
  says: |
    Release * from your manifests, or the next apply creates it again.
    Add it to start these objects, or install Countersign again and get them approved
    Service. Write workloads: [{name: *}] instead of spec.template.
    * has no effect; add the namespace to spec.namespaces
    *.until is more than 14 days ahead; write an earlier time
    protected Create the Release from your manifest, and repeat this command
    * The application still serves. To continue: kubectl countersign leave * -n *
    * When its Pods are available, finish with: kubectl countersign leave * -n *
    * of StatefulSet *: * See why: kubectl describe statefulset * -n *
    administrator deletes it with: kubectl countersign leave * -n *
    would select none of your Pods: add their labels to its selector
    CronJob * is deleted, so apply its manifest again: *
    approval Get them approved, or apply the active version again: *
    the pre-promotion Job * still runs Wait for it, or delete it. Then repeat this command
    you are not allowed to * in namespace * Ask an administrator to run this command, or: *
    Kubernetes could not start the Pods of * Remove the cause, and repeat this command Details: *
    countersign-policy-viewer, or to run this command Details: *
    exceptions Correct their template, and repeat this command Details: *
    namespaces: kubectl patch approvalpolicy * --type=merge -p '*'
    you are not allowed to end the protection of Release * Ask an administrator to run: *
    Create the Release from your manifest, and repeat this command
    Create the Release from your manifest, and see what it waits for. Then repeat this command
    Give * a Service of its own, or labels that the Services of the Release do not select
    Delete it, or rename the workload
    Change only the security settings in the first revision, and release other changes afterwards
    Recreate it, unless it was deleted on purpose
    Approve the candidate before its next run
    (no rollback is possible: name the Deployment that serves now in spec.workloads)
    Add the selector to its manifest again
    that matches only one of them, or remove it from spec.services
    and use labels of the current Pods: kubectl edit service * -n *
    spec.workloads, or give the Service a selector that matches only those Pods

- why: They need a StatefulSet, which the application of the rows lacks.
  says: |
    Unless you are uninstalling, create it again: its Pods then return with the active revision
    which cannot have its volumes; write job.template instead
    If the Pods set that label themselves, remove the Service from spec.services
    Remove fewer replicas, or accept that first: kubectl scale statefulset *
    Write RollingUpdate, or leave it out of the Release
    Remove the partition, or leave it out of the Release
    Keep the earlier selector until a promotion has replaced those Pods

- why: They are the reference of events. Each repeats the advice of a status message.
  says: |
    For details: kubectl describe release NAME -n NAMESPACE
    Approve again, because the digest has changed: kubectl countersign approve NAME -n NAMESPACE
    approver. To see the missing approvals: kubectl get release NAME -n NAMESPACE
    again when it is allowed to: kubectl get release NAME -n NAMESPACE
    missing. To see the missing approvals: kubectl get release NAME -n NAMESPACE
    approvers. To see the missing approvals: kubectl get release NAME -n NAMESPACE
    current digest: kubectl countersign approve NAME -n NAMESPACE
    what the Job has changed. Then apply a new revision, or retry.
    Apply a fixed template, or ask the approver named in the message to withdraw the rejection.
    Apply a fixed template, as the message says. *
    crashed container: kubectl countersign status NAME -n NAMESPACE
    Otherwise, check the admission policies: kubectl countersign doctor
    workload, change the Release or the object in spec.workloads.
    Services. To find them: kubectl get services -n NAMESPACE -o wide
    Fix the cause in the message. The operator retries automatically.

- why: They only lead to more information, with a command that reads.
  says: |
    holds StatefulSet *: see what it waits for with kubectl describe release
    a Pod is missing. If that lasts, see why: kubectl describe statefulset * -n *
    Warning: * Details: kubectl countersign doctor
    usual. To see the result: kubectl countersign status RELEASE
    there are no logs, because the Pods are gone or have not started See why: *
    Release * has no candidate with Pods See its state: *
    ClusterRoleBinding to ClusterRole countersign-policy-viewer Details: *
    Watch the progress: *
    Release * has no active revision, so there are no Pods to restart See its state: *
    Requested Job *. Read its logs: kubectl logs job/* -n *
    * Details: kubectl countersign doctor
    Release * * Search all namespaces: kubectl get releases -A
    --contexts has an empty name List your contexts: kubectl config get-contexts
    creates one. To see what is active: kubectl countersign status
    Details: *
    * (*): * Details: *
    is being deleted. To see its finalizers: kubectl get service * -n * -o yaml
    wait for a review. Ask an approver to review them. Details: *
    . Details: *
    *:* Details: *
    kubectl get release * -n * -o wide
    You already sent this *. To replace it, change its text. See its effect: *
    kubectl get approvalpolicy * -o yaml
    the candidate of Release * is halted (*), so it accepts no votes See the next steps: *
    the spec of Release * is newer than the digest of its candidate Wait for the new digest: *
    has no digest yet Wait for the digest: *
    Release * has no active revision, so there is nothing to roll back See its state: *
    the operator does not run CronJob * yet See what it waits for: *
    kubectl describe deployment * -n *
    kubectl get events -n *
    kubectl describe * -n *
    Search all namespaces: kubectl get releases -A
    Release * is starting its Pods. Details: *
    kubectl get -n * -o yaml *
    This template is promoted, and has failed. Details: *
    This template is promoted, and is starting. Details: *
    *, and this template *. Details: *

- why: They are about the arguments or the prompts of the plugin, which no ApprovalPolicy affects.
  says: |
    --strict allows no warnings: fix the checks that are marked warn
    emergency. To approve it: kubectl countersign approve RELEASE
    To open the web UI: kubectl countersign web
    To write a Release for your chart: kubectl countersign init
    To check a Release: kubectl apply --dry-run=server -f FILE
    To abort the candidate and its checks: kubectl countersign abort RELEASE
    workloads are updated after the promotion Choose one of these: *
    no Pod of Release * has traffic yet For the logs of its candidate: *
    the active revision has no workload * Add --candidate, or choose one of these: *
    --watch requires the name of one Release Usage: kubectl countersign status RELEASE --watch
    a Release name, --selector or --all-namespaces is required Usage: kubectl countersign *
    --namespace and --all-namespaces are mutually exclusive Use only one of them
    Check the list, then add --yes
    Review the changes, then add the full digest of each candidate: --digest DIGEST
    Nothing is promoted yet. An author is unknown, so a second person must request break-glass too: *
    the decision did not reach every Release Fix the failures in the list, then repeat the command
    or add --partial to continue with the Releases that are ready
    the plugin changed nothing Fix the failures in the list, then repeat the command

- why: They are findings of doctor or missing permissions. An administrator follows them, and no ApprovalPolicy restricts that.
  says: |
    are missing. Ask an administrator for ClusterRole view there
    you are not allowed to list Pods in namespace * Ask an administrator for ClusterRole view there
    namespace *. Ask an administrator for ClusterRole view there
    count. Ask an administrator for a ClusterRoleBinding to ClusterRole countersign-policy-viewer
    ask an administrator to bind ClusterRole countersign-auditor to you, or to run this command
    if the operator runs in another namespace, set --system-namespace
    kubectl label namespace * *=true
    set requirements.podSecurity in an ApprovalPolicy, or enforce a level
    kubectl label namespace * pod-security.kubernetes.io/enforce=restricted
    ask an administrator to bind ClusterRole countersign-policy-viewer to you
    bind the approver role
    kubectl create rolebinding * -n * --clusterrole=countersign-release-approver --group=*
    unmanagedWorkloads.except of an ApprovalPolicy; see docs/user-guide/workloads.md
    remove each subject from its binding, and give it a role without this permission
    remove each subject from its binding, unless you trust it or Kubernetes needs it
    set * in an ApprovalPolicy
    remove unmanagedWorkloads.except and adoptions from that policy

- why: No test yet. The followed rows have the common mistakes, and each of these needs a further state, object or manifest.
  says: |
    or a restriction such as requirements, windows or changeFreeze
    only a CheckTemplate can have api: ask the platform team for one, and name it in templateRef
    secretRef: ask the platform team for one, and name it in templateRef
    write the status in quotes, such as "200"
    The spec or its configuration has changed since then. First apply the revision that was rolled back.
    write a quantity such as 500m or 128Mi
    write a whole number or a string
    write a single string
    name the image by digest, because a tag can move: write IMAGE@sha256:DIGEST
    kubectl countersign break-glass * --ticket INC-1 --reason "..."
    --verdict must be justified or unjustified Usage: *
    named review: kubectl countersign break-glass release/review
    Review this use of break-glass, then name its ID: *
    * used this break-glass or is an author, so they cannot review it Ask another person to run: *
    version. For an older one, apply its manifests and get them approved
    If * is broken, roll back instead, which also lets * start: *
    Add --yes if you want this
    .countersign-copy are reserved for snapshots: use another name
    * *: remove the annotation receipts.countersign.dev/config-authors from your manifest
    approved Job once, use kubectl countersign run * --cronjob NAME
    labels, or retry the candidate with kubectl countersign retry
    in spec.workloads of the Release instead, also to suspend it
    You cannot add endpoints to Service *, because *: create your own Service for them
    You cannot create Service *, because *: use another name
    give this address to Pods: select the Pods with spec.selector
    Services are in * and *: use an address outside of these ranges
    left it: create the Release again, and make the change there
    its Pods: change the Release instead, with kubectl edit release
    your identity to spec.trustedAutomation of the ApprovalPolicy
    would keep its old addresses: delete it, and create another one
    Deployment, and then use kubectl replace instead of kubectl apply
    Service in spec.services instead. This one ends with its Pods
    the selector, and add the Service to spec.services of Release
    Release * decides where its traffic goes: create another Service
    traffic: remove the Service from spec.services of Release * first
    annotation countersign.dev/epoch: write it together with the label
    * owns it: remove it from spec.services of the Release first
    configmap countersign-trusted-keys -n * countersign.dev/rotate=now
    This account of Countersign may send only dry-run requests: use your own account
    remove them, or change the Release with kubectl edit release
    Job relies on them: to remove the Pod, run kubectl delete pod
    API, because approvals cover them: change the Release instead, with kubectl edit release
    * instead, or let its template mount only those that it needs
    pod-template-hash: remove them from metadata.labels of the Binding
    remove metadata.labels and metadata.annotations from the Binding
    that template instead, or roll back with kubectl countersign
    annotation countersign.dev/restart-request from your manifest
    of a Release: remove them from spec.template.metadata.labels
    it without --cascade=orphan, and without the finalizer orphan
    changed *: remove the annotation receipts.countersign.dev/config-authors from your manifest
    another Job has this name, so delete that Job
    another Service has this name, so delete that Service
    team to create it, or use one of: kubectl get checktemplates
    is a * Service. List a Service from your own manifests
    . Use a Service of type ClusterIP, NodePort or LoadBalancer
    has the label *, so kube-proxy can ignore it. Remove the label
    both together. Remove metadata.ownerReferences from the Service
    * belongs to Release *. Name another one
    is not of the kind api. To require a test, use requirements.checkTemplates
    You cannot change the spec of a Release as the operator. Use your own account instead of *.
    is no active revision, delete the Release and create it again.
    countersign break-glass * -n * --ticket TICKET --reason REASON
    waits for a review. See the IDs in status.breakGlassReviews: *
    A policy requires CheckTemplate *, which does not exist: ask the platform team to create it
    Annotation * was kept, because * did not set it: to remove it, run *
    * If the last rollback was a mistake, reinstate that version: *
    You named *, which the last rollback did not replace. See its digest in status.rolledBack: *
    You cannot abort Release *, because it has no candidate. To roll back the active revision, use *.
    You cannot retry Release *, because it has no candidate. Apply the spec that you want.
    not failed. If it was rejected, ask the approver to withdraw.
    You cannot retry Release *. Change its spec instead (*).
    The comment on your earlier vote was removed. To comment on this vote, repeat it with *=TEXT
    You can comment only on your own vote, and the vote * belongs to *. Vote with your comment: *
    Countersign kept *, because a manifest or a patch withdraws nothing. To withdraw your own, run: *
    restart the Pods: kubectl rollout restart deployment -n * -l *=*. *
    spec.paused in Release *, or run: kubectl countersign pause * -n *
    copy. To suspend that copy: kubectl annotate cronjob * -n * *-
    Your approval would expire before the next change window opens. Repeat it after *.
    set the chart value people (docs/security/authentication.md).
    spec.adoptions. To list them: kubectl countersign doctor -n NAMESPACE
    space to record who changes it. Remove or shorten some of them.
    You cannot add * to Release *, because its * * belongs to Release *. Give it another name.
    Release *. Name another one, or remove it from that Release first.
    because Pods use it to reach the API server. Name another Service.
    ask the platform team for the verb update on it in namespace *.
    kubectl scale release * -n * --replicas=*
    '[{"op":"replace","path":"/spec/workloads/*/replicas","value":*}]'
    Your review needs the verdict justified or unjustified. Run: *
    request. Apply the change first, then wait for the new candidate: *
    The * * belongs to *. To * as yourself, run: *
    You cannot * Release * yet, because its current spec has no digest. Wait until it has one: *
    exception in spec.unmanagedWorkloads that allows the new Pods.
    in spec.workloads, or ask the platform team for an exception
    ask the platform team for an exception
    so *. To run the approved Job: kubectl countersign run * -n *
    * belongs to no Release yet, so *. Name it in spec.workloads of a Release, or *
    in spec.prePromotionJobs, unless spec.immediateHooks names it
    * belongs to no Release, so *. Name it in a jobRef in spec.prePromotionJobs, or *
    can run only Deployments, StatefulSets and CronJobs: use one of these, or *
    Countersign cannot review *: *. Correct that value.
    run: *
    first review the current candidate: *
    team for one. Existing policies: kubectl get approvalpolicies
    Release * cannot run image *, because policy * requires digests: write NAME@sha256:<64 hex digits>
    spec.api.query has a placeholder in the name *; use it only in a value
    application, but an apply of the same values keeps their author. Or *
    the platform team for an entry in spec.adoptions of the policy
    values, because the same ones keep their unknown author. Or *
    write it in one line
    ask another person
    its signature names no user, ticket or reason; write it again
    it has expired; remove it and write it again
    write <id>;justified;<comment> or <id>;unjustified;<comment>
    the next release waits for that review, so ask the owners of policy * to add a person to a rule
    policy * blocks all promotions, because its *: ask its owners to fix it
    the windows of policy * are closed, and none opens later: ask its owners to fix them
    vote with your own credentials
    ask a person whom a policy names
    let each author release their own change, one after the other
    apply the active revision, then apply the change again
    it does not approve or reject; write the digest of the candidate, with reject: before it to reject
    the same person rejects as *; withdraw the rejection so that this vote counts
    *; if a policy has added this user since the vote, withdraw it and cast it again
    ask the owners of the policies to fix them
    wait, or ask a person who may use break-glass
    remove those without an owner
    to vote again, run
    but no other user can approve: ask the owners of policy * to add people
    no user can satisfy policy *, because *: ask its owners to fix it
    no user can satisfy rule */*, because *: ask the owners of the policy to fix it
    spec.observationSeconds is *, which is too short for CheckTemplate *; write at least *
    name of the annotation with a minus sign to withdraw the vote
    write the whole digest of the candidate, with reject: before it to reject
    write the digest of the candidate just as it is shown, in lower case
    .schedule * has invalid characters; write five fields, such as 0 9 * * 1-5
    .duration is not positive; write one such as 8h
    Its newest revision is already promoted. To roll it back: *
    back, or end the observation, and then repeat this command: *
    you have rejected this candidate First withdraw your vote: *
    the active revision is marked irreversible, so a rollback can cause damage Roll back anyway: *
    Older versions need new approvals: apply one, and get it approved or use break-glass
    * Only if the rollback of * was a mistake: *
    through *. If that is harmless, set startBeforeApproval: true in *
    Ask the platform team to add the namespace to one of these: kubectl get approvalpolicies
    no user: ask the owners of the policy to add people
    They have to apply that revision again first.
    You rejected this candidate. Withdraw your vote before you approve it
    it has the text * from an AuditRecord; write the value that this text stands for
    , or add the object to spec.config.live
    The operator cannot read * *, which the template uses: *. Grant access*
    *.spec.*[name=*].image is *; add the digest, as in NAME@sha256:<64 hex digits>
    missing, and the Pod has several containers; write one of: *
    spec.checks.*[name=*] uses CheckTemplate * a second time; remove the check
    no container has one, or declares a TCP port; add one of these
    which only a precondition of a policy can do; remove the check
    the port number, or add the name to the ports of a container
    which never updates; mount the label with a downwardAPI volume
    container * in * mounts the label * with a subPath, which never updates; mount all of volume *
    for revision Services; list a Service from your own manifests
    NAME@sha256:<64 hex digits>, because a tag can be moved after the approval
    spec.workloads lists * * twice; remove one entry
    * * and * * would both get the workload name *; rename one of them
    *.spec.restartPolicy is *; write Never or OnFailure
    To remove it: *
    An approver can end it now, which gives up the automatic rollback: *
    (to start the candidate instead, withdraw the request)
    To withdraw the request: *
    Apply the spec and the configuration of the revision that was rolled back
    Remove it
    List both in the Release again, or let the Deployment run before you approve
    Fix the cause, or apply a fixed template
    block the operator. *. In a mesh, use a job or prometheus check
    Ask who created it, then delete it and remove any finalizers: kubectl delete * -n *
    not list it. Otherwise delete it: kubectl delete service * -n *
    Rename the Release or the workload, or delete the object if it is unused: kubectl delete * * -n *
    Delete it: kubectl delete * -n *
    If your manifests have no such jobRef, remove it: kubectl edit release * -n *
    EndpointSlices (delete any EndpointSlice that does not get the label *)
    Ask another member of *
    If too few approvers remain, *
    Satisfy the precondition. Approvals remain valid
    Find out why the precondition is inconclusive
    Approve the first revision before its next run
    Apply the manifests of the active revision again, or promote a new revision
    That triggers no rollback. Inspect its Pods: *
    Remove that field
    Add the workload in a revision without other changes
    This includes Services that were removed from spec.services. Delete those that you no longer need
    Deployment, list its Deployment, or remove it from spec.services
    Add its Service. If it has none, set strategy: InPlace in *
    If its clients still need it, apply the manifests of the active revision again
    Delete that Deployment. The Service then has no endpoints until the promotion
    Delete it: kubectl delete * * -n *
    Set services[].previewName to another name
    Create it in namespace *
    with the ports that it had. With other ports, it gets no traffic until the next promotion
    Use another Service, or ask the owner of that Release
    Create the Release in another namespace
    Apply its earlier manifest again. To change the ports, use a new Service
    List numbers from spec.ports[].port of the Service, or remove the list
    If its clients need this revision, remove the Service from that Release
    status.review has the changes, and the kubectl annotate command that approves them
    # More ConfigMaps differ. The output has their names, so add them to this command
    two versions may run together, set the strategy RollingUpdate
    Use kubectl wait --for=condition=Available deployment/NAME instead
    Use kubectl wait --for=condition=Ready pod/NAME-0 instead
    Set spec.overlapSeconds: 60 in the Release
    If that is harmless, set startBeforeApproval: true in * of the Release
    Plan capacity for twice the Pods (docs/user-guide/scaling.md)
    Set spec.progressDeadlineSeconds: * in the Release
    Ask the platform team to change CheckTemplate *. *
    If it belongs to another workload, remove it from spec.services
    it, remove it from spec.services. Otherwise give each * a Service of its own
    Add {name: *} to spec.services
    Set strategy: InPlace in * of the Release, or strategy: BlueGreen if two versions can run together
    any annotation of the Pod template, which creates a candidate
    Ask a person whom the policy names
