// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Countersign is a Kubernetes operator for blue/green releases with approvals. This binary
// contains both of its parts:
//
//   - The operator reconciles Releases, and manages the keys of the webhook.
//   - The admission webhook records who changed a Release, and signs votes.
//
// A normal installation runs them as two Deployments with separate ServiceAccounts. The flags
// --controller and --webhook select the parts of a process.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/caches"
	"github.com/countersign/countersign/controllers/identity"
	"github.com/countersign/countersign/controllers/serve"
	"github.com/countersign/countersign/controllers/telemetry"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
)

// These objects are shared by all replicas of the operator and the webhook.
const (
	leaseName            = "countersign-operator"
	certificateSecret    = "countersign-webhook-certificate"
	webhookConfiguration = "countersign"
	webhookService       = "countersign-webhook"
	operatorAccount      = "countersign-operator"
)

type options struct {
	controller, webhook                                               bool
	namespace, metricsAddress, healthAddress, webhookHost, webhookURL string
	clientCA, leaderIdentity, logins, pprofAddress, webURL            string
	people, programs                                                  string
	webhookPort, workers                                              int
	leaderElect, metricsSecure                                        bool
	qps                                                               float64
	keyOverlap, keyAge                                                time.Duration
	tracesEndpoint                                                    string
	notifyURL, notifyKeyFile, notifyCAFile, notifyReasons             string
	notifyRetryFor                                                    time.Duration
}

func main() {
	o, flags := options{}, flag.CommandLine
	flags.BoolVar(&o.controller, "controller", true, "reconcile Releases, manage keys and certificates, and test the approval gate; requires the ServiceAccount countersign-operator")
	flags.BoolVar(&o.webhook, "webhook", true, "serve the admission webhook; with --controller=false, the ServiceAccount countersign-webhook is sufficient")
	flags.StringVar(&o.namespace, "namespace", "countersign-system", "namespace of the operator, where its keys and its lease are")
	flags.StringVar(&o.metricsAddress, "metrics-bind-address", "0", "address for metrics, such as :8443; 0 disables them")
	flags.BoolVar(&o.metricsSecure, "metrics-secure", true, "serve metrics over TLS, and only to clients that RBAC allows to get the URL /metrics. The ServiceAccount of this process must be allowed to create TokenReviews and SubjectAccessReviews")
	flags.StringVar(&o.healthAddress, "health-probe-bind-address", ":8081", "address for /healthz and /readyz; 0 disables them")
	flags.StringVar(&o.pprofAddress, "pprof-bind-address", "", "address for Go profiles, which need no login, such as 127.0.0.1:6060; empty disables them")
	flags.StringVar(&o.webhookHost, "webhook-bind-host", "", "address on which the webhook listens; empty means all addresses")
	flags.IntVar(&o.webhookPort, "webhook-port", 9443, "port on which the webhook listens")
	flags.StringVar(&o.webhookURL, "webhook-url", "", "base URL of the webhook for the API server when the operator runs outside the cluster, such as https://127.0.0.1:9443; empty means the Service of the webhook")
	flags.StringVar(&o.clientCA, "webhook-client-ca", "", "file with the CA of the client certificates that webhook callers must present. First configure the API server to present one (kubeConfigFile in its AdmissionConfiguration); empty allows all callers")
	flags.StringVar(&o.logins, "logins", identity.DefaultLogins, "entries in the extra information of a user that prove a personal login, with the beginning of their values; the admission policies must have the same list (docs/identity.md)")
	flags.StringVar(&o.people, "people", identity.DefaultPeople, "regular expression for the whole usernames of people; all other users are programs; the admission policies must have the same (docs/identity.md)")
	flags.StringVar(&o.programs, "programs", "", "regular expression for the whole usernames of programs that --people also matches; the admission policies must have the same")
	flags.Func("web-url", "address of the web pages, such as https://countersign.example.com; statuses, events and notifications link to it", func(text string) (err error) {
		o.webURL, err = v1alpha1.ParseSite(text)
		return err
	})
	flags.IntVar(&o.workers, "workers", 32, "number of Releases to reconcile at the same time; one namespace can use as many as it leaves free")
	flags.BoolVar(&o.leaderElect, "leader-elect", true, "let only one replica reconcile Releases; all replicas serve the webhook")
	flags.StringVar(&o.leaderIdentity, "leader-identity", "", "name of this process in the leader election, which must be unique. With a stable name, such as that of the Pod, a restarted container becomes the leader again without waiting for its lease to expire. Empty means a new name for each process")
	flags.Float64Var(&o.qps, "kube-api-qps", 200, "maximum number of API requests per second of this process; bursts can be twice as large")
	flags.DurationVar(&o.keyOverlap, "key-overlap", 7*24*time.Hour, "how long the previous receipt key is trusted after a rotation; set it to the longest validFor of your policies")
	flags.DurationVar(&o.keyAge, "key-age", 90*24*time.Hour, "age at which the receipt key is replaced; 0 means never")
	flags.StringVar(&o.tracesEndpoint, "traces-endpoint", "", "URL of an OTLP collector that receives a trace for each release, such as http://collector:4318/v1/traces; the environment variables OTEL_EXPORTER_OTLP_* set other options; empty disables traces")
	flags.StringVar(&o.notifyURL, "notify-url", "", "URL that receives the events of Releases as CloudEvents, such as https://hooks.example.com/countersign; empty disables notifications")
	flags.StringVar(&o.notifyKeyFile, "notify-key-file", "", "file with the key that signs notifications: whsec_ followed by at least 24 random bytes in base64. To rotate the key, add the new one on a line of its own; no restart is needed")
	flags.StringVar(&o.notifyCAFile, "notify-ca-file", "", "file with the CA certificates for the endpoint of notifications; empty means the system's CA certificates")
	flags.StringVar(&o.notifyReasons, "notify-reasons", "", "comma-separated reasons of the events to send, such as RolledBack,ReleaseHalted; empty means all")
	flags.DurationVar(&o.notifyRetryFor, "notify-retry-for", 15*time.Minute, "how long to retry a notification before it is dropped")
	serve.Main(flags, func(ctx context.Context) error { return run(ctx, o) })
}

