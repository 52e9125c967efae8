// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/process"
)

// run starts a program of the control plane.
func (c *ControlPlane) run(name string, args ...string) error {
	c.say("starting %s", name)
	_, err := c.group.Start(process.Spec{
		Name: name,
		Path: c.bin.Path(name),
		Args: args,
		Log:  filepath.Join(c.dir, "logs", name+".log"),
	})
	return err
}

func (c *ControlPlane) startEtcd(context.Context) error {
	e := c.opts.endpoint
	return c.run("etcd",
		"--name=local",
		"--data-dir="+c.file("etcd"),
		"--listen-client-urls="+e.etcdURL(),
		"--advertise-client-urls="+e.etcdURL(),
		"--listen-peer-urls="+e.peerURL(),
		"--initial-advertise-peer-urls="+e.peerURL(),
		"--initial-cluster=local="+e.peerURL(),
		"--unsafe-no-fsync", // the data is deleted with the cluster
		"--log-level=warn",
	)
}

func (c *ControlPlane) startAPIServer(context.Context) error {
	if err := c.writeAPIServerFiles(); err != nil {
		return err
	}
	e := c.opts.endpoint
	args := []string{
		"--etcd-servers=" + e.etcdURL(),
		fmt.Sprintf("--secure-port=%d", e.port),
		"--bind-address=" + e.bind,
		"--advertise-address=" + e.address,
		"--service-cluster-ip-range=" + e.services.String(),
		"--tls-cert-file=" + c.ca.File("apiserver.crt"),
		"--tls-private-key-file=" + c.ca.File("apiserver.key"),
		"--client-ca-file=" + c.ca.File("ca.crt"),
		"--kubelet-certificate-authority=" + c.ca.File("ca.crt"),
		"--kubelet-client-certificate=" + c.ca.File("apiserver-kubelet.crt"),
		"--kubelet-client-key=" + c.ca.File("apiserver-kubelet.key"),
		"--kubelet-preferred-address-types=InternalIP", // there is no DNS
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=" + c.ca.File("service-accounts.key"),
		"--service-account-signing-key-file=" + c.ca.File("service-accounts.key"),
		"--authentication-config=" + c.file("authentication.json"),
		"--authorization-mode=Node,RBAC",
		"--enable-admission-plugins=NodeRestriction",
		"--endpoint-reconciler-type=" + e.reconciler(),
		"--allow-privileged=true",
		"--audit-policy-file=" + c.file("audit-policy.json"),
		"--audit-log-path=" + c.AuditLog(),
		"--audit-log-maxsize=100000", // One file, so that tests can count requests. With 0, Kubernetes 1.34 rotates it at 100 MB.
		"--profiling=false",
	}
	if c.bin.Kubernetes == build.Demo {
		// The API server cannot request watch progress from this etcd. Lists would time out waiting for the watch
		// cache, and watches that begin with the current state, such as kwok's, would fail.
		args = append(args, "--watch-cache=false", "--feature-gates=WatchList=false")
	}
	if c.MutatingAdmissionPolicyVersion() == "v1beta1" {
		args = append(args, "--feature-gates=MutatingAdmissionPolicy=true", "--runtime-config=admissionregistration.k8s.io/v1beta1=true")
	}
	return c.run("kube-apiserver", append(args, c.opts.APIServerArgs...)...)
}

// authenticationVersion returns the newest version of AuthenticationConfiguration that the API server
// reads.
func (c *ControlPlane) authenticationVersion() string {
	if c.bin.Kubernetes == build.Oldest {
		return "apiserver.config.k8s.io/v1beta1"
	}
	return "apiserver.config.k8s.io/v1"
}

func (c *ControlPlane) file(name string) string { return filepath.Join(c.dir, name) }

