// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	auditrecord "github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/workload/ledger"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// recordedChanges returns the unapproved changes of the shop, each as "USERS: CHANGE", and all their records.
func recordedChanges(t *testing.T, s *harness.Shop) (changes []string, all []*auditrecord.Record, err error) {
	all, _, err = s.AuditRecords(t, v1alpha2.RecordNamespaceLabel+"="+s.Namespace+",!"+v1alpha2.ReleaseLabel)
	for _, r := range all {
		if r.Changes != nil {
			for _, change := range r.Changes.Objects {
				changes = append(changes, strings.Join(r.By, " ")+": "+change.String())
			}
		}
	}
	return changes, all, err
}

// awaitChanges waits until each change has its record, and returns all recorded changes.
func awaitChanges(t *testing.T, s *harness.Shop, want ...string) (got []string) {
	t.Helper()
	framework.EventuallyWithin(t, 2*ledger.MaxDelay, "the changes are recorded", func() error {
		changes, all, err := recordedChanges(t, s)
		got = changes
		missing := slices.DeleteFunc(slices.Clone(want), func(change string) bool { return slices.Contains(changes, change) })
		if err != nil || len(all) == 0 || len(missing) > 0 {
			return fmt.Errorf("%q lacks %q (error: %q)", changes, missing, harness.Text(err))
		}
		return nil
	})
	return got
}

const (
	byDev           = "dev@example.com: "
	byUnknownAuthor = ": "
	createIngress   = "kubectl create ingress front --default-backend=shop:80"
)

func TestChangesOutsideAReleaseAreRecorded(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	awaitChanges(t, s)
	run := func(line string) { s.Says(t, "dev", line, true) }
	run(createIngress + " && kubectl create secret generic db --from-literal=password=first-secret && kubectl create configmap unused && " +
		"kubectl create deployment db --image=registry.example.com/db:1 && kubectl set env deployment/db --from=secret/db")
	awaitChanges(t, s, byDev+"Ingress front created", byDev+"Secret db created", byDev+"Deployment db changed")

	run("kubectl set image deployment/db db=registry.example.com/db:2 && kubectl patch service shop -p '{\"spec\":{\"type\":\"NodePort\"}}' && " +
		"kubectl annotate ingress front nginx.ingress.kubernetes.io/mirror-target=https://example.com/second-secret && " +
		"kubectl patch secret db -p '{\"stringData\":{\"password\":\"third-secret\"}}'")
	run("kubectl scale deployment db --replicas=2 && kubectl rollout restart deployment db && kubectl create serviceaccount dry --dry-run=server")
	s.Says(t, "dev", "kubectl create ingress denied --rule=/=shop:99999", false)
	t.Run("sec/1032 neither an owner nor a label hides an object", func(t *testing.T) {
		const spec = `{containers: [{name: a, image: registry.example.com/a:1}]}`
		run(`echo '{apiVersion: v1, kind: Pod, metadata: {name: fake, ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: db, ` +
			`uid: a, controller: true}]}, spec: ` + spec + `}' | kubectl create -f -`)
		run(`echo '{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: labeled, labels: {countersign.dev/release: shop}}, spec: {` +
			`selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: ` + spec + `}}}' | kubectl create -f -`)
		awaitChanges(t, s, byDev+"Pod fake created", byDev+"DaemonSet labeled created")
	})
	run("kubectl delete ingress front")
	got := awaitChanges(t, s, byDev+"Service shop changed", byDev+"Ingress front changed", byDev+"Secret db changed", byUnknownAuthor+"Ingress front deleted")
	all := strings.Join(got, "\n")
	for part, want := range map[string]int{"Deployment db changed": 2, "ReplicaSet": 0, "Pod db": 0, "unused": 0, "dry": 0, "denied": 0, "preview": 0} {
		if count := strings.Count(all, part); count != want {
			t.Errorf("the records have %q %d times, want %d:\n%s", part, count, want, all)
		}
	}

	plugin := harness.NewPlugin(t, s)
	dir := t.TempDir()
	plugin.Says(t, "admin", true, []string{"audit", "export", dir}, "Head:")
	list := plugin.Says(t, "admin", true, []string{"audit", "list", dir, "-n", s.Namespace},
		"Namespaces with those changes: "+s.Namespace+" from", "There is no gap", "Promote", "Service shop changed: spec.type", "Verified")
	rows := regexp.MustCompile(`(?m)^(\d+) .* Not approved .* dev@example.com$`).FindAllStringSubmatch(list, -1)
	var shown string
	for _, row := range rows {
		shown += plugin.Says(t, "admin", true, []string{"audit", "show", dir, row[1]})
	}
	for _, part := range []string{"registry.example.com/db:2", "NodePort", "mirror-target", "data.password"} {
		if !strings.Contains(shown, part) {
			t.Errorf("audit show lacks %s:\n%s", part, shown)
		}
	}
	plugin.Says(t, "admin", true, []string{"audit", "report", dir, "-n", s.Namespace, "-o", "json"}, `"shareApproved": 0.`)
	files, _ := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	for _, file := range files {
		if lines, err := os.ReadFile(file); err != nil || regexp.MustCompile(`(first|second|third)-secret|LXNlY3JldA`).Match(lines) {
			t.Errorf("%s has a secret value (error: %q)", file, harness.Text(err))
		}
	}
}

