package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/jackc/pgx/v5"
)

const (
	pgqueuerName    = "pgqueuer"
	pgqueuerVersion = "1.3.2"
	// pgqueuerEnv can name a Python that has pgqueuer, asyncpg and uvloop. Nothing is then installed.
	pgqueuerEnv = "PGQUEUE_BENCH_PGQUEUER"

	pgqueueCensus = `select count(*) filter (where status in ('READY', 'RUNNING')), count(*) filter (where status = 'SUCCESSFUL'),
		count(*) filter (where status = 'FAILED'), count(*) filter (where status = 'DISCARDED') from pgqueue.task`
	riverCensus = `select count(*) filter (where finalized_at is null), count(*) filter (where state = 'completed'),
		count(*) filter (where state = 'discarded'), 0 from river_job`
	graphileCensus = `select count(*) filter (where last_error is null), 0, count(last_error), 0 from graphile_worker._private_jobs`
	pgqueuerCensus = `select (select count(*) from pgqueuer), count(*) filter (where status = 'successful'),
		count(*) filter (where status = 'exception'), 0 from pgqueuer_log`
)

//go:embed drivers/node.mjs
var nodeDriver []byte

// drivers starts the drivers of the workload interfaces, and what they need. A driver serves all rounds of one table.
type drivers struct {
	e       *env
	table   string
	running map[string]*driver
	folders []string // to remove at the end

	hasPython   func() bool
	pgqueuer    func() string          // the Python that has it, or "" if there is none
	programs    func() (string, error) // a folder with the CLI as "cli", and the Python package as "pgqueue"
	nodeProgram func() (string, error)
}

func newDrivers(ctx context.Context, e *env) *drivers {
	all := &drivers{e: e, running: make(map[string]*driver)}
	all.hasPython = sync.OnceValue(func() bool {
		err := runQuietly(ctx, python(), "-c", "import asyncpg, django.tasks, psycopg, psycopg_pool")
		if err != nil {
			fmt.Fprintf(os.Stderr, "bench: Python and Django are left out; set PGQUEUE_TEST_PYTHON, or run bench/interfaces: %v\n", err)
		}
		return err == nil
	})
	all.pgqueuer = sync.OnceValue(func() string {
		interpreter, err := installPgqueuer(ctx)
		if err != nil {
			fmt.Fprintf(os.Stderr, "bench: pgqueuer is left out; set %s to a Python that has it, asyncpg and uvloop: %v\n", pgqueuerEnv, err)
			return ""
		}
		return interpreter
	})
	all.programs = sync.OnceValues(func() (string, error) {
		source, absErr := filepath.Abs("../clients/python/worker")
		folder, err := os.MkdirTemp("", "pgqueue-bench")
		if err = errors.Join(absErr, err); err != nil {
			return "", err
		}
		all.folders = append(all.folders, folder)
		return folder, errors.Join(os.Symlink(source, filepath.Join(folder, "pgqueue")),
			runQuietly(ctx, "go", "build", "-C", "..", "-o", filepath.Join(folder, "cli"), "./cmd/pgqueue"))
	})
	all.nodeProgram = sync.OnceValues(func() (string, error) {
		program, err := saveNodeProgram(nodeDriver)
		if err == nil {
			all.folders = append(all.folders, filepath.Dir(program))
		}
		return program, err
	})
	return all
}

