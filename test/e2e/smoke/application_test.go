// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package smoke

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// TestRegulatedApplication releases a chart with a web server, a worker, a CronJob and a migration under the sample policy
// "regulated". Nothing of a version may start before its approval, and a crashing worker rolls back all workloads.
//
// It is the longest test, because it waits for two observation periods and three CronJob runs. Its file sorts first, so that
// go test starts it early.
func TestRegulatedApplication(t *testing.T) {
	buildTools(t, framework.Helm3Binary, framework.PluginBinary)
	t.Parallel()
	app := newRegulatedApp(t)

	output := app.upgradeChart(t, app.PinnedDemoImage(t, "v1"), "migration.enabled=false")
	const workloads = 3 // Helm creates them before the Release
	namesWorkloads := strings.Count(output, "is new, and first waits") == workloads
	hasAdvice := strings.Contains(output, "kubectl describe release") && strings.Contains(output, "waits for the first approval")
	if !namesWorkloads || !hasAdvice || strings.Count(output, "Warning:") != workloads+2 {
		t.Errorf("the installation should print one warning for each workload, one that says where to look, and one on --wait:\n%s", output)
	}
	app.approveCandidate(t, "v1", app.AwaitCandidate(t))
	app.journal.awaitStarts(t, roleWorker, "v1", 1)
	secondImage := app.PinnedDemoImage(t, "v2")
	crashingImage := app.PinnedDemoImage(t, "v3-crash")
	app.AwaitStable(t)
	load := app.StartLoad(t, framework.LoadOptions{})

	// While version 2 awaits approval, it cannot run outside the Release, and the CronJob continues with version 1.
	app.upgradeChart(t, secondImage)
	second := app.AwaitCandidate(t)
	app.expectUnmanagedPodsDenied(t, secondImage)
	app.journal.awaitNextStart(t, roleCronJob, "v1")

	runPlugin(t, app.App, framework.QA, "diff")
	app.approveCandidate(t, "v2", second)
	app.journal.awaitStarts(t, roleWorker, "v2", 1)
	app.journal.awaitStarts(t, roleCronJob, "v2", 1)
	app.AwaitStable(t)
	runPlugin(t, app.App, framework.Developer, "status")

	app.upgradeChart(t, crashingImage)
	app.approveCandidate(t, "v3", app.AwaitCandidate(t))
	release := app.Await(t, "all workloads are back at version 2", func(r *v1alpha2.Release) bool {
		isUpdating := func(w v1alpha2.InPlaceStatus) bool { return !w.UpToDate || w.AvailableReplicas < w.Replicas }
		inPlace := r.Status.InPlaceWorkloads
		return r.Status.Active.Digest == second && len(inPlace) == 2 && !slices.ContainsFunc(inPlace, isUpdating)
	})
	if message := release.Status.Switch.Message; !strings.Contains(message, "shop-mail") {
		t.Errorf("the rollback message does not name the worker: %s", message)
	}
	runPlugin(t, app.App, framework.Developer, "status")
	app.journal.awaitNextStart(t, roleCronJob, "v2")
	app.awaitOnlyImage(t, secondImage)

	load.ExpectNoErrors(t)
	framework.Must(t, checkStartOrder(app.journal.entries(t), app.promotions, "v2", "v3"))
}

// regulatedApp is the chart testdata/shop.
type regulatedApp struct {
	*framework.App
	journal *journal
	// promotions has the time at which the operator decided to promote each version.
	promotions map[string]time.Time
}

// newRegulatedApp applies the sample policy and its CheckTemplate. Both are cluster-scoped, so they get the namespace's name.
func newRegulatedApp(t *testing.T) *regulatedApp {
	t.Helper()
	sample, err := os.Open(filepath.Join(framework.Root(t), "config", "samples", "policies", "regulated.yaml"))
	framework.Must(t, err)
	defer sample.Close()
	var policy v1alpha2.ApprovalPolicy
	var template v1alpha2.CheckTemplate
	documents := yaml.NewYAMLToJSONDecoder(sample)
	framework.Must(t, documents.Decode(&policy))
	framework.Must(t, documents.Decode(&template))
	if required := policy.Spec.Requirements.CheckTemplates; !slices.Equal(required, []string{template.Name}) {
		t.Fatalf("the sample requires the CheckTemplates %v, but defines %s", required, template.Name)
	}

	namespace := "regulated-" + utilrand.String(6)
	template.Name = namespace
	policy.Spec.Namespaces = []string{namespace + "*"}
	policy.Spec.Requirements.CheckTemplates = []string{template.Name}
	cluster(t).Create(t, &template)
	app := cluster(t).NewApp(t, framework.AppOptions{
		Namespace:      namespace,
		Policy:         func(spec *v1alpha2.ApprovalPolicySpec) { *spec = policy.Spec },
		WithoutService: true,
	})
	return &regulatedApp{App: app, journal: startJournal(t), promotions: map[string]time.Time{}}
}

