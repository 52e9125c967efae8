// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// team has a Deployment, a worker and a Release that names both. The first version is stable.
type team struct {
	*shop
	heard *heardWarnings
}

// heardWarnings collects what kubectl would print.
type heardWarnings struct {
	sync.Mutex
	lines []string
}

func (h *heardWarnings) HandleWarningHeader(_ int, _, line string) {
	h.Lock()
	defer h.Unlock()
	h.lines = append(h.lines, line)
}

// wants checks the warnings since its last call. Each part belongs to one line.
func (h *heardWarnings) wants(t *testing.T, parts ...string) {
	t.Helper()
	h.Lock()
	defer h.Unlock()
	if !slices.EqualFunc(h.lines, parts, strings.Contains) {
		t.Errorf("the warnings are %q, want %q", h.lines, parts)
	}
	h.lines = nil
}

func openTeam(t *testing.T, changes ...func(*unstructured.Unstructured)) team {
	s := team{shop: openShop(t), heard: &heardWarnings{}}
	s.allow(t, s.Namespace, "edit", "group:developers")
	s.Apply(t, "dev", object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: old, namespace: "+s.Namespace+"}"))
	s.createAsDev(t, object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop}\nspec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}"))
	s.Apply(t, "dev", s.deployment(t, "shop", "v1", changes...))
	s.Apply(t, "dev", s.deployment(t, "mail", "v1", set("spec.replicas", int64(3))))
	s.Apply(t, "dev", s.releaseWith(t, "mail"))
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	s.captureWarnings(t, "dev", s.heard)
	return s
}

func (s team) deployment(t *testing.T, name, version string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	template, _, _ := unstructured.NestedMap(s.manifest(t, version).Object, "spec", "template")
	o := object(t, strings.ReplaceAll(referencedText, "NAME", name+", namespace: "+s.Namespace))
	ordinary := all(set("spec.template", template), set("spec.template.metadata.labels.app", name), set("spec.selector.matchLabels.app", name), set("spec.replicas", int64(2)))
	all(ordinary, all(changes...))(o)
	return o
}

func (s team) releaseWith(t *testing.T, worker string) *unstructured.Unstructured {
	release := s.manifest(t, "v1")
	all(drop("spec.template"), drop("spec.replicas"), listsBlueGreen(shopName), listsInPlace(worker),
		set("spec.progressDeadlineSeconds", int64(30)))(release)
	return release
}

// read returns a Deployment, or nil if it does not exist.
func (s team) read(t *testing.T, name string) *appsv1.Deployment {
	o, err := s.admin.resource("deployments", s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
	d := &appsv1.Deployment{}
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, d) != nil {
		return nil
	}
	return d
}

func (s team) remove(t *testing.T, resource, name string) {
	framework.Must(t, s.people["dev"].resource(resource, s.Namespace).Delete(framework.Context(), name, metav1.DeleteOptions{}))
}

