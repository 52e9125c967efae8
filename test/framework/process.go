// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	webhookmanifest "github.com/countersign/countersign/config/webhook"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/cluster/process"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"
)

// Process is the operator or the webhook as a process of this machine. It has the account and the
// arguments of its Deployment in config/manager, except for the addresses.
type Process struct {
	process.Spec
	// Memory is the limit of its container, in bytes.
	Memory int64
	// WebhookURL is where the API server calls the webhook, and Metrics is this process's address for metrics.
	WebhookURL, Metrics string

	health  string
	client  *http.Client
	running *process.Process
}

// Build builds the operator of this checkout into dir, and returns its path.
func Build(ctx context.Context, dir string) (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	binary := filepath.Join(dir, "countersign")
	return binary, build.Program(ctx, root, ".", binary)
}

// Prepare returns the two processes, before their start, and makes the API server call the webhook.
// The roles of config/rbac have to exist.
func Prepare(ctx context.Context, plane *local.ControlPlane, binary string) (operator, webhook *Process, err error) {
	return prepare(ctx, plane, plane.Dir(), binary, "install")
}

// TakeOver deletes an operator that Deploy installed, because it would act on the same Releases. It
// returns one process in the cluster's network that is operator and webhook, so that a test can kill both.
func TakeOver(ctx context.Context, c *local.Cluster, binary string) (*Process, error) {
	err := Kubectl(ctx, c, "delete", "deployment", Account, Webhook, "-n", Namespace, "--ignore-not-found", "--wait", "--cascade=foreground")
	if err != nil {
		return nil, err
	}
	// With the field manager of Deploy, the next Deploy removes the URL of this process again.
	p, _, err := prepare(ctx, c, filepath.Dir(binary), binary, "kubectl")
	if err != nil {
		return nil, err
	}
	p.Spec.Start, p.Args = c.Start, append(p.Args, "--webhook=true", "--leader-elect=false")
	return p, nil
}

func prepare(ctx context.Context, c Cluster, dir, binary, fieldManager string) (operator, webhook *Process, err error) {
	port, err := process.FreePort()
	if err != nil {
		return nil, nil, err
	}
	if operator, err = newProcess(ctx, c, dir, binary, "operator", port); err != nil {
		return nil, nil, err
	}
	if webhook, err = newProcess(ctx, c, dir, binary, "webhook", port); err != nil {
		return nil, nil, err
	}
	return operator, webhook, applyWebhook(ctx, c, webhook.WebhookURL, fieldManager)
}

func newProcess(ctx context.Context, c Cluster, dir, binary, name string, webhookPort int) (*Process, error) {
	as, err := readShipped(name + ".yaml")
	if err != nil {
		return nil, err
	}
	kubeconfig := filepath.Join(dir, name+".kubeconfig")
	admin, configErr := c.Config(identity.Admin)
	health, healthErr := process.FreePort()
	metrics, metricsErr := process.FreePort()
	if err := errors.Join(configErr, healthErr, metricsErr, WriteKubeconfig(ctx, c, Namespace, as.account, kubeconfig)); err != nil {
		return nil, err
	}
	p := &Process{
		Spec:   process.Spec{Name: name, Path: binary, Env: as.env, Log: filepath.Join(dir, "logs", name+".log")},
		Memory: as.memory, WebhookURL: fmt.Sprint("https://127.0.0.1:", webhookPort),
		Metrics: fmt.Sprint("127.0.0.1:", metrics), health: fmt.Sprint("127.0.0.1:", health),
		client: &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: admin.Dial}},
	}
	p.Args = append(as.args, "--kubeconfig="+kubeconfig, "--health-probe-bind-address="+p.health, "--metrics-bind-address="+p.Metrics,
		"--webhook-url="+p.WebhookURL, "--webhook-bind-host=127.0.0.1", fmt.Sprint("--webhook-port=", webhookPort))
	return p, nil
}

// WriteKubeconfig writes a kubeconfig with a new token of a ServiceAccount.
func WriteKubeconfig(ctx context.Context, c Cluster, namespace, account, file string) error {
	admin, err := c.Config(identity.Admin)
	if err != nil {
		return err
	}
	token, err := local.ServiceAccountToken(ctx, admin, namespace, account)
	if err != nil {
		return err
	}
	kubeconfig := identity.NewKubeconfig(admin.Host, admin.CAData)
	identity.AddToken(kubeconfig, account, token)
	return identity.WriteKubeconfig(kubeconfig, file)
}

// applyWebhook applies config/webhook with a URL instead of its Service.
func applyWebhook(ctx context.Context, c Cluster, url, fieldManager string) error {
	var configuration admissionregistrationv1.MutatingWebhookConfiguration
	if err := yaml.UnmarshalStrict(webhookmanifest.Configuration, &configuration); err != nil {
		return fmt.Errorf("read config/webhook: %w", err)
	}
	useURL(&configuration, url)
	manifest, err := yaml.Marshal(&configuration)
	if err != nil {
		return err
	}
	client, err := clientset(c)
	if err != nil {
		return err
	}
	_, err = client.AdmissionregistrationV1().MutatingWebhookConfigurations().Patch(ctx, configuration.Name, types.ApplyPatchType, manifest,
		metav1.PatchOptions{FieldManager: fieldManager, Force: new(true)})
	return err
}

// Start starts the process, also after it has ended. The additional arguments are only for this start.
func (p *Process) Start(more ...string) error {
	spec := p.Spec
	spec.Args = slices.Concat(spec.Args, more)
	started, err := process.Start(spec)
	p.running = cmp.Or(started, p.running)
	return err
}

// AwaitReady waits until the readiness probe succeeds.
func (p *Process) AwaitReady(ctx context.Context) error {
	var ended error
	err := Until(ctx, patience, func(ctx context.Context) error {
		select {
		case <-p.Done():
			ended = p.running.Err()
			return nil
		default:
			return p.Probe(ctx, "/readyz")
		}
	})
	if err != nil {
		return fmt.Errorf("%w\n%s", err, p.LogTail())
	}
	return ended
}

// Probe sends the request of a probe, such as /healthz.
func (p *Process) Probe(ctx context.Context, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.health+path, http.NoBody)
	if err != nil {
		return err
	}
	response, err := p.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s of the %s says %s", path, p.Name, response.Status)
	}
	return nil
}

// Stop ends the process, if it runs. Without a grace period, it kills the process as a crash would.
func (p *Process) Stop(grace time.Duration) {
	if p.running != nil {
		p.running.Stop(grace)
	}
}

// Done returns a channel that is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.running.Done() }

// Pid returns the process ID of the last start.
func (p *Process) Pid() int { return p.running.Pid() }

// LogTail returns the end of the log, to which each start appends.
func (p *Process) LogTail() string {
	raw, err := os.ReadFile(p.Log)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("the end of the %s's log:\n%s", p.Name, raw[max(0, len(raw)-6000):])
}

// useURL changes a configuration so that the API server calls the webhook at a URL, such as
// https://127.0.0.1:9443, instead of a Service.
func useURL(configuration *admissionregistrationv1.MutatingWebhookConfiguration, base string) {
	for i := range configuration.Webhooks {
		if c := &configuration.Webhooks[i].ClientConfig; c.Service != nil {
			c.URL, c.Service = new(strings.TrimSuffix(base, "/")+*cmp.Or(c.Service.Path, new(""))), nil
		}
	}
}
