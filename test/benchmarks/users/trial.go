// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package users

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"text/template"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

const (
	// rate is the number of requests per second. Each opens a new connection.
	rate = 100
	// checkPeriod is the time between two checks in manifests.yaml.
	checkPeriod = 5 * time.Second
	// calm is how long a version has to answer all requests before the next step begins.
	calm = 2 * time.Second
	// givenUp is how long a trial waits for good answers after the fault.
	givenUp = time.Minute
)

//go:embed manifests.yaml
var manifestsText string
var manifests = template.Must(template.New("").Parse(manifestsText))

// scenario is a release of v2 that ends with a fault.
type scenario struct {
	id, image string
	// IsChart is true if the template is in a Deployment, and uses a ConfigMap.
	IsChart bool
	// keepsConnections adds a client that connects to v2, and keeps its connections.
	keepsConnections bool
	// fault is the path of the demo application that breaks a Pod.
	fault string
	// These rows get the results.
	gate, recovery, lost row
}

// trial plays one scenario with one tool. manifests.yaml uses the exported names.
type trial struct {
	scenario
	tool
	Namespace, Image string
	First            bool
	// faultAfter is the time from the promotion to the fault.
	faultAfter time.Duration
	// applyAfter delays the apply of v2.
	applyAfter time.Duration

	ctx      context.Context
	cluster  *local.Cluster
	dir      string
	progress io.Writer

	dev, person client.Client
	object      *unstructured.Unstructured
	trace       *load.TraceReader
	answers     answers
	// onOpen is the time from the fault to good answers on open connections, in seconds.
	onOpen float64
}

// measure plays the trial under traffic, and adds its figures to the results.
func (t *trial) measure(all results) error {
	if err := t.prepare(); err != nil {
		return fmt.Errorf("prepare v1: %w", err)
	}
	address, err := t.Address("shop")
	if err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(t.dir, t.Namespace+".jsonl"))
	if err != nil {
		return err
	}
	defer file.Close()
	t.trace = load.NewTraceReader(file)
	traffic, err := story.Send(t.cluster, t.dir, story.Traffic{
		Name: t.Namespace, URL: fmt.Sprintf("http://%s/", address), Rate: rate, Limit: load.MaxDuration, Trace: file.Name(),
	})
	if err != nil {
		return err
	}
	at, err := t.play()
	_, stopErr := traffic.Stop(context.WithoutCancel(t.ctx)) // waits for the open requests
	if err := errors.Join(err, stopErr, t.read()); err != nil {
		return err
	}
	figures, err := t.answers.figures(t.scenario, at)
	if err != nil {
		return err
	}
	if t.keepsConnections {
		figures[afterErrorsOnOpen] = t.onOpen
	}
	for _, r := range rows {
		if value, has := figures[r]; has {
			all.add(t.name, r, value)
			fmt.Fprintf(t.progress, "  %s: %s\n", r.title, r.show(value))
		}
	}
	if err := t.dev.Get(t.ctx, client.ObjectKeyFromObject(t.object), t.object); err != nil {
		return err
	}
	fmt.Fprintf(t.progress, "  %s\n", t.state())
	// This waits for the end of the deletion, whose requests would slow down the next trial.
	return framework.Kubectl(t.ctx, t.cluster, "delete", "namespace", t.Namespace, "--timeout=120s")
}

// prepare creates the namespace, and returns when v1 is stable.
func (t *trial) prepare() (err error) {
	if t.dev, err = t.client("dev"); err != nil {
		return err
	}
	if t.person, err = t.client(t.approver); err != nil {
		return err
	}
	var stage bytes.Buffer
	file := filepath.Join(t.dir, t.Namespace+".yaml")
	if err := errors.Join(manifests.ExecuteTemplate(&stage, "stage of "+t.kind, t), os.WriteFile(file, stage.Bytes(), 0o600)); err != nil {
		return err
	}
	if err := framework.Kubectl(t.ctx, t.cluster, "apply", "--server-side", "-f", file); err != nil {
		return err
	}
	if err := t.createService(); err != nil {
		return err
	}
	if _, err := t.apply(local.DemoImage("v1")); err != nil {
		return err
	}
	if t.gatesFirst {
		if err := t.await(t.atGate); err != nil {
			return err
		}
		if err := t.promote(t.ctx, t.person, t.object); err != nil {
			return err
		}
	}
	return t.await(t.stable)
}

// createService lets the developer create the Service once the policy applies. Otherwise its author would be unknown, which costs
// another approval.
func (t *trial) createService() error {
	if t.gatesFirst {
		err := framework.Kubectl(t.ctx, t.cluster, "wait", "--for=create", "releaseindex/releases", "-n", t.Namespace)
		if err != nil {
			return err
		}
	}
	var manifest bytes.Buffer
	if err := manifests.ExecuteTemplate(&manifest, "Service", t); err != nil {
		return err
	}
	service := &unstructured.Unstructured{}
	if err := yaml.Unmarshal(manifest.Bytes(), service); err != nil {
		return err
	}
	return t.dev.Create(t.ctx, service)
}

