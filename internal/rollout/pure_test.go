// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// impureTrees are the directories of internal/ that may do I/O. All others must be pure, including any new one.
var impureTrees = []string{"client", "server", "telemetry"}

// depguard limits what the pure packages import. This test finds what an import does not show: clocks, output, goroutines
// and global state.
func TestRulesArePure(t *testing.T) {
	files := 0
	err := fs.WalkDir(os.DirFS(".."), ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if slices.Contains(impureTrees, path) || path == "rollout/stagetest" {
			return fs.SkipDir
		}
		if filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join("..", path), nil, 0)
		if err != nil {
			return err
		}
		files++
		for _, problem := range impurities(f) {
			t.Errorf("internal/%s: %s", path, problem)
		}
		return nil
	})
	if err != nil || files < 50 {
		t.Errorf("it read %d files: %v", files, err)
	}
}

func impurities(f *ast.File) (problems []string) {
	ast.Inspect(f, func(n ast.Node) bool {
		if d, ok := n.(*ast.FuncDecl); ok && d.Recv == nil && d.Name.Name == "init" {
			problems = append(problems, "it has an init function")
		}
		if assign, ok := n.(*ast.AssignStmt); ok && slices.ContainsFunc(assign.Lhs, func(e ast.Expr) bool { return isGlobal(f, e) }) {
			problems = append(problems, "it changes a package variable")
		}
		if sel, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := sel.X.(*ast.Ident); ok && slices.Contains(clocks, x.Name+"."+sel.Sel.Name) {
				problems = append(problems, "it asks "+x.Name+"."+sel.Sel.Name)
			}
		}
		if _, ok := n.(*ast.GoStmt); ok {
			problems = append(problems, "it starts a goroutine")
		}
		return true
	})
	return problems
}

// isGlobal reports whether an expression is a part of a variable that is not local.
func isGlobal(f *ast.File, e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return isGlobal(f, e.X)
	case *ast.IndexExpr:
		return isGlobal(f, e.X)
	case *ast.Ident:
		return e.Name != "_" && (e.Obj == nil || e.Obj == f.Scope.Lookup(e.Name))
	}
	return false
}

var clocks = []string{
	"time.Now", "time.Since", "time.Until", "time.After", "time.AfterFunc", "time.Sleep", "time.NewTimer", "time.NewTicker", "time.Tick",
	"metav1.Now", "metav1.NowMicro", "fmt.Print", "fmt.Println", "fmt.Printf",
}

// The test above has to find what it looks for.
func TestImpurityIsFound(t *testing.T) {
	const source = `package p
import ("net/http"; "time")
var client = http.DefaultClient
func init() {}
func f() time.Time { go init(); client.Timeout = 0; return time.Now() }`
	f, err := parser.ParseFile(token.NewFileSet(), "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	if got := impurities(f); len(got) != 4 {
		t.Errorf("found %q, want four", got)
	}
}
