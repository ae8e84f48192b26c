package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

// localSettings configure a server that the benchmark starts. All other settings have PostgreSQL's defaults.
var localSettings = map[string]string{
	"fsync": "on", "synchronous_commit": "on", "full_page_writes": "on",
	"shared_buffers": "1GB", "max_wal_size": "8GB", "checkpoint_timeout": "30min",
	"max_connections": "500", "log_min_messages": "error",
}

// env holds a run's settings, and the PostgreSQL server and databases that it uses. Each system under test has its own database, so that it
// does not see the tables of the other systems.
type env struct {
	scale
	selection
	local     *devserver.Server // nil for a server given by URL
	network   *slowNetwork      // nil without --production
	base      *url.URL
	admin     *pgx.Conn
	cpu       serverCPU
	prefix    string
	instances map[string]*instance
	clusters  map[int][]*devserver.Server // the servers of each Citus cluster in workload citus, keyed by its number of worker nodes
	node      func() bool                 // reports whether graphile-worker can run; the first call may download it
	drivers   *drivers
}

func newEnv(ctx context.Context, o options) (_ *env, err error) {
	e := &env{scale: newScale(o), selection: o.selection, prefix: fmt.Sprintf("pgqueue_bench_%d_", os.Getpid()), instances: make(map[string]*instance)}
	e.clusters = make(map[int][]*devserver.Server)
	e.drivers = newDrivers(ctx, e)
	defer func() {
		if err != nil {
			err = errors.Join(err, e.close(context.WithoutCancel(ctx)))
		}
	}()
	address := o.databaseURL
	if address == "" {
		settings := maps.Clone(localSettings)
		if o.production {
			maps.Copy(settings, productionSettings)
		}
		maps.Copy(settings, o.settings)
		if e.local, err = devserver.StartTemporary(ctx, devserver.Options{Settings: settings}); err != nil {
			return nil, fmt.Errorf("start a server (or give one with --database-url): %w", err)
		}
		address = e.local.URL
	}
	if e.base, err = url.Parse(address); err != nil || !strings.HasPrefix(e.base.Scheme, "postgres") {
		return nil, errors.New("the database URL is not a postgres:// URL") // omits the URL, which may contain a password
	}
	if o.production {
		if e.network, err = newSlowNetwork(*e.base, productionRoundTrip); err != nil {
			return nil, err
		}
		e.base = e.network.url
	}
	if e.admin, err = pgx.Connect(ctx, address); err != nil {
		return nil, err
	}
	for setting, want := range map[string]string{"fsync": "on", "synchronous_commit": "on"} {
		var found string
		if err := e.admin.QueryRow(ctx, "select current_setting($1)", setting).Scan(&found); err != nil {
			return nil, err
		}
		if found != want {
			return nil, fmt.Errorf("the server has %s = %s; figures without durable commits mean nothing", setting, found)
		}
	}
	e.node = sync.OnceValue(func() bool {
		err := installGraphile(ctx)
		if err != nil {
			fmt.Fprintf(os.Stderr, "bench: %s is left out: %v\n", graphileModule, err)
		}
		return err == nil
	})
	e.cpu, err = e.findServer(ctx)
	return e, err
}

// available drops the systems that cannot run on this machine.
func (e *env) available(list []system) []system {
	return slices.DeleteFunc(list, func(s system) bool { return s.module == graphileModule && !e.node() })
}

// findServer locates the server's processes for measuring CPU time. That works for a server that the benchmark started, or one on a Unix
// socket.
func (e *env) findServer(ctx context.Context) (serverCPU, error) {
	if e.local != nil {
		return cpuOf(e.local.PID())
	}
	if !strings.HasPrefix(e.admin.Config().Host, "/") {
		return serverCPU{}, nil
	}
	var pid int
	if err := e.admin.QueryRow(ctx, "select pg_backend_pid()").Scan(&pid); err != nil {
		return serverCPU{}, err
	}
	return cpuOfParent(pid)
}

func (e *env) close(ctx context.Context) error {
	errs := []error{e.drivers.close()}
	if e.admin != nil {
		if e.local == nil {
			for _, i := range e.instances {
				_, err := e.admin.Exec(ctx, "drop database if exists "+i.database+" with (force)")
				errs = append(errs, err)
			}
		}
		errs = append(errs, e.admin.Close(ctx))
	}
	if e.network != nil {
		errs = append(errs, e.network.close())
	}
	if e.local != nil {
		errs = append(errs, e.local.Stop(ctx))
	}
	for _, servers := range e.clusters {
		for _, s := range servers {
			errs = append(errs, s.Stop(ctx))
		}
	}
	return errors.Join(errs...)
}

// checkpoint forces a PostgreSQL checkpoint, so that the next measurement is not slowed by flushing pages that earlier work has dirtied.
func (e *env) checkpoint(ctx context.Context) error {
	_, err := e.admin.Exec(ctx, "checkpoint")
	return err
}

// instance is a database in which one system is installed.
type instance struct {
	system
	database, url string
	filled        bool // whether env.fill has already preloaded this database
}

// instance returns the database for the system s and the given label. On first use, it creates the database and installs s in it. Most
// workloads pass an empty label, and so share one database per system. A workload that keeps its rows between rounds passes its own label.
func (e *env) instance(ctx context.Context, s system, label string) (*instance, error) {
	name := s.name + label
	if i := e.instances[name]; i != nil {
		return i, nil
	}
	i := &instance{system: s, database: fmt.Sprintf("%s%d", e.prefix, len(e.instances))}
	if _, err := e.admin.Exec(ctx, "create database "+i.database); err != nil {
		return nil, err
	}
	e.instances[name] = i
	address := *e.base
	address.Path = "/" + i.database
	i.url = address.String()
	return i, i.admin(ctx, s.install)
}

