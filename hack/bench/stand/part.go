// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package stand

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	webhookmanifest "github.com/countersign/countersign/config/webhook"
	"github.com/countersign/countersign/controllers/admission"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/hack/e2e/operator"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"sigs.k8s.io/yaml"
)

// The kubelet's defaults, and the values of the probes in config/manager.
const (
	probeEvery    = 10 * time.Second
	probeTimeout  = time.Second
	probeFailures = 3
	firstBackOff  = 10 * time.Second
)

// Part is the operator or the webhook. Like the kubelet, it restarts the process when it ends or
// fails its liveness probe.
type Part struct {
	spec   process.Spec
	group  string // cgroup, or empty without a limit
	health string // address

	mu       sync.Mutex
	process  *process.Process
	restarts int
	cancel   context.CancelFunc
	ended    chan struct{}
}

func (s *Stand) startParts(ctx context.Context) error {
	s.say("starting the operator and the webhook")
	clean()
	port, err := process.FreePort()
	if err != nil {
		return err
	}
	url := fmt.Sprintf("https://127.0.0.1:%d", port)
	if err := s.configureWebhook(ctx, url); err != nil {
		return err
	}
	if s.Operator, err = s.start(ctx, "operator", operator.Account, "--webhook-url="+url); err != nil {
		return err
	}
	s.Webhook, err = s.start(ctx, "webhook", operator.Webhook, "--webhook-url="+url, "--webhook-bind-host=127.0.0.1", fmt.Sprintf("--webhook-port=%d", port))
	if err != nil {
		return err
	}
	for _, p := range []*Part{s.Operator, s.Webhook} {
		err := Until(ctx, patience, func(ctx context.Context) error { return p.ask(ctx, "/readyz") })
		if err != nil {
			return fmt.Errorf("wait for the %s (restarts, for example for lack of memory: %d): %w\n%s", p.spec.Name, p.Restarts(), err, p.tail())
		}
	}
	return nil
}

// configureWebhook points the webhook configuration at a process of this machine.
func (s *Stand) configureWebhook(ctx context.Context, url string) error {
	var configuration admissionregistrationv1.MutatingWebhookConfiguration
	if err := yaml.UnmarshalStrict(webhookmanifest.Configuration, &configuration); err != nil {
		return fmt.Errorf("read config/webhook: %w", err)
	}
	admission.UseURL(&configuration, url)
	admin, err := s.Client(identity.Admin)
	if err != nil {
		return err
	}
	if s.options.Data != "" { // it has the address of the earlier stand
		if err := admin.Delete(ctx, configuration.DeepCopy()); err != nil {
			return err
		}
	}
	return admin.Create(ctx, &configuration)
}

// start runs the program with the arguments of its Deployment, except for the addresses.
func (s *Stand) start(ctx context.Context, name, account string, more ...string) (*Part, error) {
	as, err := readShipped(s.root, name+".yaml")
	if err != nil {
		return nil, err
	}
	file, err := s.Kubeconfig(ctx, operator.Namespace, account)
	if err != nil {
		return nil, err
	}
	profiles, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	if account == operator.Account && s.options.Memory > 0 {
		as.memory, more = s.options.Memory, append(more, fmt.Sprint("--memory-limit=", s.options.Memory))
	}
	more = append(more, s.options.Args...)
	more = append(more, fmt.Sprint("--pprof-bind-address=127.0.0.1:", profiles))
	s.say("profiles of the %s: http://127.0.0.1:%d/debug/pprof/", name, profiles)
	health, err := process.FreePort()
	if err != nil {
		return nil, err
	}
	address := fmt.Sprintf("127.0.0.1:%d", health)
	args := append(as.args, "--kubeconfig="+file, "--health-probe-bind-address="+address, "--metrics-bind-address=127.0.0.1:0")
	p := &Part{health: address, ended: make(chan struct{}), spec: process.Spec{
		Name: name, Path: s.options.Program, Args: append(args, more...), Env: as.env,
		Log: filepath.Join(s.Plane.Dir(), "logs", name+".log"),
	}}
	if !s.options.Unlimited {
		if p.group, err = limitMemory(name, as.memory); err != nil {
			return nil, err
		}
		// The shell moves itself into the cgroup before it executes the program.
		enter := `echo $$ > ` + filepath.Join(p.group, "cgroup.procs") + ` && exec "$0" "$@"`
		p.spec.Args = append([]string{"-c", enter, p.spec.Path}, p.spec.Args...)
		p.spec.Path = "/bin/sh"
	}
	if p.process, err = process.Start(p.spec); err != nil {
		return nil, err
	}
	var watching context.Context
	watching, p.cancel = context.WithCancel(context.Background())
	go p.keep(watching)
	return p, nil
}

// Kubeconfig writes the kubeconfig of a ServiceAccount, and returns its path.
func (s *Stand) Kubeconfig(ctx context.Context, namespace, account string) (string, error) {
	config, err := s.Plane.ServiceAccountConfig(ctx, namespace, account)
	if err != nil {
		return "", err
	}
	file := filepath.Join(s.Plane.Dir(), account+".kubeconfig")
	kubeconfig := identity.NewKubeconfig(config.Host, s.Plane.CA())
	identity.AddToken(kubeconfig, account, config.BearerToken)
	return file, identity.WriteKubeconfig(kubeconfig, file)
}

// keep restarts the process each time it ends.
func (p *Part) keep(ctx context.Context) {
	defer close(p.ended)
	for wait := time.Duration(0); ; wait = max(firstBackOff, 2*wait) {
		p.await(ctx)
		if ctx.Err() != nil {
			return
		}
		p.mu.Lock()
		p.restarts++
		p.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		started, err := process.Start(p.spec)
		if err != nil {
			return // the restart is already counted, and the log has the details
		}
		p.mu.Lock()
		p.process = started
		p.mu.Unlock()
	}
}

// await returns when the process has ended. It stops the process after three failed liveness
// probes.
func (p *Part) await(ctx context.Context) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for failures := 0; failures < probeFailures; {
		select {
		case <-ctx.Done():
			return
		case <-p.process.Done():
			return
		case <-tick.C:
			asking, cancel := context.WithTimeout(ctx, probeTimeout)
			if p.ask(asking, "/healthz") == nil {
				failures = 0
			} else {
				failures++
			}
			cancel()
		}
	}
	p.process.Stop(0)
}

func (p *Part) ask(ctx context.Context, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.health+path, http.NoBody)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s of the %s says %s", path, p.spec.Name, response.Status)
	}
	return nil
}

// Restarts returns how often the process was restarted.
func (p *Part) Restarts() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.restarts
}

// Pid returns the current process ID.
func (p *Part) Pid() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.process.Pid()
}

// Stop ends the process with a grace period, as the kubelet does.
func (p *Part) Stop() error {
	p.cancel()
	<-p.ended
	p.process.Stop(5 * time.Second)
	if p.group == "" {
		return nil
	}
	return Until(context.Background(), 5*time.Second, func(context.Context) error { return os.Remove(p.group) })
}

// tail returns the end of the process's log.
func (p *Part) tail() string {
	raw, err := os.ReadFile(p.spec.Log)
	if err != nil {
		return err.Error()
	}
	return "the last lines of the " + p.spec.Name + "'s log:\n" + string(raw[max(0, len(raw)-2000):])
}
