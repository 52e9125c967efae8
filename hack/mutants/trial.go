// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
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

// trial is the test program of one package, with all mutants of the package in it.
type trial struct {
	dir     string
	testDir string // where its tests are: there, or in the next directory above with any
	program string
	args    []string
	mutants []mutant
	tests   []test // the quickest first
}

// test is a top-level test, and what it reaches.
type test struct {
	name    string
	took    time.Duration
	reaches map[int]bool
}

// packages are the directories with marked code.
func packages() (found []string, err error) {
	err = filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case path == "hack" || path == ".git":
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go"):
			return nil
		}
		raw, err := os.ReadFile(path)
		if dir := filepath.Dir(path); strings.Contains(string(raw), "\n//guard:") && !slices.Contains(found, dir) {
			found = append(found, dir)
		}
		return err
	})
	return found, err
}

// prepare builds the test program of a package, and runs each test once without a mutant.
func prepare(dir, by, work string) (*trial, error) {
	t := &trial{dir: dir, testDir: cmp.Or(by, dir), program: filepath.Join(work, "test_"+strings.ReplaceAll(dir, "/", "_"))}
	for {
		tests, err := filepath.Glob(filepath.Join(t.testDir, "*_test.go"))
		if err != nil || t.testDir == "." && len(tests) == 0 {
			return nil, fmt.Errorf("%s has marked code and no tests", dir)
		}
		if len(tests) > 0 {
			break
		}
		t.testDir = filepath.Dir(t.testDir)
	}
	overlay, err := t.overlay()
	if err != nil {
		return nil, err
	}
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-overlay="+overlay, "-o", t.program, "./"+t.testDir).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build the tests of %s with its mutants: %w\n%s", dir, err, out)
	}
	if help, _ := t.run(nil, "-help"); strings.Contains(help, "-rapid.seed") {
		t.args = []string{"-rapid.seed=1", "-rapid.nofailfile", "-rapid.shrinktime=1ms"}
	}
	list, err := t.run(nil, "-test.list=^Test")
	if err != nil {
		return nil, fmt.Errorf("list the tests of %s: %w", dir, err)
	}
	reached := t.program + ".reached"
	for _, name := range strings.Fields(list) {
		if err := os.WriteFile(reached, nil, 0o600); err != nil {
			return nil, err
		}
		began := time.Now()
		if out, err := t.run([]string{"MUTANTS_REACHED=" + reached}, "-test.run=^"+name+"$"); err != nil {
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
		t.tests = append(t.tests, one)
	}
	slices.SortFunc(t.tests, func(a, b test) int { return int(a.took - b.took) })
	return t, nil
}

// overlay writes the files with the mutants, and the list that tells the compiler of them.
func (t *trial) overlay() (string, error) {
	files, err := filepath.Glob(filepath.Join(t.dir, "*.go"))
	if err != nil {
		return "", err
	}
	name, replace := "", map[string]string{}
	write := func(path, text string) error {
		absolute, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		replace[absolute] = t.program + "_" + filepath.Base(path)
		return os.WriteFile(replace[absolute], []byte(text), 0o600)
	}
	for _, path := range files {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		raw, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		name = packageName.FindStringSubmatch(string(raw))[1]
		mutants, text, err := instrument(filepath.ToSlash(path), string(raw), len(t.mutants)+1)
		if err != nil {
			return "", err
		}
		if len(mutants) == 0 {
			continue
		}
		t.mutants = append(t.mutants, mutants...)
		if err := write(path, text); err != nil {
			return "", err
		}
	}
	if err := write(filepath.Join(t.dir, "mutant_.go"), fmt.Sprintf(support, name)); err != nil {
		return "", err
	}
	raw, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	list := t.program + ".json"
	return list, os.WriteFile(list, raw, 0o600)
}

