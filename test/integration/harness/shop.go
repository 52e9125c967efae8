// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"encoding/json"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// Shop is a [framework.App] whose users also have dynamic clients, for requests that the framework does not send.
type Shop struct {
	*framework.App
	*ControlPlane
	People map[string]*Actor
}

const ShopName = "shop"

// OpenShop creates a shop on the control plane of the test.
func OpenShop(t testing.TB) *Shop {
	t.Helper()
	plane := PlaneOf(t)
	return OpenShopIn(t, plane, plane.NewNamespace(t))
}

func OpenShopIn(t testing.TB, plane *ControlPlane, namespace string) *Shop {
	t.Helper()
	app := plane.Server.WithOwnUsers().NewApp(t, framework.AppOptions{
		Namespace:       namespace,
		NamespaceExists: true,
		WithoutService:  true,
		Defaults:        []framework.ReleaseOption{framework.WithReplicas(1)},
	})
	s := &Shop{App: app, ControlPlane: plane, People: map[string]*Actor{}}
	for _, name := range shopUsers {
		s.People[name] = plane.As(t, name)
	}
	s.AddActor(t, "mallory as alice", plane.Impersonating(t, "mallory", rest.ImpersonationConfig{
		UserName: Email("alice"), Groups: []string{"qa", "system:authenticated"},
	}))

	s.Apply(t, framework.Admin, &corev1.ServiceAccount{Namespace: namespace, Name: "bot"})
	bot := plane.AsAccount(t, namespace, "bot")
	s.AddActor(t, "bot", bot)
	s.Allow(t, namespace, "countersign-release-author", "group:developers", bot.Name)
	s.Allow(t, namespace, "countersign-release-approver", bot.Name)
	s.Allow(t, namespace, "edit", bot.Name)

	s.CreateAsDev(t, framework.Unstructured(t, framework.NewService(namespace, ShopName)))
	return s
}

// shopUsers are the users of the kubeconfig that each shop has.
var shopUsers = []string{"admin", "dev", "dana", "mallory", "alice", "bob", "carol", "erin"}

// AddActor adds or replaces a user of this shop only.
func (s *Shop) AddActor(t testing.TB, name string, user *Actor) {
	t.Helper()
	s.People[name] = user
	s.AddUser(t, name, user.Config)
}

// CaptureWarnings passes the API server's warnings for a user to a handler.
func (s *Shop) CaptureWarnings(t testing.TB, name string, handler rest.WarningHandler) {
	t.Helper()
	s.People[name].Hear(t, handler)
	s.AddUser(t, name, s.People[name].Config)
}

// CreateAsDev creates an object with dev as its known author. It does not give dev any rights.
func (s *Shop) CreateAsDev(t testing.TB, o *unstructured.Unstructured) {
	t.Helper()
	dev := s.Impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: Email("dev"), Groups: []string{"system:masters"}, Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=dev"}},
	})
	o.SetNamespace(s.Namespace)
	if _, err := dev.Of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "test", Force: true}); err != nil {
		t.Fatal(err)
	}
}

// AwaitDenial applies an object as a dry run until the webhook denies it. Use it for a denial that depends on other objects: the webhook
// admits the request if it cannot read them within a second.
func (s *Shop) AwaitDenial(t *testing.T, user string, o *unstructured.Unstructured, says ...string) {
	t.Helper()
	var denial error
	framework.Eventually(t, o.GetKind()+" "+o.GetName()+" is denied", func() error {
		options := metav1.ApplyOptions{FieldManager: "kubectl", Force: true, DryRun: DryRun}
		_, denial = s.People[user].Of(o).Apply(framework.Context(), o.GetName(), o, options)
		if denial == nil {
			return errors.New("it is admitted")
		}
		return nil
	})
	framework.ExpectDenied(t, o.GetKind()+" "+o.GetName(), denial, says...)
}

// ManifestInGit returns Release shop as it would be in Git. Unlike a typed Release, it can be made invalid.
func (s *Shop) ManifestInGit(t testing.TB, version string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	t.Helper()
	o := framework.Unstructured(t, s.Manifest(version))
	o.SetAnnotations(map[string]string{"example.com/team": "shop"})
	All(changes...)(o)
	return o
}

// WithEdits turns edits of a manifest's spec into an option of the framework.
func WithEdits(changes ...func(*unstructured.Unstructured)) framework.ReleaseOption {
	return func(spec *v1alpha2.ReleaseSpec) {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(spec)
		utilruntime.Must(err)
		manifest := &unstructured.Unstructured{Object: FieldsOf{"spec": content}}
		All(changes...)(manifest)
		edited, err := json.Marshal(manifest.Object["spec"])
		utilruntime.Must(err)
		*spec = v1alpha2.ReleaseSpec{}
		framework.WithSpec(string(edited))(spec)
	}
}

// Selector returns the color that the active Service selects.
func (s *Shop) Selector(t testing.TB) string {
	t.Helper()
	o, err := s.Admin.Resource("services", s.Namespace).Get(framework.Context(), ShopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	color, _, _ := unstructured.NestedString(o.Object, "spec", "selector", v1alpha2.ColorLabel)
	return color
}

// PodNames returns the Pods of a color that are not terminating.
func (s *Shop) PodNames(t *testing.T, color string) (names []string) {
	t.Helper()
	for _, pod := range s.Pods(t, client.MatchingLabels{v1alpha2.ColorLabel: color}) {
		names = append(names, pod.Name)
	}
	return names
}
