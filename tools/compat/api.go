package main

import (
	"errors"
	"go/types"
	"regexp"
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
	paths := slices.DeleteFunc(strings.Fields(list), func(path string) bool {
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

// changedName matches the start of a message of apidiff, such as "Hooks: ", "Config.Hooks: " or "(*Client).Retry: ". The names follow a
// path if they belong to another package.
var changedName = regexp.MustCompile(`^(?:\S*/\w+\.)?\(?\*?(\w+)(?:\[.*?\])?\)?(?:\.(\w+))?`)

func apiLosses(released, current map[string]*types.Package) []fact {
	var found []fact
	for path, old := range released {
		if current[path] == nil {
			found = append(found, fact{text: "Go package removed", names: []string{path}, goPackage: path})
			continue
		}
		for _, change := range apidiff.Changes(old, current[path]).Changes {
			if change.Compatible || strings.HasSuffix(change.Message, "old is comparable, new is not") {
				continue
			}
			names := strings.Fields(changedName.ReplaceAllString(changedName.FindString(change.Message), "$1 $2"))
			if path != "pgqueue" { // the upgrade page writes the names of the main package without a qualifier
				names = slices.Insert(names, 0, old.Name())
			}
			found = append(found, fact{text: path + "." + strings.ReplaceAll(change.Message, module+"/", ""), names: names, goPackage: path})
		}
	}
	return found
}
