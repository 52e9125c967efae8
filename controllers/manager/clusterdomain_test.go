// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manager

import "testing"

func TestClusterDomain(t *testing.T) {
	for resolvConf, want := range map[string]string{
		"search ops.svc.cluster.local svc.cluster.local cluster.local\nnameserver 10.96.0.10\n": "cluster.local",
		"nameserver 10.96.0.10\nsearch svc.svc.k8s.example svc.k8s.example. k8s.example":        "k8s.example",
		"search example.com\n# svc.old.example\n":                                               "",
	} {
		if got := clusterDomainIn(resolvConf); got != want {
			t.Errorf("%q has the domain %q, want %q", resolvConf, got, want)
		}
	}
}
