// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"fmt"
	"html/template"
	"io"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/process/footprint"
	"github.com/countersign/countersign/controllers/rules/jsondiff"
)

// frame is the data of templates/frame.html, which surrounds each page.
type frame struct {
	Title, Base, Cluster, User string
	// Refresh is the address from which live.js updates the page, or empty.
	Refresh string
	// Stopped is true if the operator does not run.
	Stopped bool
	// Page is the data of the page's own template.
	Page any
}

var functions = template.FuncMap{
	"join":      func(all []string) string { return strings.Join(all, ", ") },
	"digest":    view.Style{}.Digest,
	"image":     view.Style{}.Image,
	"host":      view.LinkHost,
	"details":   view.Details,
	"unchanged": view.Unchanged,
	"checked":   view.CheckLevel,
	"verified":  func() string { return view.Verified },
	"ago":       ago,
	"clock":     func(t time.Time) string { return t.UTC().Format("2 Jan 2006, 15:04 UTC") },
	"phase":     func(p v1alpha1.Phase) string { return cmp.Or(wordStart.ReplaceAllString(string(p), " $0"), "New") },
}

var wordStart = regexp.MustCompile(`\B[A-Z]`)

// templates has each page together with the frame, by name.
var templates = sync.OnceValue(func() map[string]*template.Template {
	all := map[string]*template.Template{}
	entries, _ := files.ReadDir("templates") // it is embedded
	for _, file := range entries {
		all[strings.TrimSuffix(file.Name(), ".html")] = template.Must(template.New("frame.html").Funcs(functions).
			ParseFS(files, "templates/frame.html", "templates/shared.html", "templates/"+file.Name()))
	}
	return all
})

// render writes a page. It filters the finished HTML, so that no template can forget to reveal hidden characters.
func (v *visit) render(status int, name string, f frame) error {
	if f.Base, f.Cluster, f.Stopped = v.Base, v.Cluster, v.stopped; v.person != nil {
		f.User = v.person.User
	}
	var html limited
	if err := templates()[name].Execute(&html, f); err != nil {
		return fmt.Errorf("write page %s: %w", name, err)
	}
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.WriteHeader(status)
	_, _ = io.WriteString(v.w, view.Reveal(html.String())) // the browser may have left
	return nil
}

// limited collects up to pageBytes.
type limited struct{ strings.Builder }

func (l *limited) Write(p []byte) (int, error) {
	if l.Len()+len(p) > pageBytes {
		return 0, errTooLarge
	}
	return l.Builder.Write(p)
}

// shorten cuts long texts down to their changed lines. It removes all changes if they still do not fit on a page.
func shorten(d *view.Diff) {
	for _, part := range d.Parts {
		for i, c := range part.Changes {
			part.Changes[i] = excerpt(c)
		}
	}
	if footprint.Of(d.Parts) > changeBytes {
		d.Unseen, d.Parts = view.TooLarge, []view.Part{{Name: "NOT SHOWN", Says: []string{view.TooLarge}}}
	}
}

// excerpt leaves out the equal lines at the beginning and the end of a long text, except for three on each side.
func excerpt(c view.Change) view.Change {
	const context = 3
	was, is := strings.Split(c.Before.String(), "\n"), strings.Split(c.After.String(), "\n")
	head, tail, shorter := 0, 0, min(len(was), len(is))
	for head < shorter && was[head] == is[head] {
		head++
	}
	for head+tail < shorter && was[len(was)-1-tail] == is[len(is)-1-tail] {
		tail++
	}
	if head, tail = max(0, head-context), max(0, tail-context); head+tail == 0 {
		return c
	}
	return view.Change{
		Path:   fmt.Sprintf("%s, from line %d (unchanged lines that only kubectl countersign diff shows: %d)", c.Path, head+1, head+tail),
		Before: jsondiff.ValueOf(strings.Join(was[head:len(was)-tail], "\n")), After: jsondiff.ValueOf(strings.Join(is[head:len(is)-tail], "\n")),
	}
}

// link returns the path of a Release's page.
func (v *visit) link(rel *v1alpha1.Release) string {
	return v.Base + "/" + rel.Namespace + "/" + rel.Name
}

func ago(t time.Time) string {
	switch d := time.Since(t); {
	case d < 2*time.Minute:
		return "just now"
	case d < 2*time.Hour:
		return fmt.Sprintf("%d minutes ago", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d hours ago", d/time.Hour)
	default:
		return fmt.Sprintf("%d days ago", d/(24*time.Hour))
	}
}
