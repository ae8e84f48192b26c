//go:build unix

package devserver

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	devPort      = 5432 // only names the socket file; no TCP port is opened
	startTimeout = 60 * time.Second
)

// Handle is a reference to the development server, which is shared across processes.
type Handle struct {
	// URL connects as a superuser through the private socket. It works with pgx and psql.
	URL string
	// DataDir is the server's data directory, which is kept after Close.
	DataDir string
	// LogFile is the server's log.
	LogFile string

	server      development
	users       *os.File
	keepRunning bool
	closeOnce   sync.Once
	closeErr    error
}

// development is the persistent development server. Its directory, dir, contains:
//
//	decide   a lock file, held exclusively while a process starts or stops the server, or creates its data directory
//	users    a lock file, held shared by every open Handle; a Handle that can upgrade its lock to exclusive is the last one
//	data     the data directory; initdb writes to data.new-*, which is renamed to data once it is complete
//	s, log   the private directories for the socket and the server's log
type development struct {
	programs Programs
	account  account
	dir      string
	socket   string
}

func (d development) data() string    { return filepath.Join(d.dir, "data") }
func (d development) logDir() string  { return filepath.Join(d.dir, "log") }
func (d development) logFile() string { return filepath.Join(d.data(), logFromData) }

// logFromData is the log file's path relative to the data directory, where pg_ctl runs. An absolute path would be unsafe: pg_ctl passes it
// to a shell in double quotes, which do not protect every character that a directory name can contain.
const logFromData = "../log/postgres.log"

// Open attaches to the development server, creating or starting it if needed. Closing the last handle stops the
// server.
func Open(ctx context.Context, options Options) (*Handle, error) {
	programs, err := options.programs(ctx)
	if err != nil {
		return nil, err
	}
	d, err := prepare(programs, options.Dir)
	if err != nil {
		return nil, fmt.Errorf("development server: %w", err)
	}
	h := &Handle{
		URL: socketURL(d.socket, devPort), DataDir: d.data(), LogFile: d.logFile(),
		server: d, keepRunning: options.KeepRunning,
	}
	err = d.withStartStopLock(ctx, func() error {
		var err error
		if h.users, err = openLock(filepath.Join(d.dir, "users")); err != nil {
			return err
		}
		if err := waitLock(ctx, h.users, syscall.LOCK_SH); err != nil {
			return err
		}
		if err := d.ensureData(ctx); err != nil {
			return err
		}
		return d.ensureRunning(ctx, options.Settings)
	})
	if err != nil {
		if h.users != nil {
			err = errors.Join(err, h.users.Close())
		}
		return nil, fmt.Errorf("development server: %w", err)
	}
	return h, nil
}

// PID returns the process ID of the postmaster, or 0 if the server is down.
func (h *Handle) PID() int { return readPidFile(h.DataDir).pid }

// Close releases the handle, and stops the server if it was the last one. Later calls return the same result.
func (h *Handle) Close() error {
	h.closeOnce.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
		defer cancel()
		h.closeErr = errors.Join(h.stopIfLastUser(ctx), h.users.Close())
	})
	return h.closeErr
}

func (h *Handle) stopIfLastUser(ctx context.Context) error {
	if h.keepRunning {
		return nil
	}
	return h.server.withStartStopLock(ctx, func() error {
		last, err := tryLock(h.users, syscall.LOCK_EX)
		if err != nil || !last {
			return err
		}
		return h.server.stop(ctx)
	})
}

// cacheDir returns the directory for downloads and data. If this process is root, the directory is in /var/cache, because the server's
// account cannot enter root's home directory.
func cacheDir() (string, error) {
	if os.Geteuid() == 0 {
		return "/var/cache/pgqueue", nil
	}
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "pgqueue"), err
}

// prepare creates the development server's directory for this major version of PostgreSQL inside the directory root, and returns the server
// without starting it.
func prepare(programs Programs, root string) (development, error) {
	root, err := rootDir(root)
	if err != nil {
		return development{}, err
	}
	d, err := locate(filepath.Join(root, fmt.Sprintf("pg%d", programs.Major)))
	if err != nil {
		return d, err
	}
	d.programs = programs
	for _, dir := range []string{root, d.dir} {
		if err := mkdirTraversable(dir, d.account); err != nil {
			return d, err
		}
	}
	for _, dir := range []string{programs.Dir, d.dir} {
		if err := d.account.canEnter(dir); err != nil {
			return d, err
		}
	}
	return d, nil
}

var errNoCache = errors.New("set " + DirEnv)

// rootDir returns the absolute path of root. An empty root means $PGQUEUE_DEV_DIR or the cache directory.
func rootDir(root string) (_ string, err error) {
	if root = cmp.Or(root, os.Getenv(DirEnv)); root == "" {
		if root, err = cacheDir(); err != nil {
			return "", fmt.Errorf("%w (%w)", err, errNoCache)
		}
	}
	return filepath.Abs(root)
}

// locate returns the server whose directory is dir, without its programs. If that path is unusable for a socket, it chooses a socket
// directory in /tmp.
func locate(dir string) (d development, err error) {
	d.dir, d.socket = dir, filepath.Join(dir, "s")
	if d.account, err = accountOf(d.data()); err != nil {
		return d, err
	}
	if socketProblem(d.socket, devPort) != "" {
		sum := sha256.Sum256([]byte(d.dir))
		d.socket = fmt.Sprintf("/tmp/pgqueue-dev-%d-%x", d.account.uid, sum[:4])
	}
	return d, nil
}

