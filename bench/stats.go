package main

import (
	"math"
	"slices"
)

func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return (sorted[middle-1] + sorted[middle]) / 2
}

// percentile returns the pth percentile (0 to 100) of the sorted values by the nearest-rank method, or NaN if there are none.
func percentile(sorted []float64, p int) float64 {
	if len(sorted) == 0 {
		return math.NaN()
	}
	return sorted[max(0, (len(sorted)*p+99)/100-1)]
}

// measure extracts one figure from a sample, or NaN if it has none.
type measure func(s sample) float64

func rate(s sample) float64    { return s.Rate }
func seconds(s sample) float64 { return s.Seconds }
func wal(s sample) float64     { return s.WALBytes }
func client(s sample) float64  { return s.ClientMicros }

func server(s sample) float64 {
	if s.ServerMicros == nil {
		return math.NaN()
	}
	return *s.ServerMicros
}

func extra(name string) measure {
	return func(s sample) float64 {
		if v, ok := s.Extra[name]; ok {
			return v
		}
		return math.NaN()
	}
}

// lastWindow returns the rate in the last of the measurement windows that a run was divided into, or NaN if it has none.
func lastWindow(s sample) float64 {
	if len(s.Windows) == 0 {
		return math.NaN()
	}
	return s.Windows[len(s.Windows)-1]
}

func pick(samples []sample, m measure) []float64 {
	var values []float64
	for _, s := range samples {
		if v := m(s); !math.IsNaN(v) {
			values = append(values, v)
		}
	}
	return values
}

// ratio returns the median of m(a[i]) / m(b[i]) over the rounds i, or NaN if no round gives a finite quotient. Dividing within a round
// cancels out changes in the machine's speed between rounds.
func ratio(a, b []sample, m measure) float64 { return median(ratios(a, b, m)) }

// ratios returns the finite quotients m(a[i]) / m(b[i]) of the rounds i.
func ratios(a, b []sample, m measure) []float64 {
	var found []float64
	for i := range min(len(a), len(b)) {
		if r := m(a[i]) / m(b[i]); !math.IsNaN(r) && !math.IsInf(r, 0) {
			found = append(found, r)
		}
	}
	return found
}

// samples returns a variant's samples, or nil if the group has no such variant.
func (g group) samples(name string) []sample {
	for _, v := range g.Variants {
		if v.Name == name {
			return v.Samples
		}
	}
	return nil
}
