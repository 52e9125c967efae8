// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestStatefulSetController checks how Kubernetes treats status.currentRevision if another program sets it. Kubernetes documents none of
// this, and a StatefulSet can wait for an approval only as long as it holds.
// See https://github.com/kubernetes/kubernetes/tree/master/pkg/controller/statefulset.
func TestStatefulSetController(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *statefulSet){
		"a Pod below the partition comes from the current revision": func(t *testing.T, s *statefulSet) {
			s.holdAt(t, "approved")
			s.patch(t, `{"spec":{"template":{"spec":{"containers":[{"name":"db","image":"db:unapproved"}]}}}}`)
			s.replacePod(t, "db:approved")
		},
		"with zero replicas, the newest template becomes the current revision": func(t *testing.T, s *statefulSet) {
			s.holdAt(t, "approved")
			s.patch(t, `{"spec":{"replicas":0}}`)
			s.await(t, "the pointer has moved", func() bool { return s.Status.CurrentRevision == s.Status.UpdateRevision })
			s.patch(t, `{"spec":{"replicas":1}}`)
			s.awaitPod(t, "db:chart")
		},
		"while all Pods have the newest template, that becomes the current revision": func(t *testing.T, s *statefulSet) {
			s.pointAt(t, s.addRevision(t, "approved", s.Spec.Selector.MatchLabels))
			s.await(t, "the pointer has moved", func() bool { return s.Status.CurrentRevision == s.Status.UpdateRevision })
		},
		"without the current revision, a Pod comes from the newest template": func(t *testing.T, s *statefulSet) {
			revision := s.holdAt(t, "approved")
			framework.Must(t, s.admin.Delete(t.Context(), revision))
			s.patch(t, `{"spec":{"minReadySeconds":1}}`) // No watch reports the deletion.
			s.await(t, "the pointer has moved", func() bool { return s.Status.CurrentRevision == s.Status.UpdateRevision })
			s.replacePod(t, "db:chart")
		},
		"only unused revisions that match the selector are pruned": func(t *testing.T, s *statefulSet) {
			current := s.holdAt(t, "approved")
			other := s.addRevision(t, "other", nil)
			unused := s.addRevision(t, "unused", s.Spec.Selector.MatchLabels)
			exists := func(o client.Object) bool {
				return !apierrors.IsNotFound(s.admin.Get(t.Context(), client.ObjectKeyFromObject(o), o))
			}
			s.patch(t, `{"spec":{"revisionHistoryLimit":0}}`)
			s.await(t, "the unused revision is gone", func() bool {
				s.touch(t)
				return !exists(unused)
			})
			if !exists(current) || !exists(other) {
				t.Errorf("the current revision exists: %t, the one without labels: %t", exists(current), exists(other))
			}
		},
		"after a conflict, the controller writes its older status again": testConflictUndoesThePointer,
		"a creation clears the status": func(t *testing.T, s *statefulSet) {
			restored := &appsv1.StatefulSet{Namespace: s.Namespace, Name: "restored", Spec: s.Spec, Status: s.Status}
			framework.Must(t, s.admin.Create(t.Context(), restored, client.DryRunAll))
			if s.Status.CurrentRevision == "" || restored.Status.CurrentRevision != "" {
				t.Errorf("the current revision %q is restored as %q", s.Status.CurrentRevision, restored.Status.CurrentRevision)
			}
		},
		"an unready Pod stays after its template is reverted": func(t *testing.T, s *statefulSet) { // kubernetes/kubernetes#67250
			const template = `{"spec":{"template":{"metadata":{"annotations":{"local.countersign.dev/unready":%s}},` +
				`"spec":{"containers":[{"name":"db","image":%q}]}}}}`
			s.patch(t, `{"spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}}`)
			s.patch(t, fmt.Sprintf(template, `"true"`, "db:broken"))
			s.awaitPod(t, "db:broken")
			s.patch(t, fmt.Sprintf(template, "null", "db:chart"))
			s.await(t, "the controller has seen the revert", func() bool { return s.Status.ObservedGeneration == s.Generation })
			framework.Consistently(t, 3*time.Second, "the broken Pod stays", func() error { return s.podRuns(t, "db:broken") })
			s.replacePod(t, "db:chart")
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, startStatefulSet(t, harness.SharedPool.Join(t))) })
	}
}

