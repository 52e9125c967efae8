// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/config/policy"
	"github.com/countersign/countersign/controllers"
	"github.com/countersign/countersign/controllers/caches"
	"github.com/countersign/countersign/controllers/checks"
	"github.com/countersign/countersign/controllers/index"
	"github.com/countersign/countersign/controllers/keys"
	"github.com/countersign/countersign/controllers/notify"
	"github.com/countersign/countersign/controllers/process/certs"
	"github.com/countersign/countersign/controllers/receipt"
	"github.com/countersign/countersign/controllers/selftest"
	"github.com/countersign/countersign/controllers/telemetry"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
)

func (p *process) manager(certificates *certs.Certificates) (ctrl.Manager, error) {
	cached, err := caches.Options()
	if err != nil {
		return nil, err
	}
	lock, err := p.lock()
	if err != nil {
		return nil, err
	}
	var hooks webhook.Server
	if p.options.webhook {
		if hooks, err = p.webhookServer(certificates); err != nil {
			return nil, err
		}
	}
	mgr, err := ctrl.NewManager(p.config, ctrl.Options{
		Scheme: p.scheme, Cache: cached, PprofBindAddress: p.options.pprofAddress,
		Client:           client.Options{Cache: &client.CacheOptions{EnableReadYourWritesConsistency: new(true)}},
		Metrics:          metricsserver.Options{BindAddress: "0"}, // setUpServers has it
		LeaderElection:   p.options.leaderElect && p.options.controller,
		LeaderElectionID: leaseName, LeaderElectionNamespace: p.options.namespace,
		LeaderElectionResourceLockInterface: lock,
		RenewDeadline:                       new(renewDeadline),
		LeaderElectionReleaseOnCancel:       true,
		WebhookServer:                       hooks,
	})
	if err != nil {
		return nil, fmt.Errorf("set up the manager: %w", err)
	}
	return mgr, nil
}

// renewDeadline is how long the leader tries to renew its Lease before it stops.
const renewDeadline = 10 * time.Second

// lock returns the lease for the leader election, if this process has a stable name. Otherwise it
// returns nil, and the manager creates a lease with a random name for the process.
func (p *process) lock() (resourcelock.Interface, error) {
	if p.options.leaderIdentity == "" || !p.options.leaderElect || !p.options.controller {
		return nil, nil
	}
	return resourcelock.NewFromKubeconfig(resourcelock.LeasesResourceLock, p.options.namespace, leaseName,
		resourcelock.ResourceLockConfig{Identity: p.options.leaderIdentity}, p.config, renewDeadline)
}

