// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"strings"
	"testing"
)

func TestTheFormHasNoSuffixOfASecret(t *testing.T) {
	const suffix = "7gt2b9kd4m"
	text := changed(t, "{secretRef: {name: password}}", "{secretRef: {name: password-"+suffix+", optional: true}}")
	attested := string(attest(t, text).Form)
	if strings.Contains(attested, suffix) {
		t.Errorf("the form is %s", attested)
	}
	ofEarlierPlugin := strings.ReplaceAll(attested, "(hash)", suffix)
	for _, form := range []string{attested, ofEarlierPlugin} {
		if difference := Of(inCluster(t, text)).Difference([]byte(form)); difference != "" {
			t.Errorf("the same manifests differ: %s", difference)
		}
	}
	if Of(inCluster(t, strings.ReplaceAll(text, "password-", "other-"))).Difference([]byte(attested)) == "" {
		t.Error("another Secret makes no difference")
	}
}
