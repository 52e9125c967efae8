// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// chartWithoutRelease has Pods that never get ready with broken=true, and a worker only with mail=true.
const chartWithoutRelease = `{{- range ternary (list "shop" "mail") (list "shop") (eq .Values.mail true) }}
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ . }}}
spec:
  selector: {matchLabels: {app: {{ . }}}}
  template:
    metadata:
      labels: {app: {{ . }}}
      {{- if $.Values.broken }}
      annotations: {local.countersign.dev/unready: "true"}
      {{- end }}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:{{ $.Values.tag }}
        envFrom: [{configMapRef: {name: settings}}]
        readinessProbe: {tcpSocket: {port: 8080}}
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {LEVEL: "{{ .Values.level }}"}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: 8080}]
`

const releaseOfThatChart = `---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  workloads: [{name: shop}%s]
  services: [{name: shop}]
  observationSeconds: 1
  progressDeadlineSeconds: %d
`

// upgradeAndWait returns Helm's output and error, and the Release as it is when Helm ends.
func upgradeAndWait(t *testing.T, s *harness.HelmShop, values string) (string, *v1alpha2.Release, error) {
	out, err := s.Helm.Try(t, "upgrade", "--install", "shop", s.Chart, "--wait", "--timeout=90s", "--set=mail=false,"+values)
	return out, s.Release(t), err
}

func wantsReturnAtTheGate(t *testing.T, s *harness.HelmShop, values string) (out, digest string) {
	t.Helper()
	out, rel, err := upgradeAndWait(t, s, values)
	if err != nil || rel.Status.Phase != v1alpha2.PhaseAwaitingApproval {
		t.Fatalf("with %s, Helm ends with %v, and %s", values, err, framework.Describe(rel))
	}
	return out, rel.Status.Candidate.Digest
}

func TestHelmWaitsForAReleaseOutsideItsChart(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, chartWithoutRelease)
	s.Says(t, "dev", "kubectl apply -f - <<END\n"+fmt.Sprintf(releaseOfThatChart, "", 30)+"END", true)
	_, digest := wantsReturnAtTheGate(t, s, "tag=v1")
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)

	for _, attempt := range []string{"a broken version", "its repetition"} {
		if _, rel, err := upgradeAndWait(t, s, "tag=v2,broken=true"); err == nil || rel.Status.Phase != v1alpha2.PhaseFailed {
			t.Fatalf("for %s, Helm ends with %v, and %s", attempt, err, framework.Describe(rel))
		}
	}
	_, fix := wantsReturnAtTheGate(t, s, "tag=v3")
	if _, digest := wantsReturnAtTheGate(t, s, "tag=v3,level=verbose"); digest == fix {
		t.Error("Helm has not waited for the candidate of a new ConfigMap")
	}

	s.Reject(t, "bob", s.AwaitTested(t))
	s.Says(t, "dev", "kubectl wait service/shop --for=condition=Stalled --timeout=1m", true)
	s.Remove(t, "admin", "releases", harness.ShopName)
	if conditions := s.ServiceNamed(t, harness.ShopName).Status.Conditions; len(conditions) > 0 {
		t.Errorf("without its Release, the Service has the conditions %v", conditions)
	}
}

func TestAWorkloadThatHasNotRunIsNeverCalledTested(t *testing.T) {
	harness.SharedPool.Join(t)
	const withMail = "{{ if .Values.mail }}, {name: mail, strategy: InPlace}{{ end }}"
	s := harness.OpenHelmShop(t, chartWithoutRelease+fmt.Sprintf(releaseOfThatChart, withMail, 600))
	ship(t, s, "--set=tag=v1,mail=false")
	plugin := harness.NewPlugin(t, s.Shop)

	// Helm watches a Deployment that the same upgrade adds to the Release, and skips it later.
	for _, tag := range []string{"v1", "v2"} {
		out, digest := wantsReturnAtTheGate(t, s, "mail=true,tag="+tag)
		harness.WantsOutput(t, out, true, []string{"Until then, no change runs in mail"})
		plugin.Says(t, "dev", true, harness.Words("wait shop --for tested"), "It is not tested. The change has not run in Deployment mail")
		s.Says(t, "dev", "kubectl rollout status deployment/shop --timeout=1m", true)
		s.Says(t, "dev", "kubectl rollout status deployment/mail --timeout=3s", false, "timed out")

		s.PromoteCandidate(t, digest)
		s.Says(t, "dev", "kubectl rollout status deployment/mail --timeout=1m", true)
		if pods := s.Says(t, "dev", "kubectl get pods -l app=mail -o jsonpath={..spec..image}", true); !strings.Contains(pods, ":"+tag) {
			t.Errorf("kubectl rollout status has succeeded, but mail runs %s", pods)
		}
		if notRun := s.AwaitRecord(t, digest).Switch.Evidence.NotRun; fmt.Sprint(notRun) != "[Deployment mail]" {
			t.Errorf("the record of the promotion names %v", notRun)
		}
		s.AwaitStable(t)
	}

	t.Run("Pods that start after the approval", func(t *testing.T) {
		s.Says(t, "dev", `kubectl patch release shop --type=merge -p '{"spec":{"previewReplicas":0}}'`, true)
		out, digest := wantsReturnAtTheGate(t, s, "mail=true,tag=v3")
		harness.WantsOutput(t, out, true, []string{"Until then, no change runs in shop, mail"})
		s.Says(t, "dev", "kubectl rollout status deployment/shop --timeout=3s", false, "timed out")
		s.Says(t, "dev", "kubectl get deployment shop -o jsonpath={.status.conditions}", true, "It starts after the approval")

		s.Says(t, "dev", "kubectl label deployment shop mail helm.toolkit.fluxcd.io/name=shop", true)
		s.Says(t, "dev", "kubectl rollout status deployment/shop deployment/mail --timeout=1m", true)
		s.PromoteCandidate(t, digest)
	})
}

func TestARenamedWorkloadKeepsItsScaleInARollback(t *testing.T) {
	t.Parallel()
	for name, scale := range map[string]string{"the Release": "release shop", "the new Deployment": "deployment web"} {
		t.Run(name+" is scaled", func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenTeam(t)
			s.Apply(t, "dev", s.Deployment(t, "shop", "v2", harness.Set("metadata.name", "web")))
			s.Says(t, "dev", `kubectl patch release shop --type=json -p '[{"op":"replace","path":"/spec/workloads/0/name","value":"web"}]'`, true)
			s.PromoteCandidate(t, s.AwaitTested(t))
			s.AwaitStable(t)

			s.Says(t, "dev", "kubectl scale --replicas=3 "+scale, true)
			s.RequestRollback(t, "dev")
			s.AwaitRolledBack(t)
			s.AwaitPods(t, "blue", 3)
			s.Says(t, "dev", "kubectl scale --replicas=4 "+scale, true)
			s.AwaitPods(t, "blue", 4)
		})
	}
}
