// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// support is what the switches in a package call. It reads which mutant is on, and writes
// down which ones a test reaches.
const support = `package %s

import (
	"os"
	"strconv"
	"sync"
)

var (
	mutantOn_, _ = strconv.Atoi(os.Getenv("MUTANT"))
	mutantLog_   = func() *os.File {
		f, _ := os.OpenFile(os.Getenv("MUTANTS_REACHED"), os.O_APPEND|os.O_WRONLY, 0)
		return f
	}()
	mutantReached_ sync.Map
)

func mutant_(id int) bool {
	if mutantLog_ != nil {
		if _, again := mutantReached_.LoadOrStore(id, true); !again {
			_, _ = mutantLog_.WriteString(strconv.Itoa(id) + "\n")
		}
	}
	return id == mutantOn_
}
`

var packageName = regexp.MustCompile(`(?m)^package (\w+)$`)

// patience is added to ten times the usual time of a test. A mutant that takes longer has made it endless.
const patience = 15 * time.Second

// suite is the test program of one folder, with all mutants in it.
type suite struct {
	dir, program string
	args         []string
	tests        []test // the quickest first
}

// test is a top-level test, and what it reaches.
type test struct {
	name    string
	took    time.Duration
	reaches map[int]bool
}

// overlay writes the marked files of the chosen packages with their mutants into work. It returns the
// list that tells the compiler of them.
func overlay(in *regexp.Regexp, work string) (mutants []mutant, list string, err error) {
	replace := map[string]string{}
	write := func(path, text string) error {
		absolute, err := filepath.Abs(path)
		replace[absolute] = filepath.Join(work, flat(path))
		return errors.Join(err, os.WriteFile(replace[absolute], []byte(text), 0o600))
	}
	err = filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case path == "hack" || path == "test" || path == ".git":
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || !in.MatchString(filepath.Dir(path)):
			return nil
		}
		raw, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		found, text, err := instrument(path, string(raw), len(mutants)+1)
		if len(found) == 0 {
			return err
		}
		mutants = append(mutants, found...)
		switches := fmt.Sprintf(support, packageName.FindSubmatch(raw)[1])
		return errors.Join(write(path, text), write(filepath.Join(filepath.Dir(path), "mutant_.go"), switches))
	})
	raw, marshalErr := json.Marshal(map[string]any{"Replace": replace})
	list = filepath.Join(work, "overlay.json")
	return mutants, list, errors.Join(err, marshalErr, os.WriteFile(list, raw, 0o600))
}

func flat(path string) string { return strings.ReplaceAll(path, "/", "_") }

// testDirs returns the folders whose tests have to notice a mutant: that of its file, and then those
// above it. So the scenarios of a package also test its subpackages.
func testDirs(repository fs.FS, file string) (dirs []string) {
	for dir := filepath.Dir(file); ; dir = filepath.Dir(dir) {
		if tests, _ := fs.Glob(repository, filepath.Join(dir, "*_test.go")); len(tests) > 0 {
			dirs = append(dirs, dir)
		}
		if filepath.Dir(dir) == "." { // the tests of the root are only for its own files
			return dirs
		}
	}
}

// prepare builds the test program of a folder, and runs each test once without a mutant.
func prepare(dir, overlay string) (*suite, error) {
	s := &suite{dir: dir, program: filepath.Join(filepath.Dir(overlay), flat(dir)+".test")}
	if out, err := exec.Command("go", "-C", dir, "test", "-c", "-vet=off", "-overlay="+overlay, "-o", s.program).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build the tests of %s with the mutants: %w\n%s", dir, err, out)
	}
	if help, _ := s.run(nil, "-help"); strings.Contains(help, "-rapid.seed") {
		s.args = []string{"-rapid.seed=1", "-rapid.nofailfile", "-rapid.shrinktime=1ms"}
	}
	list, err := s.run(nil, "-test.list=^Test")
	if err != nil {
		return nil, fmt.Errorf("list the tests of %s: %w", dir, err)
	}
	reached := s.program + ".reached"
	for _, name := range strings.Fields(list) {
		if err := os.WriteFile(reached, nil, 0o600); err != nil {
			return nil, err
		}
		began := time.Now()
		if out, err := s.run([]string{"MUTANTS_REACHED=" + reached}, "-test.run=^"+name+"$"); err != nil {
			return nil, fmt.Errorf("%s of %s fails without a mutant: %w\n%s", name, dir, err, out)
		}
		one := test{name: name, took: time.Since(began), reaches: map[int]bool{}}
		raw, err := os.ReadFile(reached)
		if err != nil {
			return nil, err
		}
		for _, id := range strings.Fields(string(raw)) {
			n, _ := strconv.Atoi(id)
			one.reaches[n] = true
		}
		s.tests = append(s.tests, one)
	}
	slices.SortFunc(s.tests, func(a, b test) int { return cmp.Compare(a.took, b.took) })
	return s, nil
}

