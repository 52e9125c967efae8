// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/config/policy"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// attemptName is the name of the objects that the self-test tries to create.
const attemptName = "attempt"

// forgeVote tries to create a Release with a vote.
func (t *Tester) forgeVote(ctx context.Context) error {
	rel := exampleRelease()
	rel.Annotations = map[string]string{v1alpha2.VotePrefix + "probe": "sha256:" + strings.Repeat("0", 64)}
	return expectDenialBy(guardVotes, t.Probe.Create(ctx, rel))
}

// addEndpoints tries to add endpoints to a Service that the ReleaseIndex lists.
func (t *Tester) addEndpoints(ctx context.Context) error {
	slice := inProbeNamespace(&discoveryv1.EndpointSlice{AddressType: discoveryv1.AddressTypeIPv4}, attemptName)
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: v1alpha2.ProbeService}
	return expectDenialBy(guardEndpoints, t.Probe.Create(ctx, slice))
}

// ensureIndex creates the ReleaseIndex for addEndpoints. Package releaseindex then maintains it.
func (t *Tester) ensureIndex(ctx context.Context) error {
	index := inProbeNamespace(&v1alpha2.ReleaseIndex{}, v1alpha2.IndexName)
	err := t.Cache.Get(ctx, client.ObjectKeyFromObject(index), index)
	if apierrors.IsNotFound(err) {
		index.Services = map[string]string{v1alpha2.ProbeService: v1alpha2.ProbeService}
		err = client.IgnoreAlreadyExists(t.Operator.Create(ctx, index))
	}
	return classifyError(err, "the ReleaseIndex of the self-test")
}

// notReady is part of the error from an API server that has not loaded its policies yet.
const notReady = "not yet ready to handle request"

// isDenial reports whether the API server rejected the request itself, and not because it is overloaded.
func isDenial(err error) bool {
	hasDenialStatus := apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsNotFound(err)
	return hasDenialStatus && !strings.Contains(err.Error(), notReady)
}

var (
	// ownDenial matches the denials that the Countersign installation causes: by its policies, by its webhook,
	// or for lack of its roles or its namespace.
	ownDenial = regexp.MustCompile(`(ValidatingAdmissionPolicy '|webhook ")[a-z-]+\.countersign\.dev['"]` +
		`|User "[^"]+" cannot ` +
		`|because it is being terminated`)
	// admissionDenial matches denials by policies and webhooks, which can have any status code.
	admissionDenial = regexp.MustCompile(`denied (the )?request|failed calling webhook`)
)

// errOtherRule means that another admission rule denied a test, such as a list of allowed registries. That
// says nothing against the guard. The comparison of the configuration still finds a missing or weakened
// policy.
var errOtherRule = errors.New("another admission rule denies the test")

// isDenialByOtherRule reports whether a rule that is not Countersign's denied the request.
func isDenialByOtherRule(err error) bool {
	if err == nil || ownDenial.MatchString(err.Error()) {
		return false
	}
	forbiddenOrInvalid := isDenial(err) && !apierrors.IsNotFound(err)
	return forbiddenOrInvalid || admissionDenial.MatchString(err.Error())
}

// classifyError says what the error of a request proves: nothing, or a fault of the installation.
func classifyError(err error, request string) error {
	switch {
	case isDenialByOtherRule(err):
		return fmt.Errorf("%w: %w", errOtherRule, err)
	case isDenial(err):
		return newFault("the API server rejected %s: %w", request, err)
	}
	return err
}

// expectDenialBy returns nil if this policy denied the request. It is a fault if another part of Countersign
// denies the request first.
func expectDenialBy(name string, answer error) error {
	switch {
	case answer == nil:
		return newFault("ValidatingAdmissionPolicy %s allowed a forbidden request. %s",
			name, policy.ReplaceAdvice("ValidatingAdmissionPolicy", name))
	case isDenial(answer) && strings.Contains(answer.Error(), "ValidatingAdmissionPolicy '"+name+"' with binding"):
		return nil
	}
	return classifyError(answer, "the test for another reason")
}

// inProbeNamespace sets the name of an object, and the namespace of the self-test.
func inProbeNamespace[T client.Object](o T, name string) T {
	o.SetNamespace(v1alpha2.ProbeNamespace)
	o.SetName(name)
	return o
}

func exampleRelease() *v1alpha2.Release {
	rel := inProbeNamespace(&v1alpha2.Release{}, attemptName)
	rel.Spec.Services = []v1alpha2.ServiceRef{{Name: v1alpha2.ProbeService}}
	rel.Spec.Template.Labels = map[string]string{"app": attemptName}
	rel.Spec.Template.Spec.Containers = []corev1.Container{{
		Name:  "none",
		Image: "countersign.invalid/none@sha256:" + strings.Repeat("0", 64),
	}}
	return rel
}
