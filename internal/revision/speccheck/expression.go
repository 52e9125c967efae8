// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package speccheck

import (
	"fmt"
	"regexp"
	"regexp/syntax"
)

// maxExpressionSize is the maximum size of a regular expression, in characters and groups after all
// repetitions. An expression of size 10,000 takes seconds for each answer.
const maxExpressionSize = 1000

// CompileExpression compiles a regular expression from a spec, if it is small enough.
func CompileExpression(text string) (*regexp.Regexp, error) {
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	if size := expandedSize(parsed); size > maxExpressionSize {
		return nil, fmt.Errorf("with its repetitions written out it has %d elements, but at most %d are allowed", size, maxExpressionSize)
	}
	return regexp.Compile(text)
}

// expandedSize counts the characters and operators of an expression, with each repetition written out.
func expandedSize(e *syntax.Regexp) int {
	size := 1
	if e.Op == syntax.OpLiteral {
		size = len(e.Rune)
	}
	for _, part := range e.Sub {
		size += expandedSize(part)
	}
	if e.Op == syntax.OpRepeat {
		size *= max(e.Min, e.Max, 1)
	}
	return size
}
