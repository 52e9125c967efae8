// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"bytes"
	"fmt"
	"html"
	"regexp"
	"strings"

	"github.com/countersign/countersign/test/framework/page"
)

// The picture is an SVG with one line of the file for each line of the terminal, so that its changes can be reviewed.
// The recorders of terminals need a browser and ffmpeg, and write a binary file.
const (
	picturePage = "test/e2e/docs/picture.md"
	picture     = "docs/images/release.svg"

	columns               = 120
	columnWidth           = 7.8 // pixels, at a font size of 13
	lineHeight, margin    = 19, 18
	afterCommand, perLine = 1.0, 0.5 // seconds; they are fixed, so that the speed of the machine does not show
	afterScene            = 3.5
)

// row is a line of the terminal, which appears at a time.
type row struct {
	class, text string
	appears     float64
}

// fitting matches as many words as the terminal has room for, or else a part of a long word.
var fitting = regexp.MustCompile(fmt.Sprintf(`.{1,%d}(?: |$)|.{%[1]d}`, columns))

// draw returns an animation that shows the scenes one after another, and repeats. A viewer without animations
// shows the first scene.
func draw(transcript []page.Exchange) []byte {
	scenes, total := cut(transcript)
	rows := 0
	for _, scene := range scenes {
		rows = max(rows, len(scene))
	}
	var svg bytes.Buffer
	fmt.Fprintf(&svg,
		`<svg xmlns="http://www.w3.org/2000/svg" width="%.0f" height="%d" viewBox="0 0 %.0[1]f %[2]d" xml:space="preserve">
<!-- Generated from test/e2e/docs/picture.md. Do not edit. -->
<style>text{font:13px ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre;fill:#b1bac4}
.command{fill:#7ee787}.title{font:600 16px system-ui,sans-serif;fill:#fff}</style>
<rect width="100%%" height="100%%" rx="8" fill="#161b22"/>
`, columns*columnWidth+2*margin, rows*lineHeight+2*margin)
	for i, scene := range scenes {
		ends := total
		opacity := 0
		if i+1 < len(scenes) {
			ends = scenes[i+1][0].appears
		}
		if i == 0 {
			opacity = 1
		}
		for y, r := range scene {
			if r.text != "" {
				fmt.Fprintf(&svg, `<text x="%d" y="%d" class=%q opacity="%d">%s`+
					`<animate attributeName="opacity" calcMode="discrete" values="0;1;0" keyTimes="0;%.3f;%.3f" `+
					`dur="%.1fs" repeatCount="indefinite"/></text>`+"\n",
					margin, margin+14+y*lineHeight, r.class, opacity, html.EscapeString(r.text), r.appears/total, ends/total, total)
			}
		}
	}
	svg.WriteString("</svg>\n")
	return svg.Bytes()
}

// cut returns the rows of each scene, and the seconds of all scenes. A command that is a comment is the title of a new scene.
func cut(transcript []page.Exchange) (scenes [][]row, now float64) {
	add := func(class, text string) {
		scenes[len(scenes)-1] = append(scenes[len(scenes)-1], row{class, text, now})
	}
	for _, e := range transcript {
		if title, ok := strings.CutPrefix(e.Command, "# "); ok {
			if len(scenes) > 0 {
				now += afterScene
			}
			scenes = append(scenes, nil)
			add("title", fmt.Sprintf("%d. %s", len(scenes), title))
			now += afterCommand
			continue
		}
		add("output", "")
		add("command", "$ "+e.Command)
		now += afterCommand
		before := len(scenes[len(scenes)-1])
		for line := range strings.Lines(e.Output) {
			for _, part := range fitting.FindAllString(strings.TrimRight(line, " \n"), -1) {
				add("output", strings.TrimRight(part, " "))
			}
		}
		now += perLine * float64(len(scenes[len(scenes)-1])-before)
	}
	return scenes, now + afterScene
}
