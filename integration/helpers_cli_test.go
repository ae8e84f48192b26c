package integration_test

import (
	"fmt"
	"os"
	osexec "os/exec"
	"path/filepath"
	"sync"
	"testing"
)

var cliDir string

var buildCLI = sync.OnceValues(func() (path string, err error) {
	if cliDir, err = os.MkdirTemp("", "pgqueue-cli-"); err != nil {
		return "", err
	}
	if out, err := osexec.Command("go", "build", "-buildvcs=false", "-o", cliDir, "../cmd/pgqueue").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the CLI: %w\n%s", err, out)
	}
	return osexec.LookPath(filepath.Join(cliDir, "pgqueue")) // adds .exe on Windows
})

// cliBinary returns the path of the CLI, which is built once for all tests.
func cliBinary(t *testing.T) string {
	t.Helper()
	path, err := buildCLI()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func removeCLI() error { return os.RemoveAll(cliDir) }
