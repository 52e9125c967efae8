// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"flag"
	"os"
	"runtime/debug"
	_ "time/tzdata" // change windows need time zones, and the image has no files for them

	_ "golang.org/x/crypto/x509roots/fallback" // public CA certificates, which the image does not have either
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"
)

// Main runs a component of the image until it gets a signal. It adds the flags for logs and memory, and
// parses all flags first.
func Main(flags *flag.FlagSet, run func(context.Context) error) {
	var logging zap.Options
	logging.BindFlags(flags)
	limit := flags.Int64("memory-limit", 0,
		"memory limit of the container in bytes; Go may use 90% of it, because it does not count all memory of the process; "+
			"0 means that GOMEMLIMIT applies")
	_ = flags.Parse(os.Args[1:]) // an error ends the process
	if *limit > 0 {
		debug.SetMemoryLimit(*limit / 10 * 9)
	}
	log.SetLogger(zap.New(zap.UseFlagOptions(&logging)))
	if err := run(signals.SetupSignalHandler()); err != nil && !errors.Is(err, context.Canceled) {
		log.Log.Error(err, "The process stopped")
		os.Exit(1)
	}
}
