package main

import (
	"fmt"
	"html"
	"math"
	"strings"
)

const (
	panelWidth, panelHeight = 440, 240
	axesWidth, axesHeight   = 350, 160
	legendHeight            = 40
)

// strokes are the SVG line styles of a plot's variants. They differ in their dashes too, for readers who cannot tell the colors apart.
var strokes = []string{
	`stroke="#0072b2"`, `stroke="#cc79a7" stroke-dasharray="10 2 2 2"`, `stroke="#d55e00" stroke-dasharray="7 3"`, `stroke="#009e73" stroke-dasharray="2 2"`,
}

// panel is one chart of a plot. value returns a point's y value, or NaN to leave the point out.
type panel struct {
	title       string
	value       func(point) float64
	logarithmic bool
}

var throughputPanel = panel{title: "Throughput (tasks/s)", value: func(p point) float64 { return p.Rate }}

// plots has the x-axis label and the four charts for each workload whose samples have a Timeline.
var plots = map[string]struct {
	xLabel string
	panels [4]panel
}{
	"steady-state": {"minutes", [4]panel{
		throughputPanel,
		{title: "Enqueue-to-start latency, p99 (ms)", value: p99Of},
		{title: "Tables and indexes (MB)", value: func(p point) float64 { return p.TableMB }},
		{title: "Worker memory (MB)", value: func(p point) float64 { return p.WorkerMB }},
	}},
	"old-snapshot": {"age of the snapshot in minutes", [4]panel{
		{"Pages per task (log scale)", pagesOf, true},
		throughputPanel,
		{"Wait, p50 (ms, log scale)", p50Of, true},
		{"Wait, p99 (ms, log scale)", p99Of, true},
	}},
}

// plot returns an SVG image that charts the Timeline of each variant in g. It uses only the samples of the first round.
func (g group) plot() string {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12" role="img">
<title>%s</title><rect width="100%%" height="100%%" fill="white"/>
`, 2*panelWidth, legendHeight+2*panelHeight, html.EscapeString(g.Name))
	for n, v := range g.Variants {
		x := 65 + 200*n
		fmt.Fprintf(&b, `<path d="M%d 20h30" stroke-width="2" %s/><text x="%d" y="24">%s</text>`+"\n", x, strokes[n%len(strokes)], x+36, html.EscapeString(v.Name))
	}
	for position, p := range plots[g.Workload].panels {
		g.draw(&b, position, p)
	}
	return b.String() + "</svg>\n"
}

func (g group) draw(b *strings.Builder, position int, chart panel) {
	minutes, top := 0.0, 1.0
	for _, v := range g.Variants {
		for _, p := range v.Samples[0].Timeline {
			minutes = max(minutes, p.Seconds/60)
			if y := chart.value(p); y > top {
				top = y
			}
		}
	}
	ticks, height := chart.axis(top)
	fmt.Fprintf(b, `<g transform="translate(%d %d)"><text y="%d" font-weight="bold">%s</text><text x="%d" y="34" text-anchor="middle">%s</text>`+"\n",
		65+position%2*panelWidth, legendHeight+30+axesHeight+position/2*panelHeight, -axesHeight-12, chart.title, axesWidth/2, plots[g.Workload].xLabel)
	for _, y := range ticks {
		fmt.Fprintf(b, `<path d="M0 %.1[1]fh%[2]d" stroke="#ddd"/><text x="-6" y="%.1[1]f" dy="4" text-anchor="end">%[3]s</text>`+"\n", -height(y), axesWidth, number(y, 0))
	}
	for x := 0.0; x <= minutes; x += tickStep(minutes) {
		fmt.Fprintf(b, `<text x="%.1f" y="18" text-anchor="middle">%.4g</text>`+"\n", x/minutes*axesWidth, x)
	}
	for n, v := range g.Variants {
		var points []string
		for _, p := range v.Samples[0].Timeline {
			if y := chart.value(p); !math.IsNaN(y) {
				points = append(points, fmt.Sprintf("%.1f,%.1f", p.Seconds/60/minutes*axesWidth, -height(y)))
			}
		}
		fmt.Fprintf(b, `<polyline fill="none" stroke-width="2" %s points="%s"/>`+"\n", strokes[n%len(strokes)], strings.Join(points, " "))
	}
	b.WriteString("</g>\n")
}

// axis returns the tick values of a y-axis that reaches at least the value top, and a function that converts a value to its height in
// pixels. A logarithmic axis starts at 1.
func (chart panel) axis(top float64) (ticks []float64, height func(float64) float64) {
	if chart.logarithmic {
		decades := max(1, math.Ceil(math.Log10(top)))
		for n := 0.0; n <= decades; n++ {
			ticks = append(ticks, math.Pow(10, n))
		}
		return ticks, func(y float64) float64 { return math.Log10(max(y, 1)) / decades * axesHeight }
	}
	step := max(1, tickStep(top))
	top = step * math.Ceil(top/step)
	for y := 0.0; y <= top; y += step {
		ticks = append(ticks, y)
	}
	return ticks, func(y float64) float64 { return y / top * axesHeight }
}

// tickStep returns the distance between axis ticks: 1, 2 or 5 times a power of ten, such that span is divided into at most six parts.
func tickStep(span float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(span/6)))
	for _, factor := range []float64{1, 2, 5} {
		if 6*factor*unit >= span {
			return factor * unit
		}
	}
	return 10 * unit
}
