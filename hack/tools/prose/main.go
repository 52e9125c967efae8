// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command prose writes the comments and messages of Go files as Markdown, because Vale reads no Go
// strings. Each text is one paragraph, after one with its file and line.
//
//	go run . ../../../main.go > texts.md
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
	"strconv"
	"strings"
)

func main() {
	files := token.NewFileSet()
	write := func(at token.Pos, text string) {
		if words := strings.Fields(text); len(words) > 2 {
			fmt.Printf("`%s`\n\n%s\n\n", files.Position(at), strings.Join(words, " "))
		}
	}
	for _, path := range os.Args[1:] {
		file, err := parser.ParseFile(files, path, nil, parser.ParseComments)
		if err != nil {
			log.Fatal(err)
		}
		identifiers := map[string]bool{}
		for node := range ast.Preorder(file) {
			if identifier, is := node.(*ast.Ident); is {
				identifiers[strings.ToLower(identifier.Name)] = true
			}
		}
		for _, comment := range file.Comments {
			text, _, _ := strings.Cut("\n"+comment.Text(), "\n+") // markers of controller-gen
			// A doc comment begins with an identifier, which is code.
			if words := strings.Fields(text); len(words) > 0 && identifiers[strings.ToLower(words[0])] {
				text = strings.Replace(text, words[0], "`"+words[0]+"`", 1)
			}
			for paragraph := range strings.SplitSeq(text, "\n\n") {
				if !strings.HasPrefix(paragraph, "\t") { // an example
					write(comment.Pos(), paragraph)
				}
			}
		}
		for node := range ast.Preorder(file) {
			if literal, is := node.(*ast.BasicLit); is && literal.Kind == token.STRING {
				text, _ := strconv.Unquote(literal.Value)
				for line := range strings.Lines(text) {
					sentences, _, _ := strings.Cut(line, ": kubectl ")
					write(literal.Pos(), sentences)
				}
			}
		}
	}
}