// upgradeChart installs or upgrades the chart as the developer, and waits until the plugin reports a tested candidate.
func (a *regulatedApp) upgradeChart(t *testing.T, image string, values ...string) (helmOutput string) {
	t.Helper()
	values = append(values, "image="+image, "journal="+a.journal.address())
	values = append(values, "countersign.enabled=true", "countersign.checkTemplate="+a.Namespace)
	helmOutput = a.Exec(t, framework.Command{Path: framework.Helm3Binary(t), Args: []string{
		"upgrade", "--install", a.Name, "test/e2e/smoke/testdata/shop",
		"--namespace", a.Namespace, "--kube-context", framework.Developer, "--set", strings.Join(values, ","),
	}})
	runPlugin(t, a.App, framework.Developer, "wait", "--for=tested", timeoutFlag)
	return helmOutput
}

// approveCandidate approves with the plugin, and waits until the operator has switched the Service.
func (a *regulatedApp) approveCandidate(t *testing.T, version, digest string) {
	t.Helper()
	runPlugin(t, a.App, framework.QA, "approve", "--digest", digest)
	a.journal.recordApproval(t, version)
	runPlugin(t, a.App, framework.Security, "approve", "--digest", digest)
	release := a.Await(t, "the Service selects "+version, func(r *v1alpha2.Release) bool {
		latest := r.Status.Switch
		return latest != nil && latest.To.Digest == digest && latest.PatchTime != nil
	})
	a.promotions[version] = release.Status.Switch.StartTime.Time
}

// unmanagedTemplate meets the policy's Pod Security level, and would report its start to the journal.
const unmanagedTemplate = `
metadata: {labels: {app: unmanaged}}
spec:
  containers:
  - name: app
    args: [work]
    envFrom: [{configMapRef: {name: shop}}]
    securityContext:
      allowPrivilegeEscalation: false
      runAsNonRoot: true
      capabilities: {drop: [ALL]}
      seccompProfile: {type: RuntimeDefault}`

// expectUnmanagedPodsDenied tries to run an image without the Release. A Deployment and a Job are admitted, but not their Pods.
func (a *regulatedApp) expectUnmanagedPodsDenied(t *testing.T, image string) {
	t.Helper()
	const denial = "belongs to no Release"
	metadata := metav1.ObjectMeta{Namespace: a.Namespace, Name: "unmanaged"}
	var template corev1.PodTemplateSpec
	framework.Must(t, yaml.UnmarshalStrict([]byte(unmanagedTemplate), &template))
	template.Spec.Containers[0].Image = image

	a.Apply(t, framework.Developer, &appsv1.Deployment{
		ObjectMeta: metadata,
		Spec:       appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template},
	})
	template.Spec.RestartPolicy = corev1.RestartPolicyNever
	a.Apply(t, framework.Developer, &batchv1.Job{ObjectMeta: metadata, Spec: batchv1.JobSpec{Template: template}})
	err := a.TryApply(t, framework.Developer, &corev1.Pod{ObjectMeta: metadata, Spec: template.Spec})
	framework.ExpectDenied(t, "an unmanaged Pod", err, denial)

	for _, kind := range []string{"Job", "ReplicaSet"} {
		framework.Eventually(t, "the "+kind+"'s Pod is denied", func() error {
			var events corev1.EventList
			failures := client.MatchingFields{"reason": "FailedCreate", "involvedObject.kind": kind}
			framework.Must(t, a.Client(t, framework.Admin).List(t.Context(), &events, client.InNamespace(a.Namespace), failures))
			for _, event := range events.Items {
				if strings.HasPrefix(event.InvolvedObject.Name, metadata.Name) && strings.Contains(event.Message, denial) {
					return nil
				}
			}
			return errors.New("no event reports the denial")
		})
	}
}

// awaitOnlyImage waits until all Pods with another image have succeeded or are gone.
func (a *regulatedApp) awaitOnlyImage(t *testing.T, image string) {
	t.Helper()
	framework.Eventually(t, "all Pods run "+image, func() error {
		var pods corev1.PodList
		err := a.Client(t, framework.Admin).List(t.Context(), &pods, client.InNamespace(a.Namespace))
		for _, pod := range pods.Items {
			if pod.Status.Phase != corev1.PodSucceeded && pod.Spec.Containers[0].Image != image {
				return fmt.Errorf("%s runs %s", pod.Name, pod.Spec.Containers[0].Image)
			}
		}
		return err
	})
}
