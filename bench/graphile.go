package main

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	graphileModule  = "graphile-worker"
	graphileVersion = "0.18.1"
	// graphileTuned is the configuration that graphile-worker's authors use for their own benchmarks: the worker claims up to 500 jobs at a
	// time, and writes outcomes in batches.
	graphileTuned = `{"worker": {"localQueue": {"size": 500}, "completeJobBatchDelay": 0, "failJobBatchDelay": 0}}`
)

// graphileProgram is the script that runs graphile-worker, a Node library, as a worker or as a client for batch enqueues. Single enqueues
// call the library's SQL function from this process instead, because a round trip to the Node process would distort their cost.
//
//go:embed graphile.mjs
var graphileProgram []byte

func graphileSystem() system { return graphileWith(graphileModule, "{}") }

// graphileSQLSystem is like graphileSystem, but enqueues batches by calling graphile-worker's SQL function directly, which is faster than
// its Node client.
func graphileSQLSystem() system {
	s := graphileWith(graphileModule+", SQL", "{}")
	s.open = func(_ context.Context, pool *pgxpool.Pool) (queue, error) {
		return &graphileSQLQueue{&graphileQueue{pool: pool}}, nil
	}
	return s
}

func graphileTunedSystem() system { return graphileWith(graphileModule+", tuned", graphileTuned) }

func graphileWith(name, preset string) system {
	return system{
		name: name, module: graphileModule,
		install: func(_ context.Context, conn *pgx.Conn) error {
			cmd, err := nodeCommand(conn.Config().ConnString(), "graphile.mjs", "migrate")
			if err != nil {
				return err
			}
			return cmd.Run()
		},
		tables: named("graphile_worker._private_jobs"),
		open: func(_ context.Context, pool *pgxpool.Pool) (queue, error) {
			return &graphileQueue{pool, json.RawMessage(preset)}, nil
		},
	}
}

// installGraphile writes graphile.mjs to a folder in the user's cache directory, and installs graphile-worker there unless it is present.
func installGraphile(ctx context.Context) error {
	folder, err := graphileFolder()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(folder, "graphile.mjs"), graphileProgram, 0o644); err != nil {
		return err
	}
	// npm writes .package-lock.json last, so if that file exists, an earlier installation was completed.
	if _, err := os.Stat(filepath.Join(folder, "node_modules", ".package-lock.json")); err == nil {
		return nil
	}
	out, err := exec.CommandContext(ctx, "npm", "install", "--prefix", folder, "--no-audit", "--no-fund", graphileModule+"@"+graphileVersion).CombinedOutput()
	if err != nil {
		return fmt.Errorf("npm install %s: %w: %s", graphileModule, err, out)
	}
	return nil
}

func graphileFolder() (string, error) {
	cache, err := os.UserCacheDir()
	return filepath.Join(cache, "pgqueue-bench", graphileModule+"-"+graphileVersion), err
}

// nodeCommand returns a command, not yet started, that runs a program in graphile-worker's folder against the database at url.
func nodeCommand(url string, args ...string) (*exec.Cmd, error) {
	folder, err := graphileFolder()
	cmd := exec.Command("node", args...)
	cmd.Dir, cmd.Stderr = folder, os.Stderr
	cmd.Env = append(os.Environ(), "DATABASE_URL="+url) // not a command-line argument, because ps would show any password in the URL
	return cmd, err
}

type graphileQueue struct {
	pool   *pgxpool.Pool
	preset json.RawMessage
}

func (q *graphileQueue) enqueue(ctx context.Context, number int) (bool, error) {
	return graphileAddJob(ctx, q.pool.QueryRow, number)
}

func (q *graphileQueue) enqueueTx(ctx context.Context, tx pgx.Tx, number int) (bool, error) {
	return graphileAddJob(ctx, tx.QueryRow, number)
}

// graphileAddJob enqueues one job through SQL, and reports whether it is new. It sends only a key and a payload, because graphile-worker
// has no timeouts or metadata.
func graphileAddJob(ctx context.Context, queryRow func(context.Context, string, ...any) pgx.Row, number int) (created bool, err error) {
	payload, err := json.Marshal(newOrder(number))
	if err != nil {
		return false, err
	}
	err = queryRow(ctx, `select revision = 0 from graphile_worker.add_job(identifier => $1, payload => $2, job_key => $3)`,
		taskName, payload, newOrder(number).key()).Scan(&created)
	return created, err
}

