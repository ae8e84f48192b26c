package main

import (
	"regexp"
	"slices"
)

// pattern is a flag that holds a case-insensitive regular expression. Unset, it matches everything.
type pattern struct{ re *regexp.Regexp }

func (p *pattern) set(text string) (err error) {
	p.re, err = regexp.Compile("(?i)" + text)
	return err
}

func (p *pattern) matches(name string) bool { return p.re == nil || p.re.MatchString(name) }

// selection holds the flags that limit what a run measures. --cells selects the report's tables by name, and --systems selects their rows.
type selection struct{ cells, systems pattern }

func (s selection) filter(groups []group) []group {
	var kept []group
	for _, g := range groups {
		g.Variants = slices.DeleteFunc(slices.Clone(g.Variants), func(v variant) bool { return !s.systems.matches(v.Name) })
		if s.cells.matches(g.Name) && len(g.Variants) > 0 {
			kept = append(kept, g)
		}
	}
	return kept
}
