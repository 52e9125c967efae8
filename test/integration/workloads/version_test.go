// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestWriteGoldenFiles writes what this version leaves in a cluster with a StatefulSet, for the tests of all later versions. The
// Release is paused, and its approved candidate changes the database. CONTRIBUTING.md has the command.
func TestWriteGoldenFiles(t *testing.T) {
	if *harness.Record == "" {
		t.Skip("runs once for each version, with -record")
	}
	plane := harness.ExclusivePool.Join(t)
	plane.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: prod}"))
	s := addDatabase(t, harness.OpenShopIn(t, plane, "prod"), 2)
	s.onboard(t)

	s.Apply(t, "dev", s.database("v1", "b"))
	s.AwaitCandidate(t)
	framework.Must(t, s.TryPatch(t, "dev", harness.FieldsOf{"spec": harness.FieldsOf{"paused": true}}))
	digest := s.AwaitDigest(t)
	s.Approve(t, framework.QA, digest)
	s.Approve(t, framework.Security, digest)
	s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	s.WriteClusterState(t, v1alpha2.Version+"-statefulset.yaml")
}
