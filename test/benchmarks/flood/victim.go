// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package flood

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	patience = 2 * time.Minute
	// observed is an observation time that is longer than any flood.
	observed = 3600
)

// victim is a Release whose second version is active and still observed.
type victim struct {
	namespace, name          string
	admin, dev, alice, nodes client.WithWatch
}

func newVictim(ctx context.Context, s *stand.Stand) (*victim, error) {
	v := &victim{name: "shop"}
	var err error
	if v.namespace, err = s.Namespace(ctx, "victim"); err != nil {
		return nil, err
	}
	for user, c := range map[string]*client.WithWatch{identity.Admin: &v.admin, "dev": &v.dev, "alice": &v.alice} {
		if *c, err = s.Client(user); err != nil {
			return nil, err
		}
	}
	config, err := s.Plane.Config(identity.Admin)
	if err != nil {
		return nil, err
	}
	config.Impersonate = rest.ImpersonationConfig{UserName: "kwok", Groups: []string{"system:masters", "system:nodes"}}
	if v.nodes, err = s.ClientFor(config); err != nil {
		return nil, err
	}
	if err := v.dev.Create(ctx, stand.Service(v.namespace, v.name)); err != nil {
		return nil, err
	}
	first, second := v.release("v1"), v.release("v2")
	second.Spec.ObservationSeconds = observed
	if err := errors.Join(
		v.dev.Create(ctx, first.DeepCopy()), v.promote(ctx), v.await(ctx, v1alpha1.PhaseStable),
		v.dev.Patch(ctx, second, client.MergeFrom(first)), v.promote(ctx), v.await(ctx, v1alpha1.PhaseObserving),
	); err != nil {
		return nil, fmt.Errorf("prepare the Release that turns unhealthy: %w", err)
	}
	return v, nil
}

func (v *victim) release(version string) *v1alpha1.Release {
	return stand.Release(v.namespace, v.name, version)
}

// promote approves the candidate.
func (v *victim) promote(ctx context.Context) error {
	if err := v.await(ctx, v1alpha1.PhaseAwaitingApproval); err != nil {
		return err
	}
	rel := v.release("")
	if err := v.admin.Get(ctx, client.ObjectKeyFromObject(rel), rel); err != nil {
		return err
	}
	vote := fmt.Sprintf(`{"metadata":{"annotations":{%q:%q}}}`, v1alpha1.VotePrefix+"alice", rel.Status.Candidate.Digest)
	return v.alice.Patch(ctx, rel, client.RawPatch(types.MergePatchType, []byte(vote)))
}

func (v *victim) await(ctx context.Context, phase v1alpha1.Phase) error {
	return framework.Until(ctx, patience, func(ctx context.Context) error {
		rel := v.release("")
		if err := v.admin.Get(ctx, client.ObjectKeyFromObject(rel), rel); err != nil {
			return err
		}
		if rel.Status.Phase != phase || rel.Status.ObservedGeneration != rel.Generation ||
			phase == v1alpha1.PhaseObserving && rel.Status.Active.ObservedTime == nil {
			return fmt.Errorf("the Release is %s and waits for %s, want %s", rel.Status.Phase, rel.Status.WaitingFor, phase)
		}
		return nil
	})
}

// rollBack makes all active Pods unready and keeps them unready. It returns the time until the
// Service selects the other color.
func (v *victim) rollBack(ctx context.Context, limit time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	service := stand.Service(v.namespace, v.name)
	if err := v.admin.Get(ctx, client.ObjectKeyFromObject(service), service); err != nil {
		return 0, err
	}
	sick := service.Spec.Selector[v1alpha1.ColorLabel]
	services, err := v.admin.Watch(ctx, &corev1.ServiceList{}, client.InNamespace(v.namespace), client.MatchingFields{"metadata.name": v.name})
	if err != nil {
		return 0, err
	}
	defer services.Stop()
	start := time.Now()
	failed := make(chan error, 1)
	go func() { failed <- v.sicken(ctx, sick) }()
	for {
		select {
		case e := <-services.ResultChan():
			s, is := e.Object.(*corev1.Service)
			if !is {
				return time.Since(start), fmt.Errorf("the watch of the Service ended: %v", e)
			}
			if s.Spec.Selector[v1alpha1.ColorLabel] != sick {
				return time.Since(start), nil
			}
		case err := <-failed:
			if ctx.Err() == nil {
				return time.Since(start), err
			}
		case <-ctx.Done():
			return time.Since(start), nil
		}
	}
}

// sicken acts as the kubelet and reports that every Pod of a color has crashed.
func (v *victim) sicken(ctx context.Context, color string) error {
	pods, err := v.nodes.Watch(ctx, &corev1.PodList{}, client.InNamespace(v.namespace),
		client.MatchingLabels{v1alpha1.ReleaseLabel: v.name, v1alpha1.ColorLabel: color})
	if err != nil {
		return err
	}
	defer pods.Stop()
	for e := range pods.ResultChan() {
		pod, is := e.Object.(*corev1.Pod)
		if !is || e.Type == watch.Deleted {
			continue
		}
		for i := range pod.Status.Conditions {
			c := &pod.Status.Conditions[i]
			if c.Type != corev1.PodReady || c.Status != corev1.ConditionTrue {
				continue
			}
			patch := `{"status":{"conditions":[{"type":"Ready","status":"False"},{"type":"ContainersReady","status":"False"}],` +
				`"containerStatuses":[{"name":"` + pod.Spec.Containers[0].Name + `","ready":false,"state":{"terminated":{"exitCode":1}}}]}}`
			err := v.nodes.Status().Patch(ctx, pod, client.RawPatch(types.StrategicMergePatchType, []byte(patch)))
			if client.IgnoreNotFound(err) != nil {
				return err
			}
		}
	}
	return nil
}
