// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

// serverRows are attacks on the ports of the operator and the webhook.
func serverRows() []row {
	return []row{
		{number: 101, attacker: "Pod", attack: "sends endless headers to the metrics port, so that the operators run out of memory and rollbacks stop",
			refused: "each port reads from 64 connections at once, with 8 KiB of headers each, and distributes them among clients", defense: "controllers/serve; NetworkPolicy",
			residual: "on a busy node, the operator has only its requested CPU and answers slowly"},
		{number: 102, attacker: "Pod", attack: "sends endless headers or bodies to the webhook, so that changes of Releases are refused or delayed",
			refused: "an unfinished request does not delay other requests", defense: "controllers/serve; controllers/admission/lanes.go; NetworkPolicy",
			residual: "requests of more than 128 KiB take up to 2 seconds. On a busy node, all requests take longer, and some are refused"},
		{number: 124, attacker: "tenant", attack: "creates a Release whose Pods have the highest priority, so that Kubernetes evicts the operators and rollbacks stop",
			refused: "the operator and the webhook have the highest possible priority", defense: "config/manager, priorityClassName"},
		{number: 125, attacker: "developer", attack: "makes a check query an address outside the cluster, or deletes the Service of Prometheus",
			refused: "a check connects only to the cluster IP of a Service, and no time counts as observation without its result", defense: "controllers/checks",
			residual: "people who can change that Service control the result of the check: SECURITY.md, Checks"},
		{number: 143, attacker: "author", attack: "adopts a Deployment with thousands of containers, so that the operators run out of memory",
			refused: "a copy has to pass the same checks as the template of a Release, and the cache keeps no containers", defense: "controllers/rollout; controllers/caches"},
		{number: 227, attacker: "author", attack: "makes the browser of an approver send a vote from another site, or shows the page in a frame",
			refused: "only a POST from the site itself votes, and no site can frame it", defense: "cmd/kubectl-countersign/web"},
		{number: 228, attacker: "author", attack: "replaces the candidate while an approver reads the page, or hides a change with invisible characters",
			refused: "the form has the digest that the page showed, and the page reveals such characters", defense: "cmd/kubectl-countersign/web"},
		{number: 229, attacker: "outsider", attack: "redirects or replays a login to the web pages, or forges their cookies",
			refused: "state, nonce and PKCE tie a login to one browser, and cookies are encrypted for one site", defense: "cmd/kubectl-countersign/web",
			residual: "a stolen cookie works until its token expires: docs/web.md"},
		{number: 230, attacker: "outsider", attack: "connects to kubectl countersign web from another site or another account of the machine",
			refused: "each request needs the host 127.0.0.1 and a secret path", defense: "cmd/kubectl-countersign/web"},
		{number: 231, attacker: "author", attack: "hides a new order of variables from the diff with a variable named 0, or a command with a no-break space",
			refused: "only plain names identify the items of a list, and the diff reveals unusual spaces", defense: "cmd/kubectl-countersign/show"},
		{number: 232, attacker: "author", attack: "proposes a change whose page takes more memory than the server has",
			refused: "each page has limits for what it reads and writes. People can only reject a larger change there", defense: "cmd/kubectl-countersign/web",
			residual: "many large Releases slow down the lists of the whole cluster: docs/web.md"},
		{number: 233, attacker: "author", attack: "applies a faulty spec so that nobody can veto the candidate, and restores the candidate with its approvals later",
			refused: "people can reject a digest as long as the status has it", defense: "controllers/admission; controllers/digest"},
		{number: 234, attacker: "developer", attack: "orphans the ReplicaSets of a deleted Release, and adopts them with another Deployment that runs unapproved Pods for the next Release",
			refused: "ReplicaSets with the labels of a Release end with their Deployment", defense: "policy workload-guard"},
		{number: 235, attacker: "on call", attack: "changes a ConfigMap and resets it, or creates an empty optional one, so that a veto ends, and then promotes the candidate with break-glass",
			refused: "a veto stays with its revision. Each change of the revision has an author, who cannot approve. If the author is unknown, break-glass is refused", defense: "controllers/rollout",
			residual: "authors can end a veto with any new revision. A vote on another candidate replaces the voter's veto"},
		{number: 236, attacker: "author", attack: "removes an additional approval rule, adds a public Service, or disguises a line break, and the diff does not show it",
			refused: "the diff shows all three", defense: "cmd/kubectl-countersign/show",
			residual: "the digest covers the ports of a Service, but not its type or its addresses"},
		{number: 237, attacker: "cluster-admin", attack: "removes service-guard, and moves a Service for a promotion that the self-test has just stopped, so that the operator finishes it",
			refused: "the operator remembers that it stopped the promotion, cancels it, and restores the Service", defense: "controllers; controllers/rollout",
			residual: "a new leader does not know this, so the attack works if the leader also changes before the next decision"},
		{number: 238, attacker: "developer", attack: "changes many Releases of a namespace all the time, so that the rollback of another one gets no worker",
			refused: "a waiting Release keeps its place, and takes turns with urgent Releases after 256 have passed it", defense: "controllers",
			residual: "a rollback waits for the urgent Releases before it, and for those that take turns with them. " +
				"Votes can pass the latter, and other namespaces take their turns in between. If only the clock causes it, or if it needs another reconcile, it waits like any Release"},
		{number: 239, attacker: "developer", attack: "lets a pipeline with an ordinary login apply a change, then approves it alone or lets the pipeline vote",
			refused: "only usernames that the platform team names are people, by default email addresses. Other users cannot vote, and their changes have an unknown author", defense: "controllers/people; policies release-votes and release-breakglass; webhook; controllers/approval",
			residual: "a program whose name looks like that of a person counts as one, until the platform team adds it to the value programs"},
		{number: 240, attacker: "author", attack: "replaces the candidate during a review, so that the approver pastes a command from the refusal and approves the new one",
			refused: "no refusal or warning has a command that approves a revision, or the digest of the new candidate", defense: "webhook; policy release-votes; plugin"},
	}
}
