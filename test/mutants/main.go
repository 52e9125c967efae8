// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command mutants changes the code that keeps the invariants, one small change at a
// time, and expects a test of the same package, or of one above it, to fail. A test that
// cannot fail proves nothing.
//
//	hack/run mutants                             the marked code and the admission policies
//	hack/run mutants -in controllers/signingkey  one package
//	hack/run mutants -in internal/rollout -by test/simulation
//	hack/run mutants -set code -for 10m          a random sample
//
// A comment marks the function or the statement below it, and names the invariant:
//
//	//guard:i6
//	func (b *ballot) judge(v Vote) string {
//
// The command makes each condition there true and false, takes out each operand of && and
// ||, and each statement that has an effect. All mutants are compiled at
// once, each behind a switch, and a mutant is tried on the tests that reach it. The work
// tree is not changed.
package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"
)

// tally counts mutants, and those that a test noticed.
type tally struct{ tried, killed int }

// options are those of the command line.
type options struct {
	in, only           regexp.Regexp
	by                 string
	verbose, survivors bool
	limit              time.Duration
	seed               uint64
	began              time.Time
}

// sets of mutants, by name.
var sets = map[string]func(options) (tally, error){"code": marked, "policy": expressions}

func main() {
	set := flag.String("set", "code,policy", "which mutants: code, policy")
	var o options
	flag.TextVar(&o.in, "in", regexp.MustCompile(""), "only packages whose directory matches this regular expression")
	flag.StringVar(&o.by, "by", "", "directory of the tests that have to notice, if not those of the package")
	flag.TextVar(&o.only, "only", regexp.MustCompile(""), "only mutants whose line of output matches this regular expression")
	flag.BoolVar(&o.survivors, "survivors", false, "only mutants that no earlier run has killed")
	flag.DurationVar(&o.limit, "for", 0, "try the mutants of the code in random order, and stop after this time")
	flag.Uint64Var(&o.seed, "seed", 1, "seed of that order")
	flag.BoolVar(&o.verbose, "v", false, "print the mutants that are killed, too")
	flag.Parse()
	o.began = time.Now()
	var sum tally
	for name := range strings.SplitSeq(*set, ",") {
		try, known := sets[name]
		if !known {
			fmt.Fprintf(os.Stderr, "there is no set %q\n", name)
			os.Exit(2)
		}
		got, err := try(o)
		if err != nil {
			fmt.Fprintf(os.Stderr, "set %s: %v\n", name, err)
			os.Exit(1)
		}
		sum.tried += got.tried
		sum.killed += got.killed
	}
	fmt.Printf("mutants=%d killed=%d survived=%d\n", sum.tried, sum.killed, sum.tried-sum.killed)
	if sum.killed < sum.tried || sum.tried == 0 {
		os.Exit(1)
	}
}

// report prints what became of a mutant.
func (o options) report(mutant, invariant, verdict string) {
	fmt.Printf("%4ds %-9s %-7s %s\n", int(time.Since(o.began).Seconds()), verdict, invariant, mutant)
}