// run runs the test program in its folder.
func (s *suite) run(env []string, args ...string) (string, error) {
	command := exec.Command(s.program, slices.Concat([]string{"-test.timeout=10m"}, args, s.args)...)
	command.Dir = s.dir
	command.Env = slices.Concat(os.Environ(), env, []string{"GOGC=400"})
	out, err := command.CombinedOutput()
	return string(out), err
}

// try runs the tests that reach a mutant until one fails, and returns its name. It begins with the
// likely ones.
func (s *suite) try(m mutant, likely []string) (by string, err error) {
	tests := slices.DeleteFunc(slices.Clone(s.tests), func(one test) bool { return !one.reaches[m.id] })
	slices.SortStableFunc(tests, func(a, b test) int { return slices.Index(likely, b.name) - slices.Index(likely, a.name) })
	for _, one := range tests {
		timeout := fmt.Sprint("-test.timeout=", patience+10*one.took)
		_, err := s.run([]string{"MUTANT=" + strconv.Itoa(m.id)}, "-test.failfast", timeout, "-test.run=^"+one.name+"$")
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			return one.name, nil
		} else if err != nil {
			return "", err
		}
	}
	return "", nil
}

// trial tries mutants, several at once.
type trial struct {
	options
	overlay string
	suites  sync.Map // a function for each folder that prepares its suite once

	mu sync.Mutex
	tally
	// killers has the test that last killed a mutant, by its key and by its file. A survivor has an empty
	// name. The next run reads it, but only to save time: it tries the test again.
	killers map[string]string
}

// try tries the suites of a mutant in turn. It builds a suite only if those before it notice nothing.
func (t *trial) try(m mutant) error {
	t.mu.Lock()
	likely := []string{t.killers[m.file], t.killers[m.key]}
	t.mu.Unlock()
	dirs, by := testDirs(os.DirFS("."), m.file), ""
	if t.by != "" {
		dirs = []string{t.by}
	}
	for _, dir := range dirs {
		prepared, _ := t.suites.LoadOrStore(dir, sync.OnceValues(func() (*suite, error) { return prepare(dir, t.overlay) }))
		s, err := prepared.(func() (*suite, error))()
		if err != nil {
			return err
		}
		if by, err = s.try(m, likely); err != nil {
			return err
		}
		if by != "" {
			break
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.killers[m.key], t.killers[m.file] = by, cmp.Or(by, t.killers[m.file])
	t.tried++
	if by == "" {
		t.report(m.String(), m.invariant, "SURVIVED")
		return nil
	}
	t.killed++
	if t.verbose {
		t.report(m.String()+", by "+by, m.invariant, "killed")
	}
	return nil
}

// marked tries the mutants of the marked code.
func marked(o options) (_ tally, err error) {
	work, err := os.MkdirTemp("", "mutants-")
	if err != nil {
		return tally{}, err
	}
	defer os.RemoveAll(work)
	mutants, list, err := overlay(&o.in, work)
	if err != nil {
		return tally{}, err
	}
	t := &trial{options: o, overlay: list, killers: map[string]string{}}
	cache, _ := os.UserCacheDir()
	killers := filepath.Join(cmp.Or(cache, os.TempDir()), "countersign", "killers.json")
	if raw, err := os.ReadFile(killers); err == nil {
		_ = json.Unmarshal(raw, &t.killers)
	}
	mutants = slices.DeleteFunc(mutants, func(m mutant) bool { return !o.only.MatchString(m.String()) || o.survivors && t.killers[m.key] != "" })
	if o.limit > 0 {
		rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(mutants), func(i, j int) { mutants[i], mutants[j] = mutants[j], mutants[i] })
	}
	workers, failed := errgroup.WithContext(context.Background())
	workers.SetLimit(runtime.NumCPU())
	for _, m := range mutants {
		if failed.Err() == nil && (o.limit == 0 || time.Since(o.began) < o.limit) {
			workers.Go(func() error { return t.try(m) })
		}
	}
	err = workers.Wait()
	fmt.Printf("tried %d of %d mutants of the code\n", t.tried, len(mutants))
	raw, marshalErr := json.Marshal(t.killers)
	return t.tally, errors.Join(err, marshalErr, os.MkdirAll(filepath.Dir(killers), 0o755), os.WriteFile(killers, raw, 0o600))
}
