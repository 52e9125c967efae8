// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestAWorkersServiceWaitsForThePromotion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WithAPI)
	s.AwaitReached(t, "api", "api:v1")
	err := s.People["dev"].Resource("services", s.Namespace).Delete(framework.Context(), "api", metav1.DeleteOptions{})
	framework.ExpectDenied(t, "the deletion of a worker's Service", err, "receives the traffic")

	t.Log("a new port waits, and a new type says that it does not")
	s.DeployChart(t, "v2", `apps: {shop: {}, api: {port: 8081, type: NodePort}}, release: {`+harness.ListsAPI+`}`, "Service api gets its new type immediately")
	s.AwaitGate(t)
	s.WantsReached(t, "api", "api:v1")
	s.VoteAtGate(t)
	s.AwaitReached(t, "api", "api:v2")
	s.AwaitStable(t)
	s.RollBack(t)
	s.AwaitReached(t, "api", "api:v1")
}

func TestAnotherSelectorNeedsAnApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WithAPI)
	s.DeployChart(t, "v1", `apps: {shop: {}, api: {selects: shop}}, release: {`+harness.ListsAPI+`}`)
	if candidate := s.AwaitGate(t); !slices.Equal(candidate.Authors, []string{harness.Email("dev")}) || len(candidate.UnknownAuthors) > 0 {
		t.Fatalf("the authors are %v and %v", candidate.Authors, candidate.UnknownAuthors)
	}
	s.WantsReached(t, "api", "api:v1")
	s.VoteAtGate(t)
	s.AwaitReached(t, "api", "shop:v1")
}

func TestARemovedWorkerKeepsItsServiceUntilThePromotion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WithAPI)
	s.DeployChart(t, "v2", `apps: {shop: {}}, release: {observationSeconds: 600}`)
	s.AwaitGate(t)
	s.WantsReached(t, "api", "api:v1")

	t.Log("a rollback during the observation still has the Service")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.AwaitReached(t, "api", "")
	s.RollBack(t)
	s.AwaitReached(t, "api", "api:v1")

	s.Ship(t, "v3", harness.WebOnly)
	s.AwaitReached(t, "api", "")
	s.DeleteAsAdvised(t, "api")
	s.Helm.Run(t, "rollback", "shop", "1")
	s.AwaitReached(t, "api", "api:v1")
	s.AwaitReached(t, "shop", "shop:v1")
}

func TestAWorkerThatTheReleaseNoLongerListsRunsAlone(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WithAPI)
	s.DeployChart(t, "v2", `apps: {shop: {}, api: {}}, release: {paused: false}`)
	s.AwaitGate(t)
	s.WantsReached(t, "api", "api:v1")
	s.VoteAtGate(t)
	s.AwaitReached(t, "api", "api:v2")
}

func TestDeploymentsChangeTheirRoles(t *testing.T) {
	t.Parallel()
	for name, services := range map[string]string{"listed": "[{name: api}, {name: shop}]", "no longer listed": "[{name: api}]"} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenWholeChart(t)
			s.Ship(t, "v1", `apps: {shop: {replicas: 2}}, release: {paused: false}`)
			s.DeployChart(t, "v2", `apps: {shop: {replicas: 2}, api: {}},
				release: {workloads: [{name: api}, {name: shop, strategy: InPlace}], services: `+services+`}`)
			s.AwaitGate(t)
			s.WantsReached(t, "shop", "shop:v1 shop:v1")
			s.WantsReached(t, "api", "")

			s.AwaitActive(t, s.VoteAtGate(t))
			s.WantsReached(t, "shop", "shop:v2 shop:v2")
			s.WantsReached(t, "api", "api:v2")
			s.AwaitRecorded(t, "Promote Start Promote")
			s.RollBack(t)
			s.WantsReached(t, "api", "")
			if got := s.Reached(t, "shop"); !strings.HasPrefix(got, "shop:v1") {
				t.Errorf("Service shop reaches %q after the rollback", got)
			}
		})
	}
}

