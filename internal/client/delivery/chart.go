// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"cmp"
	"encoding/base64"
	"html/template"
	"slices"
	"strings"

	"github.com/go-analyze/charts"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/internal/text/wording"
)

// chart is a bar chart. A missing value gets no bar and no label, and a zero gets its label.
type chart struct {
	Title                             string
	isHorizontal, isDuration, isShare bool
	// names has the legend, if there are several series.
	names   []string
	labels  []string
	series  [][]float64
	largest float64
	// HasValues is false if all values are missing.
	HasValues bool
}

// add adds a category, with one value for each series.
func (c *chart) add(label string, values ...*float64) {
	position := len(c.labels)
	if c.isHorizontal {
		position = 0                                                                    // the library begins at the bottom
		label = wording.Shorten(label, 32) + strings.Repeat(" ", min(len(label), 32)/2) // the reader's font can be wider
	}
	if c.series == nil {
		c.series = make([][]float64, len(values))
	}
	c.labels = slices.Insert(c.labels, position, label)
	for i, value := range values {
		c.series[i] = slices.Insert(c.series[i], position, ptr.Deref(value, charts.GetNullValue()))
		c.largest = max(c.largest, ptr.Deref(value, 0))
		c.HasValues = c.HasValues || value != nil
	}
}

// Unit is for the caption of a vertical chart, whose bars have no space for it.
func (c chart) Unit() string {
	switch unit, _ := unitFor(c.largest); {
	case c.isHorizontal:
	case c.isShare:
		return "%"
	case c.isDuration:
		return unit
	}
	return ""
}

func (c chart) labelOf(value float64) string {
	switch _, length := unitFor(c.largest); {
	case c.isHorizontal && c.isShare:
		return formatShare(&value)
	case c.isHorizontal:
		return formatDuration(&value)
	case c.isShare:
		value *= 100
	case c.isDuration:
		value /= length
	}
	return roughly(value)
}

// Image returns the chart as a data URL. A browser runs nothing in an image, whatever its labels say.
func (c chart) Image() (template.URL, error) {
	colors := []charts.Color{charts.ColorFromHex("#0b57a4"), charts.ColorFromHex("#8cc0fa")}
	options := charts.NewBarChartOptionWithData(c.series)
	options.Theme = charts.GetTheme(charts.ThemeLight).WithSeriesColors(colors)
	options.Padding = charts.NewBoxEqual(8)
	options.Horizontal = c.isHorizontal
	options.Legend.SeriesNames = c.names
	options.CategoryAxis.Labels = c.labels
	options.CategoryAxis.LabelCount = len(c.labels)
	options.CategoryAxis.LabelFontStyle.FontSize = 10
	const marginForLabels = 1.2
	options.ValueAxis = []charts.ValueAxisOption{{Show: new(false), Min: new(0.0), Max: new(cmp.Or(c.largest, 1) * marginForLabels)}}
	for i := range options.SeriesList {
		options.SeriesList[i].Label = charts.SeriesLabel{Show: new(true), ValueFormatter: c.labelOf}
	}
	size := charts.PainterOptions{OutputFormat: charts.ChartOutputSVG, Width: 520, Height: 180}
	if c.isHorizontal {
		size.Height = 20*len(c.series) + len(c.labels)*(16+18*len(c.series))
	} else {
		size.Width = max(size.Width, 42*len(c.labels))
		options.BarSize = min(0.8, 0.15*float64(len(c.labels)))
	}

	painter := charts.NewPainter(size)
	if err := painter.BarChart(options); err != nil {
		return "", err
	}
	svg, err := painter.Bytes()
	return template.URL("data:image/svg+xml;base64," + base64.StdEncoding.EncodeToString(svg)), err
}
