// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestAVoteDuringAFailedReadIsListed(t *testing.T) {
	rel := &v1alpha2.Release{}
	rel.Annotations = map[string]string{v1alpha2.VotePrefix + "bob": "d1", v1alpha2.VotePrefix + "dana": "d1"}
	rel.Status.Votes = []v1alpha2.VoteStatus{{Key: "bob", Counted: true, Message: "it fills a seat"}}
	votes := ReportReadFailure(rel, "timeout", time.Unix(1, 0)).Status.Votes
	if len(votes) != 2 || !votes[0].Counted || votes[1].Counted || !strings.Contains(votes[1].Message, "cannot evaluate this vote") {
		t.Errorf("the votes are %+v", votes)
	}
}
