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

// strokes differ in their dashes too, for readers who cannot tell the colors apart.
var strokes = []string{`stroke="#0072b2"`, `stroke="#d55e00" stroke-dasharray="7 3"`, `stroke="#009e73" stroke-dasharray="2 2"`}

// plot draws the timelines of a group's first round as SVG.
func (g group) plot() string {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12" role="img">
<title>%s</title><rect width="100%%" height="100%%" fill="white"/>
`, 2*panelWidth, legendHeight+2*panelHeight, html.EscapeString(g.Name))
	for n, v := range g.Variants {
		x := 65 + 180*n
		fmt.Fprintf(&b, `<path d="M%d 20h30" stroke-width="2" %s/><text x="%d" y="24">%s</text>`+"\n", x, strokes[n%len(strokes)], x+36, html.EscapeString(v.Name))
	}
	g.panel(&b, 0, "Throughput (tasks/s)", func(p point) *float64 { return &p.Rate })
	g.panel(&b, 1, "Enqueue-to-start latency, p99 (ms)", func(p point) *float64 { return p.P99 })
	g.panel(&b, 2, "Tables and indexes (MB)", func(p point) *float64 { return &p.TableMB })
	g.panel(&b, 3, "Worker memory (MB)", func(p point) *float64 { return &p.WorkerMB })
	return b.String() + "</svg>\n"
}

func (g group) panel(b *strings.Builder, position int, title string, value func(point) *float64) {
	minutes, top := 0.0, 1.0
	for _, v := range g.Variants {
		for _, p := range v.Samples[0].Timeline {
			minutes = max(minutes, p.Seconds/60)
			if y := value(p); y != nil {
				top = max(top, *y)
			}
		}
	}
	step := max(1, tickStep(top))
	top = step * math.Ceil(top/step)
	fmt.Fprintf(b, `<g transform="translate(%d %d)"><text y="%d" font-weight="bold">%s</text><text x="%d" y="34" text-anchor="middle">minutes</text>`+"\n",
		65+position%2*panelWidth, legendHeight+30+axesHeight+position/2*panelHeight, -axesHeight-12, title, axesWidth/2)
	for y := 0.0; y <= top; y += step {
		fmt.Fprintf(b, `<path d="M0 %.1[1]fh%[2]d" stroke="#ddd"/><text x="-6" y="%.1[1]f" dy="4" text-anchor="end">%[3]s</text>`+"\n", -y/top*axesHeight, axesWidth, number(y, 0))
	}
	for x := 0.0; x <= minutes; x += tickStep(minutes) {
		fmt.Fprintf(b, `<text x="%.1f" y="18" text-anchor="middle">%.4g</text>`+"\n", x/minutes*axesWidth, x)
	}
	for n, v := range g.Variants {
		var points []string
		for _, p := range v.Samples[0].Timeline {
			if y := value(p); y != nil {
				points = append(points, fmt.Sprintf("%.1f,%.1f", p.Seconds/60/minutes*axesWidth, -*y/top*axesHeight))
			}
		}
		fmt.Fprintf(b, `<polyline fill="none" stroke-width="2" %s points="%s"/>`+"\n", strokes[n%len(strokes)], strings.Join(points, " "))
	}
	b.WriteString("</g>\n")
}

// tickStep returns a round step that divides a range into at most six parts.
func tickStep(span float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(span/6)))
	for _, factor := range []float64{1, 2, 5} {
		if 6*factor*unit >= span {
			return factor * unit
		}
	}
	return 10 * unit
}