type graphileJob struct {
	Identifier string `json:"identifier"`
	Payload    order  `json:"payload"`
	Key        string `json:"job_key,omitempty"`
}

// graphileAdd is the query that graphile-worker's client sends for a batch. Like that client's query, it returns all columns.
const graphileAdd = `select * from graphile_worker.add_jobs(array(select json_populate_recordset(null::graphile_worker.job_spec, $1::json)), false)`

func (q *graphileQueue) add(ctx context.Context, jobs []graphileJob) (created int, err error) {
	text, err := json.Marshal(jobs)
	if err != nil {
		return 0, err
	}
	rows, _ := q.pool.Query(ctx, graphileAdd, text) // ForEachRow returns the error
	defer rows.Close()
	columns := make([]any, len(rows.FieldDescriptions()))
	var revision int
	for i, field := range rows.FieldDescriptions() {
		if field.Name == "revision" {
			columns[i] = &revision
		}
	}
	_, err = pgx.ForEachRow(rows, columns, func() error {
		if revision == 0 {
			created++
		}
		return nil
	})
	return created, err
}

func (q *graphileQueue) enqueueMany(ctx context.Context, numbers []int) (int, error) {
	client, err := graphileClientOf(q.pool.Config().ConnString(), q.pool.Config().MaxConns)
	if err != nil {
		return 0, err
	}
	return client.enqueueMany(ctx, numbers)
}

type graphileSQLQueue struct{ *graphileQueue }

func (q *graphileSQLQueue) enqueueMany(ctx context.Context, numbers []int) (int, error) {
	jobs := make([]graphileJob, len(numbers))
	for i, n := range numbers {
		o := newOrder(n)
		jobs[i] = graphileJob{Identifier: taskName, Payload: o, Key: o.key()}
	}
	return q.add(ctx, jobs)
}

func (q *graphileQueue) enqueuePlain(ctx context.Context, number int) error {
	payload, err := json.Marshal(newOrder(number))
	if err != nil {
		return err
	}
	_, err = q.pool.Exec(ctx, `select * from graphile_worker.add_job(identifier => $1, payload => $2)`, taskName, payload)
	return err
}

func (q *graphileQueue) load(ctx context.Context, tasks int) error {
	return batches(tasks, func(from, to int) error {
		jobs := make([]graphileJob, 0, to-from)
		for n := from; n < to; n++ {
			jobs = append(jobs, graphileJob{Identifier: taskName, Payload: newOrder(n)})
		}
		_, err := q.add(ctx, jobs)
		return err
	})
}

func (q *graphileQueue) busy(ctx context.Context) (busy bool, err error) {
	err = q.pool.QueryRow(ctx, "select exists (select from graphile_worker._private_jobs)").Scan(&busy)
	return busy, err
}

func (q *graphileQueue) count(ctx context.Context) (counts, error) {
	c := counts{settled: noHistory}
	err := q.pool.QueryRow(ctx, "select count(*) from graphile_worker._private_jobs").Scan(&c.pending)
	return c, err
}

// work runs the worker in a Node process until ctx ends, and reads the lines that it prints. A line "N" means that N more handlers have
// started, so it calls config.handle N times. A line "#N" means that task number N has started, and goes to config.sample.
func (q *graphileQueue) work(ctx context.Context, config workConfig) error {
	settings := map[string]any{"concurrency": config.concurrency, "connections": workerConnections, "preset": q.preset}
	if config.sample != nil {
		settings["sampleEvery"] = config.sampleEvery
	}
	options, err := json.Marshal(settings)
	if err != nil {
		return err
	}
	cmd, err := nodeCommand(q.pool.Config().ConnString(), "graphile.mjs", "work", string(options))
	if err != nil {
		return err
	}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = in.Close() })() // the Node process stops when its stdin closes
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		text, sampled := strings.CutPrefix(lines.Text(), "#")
		n, err := strconv.Atoi(text)
		if err != nil {
			return errors.Join(fmt.Errorf("%s says %q", graphileModule, lines.Text()), cmd.Process.Kill(), cmd.Wait())
		}
		if sampled {
			config.sample(n)
			continue
		}
		for range n {
			config.handle()
		}
	}
	return errors.Join(lines.Err(), cmd.Wait())
}
