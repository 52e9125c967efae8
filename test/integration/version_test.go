// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// TestWriteGoldenFiles writes what this version leaves in a cluster and in an archive, for the tests of all later
// versions. The Release has a rollback and its undoing behind it, and is paused with an approved candidate.
// CONTRIBUTING.md has the command.
func TestWriteGoldenFiles(t *testing.T) {
	if *record == "" {
		t.Skip("runs once for each version, with -record")
	}
	plane := exclusivePool.join(t)
	plane.install(t, object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: prod}"))
	s := openShopIn(t, plane, "prod")
	s.addThirdApprover(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
	usesAll := all(withWorkers, set("spec.observationSeconds", int64(1)), set("spec.template.spec.volumes", []any{
		fieldsOf{"name": "settings", "configMap": fieldsOf{"name": "settings"}}, fieldsOf{"name": "password", "secret": fieldsOf{"secretName": "password"}},
	}), set("spec.prePromotionJobs", []any{
		fieldsOf{"name": "migrate", "args": []any{"migrate"}}, fieldsOf{"name": "hook", "jobRef": fieldsOf{"name": "migrate-*", "optional": true}},
	}))
	approve := func(version string) string {
		s.runHook(t, version)
		s.configure(t, version)
		s.applyParts(t, version)
		s.applyApplication(t, "dev", s.manifest(t, version, usesAll))
		digest := s.Await(t, "the candidate waits for approvals", func(r *v1alpha2.Release) bool {
			return r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.Candidate.Digest != "" && r.Status.Candidate.ObservedGeneration == r.Generation
		}).Status.Candidate.Digest
		if version == "v3" {
			framework.Must(t, s.TryPatch(t, "dev", fieldsOf{"spec": fieldsOf{"paused": true}}))
			s.AwaitDigest(t)
		}
		s.voteConfigured(t, digest)
		return digest
	}
	var digests []string
	for _, version := range []string{"v1", "v2"} {
		digests = append(digests, approve(version))
		s.AwaitActive(t, digests[len(digests)-1])
		s.awaitParts(t, version)
		s.AwaitStable(t)
	}
	for i, request := range []string{v1alpha2.RollbackAnnotation, v1alpha2.ReinstateAnnotation} {
		s.Annotate(t, "alice", request, digests[1])
		s.AwaitActive(t, digests[i])
		s.awaitParts(t, []string{"v1", "v2"}[i])
	}
	s.AwaitStable(t)
	approve("v3")
	s.awaitApproved(t, v1alpha2.ReasonQuorumMet)
	newPlugin(t, s).says(t, "admin", true, []string{"audit", "export", filepath.Join(*record, "archive")})

	objects := []*unstructured.Unstructured{}
	for _, from := range [][3]string{
		{"namespaces", "", "kube-system"}, {"namespaces", "", s.Namespace}, {"approvalpolicies"}, {"auditrecords"},
		{"configmaps", framework.SystemNamespace, "countersign-trusted-keys"}, {"secrets", framework.SystemNamespace, signingkey.ConfigKeyName},
	} {
		objects = append(objects, s.listed(t, from[0], from[1], from[2])...)
	}
	for _, resource := range strings.Fields("releases releaseindexes controllerrevisions deployments replicasets cronjobs jobs pods services endpointslices configmaps secrets") {
		objects = append(objects, s.listed(t, resource, s.Namespace, "")...)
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
	if err := os.WriteFile(filepath.Join(*record, v1alpha2.Version+".yaml"), text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// listed returns the objects of a resource, or only the one with a name.
func (s *shop) listed(t *testing.T, resource, namespace, name string) (objects []*unstructured.Unstructured) {
	list, err := s.admin.resource(resource, namespace).List(framework.Context(), metav1.ListOptions{})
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