func TestAnAdoptedWorkerKeepsItsService(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.DeployChart(t, "v1", `apps: {shop: {}, api: {}}`)
	s.AwaitReached(t, "shop", "shop:v1")
	s.AwaitReached(t, "api", "api:v1")
	s.DeployChart(t, "v1", harness.WithAPI)
	s.AwaitBlocker(t, "the Pods of workload api")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.WantsReached(t, "api", "api:v1")
	s.AwaitDeployment(t, "api-active", "serves", func(d *appsv1.Deployment) bool { return d.Status.ReadyReplicas == 1 })
}

func TestTheApplySaysWhichServicesAreNotHeld(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenWholeChart(t)
	s.DeployChart(t, "v1", `apps: {shop: {}, api: {}},
		objects: [{apiVersion: v1, kind: Service, metadata: {name: metrics}, spec: {selector: {chart: shop}, ports: [{port: 8080}]}}],
		release: {services: [{name: shop}, {name: metrics}], workloads: [{name: shop}, {name: api, strategy: InPlace}]}`,
		"Add {name: api} to spec.services", "Service metrics selects several Deployments", "it loses api")
	s.AwaitWarning(t, "Add {name: api} to spec.services")
	s.AwaitWarning(t, "Service metrics", "it loses api")
}

func TestFewerReplicasWaitWithTheirTemplate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	sized := func(n int) string {
		return fmt.Sprintf(`apps: {shop: {replicas: %d}, api: {replicas: %[1]d}}, release: {%s}`, n, harness.ListsAPI)
	}
	s.Ship(t, "v1", sized(3))
	s.DeployChart(t, "v2", sized(1))
	s.Reject(t, "bob", s.AwaitGate(t).Digest)
	s.Await(t, "the veto counts", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseRejected })
	s.WantsReached(t, "shop", "shop:v1 shop:v1 shop:v1")
	s.WantsReached(t, "api", "api:v1 api:v1 api:v1")

	t.Log("an autoscaler acts at once")
	for _, name := range []string{"shop", "api"} {
		patch := []byte(`{"spec":{"replicas":2}}`)
		_, err := s.Admin.Resource("deployments", s.Namespace).Patch(framework.Context(), name, types.MergePatchType, patch,
			metav1.PatchOptions{}, "scale")
		if err != nil {
			t.Fatal(err)
		}
		s.AwaitReached(t, name, name+":v1 "+name+":v1")
		s.AwaitDeployment(t, name, "defers nothing", func(d *appsv1.Deployment) bool { return d.Annotations[v1alpha2.DeferredReplicasAnnotation] == "" })
	}

	output, err := s.TryUpgrade(t, "v3", sized(1), "--force-conflicts")
	harness.WantsOutput(t, output, err == nil, nil)
	s.AwaitGate(t)
	s.WantsReached(t, "shop", "shop:v1 shop:v1")
	s.VoteAtGate(t)
	s.AwaitReached(t, "shop", "shop:v3")
	s.AwaitReached(t, "api", "api:v3")
}

func TestFewerReplicasOfAReleaseWaitWithItsTemplate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1", framework.WithReplicas(3))
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.Set("spec.replicas", int64(1))))
	s.AwaitTested(t)
	if got := s.ReplicasOf(t, "blue"); got != 3 {
		t.Fatalf("the serving color has %d replicas", got)
	}
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitSize(t, "green", 1)
	s.Await(t, "nothing is deferred", func(r *v1alpha2.Release) bool { return r.Annotations[v1alpha2.DeferredReplicasAnnotation] == "" })
}

