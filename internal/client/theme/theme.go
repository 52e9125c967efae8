// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package theme has the type, colors and icons that the web UI shares with the audit reports.
//
// The icons are unchanged files of Lucide 1.94.0 (https://lucide.dev, npm package lucide-static). The style sheet is our own, because
// these few rules are a tenth of the size of a CSS library, and each audit report embeds them.
package theme

import (
	"embed"
	"html/template"
	"strings"
)

// CSS is the shared style sheet.
//
//go:embed theme.css
var CSS string

// IconLicense is Lucide's license, which has to accompany the icons.
//
//go:embed icons/LICENSE
var IconLicense string

//go:embed icons/*.svg
var icons embed.FS

// Total is a figure at the top of a report.
type Total struct {
	Label, Value string
	// IsBad is true if a reader must not overlook the figure.
	IsBad bool
}

// Funcs returns the template functions theme, for a style element, and icon, which takes the name of a file in icons.
func Funcs() template.FuncMap {
	return template.FuncMap{
		"theme": func() template.CSS { return template.CSS(CSS) }, //nolint:gosec // an embedded file
		"icon":  icon,
	}
}

// icon returns an inline SVG element, because the content security policy allows no images. theme.css has its stroke.
func icon(name string) (template.HTML, error) {
	file, err := icons.ReadFile("icons/" + name + ".svg")
	_, shapes, _ := strings.Cut(string(file), "\n>\n")
	element := `<svg class="icon" viewBox="0 0 24 24" aria-hidden="true">` + strings.Join(strings.Fields(shapes), " ")
	return template.HTML(element), err //nolint:gosec // an embedded file
}
