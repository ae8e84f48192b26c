package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
)

// mergeReports combines the JSON reports in the named files into one report.
// This allows each system to be measured in a separate run. The description of the server is taken from the first file, so files that name
// different CPU models are rejected.
func mergeReports(names []string) (merged report, err error) {
	for n, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			return merged, err
		}
		var r report
		if err := json.Unmarshal(text, &r); err != nil {
			return merged, fmt.Errorf("%s: %w", name, err)
		}
		if n == 0 {
			merged = r
			continue
		}
		if first, model := merged.Server.Model, r.Server.Model; first != "" && model != "" && model != first {
			return merged, fmt.Errorf("%s was measured on %s, but %s on %s", name, model, names[0], first)
		}
		merged.Seconds += r.Seconds
		for _, g := range r.Groups {
			if err := merged.add(g); err != nil {
				return merged, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return merged, nil
}

func (r *report) add(g group) error {
	at := slices.IndexFunc(r.Groups, func(other group) bool { return other.Workload == g.Workload && other.Name == g.Name })
	if at < 0 {
		r.Groups = append(r.Groups, g)
		return nil
	}
	for _, v := range g.Variants {
		if r.Groups[at].samples(v.Name) != nil {
			return fmt.Errorf("an earlier file also has %q in %s, %s", v.Name, g.Workload, g.Name)
		}
		r.Groups[at].Variants = append(r.Groups[at].Variants, v)
	}
	return nil
}
