// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
)

func TestRevisionsThatMakeTheSameChangeShareAHash(t *testing.T) {
	version := func(tag, configMap string) *revision.Revision {
		return &revision.Revision{
			Workloads: []v1alpha2.Workload{{Kind: v1alpha2.Deployment, Strategy: v1alpha2.BlueGreen, Name: "shop", Template: podWith("app:" + tag)}},
			Images:    []string{"app:" + tag + "@sha256:" + tag},
			Config:    []v1alpha2.ConfigSnapshot{{Kind: v1alpha2.ConfigMap, Name: configMap, Hash: configMap}},
		}
	}
	withoutChecks := version("v1", "settings-a")
	active := version("v1", "settings-a")
	active.Spec.Checks = &v1alpha2.Checks{PrePromotion: []v1alpha2.Check{{Name: "smoke"}}}
	withChecks := func(r *revision.Revision) *revision.Revision {
		r.Spec.Checks = active.Spec.Checks
		return r
	}
	withAliases := func(addresses ...string) *revision.Revision {
		r := withChecks(version("v1", "settings-a"))
		pod := &r.Workloads[0].Template.Spec
		for _, address := range addresses {
			pod.HostAliases = append(pod.HostAliases, corev1.HostAlias{IP: address})
		}
		return r
	}
	for name, tc := range map[string]struct {
		first, second *revision.Revision
		share         bool
	}{
		"the same image":                      {withChecks(version("v2", "settings-b")), withChecks(version("v2", "settings-c")), true},
		"the same ConfigMap":                  {withChecks(version("v2", "settings-b")), withChecks(version("v3", "settings-b")), true},
		"an item at another position":         {withAliases("192.0.2.1"), withAliases("192.0.2.2", "192.0.2.1"), true},
		"another item":                        {withAliases("192.0.2.1"), withAliases("192.0.2.2"), false},
		"both remove a check":                 {withoutChecks, version("v3", "settings-c"), true},
		"both replace a tag, and a ConfigMap": {withChecks(version("v2", "settings-b")), withChecks(version("v3", "settings-c")), false},
	} {
		second := HashChanges(active, tc.second, nil)
		if share := slices.ContainsFunc(HashChanges(active, tc.first, nil), func(hash string) bool { return slices.Contains(second, hash) }); share != tc.share {
			t.Errorf("%s: they share a hash: %t", name, share)
		}
	}
}

func TestTheRemovalOfAKeyOfASecretIsAChange(t *testing.T) {
	secret := func(keys map[string]string) *revision.Revision {
		config := v1alpha2.ConfigSnapshot{Kind: v1alpha2.Secret, Name: "db", Hash: fmt.Sprint(keys)}
		return &revision.Revision{Config: []v1alpha2.ConfigSnapshot{config}, SecretKeys: map[string]map[string]string{"db": keys}}
	}
	active := secret(map[string]string{"user": "1", "tls": "1"})
	removal := sets.New(HashChanges(active, secret(map[string]string{"user": "1"}), nil)...)
	if !removal.HasAny(HashChanges(active, secret(map[string]string{"user": "2"}), nil)...) {
		t.Error("the removal has no hash of its own")
	}
	if removal.HasAny(HashChanges(active, secret(map[string]string{"user": "2", "tls": "1"}), nil)...) {
		t.Error("the removal shares a hash with another change")
	}
}

func TestAChangeThatReturnsInARenamedWorkloadSharesAHash(t *testing.T) {
	running := func(name, image string) *revision.Revision {
		return &revision.Revision{Workloads: []v1alpha2.Workload{{Kind: v1alpha2.Deployment, Name: name, Template: podWith(image)}}}
	}
	active := running("shop", "v1")
	withdrawn := sets.New(HashChanges(active, running("shop", "v2"), nil)...)
	if !withdrawn.HasAny(HashChanges(active, running("web", "v2"), nil)...) {
		t.Error("the rename hides the change")
	}
	if withdrawn.HasAny(HashChanges(active, running("web", "v3"), nil)...) {
		t.Error("the rename makes another change look the same")
	}
}

func podWith(image string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: image}}}}
}
