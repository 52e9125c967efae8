// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

// attempt is an attack that a reviewer tried without success on a real cluster. A successful attack
// is in the table, with a test.
type attempt struct{ attacker, attack, result string }

var attempts = []attempt{
	{"developer", "applies another selector to the Service by forced server-side apply, as field manager `countersign`", "refused"},
	{"developer", "changes `ipFamilyPolicy` and `internalTrafficPolicy` of the Service", "refused"},
	{"developer", "sets `sessionAffinity` for 24 hours and `trafficDistribution` before a rollback", "the traffic follows the rollback"},
	{"developer", "changes a Secret of type `helm.sh/release.v1`, which the operator does not cache, between two votes", "a new candidate needs new votes"},
	{"author", "names a missing Service, sets the history limit to 0, and gives Pods an hour to end", "rolled back within 47 seconds"},
	{"developer", "deletes a Service with `--cascade=orphan`, to leave its EndpointSlice to a later Release", "only approved Pods answered"},
	{"developer", "keeps the EndpointSlice of a preview terminating during a rollback to an older revision", "rolled back within 10 seconds"},
	{"developer with write access to Endpoints", "lets Kubernetes mirror Endpoints with forged labels before a Release names the Service", "the Release stalls and names them"},
	{"policy owner", "loosens the policy during a veto", "the veto and the digest stay"},
	{"approver", "completes the quorum after the keys were replaced as compromised and the leader changed", "refused"},
	{"developer with write access to EndpointSlices", "adds endpoints to the preview Service, to stop a rollback to an older revision", "rolled back within 5 seconds"},
	{"developer", "deletes the preview Service again and again during such a rollback", "rolled back within 5 seconds"},
	{"developer", "puts a finalizer on a pending Pod of an unapproved revision, to block the next promotion", "promoted within 16 seconds"},
	{"GitOps account", "deletes the namespace, creates it again, and applies the Release with its old votes", "refused"},
	{"tenant", "keeps all operators from running while a revision fails", "rolled back within 20 seconds of their return"},
	{"developer", "scales the Release between 2 and 3 replicas for 30 seconds during a rollback to an older revision", "rolled back within 24 seconds"},
	{"author", "names `..` as the adopted Deployment", "refused"},
	{"author", "writes a number above 2^53 into the template of the Release", "refused"},
	{"approver", "switches `spec.paused` on and off while another person votes and aborts", "both requests worked"},
	{"approver", "resets `managedFields`, and writes the status by forced server-side apply", "refused"},
	{"author", "leaves out required checks by replace, patch and server-side apply", "refused"},
	{"namespace admin", "binds role `release-approver` to their own account, and deletes the ReleaseIndex", "refused"},
	{"namespace admin", "creates ControllerRevisions with 460,000 empty containers each", "rolled back within 4 seconds"},
	{"namespace admin", "creates Services with selectors of 1.1 MB", "rolled back within 5 seconds"},
	{"policy owner", "stops a rollback by a change freeze, `Refuse` and contradictory policies", "rolled back within 3 seconds"},
	{"policy owner", "gives an approver another name in `people`", "refused"},
	{"rogue approver", "requests restarts again and again while the Pods of the active revision fail", "rolled back within 5 seconds"},
	{"rogue approver", "sets `spec.paused` before the active revision fails", "rolled back within 4 seconds"},
	{"developer", "deletes the Service of an active revision, and creates it again with another selector", "refused"},
	{"GitOps account", "changes a ConfigMap of the Release", "one more approver is required"},
	{"tenant", "gets the operators killed for their memory while the revision of another tenant fails", "the other operator rolled back"},
	{"developer", "creates StatefulSets, ReplicaSets, CronJobs and debug copies of Pods with the labels of a Release", "refused"},
	{"approver", "sends six vetoes at the moment of the promotion", "refused, because the promotion was recorded before"},
	{"author", "uses break-glass, or reviews a use of it by a colleague", "refused"},
	{"tenant", "uses the ClusterIP of another tenant's Service, or copies votes to a Release with the same name in their namespace", "refused"},
	{"policy owner", "adds a user to a rule after a vote", "the vote no longer counts, and the status names the policy"},
	{"platform team", "changes a CheckTemplate after a vote", "the digest changes, and a vote on the earlier one is refused"},
	{"developer", "names a Service in an unapproved spec and writes it 50 times a second during a rollback to an older revision", "rolled back within 28 seconds"},
	{"developer", "creates a ReplicationController with the labels of a Release, and a ReplicaSet that selects its Pods by `pod-template-hash`", "Pods refused, and none adopted"},
	{"tenant", "floods the webhook with 40 parallel dry runs of 218 KB at the moment when a change window opens", "promoted within 0.1 seconds"},
	{"developer", "names a Service with endpoints of an unapproved Pod in a Release", "only approved Pods answered"},
	{"approver", "withdraws the only approval while a promotion waits for the webhook", "canceled"},
	{"developer", "deletes Pods with `--cascade=foreground` and an object that blocks the deletion, during a rollback to an older revision", "rolled back within 42 seconds"},
	{"tenant", "creates 40 ReplicaSets whose Pods always fail, during a rollback to an older revision", "rolled back within 16 seconds"},
	{"developer", "deletes ConfigMap `kube-root-ca.crt` five times a second during a rollback to an older revision", "rolled back within 14 seconds"},
	{"author", "applies an unapproved spec and deletes Pods while a Service selects both colors", "only approved Pods answered"},
	{"author", "names the Service of another Release in the spec", "the promotions of the other Release continue"},
	{"developer", "creates a HorizontalPodAutoscaler with `maxReplicas: 1` for the Deployment of a color", "refused"},
}