// process is what the operator and the webhook have in common.
type process struct {
	options options
	config  *rest.Config
	scheme  *runtime.Scheme
	// direct reads from and writes to the API server without a cache.
	direct client.Client
	mgr    ctrl.Manager
	// ready contains the checks of /readyz.
	ready map[string]healthz.Checker
	// cluster identifies the cluster: it is the UID of namespace kube-system.
	cluster string
	// logins are the proofs of a personal login.
	logins identity.Logins
	// people says which users are people.
	people identity.Rule
	// last contains functions that run after the manager has stopped and released its lease.
	last []func(context.Context) error
}

// lastLimit is the time limit for process.last.
const lastLimit = 3 * time.Second

func run(ctx context.Context, o options) error {
	if !o.controller && !o.webhook {
		return errors.New("nothing to run; set --controller, --webhook or both")
	}
	p := process{options: o, scheme: runtime.NewScheme(), ready: map[string]healthz.Checker{}}
	utilruntime.Must(clientgoscheme.AddToScheme(p.scheme))
	utilruntime.Must(v1alpha1.AddToScheme(p.scheme))
	var err error
	if p.logins, err = identity.ParseLogins(o.logins); err != nil {
		return err
	}
	if p.people, err = identity.ParseRule(o.people, o.programs); err != nil {
		return err
	}
	if p.config, err = ctrl.GetConfig(); err != nil {
		return fmt.Errorf("find the cluster: %w; set KUBECONFIG or --kubeconfig", err)
	}
	p.config.UserAgent = "countersign" // the name in metadata.managedFields
	p.config.DisableCompression = true // in a cluster, CPU costs more than bandwidth
	p.config.QPS, p.config.Burst = float32(o.qps), int(2*o.qps)
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	p.config.Wrap(func(next http.RoundTripper) http.RoundTripper { return caches.RestoreDetector{Next: next, Stop: stop} })
	if p.direct, err = client.New(p.config, client.Options{Scheme: p.scheme}); err != nil {
		return fmt.Errorf("connect to the cluster: %w", err)
	}
	if p.cluster, err = clusterID(ctx, p.direct); err != nil {
		return err
	}
	certificates, err := p.certificates(ctx)
	if err != nil {
		return err
	}
	if p.mgr, err = p.manager(certificates); err != nil {
		return err
	}
	ctrlmetrics.Registry.MustRegister(telemetry.BuildInfo())
	if o.controller {
		if err := p.setUpOperator(ctx); err != nil {
			return err
		}
	}
	if o.webhook {
		if err := p.setUpWebhook(ctx, certificates); err != nil {
			return err
		}
	}
	if err := errors.Join(p.mgr.Add(certificates), p.setUpServers(certificates)); err != nil {
		return fmt.Errorf("set up the process: %w", err)
	}
	err = p.mgr.Start(ctx)
	if cause := context.Cause(ctx); errors.Is(cause, caches.ErrRestored) {
		err = cause
	}
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastLimit)
	defer cancel()
	for _, last := range p.last {
		if err := last(bounded); err != nil {
			p.mgr.GetLogger().Info("Some notifications or traces were not sent before the process stopped", "error", err.Error())
		}
	}
	return err
}

// clusterID returns the UID of namespace kube-system. It is part of each digest and receipt, so
// that they are not valid in another cluster.
func clusterID(ctx context.Context, c client.Client) (string, error) {
	var ns corev1.Namespace
	if err := c.Get(ctx, client.ObjectKey{Name: "kube-system"}, &ns); err != nil {
		return "", fmt.Errorf("read the id of the cluster from namespace kube-system: %w", err)
	}
	return string(ns.UID), nil
}

// operatorUser is the name of the operator's ServiceAccount as a user.
func (o options) operatorUser() string {
	return "system:serviceaccount:" + o.namespace + ":" + operatorAccount
}