func TestARenameKeepsTheApplication(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	const renamed = `apps: {store: {}}, release: {workloads: [{name: store}], services: [{name: store}]}`
	output, err := s.TryUpgrade(t, "v1", "name: store, "+renamed)
	harness.WantsOutput(t, output, err != nil, []string{"You cannot rename Release shop to store", "Keep the name shop"})
	s.WantsReached(t, "shop", "shop:v1")

	t.Log("the advice works")
	s.DeployChart(t, "v1", renamed)
	s.AwaitGate(t)
	s.WantsReached(t, "shop", "shop:v1")
	s.WantsReached(t, "store", "shop:v1")
	s.VoteAtGate(t)
	s.AwaitReached(t, "store", "store:v1")
	s.DeleteAsAdvised(t, "shop")
}

func TestAnUninstallEndsAServiceThatAnUpgradeHasLeft(t *testing.T) {
	harness.SharedPool.Join(t)
	const release = `noColors: true, release: {workloads: [{name: shop, strategy: InPlace}]`
	s := harness.OpenWholeChart(t)
	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	s.Ship(t, "v1", `apps: {shop: {}}, `+release+`, services: [{name: shop}]}`)
	s.Ship(t, "v2", `apps: {shop: {noService: true}}, `+release+`}`)
	s.AwaitWarning(t, "It still gets traffic", "kubectl delete service shop -n "+s.Namespace)
	s.AwaitReached(t, "shop", "shop:v2")

	s.Helm.Run(t, "uninstall", "shop")
	s.AwaitNothing(t, "releases", "services", "deployments")
}

func TestThePreviewAnswersBetweenCandidates(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	s.DeployChart(t, "v2", harness.WebOnly)
	s.AwaitReached(t, "shop-preview", "shop:v2")
	s.DeployChart(t, "v3", `apps: {shop: {`+harness.NeverReady+`}}, release: {paused: false}`)
	s.AwaitDeployment(t, "shop-green", "has v3", func(d *appsv1.Deployment) bool {
		return strings.Contains(d.Spec.Template.Spec.Containers[0].Image, ":v3")
	})
	s.WantsReached(t, "shop-preview", "shop:v1")
}

func TestANewWorkerStartsWithTheApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly)
	const needsAPI = `apps: {shop: {` + harness.NeverReady + `}, api: {}}, release: {` + harness.ListsAPI
	s.DeployChart(t, "v2", needsAPI+`}`)
	s.AwaitBlocker(t, "the new workload api", "previewReplicas: 0")
	s.AwaitDeployment(t, "api", "shows no Pod", func(d *appsv1.Deployment) bool { return d.Spec.Paused && d.Status.Replicas == 0 })

	s.DeployChart(t, "v2", needsAPI+`, previewReplicas: 0}`)
	s.AwaitGate(t)
	s.WantsReached(t, "api", "")
	digest := s.VoteAtGate(t)
	s.AwaitReached(t, "api", "api:v2")
	s.AwaitRecorded(t, "Promote Start")

	t.Log("it ends with the approval, and a developer can take it out again")
	s.Reject(t, "bob", digest)
	s.AwaitReached(t, "api", "")
	s.DeployChart(t, "v1", harness.WebOnly)
	s.WantsReached(t, "api", "no Service")
}

func TestOnlyWhatTheKubeletNeedsHasToExist(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.AddThirdApprover(t)
	values := `apps: {shop: {envFrom: [{secretRef: {name: key}}], volumes: [{name: unused, configMap: {name: missing}}]}},
		objects: [` + harness.HookOfChart("make-key", "pre-install,pre-upgrade") + `],
		release: {previewReplicas: 0, prePromotionJobs: [{name: key, jobRef: {name: make-key}}]`
	s.DeployChart(t, "v1", values+`}`)
	stalled := meta.FindStatusCondition(s.AwaitStalled(t, v1alpha2.ReasonObjectMissing).Status.Conditions, v1alpha2.ConditionStalled)
	harness.WantsOutput(t, stalled.Message, true, []string{"add {kind: Secret, name: key} to spec.config.live"})

	s.DeployChart(t, "v1", values+`, config: {live: [{kind: Secret, name: key}]}}`)
	digest := s.VoteAtGate(t)
	s.Approve(t, "carol", digest) // it is unknown who writes a live Secret
	s.AwaitActive(t, digest)
}

