// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// shopAndMailChart has a blue/green Deployment with a ConfigMap and a Secret, and an in-place worker. The value extra adds objects.
const shopAndMailChart = `apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {LEVEL: "{{ .Values.level | default "quiet" }}", REGION: north}
---
apiVersion: v1
kind: Secret
metadata: {name: login}
stringData: {PASSWORD: "password-{{ .Values.level }}"}
{{- range list "shop" "mail" }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ . }}}
spec:
  selector: {matchLabels: {app: {{ . }}}}
  template:
    metadata: {labels: {app: {{ . }}}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:{{ $.Values.tag }}
        env: [{name: MODE, value: "mode-{{ $.Values.level }}"}]
        envFrom: [{configMapRef: {name: settings}}, {secretRef: {name: login}}]
        readinessProbe: {tcpSocket: {port: 8080}}
{{- end }}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: 8080}]
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  workloads: [{name: shop}, {name: mail, strategy: InPlace}]
  services: [{name: shop}]
  observationSeconds: 1
  {{- if .Values.job }}
  prePromotionJobs: [{name: migrate, jobRef: {name: "{{ .Values.job }}"}}]
  {{- end }}
`

// deploy upgrades the chart, and returns the output of Helm and the digest of the tested candidate.
func deploy(t *testing.T, s *harness.HelmShop, flags ...string) (out, digest string) {
	t.Helper()
	before := int64(0)
	if len(s.List(t, "releases")) > 0 {
		before = s.Release(t).Status.RevisionNumber
	}
	out = s.Helm.Run(t, slices.Concat([]string{"upgrade", "--install", "shop", s.Chart}, flags)...)
	s.AwaitCandidateAfter(t, before)
	return out, s.AwaitTested(t)
}

func ship(t *testing.T, s *harness.HelmShop, flags ...string) *v1alpha2.Release {
	t.Helper()
	_, digest := deploy(t, s, flags...)
	s.PromoteCandidate(t, digest)
	return s.AwaitStable(t)
}

func TestApprovingWithKubectlAlone(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopAndMailChart)
	first := ship(t, s, "--set=tag=v1").Status.Active.Digest
	_, digest := deploy(t, s, "--set=tag=v2,level=verbose")
	review := s.Await(t, "the status has the review", func(r *v1alpha2.Release) bool { return r.Status.Review != nil }).Status.Review

	out := s.Says(t, "alice", "kubectl describe release shop", true,
		"shop v1 → v2", "MODE (", "LEVEL (in ConfigMap settings): changed", "Secret login: changed: PASSWORD",
		"1 approval from qa", review.ToApprove, review.ToSeeFullDiff)
	for _, hidden := range []string{"verbose", "REGION", "kubectl countersign"} {
		if strings.Contains(out, hidden) {
			t.Errorf("kubectl describe shows %q", hidden)
		}
	}
	s.Says(t, "alice", review.ToSeeFullDiff, false, "-    LEVEL: quiet", "+    LEVEL: verbose", "demoapp:v2")

	const syntax = "countersign.dev/approve=DIGEST"
	for _, guess := range []string{"approved=true", "approvals.countersign.dev/alice=true", "approvals.countersign.dev/alice=" + digest[:19]} {
		if out := s.Says(t, "alice", "kubectl annotate release shop --overwrite "+guess, false, syntax); strings.Contains(out, "countersign-release-author") {
			t.Errorf("%s gets the advice to ask for more permissions", guess)
		}
	}
	s.Says(t, "dev", "kubectl annotate release shop approved=true", true, "This annotation approves nothing", syntax)

	s.Says(t, "dev", review.ToApprove, false, "You changed this release")
	s.Says(t, "alice", `kubectl patch release shop --type=merge -p '{"metadata":{"annotations":{"countersign.dev/approve":"`+digest+`"}}}'`, false,
		"A manifest or a patch must not act in the name of the user", syntax)

	const receiptOfAlice = "receipts.approvals.countersign.dev/alice"
	s.Says(t, "alice", review.ToApprove+" countersign.dev/comment=CHG-1", true)
	s.Says(t, "alice", "kubectl annotate release shop countersign.dev/withdraw="+digest, true)
	s.Says(t, "alice", review.ToApprove+" countersign.dev/comment=CHG-1", true)
	signed := s.Release(t).Annotations[receiptOfAlice]
	s.Says(t, "alice", review.ToApprove, true)
	if annotations := s.Release(t).Annotations; annotations[receiptOfAlice] == signed || annotations[v1alpha2.ApproveAnnotation] != "" {
		t.Errorf("after a repeated approval, the annotations are %v", annotations)
	}
	s.Says(t, "bob", review.ToApprove, true)
	s.AwaitActive(t, digest)
	toRollBack := s.AwaitStable(t).Status.ToRollBack
	s.Says(t, "dev", "kubectl describe release shop", true, "countersign.dev/rollback="+digest)
	s.Says(t, "dev", toRollBack, true)
	s.AwaitActive(t, first)
}

