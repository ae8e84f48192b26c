//go:build unix

package devserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	folderPrefix = "pgqueue-"
	lockName     = "lock"
	// maxSocketPath is the longest socket path on macOS, without the terminating NUL. Linux allows 107.
	maxSocketPath = 103
	portTries     = 5
)

// Server is a temporary PostgreSQL server. It stops when the process that started it exits. On Linux, it stops even if that process is
// killed with SIGKILL.
type Server struct {
	// URL connects as a superuser through the private socket. It works with pgx and psql.
	URL string
	// TCPURL connects over TCP. It is empty unless Options.TCP is set.
	TCPURL string

	programs Programs
	account  account
	dir      string
	port     int
	tcp      bool
	env      []string
	lock     *os.File

	mu      sync.Mutex
	process *process
	stopped bool
}

// StartTemporary creates a server in a temporary directory and waits until it accepts connections. ctx applies only to startup. Call
// [Server.Stop] to shut down the server and remove its directory.
func StartTemporary(ctx context.Context, options Options) (*Server, error) {
	programs, err := options.programs(ctx)
	if err != nil {
		return nil, err
	}
	account, err := serverAccount()
	if err != nil {
		return nil, err
	}
	if err := account.canEnter(programs.Dir); err != nil {
		return nil, err
	}
	base, err := temporaryBase(options.Dir, account)
	if err != nil {
		return nil, err
	}
	if err := removeStale(base); err != nil {
		return nil, fmt.Errorf("remove folders of dead servers: %w", err)
	}
	s := &Server{programs: programs, account: account, tcp: options.TCP, env: options.Env, port: devPort}
	if err := s.create(ctx, base, options.Settings); err != nil {
		return nil, errors.Join(err, s.Stop(context.WithoutCancel(ctx)))
	}
	return s, nil
}

func (s *Server) create(ctx context.Context, base string, settings map[string]string) error {
	if err := s.makeDirs(base); err != nil {
		return err
	}
	if err := initdb(ctx, s.programs, s.account, s.dataDir(), "--no-sync"); err != nil {
		return err
	}
	if err := s.writeConfig(settings); err != nil {
		return err
	}
	if err := s.startOnFreePort(ctx); err != nil {
		return err
	}
	s.URL = socketURL(s.socketDir(), s.port)
	if s.tcp {
		s.TCPURL = tcpURL(s.port)
	}
	return nil
}

// makeDirs creates and locks the server's directory in base, with subdirectories for the data and the socket.
func (s *Server) makeDirs(base string) (err error) {
	if s.dir, err = os.MkdirTemp(base, folderPrefix); err != nil {
		return err
	}
	if s.lock, err = lockFolder(s.dir); err != nil {
		return err
	}
	if s.account.switchUser { // let the server's account traverse s.dir, which belongs to root; its subdirectories are private
		if err := os.Chmod(s.dir, 0o711); err != nil {
			return err
		}
	}
	for _, dir := range []string{s.dataDir(), s.socketDir()} {
		if err := s.account.mkdir(dir); err != nil {
			return err
		}
	}
	return nil
}

