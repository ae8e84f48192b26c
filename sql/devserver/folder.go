//go:build unix

package devserver

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// temporaryBase returns the parent directory for a temporary server. The directory must be accessible to the server's account, and its path
// must be short enough for a socket. If the argument wanted is not empty, it is the only candidate. Otherwise temporaryBase returns the
// first usable one of the system's directories for temporary files.
func temporaryBase(wanted string, user account) (string, error) {
	candidates := []string{wanted}
	if wanted == "" {
		candidates = []string{os.TempDir(), "/tmp", "/var/tmp"}
	}
	var failed error
	for _, base := range candidates {
		err := usableBase(base, user)
		if err == nil {
			return filepath.Abs(base)
		}
		failed = errors.Join(failed, err)
	}
	return "", fmt.Errorf("no folder for a temporary server: %w", failed)
}

func usableBase(base string, user account) error {
	base, err := filepath.Abs(base)
	if err != nil {
		return err
	}
	if info, err := os.Stat(base); err != nil {
		return err
	} else if !info.IsDir() {
		return fmt.Errorf("%s is not a folder", base)
	}
	// Check the longest possible path: os.MkdirTemp appends a random 32-bit number.
	const maxSuffix, maxPort = "4294967295", 65535
	if problem := socketProblem(filepath.Join(base, folderPrefix+maxSuffix, "s"), maxPort); problem != "" {
		return fmt.Errorf("%s %s", base, problem)
	}
	return user.canEnter(base)
}

func socketPath(folder string, port int) string {
	return filepath.Join(folder, ".s.PGSQL."+strconv.Itoa(port))
}

// socketProblem returns why clients could not reach a socket in the directory, or "" if they can.
func socketProblem(folder string, port int) string {
	switch {
	case len(socketPath(folder, port)) > maxSocketPath:
		return "is too long a path for a socket"
	case strings.Contains(folder, ","):
		return "has a comma, which clients take for the end of a host's name"
	}
	return ""
}

// lockFolder marks a directory as in use, with a lock file that stays locked until the returned file is closed or this process exits. It
// locks the file before renaming it into place, so that removeStale never finds it unlocked.
func lockFolder(dir string) (*os.File, error) {
	name := filepath.Join(dir, lockName)
	file, err := openLock(name + ".new")
	if err != nil {
		return nil, err
	}
	if _, err := tryLock(file, syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	if err := os.Rename(name+".new", name); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// removeStale removes the server directories in base that this user's killed processes have left behind. It recognizes them by a lock file
// that is no longer locked.
func removeStale(base string) error {
	dirs, err := filepath.Glob(filepath.Join(base, folderPrefix+"*"))
	if err != nil {
		return err
	}
	var failed error
	for _, dir := range dirs {
		if strings.Trim(filepath.Base(dir)[len(folderPrefix):], "0123456789") != "" {
			continue
		}
		info, err := os.Lstat(dir)
		if err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
			continue // already removed, or another user's
		}
		failed = errors.Join(failed, removeIfStale(dir))
	}
	return failed
}

func removeIfStale(dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // no lock file: the directory is still being created, or this package did not create it
	}
	if err != nil {
		return err
	}
	free, err := tryLock(file, syscall.LOCK_EX)
	if free {
		// Retry, because a server that is still shutting down may create a file during the removal.
		for try := 0; try < 20; try++ {
			if err = os.RemoveAll(dir); err == nil {
				break
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	return errors.Join(err, file.Close())
}

type pidFile struct {
	pid   int
	ready bool
}

// readPidFile parses postmaster.pid in the data directory. That file has the PID on line 1 and the status on line 8. A missing or
// incomplete file gives the zero value.
func readPidFile(data string) pidFile {
	text, err := os.ReadFile(filepath.Join(data, "postmaster.pid"))
	if err != nil {
		return pidFile{}
	}
	lines := bytes.Split(text, []byte("\n"))
	pid, err := strconv.Atoi(string(bytes.TrimSpace(lines[0])))
	if err != nil || len(lines) < 8 {
		return pidFile{}
	}
	return pidFile{pid: pid, ready: string(bytes.TrimSpace(lines[7])) == "ready"}
}

// configText formats settings for postgresql.conf.
func configText(settings map[string]string) (string, error) {
	var text strings.Builder
	for _, name := range sortedNames(settings) {
		if err := checkSetting(name, settings[name]); err != nil {
			return "", err
		}
		value := strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(settings[name])
		fmt.Fprintf(&text, "%s = '%s'\n", name, value)
	}
	return text.String(), nil
}

func sortedNames(settings map[string]string) []string {
	names := make([]string, 0, len(settings))
	for name := range settings {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

func checkSetting(name, value string) error {
	if name == "" || strings.ContainsAny(name, " \t\r\n='#\"\\") {
		return fmt.Errorf("server setting %q: not a name", name)
	}
	if strings.ContainsAny(value, "\r\n\x00") {
		return fmt.Errorf("server setting %s: the value has more than one line", name)
	}
	return nil
}

// quoteListItem quotes one element of a list setting, such as unix_socket_directories.
func quoteListItem(item string) string { return `"` + strings.ReplaceAll(item, `"`, `""`) + `"` }
