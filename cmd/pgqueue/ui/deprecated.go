// Package ui serves the web UI with token authentication.
//
// Deprecated: Use [github.com/pgqueue/pgqueue/pgqueue/pgqueueui] behind your own authentication.
package ui

import (
	"log/slog"
	"net/http"

	"github.com/pgqueue/pgqueue/cmd/pgqueue/signin"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueui"
)

// Options configures a [Server]. Except for Token, its fields have the same meaning as in [pgqueueui.Options].
type Options struct {
	AllowWrite bool
	// Token is the secret that a browser must sign in with. If it is empty, only requests for a loopback host are served.
	Token   string
	Explain func(error) string
	Logger  *slog.Logger
}

// Server is the web UI.
type Server struct {
	ui      *pgqueueui.Handler
	guarded http.Handler
}

// New returns the web UI for a client's namespace. Call [Server.Close] before closing the client's connection pool.
func New(client *pgqueue.Client, options Options) *Server {
	converted := pgqueueui.Options{AllowWrite: options.AllowWrite, Explain: options.Explain, Logger: options.Logger}
	if options.Token != "" {
		converted.SignOut = signin.OutPath
	}
	ui := pgqueueui.New(client, converted)
	return &Server{ui: ui, guarded: signin.Guard(ui, options.Token)}
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.guarded.ServeHTTP(w, r) }

// Close stops the background queries.
func (s *Server) Close() { s.ui.Close() }
