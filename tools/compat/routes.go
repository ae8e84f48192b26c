package main

import (
	"go/constant"
	"go/types"
	"regexp"

	"golang.org/x/tools/go/packages"
)

var (
	routePattern = regexp.MustCompile(`^(GET|HEAD|POST|PUT|PATCH|DELETE) /\S*$`)
	wildcardName = regexp.MustCompile(`\{\w+`)
)

// routeFacts returns the web routes, as http.ServeMux patterns. It finds them among the string constants in the source, because a mux
// cannot list its patterns. It removes the names of wildcards, because renaming a wildcard does not affect clients.
func routeFacts(loaded []*packages.Package) []string {
	var facts []string
	for _, p := range loaded {
		for _, expression := range p.TypesInfo.Types {
			if text := stringValue(expression); routePattern.MatchString(text) {
				facts = append(facts, wildcardName.ReplaceAllString(text, "{"))
			}
		}
	}
	return facts
}

// stringValue returns the value of a string constant, and "" for any other expression.
func stringValue(expression types.TypeAndValue) string {
	if expression.Value == nil || expression.Value.Kind() != constant.String {
		return ""
	}
	return constant.StringVal(expression.Value)
}
