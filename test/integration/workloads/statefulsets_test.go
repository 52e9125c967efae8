// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/workload/statefulset"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// databaseShop has the Deployment shop and the StatefulSet db, with the real controllers of Kubernetes.
type databaseShop struct {
	*harness.Shop
	replicas int32
	observer client.WithWatch
}

func openDatabaseShop(t *testing.T, replicas int32) databaseShop {
	return addDatabase(t, harness.OpenShop(t), replicas)
}

// addDatabase creates the volumes and the Services of the StatefulSet.
func addDatabase(t *testing.T, shop *harness.Shop, replicas int32) databaseShop {
	s := databaseShop{Shop: shop, replicas: replicas}
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	var err error
	s.observer, err = client.NewWithWatch(s.Config(t, framework.Admin), client.Options{Scheme: s.Client(t, framework.Admin).Scheme()})
	framework.Must(t, err)

	for i := range replicas { // This cluster has no provisioner.
		claim := &corev1.PersistentVolumeClaim{Spec: dataClaim().Spec}
		claim.ObjectMeta = metav1.ObjectMeta{Namespace: s.Namespace, Name: fmt.Sprint("data-db-", i)}
		claim.Annotations = map[string]string{"pv.kubernetes.io/bind-completed": "yes"}
		claim.Spec.VolumeName = s.Namespace + "-" + claim.Name
		claim.Spec.StorageClassName = &s.Namespace // or the pending claim of another test could take the volume
		volume := &corev1.PersistentVolume{Name: claim.Spec.VolumeName, Spec: corev1.PersistentVolumeSpec{
			StorageClassName:       s.Namespace,
			Capacity:               claim.Spec.Resources.Requests,
			AccessModes:            claim.Spec.AccessModes,
			PersistentVolumeSource: corev1.PersistentVolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/unused"}},
		}}
		s.Create(t, volume, claim)
	}
	s.Apply(t, "dev", s.service("db", map[string]string{"app": "db"}),
		s.service("db-first", map[string]string{appsv1.StatefulSetPodNameLabel: "db-0"}))
	return s
}

func dataClaim() corev1.PersistentVolumeClaim {
	return corev1.PersistentVolumeClaim{Name: "data", Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
	}}
}

func (s databaseShop) service(name string, selector map[string]string) *corev1.Service {
	return &corev1.Service{
		Namespace: s.Namespace, Name: name,
		Spec: corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Selector: selector, Ports: []corev1.ServicePort{{Port: 5432}}},
	}
}

// database returns the manifest with an image tag and a setting. The Pods with the setting broken never become ready.
func (s databaseShop) database(tag, setting string) *appsv1.StatefulSet {
	labels := map[string]string{"app": "db"}
	set := &appsv1.StatefulSet{Namespace: s.Namespace, Name: "db", Spec: appsv1.StatefulSetSpec{
		Replicas:             &s.replicas,
		ServiceName:          "db",
		Selector:             &metav1.LabelSelector{MatchLabels: labels},
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{dataClaim()},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{Containers: []corev1.Container{{
			Name:         "db",
			Image:        local.DemoImage(tag),
			Env:          []corev1.EnvVar{{Name: "SETTING", Value: setting}},
			VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
		}}}},
	}}
	if setting == "broken" {
		set.Spec.Template.Annotations = map[string]string{"local.countersign.dev/unready": "true"}
	}
	return set
}

// applyShop applies a version of the frontend, and a Release that lists it with or without the database.
func (s databaseShop) applyShop(t *testing.T, version string, listsDatabase bool) {
	t.Helper()
	release := s.Manifest(version)
	frontend := &appsv1.Deployment{Namespace: s.Namespace, Name: harness.ShopName, Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: release.Spec.Template.Labels}, Template: release.Spec.Template, Paused: true,
	}}
	release.Spec.Template = corev1.PodTemplateSpec{}
	release.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: harness.ShopName}}
	if listsDatabase {
		release.Spec.Workloads = append(release.Spec.Workloads, v1alpha2.WorkloadRef{Name: "db", Kind: "StatefulSet"})
		release.Spec.Services = append(release.Spec.Services, v1alpha2.ServiceRef{Name: "db"}, v1alpha2.ServiceRef{Name: "db-first"})
	}
	s.Apply(t, "dev", frontend, release)
}

