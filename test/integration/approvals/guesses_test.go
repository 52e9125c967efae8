// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"encoding/json"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func usesSecrets(names ...string) func(*unstructured.Unstructured) {
	var volumes []any
	for _, name := range names {
		volume, _, _ := strings.Cut(name, "-")
		volumes = append(volumes, harness.FieldsOf{"name": volume, "secret": harness.FieldsOf{"secretName": name}})
	}
	return harness.Set("spec.template.spec.volumes", volumes)
}

// createSecret writes a Secret before the namespace has a Release, so its author can be unknown.
func createSecret(t *testing.T, s *harness.Shop, name, password string) {
	t.Helper()
	s.Apply(t, framework.Admin, harness.Object(t,
		`{apiVersion: v1, kind: Secret, metadata: {name: `+name+`, namespace: `+s.Namespace+`}, stringData: {password: `+password+`}}`))
}

func TestTheHashOfASecretConfirmsNoGuess(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	createSecret(t, s, "db", "winter")
	createSecret(t, s, "guess", "winter")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", usesSecrets("db", "guess")))
	s.AwaitTested(t)

	hashes := sets.New[string]()
	for _, snapshot := range s.Release(t).Status.Candidate.Config {
		hashes.Insert(snapshot.Hash)
	}
	if len(hashes) != 2 {
		t.Errorf("two Secrets with equal data have the hashes %v", hashes)
	}
}

func TestOnlyPodsAndApproversGetTheChecksumOfASecret(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.AddThirdApprover(t)
	checksums := map[string]string{"v1": strings.Repeat("1f", 32), "v2": strings.Repeat("2e", 32)}
	secrets := map[string]string{"v1": "db-7gt2b9kd4m", "v2": "db-hk5c8fmd26"}
	manifest := func(version string) *unstructured.Unstructured {
		annotations := harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"checksum/secret": checksums[version]})
		return s.ManifestInGit(t, version, annotations, usesSecrets(secrets[version]))
	}
	digests := map[string]string{}
	for _, version := range []string{"v1", "v2"} {
		createSecret(t, s, secrets[version], version)
		s.Apply(t, "dev", manifest(version))
		digests[version] = s.AwaitTested(t)
		harness.NewPlugin(t, s).Says(t, "alice", true, harness.Words("diff shop"), "Secret "+secrets[version])
		s.VoteConfigured(t, digests[version])
		s.AwaitActive(t, digests[version])
		s.AwaitStable(t)
	}

	recorded, err := json.Marshal(s.AwaitRecorded(t, "Promote Promote"))
	framework.Must(t, err)
	for version := range digests {
		if strings.Contains(string(recorded), checksums[version]) || strings.Contains(string(recorded), secrets[version]) {
			t.Errorf("the records reveal the Secret of %s: %s", version, recorded)
		}
	}

	t.Log("the earlier manifest is a rollback, whose Pods have the real values")
	s.Apply(t, "dev", manifest("v1"))
	s.AwaitActive(t, digests["v1"])
	for _, deployment := range s.List(t, "deployments") {
		annotations, _, _ := unstructured.NestedStringMap(deployment.Object, "spec", "template", "metadata", "annotations")
		if deployment.GetLabels()[v1alpha2.ColorLabel] == "blue" && annotations["checksum/secret"] != checksums["v1"] {
			t.Errorf("the Pods have the annotations %v", annotations)
		}
	}
}