func TestEachKindOfHookHasAPlace(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Regulate(t, "")
	values := `apps: {shop: {replicas: 2}},
		objects: [` + harness.HookOfChart("migrate", "pre-install,pre-upgrade") + `, ` + harness.HookOfChart("smoke", "post-upgrade") + `, ` +
		harness.HookOfChart("goodbye", "pre-delete") + `,
		{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: shop}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: shop}}}}],
		release: {prePromotionJobs: [{name: migrate, jobRef: {name: migrate}}], checks: {postPromotion: [{name: smoke, jobRef: {name: smoke, optional: true}}]}}`
	s.Ship(t, "v1", values)
	s.Ship(t, "v2", values)

	status := s.Release(t).Status
	if len(status.Checks) != 1 || status.Checks[0].State != v1alpha2.CheckPassed || status.Checks[0].Stage != v1alpha2.StagePostPromotion {
		t.Fatalf("the checks are %+v", status.Checks)
	}
	for _, item := range s.List(t, "jobs") {
		var job batchv1.Job
		harness.Into(t, item.Object, &job)
		if job.Labels[v1alpha2.PinLabel] == "" && job.Spec.Template.Spec.EnableServiceLinks != nil {
			t.Errorf("Job %s has lost the variables of the Services", job.Name)
		}
	}
	harness.ChartParts{Shop: s.Shop}.AwaitField(t, "poddisruptionbudgets", "shop", "status.disruptionsAllowed", int64(1))

	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	harness.WantsOutput(t, s.Helm.Run(t, "uninstall", "shop", "--timeout=1m"), true, []string{"Hook goodbye does not run"})
	s.AwaitNothing(t, "releases", "services", "deployments", "secrets")
}

func TestTheColorsAndWorkersFollowTheTeamsMetadata(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	with := func(metadata string) string {
		return fmt.Sprintf(`apps: {shop: {minReadySeconds: 1, %s}, api: {%[1]s}}, release: {%s}`, metadata, harness.ListsAPI)
	}
	const current = `labels: {team: a}, annotations: {contact: a, reloader.stakater.com/auto: "true"}`
	follows := func(d *appsv1.Deployment) bool {
		marks := d.Annotations["reloader.stakater.com/auto"] + d.Annotations["meta.helm.sh/release-name"]
		return d.Labels["team"] == "a" && d.Annotations["contact"] == "a" && d.Labels["old"]+d.Annotations["old"]+marks == ""
	}
	s.Ship(t, "v1", with(`labels: {old: a}, annotations: {old: a}`))
	pods := s.PodNames(t, "blue")
	s.DeployChart(t, "v1", with(current))
	s.AwaitDeployment(t, "shop-blue", "follows", follows)
	s.AwaitDeployment(t, "api-active", "follows", follows)
	if s.Release(t).Status.Candidate != nil || !slices.Equal(pods, s.PodNames(t, "blue")) {
		t.Errorf("the metadata has changed the Pods, or made a candidate: %s", framework.Describe(s.Release(t)))
	}

	s.Ship(t, "v2", with(current))
	s.AwaitDeployment(t, "shop-green", "follows", func(d *appsv1.Deployment) bool { return follows(d) && d.Spec.MinReadySeconds == 1 })
	s.DeployChart(t, "v3", with(`annotations: {contact: b}`))
	s.AwaitDeployment(t, "shop-blue", "has the metadata of the candidate", func(d *appsv1.Deployment) bool {
		return d.Annotations["contact"] == "b" && d.Labels["team"] == ""
	})
}

func TestARollbackNamesTheStatefulSetThatItLeaves(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	const values = harness.WebOnly + `, objects: [{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: scheduler},
		spec: {selector: {matchLabels: {app: scheduler}}, template: {metadata: {labels: {app: scheduler}},
		spec: {containers: [{name: app, image: "countersign.local/demoapp:{{ .Values.tag }}"}]}}}}]`
	s.Ship(t, "v1", values)
	s.Ship(t, "v2", values)
	s.RollBack(t)
	s.AwaitWarning(t, "The rollback leaves StatefulSet scheduler on the new version")
}