func (s databaseShop) promoteNext(t *testing.T) *v1alpha2.Release {
	t.Helper()
	return s.PromoteCandidate(t, s.AwaitCandidate(t))
}

// applyAndPromote replaces a candidate that already has a digest.
func (s databaseShop) applyAndPromote(t *testing.T, database *appsv1.StatefulSet) {
	t.Helper()
	replaced := s.AwaitCandidateAfter(t, 0).Status.Candidate.RevisionNumber
	s.Apply(t, "dev", database)
	s.PromoteCandidate(t, s.AwaitCandidateAfter(t, replaced).Status.Candidate.Digest)
}

// describeMember returns, for example, v1/a. It adds a star for a Pod from a template of the team.
func describeMember(pod *corev1.Pod) string {
	container := pod.Spec.Containers[0]
	text := imageref.Parse(container.Image).Tag + "/" + container.Env[0].Value
	if !statefulset.IsOwnRevision(pod.Labels[appsv1.ControllerRevisionHashLabelKey]) {
		text += "*"
	}
	return text
}

// awaitMembers waits until the Pods are these, in the order of their ordinals, and all but the broken ones are ready.
func (s databaseShop) awaitMembers(t *testing.T, want ...string) (uids []types.UID) {
	t.Helper()
	framework.Eventually(t, fmt.Sprint("the Pods of db are ", want), func() error {
		var got []string
		uids = nil
		for _, pod := range s.Pods(t, client.MatchingLabels{"app": "db"}) {
			member := describeMember(&pod)
			if !isServingMember(&pod) && !strings.Contains(member, "broken") {
				member += " (not ready)"
			}
			got = append(got, member)
			uids = append(uids, pod.UID)
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("they are %v", got)
		}
		return nil
	})
	return uids
}

// deleteFirstMember waits by itself, because kubectl can take the successor of a Pod for that Pod, and then waits forever.
func (s databaseShop) deleteFirstMember(t *testing.T) {
	t.Helper()
	members := client.MatchingLabels{"app": "db"}
	deleted := s.Pods(t, members)[0]
	s.mustRun(t, "kubectl delete pod --wait=false "+deleted.Name)
	framework.Eventually(t, deleted.Name+" is gone", func() error {
		if slices.ContainsFunc(s.Pods(t, members), func(pod corev1.Pod) bool { return pod.UID == deleted.UID }) {
			return errors.New("it still exists")
		}
		return nil
	})
}