func (p *process) setUpOperator(ctx context.Context) error {
	recorder := p.mgr.GetEventRecorder("countersign")
	verifier := receipt.NewVerifier()
	changed := make(chan event.GenericEvent, 1)
	judgeAgain := func() {
		select {
		case changed <- event.GenericEvent{Object: &v1alpha1.ApprovalPolicy{}}:
		default: // an event is already waiting
		}
	}
	ring := &keys.Ring{
		Client: p.direct, Live: p.direct, Namespace: p.options.namespace, Verifier: verifier, Now: time.Now,
		Overlap: p.options.keyOverlap, Age: p.options.keyAge, Changed: judgeAgain, Recorder: recorder,
	}
	if err := ring.Load(ctx); err != nil {
		// Continue: rollbacks need no keys, and promotions wait for them.
		p.mgr.GetLogger().Error(err, "Could not load the keys for receipts")
	}
	configKey, err := keys.EnsureConfigKey(ctx, p.direct, p.options.namespace)
	if err != nil {
		// Continue: only candidates that use Secrets need it, and they wait for it.
		p.mgr.GetLogger().Error(err, "Could not load the key for the hashes of Secrets")
	}
	tester, err := p.tester(ctx, ring)
	if err != nil {
		return err
	}
	tester.Recorder, tester.Changed = recorder, judgeAgain
	ctrlmetrics.Registry.MustRegister(slices.Concat(telemetry.Collectors(), selftest.Collectors(), checks.Collectors(), notify.Collectors())...)
	reporter := &telemetry.Reporter{Recorder: recorder, Log: p.mgr.GetLogger().WithName("release"), Now: time.Now}
	if p.options.tracesEndpoint != "" {
		if reporter.Traces, err = telemetry.NewTraces(ctx, p.options.tracesEndpoint, p.cluster, telemetry.Version()); err != nil {
			return err
		}
		p.last = append(p.last, reporter.Traces.Close)
	}
	if reporter.Notifier, err = p.notifier(); err != nil {
		return err
	}
	err = controllers.Setup(ctx, p.mgr, controllers.Options{
		Verifier: verifier, ConfigKey: configKey, Gate: tester, ReconcileAll: changed,
		Cluster: p.cluster, People: p.people, Workers: p.options.workers,
		Reporter: reporter, WebURL: p.options.webURL,
	})
	if err != nil {
		return fmt.Errorf("set up the controllers: %w", err)
	}
	synced, err := p.synced(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(p.mgr.Add(ring), p.mgr.Add(tester), index.Setup(p.mgr, caches.NewClient(p.mgr.GetClient(), p.direct))); err != nil {
		return fmt.Errorf("set up the operator: %w", err)
	}
	p.ready["trusted-keys"], p.ready["caches"] = ring.Check, synced
	return nil
}

// notifier sends events to --notify-url. It is nil if that is empty.
func (p *process) notifier() (telemetry.Notifier, error) {
	o := p.options
	if o.notifyURL == "" {
		return nil, nil
	}
	sender, err := notify.New(notify.Options{
		URL: o.notifyURL, KeyFile: o.notifyKeyFile, CAFile: o.notifyCAFile, RetryFor: o.notifyRetryFor,
		Reasons: strings.FieldsFunc(o.notifyReasons, func(r rune) bool { return r == ',' }),
		Cluster: p.cluster, Log: p.mgr.GetLogger().WithName("notify"), Now: time.Now,
	})
	if err != nil {
		return nil, fmt.Errorf("set up the notifications: %w", err)
	}
	p.last = append(p.last, sender.Close)
	return sender, p.mgr.Add(sender)
}

// synced returns a health check that fails until the cache has all Releases and policies.
func (p *process) synced(ctx context.Context) (func(*http.Request) error, error) {
	var informers []cache.Informer
	for _, kind := range []client.Object{&v1alpha1.Release{}, &v1alpha1.ApprovalPolicy{}} {
		informer, err := p.mgr.GetCache().GetInformer(ctx, kind, cache.BlockUntilSynced(false))
		if err != nil {
			return nil, fmt.Errorf("watch %T: %w", kind, err)
		}
		informers = append(informers, informer)
	}
	return func(*http.Request) error {
		for _, informer := range informers {
			if !informer.HasSynced() {
				return errors.New("the Releases and ApprovalPolicies are not read yet")
			}
		}
		return nil
	}, nil
}

// tester returns the self-test of the gate. It sends its requests as the user v1alpha1.ProbeUser, which
// the operator can impersonate.
func (p *process) tester(ctx context.Context, ring *keys.Ring) (*selftest.Tester, error) {
	variables := p.people.Variables()
	variables["logins"] = p.logins.String()
	manifests, err := policy.Read(p.options.operatorUser(), variables)
	if err != nil {
		return nil, err
	}
	config := rest.CopyConfig(p.config)
	config.Impersonate = rest.ImpersonationConfig{UserName: v1alpha1.ProbeUser}
	probe, err := client.New(config, client.Options{Scheme: p.scheme, DryRun: new(true)})
	if err != nil {
		return nil, fmt.Errorf("connect to the cluster as the probe: %w", err)
	}
	t := &selftest.Tester{
		Operator: p.direct, Probe: probe, Cache: p.mgr.GetClient(), Manifests: manifests,
		Verifier: ring.Verifier, Keys: ring.Verify,
		Cluster: p.cluster, SystemNamespace: p.options.namespace, OperatorUser: p.options.operatorUser(),
	}
	return t, p.watchConfiguration(ctx, t)
}

// watchConfiguration starts a self-test when somebody changes a policy or webhook.
func (p *process) watchConfiguration(ctx context.Context, t *selftest.Tester) error {
	for _, kind := range []client.Object{
		&admissionregistrationv1.ValidatingAdmissionPolicy{}, &admissionregistrationv1.ValidatingAdmissionPolicyBinding{},
		&admissionregistrationv1.MutatingWebhookConfiguration{},
	} {
		informer, err := p.mgr.GetCache().GetInformer(ctx, kind, cache.BlockUntilSynced(false))
		if err != nil {
			return fmt.Errorf("watch %T: %w", kind, err)
		}
		_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{
			AddFunc: func(any) { t.Kick() }, UpdateFunc: func(any, any) { t.Kick() }, DeleteFunc: func(any) { t.Kick() },
		})
		if err != nil {
			return fmt.Errorf("watch %T: %w", kind, err)
		}
	}
	return nil
}
