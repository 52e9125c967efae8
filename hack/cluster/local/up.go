// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/countersign/countersign/hack/cluster/build"
)

// UpOptions describe the cluster to start.
type UpOptions struct {
	Name       string           // defaults to DefaultName
	Form       Form             // defaults to Real, and to Fake if the real node cannot start
	Kubernetes build.Kubernetes // defaults to $COUNTERSIGN_KUBERNETES, and then to the packaged release
	Nodes      int              // defaults to 1; several real nodes also get DNS and NetworkPolicies
	Progress   io.Writer        // may be nil
}

// The last line of the first process's report begins with one of these words.
const (
	reportReady  = "READY"
	reportFailed = "FAILED "
)

// Up starts a cluster and returns when its nodes are ready. The cluster continues after this process
// ends. If it already runs, Up returns it with running set to true.
func Up(ctx context.Context, opts UpOptions) (c *Cluster, running bool, err error) {
	if opts.Name == "" {
		opts.Name = DefaultName
	}
	if opts.Form != "" && opts.Form != Real && opts.Form != Fake {
		return nil, false, fmt.Errorf("cannot start a cluster of form %q; choose real or fake", opts.Form)
	}
	if opts.Nodes < 0 || opts.Nodes > MaxNodes {
		return nil, false, fmt.Errorf("cannot start %d nodes; choose 1 to %d", opts.Nodes, MaxNodes)
	}
	if opts.Kubernetes == "" {
		opts.Kubernetes = build.SelectedKubernetes()
	}
	if opts.Progress == nil {
		opts.Progress = io.Discard
	}
	unlock, err := lockCluster(ctx, opts.Name, opts.Progress)
	if err != nil {
		return nil, false, err
	}
	defer unlock()
	switch s, err := load(opts.Name); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, false, err
	case s.alive() && opts.Nodes > 0 && opts.Nodes != max(1, s.Nodes):
		return nil, true, fmt.Errorf("cluster %s already runs with another number of nodes; run `down` first", s.Name)
	case s.alive():
		if err := awaitReady(ctx, opts.Name); err != nil {
			return nil, true, err
		}
		c, err := Open(ctx, opts.Name)
		return c, true, err
	default:
		fmt.Fprintf(opts.Progress, "removing the files of cluster %s, which crashed\n", opts.Name)
		if err := clean(ctx, s); err != nil {
			return nil, false, err
		}
	}
	if err := createBest(ctx, opts); err != nil {
		return nil, false, err
	}
	c, err = Open(ctx, opts.Name)
	return c, false, err
}

// awaitReady waits for a cluster whose Up was killed during the start.
func awaitReady(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		s, err := load(name)
		if err != nil {
			return err
		}
		if s.Ready {
			return nil
		}
		if !s.alive() {
			return fmt.Errorf("cluster %s ended during its start; run `up` again", name)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("cluster %s is not ready; run `down` and then `up`", name)
		case <-time.After(pollEvery):
		}
	}
}

// BestForm returns Real for root on Linux, and Fake otherwise.
func BestForm() Form {
	if build.CanRunContainers() {
		return Real
	}
	return Fake
}

func lockCluster(ctx context.Context, name string, progress io.Writer) (func(), error) {
	dir, err := stateDir(name)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return nil, err
	}
	return build.Lock(ctx, dir+".lock", progress)
}

// createBest creates a cluster of the form in opts. Without a form, it tries the real node first.
func createBest(ctx context.Context, opts UpOptions) error {
	if opts.Form != "" {
		return create(ctx, opts)
	}
	opts.Form = Real
	err := create(ctx, opts)
	if err == nil || ctx.Err() != nil {
		return err
	}
	fmt.Fprintf(opts.Progress, "The real node cannot start: %v\nContinuing with a simulated node.\n", err)
	opts.Form = Fake
	return create(ctx, opts)
}

func create(ctx context.Context, opts UpOptions) error {
	bin, err := Build(ctx, opts.Form, opts.Kubernetes, opts.Progress)
	if err != nil {
		return err
	}
	s := &state{Name: opts.Name, Form: opts.Form, Kubernetes: bin.Kubernetes, Nodes: max(1, opts.Nodes)}
	err = s.prepare()
	if err == nil {
		err = s.start(ctx, opts.Progress)
	}
	if err != nil {
		return errors.Join(err, s.keepLogs(), clean(context.WithoutCancel(ctx), s))
	}
	return nil
}

