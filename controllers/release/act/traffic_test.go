// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act_test

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/rollout/effect"
)

func takeBack() effect.TakeBackService {
	read := seen("api")
	read.UID = "u"
	return effect.TakeBackService{Seen: read, Epoch: 4, Ports: []corev1.ServicePort{{Name: "approved", Port: 8080}}}
}

func TestTakeBackService(t *testing.T) {
	svc := service("api")
	svc.ResourceVersion = "99" // Its present user keeps writing it.
	svc.Labels = map[string]string{"team": "x", "service.kubernetes.io/service-proxy-name": "x", v1alpha2.DeletableLabel: "true"}
	svc.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "ConfigMap", Name: "x", UID: "x"}}
	svc.Spec.Type = corev1.ServiceTypeExternalName
	svc.Spec.ExternalName = "example.com"
	c := newCluster(t, svc)
	c.must(release(), takeBack())

	got := get[corev1.Service](c, "api")
	wantSpec := corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, Selector: ours("none"), Ports: takeBack().Ports}
	if !reflect.DeepEqual(got.Spec, wantSpec) {
		t.Errorf("its spec is %+v", got.Spec)
	}
	wantLabels := map[string]string{"team": "x", v1alpha2.ReleaseLabel: "shop", v1alpha2.RoleLabel: v1alpha2.RoleActive}
	if !maps.Equal(got.Labels, wantLabels) || len(got.OwnerReferences) > 0 || got.Annotations[v1alpha2.EpochAnnotation] != "4" {
		t.Errorf("its metadata is %+v", got.ObjectMeta)
	}
}

func TestTakeBackServiceConfirmsWithALiveRead(t *testing.T) {
	for name, change := range map[string]func(*corev1.Service){
		"another Release":  func(svc *corev1.Service) { svc.Labels = map[string]string{v1alpha2.ReleaseLabel: "other"} },
		"another Service":  func(svc *corev1.Service) { svc.UID = "new" },
		"another selector": func(svc *corev1.Service) { svc.Spec.Selector = ours("blue") },
	} {
		live := service("api")
		change(live)
		c := newCluster(t, service("api"))
		c.actor.Live = newCluster(t, live)
		if err := c.carry(release(), takeBack()); !apierrors.IsConflict(err) || len(c.writes) > 0 {
			t.Errorf("%s: it wrote %v, and returned %v", name, c.writes, err)
		}
	}
}

func TestADeniedServiceStopsOnlyAPromotionThatHasNotMoved(t *testing.T) {
	for name, tc := range map[string]struct {
		policies []approval.Policy
		want     []string
	}{
		"a promotion": {[]approval.Policy{}, []string{"patch a"}},
		"a rollback":  {nil, []string{"patch a", "patch b", "patch c"}},
	} {
		c := newCluster(t, service("a"), service("b"), service("c"))
		c.refuse = errors.New("no answer")
		shift := effect.ShiftTraffic{Epoch: 1, Policies: tc.policies, Services: writes("a", "b", "c"), Barriers: []int{2}}
		if err := c.carry(release(), shift); err == nil || !slices.Equal(c.writes, tc.want) {
			t.Errorf("%s wrote %v, and returned %v", name, c.writes, err)
		}
	}
}

func TestARollbackOvertakesTheWritesThatCanWait(t *testing.T) {
	c := newCluster(t, service("a"), service("b"))
	c.actor.IsOvertaken = func() bool { return true }
	cleanUp := func(name string) effect.Action {
		return effect.Delete{Kind: effect.Service, Name: name, UID: string(service(name).UID), IsCleanup: true}
	}
	err := c.carry(release(), cleanUp("old"), effect.ApplyDeployment{Slot: greenSlot}, cleanUp("older"))
	if want := []string{"delete old", "create shop-green"}; !apierrors.IsConflict(err) || !slices.Equal(c.writes, want) {
		t.Errorf("it wrote %v, and returned %v; want %v and a conflict", c.writes, err, want)
	}
}
