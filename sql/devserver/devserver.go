// Package devserver runs a local PostgreSQL server, downloading the binaries if none are installed.
//
// [StartTemporary] starts a disposable server for tests, which lasts as long as the calling process. [Open]
// attaches to the CLI's persistent development server, which [Running] finds meanwhile. Both servers accept only
// local connections and need no password: the socket is protected by its private directory.
package devserver

import (
	"context"
	"net/url"
	"strconv"
	"strings"
)

// DirEnv names the environment variable that overrides the development server's directory.
const DirEnv = "PGQUEUE_DEV_DIR"

// superuser is the role that initdb creates and that all URLs use.
const superuser = "postgres"

// Options configure a server. The zero value is ready to use.
type Options struct {
	// Programs are the server binaries to run. Defaults to the result of FindPrograms.
	Programs Programs
	// Dir is the parent directory for StartTemporary (default: the system's temporary directory), or where Open
	// keeps its data (default: $PGQUEUE_DEV_DIR, or the user's cache directory).
	Dir string
	// Settings are server settings by name. Open applies them only when it has to start the server.
	Settings map[string]string
	// Env lists further environment variables for a temporary server, as NAME=value. Open ignores it.
	Env []string
	// TCP makes a temporary server listen on a free port of 127.0.0.1 as well. Open ignores it.
	TCP bool
	// KeepRunning makes Handle.Close leave the server up. StartTemporary ignores it.
	KeepRunning bool
}

// StopMode is a PostgreSQL shutdown mode.
type StopMode int

const (
	// Fast ends all sessions, writes a checkpoint and stops.
	Fast StopMode = iota
	// Immediate stops without a checkpoint: the next start goes through crash recovery.
	Immediate
)

// String returns the mode's name in pg_ctl: "fast" or "immediate".
func (m StopMode) String() string {
	if m == Immediate {
		return "immediate"
	}
	return "fast"
}

// socketURL returns the superuser's URL for the socket in folder. It always includes the port, because clients would otherwise use PGPORT
// from the environment.
func socketURL(folder string, port int) string {
	query := url.Values{"host": {folder}, "port": {strconv.Itoa(port)}, "user": {superuser}}
	// Encode writes a space as a plus sign, which neither pgx nor libpq decodes, so use %20 instead.
	return "postgres:///" + superuser + "?" + strings.ReplaceAll(query.Encode(), "+", "%20")
}

func tcpURL(port int) string {
	return "postgres://" + superuser + "@127.0.0.1:" + strconv.Itoa(port) + "/" + superuser + "?sslmode=disable"
}

func (o Options) programs(ctx context.Context) (Programs, error) {
	if o.Programs.Dir == "" {
		return FindPrograms(ctx)
	}
	if o.Programs.Major == 0 {
		return inspect(o.Programs.Dir)
	}
	return o.Programs, nil
}
