// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"context"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
)

// DeletionsPayloadType is the payload type of the receipt in v1alpha2.DeletionsReceiptAnnotation.
const DeletionsPayloadType = "application/vnd.countersign.deletions.v1+json"

// maxDeleters limits the users of a Deletion.
const maxDeleters = 16

// Deletions proves who deleted the sources of a Release's optional workloads. It has at most one entry for each source.
type Deletions struct {
	Cluster    string     `json:"cluster"`
	ReleaseUID string     `json:"releaseUID"`
	Sources    []Deletion `json:"sources"`
}

// Deletion lists the users who tried to delete one object. Admission cannot tell which request succeeds, so all of them count.
type Deletion struct {
	v1alpha2.ConfigRef
	UID   string   `json:"uid"`
	Users []string `json:"users"`
}

func (d Deletions) canonicalForm() Deletions { return d }

// With adds a request, and replaces the entry of an earlier object with the same name. If it cannot name the request's users, it removes
// the entry, because earlier users must not stand in for them.
func (d Deletions) With(request Deletion) Deletions {
	isNamed := len(request.Users) > 0 && !slices.ContainsFunc(request.Users, func(user string) bool { return !IsSafeUser(user) })
	request.Users = sortedUnique(slices.Concat(request.Users, d.UsersByUID()[request.UID]))
	d.Sources = slices.DeleteFunc(slices.Clone(d.Sources), func(old Deletion) bool { return old.ConfigRef == request.ConfigRef })
	if isNamed && len(request.Users) <= maxDeleters {
		d.Sources = append(d.Sources, request)
	}
	return d
}

// UsersByUID returns the users of each deleted object.
func (d Deletions) UsersByUID() map[string][]string {
	users := map[string][]string{}
	for _, source := range d.Sources {
		users[source.UID] = source.Users
	}
	return users
}

// SignDeletions returns the value of v1alpha2.DeletionsReceiptAnnotation.
func (s *Signer) SignDeletions(ctx context.Context, d Deletions) (string, error) {
	return s.signPayload(ctx, DeletionsPayloadType, d)
}

// DeletionsOf returns the signed deletions of a Release. Without a valid receipt, the result has no sources.
func DeletionsOf(rel *v1alpha2.Release, cluster string, v *Verifier) Deletions {
	none := Deletions{Cluster: cluster, ReleaseUID: string(rel.UID)}
	envelope, exists := rel.Annotations[v1alpha2.DeletionsReceiptAnnotation]
	if !exists {
		return none
	}
	signed, err := openCanonical[Deletions](v.loadKeys().Trusted, DeletionsPayloadType, envelope)
	if err != nil || signed.Cluster != none.Cluster || signed.ReleaseUID != none.ReleaseUID {
		return none
	}
	return signed
}
