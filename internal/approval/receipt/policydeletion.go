// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"context"
	"slices"
	"time"
)

// PolicyDeletionsConfigMap is in the namespace of the installation. A deleted ApprovalPolicy cannot carry a receipt, so the webhook
// stores it there under the policy's name. The operator removes it when it has stored the AuditRecord.
const PolicyDeletionsConfigMap = "countersign-policy-deletions"

// PolicyDeletionPayloadType is the payload type of these receipts. Version 1 was also signed for callers other than the API server.
const PolicyDeletionPayloadType = "application/vnd.countersign.policy-deletion.v2+json"

const (
	// maxPolicyDeleters limits the users of a PolicyDeletion.
	maxPolicyDeleters = 4
	// requestTimeout is how long the API server works on a request by default. An older request has failed.
	requestTimeout = time.Minute
)

// PolicyDeletion lists the users who tried to delete an ApprovalPolicy. Admission cannot tell which request succeeds, so all
// recent ones count.
type PolicyDeletion struct {
	Cluster string `json:"cluster"`
	Name    string `json:"name"`
	UID     string `json:"uid"`
	// Users has an empty name for those who are unknown.
	Users []string `json:"users"`
	// Time is that of the last request, in Unix seconds.
	Time int64 `json:"time"`
}

func (d PolicyDeletion) canonicalForm() PolicyDeletion { return d }

// After adds a request to the earlier ones. It never removes a recent user, whose request may be the one that
// succeeds. If the list is full, its own user is unknown.
func (d PolicyDeletion) After(earlier PolicyDeletion) PolicyDeletion {
	var users []string
	if earlier.UID == d.UID && time.Unix(d.Time, 0).Sub(time.Unix(earlier.Time, 0)) <= requestTimeout {
		users = earlier.Users
	}
	isNamed := len(d.Users) > 0 && !slices.ContainsFunc(d.Users, func(user string) bool { return !IsSafeUser(user) })
	d.Users = sortedUnique(slices.Concat(users, d.Users))
	if !isNamed || len(d.Users) > maxPolicyDeleters {
		d.Users = sortedUnique(slices.Concat(users, []string{""}))
	}
	return d
}

// SignPolicyDeletion returns a value of PolicyDeletionsConfigMap.
func (s *Signer) SignPolicyDeletion(ctx context.Context, d PolicyDeletion) (string, error) {
	return s.signPayload(ctx, PolicyDeletionPayloadType, d)
}

// PolicyDeletion returns the receipt of a policy from the data of PolicyDeletionsConfigMap. It is empty without a valid one.
func (v *Verifier) PolicyDeletion(cluster, name string, data map[string]string) PolicyDeletion {
	signed, err := openCanonical[PolicyDeletion](v.loadKeys().Trusted, PolicyDeletionPayloadType, data[name])
	if err != nil || signed.Cluster != cluster || signed.Name != name {
		return PolicyDeletion{}
	}
	return signed
}
