// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
)

// marker is a comment that names the invariant which the code below it keeps. It covers
// the function or the statement that follows.
var marker = regexp.MustCompile(`^//guard:([a-z0-9]+)$`)

// mutant is one change to the code that a test has to notice.
type mutant struct {
	id        int
	invariant string
	file      string
	line      int
	what      string
	// key identifies it after lines above it have changed.
	key string
}

// String is how a mutant is named in the output, and found by -only.
func (m mutant) String() string { return fmt.Sprintf("%s:%d: %s", m.file, m.line, m.what) }

// insertion is text that is added at an offset of a file.
type insertion struct {
	offset int
	text   string
}

// instrument writes all mutants of a file into it, each behind a switch. first is the id of
// the first one.
//
//	if a && b {   →   if (a || mutant_(2)) && (b || mutant_(3)) && !mutant_(1) {
//	drop(x)       →   if !mutant_(4) { drop(x) }
func instrument(path, text string, first int) (mutants []mutant, changed string, err error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, "", err
	}
	w := writer{fset: fset, path: path, text: text, next: first}
	marks := map[int]string{} // invariants by the line below their marker
	for _, group := range file.Comments {
		for _, c := range group.List {
			if m := marker.FindStringSubmatch(c.Text); m != nil {
				marks[fset.Position(group.End()).Line+1] = m[1]
			}
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n.(type) {
		case *ast.FuncDecl, ast.Stmt:
			line := fset.Position(n.Pos()).Line
			if invariant, is := marks[line]; is {
				delete(marks, line)
				w.invariant = invariant
				w.cover(n)
				return false
			}
		}
		return true
	})
	for line := range marks {
		return nil, "", fmt.Errorf("%s:%d: below this marker is no function or statement", path, line-1)
	}
	return w.mutants, w.apply(), nil
}

// writer collects the mutants of a file.
type writer struct {
	fset       *token.FileSet
	path, text string
	invariant  string
	next       int
	mutants    []mutant
	before     []insertion // outer ones first
	after      []insertion // inner ones first
}

// cover makes mutants of all conditions and effects in a node.
func (w *writer) cover(n ast.Node) {
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			w.condition(n.Cond)
			w.cover(n.Body)
			if n.Else != nil {
				w.cover(n.Else)
			}
			return false
		case *ast.SwitchStmt:
			for _, s := range n.Body.List {
				clause := s.(*ast.CaseClause)
				if n.Tag == nil {
					for _, condition := range clause.List {
						w.condition(condition)
					}
				}
				for _, s := range clause.Body {
					w.cover(s)
				}
			}
			return false
		case *ast.TypeSwitchStmt:
			w.cover(n.Body) // its head looks like a statement, but has no effect
			return false
		case *ast.CommClause:
			for _, s := range n.Body {
				w.cover(s)
			}
			return false
		case *ast.ForStmt:
			w.cover(n.Body) // without its condition it may never end
			return false
		case *ast.BinaryExpr:
			if n.Op == token.LAND || n.Op == token.LOR {
				w.operands(n)
				return false
			}
		case *ast.ExprStmt:
			w.effect(n)
		case *ast.AssignStmt:
			if n.Tok != token.DEFINE {
				w.effect(n)
			}
		case *ast.IncDecStmt:
			w.effect(n)
		}
		return true
	})
}

// condition makes one that is never met, and one that always is.
func (w *writer) condition(e ast.Expr) {
	if b, is := unparen(e).(*ast.BinaryExpr); is && (b.Op == token.LAND || b.Op == token.LOR) {
		// Always, or never: without one of the operands it is met, or is not, more often.
		w.wrap(e, b.Op == token.LOR)
		w.operands(b)
		return
	}
	w.wrap(e, false)
	w.wrap(e, true)
	w.cover(e)
}

// operands takes each of a && b && c, or a || b || c, out.
func (w *writer) operands(b *ast.BinaryExpr) {
	for _, side := range []ast.Expr{b.X, b.Y} {
		inner, compound := unparen(side).(*ast.BinaryExpr)
		compound = compound && (inner.Op == token.LAND || inner.Op == token.LOR)
		if !compound || inner.Op != b.Op {
			w.wrap(side, b.Op == token.LAND)
		}
		if compound {
			w.operands(inner)
		} else {
			w.cover(side)
		}
	}
}

func unparen(e ast.Expr) ast.Expr {
	for {
		p, is := e.(*ast.ParenExpr)
		if !is {
			return e
		}
		e = p.X
	}
}

// plainError is a condition that linters look after.
var plainError = regexp.MustCompile(`^err [!=]= nil$`)

// wrap makes a mutant in which an expression has one value. The switch comes last, so only those tests
// reach it in which the expression has the other value.
func (w *writer) wrap(e ast.Expr, value bool) {
	if plainError.MatchString(w.source(e)) {
		return
	}
	id := w.add(e, fmt.Sprintf("%s is %t", w.source(e), value))
	if value {
		w.around(e, "(", fmt.Sprintf(" || mutant_(%d))", id))
	} else {
		w.around(e, "(", fmt.Sprintf(" && !mutant_(%d))", id))
	}
}

// effect makes a mutant without a statement.
func (w *writer) effect(s ast.Stmt) {
	w.around(s, fmt.Sprintf("if !mutant_(%d) { ", w.add(s, "without "+w.source(s))), " }")
}

func (w *writer) add(n ast.Node, what string) int {
	w.next++
	key := w.path + " " + what
	for slices.ContainsFunc(w.mutants, func(m mutant) bool { return m.key == key }) {
		key += "'"
	}
	w.mutants = append(w.mutants, mutant{w.next - 1, w.invariant, w.path, w.fset.Position(n.Pos()).Line, what, key})
	return w.next - 1
}

func (w *writer) source(n ast.Node) string {
	text := strings.Join(strings.Fields(w.text[w.offset(n.Pos()):w.offset(n.End())]), " ")
	if len(text) > 80 {
		return text[:80] + "…"
	}
	return text
}

func (w *writer) offset(p token.Pos) int { return w.fset.Position(p).Offset }

func (w *writer) around(n ast.Node, before, after string) {
	w.before = append(w.before, insertion{w.offset(n.Pos()), before})
	w.after = slices.Insert(w.after, 0, insertion{w.offset(n.End()), after})
}

// apply inserts all texts. What ends at an offset comes before what begins there.
func (w *writer) apply() string {
	all := slices.Concat(w.after, w.before)
	slices.SortStableFunc(all, func(a, b insertion) int { return a.offset - b.offset })
	var out strings.Builder
	at := 0
	for _, i := range all {
		out.WriteString(w.text[at:i.offset])
		out.WriteString(i.text)
		at = i.offset
	}
	out.WriteString(w.text[at:])
	return out.String()
}