// awaitRollout returns the first result that kubectl rollout status would print, and the message of the condition.
func (s team) awaitRollout(t *testing.T) (succeeded bool, message string) {
	framework.Eventually(t, "the rollout has a result", func() error {
		d := s.read(t, "shop")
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
func (s team) versionsInLogs(t *testing.T, p *pluginCommand, flag string) []string {
	command := exec.CommandContext(framework.Context(), p.binary, "--kubeconfig", p.kubeconfig(t, "dev", nil), "logs", "shop", flag)
	command.Env = append(os.Environ(), "KUBECTL_PATH=echo")
	arguments, err := command.CombinedOutput()
	if err != nil {
		return []string{string(arguments)}
	}
	_, selector, _ := strings.Cut(string(arguments), "logs --selector=")
	selector, _, _ = strings.Cut(selector, " --")
	pods, err := s.admin.resource("pods", s.Namespace).List(framework.Context(), metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		t.Fatal(err)
	}
	tags := sets.New[string]()
	for _, pod := range pods.Items {
		containers, _, _ := unstructured.NestedSlice(pod.Object, "spec", "containers")
		image, _, _ := strings.Cut(containers[0].(fieldsOf)["image"].(string), "@")
		tags.Insert(image[strings.LastIndex(image, ":")+1:])
	}
	return sets.List(tags)
}

const doesNotServe = "This change does not serve until Release shop promotes it"

func TestTheTeamsToolsTellTheTruth(t *testing.T) {
	exclusivePool.join(t)
	s := openTeam(t)
	p := newPlugin(t, s.shop)
	t.Run("a broken version fails the rollout", func(t *testing.T) {
		s.Apply(t, "dev", s.deployment(t, "shop", "v2",
			set("spec.template.metadata.annotations", fieldsOf{"local.countersign.dev/unready": "true"})))
		s.Apply(t, "dev", s.deployment(t, "mail", "v2"))
		s.heard.wants(t, doesNotServe, doesNotServe)
		framework.Eventually(t, "logs selects the Pod that does not become ready", func() error {
			if got := s.versionsInLogs(t, p, "--candidate"); !slices.Equal(got, []string{"v2"}) {
				return fmt.Errorf("got %v", got)
			}
			return nil
		})
		if succeeded, message := s.awaitRollout(t); succeeded || !strings.Contains(message, "Users get v1, and this template failed (not ready in time)") {
			t.Errorf("the rollout has succeeded: %t, with the message %q", succeeded, message)
		}
	})
	t.Run("a good version completes it after its tests, and does not wait for people", func(t *testing.T) {
		s.Apply(t, "dev", s.deployment(t, "shop", "v2"))
		s.heard.wants(t, doesNotServe)
		succeeded, message := s.awaitRollout(t)
		if rel := s.Release(t); !succeeded || rel.Status.Phase != v1alpha2.PhaseAwaitingApproval || !strings.Contains(message, "this template waits") {
			t.Errorf("the rollout has succeeded: %t, with the message %q: %s", succeeded, message, framework.Describe(rel))
		}
	})
	t.Run("logs selects the Pods of one version", func(t *testing.T) {
		for flags, want := range map[string]string{"--follow": "v1", "--candidate": "v2"} {
			if got := s.versionsInLogs(t, p, flags); !slices.Equal(got, []string{want}) {
				t.Errorf("logs %s selects the versions %v, want %s", flags, got, want)
			}
		}
	})
	t.Run("it fails after a rollback", func(t *testing.T) {
		s.PromoteCandidate(t, s.AwaitTested(t))
		s.AwaitStable(t)
		s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, s.Release(t).Status.Active.Digest)
		framework.Eventually(t, "the condition says which version serves", func() error {
			if succeeded, message := s.awaitRollout(t); succeeded || !strings.Contains(message, "Users get v1, and this template was rolled back") {
				return errors.New(message)
			}
			return nil
		})
	})
	t.Run("a change after the deletion of the Release says that it starts nothing", func(t *testing.T) {
		framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{}))
		framework.Eventually(t, "the Deployment belongs to no Release", func() error {
			if owner := s.read(t, "shop").Labels[v1alpha2.TemplateOfLabel]; owner != "" {
				return errors.New("it belongs to Release " + owner)
			}
			return nil
		})
		s.Apply(t, "dev", s.deployment(t, "shop", "v3"))
		s.heard.wants(t, "This starts nothing, because Deployment shop has been stopped since the deletion of Release shop")
	})
}

func TestPruningIsNotSilent(t *testing.T) {
	exclusivePool.join(t)
	s := openTeam(t, set("spec.template.spec.serviceAccountName", "old"))
	s.Apply(t, "dev", object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: new, namespace: "+s.Namespace+"}"))
	s.Apply(t, "dev", s.deployment(t, "shop", "v1", set("spec.template.spec.serviceAccountName", "new")))
	s.remove(t, "serviceaccounts", "old")
	const harm = "ServiceAccount old is gone, so the active revision cannot replace a Pod"
	s.heard.wants(t, doesNotServe, harm)
	s.Await(t, "the status warns", func(r *v1alpha2.Release) bool { return strings.Contains(strings.Join(r.Status.Warnings, ""), harm) })
	s.AwaitTested(t)
	newPlugin(t, s.shop).says(t, "alice", true, words("diff shop"), "! "+harm, "But a rollback needs ServiceAccount old")

	s.PromoteCandidate(t, s.AwaitTested(t))
	s.Await(t, "only a rollback needs the account", func(r *v1alpha2.Release) bool {
		return strings.Contains(strings.Join(r.Status.Warnings, ""), "ServiceAccount old is gone, so a rollback cannot start Pods")
	})
}