// emptyQueue truncates the tables of the system s in its database, which the workloads share, and connects to that database. The caller
// must close the returned pool.
func (e *env) emptyQueue(ctx context.Context, s system, connections int) (*instance, *pgxpool.Pool, queue, error) {
	i, err := e.instance(ctx, s, "")
	if err != nil {
		return nil, nil, nil, err
	}
	if err := i.empty(ctx); err != nil {
		return nil, nil, nil, err
	}
	pool, q, err := i.connect(ctx, connections)
	return i, pool, q, err
}

func (i *instance) admin(ctx context.Context, f func(context.Context, *pgx.Conn) error) error {
	conn, err := pgx.Connect(ctx, i.url)
	if err != nil {
		return err
	}
	return errors.Join(f(ctx, conn), conn.Close(ctx))
}

// cleanUp truncates the tables after a measurement, or vacuums them if keep is true. Either way no dead rows remain, so autovacuum does not
// process the tables during the next measurement.
func (i *instance) cleanUp(ctx context.Context, keep bool) error {
	if keep {
		return i.vacuum(ctx)
	}
	return i.empty(ctx)
}

func (i *instance) empty(ctx context.Context) error {
	return i.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		tables, err := i.tables(ctx, conn)
		if err != nil {
			return err
		}
		_, err = conn.Exec(ctx, "truncate "+strings.Join(tables, ", "))
		return err
	})
}

func (i *instance) vacuum(ctx context.Context) error {
	return i.admin(ctx, func(ctx context.Context, conn *pgx.Conn) error {
		tables, err := i.tables(ctx, conn)
		if err != nil {
			return err
		}
		_, err = conn.Exec(ctx, "vacuum (analyze) "+strings.Join(tables, ", "))
		return err
	})
}

// connect opens a queue on a pool with all its connections established, so that connecting is not measured.
func (i *instance) connect(ctx context.Context, connections int) (*pgxpool.Pool, queue, error) {
	pool, err := openPool(ctx, i.url, connections)
	if err != nil {
		return nil, nil, err
	}
	held := make([]*pgxpool.Conn, 0, connections)
	for range connections {
		conn, acquireErr := pool.Acquire(ctx)
		if acquireErr != nil {
			err = acquireErr
			break
		}
		held = append(held, conn)
	}
	for _, conn := range held {
		conn.Release()
	}
	var q queue
	if err == nil {
		q, err = i.open(ctx, pool)
	}
	if err != nil {
		pool.Close()
		return nil, nil, err
	}
	return pool, q, nil
}

func openPool(ctx context.Context, address string, connections int) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(address)
	if err != nil {
		return nil, err
	}
	config.MaxConns = int32(connections)
	return pgxpool.NewWithConfig(ctx, config)
}

// serverInfo describes the server and machine that the figures were measured on.
type serverInfo struct {
	Version  string            `json:"version"`
	Local    bool              `json:"started_by_bench"`
	CPU      bool              `json:"cpu_measured"`
	Cores    int               `json:"client_cores"`
	Model    string            `json:"client_cpu_model,omitempty"` // empty if the system does not report it
	Bare     *bareRates        `json:"bare_sql,omitempty"`         // nil in the files of earlier versions
	Settings map[string]string `json:"settings"`
}

// bareRates are the rows per second that bare SQL inserts on one connection. They tell machines apart, even those with the same CPU model.
type bareRates struct {
	Single  float64 `json:"single_rows_per_second"`  // depends mostly on the time of a commit
	Batched float64 `json:"batched_rows_per_second"` // depends mostly on the speed of a core
}

func (e *env) measureBare(ctx context.Context) (*bareRates, error) {
	p := producers{1, 1}
	single, err := e.enqueue(ctx, newKeysCell(bareSystem(), p), 0)
	if err != nil {
		return nil, fmt.Errorf("measure bare SQL: %w", err)
	}
	batched, err := e.bulkVariant(bareSystem(), p, 0).run(ctx, 0)
	if err != nil {
		return nil, fmt.Errorf("measure bare SQL in batches: %w", err)
	}
	return &bareRates{Single: single.Rate, Batched: batched.Rate}, nil
}

func (e *env) describe(ctx context.Context) (serverInfo, error) {
	info := serverInfo{Local: e.local != nil, CPU: e.cpu.known(), Cores: cores(), Settings: make(map[string]string)}
	rows, _ := e.admin.Query(ctx, `select name, current_setting(name) from pg_settings where name = any($1)`, []string{
		"fsync", "synchronous_commit", "full_page_writes", "wal_level", "wal_compression", "wal_sync_method", "data_checksums", "shared_buffers",
		"max_wal_size", "checkpoint_timeout", "autovacuum", "autovacuum_naptime", "jit", "server_version", "max_connections", "commit_delay",
	}) // An error from Query is returned by ForEachRow below.
	var name, value string
	_, err := pgx.ForEachRow(rows, []any{&name, &value}, func() error {
		info.Settings[name] = value
		return nil
	})
	if err != nil {
		return info, err
	}
	info.Version = info.Settings["server_version"]
	delete(info.Settings, "server_version")
	if e.network != nil {
		info.Settings["added round trip"] = e.network.delay.String()
	}
	if info.Model, err = cpuModel(); err != nil {
		return info, err
	}
	info.Bare, err = e.measureBare(ctx)
	return info, err
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