// run runs the test program in the directory of its package.
func (t *trial) run(env []string, args ...string) (string, error) {
	command := exec.Command(t.program, slices.Concat([]string{"-test.timeout=10m"}, args, t.args)...)
	command.Dir = t.testDir
	command.Env = slices.Concat(os.Environ(), env, []string{"GOGC=400"})
	out, err := command.CombinedOutput()
	return string(out), err
}

// try runs the tests that reach a mutant until one fails, and returns its name. It begins with the
// likely ones.
func (t *trial) try(m mutant, likely []string) (by string, err error) {
	tests := slices.DeleteFunc(slices.Clone(t.tests), func(one test) bool { return !one.reaches[m.id] })
	slices.SortStableFunc(tests, func(a, b test) int { return slices.Index(likely, b.name) - slices.Index(likely, a.name) })
	for _, one := range tests {
		timeout := fmt.Sprint("-test.timeout=", patience+10*one.took)
		_, err := t.run([]string{"MUTANT=" + strconv.Itoa(m.id)}, "-test.failfast", timeout, "-test.run=^"+one.name+"$")
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			return one.name, nil
		} else if err != nil {
			return "", err
		}
	}
	return "", nil
}

// killers has the test that killed each mutant in the last run, or an empty name for a survivor. It only
// saves time: each run tries the test again.
type killers map[string]string

func killersFile(dir string) string {
	cache, _ := os.UserCacheDir()
	return filepath.Join(cmp.Or(cache, os.TempDir()), "countersign-mutants", strings.ReplaceAll(dir, "/", "_")+".json")
}

func loadKillers(dir string) killers {
	known := killers{}
	if raw, err := os.ReadFile(killersFile(dir)); err == nil {
		_ = json.Unmarshal(raw, &known)
	}
	return known
}

func (k killers) save(dir string) error {
	all := loadKillers(dir)
	maps.Copy(all, k)
	raw, err := json.Marshal(all)
	return errors.Join(err, os.MkdirAll(filepath.Dir(killersFile(dir)), 0o755), os.WriteFile(killersFile(dir), raw, 0o600))
}

// marked tries all mutants of the marked code.
func marked(o options) (sum tally, err error) {
	dirs, err := packages()
	if err != nil {
		return sum, err
	}
	work, err := os.MkdirTemp("", "mutants-")
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	for _, dir := range dirs {
		if !o.in.MatchString(dir) {
			continue
		}
		t, err := prepare(dir, o.by, work)
		if err != nil {
			return sum, err
		}
		one, err := t.all(o)
		if err != nil {
			return sum, err
		}
		sum.tried += one.tried
		sum.killed += one.killed
	}
	return sum, nil
}

// atOnce is how many mutants are tried at once.
const atOnce = 2

// all tries all mutants of a package.
func (t *trial) all(o options) (sum tally, err error) {
	before, now := loadKillers(t.dir), killers{}
	queue := make(chan mutant)
	var wait sync.WaitGroup
	var mu sync.Mutex
	for range atOnce {
		wait.Go(func() {
			neighbor := "" // the test that killed the last mutant
			for m := range queue {
				by, failed := t.try(m, []string{neighbor, before[m.key]})
				neighbor = cmp.Or(by, neighbor)
				mu.Lock()
				now[m.key] = by
				err = errors.Join(err, failed)
				sum.tried++
				switch {
				case by == "":
					o.report(m.String(), m.invariant, "SURVIVED")
				case o.verbose:
					o.report(m.String()+", by "+by, m.invariant, "killed")
					fallthrough
				default:
					sum.killed++
				}
				mu.Unlock()
			}
		})
	}
	for _, m := range t.mutants {
		if o.only.MatchString(m.String()) && (!o.survivors || before[m.key] == "") {
			queue <- m
		}
	}
	close(queue)
	wait.Wait()
	fmt.Printf("%4ds %s: %d mutants, %d killed\n", int(time.Since(o.began).Seconds()), t.dir, sum.tried, sum.killed)
	return sum, errors.Join(err, now.save(t.dir))
}