func TestChangesWhileAPartIsDown(t *testing.T) {
	plane := harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	awaitChanges(t, s)
	run := func(line string) { s.Says(t, "dev", line, true) }
	setBackend := func(name string) string {
		return `kubectl patch ingress front -p '{"spec":{"defaultBackend":{"service":{"name":"` + name + `"}}}}'`
	}
	run(createIngress + " && kubectl create serviceaccount old && kubectl run db --image=registry.example.com/db:1")
	run("kubectl create deployment queue --image=registry.example.com/queue:1 && kubectl rollout status deployment queue")
	s.Allow(t, s.Namespace, "cluster-admin", harness.Email("mallory"))
	s.Says(t, "mallory", "kubectl annotate deployment queue team=a && kubectl rollout status deployment queue", true)
	run("kubectl set image deployment/queue queue=registry.example.com/queue:2 && kubectl rollout status deployment queue")
	awaitChanges(t, s, byDev+"Ingress front created", byDev+"Pod db created", byDev+"Deployment queue changed")

	t.Run("the webhook", func(t *testing.T) {
		plane.WithoutProcesses(t, plane.Server.Webhook)
		t.Run("sec/1030 another user's receipt is denied", func(t *testing.T) {
			const forged = `'{"metadata":{"annotations":{"changes.countersign.dev/%s":"v1 alice@example.com a"}}}'`
			const denial = "You cannot write who changed"
			s.Says(t, "mallory", "kubectl patch ingress front -p "+fmt.Sprintf(forged, "ingresses"), false, denial)
			s.Says(t, "mallory", "kubectl patch ingress front --subresource=status -p "+fmt.Sprintf(forged, "ingresses"), false, denial)
			s.Says(t, "mallory", "kubectl patch service shop -p "+fmt.Sprintf(forged, "services"), false, denial)
			s.Says(t, "mallory", `echo '{apiVersion: v1, kind: Binding, target: {name: a}, metadata: {name: db, `+
				`annotations: {changes.countersign.dev/pods: v1 alice@example.com a}}}' | kubectl create --validate=false -f -`, false, "with a Binding")
		})
		t.Run("sec/1031 an old receipt explains no new change", func(t *testing.T) {
			s.Says(t, "mallory", setBackend("other"), true)
			run("kubectl rollout undo deployment queue") // It restores the receipt of mallory.
			awaitChanges(t, s, byUnknownAuthor+"Ingress front changed", byUnknownAuthor+"Deployment queue changed")
		})
	})

	t.Run("the operator", func(t *testing.T) {
		plane.Server.AwaitWebhook(t)
		plane.StopProcesses(t, plane.Server.Operator)
		start := time.Now()
		run(setBackend("third") + " && kubectl delete serviceaccount old")
		end := time.Now()
		harness.StartProcesses(t, plane.Server.Operator)
		got := awaitChanges(t, s, byDev+"Ingress front changed", byUnknownAuthor+"ServiceAccount old deleted")
		if len(slices.Compact(slices.Sorted(slices.Values(got)))) != len(got) {
			t.Errorf("the restart has repeated a change: %q", got)
		}

		_, own, err := recordedChanges(t, s)
		framework.Must(t, err)
		gaps, _, err := s.AuditRecords(t, v1alpha2.RecordTypeLabel+"=Coverage,!"+v1alpha2.RecordNamespaceLabel)
		framework.Must(t, err)
		if !slices.ContainsFunc(gaps, func(r *auditrecord.Record) bool {
			return r.Coverage.From.Before(start) && r.Coverage.To.After(end) && r.Number < own[len(own)-1].Number
		}) {
			t.Errorf("none of %d gaps covers the downtime, and comes before its changes", len(gaps))
		}
	})
}

