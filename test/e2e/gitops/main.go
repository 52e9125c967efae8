// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command gitops runs the controllers of Argo CD and Flux against Countersign, on a real cluster.
//
//	hack/run test/gitops                    # play all scenarios
//	hack/run test/gitops -only flux/,veto   # play those whose names contain one of these words
//	hack/run test/gitops -reviews           # instead, play the demo of code reviews in reviews.go
//	hack/run test/gitops -write              # only generate config/gitops/argocd/argocd-cm.yaml
//
// Each scenario has its own namespace and its own Git repository. It commits manifests, and votes as
// people do. Meanwhile a client sends requests to the application. The scenario fails if a request is
// lost, or if a version answers before people have approved it.
//
// The module in the folder tools pins the controllers, so this command does not import them. They run as
// processes with their default flags. This command starts itself a second time inside the cluster's
// network, where the controllers, the Git server and the client all reach each other.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// logs gets the logs of the controllers, and the objects of each failed scenario.
const logs = "bin/gitops-logs"

var (
	write    = flag.Bool("write", false, "only generate "+configMapFile)
	only     = flag.String("only", "", "play only the scenarios whose names contain one of these words, separated by commas")
	reviews  = flag.Bool("reviews", false, "play the demo of code reviews, with Gitea, cosign and Flux")
	parallel = flag.Int("parallel", 12, "number of scenarios that play at once")
	workDir  = flag.String("inside", "", "used by this command itself: the directory with the built controllers")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	var err error
	switch {
	case *write:
		err = writeConfigMap()
	case *workDir != "" && *reviews:
		err = playReviews(ctx, *workDir)
	case *workDir != "":
		err = inside(ctx, *workDir)
	default:
		err = outside(ctx)
	}
	if err != nil && !errors.Is(err, errReported) {
		fmt.Fprintln(os.Stderr, "gitops:", err)
	}
	if err != nil {
		os.Exit(1)
	}
}

// errReported means that the output already says what failed.
var errReported = errors.New("a scenario failed")

// outside builds the controllers, starts a cluster with Countersign, and runs this command in it.
func outside(ctx context.Context) (err error) {
	if _, err := selected(*only); err != nil {
		return err
	}
	if local.BestForm() != local.Real {
		return errors.New("this command runs containers, which needs root on Linux; run it with sudo")
	}
	dir, err := os.MkdirTemp("", "countersign-gitops-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	prepare := buildControllers
	if *reviews {
		prepare = buildForReviews
	}
	if err := errors.Join(os.RemoveAll(logs), prepare(ctx, dir)); err != nil {
		return err
	}
	name := cmp.Or(os.Getenv(local.NameVariable), "test") + "-gitops"
	down := func() error {
		_, err := local.Down(context.WithoutCancel(ctx), name, io.Discard)
		return err
	}
	if err := down(); err != nil {
		return err
	}
	c, _, err := local.Up(ctx, local.UpOptions{Name: name, Form: local.Real, Progress: os.Stderr})
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(down(), err) }()
	if err := framework.Deploy(ctx, c, os.Stderr); err != nil {
		return err
	}
	if err := installControllers(ctx, c, dir); err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, self, append(os.Args[1:], "-inside", dir)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err = c.Run(cmd); err != nil && cmd.ProcessState.ExitCode() == 1 {
		return errReported
	}
	return err
}

// selected returns the scenarios whose names contain one of the words.
func selected(words string) (chosen []scenario, err error) {
	var names []string
	for _, s := range scenarios() {
		names = append(names, s.name())
		if slices.ContainsFunc(strings.Split(words, ","), func(word string) bool { return strings.Contains(s.name(), word) }) {
			chosen = append(chosen, s)
		}
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("no scenario matches %q; the scenarios are: %s", words, strings.Join(names, " "))
	}
	return chosen, nil
}

// inside starts the controllers, and plays the scenarios.
func inside(ctx context.Context, dir string) error {
	chosen, err := selected(*only)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w, err := newWorld(ctx, dir)
	if err != nil {
		return err
	}
	if err := w.startControllers(ctx, cancel, nil); err != nil {
		return err
	}
	var (
		all                sync.WaitGroup
		mu                 sync.Mutex
		failed, sent, lost int
	)
	slots, begin := make(chan struct{}, *parallel), time.Now()
	for _, scenario := range chosen {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			start := time.Now()
			s := w.play(ctx, scenario)
			mu.Lock()
			defer mu.Unlock()
			sent, lost = sent+s.sent, lost+s.lost
			verdict := "ok    "
			if s.err != nil {
				verdict, failed = "FAILED", failed+1
			}
			fmt.Printf("%s %-42s %3.0f s, %4d requests\n", verdict, scenario.name(), time.Since(start).Seconds(), s.sent)
			if s.err != nil {
				fmt.Printf("       %v\n       see %s\n", s.err, filepath.Join(logs, s.namespace+".log"))
			}
		})
	}
	all.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	fmt.Printf("The scenarios took %.0f s, and sent %d requests.\n", time.Since(begin).Seconds(), sent)
	fmt.Printf("gitops: controllers=%d scenarios=%d failed=%d lost=%d\n", controllers, len(chosen), failed, lost)
	if failed > 0 {
		return errReported
	}
	return nil
}
