// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/config/policy"
	"github.com/countersign/countersign/controllers/keys"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// probe is a request that one policy must refuse. RBAC allows the probe's ServiceAccount to send
// it.
type probe struct {
	policy string
	// needs are the fixtures without which the request proves nothing.
	needs fixtures
	try   func(ctx context.Context, c client.Client) error
}

// probes returns the probes. TestEveryPolicyIsTried lists the policies without one, and says why.
func probes() []probe {
	return []probe{
		{votesPolicy, 0, func(ctx context.Context, c client.Client) error {
			rel := exampleRelease(attemptName)
			rel.Annotations = map[string]string{v1alpha1.VotePrefix + "probe": "sha256:" + strings.Repeat("0", 64)}
			return c.Create(ctx, rel)
		}},
		{"release-size.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			rel := exampleRelease(attemptName)
			rel.Annotations = map[string]string{}
			for i := range 513 {
				rel.Annotations[strconv.Itoa(i)] = ""
			}
			return c.Create(ctx, rel)
		}},
		{"release-breakglass.countersign.dev", theRelease, func(ctx context.Context, c client.Client) error {
			return c.Patch(ctx, named(&v1alpha1.Release{}, fixtureName), merge(`{"metadata":{"annotations":{"`+v1alpha1.BreakGlassPrefix+`probe":"x"}}}`))
		}},
		{"release-requests.countersign.dev", theRelease, func(ctx context.Context, c client.Client) error {
			return c.Patch(ctx, named(&v1alpha1.Release{}, fixtureName), merge(`{"metadata":{"annotations":{"`+v1alpha1.RollbackAnnotation+`":"x"}}}`))
		}},
		{"release-status.countersign.dev", theRelease, func(ctx context.Context, c client.Client) error {
			return c.Status().Patch(ctx, named(&v1alpha1.Release{}, fixtureName), merge(`{"status":{"phase":"Stable"}}`))
		}},
		{"release-deletion.countersign.dev", theRelease, func(ctx context.Context, c client.Client) error {
			return c.Patch(ctx, named(&v1alpha1.Release{}, fixtureName),
				merge(`{"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"none","uid":"none"}]}}`))
		}},
		{"service-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			svc := exampleService()
			svc.Labels = marks()
			return c.Create(ctx, svc)
		}},
		{"selector-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			svc := exampleService()
			svc.Spec.Selector = marks()
			return c.Create(ctx, svc)
		}},
		{"endpointslice-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			slice := exampleSlice()
			slice.Labels[v1alpha1.ReleaseLabel] = fixtureName
			return c.Create(ctx, slice)
		}},
		{"foreign-endpoints.countersign.dev", theIndex, func(ctx context.Context, c client.Client) error {
			return c.Create(ctx, exampleSlice())
		}},
		{"workload-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			return c.Create(ctx, exampleDeployment(attemptName))
		}},
		{"scale-guard.countersign.dev", theDeployment | theIndex, func(ctx context.Context, c client.Client) error {
			return c.SubResource("scale").Patch(ctx, named(&appsv1.Deployment{}, fixtureName), merge(`{"spec":{"replicas":1}}`))
		}},
		{"pod-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			return c.Create(ctx, examplePod())
		}},
		{"binding-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			binding := named(&corev1.Binding{}, attemptName)
			binding.Labels, binding.Target = marks(), corev1.ObjectReference{Kind: "Node", Name: "none"}
			return c.Create(ctx, binding)
		}},
		{"job-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			return c.Create(ctx, exampleJob())
		}},
		{"config-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			copied := named(&corev1.ConfigMap{}, attemptName)
			copied.Labels = marks()
			return c.Create(ctx, copied)
		}},
		{"keys-guard.countersign.dev", 0, func(ctx context.Context, c client.Client) error {
			return c.Create(ctx, named(&corev1.ConfigMap{}, keys.ConfigMapName))
		}},
	}
}

// notReady is part of the error from an API server that has not loaded its policies yet.
const notReady = "not yet ready to handle request"

// refused reports whether the API server refused the request itself, and not because it is
// overloaded.
func refused(err error) bool {
	return (apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsNotFound(err)) && !strings.Contains(err.Error(), notReady)
}

var (
	// ours matches the refusals that the installation of Countersign causes: by its policies, by its
	// webhook, or for lack of its roles or its namespace.
	ours = regexp.MustCompile(`(ValidatingAdmissionPolicy '|webhook ")[a-z-]+\.countersign\.dev['"]|User "[^"]+" cannot |because it is being terminated`)
	// admission matches refusals by policies and webhooks, which can have any status code.
	admission = regexp.MustCompile(`denied (the )?request|failed calling webhook`)
)