func isServingMember(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// record watches a kind until the test ends, or until stop is called.
func (s databaseShop) record(t *testing.T, list client.ObjectList, labels client.MatchingLabels, see func(any)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	watcher, err := s.observer.Watch(ctx, list, client.InNamespace(s.Namespace), labels)
	framework.Must(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		for event := range watcher.ResultChan() {
			see(event.Object)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// forbidSetting fails the test if any Pod ever has a setting.
func (s databaseShop) forbidSetting(t *testing.T, setting string) {
	s.record(t, &corev1.PodList{}, client.MatchingLabels{"app": "db"}, func(object any) {
		if pod, is := object.(*corev1.Pod); is && pod.Spec.Containers[0].Env[0].Value == setting {
			t.Errorf("Pod %s has the setting %s", pod.Name, setting)
		}
	})
}

// requireQuorum fails the test if Service db ever has fewer than two ready endpoints, or Service db-first any other Pod than db-0.
func (s databaseShop) requireQuorum(t *testing.T) (stop func()) {
	return s.record(t, &discoveryv1.EndpointSliceList{}, nil, func(object any) {
		slice, is := object.(*discoveryv1.EndpointSlice)
		if !is {
			return
		}
		var ready []string
		for _, endpoint := range slice.Endpoints {
			if *endpoint.Conditions.Ready {
				ready = append(ready, endpoint.TargetRef.Name)
			}
		}
		switch service := slice.Labels[discoveryv1.LabelServiceName]; {
		case service == "db" && len(ready) < 2, service == "db-first" && slices.ContainsFunc(ready, func(pod string) bool { return pod != "db-0" }):
			t.Errorf("Service %s has the ready endpoints %v", service, ready)
		}
	})
}

func (s databaseShop) awaitEndpointsOfDatabase(t *testing.T) {
	t.Helper()
	framework.Eventually(t, "Service db has all its endpoints", func() error {
		out, err := s.Shell(t, framework.Admin, "kubectl get endpointslices -l kubernetes.io/service-name=db -o jsonpath={..conditions.ready}")
		if err == nil && strings.Count(out, "true") != int(s.replicas) {
			err = fmt.Errorf("their readiness is %q", out)
		}
		return err
	})
}

func (s databaseShop) mustRun(t *testing.T, line string) {
	t.Helper()
	if out, err := s.Shell(t, "dev", line); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}

// onboard runs the database, and then promotes a Release that lists it.
func (s databaseShop) onboard(t *testing.T) {
	t.Helper()
	s.Apply(t, "dev", s.database("v1", "a"))
	s.awaitMembers(t, slices.Repeat([]string{"v1/a*"}, int(s.replicas))...)
	s.applyShop(t, "v1", true)
	s.promoteNext(t)
	s.awaitMembers(t, slices.Repeat([]string{"v1/a"}, int(s.replicas))...)
	s.AwaitStable(t)
}

func TestAStatefulSetKeepsItsQuorum(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openDatabaseShop(t, 3)
	s.Apply(t, "dev", s.database("v1", "a"))
	s.awaitMembers(t, "v1/a*", "v1/a*", "v1/a*")
	s.awaitEndpointsOfDatabase(t)
	s.requireQuorum(t)

	t.Log("The onboarding replaces each Pod, and the next release none.")
	s.applyShop(t, "v1", true)
	s.promoteNext(t)
	before := s.awaitMembers(t, "v1/a", "v1/a", "v1/a")
	s.AwaitStable(t)
	s.applyShop(t, "v2", true)
	s.promoteNext(t)
	s.AwaitStable(t)
	if after := s.awaitMembers(t, "v1/a", "v1/a", "v1/a"); !slices.Equal(before, after) {
		t.Errorf("a release of the frontend has replaced Pods of the database: %v, %v", before, after)
	}

	t.Log("A new template cannot come with the loss of the quorum.")
	alone := s.database("v1", "alone")
	alone.Spec.Replicas = new(int32(1))
	framework.ExpectDenied(t, "one replica", s.TryApply(t, "dev", alone), "would lose the majority of its Pods")

	t.Log("A broken template stops at the first Pod, and is rolled back.")
	s.Apply(t, "dev", s.database("v1", "broken"))
	s.promoteNext(t)
	s.awaitMembers(t, "v1/a", "v1/a", "v1/broken")
	s.RequestRollback(t, "bob")
	if after := s.awaitMembers(t, "v1/a", "v1/a", "v1/a"); !slices.Equal(before[:2], after[:2]) {
		t.Errorf("the rollback has replaced healthy Pods: %v, %v", before, after)
	}

	t.Log("A restart needs no approval.")
	s.Apply(t, "dev", s.database("v1", "a"))
	s.AwaitStable(t)
	s.mustRun(t, "kubectl rollout restart statefulset/db")
	framework.Eventually(t, "all Pods are new", func() error {
		if after := s.awaitMembers(t, "v1/a", "v1/a", "v1/a"); after[0] == before[0] {
			return fmt.Errorf("db-0 still is %s", after[0])
		}
		return nil
	})
	s.AwaitStable(t)

	t.Log("Without the Release, the team's template runs again.")
	s.applyShop(t, "v2", false)
	s.promoteNext(t)
	s.awaitMembers(t, "v1/a*", "v1/a*", "v1/a*")
	s.awaitEndpointsOfDatabase(t)
}

func TestAChangeOfAStatefulSetWaitsForThePromotion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openDatabaseShop(t, 1)
	s.forbidSetting(t, "unapproved")
	s.Apply(t, "dev", s.database("v1", "a"))
	s.awaitMembers(t, "v1/a*")
	s.applyShop(t, "v1", true)
	s.AwaitTested(t)

	replacePods := func(want string) {
		t.Helper()
		s.deleteFirstMember(t)
		s.awaitMembers(t, want)
		s.mustRun(t, "kubectl scale statefulset/db --replicas=0")
		s.awaitMembers(t)
		s.mustRun(t, "kubectl scale statefulset/db --replicas=1")
		s.awaitMembers(t, want)
	}
	t.Log("Before the first promotion")
	first := s.Release(t).Status.Candidate.RevisionNumber
	s.Apply(t, "dev", s.database("v1", "unapproved"))
	s.AwaitCandidateAfter(t, first)
	replacePods("v1/a*")
	s.applyAndPromote(t, s.database("v1", "a"))
	s.awaitMembers(t, "v1/a")
	s.AwaitStable(t)

	t.Log("After it")
	s.Apply(t, "dev", s.database("v1", "unapproved"))
	s.AwaitCandidate(t)
	replacePods("v1/a")
	if out, err := s.Shell(t, "dev", "kubectl rollout status statefulset/db --timeout=2s"); err == nil {
		t.Errorf("before the approval, kubectl rollout status prints %q", out)
	}
	for _, cascade := range []string{"foreground", "orphan"} {
		s.mustRun(t, "kubectl delete statefulset/db --cascade="+cascade)
		otherVolumes := s.database("v1", "a")
		otherVolumes.Spec.VolumeClaimTemplates[0].Name = "empty"
		otherVolumes.Spec.Template.Spec.Containers[0].VolumeMounts[0].Name = "empty"
		framework.ExpectDenied(t, "other volumes", s.Client(t, "dev").Create(t.Context(), otherVolumes), "volumeClaimTemplates")
		s.Apply(t, "dev", s.database("v1", "unapproved"))
		s.awaitMembers(t, "v1/a")
	}
	replacePods("v1/a")

	t.Log("A new image is irreversible once it has started.")
	s.applyAndPromote(t, s.database("v2", "b"))
	s.mustRun(t, "kubectl rollout status statefulset/db --timeout="+framework.Timeout.String())
	if pods := s.Pods(t, client.MatchingLabels{"app": "db"}); describeMember(&pods[0]) != "v2/b" {
		t.Errorf("kubectl rollout status has succeeded with %s", describeMember(&pods[0]))
	}
	if !s.AwaitStable(t).Status.Active.Irreversible {
		t.Error("the revision is not irreversible")
	}

	t.Log("Without its Release, the StatefulSet stays as approved.")
	s.Apply(t, "dev", s.database("v2", "unapproved"))
	framework.Must(t, s.Client(t, framework.Admin).Delete(t.Context(), s.Release(t)))
	s.mustRun(t, "kubectl wait --for=delete release/shop --timeout="+framework.Timeout.String())
	replacePods("v2/b")

	t.Log("The Release returns without a restart.")
	s.Apply(t, "dev", s.database("v2", "b"))
	before := s.awaitMembers(t, "v2/b")
	s.applyShop(t, "v1", true)
	s.AwaitStable(t)
	if after := s.awaitMembers(t, "v2/b"); !slices.Equal(before, after) {
		t.Errorf("the Pod was replaced: %v, %v", before, after)
	}
}

func TestANewStatefulSetStartsFirstAfterTheApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openDatabaseShop(t, 1)
	s.applyShop(t, "v1", false)
	s.promoteNext(t)
	s.AwaitStable(t)
	green := client.MatchingLabels{v1alpha2.ColorLabel: string(v1alpha2.Green)}
	expectNoPods := func(when string, labels client.MatchingLabels) {
		t.Helper()
		framework.Consistently(t, 2*time.Second, when, func() error {
			if pods := s.Pods(t, labels); len(pods) > 0 {
				return fmt.Errorf("Pod %s exists", pods[0].Name)
			}
			return nil
		})
	}

	s.applyShop(t, "v2", true)
	s.Apply(t, "dev", s.database("v1", "broken"))
	digest := s.AwaitCandidate(t)
	expectNoPods("before the approval", client.MatchingLabels{"app": "db"})
	s.Approve(t, framework.QA, digest)
	s.Approve(t, framework.Security, digest)
	s.awaitMembers(t, "v1/broken")
	expectNoPods("while the database is not ready", green)

	s.Reject(t, "bob", digest)
	s.awaitMembers(t)
	expectNoPods("after the veto", client.MatchingLabels{"app": "db"})

	vetoed := s.Release(t).Status.Candidate.RevisionNumber
	s.Apply(t, "dev", s.database("v1", "a"))
	s.PromoteCandidate(t, s.AwaitCandidateAfter(t, vetoed).Status.Candidate.Digest)
	s.awaitMembers(t, "v1/a")
	s.awaitEndpointsOfDatabase(t)
}

// Helm 4 and Flux would otherwise wait for the approvers.
func TestAReleaseThatAdoptsAStatefulSetIsReadyAtTheGate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openDatabaseShop(t, 1)
	s.Apply(t, "dev", s.database("v1", "a"))
	s.awaitMembers(t, "v1/a*")
	s.Apply(t, "dev", s.releaseOfStatefulSet(harness.ShopName, "db"))
	s.mustRun(t, "kubectl wait --for=condition=Ready release/shop --timeout="+framework.Timeout.String())
	if rel := s.Release(t); rel.Status.Phase != v1alpha2.PhaseAwaitingApproval {
		t.Errorf("it is Ready in the phase %s", rel.Status.Phase)
	}
}

func TestOnlyDataStoresStartTogetherWithANewStatefulSet(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openDatabaseShop(t, 1)
	rel := s.releaseOfStatefulSet(harness.ShopName, "db")
	for _, name := range []string{"web", "redis"} {
		rel.Spec.Workloads = append(rel.Spec.Workloads, v1alpha2.WorkloadRef{Name: name, Strategy: v1alpha2.InPlace})
		rel.Spec.Services = append(rel.Spec.Services, v1alpha2.ServiceRef{Name: name})
	}
	s.Apply(t, "dev", rel)
	for _, name := range []string{"web", "redis"} {
		s.mustRun(t, "kubectl create deployment "+name+" --image=registry.example.com/"+name+"@sha256:"+strings.Repeat("1", 64))
		s.mustRun(t, "kubectl expose deployment "+name+" --port=8080")
	}
	s.Apply(t, "dev", s.database("v1", "broken"))
	digest := s.AwaitCandidate(t)
	s.Approve(t, framework.QA, digest)
	s.Approve(t, framework.Security, digest)

	s.awaitMembers(t, "v1/broken")
	if started := s.Release(t).Status.Candidate.StartedWorkloads; !slices.Equal(started, []string{"db", "redis"}) {
		t.Errorf("while the database is not ready, %v have started", started)
	}
}

func TestAStatefulSetNeedsNeitherOperatorNorWebhook(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := openDatabaseShop(t, 1)
	s.forbidSetting(t, "unapproved")
	s.onboard(t)
	s.Apply(t, "dev", s.database("v1", "unapproved"))
	s.AwaitCandidate(t)

	t.Run("an evicted Pod returns, and scaling starts nothing unapproved", func(t *testing.T) {
		s.WithoutProcesses(t, s.Operator, s.Webhook)
		s.deleteFirstMember(t)
		s.awaitMembers(t, "v1/a")
		s.mustRun(t, "kubectl scale statefulset/db --replicas=0")
		s.awaitMembers(t)
		s.mustRun(t, "kubectl wait statefulset/db --for=jsonpath={.status.replicas}=0 --timeout="+framework.Timeout.String())
		s.mustRun(t, "kubectl scale statefulset/db --replicas=1")
		framework.Eventually(t, "Kubernetes reports the denied Pod", func() error {
			out, err := s.Shell(t, "dev", "kubectl events --for statefulset/db")
			if !strings.Contains(out, "cannot start from this template") {
				return cmp.Or(err, fmt.Errorf("the events are: %s", out))
			}
			return nil
		})
	})
	s.awaitMembers(t, "v1/a")
}