func TestAnUninstallSaysWhatKeepsRunning(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenWholeChart(t)
	s.DeployChart(t, "v1", `apps: {shop: {strategy: Recreate}}`)
	s.Apply(t, "dev", s.Object("countersign.dev/v1alpha2", "Release", harness.ShopName, harness.FieldsOf{}, harness.FieldsOf{
		"spec": harness.FieldsOf{"workloads": []any{harness.FieldsOf{"name": "shop", "strategy": "InPlace"}}, "observationSeconds": int64(1)},
	}))
	s.AwaitActive(t, s.VoteAtGate(t))
	harness.WantsOutput(t, s.Helm.Run(t, "uninstall", "shop"), true, []string{"The Pods of Deployment shop keep running", "kubectl delete release shop"})
}

// A Deployment with the strategy Recreate gets no colors, but its Service waits like any other.
func TestTheServiceOfAReleaseWithoutColorsWaitsForThePromotion(t *testing.T) {
	harness.ExclusivePool.Join(t)
	const release = `noColors: true, release: {workloads: [{name: shop, strategy: InPlace}]`
	const withService = release + `, services: [{name: shop}]}`
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", `apps: {shop: {strategy: Recreate}}, `+withService)
	s.AwaitReached(t, "shop", "shop:v1")

	s.DeployChart(t, "v2", `apps: {shop: {port: 9090, strategy: Recreate}}, `+withService, "gets its new ports with the next promotion")
	s.AwaitGate(t)
	s.WantsReached(t, "shop", "shop:v1")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.AwaitReached(t, "shop", "shop:v2")
	s.RollBack(t)
	s.AwaitReached(t, "shop", "shop:v1")

	t.Log("it can lose its last Service")
	s.DeployChart(t, "v3", `apps: {shop: {noService: true, strategy: Recreate}}, `+release+`}`)
	s.AwaitGate(t)
	s.WantsReached(t, "shop", "shop:v1")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.DeleteAsAdvised(t, "shop")

	t.Log("and get one again, which stays protected after its deletion")
	s.Ship(t, "v4", `apps: {shop: {replicas: 2, strategy: Recreate}}, `+withService)
	s.AwaitReached(t, "shop", "shop:v4 shop:v4")
	s.DeployChart(t, "v5", `apps: {shop: {strategy: Recreate}}, `+withService)
	s.AwaitGate(t)
	s.WantsReached(t, "shop", "shop:v4 shop:v4")
	output, err := s.TryUpgrade(t, "v5", `name: store, apps: {shop: {strategy: Recreate}}, `+withService)
	harness.WantsOutput(t, output, err != nil, []string{"You cannot rename Release shop"})
	framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), "shop", metav1.DeleteOptions{}))
	s.AwaitNothing(t, "releases")
	s.WantsReached(t, "shop", "shop:v4 shop:v4")
	if owned := s.CountWith(t, "services", v1alpha2.ReleaseLabel); owned != 1 {
		t.Errorf("%d Services have the label of the Release, want 1", owned)
	}
}

func TestTheApplyNamesAWorkerThatOnlyTheReleaseStillHas(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WithAPI)
	s.DeployChart(t, "v1", `apps: {shop: {}}, release: {`+harness.ListsAPI+`}`, "Release shop still names Deployment api")
	s.WantsReached(t, "api", "api:v1")
}

func TestHelmRollsBackToAKeptService(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WithAPI)
	s.DeployChart(t, "v2", harness.WebOnly, "Release shop keeps Service api", "helm rollback can fail")
	s.AwaitGate(t)
	s.Helm.Run(t, "rollback", "shop")
	s.AwaitStable(t)
	s.WantsReached(t, "api", "api:v1")
}