// writeConfig writes the configuration file. settings can override any default except listen_addresses and unix_socket_directories.
func (s *Server) writeConfig(settings map[string]string) error {
	// Default to GMT, the only time zone that PostgreSQL can use without a time zone file, which this machine may lack.
	all := map[string]string{
		"fsync": "off", "synchronous_commit": "off", "full_page_writes": "off", "timezone": "GMT", "log_timezone": "GMT",
	}
	for name, value := range settings {
		all[name] = value
	}
	all["unix_socket_directories"] = quoteListItem(s.socketDir())
	all["listen_addresses"] = ""
	if s.tcp {
		all["listen_addresses"] = "127.0.0.1"
	}
	text, err := configText(all)
	if err != nil {
		return err
	}
	// Write the settings to a separate file that includes initdb's postgresql.conf. Unlike settings on the command line, they can then be
	// overridden with ALTER SYSTEM.
	text = "include 'data/postgresql.conf'\n" + text
	if err := os.WriteFile(s.configFile(), []byte(text), 0o644); err != nil {
		return err
	}
	if s.account.switchUser { // the server's account must be able to read the file, whatever the umask is
		if err := os.Chmod(s.configFile(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// startOnFreePort starts the server. With TCP, it picks a free port, and tries up to portTries ports if they turn out to be in use.
func (s *Server) startOnFreePort(ctx context.Context) (err error) {
	for try := 1; ; try++ {
		if s.tcp {
			if s.port, err = freePort(); err != nil {
				return err
			}
		}
		err = s.Start(ctx)
		// Another process may take the port between freePort and the server's start.
		if err == nil || !s.tcp || try == portTries || !strings.Contains(err.Error(), "Address already in use") {
			return err
		}
		if err := os.Truncate(s.LogFile(), 0); err != nil {
			return err
		}
	}
}

func (s *Server) dataDir() string    { return filepath.Join(s.dir, "data") }
func (s *Server) socketDir() string  { return filepath.Join(s.dir, "s") }
func (s *Server) configFile() string { return filepath.Join(s.dir, "postgresql.conf") }

// LogFile returns the path of the server log, which Stop removes.
func (s *Server) LogFile() string { return filepath.Join(s.dir, "log") }

// PID returns the process ID of the postmaster, or 0 if the server is down.
func (s *Server) PID() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.process == nil || !s.process.running() {
		return 0
	}
	return s.process.cmd.Process.Pid
}

// Start restarts a halted server and waits until it accepts connections.
func (s *Server) Start(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.start(ctx)
}

func (s *Server) start(ctx context.Context) error {
	if s.stopped {
		return errors.New("start server: it was stopped permanently")
	}
	if s.process != nil && s.process.running() {
		return nil
	}
	log, err := os.OpenFile(s.LogFile(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	cmd := command(context.Background(), s.account, s.dataDir(), s.programs.Path("postgres"),
		"-D", s.dataDir(), "-c", "config_file="+s.configFile(), "-p", strconv.Itoa(s.port))
	cmd.Env = append(cmd.Env, s.env...)
	cmd.Stdout, cmd.Stderr = log, log
	setParentDeathSignal(cmd.SysProcAttr, syscall.SIGQUIT)
	s.process, err = startProcess(cmd)
	if err := errors.Join(err, log.Close()); err != nil {
		return fmt.Errorf("start server: %w", err)
	}
	for {
		select {
		case <-s.process.done:
			return fmt.Errorf("server ended while starting (%s)\n%s", cmd.ProcessState, logTail(s.LogFile()))
		default:
		}
		if state := readPidFile(s.dataDir()); state.ready && state.pid == s.process.cmd.Process.Pid {
			return nil
		}
		if err := pause(ctx, 5*time.Millisecond); err != nil {
			tail := logTail(s.LogFile())
			return errors.Join(fmt.Errorf("start server: %w\n%s", err, tail), s.process.stop(ctx, Immediate))
		}
	}
}

// Halt stops the server but keeps its data, so that [Server.Start] can restart it.
func (s *Server) Halt(ctx context.Context, mode StopMode) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.halt(ctx, mode)
}

func (s *Server) halt(ctx context.Context, mode StopMode) error {
	if s.process == nil {
		return nil
	}
	return s.process.stop(ctx, mode)
}

// Restart stops the server in the given mode and starts it on the same address.
func (s *Server) Restart(ctx context.Context, mode StopMode) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.halt(ctx, mode); err != nil {
		return err
	}
	return s.start(ctx)
}

// Stop shuts down the server and removes its directory. It is idempotent. If ctx is done, the shutdown is
// forced.
func (s *Server) Stop(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return nil
	}
	if err := s.halt(ctx, Fast); err != nil {
		return err
	}
	s.stopped = true
	var failed error
	if s.dir != "" {
		failed = os.RemoveAll(s.dir)
	}
	if s.lock != nil {
		failed = errors.Join(failed, s.lock.Close())
	}
	return failed
}

func freePort() (int, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	return listener.Addr().(*net.TCPAddr).Port, listener.Close()
}
