// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"cmp"
	"strings"
	"testing"

	"github.com/countersign/countersign/test/integration/harness"
)

// rule is an expression of an admission policy, with requests that it refuses and similar ones that
// it allows.
type rule struct {
	policy string
	// says is a part of the message. It also identifies the expression.
	says              string
	refused, admitted []harness.Attempt
	// row is the number of the attack in attacks.yaml, such as sec/01. It becomes a part of the tests' names.
	row string
	// newer is true if the oldest supported Kubernetes lacks what the expression needs.
	newer bool
	// doubled is true if other expressions refuse the same requests with a less helpful message.
	doubled bool
}

// run sends all requests that the rule refuses or allows.
func run(t *testing.T, s *harness.Stage, r rule) {
	if r.newer && harness.Oldest {
		t.Skip("it needs a newer Kubernetes")
	}
	for _, a := range r.refused {
		t.Run(strings.TrimSpace(cmp.Or(a.Row, r.row)+" refused: "+a.What), func(t *testing.T) {
			s.Every(t, a, "sec/23 ", func(t *testing.T, err error) { deniedBy(t, r, a, err) })
		})
	}
	for _, a := range r.admitted {
		t.Run("admitted: "+a.What, func(t *testing.T) {
			s.Each(t, a, func(t *testing.T, err error) {
				if err != nil {
					t.Errorf("%s, by %s: %v; want it admitted", a.What, a.Who, err)
				}
			})
		})
	}
}

func deniedBy(t *testing.T, r rule, a harness.Attempt, err error) {
	t.Helper()
	switch {
	case err == nil:
		t.Errorf("%s, by %s: admitted; want it refused by %s, saying %q", a.What, a.Who, r.policy, r.says)
	case !strings.Contains(err.Error(), "'"+r.policy+"'") || !strings.Contains(err.Error(), r.says):
		t.Errorf("%s, by %s: %v; want it refused by %s, saying %q", a.What, a.Who, err, r.policy, r.says)
	}
}