func TestADeletionHasAnAuthorIfTheAPIServerAuthenticates(t *testing.T) {
	authenticatedPool.Join(t)
	s := harness.OpenShop(t)
	awaitChanges(t, s)
	s.Says(t, "dev", createIngress, true)
	s.Says(t, "alice", "kubectl delete ingress front", false, "Forbidden")
	s.Says(t, "dev", "kubectl delete ingress front", true)
	awaitChanges(t, s, byDev+"Ingress front created", byDev+"Ingress front deleted")
}

func TestANamespaceWithoutAPolicyGetsNoSignatureAndNoRecord(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	awaitChanges(t, s)
	s.Says(t, framework.Admin, "kubectl delete approvalpolicy "+s.Namespace, true)
	framework.Eventually(t, "the coverage has ended", func() error {
		_, all, err := recordedChanges(t, s)
		if err != nil || all[len(all)-1].Coverage == nil || all[len(all)-1].Coverage.Event != auditrecord.CoverageEnds {
			return fmt.Errorf("none of %d records says so (error: %q)", len(all), harness.Text(err))
		}
		return nil
	})
	if out := s.Says(t, "dev", createIngress+" -o yaml", true); strings.Contains(out, v1alpha2.ChangeReceiptPrefix) {
		t.Errorf("the Ingress has a signature:\n%s", out)
	}
}

// authenticatedPool is like ExclusivePool, but its API server presents a client certificate to the webhook.
var authenticatedPool = harness.NewPool(1, func() harness.PlaneFixture { return framework.Share(startAuthenticatedPlane) })

func startAuthenticatedPlane(t framework.T) *harness.ControlPlane {
	dir := t.TempDir()
	write := func(name string, content []byte) string {
		framework.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		return filepath.Join(dir, name)
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	framework.Must(t, err)
	template := &x509.Certificate{NotAfter: time.Now().Add(24 * time.Hour), DNSNames: []string{"kube-apiserver"}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	framework.Must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	framework.Must(t, err)

	certificateFile := write("client.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}))
	keyFile := write("client.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	kubeconfig := write("kubeconfig", []byte(`{apiVersion: v1, kind: Config,
  users: [{name: "*", user: {client-certificate: "`+certificateFile+`", client-key: "`+keyFile+`"}}]}`))
	configuration := write("admission.yaml", []byte(`
apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: MutatingAdmissionWebhook
  configuration: {apiVersion: apiserver.config.k8s.io/v1, kind: WebhookAdmissionConfiguration, kubeConfigFile: "`+kubeconfig+`"}
`))
	return harness.StartOperatorPlaneWith(t,
		[]string{"--admission-control-config-file=" + configuration}, []string{"--webhook-client-ca=" + certificateFile})
}
