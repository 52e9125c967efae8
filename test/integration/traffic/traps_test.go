// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// wants checks the warnings since its last call. Each part belongs to one line.
func wants(t *testing.T, h *harness.HeardWarnings, parts ...string) {
	t.Helper()
	h.Lock()
	defer h.Unlock()
	if !slices.EqualFunc(h.Lines, parts, strings.Contains) {
		t.Errorf("the warnings are %q, want %q", h.Lines, parts)
	}
	h.Lines = nil
}

// awaitRollout returns the first result that kubectl rollout status would print, and the message of the condition.
func awaitRollout(t *testing.T, s harness.Team) (succeeded bool, message string) {
	framework.Eventually(t, "the rollout has a result", func() error {
		d := s.Read(t, "shop")
		progressing := d.Status.Conditions[slices.IndexFunc(d.Status.Conditions, func(c appsv1.DeploymentCondition) bool { return c.Type == appsv1.DeploymentProgressing })]
		message = progressing.Message
		succeeded = d.Status.UpdatedReplicas == *d.Spec.Replicas && d.Status.AvailableReplicas == *d.Spec.Replicas
		if d.Status.ObservedGeneration == d.Generation && (succeeded || progressing.Reason == "ProgressDeadlineExceeded") {
			return nil
		}
		return fmt.Errorf("got %v", d.Status)
	})
	return succeeded, message
}

// versionsInLogs returns the tags of the Pods whose logs the plugin requests. Simulated nodes have no logs, so echo stands
// in for kubectl.
func versionsInLogs(t *testing.T, s harness.Team, p *harness.PluginCommand, flag string) []string {
	command := exec.CommandContext(framework.Context(), p.Binary, "--kubeconfig", p.KubeconfigOf(t, "dev", nil), "logs", "shop", flag)
	command.Env = append(os.Environ(), "KUBECTL_PATH=echo")
	arguments, err := command.CombinedOutput()
	if err != nil {
		return []string{string(arguments)}
	}
	_, selector, _ := strings.Cut(string(arguments), "logs --selector=")
	selector, _, _ = strings.Cut(selector, " --")
	pods, err := s.Admin.Resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		t.Fatal(err)
	}
	tags := sets.New[string]()
	for _, pod := range pods.Items {
		containers, _, _ := unstructured.NestedSlice(pod.Object, "spec", "containers")
		image, _, _ := strings.Cut(containers[0].(harness.FieldsOf)["image"].(string), "@")
		tags.Insert(image[strings.LastIndex(image, ":")+1:])
	}
	return sets.List(tags)
}