func TestARollbackRestoresARenamedWorker(t *testing.T) {
	sharedPool.join(t)
	s := openTeam(t)
	s.Apply(t, "dev", s.deployment(t, "mailer", "v1", set("spec.replicas", int64(3))))
	s.Apply(t, "dev", s.releaseWith(t, "mailer"))
	s.remove(t, "deployments", "mail")
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	if s.read(t, "mail-active") != nil {
		t.Fatal("the promotion has not removed the old worker")
	}

	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, s.Release(t).Status.Active.Digest)
	framework.Eventually(t, "the replacement ends", func() error {
		if s.read(t, "mailer-active") != nil {
			return errors.New("it exists")
		}
		return nil
	})
	if restored := s.read(t, "mail-active"); restored == nil || restored.Status.AvailableReplicas != 3 {
		t.Errorf("when its replacement ended, the restored worker was %+v; want 3 available Pods", restored)
	}
}

func TestANewReleaseRefusesRecreate(t *testing.T) {
	sharedPool.join(t)
	s := team{shop: openShop(t)}
	s.allow(t, s.Namespace, "edit", "group:developers")
	s.Apply(t, "dev", s.deployment(t, "shop", "v1", set("spec.strategy.type", "Recreate")))
	release := s.manifest(t, "v1", drop("spec.template"), listsBlueGreen(shopName))
	s.awaitDenial(t, "dev", release, "its strategy Recreate", "Give it the strategy InPlace")
	first("spec.workloads", "strategy", "InPlace")(release)
	s.Apply(t, "dev", release)
}

// The Pods from before the Release have no label of Countersign, and run for a minute after the first promotion.
func TestABudgetDoesNotCountThePodsFromBeforeTheRelease(t *testing.T) {
	sharedPool.join(t)
	s := team{shop: openShop(t)}
	s.allow(t, s.Namespace, "edit", "group:developers")
	s.allow(t, s.Namespace, "countersign-release-owner", email("dev"))
	p := newPlugin(t, s.shop)
	s.createAsDev(t, object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop}\nspec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}"))
	s.Apply(t, "dev", s.deployment(t, "shop", "v1"))
	s.Apply(t, "dev", s.deployment(t, "mail", "v1"))
	s.add(t, "policy/v1", "PodDisruptionBudget", "shop", "spec: {minAvailable: 1, selector: {matchLabels: {app: shop}}}")
	s.awaitBudget(t, "shop", 2, 2)

	release := s.releaseWith(t, "mail")
	set("spec.observationSeconds", int64(600))(release)
	s.Apply(t, "dev", release)
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.Await(t, "the observation runs", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseObserving })
	s.awaitBudget(t, "shop", 2, 2)
	if s.Release(t).Status.Adopted == nil {
		t.Error("the budget has counted the Pods from before the Release until they ended")
	}

	p.says(t, "dev", true, words("leave shop"), "runs without Countersign")
	s.awaitBudget(t, "shop", 2, 2)
}

func TestLeavingIsOneCommand(t *testing.T) {
	sharedPool.join(t)
	s := openTeam(t)
	p := newPlugin(t, s.shop)
	const cronJob = "apiVersion: batch/v1\nkind: CronJob\nmetadata: {name: invoices, namespace: %s}\nspec: {schedule: '0 0 1 1 *', " +
		"jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: job, image: 'countersign.local/demoapp:v1'}]}}}}}"
	s.Apply(t, "dev", object(t, fmt.Sprintf(cronJob, s.Namespace)))
	release := s.releaseWith(t, "mail")
	listsCronJobs("invoices")(release)
	s.Apply(t, "dev", release)
	s.AwaitTested(t)
	p.says(t, "dev", false, words("leave shop"), "leaving would start them without approval")
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	p.says(t, "dev", false, words("leave shop"), "countersign-release-owner")

	s.allow(t, s.Namespace, "countersign-release-owner", email("dev"))
	p.says(t, "dev", true, words("leave shop"), "Resuming CronJob invoices", "runs without Countersign")
	for name, want := range map[string]int32{"shop": 2, "mail": 3} {
		if d := s.read(t, name); d.Spec.Paused || d.Status.AvailableReplicas != want || d.Annotations[v1alpha2.PausedByAnnotation] != "" {
			t.Errorf("Deployment %s is %+v", name, d)
		}
	}
	for _, name := range []string{"shop-blue", "shop-green", "mail-active"} {
		if s.read(t, name) != nil {
			t.Errorf("Deployment %s still exists", name)
		}
	}
	cronJobs, err := s.admin.resource("cronjobs", s.Namespace).List(framework.Context(), metav1.ListOptions{})
	if err != nil || len(cronJobs.Items) != 1 || cronJobs.Items[0].Object["spec"].(map[string]any)["suspend"] == true {
		t.Errorf("the CronJobs are %v: %v", cronJobs, err)
	}
	if color := s.selector(t); color != "" {
		t.Errorf("the Service still selects %s", color)
	}
}
