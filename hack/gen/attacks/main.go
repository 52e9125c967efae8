// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command attacks verifies that tests cover attacks.yaml. That file lists known attacks on Countersign,
// and defects of other tools. A test belongs to an entry if its name contains the entry's ID, such as
// sec/07 or D07. The command fails if an entry has no test.
//
// By default, it writes the rules into the threat model. With -test, it runs the tests, and prints the
// result of each entry.
package main

import (
	"bytes"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

//go:embed attacks.yaml
var source []byte

// threatModel is the page that lists the rules, relative to the repository root.
const threatModel = "docs/security/threat-model.md"

// table is attacks.yaml, which explains the fields.
type table struct {
	Rules []struct {
		Rule    string
		Attacks []entry
	}
	Attempts, Defects []entry
}

type entry struct {
	ID, Outcome                         string
	Attacker, Attack, Defense, Residual string
	Accepted                            bool
	Defect, Source                      string
}

// entries returns the attacks and the defects.
func (t table) entries() (all []entry) {
	for _, r := range t.Rules {
		all = append(all, r.Attacks...)
	}
	return append(all, t.Defects...)
}

func main() {
	into := flag.String("into", threatModel, "write the threat model with the current rules to this file")
	test := flag.Bool("test", false, "run the tests instead")
	flag.Parse()
	if err := run(*into, *test); err != nil {
		fmt.Fprintln(os.Stderr, "attacks:", err)
		os.Exit(1)
	}
}

func run(into string, test bool) error {
	var t table
	if err := yaml.UnmarshalStrict(source, &t); err != nil {
		return err
	}
	folders, err := testFolders(os.DirFS("."))
	if err != nil {
		return err
	}
	if err := check(t.entries(), folders); err != nil {
		return err
	}
	if test {
		return runTests(t.entries(), folders)
	}
	page, err := os.ReadFile(threatModel)
	if err != nil {
		return err
	}
	if page, err = withRules(page, t); err != nil {
		return err
	}
	return os.WriteFile(into, page, 0o644)
}

var idPattern = regexp.MustCompile(`(sec/\d{2,4})(?:\D|$)|(D\d\d)(?:[ _"]|$)`)

// idsIn returns the IDs in the name or the source of a test.
func idsIn(text string) (ids []string) {
	for _, match := range idPattern.FindAllStringSubmatch(text, -1) {
		ids = append(ids, match[1]+match[2])
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// testFolders returns, for each ID, the folders whose tests contain it.
func testFolders(repository fs.FS) (map[string][]string, error) {
	folders := map[string][]string{}
	err := fs.WalkDir(repository, ".", func(name string, file fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case file.IsDir() && (name == ".git" || name == "hack/gen/attacks"):
			return fs.SkipDir
		case !strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(repository, name)
		for _, id := range idsIn(string(text)) {
			folders[id] = append(folders[id], path.Dir(name))
		}
		return err
	})
	return folders, err
}

func check(entries []entry, folders map[string][]string) error {
	var problems []error
	seen := map[string]bool{}
	for _, e := range entries {
		switch {
		case seen[e.ID]:
			problems = append(problems, fmt.Errorf("two entries have the ID %s", e.ID))
		case e.Outcome == "" || slices.Contains([]string{e.Attacker, e.Attack, e.Defense}, "") && (e.Defect == "" || e.Source == ""):
			problems = append(problems, fmt.Errorf("%s is incomplete", e.ID))
		case len(folders[e.ID]) == 0 && !e.Accepted:
			problems = append(problems, fmt.Errorf("no test has %s in its name", e.ID))
		}
		seen[e.ID] = true
	}
	return errors.Join(problems...)
}

const begin, end = "<!-- attacks -->\n", "<!-- end of attacks -->\n"

// withRules replaces the text between the markers of a page.
func withRules(page []byte, t table) ([]byte, error) {
	before, rest, _ := bytes.Cut(page, []byte(begin))
	_, after, found := bytes.Cut(rest, []byte(end))
	if !found {
		return nil, fmt.Errorf("%s needs the lines %q and %q", threatModel, begin, end)
	}
	rules := []byte(begin + "\n")
	for _, r := range t.Rules {
		rules = fmt.Appendf(rules, "- %s\n", r.Rule)
	}
	return slices.Concat(before, rules, []byte("\n"+end), after), nil
}