func TestAStoppedTemplateIsNeverRolledOut(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*testing.T, *harness.HelmShop, string){
		"was rejected": func(t *testing.T, s *harness.HelmShop, digest string) { s.Reject(t, "bob", digest) },
		"was aborted": func(t *testing.T, s *harness.HelmShop, digest string) {
			s.Annotate(t, "dev", v1alpha2.AbortAnnotation, digest)
		},
		"was rolled back": func(t *testing.T, s *harness.HelmShop, digest string) {
			s.PromoteCandidate(t, digest)
			s.RequestRollback(t, "dev")
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenHelmShop(t, shopAndMailChart)
			first := ship(t, s, "--set=tag=v1").Status.Active.Digest
			_, digest := deploy(t, s, "--set=tag=v2")
			stop(t, s, digest)
			for _, deployment := range []string{"shop", "mail"} {
				framework.Eventually(t, "kubectl rollout status fails for "+deployment, func() error {
					out, _ := s.Shell(t, "dev", "kubectl rollout status --watch=false deployment/"+deployment)
					if !strings.Contains(out, "exceeded its progress deadline") {
						return fmt.Errorf("it prints %q", out)
					}
					return nil
				})
			}

			// The pipeline runs again. Helm's own rollback returns to the same template, so it fails too, and uninstalls nothing.
			out, err := s.Helm.Try(t, "upgrade", "--install", "shop", s.Chart, "--set=tag=v2", "--rollback-on-failure", "--timeout=5s")
			if err == nil || !strings.Contains(out+err.Error(), "Deployment shop has the same content as in v2, which "+name) {
				t.Errorf("the repeated upgrade ends with %v:\n%s", err, out)
			}
			if status := s.Release(t).Status; status.Active.Digest != first || status.Candidate.Digest != digest {
				t.Errorf("the repeated upgrade has changed something: %s", framework.Describe(s.Release(t)))
			}

			s.Helm.Run(t, "upgrade", "shop", s.Chart, "--set=tag=v1", "--wait", "--timeout", framework.Timeout.String())
			s.Says(t, "dev", "kubectl rollout status deployment/shop && kubectl rollout status deployment/mail", true)
		})
	}
}

