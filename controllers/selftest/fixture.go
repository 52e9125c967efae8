// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"context"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha1"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

const (
	// Namespace is the namespace of the self-test. It contains only the probe's ServiceAccount
	// and its targets. The operator ignores Releases there.
	Namespace = "countersign-probe"
	// Account is the ServiceAccount of the probe.
	Account = "countersign-probe"
	// User is the name of this ServiceAccount as a user.
	User = "system:serviceaccount:" + Namespace + ":" + Account

	// fixtureName is the name of the Release and the Deployment that the probe tries to change.
	fixtureName = "gate"
	// purpose tells the readers of kubectl get releases -A why the Release exists.
	purpose = "nothing: it tests the approval gate"
	// attemptName is the name of the objects that the probe tries to create.
	attemptName = "attempt"
)

// Fixture returns the Release that shows the events about the gate.
func Fixture() *v1alpha1.Release { return named(&v1alpha1.Release{}, fixtureName) }

// fixtures is a set of the objects that the probe tries to change.
type fixtures uint8

const (
	theRelease fixtures = 1 << iota
	theDeployment
	theIndex
)

// prepare creates the objects that the probe tries to change, and returns those that another rule of the
// cluster refuses. They have no finalizer: otherwise, nobody could delete the namespace after an
// uninstallation.
func (t *Tester) prepare(ctx context.Context) (lacking fixtures) {
	release := Fixture()
	errs := map[fixtures]error{
		theRelease:    t.ensure(ctx, exampleRelease(fixtureName), release),
		theDeployment: t.ensure(ctx, exampleDeployment(fixtureName), named(&appsv1.Deployment{}, fixtureName)),
		theIndex:      t.ensure(ctx, exampleIndex(), named(&v1alpha1.ReleaseIndex{}, v1alpha1.IndexName)),
	}
	if errs[theRelease] == nil && release.Status.WaitingFor != purpose {
		errs[theRelease] = t.Operator.Status().Patch(ctx, release, merge(`{"status":{"waitingFor":"`+purpose+`"}}`))
	}
	for fixture, err := range errs {
		if byOtherRule(err) {
			lacking |= fixture
		} else if err != nil {
			log.FromContext(ctx).Error(err, "Cannot prepare the namespace of the self-test. If it is missing, apply config/rbac",
				"namespace", Namespace)
		}
	}
	return lacking
}

func (t *Tester) ensure(ctx context.Context, want, have client.Object) error {
	err := t.Operator.Get(ctx, client.ObjectKeyFromObject(want), have)
	if apierrors.IsNotFound(err) {
		return client.IgnoreAlreadyExists(t.Operator.Create(ctx, want))
	}
	if err != nil {
		return err
	}
	// Earlier versions created it with a finalizer.
	if slices.Contains(have.GetFinalizers(), v1alpha1.Finalizer) {
		return client.IgnoreNotFound(t.Operator.Patch(ctx, have, merge(`{"metadata":{"finalizers":null}}`)))
	}
	if have.GetDeletionTimestamp() != nil {
		return fmt.Errorf("%s is being deleted", have.GetName())
	}
	return nil
}