func (c *ControlPlane) writeAPIServerFiles() error {
	err := writeJSON(c.file("authentication.json"), map[string]any{
		"apiVersion": c.authenticationVersion(),
		"kind":       "AuthenticationConfiguration",
		"jwt": []any{map[string]any{
			"issuer": map[string]any{
				"url":                  c.issuer.URL,
				"certificateAuthority": string(c.ca.PEM()),
				"audiences":            []string{identity.Audience},
			},
			"claimMappings": map[string]any{
				"username": map[string]any{"claim": "email", "prefix": ""},
				"groups":   map[string]any{"claim": "groups", "prefix": ""},
				"uid":      map[string]any{"claim": "sub"},
			},
		}},
	})
	if err != nil {
		return err
	}
	rules := []any{map[string]any{"level": "Metadata"}}
	if os.Getenv(AuditObjectsVariable) != "" {
		var groups []any
		for _, group := range []string{"", "apps", "batch", "networking.k8s.io", "rbac.authorization.k8s.io"} {
			groups = append(groups, map[string]any{"group": group})
		}
		writes := map[string]any{"level": "RequestResponse", "verbs": []string{"create", "update", "patch"}, "resources": groups}
		noise := map[string]any{"level": "Metadata", "resources": []any{
			map[string]any{"group": "", "resources": []string{"*/status", "events", "endpoints"}},
			map[string]any{"group": "apps", "resources": []string{"*/status", "controllerrevisions"}},
		}}
		rules = append([]any{noise, writes}, rules...)
	}
	return writeJSON(c.file("audit-policy.json"), map[string]any{
		"apiVersion":        "audit.k8s.io/v1",
		"kind":              "Policy",
		"omitStages":        []string{"RequestReceived"}, // one line for each request
		"rules":             rules,
		"omitManagedFields": true,
	})
}

// AuditObjectsVariable is the environment variable that, if set, adds the stored object to each write in the audit log.
const AuditObjectsVariable = "COUNTERSIGN_AUDIT_OBJECTS"

// writeJSON writes a configuration file. The programs read YAML, and JSON is valid YAML.
func writeJSON(file string, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(data, '\n'), 0o600)
}

// programConfig writes the kubeconfig of a program of the cluster.
func (c *ControlPlane) programConfig(name, user string, groups ...string) (string, error) {
	pair, err := c.ca.Client(user, groups...)
	if err != nil {
		return "", err
	}
	cfg := identity.NewKubeconfig(c.opts.endpoint.url(), c.ca.PEM())
	identity.AddPair(cfg, name, pair)
	file := c.file(name + ".kubeconfig")
	return file, identity.WriteKubeconfig(cfg, file)
}

func (c *ControlPlane) startControllers(ctx context.Context) error {
	if c.opts.scheduler {
		if err := c.startScheduler(); err != nil {
			return err
		}
	}
	if !c.opts.ControllerManager {
		return nil
	}
	config, err := c.programConfig("kube-controller-manager", "system:kube-controller-manager")
	if err != nil {
		return err
	}
	err = c.run("kube-controller-manager",
		"--kubeconfig="+config,
		"--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", c.opts.endpoint.manager),
		"--service-account-private-key-file="+c.ca.File("service-accounts.key"),
		"--root-ca-file="+c.ca.File("ca.crt"),
		"--cluster-signing-cert-file="+c.ca.File("ca.crt"), "--cluster-signing-key-file="+c.ca.File("ca.key"),
		"--use-service-account-credentials=true",
		"--leader-elect=false",
		// The default of 20 requests per second would slow down tests.
		"--kube-api-qps=200", "--kube-api-burst=400",
		"--concurrent-deployment-syncs=20", "--concurrent-replicaset-syncs=20",
		"--concurrent-service-endpoint-syncs=20",
		"--endpointslice-updates-batch-period=0s",
		// The default is 15 seconds.
		"--horizontal-pod-autoscaler-sync-period=2s",
	)
	if err != nil {
		return err
	}
	return c.waitDefaultAccount(ctx)
}

func (c *ControlPlane) startScheduler() error {
	config, err := c.programConfig("kube-scheduler", "system:kube-scheduler")
	if err != nil {
		return err
	}
	return c.run("kube-scheduler",
		"--kubeconfig="+config,
		"--authentication-kubeconfig="+config,
		"--authorization-kubeconfig="+config,
		"--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", c.opts.endpoint.schedule),
		"--leader-elect=false",
		"--kube-api-qps=200", "--kube-api-burst=400",
	)
}
