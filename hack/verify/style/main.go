// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command style finds two habits that make Go hard to read: an effect in the head of an if or a switch,
// and && within || without parentheses. CONTRIBUTING.md shows what to write instead.
//
//	hack/run verify/style FILE...
//
// It reads only the product's files, and skips tools, tests and generated code.
//
// No linter of golangci-lint finds both habits. The check initClause of gocritic finds a call in the head
// of an if, but no assignment. Rules for ruleguard could find both, but the product's go.mod would have
// to require ruleguard's module dsl.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	hiddenEffectMessage = "hidden effect: the head of this statement changes something. " +
		"Move the assignment or the call to a line of its own"
	mixedConditionMessage = "mixed condition: && is within || without parentheses. " +
		"Give the terms with && a name, return early, or add parentheses if the condition is short"
)

// testFolders have code that only tests use.
var testFolders = []string{"testdata", "stagetest", "identitytest", "kstatustest"}

func main() {
	log.SetFlags(0)
	count := 0
	for _, path := range os.Args[1:] {
		if !belongsToProduct(path) {
			continue
		}
		source, err := os.ReadFile(path)
		if err != nil {
			log.Fatal(err)
		}
		findings, err := checkFile(path, source)
		if err != nil {
			log.Fatal(err)
		}
		for _, finding := range findings {
			fmt.Println(finding)
		}
		count += len(findings)
	}
	if count > 0 {
		log.Fatalf(`statements that are hard to read: %d; see CONTRIBUTING.md, "Go style"`, count)
	}
}

// belongsToProduct takes a path that is relative to the root of the repository.
func belongsToProduct(path string) bool {
	folders := strings.Split(filepath.ToSlash(filepath.Dir(path)), "/")
	if folders[0] == "hack" || folders[0] == "test" || strings.HasSuffix(path, "_test.go") {
		return false
	}
	return !slices.ContainsFunc(folders, func(folder string) bool { return slices.Contains(testFolders, folder) })
}

// checkFile returns a line for each finding, with its position and its message.
func checkFile(path string, source []byte) ([]string, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if ast.IsGenerated(file) {
		return nil, nil
	}

	var findings []string
	report := func(node ast.Node, message string) {
		finding := fmt.Sprintf("%s: %s", positions.Position(node.Pos()), message)
		if !slices.Contains(findings, finding) { // one condition can mix the operators several times
			findings = append(findings, finding)
		}
	}
	ast.PreorderStack(file, nil, func(node ast.Node, ancestors []ast.Node) bool {
		if head := headOf(node); hidesEffect(head) {
			report(head, hiddenEffectMessage)
		}
		if hasOperator(node, token.LAND) && hasOperator(ancestors[len(ancestors)-1], token.LOR) {
			report(wholeCondition(node, ancestors), mixedConditionMessage)
		}
		return true
	})
	return findings, nil
}

// headOf returns the statement before the semicolon of an if or a switch, or nil.
func headOf(node ast.Node) ast.Stmt {
	switch statement := node.(type) {
	case *ast.IfStmt:
		return statement.Init
	case *ast.SwitchStmt:
		return statement.Init
	}
	return nil
}

// hidesEffect reports whether a head is a call, or assigns to something that exists outside its statement.
// It allows Go's idioms, such as `if value, err = read(); err != nil`.
func hidesEffect(head ast.Stmt) bool {
	if assignment, ok := head.(*ast.AssignStmt); ok {
		declaresVariables := assignment.Tok == token.DEFINE
		return !declaresVariables && !slices.ContainsFunc(assignment.Lhs, isErrorOrOK)
	}
	_, isCall := head.(*ast.ExprStmt)
	_, counts := head.(*ast.IncDecStmt)
	return isCall || counts
}

// isErrorOrOK decides by the name of the variable, because loading the types takes much longer.
func isErrorOrOK(target ast.Expr) bool {
	variable, ok := target.(*ast.Ident)
	if !ok {
		return false
	}
	return variable.Name == "ok" || strings.Contains(strings.ToLower(variable.Name), "err")
}

func hasOperator(node ast.Node, operator token.Token) bool {
	binary, ok := node.(*ast.BinaryExpr)
	return ok && binary.Op == operator
}

// wholeCondition returns the outermost && or || that a term belongs to.
func wholeCondition(term ast.Node, ancestors []ast.Node) ast.Node {
	condition := term
	for _, ancestor := range slices.Backward(ancestors) {
		switch ancestor.(type) {
		case *ast.ParenExpr, *ast.UnaryExpr:
			continue
		}
		if !hasOperator(ancestor, token.LAND) && !hasOperator(ancestor, token.LOR) {
			break
		}
		condition = ancestor
	}
	return condition
}
