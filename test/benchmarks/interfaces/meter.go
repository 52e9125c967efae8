// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package interfaces

import (
	"bufio"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

func (b *bench) command(path string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(b.t.Context(), path, args...)
	cache := filepath.Join(filepath.Dir(b.proxy.kubeconfig), "cache")
	cmd.Env = append(os.Environ(), "KUBECONFIG="+b.proxy.kubeconfig, "KUBECACHEDIR="+cache)
	return cmd
}

// timeCommand runs a command, which has to succeed. delay is added to each of its requests.
func (b *bench) timeCommand(delay time.Duration, path string, args ...string) figures {
	cmd := b.command(path, args...)
	var output strings.Builder
	cmd.Stdout = &output
	cmd.Stderr = &output
	var err error
	var peak int64
	f := b.proxy.measure(delay, func() { peak, err = runAndSample(cmd) })
	if err != nil {
		b.t.Fatalf("%.300s: %v\n%s", cmd, err, output.String()[max(0, output.Len()-3000):])
	}
	f.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	f.memory = peak
	return f
}

// runAndSample returns the last peak of memory that it has seen. The peak that the kernel reports at the end includes this process.
func runAndSample(cmd *exec.Cmd) (peak int64, _ error) {
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			return peak, err
		case <-time.After(10 * time.Millisecond):
			usage, _ := testbed.UsageOf(cmd.Process.Pid) // the process may just have ended
			peak = max(peak, usage.Peak)
		}
	}
}

// timePlugin runs a command of the plugin as the approver.
func (b *bench) timePlugin(args ...string) figures {
	return b.timeCommand(latency, b.plugin, append(args, "--context", framework.QA)...)
}

// timeKubectl runs kubectl as the developer.
func (b *bench) timeKubectl(delay time.Duration, args ...string) figures {
	return b.timeCommand(delay, b.KubectlCommand(framework.Admin).Path, append(args, "--context", framework.Developer)...)
}

// kubectlGet is the baseline of everything that reads.
func (b *bench) kubectlGet(args ...string) baseline {
	args = append([]string{"get"}, args...)
	b.timeKubectl(0, args...) // fills the cache of the API discovery
	return baseline{"kubectl get", b.timeKubectl(latency, args...).wall}
}

// webUI is a running kubectl countersign web.
type webUI struct {
	*bench
	process *exec.Cmd
	address string
}

func (b *bench) startWebUI() *webUI {
	ui := &webUI{bench: b, process: b.command(b.plugin, "web", "--open=false", "--context", framework.QA)}
	output, err := ui.process.StdoutPipe()
	framework.Must(b.t, err)
	framework.Must(b.t, ui.process.Start())
	line, err := bufio.NewReader(output).ReadString('\n')
	framework.Must(b.t, err)
	ui.address = strings.TrimSpace(strings.TrimPrefix(line, "Open "))
	return ui
}

func (ui *webUI) stop() {
	framework.Must(ui.t, ui.process.Process.Signal(os.Interrupt))
	framework.Must(ui.t, ui.process.Wait())
}

func (ui *webUI) timePage(path string) figures {
	before := ui.usageOf(ui.process.Process.Pid)
	f := ui.proxy.measure(latency, func() {
		response, err := http.Get(ui.address + path)
		framework.Must(ui.t, err)
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != http.StatusOK {
			ui.t.Fatalf("the page /%s has the status %s: %v\n%s", path, response.Status, err, page)
		}
	})
	after := ui.usageOf(ui.process.Process.Pid)
	f.cpu = after.CPU - before.CPU
	f.memory = after.Peak
	return f
}

func (b *bench) usageOf(pid int) testbed.Usage {
	usage, err := testbed.UsageOf(pid)
	framework.Must(b.t, err)
	return usage
}

// timeOperator returns the operator's costs in a namespace while an action runs, and all requests of that time.
func (b *bench) timeOperator(namespace string, action func()) (figures, []framework.Request) {
	before := b.usageOf(b.OperatorSupervisor.Pid())
	start := time.Now()
	action()
	end := time.Now()
	after := b.usageOf(b.OperatorSupervisor.Pid())

	all, err := framework.Requests(b.Plane.AuditLog())
	framework.Must(b.t, err)
	all = slices.DeleteFunc(all, func(r framework.Request) bool { return r.Namespace != namespace || r.Received.Before(start) })
	f := operatorRequests(all, start, end)
	f.cpu = after.CPU - before.CPU
	f.memory = after.Peak
	return f, all
}

// timeSwitch is timeOperator for the time from the last request of the approver to the last switched Service.
func (b *bench) timeSwitch(namespace string, action func()) figures {
	whole, all := b.timeOperator(namespace, action)
	var asked time.Time
	switched := map[string]time.Time{}
	for _, r := range all {
		switch {
		case r.Verb != "patch" || r.Code != http.StatusOK || r.Disowns:
		case r.Resource == "releases" && strings.HasPrefix(r.User, framework.QA):
			asked = r.Done
			clear(switched)
		case r.Resource == "services" && !strings.HasSuffix(r.Name, "-preview") && switched[r.Name].IsZero():
			switched[r.Name] = r.Done
		}
	}
	if len(switched) == 0 {
		b.t.Fatalf("the audit log has no switch in namespace %s", namespace)
	}
	last := asked
	for _, at := range switched {
		if at.After(last) {
			last = at
		}
	}
	f := operatorRequests(all, asked, last)
	f.cpu = whole.cpu
	f.memory = whole.memory
	return f
}

func operatorRequests(all []framework.Request, from, to time.Time) figures {
	var requests []interval
	for _, r := range framework.Between(all, framework.OperatorUser, from, to) {
		requests = append(requests, interval{r.Received, r.Done})
	}
	return figures{wall: to.Sub(from), requests: len(requests), roundTrips: roundTrips(requests)}
}