// testConflictUndoesThePointer moves the pointer while an admission webhook delays a write of the controller.
func testConflictUndoesThePointer(t *testing.T, s *statefulSet) {
	revision := s.addRevision(t, "approved", s.Spec.Selector.MatchLabels)
	moveBehindItsBack := client.RawPatch(types.MergePatchType, []byte(`{"status":{"currentRevision":"`+revision.Name+`"}}`))
	target := s.DeepCopy()
	var hasMoved, isUndone atomic.Bool
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		var before, after appsv1.StatefulSet
		_ = json.NewDecoder(r.Body).Decode(&review)
		_ = json.Unmarshal(review.Request.OldObject.Raw, &before)
		_ = json.Unmarshal(review.Request.Object.Raw, &after)
		if before.Status.CurrentRevision == revision.Name && after.Status.CurrentRevision != revision.Name {
			isUndone.Store(true)
		}
		if strings.HasPrefix(review.Request.UserInfo.Username, "system:") && hasMoved.CompareAndSwap(false, true) {
			_ = s.admin.Status().Patch(r.Context(), target, moveBehindItsBack)
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
		_ = json.NewEncoder(w).Encode(review)
	}))
	t.Cleanup(server.Close)

	delay := &registrationv1.ValidatingWebhookConfiguration{
		Name: s.Namespace,
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name: "delay.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(registrationv1.SideEffectClassNone),
			NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: s.Namespace}},
			ClientConfig: registrationv1.WebhookClientConfig{
				URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
			},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.Update},
				APIGroups:  []string{"apps"}, APIVersions: []string{"v1"}, Resources: []string{"statefulsets/status"},
			}},
		}},
	}
	framework.Must(t, s.admin.Create(t.Context(), delay))
	t.Cleanup(func() { framework.Must(t, s.admin.Delete(framework.Context(), delay)) })

	s.await(t, "the controller has undone the move", func() bool {
		if !hasMoved.Load() {
			s.touch(t)
		}
		return isUndone.Load()
	})
}

// statefulSet has one ready Pod with the image db:chart, and a partition that keeps the controller from replacing it.
type statefulSet struct {
	*appsv1.StatefulSet
	admin client.Client
}

func startStatefulSet(t *testing.T, plane *harness.ControlPlane) *statefulSet {
	admin := plane.Server.Client(t, framework.Admin)
	namespace := &corev1.Namespace{GenerateName: "statefulset-"}
	framework.Must(t, admin.Create(t.Context(), namespace))
	labels := map[string]string{"app": "db"}
	s := &statefulSet{admin: admin, StatefulSet: &appsv1.StatefulSet{
		Namespace: namespace.Name, Name: "db",
		Spec: appsv1.StatefulSetSpec{
			Selector:       &metav1.LabelSelector{MatchLabels: labels},
			UpdateStrategy: appsv1.StatefulSetUpdateStrategy{RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(int32(1 << 30))}},
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "db", Image: "db:chart"}}},
			},
		},
	}}
	framework.Must(t, admin.Create(t.Context(), s.StatefulSet))
	s.await(t, "the Pod is available", func() bool { return s.Status.AvailableReplicas == 1 })
	return s
}

// addRevision stores the template with another tag, in the format of the controller. The keys of the data have to be sorted. Otherwise,
// the patch that adopts the revision changes that immutable field, and the controller stops syncing the StatefulSet.
func (s *statefulSet) addRevision(t *testing.T, tag string, labels map[string]string) *appsv1.ControllerRevision {
	template := s.Spec.Template.DeepCopy()
	template.Spec.Containers[0].Image = "db:" + tag
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(template)
	framework.Must(t, err)
	fields["$patch"] = "replace"
	data, err := json.Marshal(harness.FieldsOf{"spec": harness.FieldsOf{"template": fields}})
	framework.Must(t, err)
	revision := &appsv1.ControllerRevision{
		Namespace: s.Namespace, Name: "db-" + tag, Labels: labels,
		Data: runtime.RawExtension{Raw: data},
	}
	framework.Must(t, s.admin.Create(t.Context(), revision))
	return revision
}

