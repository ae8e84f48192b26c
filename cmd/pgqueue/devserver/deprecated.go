// Package devserver runs a local PostgreSQL server.
//
// Deprecated: Use [github.com/pgqueue/pgqueue/sql/devserver].
package devserver

import (
	"context"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

// The constants of sql/devserver.
const (
	DirEnv      = devserver.DirEnv
	OldestMajor = devserver.OldestMajor
	Fast        = devserver.Fast
	Immediate   = devserver.Immediate
)

// ErrNoPrograms is [devserver.ErrNoPrograms].
var ErrNoPrograms = devserver.ErrNoPrograms

type (
	// Handle is [devserver.Handle].
	Handle = devserver.Handle
	// NotFoundError is [devserver.NotFoundError].
	NotFoundError = devserver.NotFoundError
	// Options is [devserver.Options].
	Options = devserver.Options
	// Programs is [devserver.Programs].
	Programs = devserver.Programs
	// Server is [devserver.Server].
	Server = devserver.Server
	// StopMode is [devserver.StopMode].
	StopMode = devserver.StopMode
)

// FindPrograms calls [devserver.FindPrograms] with a background context.
func FindPrograms() (Programs, error) { return devserver.FindPrograms(context.Background()) }

// Open calls [devserver.Open].
func Open(ctx context.Context, options Options) (*Handle, error) { return devserver.Open(ctx, options) }

// StartTemporary calls [devserver.StartTemporary].
func StartTemporary(ctx context.Context, options Options) (*Server, error) {
	return devserver.StartTemporary(ctx, options)
}