// Build installs the packages and builds the programs that a form needs. Only the first call takes
// long.
func Build(ctx context.Context, form Form, release build.Kubernetes, progress io.Writer) (build.Binaries, error) {
	if form == Real {
		if !build.CanRunContainers() {
			return build.Binaries{}, errors.New("containers need root on Linux")
		}
		if err := build.EnsurePrograms(ctx, progress, build.WithNode()...); err != nil {
			return build.Binaries{}, err
		}
	}
	return build.Ensure(ctx, set(form), release, progress)
}

// start builds this program, runs it as the cluster's first process, and waits until its report
// says that the cluster is ready.
func (s *state) start(ctx context.Context, progress io.Writer) error {
	sources, err := build.Sources()
	if err != nil {
		return err
	}
	program := s.file("cluster")
	if err := build.Program(ctx, sources, ".", program); err != nil {
		return err
	}
	if s.Form == Real {
		fmt.Fprintln(progress, "building the images")
		if err := buildImages(ctx, sources, s.file("images")); err != nil {
			return err
		}
	}
	if s.hasSeparateNodes() {
		fmt.Fprintln(progress, "building CoreDNS and kube-network-policies (some minutes, only the first time)")
		if err := buildAddons(ctx, sources, s.file("images")); err != nil {
			return err
		}
	}
	report, err := s.launch(program, sources)
	if err != nil {
		return err
	}
	defer report.Close()
	stop := context.AfterFunc(ctx, func() { report.Close() })
	defer stop()
	err = s.follow(report, progress)
	if ctx.Err() != nil {
		return fmt.Errorf("interrupted: %w", context.Cause(ctx))
	}
	return err
}

// launch starts the first process in the background, with a pipe for its report.
func (s *state) launch(program, sources string) (io.ReadCloser, error) {
	if err := os.MkdirAll(s.file("logs"), 0o755); err != nil {
		return nil, err
	}
	log, err := os.Create(s.file("logs/cluster.log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	first := exec.Command(program, "--name", s.Name, firstCommand(s.Form))
	first.Dir = sources // the modules there say which programs it runs
	first.Stdout, first.Stderr = log, log
	first.ExtraFiles = []*os.File{w} // file descriptor 3
	if s.Form == Real {
		hostSocket, err := openHostSocket()
		if err != nil {
			r.Close()
			return nil, err
		}
		defer hostSocket.Close()
		first.ExtraFiles = append(first.ExtraFiles, hostSocket) // hostSocketDescriptor
	}
	first.SysProcAttr = detached(s.Form)
	if err := first.Start(); err != nil {
		r.Close()
		return nil, fmt.Errorf("start the cluster's first process: %w", err)
	}
	s.Pid = first.Process.Pid
	s.Started = processStarted(s.Pid)
	go func() { _ = first.Wait() }() // reaps the process if it ends early
	return r, s.save()
}

func (s *state) follow(report io.Reader, progress io.Writer) error {
	lines := bufio.NewScanner(report)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		if line == reportReady {
			return nil
		}
		if reason, ok := strings.CutPrefix(line, reportFailed); ok {
			return errors.New(strings.ReplaceAll(reason, "\x00", "\n"))
		}
		fmt.Fprintln(progress, line)
	}
	return fmt.Errorf("the cluster ended during its start: %s", tailOf(s.file("logs/cluster.log")))
}

// keepLogs moves the logs of a failed start, so that clean does not delete them.
func (s *state) keepLogs() error {
	kept := s.dir() + "-failed-logs"
	if err := os.RemoveAll(kept); err != nil {
		return err
	}
	if err := os.Rename(s.file("logs"), kept); err != nil {
		return nil // it failed before it wrote logs
	}
	return fmt.Errorf("the logs are in %s", kept)
}

func tailOf(file string) string {
	data, err := os.ReadFile(file)
	if err != nil {
		return err.Error()
	}
	return string(data[max(0, len(data)-2000):])
}
