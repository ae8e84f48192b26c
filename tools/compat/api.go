package main

import (
	"errors"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/pgqueue/pgqueue"

// load type-checks the packages of the module in dir, except those under integration/ and examples/.
func load(dir string) ([]*packages.Package, error) {
	list, err := run(dir, "", "go", "list", "-buildvcs=false", "-find", "./...")
	if err != nil {
		return nil, err
	}
	paths := slices.DeleteFunc(lines(list), func(path string) bool {
		return strings.HasPrefix(path+"/", module+"/integration/") || strings.HasPrefix(path+"/", module+"/examples/")
	})
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.LoadSyntax, BuildFlags: []string{"-buildvcs=false"}}, paths...)
	if err == nil && packages.PrintErrors(loaded) > 0 {
		err = errors.New("the Go packages do not compile")
	}
	return loaded, err
}

func importable(loaded []*packages.Package) map[string]*types.Package {
	found := map[string]*types.Package{}
	for _, p := range loaded {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			found[strings.TrimPrefix(p.PkgPath, module+"/")] = p.Types
		}
	}
	return found
}

func apiBreaks(released, current map[string]*types.Package) []string {
	var found []string
	for path, old := range released {
		if current[path] == nil {
			found = append(found, "go: "+path+": package removed")
			continue
		}
		for _, change := range apidiff.Changes(old, current[path]).Changes {
			if !change.Compatible {
				found = append(found, "go: "+path+": "+strings.ReplaceAll(change.Message, module+"/", ""))
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}