// runQuietly runs a command, and puts its output in any error.
func runQuietly(ctx context.Context, name string, args ...string) error {
	if out, err := exec.CommandContext(ctx, name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}

// installPgqueuer returns a Python that has pgqueuer. It installs one in the user's cache directory, unless that was done before.
func installPgqueuer(ctx context.Context) (string, error) {
	if interpreter := os.Getenv(pgqueuerEnv); interpreter != "" {
		return interpreter, nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	folder := filepath.Join(cache, "pgqueue-bench", pgqueuerName+"-"+pgqueuerVersion)
	interpreter := filepath.Join(folder, "bin", "python")
	if runQuietly(ctx, interpreter, "-c", "import asyncpg, pgqueuer, uvloop") == nil {
		return interpreter, nil
	}
	if err := runQuietly(ctx, python(), "-m", "venv", "--clear", folder); err != nil {
		return "", err
	}
	return interpreter, runQuietly(ctx, interpreter, "-m", "pip", "install", "--quiet", "--retries", "0",
		pgqueuerName+"=="+pgqueuerVersion, "asyncpg", "uvloop")
}

// canRun reports whether this machine can run a driver. The first time, it prints why not.
func (all *drivers) canRun(name string) bool {
	switch name {
	case viaPython, viaAsyncPython, viaDjango, djangoKeeping:
		return all.hasPython()
	case pgqueuerName:
		return all.pgqueuer() != ""
	case viaNode, graphileModule:
		return all.e.node()
	}
	return true
}

// get returns a table's driver, which it starts on first use. It stops the drivers of other tables.
func (all *drivers) get(ctx context.Context, table, name string) (d *driver, err error) {
	if table != all.table {
		if err := all.stop(); err != nil {
			return nil, err
		}
		all.table = table
	}
	if d := all.running[name]; d != nil {
		return d, nil
	}
	d = &driver{e: all.e, census: pgqueueCensus}
	s := pgqueueSystem()
	s.tables = usedTables
	switch name {
	case riverTunedName:
		s, d.census = riverTunedSystem(), riverCensus
	case graphileModule:
		s, d.census = graphileSystem(), graphileCensus
	case pgqueuerName:
		install := func(context.Context, *pgx.Conn) error { return nil } // its driver does that
		s, d.census = system{name: name, install: install, tables: named("pgqueuer", "pgqueuer_log", "pgqueuer_statistics")}, pgqueuerCensus
	}
	if d.instance, err = all.e.instance(ctx, s, " through "+name); err != nil {
		return nil, err
	}
	if d.cmd, err = all.command(name, d.url); err != nil {
		return nil, err
	}
	if err := d.start(ctx); err != nil {
		return nil, err
	}
	all.running[name] = d
	return d, nil
}

// usedTables is like pgqueueTables, but leaves out the empty tables, because truncating them would take longer than most measurements.
func usedTables(ctx context.Context, conn *pgx.Conn) ([]string, error) {
	tables, err := pgqueueTables(ctx, conn)
	if err != nil {
		return nil, err
	}
	rows, _ := conn.Query(ctx, "select t from unnest($1::text[]) t where pg_relation_size(t) > 0 or t = 'pgqueue.task_live'", tables)
	return pgx.CollectRows(rows, pgx.RowTo[string]) // also returns the error of Query
}

func (all *drivers) command(name, url string) (cmd *exec.Cmd, err error) {
	folder, err := all.programs()
	if err != nil {
		return nil, err
	}
	var program string
	switch name {
	case viaPython, viaAsyncPython:
		cmd = exec.Command(python(), "drivers/python_driver.py")
	case viaDjango, djangoKeeping:
		cmd = exec.Command(python(), "drivers/django_driver.py")
	case pgqueuerName:
		cmd = exec.Command(all.pgqueuer(), "drivers/pgqueuer_driver.py")
	case viaNode, graphileModule:
		program, err = all.nodeProgram()
		cmd = exec.Command("node", program)
	default:
		program, err = os.Executable()
		cmd = exec.Command(program)
	}
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(), driverEnv+"="+name, "DATABASE_URL="+url, "PYTHONPATH="+folder, cliEnv+"="+filepath.Join(folder, "cli"))
	return cmd, err
}

func (all *drivers) stop() (err error) {
	for _, d := range all.running {
		err = errors.Join(err, d.stop())
	}
	clear(all.running)
	return err
}

func (all *drivers) close() error {
	err := all.stop()
	for _, folder := range all.folders {
		err = errors.Join(err, os.RemoveAll(folder))
	}
	return err
}
