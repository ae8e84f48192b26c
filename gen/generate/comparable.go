package main

import (
	_ "embed"
	"slices"
	"strings"
)

// releasedComparable lists the Params structs that are comparable in the newest release, one per line. "task release:record" writes it.
//
//go:embed comparable.txt
var releasedComparable string

// keepComparable turns the optional array, JSON and bytea arguments of the listed Params structs into pointers. A slice field would break
// programs that compare such a struct or use it as a map key. Required arguments need no care, because a released function gains none.
func (m *model) keepComparable(list string) {
	names := strings.Fields(list)
	for _, f := range m.functions {
		if slices.Contains(names, f.name+"Params") {
			for i := range f.optional {
				f.optional[i].typ.pointer = true
			}
		}
	}
}

// listComparable returns the names of the comparable Params structs, one per line.
func (m *model) listComparable() string {
	var list strings.Builder
	for _, f := range m.functions {
		fields := slices.Concat(f.required, f.optional)
		if len(fields) > 0 && !slices.ContainsFunc(fields, func(a field) bool { return a.typ.slice() }) {
			list.WriteString(f.name + "Params\n")
		}
	}
	return list.String()
}