func TestReplacingAManifestIgnoresOurWrites(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopAndMailChart)
	ship(t, s, "--set=tag=v1")

	// The API server sees the same request if the operator writes between the read and the write of helm upgrade --force.
	manifests := s.Helm.Run(t, "get", "manifest", "shop")
	for _, manifest := range harness.Documents(t, []byte(manifests)) {
		if kind := manifest.GetKind(); kind == "ConfigMap" || kind == "Secret" {
			continue
		}
		manifest.SetNamespace(s.Namespace)
		manifest.SetResourceVersion("1")
		manifest.SetLabels(map[string]string{"app.kubernetes.io/managed-by": "Helm"})
		stored, err := s.People["dev"].Of(manifest).Update(framework.Context(), manifest, metav1.UpdateOptions{DryRun: harness.DryRun})
		if err != nil {
			t.Fatalf("replace %s: %v", manifest.GetKind(), err)
		}
		stored.SetResourceVersion("1")
		_, err = s.People["dev"].Of(stored).Update(framework.Context(), stored, metav1.UpdateOptions{DryRun: harness.DryRun})
		framework.ExpectDenied(t, "an outdated edit of "+stored.GetKind(), err, "the object has been modified")
	}

	for _, tag := range []string{"v1", "v1", "v2", "v3"} {
		out := s.Helm.Run(t, "upgrade", "shop", s.Chart, "--set=tag="+tag, "--force-replace", "--server-side=false")
		if strings.Contains(out, "was kept") || strings.Contains(out, "stays paused") {
			t.Errorf("the upgrade to %s warns of what its user has not asked for:\n%s", tag, out)
		}
	}
}

func TestARestartSaysHowToShipTheSameTag(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopAndMailChart)
	number := ship(t, s, "--set=tag=v1").Status.RevisionNumber

	const keepsDigest = "A restart keeps the pinned image digests"
	out := s.Says(t, "dev", "kubectl rollout resume deployment/shop", true, keepsDigest, "To restart the Pods: ")
	_, advice, _ := strings.Cut(out, "To restart the Pods: ")
	advice, _, _ = strings.Cut(advice, ". ")
	s.Says(t, "dev", advice, true, keepsDigest)
	s.Await(t, "the Pods restart", func(r *v1alpha2.Release) bool { return r.Status.Active.Restart != nil })

	const annotate = `kubectl patch deployment shop -p '{"spec":{"template":{"metadata":{"annotations":{"build":"2"}}}}}'`
	s.Says(t, "dev", annotate, true, harness.DoesNotServe)
	s.AwaitCandidateAfter(t, number)
}

func TestEachVerbSaysThatItsContentWaits(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopAndMailChart)
	ship(t, s, "--set=tag=v1")
	const (
		waits    = harness.DoesNotServe + ". New Pods start before the approval"
		settings = "kubectl create configmap settings --from-literal=LEVEL=verbose"
	)
	for _, line := range []string{
		"kubectl delete configmap settings && " + settings,
		settings + " --dry-run=client -o yaml | kubectl replace -f -",
		settings + " --dry-run=client -o yaml | kubectl apply --server-side -f -",
		`kubectl patch secret login -p '{"stringData":{"PASSWORD":"other"}}'`,
		"kubectl set image deployment/mail app=countersign.local/demoapp:v2",
	} {
		s.Says(t, "dev", line, true, waits)
	}
}

const ordinaryJob = `---
apiVersion: batch/v1
kind: Job
metadata: {name: "migrate-{{ .Values.tag }}"}
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{name: migrate, image: "countersign.local/migrations:{{ .Values.tag }}"}]
`

func TestAnOrdinaryJobRunsAfterTheApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopAndMailChart+ordinaryJob)
	s.Regulate(t, "")
	promote := func(tag string) {
		t.Helper()
		rel := s.Await(t, "approvers can decide on "+tag, func(r *v1alpha2.Release) bool {
			return r.Status.Review != nil && r.Status.CandidateVersion == tag && r.Status.Blockers[0].Reason == v1alpha2.ReasonAwaitingApproval
		})
		s.Approve(t, "alice", rel.Status.Candidate.Digest)
		s.Approve(t, "bob", rel.Status.Candidate.Digest)
		run := s.AwaitActive(t, rel.Status.Candidate.Digest).Status.PrePromotionJobs[0]
		s.Says(t, "dev", "kubectl get job -o wide "+run.Job.Name, true, "migrations:"+tag+"@")
		if pods := s.CountWith(t, "pods", "job-name=migrate-"+tag); pods > 0 {
			t.Errorf("the Job of the chart has %d Pods", pods)
		}
		s.AwaitStable(t)
	}

	// Helm creates the Job before the Release.
	s.Helm.Run(t, "install", "shop", s.Chart, "--set=tag=v1,job=migrate-*")
	promote("v1")
	s.Helm.Run(t, "upgrade", "shop", s.Chart, "--set=tag=v2.0.1,job=migrate-*", "--wait", "--wait-for-jobs", "--timeout", framework.Timeout.String())
	promote("v2.0.1")

	// A mistyped name blocks the promotion, although the candidate has its approvals.
	s.Helm.Run(t, "upgrade", "shop", s.Chart, "--set=tag=v2.0.1,job=migration-*")
	digest := s.Await(t, "the status names the missing Job", harness.WaitsForJob("migration-*")).Status.Candidate.Digest
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	rel := s.Await(t, "the approvals count", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "2/2" })
	if !harness.WaitsForJob("migration-*")(rel) || rel.Status.Phase != v1alpha2.PhaseAwaitingApproval {
		t.Errorf("the candidate continues without its Job: %s", framework.Describe(rel))
	}

	// A Job that nothing names does not look complete, and approvers are told.
	s.Helm.Run(t, "upgrade", "shop", s.Chart, "--set=tag=v3")
	s.AwaitInSummary(t, "Job migrate-v3 does not run")
	s.Says(t, "dev", "kubectl wait job/migrate-v3 --for=condition=complete --timeout=0", false)
}

func TestApproversSeeWhatRanBeforeTheApproval(t *testing.T) {
	const smokeTest = `---
apiVersion: v1
kind: Pod
metadata: {name: smoke, annotations: {helm.sh/hook: post-upgrade}}
spec: {restartPolicy: Never, containers: [{name: test, image: "countersign.local/demoapp:v2"}]}
`
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopAndMailChart+ordinaryJob)
	ship(t, s, "--set=tag=v1")
	deploy(t, s, "--set=tag=v2")
	s.AwaitInSummary(t, "Job migrate-v2 has already run, without an approval")
	s.Says(t, "dev", "kubectl create --dry-run=server -f - <<'END'\n"+smokeTest+"END", true, "reaches the active version")
}

func TestAServiceAccountThatHelmHasDroppedIsLeftToItsTeam(t *testing.T) {
	harness.SharedPool.Join(t)
	chart := strings.NewReplacer(
		"apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: shop}", "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: shop-{{ .Values.tag }}}",
		"serviceAccountName: shop", "serviceAccountName: shop-{{ .Values.tag }}",
	).Replace(shopChart)
	s := harness.OpenHelmShop(t, chart)
	ship(t, s, "--set=tag=v1")
	awaitAccount := func(what, want string) {
		t.Helper()
		framework.Eventually(t, what, func() error {
			if out, _ := s.Shell(t, "dev", "kubectl get serviceaccount shop-v1 -o yaml"); !strings.Contains(out, want) {
				return fmt.Errorf("got %s", out)
			}
			return nil
		})
	}
	awaitAccount("the ServiceAccount has its mark", "helm.sh/resource-policy: keep")

	_, digest := deploy(t, s, "--set=tag=v2")
	s.Says(t, "dev", "kubectl get serviceaccount shop-v1", true)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	awaitAccount("the rollback target keeps it", "helm.sh/resource-policy: keep")
	ship(t, s, "--set=tag=v3")
	deletion := "kubectl delete serviceaccount shop-v1 -n " + s.Namespace
	framework.Eventually(t, "an Event names the ServiceAccount, which has lost its mark", func() error {
		events, _ := s.Shell(t, "dev", "kubectl get events --field-selector reason=RiskDetected")
		account, err := s.Shell(t, "dev", "kubectl get serviceaccount shop-v1 -o yaml")
		if !strings.Contains(events, deletion) || strings.Contains(account, "resource-policy") {
			return fmt.Errorf("got %s and %s", events, account)
		}
		return err
	})
	s.Says(t, "dev", deletion, true)
}