func TestTheTeamsToolsTellTheTruth(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenTeam(t)
	p := harness.NewPlugin(t, s.Shop)
	t.Run("a broken version fails the rollout", func(t *testing.T) {
		s.Apply(t, "dev", s.Deployment(t, "shop", "v2",
			harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"local.countersign.dev/unready": "true"})))
		s.Apply(t, "dev", s.Deployment(t, "mail", "v2"))
		wants(t, s.Heard, harness.DoesNotServe, harness.DoesNotServe)
		framework.Eventually(t, "logs selects the Pod that does not become ready", func() error {
			if got := versionsInLogs(t, s, p, "--candidate"); !slices.Equal(got, []string{"v2"}) {
				return fmt.Errorf("got %v", got)
			}
			return nil
		})
		if succeeded, message := awaitRollout(t, s); succeeded || !strings.Contains(message, "Users get v1, and this template failed (not ready in time)") {
			t.Errorf("the rollout has succeeded: %t, with the message %q", succeeded, message)
		}
	})
	t.Run("a good version completes it after its tests, and does not wait for people", func(t *testing.T) {
		s.Apply(t, "dev", s.Deployment(t, "shop", "v2"))
		wants(t, s.Heard, harness.DoesNotServe)
		succeeded, message := awaitRollout(t, s)
		if rel := s.Release(t); !succeeded || rel.Status.Phase != v1alpha2.PhaseAwaitingApproval || !strings.Contains(message, "this template waits") {
			t.Errorf("the rollout has succeeded: %t, with the message %q: %s", succeeded, message, framework.Describe(rel))
		}
	})
	t.Run("logs selects the Pods of one version", func(t *testing.T) {
		for flags, want := range map[string]string{"--follow": "v1", "--candidate": "v2"} {
			if got := versionsInLogs(t, s, p, flags); !slices.Equal(got, []string{want}) {
				t.Errorf("logs %s selects the versions %v, want %s", flags, got, want)
			}
		}
	})
	t.Run("it fails after a rollback", func(t *testing.T) {
		s.PromoteCandidate(t, s.AwaitTested(t))
		s.AwaitStable(t)
		s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, s.Release(t).Status.Active.Digest)
		framework.Eventually(t, "the condition says which version serves", func() error {
			if succeeded, message := awaitRollout(t, s); succeeded || !strings.Contains(message, "Users get v1, and this template was rolled back") {
				return errors.New(message)
			}
			return nil
		})
	})
	t.Run("a change after the deletion of the Release says that it starts nothing", func(t *testing.T) {
		framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
		framework.Eventually(t, "the Deployment belongs to no Release", func() error {
			if owner := s.Read(t, "shop").Labels[v1alpha2.TemplateOfLabel]; owner != "" {
				return errors.New("it belongs to Release " + owner)
			}
			return nil
		})
		s.Apply(t, "dev", s.Deployment(t, "shop", "v3"))
		wants(t, s.Heard, "This starts nothing, because Deployment shop has been stopped since the deletion of Release shop")
	})
}

func TestPruningIsNotSilent(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenTeam(t, harness.Set("spec.template.spec.serviceAccountName", "old"))
	s.Apply(t, "dev", harness.Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: new, namespace: "+s.Namespace+"}"))
	s.Apply(t, "dev", s.Deployment(t, "shop", "v1", harness.Set("spec.template.spec.serviceAccountName", "new")))
	s.Remove(t, "serviceaccounts", "old")
	const harm = "ServiceAccount old is gone, so the active revision cannot replace a Pod"
	wants(t, s.Heard, harness.DoesNotServe, harm)
	s.Await(t, "the status warns", func(r *v1alpha2.Release) bool { return strings.Contains(strings.Join(r.Status.Warnings, ""), harm) })
	s.AwaitTested(t)
	harness.NewPlugin(t, s.Shop).Says(t, "alice", true, harness.Words("diff shop"), "! "+harm, "But a rollback needs ServiceAccount old")

	s.PromoteCandidate(t, s.AwaitTested(t))
	s.Await(t, "only a rollback needs the account", func(r *v1alpha2.Release) bool {
		return strings.Contains(strings.Join(r.Status.Warnings, ""), "ServiceAccount old is gone, so a rollback cannot start Pods")
	})
}

func TestARollbackRestoresARenamedWorker(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenTeam(t)
	s.Apply(t, "dev", s.Deployment(t, "mailer", "v1", harness.Set("spec.replicas", int64(3))))
	s.Apply(t, "dev", s.ReleaseWith(t, "mailer"))
	s.Remove(t, "deployments", "mail")
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	if s.Read(t, "mail-active") != nil {
		t.Fatal("the promotion has not removed the old worker")
	}

	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, s.Release(t).Status.Active.Digest)
	framework.Eventually(t, "the replacement ends", func() error {
		if s.Read(t, "mailer-active") != nil {
			return errors.New("it exists")
		}
		return nil
	})
	if restored := s.Read(t, "mail-active"); restored == nil || restored.Status.AvailableReplicas != 3 {
		t.Errorf("when its replacement ended, the restored worker was %+v; want 3 available Pods", restored)
	}
}

