// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package stand

import (
	"context"
	"fmt"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Namespaces is the prefix of the namespaces that the approval policy covers.
const Namespaces = "tenant-"

// install applies the manifests of config/ and the roles of people.
func (s *Stand) install(ctx context.Context) error {
	s.say("installing config/")
	if err := framework.Install(ctx, s.Plane, "config/rbac", "config/policy"); err != nil {
		return err
	}
	if err := framework.Kubectl(ctx, s.Plane, "apply", "--server-side", "-f=config/manager/flowcontrol.yaml"); err != nil {
		return err
	}
	admin, err := s.Client(identity.Admin)
	if err != nil {
		return err
	}
	return framework.Until(ctx, patience, func(ctx context.Context) error { // the API server may not serve the new kinds yet
		for _, o := range []client.Object{approvers(), policy()} {
			if err := client.IgnoreAlreadyExists(admin.Create(ctx, o)); err != nil {
				return err
			}
		}
		return nil
	})
}

// approvers allows group qa to vote in all namespaces. Developers already have role edit, which
// includes Releases.
func approvers() client.Object {
	return &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "stand:approvers"},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: "release-approver"},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: "qa"}},
	}
}

// policy requires one approval from group qa.
func policy() client.Object {
	return &v1alpha1.ApprovalPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: "stand"},
		Spec: v1alpha1.ApprovalPolicySpec{
			Namespaces: []string{Namespaces + "*"}, ValidFor: metav1.Duration{Duration: 24 * time.Hour},
			Rules: []v1alpha1.ApprovalRule{{Name: "qa", RequiredApprovals: 1, Groups: []string{"qa"}}},
		},
	}
}

// Namespace creates a namespace that the approval policy covers.
func (s *Stand) Namespace(ctx context.Context, name string) (string, error) {
	admin, err := s.Client(identity.Admin)
	if err != nil {
		return "", err
	}
	name = Namespaces + name
	// With the label from the start, the authors of the first ConfigMaps are known.
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{v1alpha1.GovernedLabel: "true"}}}
	return name, client.IgnoreAlreadyExists(admin.Create(ctx, namespace))
}

func (s *Stand) awaitWebhook(ctx context.Context) error {
	if err := framework.AwaitWebhook(ctx, s.Plane); err != nil {
		return fmt.Errorf("%w\n%s\n%s", err, s.Operator.process.LogTail(), s.Webhook.process.LogTail())
	}
	return nil
}

// Release returns a Release with one Pod. Its Service has the same name and has to exist.
func Release(namespace, name, version string) *v1alpha1.Release {
	return &v1alpha1.Release{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec: v1alpha1.ReleaseSpec{
			Services:           []v1alpha1.ServiceRef{{Name: name}},
			ObservationSeconds: 1,
			Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": name}},
				Spec: corev1.PodSpec{Containers: []corev1.Container{{
					Name: "app", Image: "countersign.local/demoapp:" + version,
					Ports:          []corev1.ContainerPort{{Name: "http", ContainerPort: 8080}},
					ReadinessProbe: &corev1.Probe{ProbeHandler: corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromString("http")}}},
				}}},
			},
		},
	}
}

// Service returns the Service of a Release.
func Service(namespace, name string) *corev1.Service {
	return &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80, TargetPort: intstr.FromString("http")}}},
	}
}
