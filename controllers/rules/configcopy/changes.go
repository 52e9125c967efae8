// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

// Change is a change of the data.
type Change struct {
	// Hash is the hash of the new data, as in the status of a Release.
	Hash string `json:"hash"`
	// Authors are the users who may have made the change, or empty if they are unknown.
	Authors []string `json:"authors,omitempty"`
}

// AuthorsSince returns the users who changed the data since it had a hash, or all users if hash is
// empty. known is false if one of them is unknown. That is also the case if the changes lack the hash:
// then the webhook missed a change, and somebody may have restored older data since.
//
//guard:i6
func AuthorsSince(changes []Change, hash string) (authors []string, known bool) {
	if hash != "" {
		last := len(changes) - 1
		for last >= 0 && changes[last].Hash != hash {
			last--
		}
		if last < 0 {
			return nil, false
		}
		changes = changes[last+1:]
	}
	known = len(changes) > 0
	for _, c := range changes {
		authors = append(authors, c.Authors...)
		known = known && len(c.Authors) > 0
	}
	return authors, known
}