func TestANewReleaseRefusesRecreate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.Team{Shop: harness.OpenShop(t)}
	s.Allow(t, s.Namespace, "edit", "group:developers")
	s.Apply(t, "dev", s.Deployment(t, "shop", "v1", harness.Set("spec.strategy.type", "Recreate")))
	release := s.ManifestInGit(t, "v1", harness.Drop("spec.template"), harness.ListsBlueGreen(harness.ShopName))
	s.AwaitDenial(t, "dev", release, "its strategy Recreate", "Give it the strategy InPlace")
	harness.First("spec.workloads", "strategy", "InPlace")(release)
	s.Apply(t, "dev", release)
}

// The Pods from before the Release have no label of Countersign, and run for a minute after the first promotion.
func TestABudgetDoesNotCountThePodsFromBeforeTheRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.Team{Shop: harness.OpenShop(t)}
	s.Allow(t, s.Namespace, "edit", "group:developers")
	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	p := harness.NewPlugin(t, s.Shop)
	s.CreateAsDev(t, harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop}\nspec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}"))
	s.Apply(t, "dev", s.Deployment(t, "shop", "v1"))
	s.Apply(t, "dev", s.Deployment(t, "mail", "v1"))
	s.Add(t, "policy/v1", "PodDisruptionBudget", "shop", "spec: {minAvailable: 1, selector: {matchLabels: {app: shop}}}")
	s.AwaitBudget(t, "shop", 2, 2)

	release := s.ReleaseWith(t, "mail")
	harness.Set("spec.observationSeconds", int64(600))(release)
	s.Apply(t, "dev", release)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.Await(t, "the observation runs", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseObserving })
	s.AwaitBudget(t, "shop", 2, 2)
	if s.Release(t).Status.Adopted == nil {
		t.Error("the budget has counted the Pods from before the Release until they ended")
	}

	p.Says(t, "dev", true, harness.Words("leave shop"), "runs without Countersign")
	s.AwaitBudget(t, "shop", 2, 2)
}

func TestLeavingIsOneCommand(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenTeam(t)
	p := harness.NewPlugin(t, s.Shop)
	const cronJob = "apiVersion: batch/v1\nkind: CronJob\nmetadata: {name: invoices, namespace: %s}\nspec: {schedule: '0 0 1 1 *', " +
		"jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: job, image: 'countersign.local/demoapp:v1'}]}}}}}"
	s.Apply(t, "dev", harness.Object(t, fmt.Sprintf(cronJob, s.Namespace)))
	release := s.ReleaseWith(t, "mail")
	harness.ListsCronJobs("invoices")(release)
	s.Apply(t, "dev", release)
	s.AwaitTested(t)
	p.Says(t, "dev", false, harness.Words("leave shop"), "leaving would start them without approval")
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	p.Says(t, "dev", false, harness.Words("leave shop"), "countersign-release-owner")

	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	p.Says(t, "dev", true, harness.Words("leave shop"), "Resuming CronJob invoices", "runs without Countersign")
	for name, want := range map[string]int32{"shop": 2, "mail": 3} {
		if d := s.Read(t, name); d.Spec.Paused || d.Status.AvailableReplicas != want || d.Annotations[v1alpha2.PausedByAnnotation] != "" {
			t.Errorf("Deployment %s is %+v", name, d)
		}
	}
	for _, name := range []string{"shop-blue", "shop-green", "mail-active"} {
		if s.Read(t, name) != nil {
			t.Errorf("Deployment %s still exists", name)
		}
	}
	cronJobs, err := s.Admin.Resource("cronjobs", s.Namespace).List(framework.Context(), metav1.ListOptions{})
	if err != nil || len(cronJobs.Items) != 1 || cronJobs.Items[0].Object["spec"].(map[string]any)["suspend"] == true {
		t.Errorf("the CronJobs are %v: %v", cronJobs, err)
	}
	if color := s.Selector(t); color != "" {
		t.Errorf("the Service still selects %s", color)
	}
}
