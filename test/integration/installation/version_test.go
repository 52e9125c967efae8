// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestWriteGoldenFiles writes what this version leaves in a cluster and in an archive, for the tests of all later
// versions. The Release has a rollback and its undoing behind it, and is paused with an approved candidate.
// CONTRIBUTING.md has the command.
func TestWriteGoldenFiles(t *testing.T) {
	if *harness.Record == "" {
		t.Skip("runs once for each version, with -record")
	}
	plane := harness.ExclusivePool.Join(t)
	plane.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: prod}"))
	s := harness.OpenShopIn(t, plane, "prod")
	s.AddThirdApprover(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	usesAll := harness.All(harness.WithWorkers, harness.Set("spec.observationSeconds", int64(1)), harness.Set("spec.template.spec.volumes", []any{
		harness.FieldsOf{"name": "settings", "configMap": harness.FieldsOf{"name": "settings"}}, harness.FieldsOf{"name": "password", "secret": harness.FieldsOf{"secretName": "password"}},
	}), harness.Set("spec.prePromotionJobs", []any{
		harness.FieldsOf{"name": "migrate", "args": []any{"migrate"}}, harness.FieldsOf{"name": "hook", "jobRef": harness.FieldsOf{"name": "migrate-*", "optional": true}},
	}))
	approve := func(version string) string {
		s.RunHook(t, version)
		s.Configure(t, version)
		s.ApplyParts(t, version)
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, version, usesAll))
		digest := s.Await(t, "the candidate waits for approvals", func(r *v1alpha2.Release) bool {
			return r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.Candidate.Digest != "" && r.Status.Candidate.ObservedGeneration == r.Generation
		}).Status.Candidate.Digest
		if version == "v3" {
			framework.Must(t, s.TryPatch(t, "dev", harness.FieldsOf{"spec": harness.FieldsOf{"paused": true}}))
			s.AwaitDigest(t)
		}
		s.VoteConfigured(t, digest)
		return digest
	}
	var digests []string
	for _, version := range []string{"v1", "v2"} {
		digests = append(digests, approve(version))
		s.AwaitActive(t, digests[len(digests)-1])
		s.AwaitParts(t, version)
		s.AwaitStable(t)
	}
	for i, request := range []string{v1alpha2.RollbackAnnotation, v1alpha2.ReinstateAnnotation} {
		s.Annotate(t, "alice", request, digests[1])
		s.AwaitActive(t, digests[i])
		s.AwaitParts(t, []string{"v1", "v2"}[i])
	}
	s.AwaitStable(t)
	approve("v3")
	s.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	harness.NewPlugin(t, s).Says(t, "admin", true, []string{"audit", "export", filepath.Join(*harness.Record, "archive")})

	objects := []*unstructured.Unstructured{}
	for _, from := range [][3]string{
		{"namespaces", "", "kube-system"}, {"namespaces", "", s.Namespace}, {"approvalpolicies"}, {"auditrecords"},
		{"configmaps", framework.SystemNamespace, "countersign-trusted-keys"}, {"secrets", framework.SystemNamespace, signingkey.ConfigKeyName},
	} {
		objects = append(objects, listed(t, s, from[0], from[1], from[2])...)
	}
	for _, resource := range strings.Fields("releases releaseindexes controllerrevisions deployments replicasets cronjobs jobs pods services endpointslices configmaps secrets") {
		objects = append(objects, listed(t, s, resource, s.Namespace, "")...)
	}
	var text bytes.Buffer
	for _, o := range objects {
		o.SetManagedFields(nil)
		raw, err := yaml.Marshal(o.Object)
		if err != nil {
			t.Fatal(err)
		}
		text.WriteString("---\n" + string(raw))
	}
	if err := os.WriteFile(filepath.Join(*harness.Record, v1alpha2.Version+".yaml"), text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// listed returns the objects of a resource, or only the one with a name.
func listed(t *testing.T, s *harness.Shop, resource, namespace, name string) (objects []*unstructured.Unstructured) {
	list, err := s.Admin.Resource(resource, namespace).List(framework.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		if name == "" || list.Items[i].GetName() == name {
			objects = append(objects, &list.Items[i])
		}
	}
	return objects
}
