// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"bytes"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// Record is the directory for new golden files of the plugin. The files are about a namespace with
// a readable name: go test -run TestPlugin -args -record=DIRECTORY.
var Record = flag.String("record", "", "directory to record scenes for the plugin's golden files in")

// PluginCommand is the built plugin with the kubeconfigs of its users.
type PluginCommand struct {
	*Shop
	Binary, directory string
}

func NewPlugin(t *testing.T, s *Shop) *PluginCommand {
	t.Helper()
	return &PluginCommand{Shop: s, Binary: framework.PluginBinary(t), directory: t.TempDir()}
}

// KubeconfigOf writes a kubeconfig for a user.
func (p *PluginCommand) KubeconfigOf(t *testing.T, who string, change func(*rest.Config)) string {
	t.Helper()
	config := rest.CopyConfig(p.People[who].Config)
	if change != nil {
		change(config)
	}
	out := api.NewConfig()
	out.Clusters["local"] = &api.Cluster{Server: config.Host, CertificateAuthorityData: config.CAData, CertificateAuthority: config.CAFile}
	out.AuthInfos[who] = &api.AuthInfo{
		Token: config.BearerToken, TokenFile: config.BearerTokenFile,
		ClientCertificateData: config.CertData, ClientKeyData: config.KeyData, ClientCertificate: config.CertFile, ClientKey: config.KeyFile,
	}
	out.Contexts[who] = &api.Context{Cluster: "local", AuthInfo: who, Namespace: p.Namespace}
	out.CurrentContext = who
	file := filepath.Join(p.directory, who+".kubeconfig")
	if err := clientcmd.WriteToFile(*out, file); err != nil {
		t.Fatal(err)
	}
	return file
}

// Run runs the plugin as a user. It returns the output, and whether the command succeeded.
func (p *PluginCommand) Run(t *testing.T, who string, args ...string) (string, bool) {
	t.Helper()
	return p.RunWith(t, p.KubeconfigOf(t, who, nil), args...)
}

func (p *PluginCommand) RunWith(t *testing.T, kubeconfig string, args ...string) (string, bool) {
	t.Helper()
	command := exec.CommandContext(framework.Context(), p.Binary, append([]string{"--kubeconfig", kubeconfig}, args...)...)
	var out bytes.Buffer
	command.Stdout, command.Stderr = &out, &out
	err := command.Run()
	t.Logf("kubectl countersign %s\n%s", strings.Join(args, " "), out.String())
	return out.String(), err == nil
}

// Says runs the plugin and checks the exit code and parts of the output.
func (p *PluginCommand) Says(t *testing.T, who string, well bool, args []string, parts ...string) string {
	t.Helper()
	out, ok := p.Run(t, who, args...)
	if ok != well {
		t.Errorf("%s runs %v: success %t, want %t", who, args, ok, well)
	}
	for _, part := range parts {
		if !strings.Contains(out, part) && !strings.Contains(Unwrap(out), part) {
			t.Errorf("%s runs %v, which prints\n%s\nwant %q", who, args, out, part)
		}
	}
	return out
}

// Unwrap joins the lines that doctor wraps.
func Unwrap(out string) string { return strings.Join(strings.Fields(out), " ") }

func Words(s string) []string { return strings.Fields(s) }

// These tests use only kubectl and Helm, and follow the advice that they get.

// Shell runs a Bash command line in which kubectl has the credentials of a user.
func (s *Shop) Shell(t *testing.T, user, line string) (string, error) {
	t.Helper()
	return s.ShellWithCache(t, user, line, t.TempDir())
}

// ShellWithCache saves kubectl the API discovery of each later command.
func (s *Shop) ShellWithCache(t *testing.T, user, line, cache string) (string, error) {
	t.Helper()
	kubectl := s.KubectlCommand(user, "--namespace", s.Namespace, "--cache-dir", cache)
	script := fmt.Sprintf("kubectl() { %s %s \"$@\" 2>&1; }; %s", kubectl.Path, strings.Join(kubectl.Args, " "), line)
	return s.TryExec(t, framework.Command{Path: "bash", Args: []string{"-c", script}, Env: append(kubectl.Env, "USER=ubuntu")})
}

// Says runs a command line, and compares its result and its output.
func (s *Shop) Says(t *testing.T, user, line string, succeeds bool, parts ...string) string {
	t.Helper()
	out, err := s.Shell(t, user, line)
	t.Logf("%s$ %s\n%s", user, line, out)
	WantsOutput(t, out, (err == nil) == succeeds, parts)
	return out
}

func WaitsForJob(name string) func(*v1alpha2.Release) bool {
	return func(r *v1alpha2.Release) bool {
		return strings.Contains(r.Status.WaitingFor, "Job "+name+" to be created")
	}
}

// AwaitInSummary waits until approvers read a text in kubectl describe.
func (s *Shop) AwaitInSummary(t *testing.T, text string) {
	t.Helper()
	s.Await(t, "the summary says: "+text, func(r *v1alpha2.Release) bool {
		return r.Status.Review != nil && strings.Contains(strings.Join(r.Status.Review.Summary, "\n"), text)
	})
}

func WantsOutput(t *testing.T, out string, endedRight bool, parts []string) {
	t.Helper()
	if !endedRight {
		t.Errorf("the command has the wrong exit code:\n%s", out)
	}
	for _, part := range parts {
		if !strings.Contains(out, part) {
			t.Errorf("want %q in:\n%s", part, out)
		}
	}
}
