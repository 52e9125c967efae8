// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// asTenant makes each kubectl of an administrator's command line act as the tenant, who has no context in the kubeconfig.
func asTenant(s harness.Team, line string) string {
	return strings.ReplaceAll(line, "kubectl ", "kubectl --as="+harness.Email("tenant")+" ")
}

func TestAForgedHelmSecretDeletesNoClaim(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAuthorsShop(t, "deployments,services,secrets")
	const objects = "persistentvolumeclaim/db-data serviceaccount/db-account"
	s.Says(t, "admin", `kubectl create -f - <<'END'
{apiVersion: v1, kind: ServiceAccount, metadata: {name: db-account, annotations: {meta.helm.sh/release-name: db}}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: db-data
  annotations: {meta.helm.sh/release-name: db, pv.kubernetes.io/bind-completed: "yes"}
spec: {accessModes: [ReadWriteMany], volumeName: `+s.Namespace+`, resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: `+s.Namespace+`}
spec: {accessModes: [ReadWriteMany], capacity: {storage: 1Gi}, hostPath: {path: /data}}
END`, true)
	t.Cleanup(func() { _, _ = s.Shell(t, "admin", "kubectl delete --wait=false persistentvolume "+s.Namespace) })
	storeHelmVersion := func(version int, manifest string) string {
		return fmt.Sprintf(`kubectl create secret generic db.v%d --from-literal=release="$(echo '{"manifest":%q}' | gzip | base64 -w0)" &&
			kubectl label secret db.v%[1]d owner=helm name=db status=deployed version=%[1]d`, version, manifest)
	}
	awaitMarks := func(want int) {
		t.Helper()
		framework.Eventually(t, fmt.Sprintf("%d objects have a mark", want), func() error {
			out, err := s.Shell(t, "admin", "kubectl get -o yaml "+objects)
			if strings.Count(out, "helm.sh/resource-policy: keep") != want || strings.Contains(out, "deletionTimestamp") {
				return fmt.Errorf("got %s", out)
			}
			return err
		})
	}
	s.Says(t, "admin", storeHelmVersion(1, "kind: PersistentVolumeClaim\nmetadata:\n  name: db-data\n---\n"+
		"kind: ServiceAccount\nmetadata:\n  name: db-account\n"), true)
	s.Says(t, "admin", asTenant(s, "kubectl delete "+objects), false, "forbidden")

	digest := s.Adopt(t, harness.FieldsOf{
		"serviceAccountName": "db-account",
		"volumes":            []any{harness.FieldsOf{"name": "data", "persistentVolumeClaim": harness.FieldsOf{"claimName": "db-data", "readOnly": true}}},
	})
	s.Await(t, "the adopted revision needs both objects", func(r *v1alpha2.Release) bool { return len(r.Status.RequiredObjects) == 2 })
	awaitMarks(0)

	// Not even approvals make the operator believe the forged version.
	s.PromoteCandidate(t, digest)
	number := s.AwaitStable(t).Status.RevisionNumber
	awaitMarks(2)
	s.Says(t, "admin", asTenant(s, storeHelmVersion(2, "")), true)
	for _, version := range []string{"v2", "v3"} { // v1 needs both objects for as long as it is the rollback target
		s.Apply(t, "tenant", s.Deployment(t, "shop", version, harness.Set("spec.template.spec.serviceAccountName", "default")))
		s.AwaitCandidateAfter(t, number)
		s.PromoteCandidate(t, s.AwaitTested(t))
		number = s.AwaitStable(t).Status.RevisionNumber
	}
	s.AwaitRiskEvent(t, "deletes its data: kubectl delete persistentvolumeclaim db-data")
	s.AwaitRiskEvent(t, "kubectl delete serviceaccount db-account")
	awaitMarks(0)
}

func TestARevokedSecretOfTheAdoptedPodsStaysDeleted(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAuthorsShop(t, "deployments,services,configmaps")
	s.Says(t, "admin", "kubectl create secret generic login --from-literal=a=b && "+
		"kubectl create configmap settings --from-literal=a=b", true)
	s.Adopt(t, harness.FieldsOf{"volumes": []any{
		harness.FieldsOf{"name": "login", "secret": harness.FieldsOf{"secretName": "login"}},
		harness.FieldsOf{"name": "settings", "configMap": harness.FieldsOf{"name": "settings"}},
	}})
	number := s.Await(t, "the snapshots exist", func(r *v1alpha2.Release) bool { return r.Status.AdoptedDigest != "" }).Status.RevisionNumber
	s.Says(t, "admin", asTenant(s, "kubectl annotate release shop "+v1alpha2.NeverRestoreAnnotation+"-"), true)
	s.Apply(t, "tenant", s.Deployment(t, "shop", "v2"))
	s.AwaitCandidateAfter(t, number)

	s.Says(t, "admin", "kubectl delete secret/login configmap/settings", true)
	s.AwaitWarning(t, "Secret login was deleted", "does not restore it")
	s.Says(t, "admin", "kubectl wait --for=create configmap/settings --timeout="+framework.Timeout.String(), true)
	s.Says(t, "admin", "kubectl get secret login", false, "NotFound")
}
