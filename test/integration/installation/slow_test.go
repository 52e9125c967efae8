// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// Each record takes a second, because another webhook never responds and fails open.
func TestSlowRecordsCancelNoPromotion(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	var apps []*framework.App
	for i := range 14 {
		app := &framework.App{Cluster: s.Cluster, Namespace: s.Namespace, Name: fmt.Sprint("app-", i), Defaults: s.Defaults}
		s.CreateAsDev(t, framework.Unstructured(t, framework.NewService(s.Namespace, app.Name)))
		s.Apply(t, "dev", app.Manifest("v1"))
		apps = append(apps, app)
	}
	digests := map[*framework.App]string{}
	for _, app := range apps {
		digests[app] = app.AwaitTested(t)
		app.Approve(t, "alice", digests[app])
	}

	silent, err := net.Listen("tcp", "127.0.0.1:0")
	framework.Must(t, err)
	defer silent.Close()
	s.InstallObjects(t, harness.Object(t, `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: slow-records}
webhooks:
- name: slow.example.com
  admissionReviewVersions: [v1]
  clientConfig: {url: "https://`+silent.Addr().String()+`"}
  failurePolicy: Ignore
  sideEffects: None
  timeoutSeconds: 1
  rules: [{apiGroups: [countersign.dev], apiVersions: ["*"], operations: [CREATE], resources: [auditrecords]}]`))

	errs := make([]error, len(apps))
	var approvers sync.WaitGroup
	for i, app := range apps {
		approvers.Go(func() { errs[i] = app.TryApprove(t, "bob", digests[app]) })
	}
	approvers.Wait()
	framework.Must(t, errors.Join(errs...))

	var earliest, latest metav1.Time
	for _, app := range apps {
		app.AwaitActive(t, digests[app])
		status := app.Release(t).Status
		if status.Epoch != 1 {
			t.Errorf("%s has the epoch %d", app.Name, status.Epoch)
		}
		if commit := metav1.Time(status.Switch.StartTime); earliest.IsZero() || commit.Before(&earliest) {
			earliest = commit
		} else if latest.Before(&commit) {
			latest = commit
		}
	}
	if spread := latest.Sub(earliest.Time); spread.Seconds() < 3 {
		t.Errorf("all promotions were committed within %s, so they did not wait for their turns", spread)
	}
}

func TestAChangeThatLosesItsAuthorGetsAWarning(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	isOther := func(o *unstructured.Unstructured) bool { return o.GetName() != "neighbor-warnings.countersign.dev" }
	s.InstallObjects(t, slices.DeleteFunc(harness.Manifests(t, "manager"), isOther)...)
	var heard strings.Builder
	admin := s.People["admin"]
	admin.Hear(t, rest.NewWarningWriter(&heard, rest.WarningWriterOptions{}))

	pod := "{metadata: {labels: {app: other}}, spec: {restartPolicy: %s, containers: [{name: app, image: app, args: ['%%[1]d']}]}}"
	contents := []string{
		"apiVersion: v1\nkind: ConfigMap\ndata: {setting: '%[1]d'}",
		"apiVersion: v1\nkind: Secret\nstringData: {password: '%[1]d'}",
		"apiVersion: v1\nkind: Service\nspec: {selector: {app: other}, ports: [{port: 80, targetPort: 808%[1]d}]}",
		"apiVersion: apps/v1\nkind: Deployment\nspec: {replicas: 0, selector: {matchLabels: {app: other}}, template: " + fmt.Sprintf(pod, "Always") + "}",
		"apiVersion: batch/v1\nkind: CronJob\nspec: {schedule: '@yearly', jobTemplate: {spec: {template: " + fmt.Sprintf(pod, "Never") + "}}}",
	}
	// isWarned applies a version of an object, with a label.
	isWarned := func(content string, version int, label string) bool {
		o := harness.Object(t, fmt.Sprintf(content, version)+"\nmetadata: {name: other, namespace: "+s.Namespace+", labels: {step: "+label+"}}")
		heard.Reset()
		_, err := admin.Of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "kubectl", Force: true})
		framework.Must(t, err)
		return strings.Contains(heard.String(), "The author of "+o.GetKind()+" other is now unknown")
	}
	wants := func(when string, version int, label string, want bool) {
		t.Helper()
		for _, content := range contents {
			if isWarned(content, version, label) != want {
				t.Errorf("%s, the warnings are %q for:\n%s", when, heard.String(), content)
			}
		}
	}
	framework.Eventually(t, "the policy is loaded", func() error {
		networkPolicy := harness.Object(t, "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: countersign-checked-pods}\nspec: {podSelector: {}}")
		networkPolicy.SetNamespace(s.Namespace)
		if _, err := admin.Of(networkPolicy).Create(framework.Context(), networkPolicy, metav1.CreateOptions{DryRun: harness.DryRun}); heard.Len() == 0 {
			return fmt.Errorf("there is no warning (error: %q)", harness.Text(err))
		}
		return nil
	})

	wants("for a new object", 1, "a", false)
	wants("for a signed change", 2, "a", false)
	s.WithoutProcesses(t, s.Webhook)
	wants("for a label without the webhook", 2, "b", false)
	wants("for a change without the webhook", 3, "b", true)
}

// This follows the advice of that warning.
func TestOnlyUnsignedValuesLackTheirAuthor(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.WriteSettings(t, "dev", "one")
	s.PromoteUntilStable(t, s.ManifestInGit(t, "v1", harness.WithSettings))

	s.StopProcesses(t, s.Webhook)
	s.WriteSettings(t, "dev", "two")
	harness.StartProcesses(t, s.Webhook)
	s.Await(t, "the status names the cause", func(r *v1alpha2.Release) bool {
		return strings.Contains(framework.Describe(r), "The webhook was down or too slow to record its author")
	})

	s.WriteSettings(t, "dev", "one")
	s.AwaitStable(t)
	s.WriteSettings(t, "dev", "three")
	s.AwaitAuthors(t, "dev")
	if unknown := s.Release(t).Status.Candidate.UnknownAuthors; len(unknown) > 0 {
		t.Errorf("it is still unknown who changed %s", unknown)
	}
}

func TestWaitDoesNotTrustAnOperatorThatLacksAConfigMap(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	plugin := harness.NewPlugin(t, s)
	s.WriteSettings(t, "dev", "one")
	s.PromoteUntilStable(t, s.ManifestInGit(t, "v1", harness.WithSettings))
	plugin.Says(t, "admin", true, []string{"wait", harness.ShopName, "--timeout=20s"}, "is released")

	s.WithoutProcesses(t, s.Operator)
	s.WriteSettings(t, "dev", "two")
	plugin.Says(t, "admin", false, []string{"wait", harness.ShopName, "--timeout=8s"}, "the operator to see the newest change")
}
