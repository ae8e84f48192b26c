package main

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/cmd/pgqueue/internal/maintenance"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueueprom"
)

func newMaintainCommand(a *app) *cobra.Command {
	var address string
	var config maintenance.Config
	timeout := duration(pgqueueprom.DefaultTimeout)
	cmd := &cobra.Command{
		Use:   "maintain",
		Short: "Run maintenance, and serve health checks and metrics",
		Long: `Runs maintenance until Ctrl-C or SIGTERM: it reclaims tasks from expired leases,
runs schedules, wakes waiting tasks, discards expired ones, archives and prunes.
It runs no tasks. Go, Python and Node workers do the same work, so use it if
there are none or they scale to zero. Several instances can run concurrently.

It maintains all namespaces unless --namespace is set, and serves these paths
over plain HTTP, without authentication:

  /healthz  200, or 503 while a maintenance job is failing
  /metrics  Prometheus metrics of all namespaces

Its role needs grant_worker and grant_reader. With --namespace, grant_worker for
that namespace is enough for everything but /metrics.`,
		Example: `  pgqueue maintain
  pgqueue maintain --address :7433 --json
  pgqueue maintain --namespace shop --no-pruning`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if time.Duration(timeout) < time.Millisecond {
				return usagef("--metrics-timeout must be at least 1ms")
			} else if err := checkAddress(address); err != nil {
				return err
			}
			config.Logger = a.log
			if cmd.Flags().Changed("namespace") {
				config.Namespace = a.namespace
			}
			err := a.untilStopped(cmd.Context(), func(*pgqueue.Client) error {
				return a.maintain(cmd.Context(), address, config, time.Duration(timeout))
			})
			if errors.Is(err, maintenance.ErrListNamespaces) {
				return withGrantHint(err, "grant_reader")
			}
			return withGrantHint(err, "grant_worker")
		},
	}
	cmd.Flags().StringVar(&address, "address", "127.0.0.1:7433", "the `address` to listen on")
	cmd.Flags().BoolVar(&config.NoPruning, "no-pruning", false, "do not delete tasks that are past their retention")
	cmd.Flags().Var(&timeout, "metrics-timeout", "how long a scrape may read the database")
	return cmd
}

func (a *app) maintain(ctx context.Context, address string, config maintenance.Config, timeout time.Duration) error {
	listener, err := listenOn(ctx, address)
	if err != nil {
		return err
	}
	service := maintenance.New(a.pool, config)
	routes := http.NewServeMux()
	routes.Handle("GET /healthz", service.HealthHandler())
	routes.Handle("GET /metrics", pgqueueprom.Handler(a.pool, pgqueueprom.Config{Timeout: timeout, Logger: a.log}))
	a.log.Info("serving /healthz and /metrics", "address", listener.Addr().String())

	// Stop the maintenance if the HTTP server fails, and the HTTP server when the maintenance ends.
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	served := make(chan error, 1)
	go func() {
		defer stop()
		served <- serveHTTP(ctx, listener, routes)
	}()
	err = service.Run(ctx)
	stop()
	return errors.Join(err, <-served)
}
