// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/countersign/countersign/config/policy"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// The scenes in testdata are objects that a real operator left in an API server. To record
// them again, run: go -C test test ./integration/clients -run TestPlugin -args -record=DIRECTORY.
var update = flag.Bool("update", false, "update the golden files instead of comparing with them")

// scene returns the objects of a recorded cluster, and an approval gate.
func scene(t *testing.T, name string) []client.Object {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("testdata", name+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	return append(decode(t, raw), gate(t)...)
}

// passedSelfTest returns the ReleaseIndex in which the operator stores the result of the self-test.
func passedSelfTest() *v1alpha2.ReleaseIndex {
	return &v1alpha2.ReleaseIndex{Namespace: v1alpha2.ProbeNamespace, Name: v1alpha2.IndexName, Annotations: map[string]string{
		v1alpha2.SelfTestAnnotation: v1alpha2.SelfTestPassed, v1alpha2.SelfTestMessageAnnotation: "all parts of the approval gate passed the self-test",
	}}
}

// gate returns the admission policies of this version, the result of the self-test, and the Deployments of the operator.
func gate(t *testing.T) (objects []client.Object) {
	t.Helper()
	entries, err := policy.Files.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	var manifests [][]byte
	for _, e := range entries {
		raw, err := policy.Files.ReadFile(e.Name())
		if err != nil {
			t.Fatal(err)
		}
		manifests = append(manifests, raw)
	}
	for _, raw := range manifests {
		if !bytes.Contains(raw, []byte("kind: Kustomization")) && bytes.Contains(raw, []byte("\nkind: ")) {
			objects = append(objects, decode(t, raw)...)
		}
	}
	system := func(name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: "countersign-system", Name: name}
	}
	objects = append(objects, passedSelfTest())
	for _, name := range []string{"countersign-operator", "countersign-webhook"} {
		objects = append(objects, &appsv1.Deployment{ObjectMeta: system(name), Status: appsv1.DeploymentStatus{AvailableReplicas: 1}})
	}
	return objects
}

func decode(t *testing.T, raw []byte) (objects []client.Object) {
	t.Helper()
	decoder := serializer.NewCodecFactory(session.Scheme()).UniversalDeserializer()
	for _, document := range strings.Split(string(raw), "\n---\n") {
		document = strings.TrimPrefix(document, "---\n")
		o, _, err := decoder.Decode([]byte(document), nil, nil)
		if err != nil {
			t.Fatalf("%v in\n%s", err, document)
		}
		objects = append(objects, o.(client.Object))
	}
	return objects
}

// terminal runs commands as a person.
type terminal struct {
	client client.WithWatch
	person view.Person
	now    time.Time
	// asks is true if the plugin can ask the person to confirm.
	asks bool
}

var bob = view.Person{
	User: "bob@example.com", Groups: []string{"security", "system:authenticated"},
	Extra: map[string]authenticationv1.ExtraValue{identity.CredentialID: {"JTI=1"}},
}

func sit(t *testing.T, objects []client.Object) *terminal {
	t.Helper()
	out := &terminal{person: bob}
	var given []runtime.Object
	for _, o := range objects {
		given = append(given, o)
		if rel, is := o.(*v1alpha2.Release); is && rel.Status.Candidate != nil {
			out.now = rel.Status.Candidate.StartTime.Add(time.Minute)
		}
	}
	out.client = fake.NewClientBuilder().WithScheme(session.Scheme()).WithRuntimeObjects(given...).WithInterceptorFuncs(interceptor.Funcs{Create: createAllowed}).Build()
	return out
}

// createAllowed answers the question whether RBAC allows a request.
func createAllowed(ctx context.Context, c client.WithWatch, o client.Object, options ...client.CreateOption) error {
	if review, is := o.(*authorizationv1.SelfSubjectAccessReview); is {
		review.Status.Allowed = true
		return nil
	}
	return c.Create(ctx, o, options...)
}

// run returns the output of both streams.
func (s *terminal) run(input io.Reader, args ...string) (string, error) {
	var out bytes.Buffer
	err := s.runTo(context.Background(), &out, input, args...)
	return out.String(), err
}

func (s *terminal) runTo(ctx context.Context, out io.Writer, input io.Reader, args ...string) error {
	streams := genericiooptions.IOStreams{In: input, Out: out, ErrOut: out}
	root := command.New(streams, command.Terminal{Interactive: s.asks}, func(string) (*session.Session, error) {
		return &session.Session{
			Client: s.client, Namespace: "shop", Now: func() time.Time { return s.now },
			WhoAmI:   func(context.Context) (*view.Person, error) { return &s.person, nil },
			Discover: func(context.Context) (view.Server, error) { return view.Server{HasCountersign: true}, nil },
		}, nil
	})
	root.SetArgs(args)
	return root.ExecuteContext(ctx)
}

func TestGolden(t *testing.T) {
	for _, name := range []string{"waiting", "vetoed", "gate-broken", "rolled-back"} {
		for _, verb := range []string{"status", "diff", "doctor", "history"} {
			t.Run(name+" "+verb, func(t *testing.T) {
				got, err := sitAt(t, name, nil).run(nil, verb, "shop")
				if err != nil && (verb != "doctor" || !errors.Is(err, command.ErrBroken)) {
					t.Fatal(err)
				}
				if broken := verb == "doctor" && name == "gate-broken"; broken != (err != nil) {
					t.Errorf("doctor ends with %v", err)
				}
				compare(t, name+"."+verb+".txt", got)
			})
		}
		t.Run(name+" status -o wide", func(t *testing.T) {
			got, err := sitAt(t, name, nil).run(nil, "status", "shop", "-o", "wide")
			if err != nil {
				t.Fatal(err)
			}
			compare(t, name+".status.wide", got)
		})
	}
	for _, form := range []string{"json", "yaml"} {
		t.Run("status -o "+form, func(t *testing.T) {
			got, err := sit(t, scene(t, "waiting")).run(nil, "status", "shop", "-o", form)
			if err != nil {
				t.Fatal(err)
			}
			compare(t, "waiting.status."+form, got)
		})
	}
	t.Run("overview", func(t *testing.T) {
		got, err := sit(t, scene(t, "waiting")).run(nil, "status")
		if err != nil {
			t.Fatal(err)
		}
		compare(t, "waiting.overview.txt", got)
	})
	t.Run("policies", func(t *testing.T) {
		got, err := sit(t, scene(t, "waiting")).run(nil, "policies")
		if err != nil {
			t.Fatal(err)
		}
		compare(t, "waiting.policies.txt", got)
	})
}

// TestDocs compares the examples in docs/reference/plugin.md with the golden files.
func TestDocs(t *testing.T) {
	docs, err := os.ReadFile("../../docs/reference/plugin.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"waiting.status.txt", "waiting.diff.txt", "rolled-back.history.txt", "audit.list.txt"} {
		golden, err := os.ReadFile(filepath.Join("testdata", file))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(docs, golden) {
			t.Errorf("docs/reference/plugin.md does not contain testdata/%s", file)
		}
	}
}

func compare(t *testing.T, file, got string) {
	t.Helper()
	file = filepath.Join("testdata", file)
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("the output differs from %s. If you changed it on purpose, run: go test ./cmd/kubectl-countersign -update\n%s", file, got)
	}
}
