// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"testing"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
)

// actor is a user who sends requests.
type actor struct {
	name   string
	config *rest.Config
	client dynamic.Interface
}

func newActor(t framework.T, name string, config *rest.Config) *actor {
	t.Helper()
	config.WarningHandler = rest.NoWarnings{}
	client, err := dynamic.NewForConfig(config)
	framework.Must(t, err)
	return &actor{name: name, config: config, client: client}
}

// hear sets a handler for the API server's warnings.
func (a *actor) hear(t testing.TB, handler rest.WarningHandler) {
	t.Helper()
	config := rest.CopyConfig(a.config)
	config.WarningHandler = handler
	client, err := dynamic.NewForConfig(config)
	framework.Must(t, err)
	a.config = config
	a.client = client
}

// as returns a user of identity.People, or admin.
func (plane *controlPlane) as(t framework.T, name string) *actor {
	t.Helper()
	config := plane.cluster.Config(t, name)
	return newActor(t, name, config)
}

// asAccount returns a ServiceAccount with its own token.
func (plane *controlPlane) asAccount(t testing.TB, namespace, name string) *actor {
	t.Helper()
	config, err := plane.cluster.Plane.ServiceAccountConfig(framework.Context(), namespace, name)
	framework.Must(t, err)
	return newActor(t, "system:serviceaccount:"+namespace+":"+name, config)
}

// impersonating returns a user who impersonates another one.
func (plane *controlPlane) impersonating(t testing.TB, name string, other rest.ImpersonationConfig) *actor {
	t.Helper()
	config := plane.cluster.Config(t, name)
	config.Impersonate = other
	return newActor(t, name+" as "+other.UserName, config)
}
