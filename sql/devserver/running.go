//go:build unix

package devserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Running returns the URL and the data directory of the development server while some process has a [Handle] for it, and otherwise empty
// strings. It waits for a server that is starting or stopping. It starts nothing, and does not keep the server running.
func Running(ctx context.Context) (url, dataDir string, err error) {
	root, err := rootDir("")
	if errors.Is(err, errNoCache) {
		return "", "", nil
	} else if err != nil {
		return "", "", err
	}
	entries, err := os.ReadDir(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", "", err
	}
	for _, entry := range entries { // each major version of PostgreSQL has its own server
		if !entry.IsDir() || !strings.HasPrefix(entry.Name(), "pg") {
			continue
		}
		d, err := locate(filepath.Join(root, entry.Name()))
		if err != nil {
			return "", "", err
		}
		switch used, err := d.inUse(ctx); {
		case err != nil:
			return "", "", err
		case used && url != "":
			return "", "", fmt.Errorf("two development servers are running, in %s and %s", dataDir, d.data())
		case used:
			url, dataDir = socketURL(d.socket, devPort), d.data()
		}
	}
	return url, dataDir, nil
}

// inUse reports whether some process has a Handle for the server. A server whose last user was killed still runs, but is not in use.
func (d development) inUse(ctx context.Context) (used bool, err error) {
	users, err := os.Open(filepath.Join(d.dir, "users"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, users.Close()) }()
	err = d.withStartStopLock(ctx, func() error {
		free, err := tryLock(users, syscall.LOCK_EX)
		if used = !free; err != nil || used {
			return err
		}
		return syscall.Flock(int(users.Fd()), syscall.LOCK_UN) // before the next caller can take this lock for a Handle's
	})
	return used, err
}