// holdAt makes a new revision the current one, once the controller has adopted it, and gives the Pod its template.
func (s *statefulSet) holdAt(t *testing.T, tag string) *appsv1.ControllerRevision {
	s.patch(t, `{"spec":{"template":{"metadata":{"annotations":{"newer":"true"}}}}}`) // The update must not be complete.
	revision := s.addRevision(t, tag, s.Spec.Selector.MatchLabels)
	s.await(t, "the controller has adopted the revision", func() bool {
		s.touch(t)
		return s.admin.Get(t.Context(), client.ObjectKeyFromObject(revision), revision) == nil && metav1.IsControlledBy(revision, s)
	})
	s.await(t, "the controller is idle", func() bool { return s.Status.ObservedGeneration == s.Generation })
	framework.Eventually(t, "the Pod has that template", func() error { // The controller can work from its cache, and undo the pointer.
		s.pointAt(t, revision)
		pod := &corev1.Pod{}
		if s.admin.Get(t.Context(), client.ObjectKey{Namespace: s.Namespace, Name: "db-0"}, pod) == nil && pod.Spec.Containers[0].Image != "db:"+tag {
			_ = s.admin.Delete(t.Context(), pod, client.GracePeriodSeconds(0), client.Preconditions{UID: &pod.UID})
		}
		return s.podRuns(t, "db:"+tag)
	})
	return revision
}

func (s *statefulSet) pointAt(t *testing.T, revision *appsv1.ControllerRevision) {
	pointer := client.RawPatch(types.MergePatchType, []byte(`{"status":{"currentRevision":"`+revision.Name+`"}}`))
	framework.Must(t, s.admin.Status().Patch(t.Context(), s.StatefulSet, pointer))
}

func (s *statefulSet) patch(t *testing.T, patch string) {
	t.Helper()
	framework.Must(t, s.admin.Patch(t.Context(), s.StatefulSet, client.RawPatch(types.MergePatchType, []byte(patch))))
}

// touch makes the controller sync and write the status, without a change of the Pods.
func (s *statefulSet) touch(t *testing.T) {
	t.Helper()
	s.patch(t, fmt.Sprintf(`{"spec":{"updateStrategy":{"rollingUpdate":{"partition":%d}}}}`, 1<<30+s.Generation))
}

func (s *statefulSet) await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	framework.Eventually(t, what, func() error {
		if err := s.admin.Get(t.Context(), client.ObjectKeyFromObject(s), s.StatefulSet); err != nil || holds() {
			return err
		}
		return fmt.Errorf("the status is %+v", s.Status)
	})
}

func (s *statefulSet) replacePod(t *testing.T, wantImage string) {
	t.Helper()
	pod := &corev1.Pod{Namespace: s.Namespace, Name: "db-0"}
	framework.Must(t, s.admin.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
	s.awaitPod(t, wantImage)
}

func (s *statefulSet) awaitPod(t *testing.T, image string) {
	t.Helper()
	framework.Eventually(t, "the Pod runs "+image, func() error { return s.podRuns(t, image) })
}

func (s *statefulSet) podRuns(t *testing.T, image string) error {
	pod := &corev1.Pod{}
	if err := s.admin.Get(t.Context(), client.ObjectKey{Namespace: s.Namespace, Name: "db-0"}, pod); err != nil {
		return err
	}
	if got := pod.Spec.Containers[0].Image; got != image || pod.DeletionTimestamp != nil {
		return fmt.Errorf("it runs %s (deleted: %v)", got, pod.DeletionTimestamp)
	}
	return nil
}
