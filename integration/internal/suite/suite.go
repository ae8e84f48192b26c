// Package suite lists the test packages that share package fixture, and finds their tests without compiling them.
package suite

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Packages lists the packages' directories, relative to the repository's root. .ci/lib.sh has the same list.
var Packages = []string{
	"integration/enqueue", "integration/lifecycle", "integration/feature", "integration/worker", "integration/operate", "integration",
}

var declaration = regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)

// Tests returns the names of the tests, fuzz tests and examples in a directory.
func Tests(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), "_test.go") {
			continue
		}
		source, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		for _, match := range declaration.FindAllSubmatch(source, -1) {
			if name := string(match[1]); name != "TestMain" {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// HasMatch reports whether a directory has a test whose name matches a regular expression.
func HasMatch(dir, pattern string) (bool, error) {
	matcher, err := regexp.Compile(pattern)
	if err != nil {
		return false, err
	}
	names, err := Tests(dir)
	return slices.ContainsFunc(names, matcher.MatchString), err
}
