// Command vet runs the analyzers of "go vet" directly on source code. For another GOOS this is much faster than "go vet",
// which first compiles the standard library and every dependency for that system.
package main

import (
	"golang.org/x/tools/go/analysis/multichecker"
	"golang.org/x/tools/go/analysis/suite/vet"
)

func main() { multichecker.Main(vet.Suite...) }