// mkdirTraversable creates dir, unless it exists, so that this process's user owns it and the server's account can traverse it. Any data,
// socket and log directories inside it have their own, private modes. It creates dir under a temporary name and renames it once the mode is
// set, so that a concurrent process never finds it with the wrong mode.
func mkdirTraversable(dir string, user account) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent, mode := filepath.Dir(dir), fs.FileMode(0o700)
	if user.switchUser {
		mode = 0o711
	}
	if err := os.MkdirAll(parent, mode); err != nil {
		return err
	}
	fresh, err := os.MkdirTemp(parent, filepath.Base(dir)+".new-")
	if err != nil {
		return err
	}
	if err := os.Chmod(fresh, mode); err != nil {
		return errors.Join(err, os.Remove(fresh))
	}
	err = os.Rename(fresh, dir)
	if errors.Is(err, fs.ErrExist) { // another process created dir first and is already using it
		return os.Remove(fresh)
	}
	return err
}

// withStartStopLock runs work under the lock that serializes starting and stopping the server.
func (d development) withStartStopLock(ctx context.Context, work func() error) (err error) {
	lock, err := openLock(filepath.Join(d.dir, "decide"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if err := waitLock(ctx, lock, syscall.LOCK_EX); err != nil {
		return err
	}
	return work()
}

// ensureData creates the data directory if it is missing. It runs initdb in a temporary directory and then renames it, so that a directory
// named data is always complete.
func (d development) ensureData(ctx context.Context) error {
	if _, err := os.Lstat(d.data()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	halfMade, err := filepath.Glob(filepath.Join(d.dir, "data.new-*"))
	if err != nil {
		return err
	}
	for _, dir := range halfMade {
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	fresh, err := os.MkdirTemp(d.dir, "data.new-")
	if err != nil {
		return err
	}
	if d.account.switchUser {
		if err := os.Lchown(fresh, d.account.uid, d.account.gid); err != nil {
			return err
		}
	}
	if err := initdb(ctx, d.programs, d.account, fresh); err != nil {
		return errors.Join(err, os.RemoveAll(fresh))
	}
	return os.Rename(fresh, d.data())
}

// ensureRunning reuses a server that accepts connections, waits for one that is starting or stopping, and otherwise starts one.
func (d development) ensureRunning(ctx context.Context, settings map[string]string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, errors.New("it is not responding and has not exited"))
	defer cancel()
	for _, dir := range []string{d.socket, d.logDir()} {
		if err := d.account.mkdir(dir); err != nil {
			return err
		}
	}
	unreachableSince := time.Now()
	for {
		connection, err := net.DialTimeout("unix", socketPath(d.socket, devPort), time.Second)
		if err == nil {
			unreachableSince = time.Now()
			if err := connection.Close(); err != nil {
				return err
			}
			if readPidFile(d.data()).ready {
				return nil
			}
		}
		alive, err := d.alive(ctx)
		if err != nil {
			return err
		}
		// If another process has reused the PID in postmaster.pid, pg_ctl status reports a running server, but no socket ever opens. So
		// after 10 s without a connection, try to start the server anyway: postgres detects a stale PID file better than pg_ctl does.
		if !alive || time.Since(unreachableSince) > 10*time.Second {
			return d.start(ctx, settings)
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("wait for the running server: %w\n%s", err, logTail(d.logFile()))
		}
	}
}

func (d development) start(ctx context.Context, settings map[string]string) error {
	all := map[string]string{}
	for name, value := range settings {
		all[name] = value
	}
	all["listen_addresses"] = ""
	all["unix_socket_directories"] = quoteListItem(d.socket)
	all["port"] = fmt.Sprint(devPort)
	var words []string
	for _, name := range sortedNames(all) {
		if err := checkSetting(name, all[name]); err != nil {
			return err
		}
		words = append(words, "-c "+quoteWord(name+"="+all[name]))
	}
	out, err := d.pgctl(ctx, "start", "-w", "-t", fmt.Sprint(int(startTimeout.Seconds())), "-l", logFromData,
		"-o", strings.Join(words, " "))
	if err != nil {
		return fmt.Errorf("start server: %w\n%s\n%s", err, out, logTail(d.logFile()))
	}
	return nil
}

func (d development) stop(ctx context.Context) error {
	alive, err := d.alive(ctx)
	if err != nil || !alive {
		return err
	}
	out, err := d.pgctl(ctx, "stop", "-w", "-m", "fast")
	if err != nil {
		return fmt.Errorf("stop server: %w\n%s", err, out)
	}
	return os.Remove(d.socket) // the socket's directory is empty now; remove it so that none is left behind in /tmp
}

func (d development) alive(ctx context.Context) (bool, error) {
	out, err := d.pgctl(ctx, "status")
	const notRunning = 3
	var failed interface{ ExitCode() int }
	if errors.As(err, &failed) && failed.ExitCode() == notRunning {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("pg_ctl status: %w\n%s", err, out)
	}
	return true, nil
}

func (d development) pgctl(ctx context.Context, action string, args ...string) (string, error) {
	args = append([]string{action, "-D", "."}, args...)
	cmd := command(ctx, d.account, d.data(), d.programs.Path("pg_ctl"), args...)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// quoteWord quotes a word for the shell that pg_ctl uses to start the server.
func quoteWord(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
