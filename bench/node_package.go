package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// saveNodeProgram saves a program in a new folder beside a copy of the Node package, and returns its path. The caller must remove that
// folder. It is below graphile-worker's folder, so that both queues use the same pg.
func saveNodeProgram(source []byte) (program string, err error) {
	folder, err := graphileFolder()
	if err != nil {
		return "", err
	}
	if folder, err = os.MkdirTemp(folder, "pgqueue"); err != nil {
		return "", err
	}
	program = filepath.Join(folder, "node.mjs")
	if err := errors.Join(
		os.CopyFS(filepath.Join(folder, "worker"), os.DirFS("../clients/node/worker")),
		os.WriteFile(filepath.Join(folder, "package.json"), []byte(`{"type": "module"}`), 0o644),
		os.WriteFile(program, source, 0o644),
	); err != nil {
		return "", errors.Join(fmt.Errorf("copy the Node package, which needs bench/ as the working directory: %w", err), os.RemoveAll(folder))
	}
	return program, nil
}