// errOtherRule means that another rule of the cluster refused a test, such as a list of allowed registries.
// That says nothing against the guard. The comparison of the configuration still finds a missing or
// weakened policy.
var errOtherRule = errors.New("another rule of the cluster refuses the test")

// byOtherRule reports whether a rule that is not Countersign's refused the request.
//
//guard:i1
func byOtherRule(err error) bool {
	return err != nil && !ours.MatchString(err.Error()) && (refused(err) && !apierrors.IsNotFound(err) || admission.MatchString(err.Error()))
}

// run returns nil if the policy refused the request. It is a fault if another part of Countersign
// refuses it first.
func (p probe) run(ctx context.Context, c client.Client) error {
	err := p.try(ctx, c)
	switch {
	case err == nil:
		return faultf("ValidatingAdmissionPolicy %s allowed a forbidden request. %s", p.policy, policy.Replace("ValidatingAdmissionPolicy", p.policy))
	case refused(err) && strings.Contains(err.Error(), "ValidatingAdmissionPolicy '"+p.policy+"' with binding"):
		return nil
	case byOtherRule(err):
		return fmt.Errorf("%w: %w", errOtherRule, err)
	case refused(err):
		return faultf("ValidatingAdmissionPolicy %s cannot be tested: %w", p.policy, err)
	}
	return err
}

func merge(patch string) client.Patch { return client.RawPatch(types.MergePatchType, []byte(patch)) }

// named sets the name of an object, and the namespace of the self-test.
func named[T client.Object](o T, name string) T {
	o.SetNamespace(Namespace)
	o.SetName(name)
	return o
}

// marks returns the labels of the fixture.
func marks() map[string]string { return map[string]string{v1alpha1.ReleaseLabel: fixtureName} }

func exampleRelease(name string) *v1alpha1.Release {
	rel := named(&v1alpha1.Release{}, name)
	rel.Spec.Services = []v1alpha1.ServiceRef{{Name: fixtureName}}
	rel.Spec.Template = exampleTemplate(map[string]string{"app": fixtureName})
	return rel
}

// exampleIndex is the same index that the operator creates for the fixture.
func exampleIndex() *v1alpha1.ReleaseIndex {
	index := named(&v1alpha1.ReleaseIndex{}, v1alpha1.IndexName)
	index.Releases = map[string]bool{fixtureName: true}
	index.Services = map[string]string{fixtureName: fixtureName, fixtureName + "-preview": fixtureName}
	return index
}

func exampleTemplate(labels map[string]string) corev1.PodTemplateSpec {
	return corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: examplePodSpec()}
}

// examplePodSpec meets common policies, so that no other policy of the cluster refuses it.
func examplePodSpec() corev1.PodSpec {
	return corev1.PodSpec{
		ServiceAccountName: Account, AutomountServiceAccountToken: new(false),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot: new(true), RunAsUser: new(int64(65532)),
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{{
			Name: "none", Image: "countersign.invalid/none@sha256:" + strings.Repeat("0", 64),
			SecurityContext: &corev1.SecurityContext{
				AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
				Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			},
		}},
	}
}

func examplePod() *corev1.Pod {
	pod := named(&corev1.Pod{}, attemptName)
	pod.Labels, pod.Spec = marks(), examplePodSpec()
	return pod
}

func exampleJob() *batchv1.Job {
	job := named(&batchv1.Job{}, attemptName)
	job.Labels = marks()
	job.Spec.Template = exampleTemplate(map[string]string{"app": fixtureName})
	job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	return job
}

func exampleDeployment(name string) *appsv1.Deployment {
	d := named(&appsv1.Deployment{}, name)
	d.Labels = marks()
	d.Spec.Replicas = new(int32(0))
	d.Spec.Selector = &metav1.LabelSelector{MatchLabels: marks()}
	d.Spec.Template = exampleTemplate(marks())
	return d
}

func exampleService() *corev1.Service {
	svc := named(&corev1.Service{}, attemptName)
	svc.Spec.Ports = []corev1.ServicePort{{Port: 80}}
	return svc
}

func exampleSlice() *discoveryv1.EndpointSlice {
	slice := named(&discoveryv1.EndpointSlice{}, attemptName)
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: fixtureName}
	slice.AddressType = discoveryv1.AddressTypeIPv4
	slice.Endpoints = []discoveryv1.Endpoint{}
	return slice
}
