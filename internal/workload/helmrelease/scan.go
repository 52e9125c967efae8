// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package helmrelease

import (
	"bufio"
	"bytes"
	"errors"
	"io"
)

// maxLine is how many bytes of a manifest line MayHave examines.
const maxLine = 4096

// MayHave reports whether the Helm release in the data of a Secret may contain an object. It scans the release in constant
// memory, without a YAML parser. If it cannot rule the object out, for example in damaged or oversized data, it returns true.
func MayHave(data map[string][]byte, kind, name string) bool {
	stream, err := decompress(data)
	if err != nil {
		return true
	}
	in := bufio.NewReader(stream)
	search := objectSearch{kind: []byte(kind), name: []byte(name)}
	line := make([]byte, 0, maxLine)
	hasManifest := false
	for !search.found {
		// Helm writes compact JSON, and uses this key for the release and for each hook. Inside a string, the quotes are escaped.
		if err := skipPast(in, `"manifest":"`); err != nil {
			isComplete := errors.Is(err, io.EOF) && stream.N > 0
			return !isComplete || !hasManifest
		}
		hasManifest = true
		for isLast := false; !isLast; {
			line, isLast, err = readLine(in, line[:0])
			if err != nil {
				return true
			}
			search.addLine(line)
		}
		search.endDocument()
	}
	return true
}

// skipPast discards the input through the next occurrence of text.
func skipPast(in *bufio.Reader, text string) error {
	for {
		next, err := in.Peek(len(text))
		if err != nil {
			return err
		}
		if string(next) == text {
			_, err = in.Discard(len(text))
			return err
		}
		_, _ = in.Discard(1) // the byte is buffered
	}
}

// readLine appends the next line of a JSON string to line, up to maxLine bytes. It does not decode \u escapes, which
// encoding/json never uses for the characters of a name.
func readLine(in *bufio.Reader, line []byte) (_ []byte, isLast bool, _ error) {
	for {
		char, err := in.ReadByte()
		if err != nil || char == '"' {
			return line, true, err
		}
		if char == '\\' {
			char, err = in.ReadByte()
			switch {
			case err != nil || char == 'n':
				return line, false, err
			case char == 'r' || char == 't':
				char = ' '
			case char != '"':
				char = '\\'
			}
		}
		if len(line) < maxLine {
			line = append(line, char)
		}
	}
}

// objectSearch looks for a YAML document that mentions the name, and does not plainly declare another kind or name.
type objectSearch struct {
	kind, name []byte
	found      bool
	document
}

// document is what the lines of the current YAML document have shown.
type document struct {
	mentionsName, mentionsKind          bool
	hasKind, hasOtherKind, hasOtherName bool
	inMetadata                          bool
	// metadataIndent is the indentation of the fields in metadata, or 0 before the first one.
	metadataIndent int
}

func (s *objectSearch) endDocument() {
	isOtherObject := s.hasOtherKind || (s.hasKind && s.hasOtherName)
	if s.mentionsName && s.mentionsKind && !isOtherObject {
		s.found = true
	}
	s.document = document{}
}

func (s *objectSearch) addLine(line []byte) {
	if bytes.HasPrefix(line, []byte("---")) {
		s.endDocument()
	}
	text := bytes.TrimLeft(line, " ")
	if len(text) == 0 || text[0] == '#' {
		return
	}
	isTruncated := len(line) == maxLine
	s.mentionsName = s.mentionsName || isTruncated || bytes.Contains(text, s.name)
	s.mentionsKind = s.mentionsKind || isTruncated || bytes.Contains(text, s.kind)

	indent := len(line) - len(text)
	if s.metadataIndent == 0 {
		s.metadataIndent = indent
	}
	switch {
	case indent == 0:
		s.inMetadata = string(bytes.TrimSpace(text)) == "metadata:"
		s.metadataIndent = 0
		s.readName(text, "metadata: {name:")
		if kind, ok := plainValue(text, "kind:"); ok {
			s.hasKind = bytes.Equal(kind, s.kind)
			s.hasOtherKind = len(kind) > 0 && !s.hasKind && !bytes.HasSuffix(kind, []byte("List"))
		}
	case s.inMetadata && indent == s.metadataIndent:
		s.readName(text, "name:")
	}
}

func (s *objectSearch) readName(text []byte, prefix string) {
	if name, ok := plainValue(text, prefix); ok {
		s.hasOtherName = len(name) > 0 && !bytes.Equal(name, s.name)
	}
}

// plainValue returns the word after a prefix, without its quotes. The word is empty for an alias, a tag, a block scalar, an
// escape sequence or any other notation that needs a parser.
func plainValue(text []byte, prefix string) (word []byte, hasPrefix bool) {
	word, hasPrefix = bytes.CutPrefix(text, []byte(prefix))
	word = bytes.TrimLeft(word, ` "'`)
	if end := bytes.IndexAny(word, ` "',}`); end >= 0 {
		word = word[:end]
	}
	if bytes.ContainsAny(word, `*&!|>#\`) {
		return nil, hasPrefix
	}
	return word, hasPrefix
}
