package main

import (
	"encoding/xml"
	"maps"
	"testing"
)

func TestSummarize(t *testing.T) {
	var timeline []point
	sizes := []float64{900, 50, 100, 80, 500, 500, 150, 120}
	for n, rate := range []float64{90, 110, 1, 1, 1, 1, 70, 90} {
		timeline = append(timeline, point{Seconds: 30.01 * float64(n+1), Rate: rate, TableMB: sizes[n], WorkerPeakMB: float64(n)})
	}
	want := map[string]float64{"last_to_first_minute": 0.8, "table_growth": 1.5, "table_mb": 120, "worker_peak_mb": 7, "upper_quartile_rate": 90}
	if got := summarize(timeline); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPlot(t *testing.T) {
	timeline := []point{{Seconds: 30, Rate: 100}, {Seconds: 60, Rate: 50, P99: new(4.0)}}
	g := group{Workload: "steady-state", Variants: []variant{{Name: "a < b", Samples: []sample{{Timeline: timeline}}}}}
	var svg struct {
		Lines []struct {
			Points string `xml:"points,attr"`
		} `xml:"g>polyline"`
	}
	if err := xml.Unmarshal([]byte(g.plot()), &svg); err != nil {
		t.Fatal(err)
	}
	if len(svg.Lines) != 4 || svg.Lines[0].Points != "175.0,-160.0 350.0,-80.0" || svg.Lines[1].Points != "350.0,-160.0" {
		t.Errorf("lines: %v", svg.Lines)
	}
}