// play releases v2 and breaks it. It returns when each step began.
func (t *trial) play() (at moments, err error) {
	if err := t.serves("v1", time.Now(), story.Patience); err != nil {
		return at, err
	}
	time.Sleep(t.applyAfter)
	if at.applied, err = t.apply(t.image); err != nil {
		return at, err
	}
	if err := t.await(t.atGate); err != nil {
		return at, err
	}
	at.gate = time.Now()
	wasRepeated, err := t.analysisWasRepeated()
	if err != nil {
		return at, err
	}
	if wasRepeated {
		t.gate = gateAfterRetry
	}
	if err := t.serves("v1", at.gate, story.Patience); err != nil { // nobody approves in the same instant
		return at, err
	}
	at.promoted = time.Now()
	if err := t.promote(t.ctx, t.person, t.object); err != nil {
		return at, err
	}
	if err := t.serves("v2", at.promoted, story.Patience); err != nil {
		return at, err
	}
	var pods corev1.PodList
	if err := t.dev.List(t.ctx, &pods, client.InNamespace(t.Namespace)); err != nil {
		return at, err
	}
	if t.keepsConnections {
		finish, failed := t.openConnections()
		if failed != nil {
			return at, failed
		}
		defer func() { err = errors.Join(err, finish(at.broken)) }()
	}
	time.Sleep(time.Until(at.promoted.Add(t.faultAfter)))
	if t.recovery == afterFailover {
		if err := t.killLeader(); err != nil {
			return at, err
		}
	}
	at.broken = time.Now()
	for _, pod := range pods.Items {
		if slices.ContainsFunc(t.answers, func(r load.Record) bool { return r.Pod == pod.Name && r.Version == "v2" }) {
			if err := t.post(pod.Status.PodIP); err != nil {
				return at, err
			}
		}
	}
	_ = t.serves("v1", at.broken, givenUp) // the table shows it if the good answers never return
	return at, t.ctx.Err()
}

// Address returns the address of a Service, because the cluster has no DNS.
func (t *trial) Address(service string) (netip.Addr, error) {
	return t.cluster.ServiceAddress(t.ctx, service+"."+t.Namespace)
}

func (t *trial) client(user string) (client.Client, error) {
	config, err := t.cluster.Config(user)
	if err != nil {
		return nil, err
	}
	config.WarningHandler = rest.NoWarnings{}
	return client.New(config, client.Options{})
}

// apply applies a version as a developer, and returns when it sent the request.
func (t *trial) apply(image string) (time.Time, error) {
	t.Image, t.First = image, t.object == nil
	kinds := []string{t.kind}
	if t.IsChart {
		kinds = []string{"ConfigMap", "Deployment", t.kind}
	}
	var objects []*unstructured.Unstructured
	for _, kind := range kinds {
		var manifest bytes.Buffer
		t.object = &unstructured.Unstructured{}
		if err := errors.Join(manifests.ExecuteTemplate(&manifest, kind, t), yaml.Unmarshal(manifest.Bytes(), t.object)); err != nil {
			return time.Time{}, err
		}
		objects = append(objects, t.object)
	}
	sent := time.Now()
	for _, object := range objects {
		if err := t.dev.Apply(t.ctx, client.ApplyConfigurationFromUnstructured(object), client.FieldOwner("bench")); err != nil {
			return sent, err
		}
	}
	return sent, nil
}

// await waits until the newest spec is in a phase. The approver reads it, so that the promotion finds an open connection.
func (t *trial) await(phase string) error {
	err := framework.Until(t.ctx, story.Patience, func(ctx context.Context) error {
		if err := t.person.Get(ctx, client.ObjectKeyFromObject(t.object), t.object); err != nil {
			return err
		}
		observed, _, _ := unstructured.NestedFieldNoCopy(t.object.Object, "status", "observedGeneration") // a string in a Rollout
		if status(t.object, "phase") != phase || fmt.Sprint(observed) != fmt.Sprint(t.object.GetGeneration()) {
			return fmt.Errorf("its newest spec is not %s", phase)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", t.state(), err)
	}
	return nil
}

// state describes the Release or the Rollout, as it was last read.
func (t *trial) state() string {
	return fmt.Sprintf("the %s is %s (%s)", t.kind, status(t.object, "phase"), status(t.object, t.says))
}

// serves waits until a version gives good answers to all requests.
func (t *trial) serves(version string, since time.Time, limit time.Duration) error {
	return framework.Until(t.ctx, limit, func(context.Context) error {
		if err := t.read(); err != nil {
			return err
		}
		if _, steady := t.answers.since(since).steadyFrom(version); !steady {
			return fmt.Errorf("%s does not answer all requests", version)
		}
		return nil
	})
}

func (t *trial) read() error {
	more, err := t.trace.Next()
	t.answers = t.answers.with(more)
	return err
}

// post breaks the Pod with this address.
func (t *trial) post(address string) error {
	inside := &http.Client{Transport: &http.Transport{DialContext: t.cluster.DialContext, DisableKeepAlives: true}, Timeout: 5 * time.Second}
	response, err := inside.Post("http://"+address+":8080"+t.fault, "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("POST %s: %s", t.fault, response.Status)
	}
	return nil
}
