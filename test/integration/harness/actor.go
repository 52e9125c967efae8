// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"testing"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
)

// Actor is a user who sends requests.
type Actor struct {
	Name   string
	Config *rest.Config
	Client dynamic.Interface
}

func newActor(t framework.T, name string, config *rest.Config) *Actor {
	t.Helper()
	config.WarningHandler = rest.NoWarnings{}
	client, err := dynamic.NewForConfig(config)
	framework.Must(t, err)
	return &Actor{Name: name, Config: config, Client: client}
}

// Hear sets a handler for the API server's warnings.
func (a *Actor) Hear(t testing.TB, handler rest.WarningHandler) {
	t.Helper()
	config := rest.CopyConfig(a.Config)
	config.WarningHandler = handler
	client, err := dynamic.NewForConfig(config)
	framework.Must(t, err)
	a.Config = config
	a.Client = client
}

// As returns a user of identity.People, or admin.
func (plane *ControlPlane) As(t framework.T, name string) *Actor {
	t.Helper()
	config := plane.Server.Config(t, name)
	return newActor(t, name, config)
}

// AsAccount returns a ServiceAccount with its own token.
func (plane *ControlPlane) AsAccount(t testing.TB, namespace, name string) *Actor {
	t.Helper()
	config, err := plane.Server.Plane.ServiceAccountConfig(framework.Context(), namespace, name)
	framework.Must(t, err)
	return newActor(t, "system:serviceaccount:"+namespace+":"+name, config)
}

// Impersonating returns a user who impersonates another one.
func (plane *ControlPlane) Impersonating(t testing.TB, name string, other rest.ImpersonationConfig) *Actor {
	t.Helper()
	config := plane.Server.Config(t, name)
	config.Impersonate = other
	return newActor(t, name+" as "+other.UserName, config)
}
