package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	nodeName         = "pgqueue, Node"
	nodePrefetchName = nodeName + ", prefetch 20"
)

//go:embed node.mjs
var nodeProgram []byte

// nodeWorkload has the worker of the Node package and graphile-worker with its defaults run a backlog of tasks that do nothing.
func nodeWorkload() workload {
	return workload{"node", func(e *env) (groups []group) {
		for _, concurrency := range []int{1, 10, 100} {
			tasks := min(e.slowTasks, 2000*concurrency)
			g := group{Name: fmt.Sprintf("%d tasks, concurrency %d", tasks, concurrency), rounds: e.rounds}
			for _, s := range e.available([]system{nodeSystem(), nodePrefetchSystem(), graphileSystem()}) {
				// With keep, the time includes archiving, but not the wait until that job is due.
				cell := workCell{system: s, label: "node", tasks: tasks, mark: 1000, concurrency: concurrency, keep: true, vacuum: true}
				g.Variants = append(g.Variants, e.workVariant(s.name, cell))
			}
			groups = append(groups, g)
		}
		return groups
	}}
}

func nodeSystem() system { return nodeWith(nodeName, "{}") }

func nodePrefetchSystem() system { return nodeWith(nodePrefetchName, `{"prefetch": 20}`) }

func nodeWith(name, options string) system {
	s := pgqueueSystem()
	s.name = name
	s.open = func(ctx context.Context, pool *pgxpool.Pool) (queue, error) {
		q, err := openPgqueue(ctx, pool)
		return nodeQueue{q, []byte(options)}, err
	}
	return s
}

type nodeQueue struct {
	*pgqueueQueue

	options []byte
}

func (q nodeQueue) work(ctx context.Context, config workConfig) error {
	return withNodePackage(nodeProgram, func(program string) error {
		return workInNode(ctx, program, q.pool.Config().ConnString(), q.options, config)
	})
}

// withNodePackage saves a program beside a temporary copy of the Node package, and calls run with its path. The copy is below
// graphile-worker's folder, so that both use the same pg.
func withNodePackage(source []byte, run func(program string) error) (err error) {
	folder, err := graphileFolder()
	if err != nil {
		return err
	}
	if folder, err = os.MkdirTemp(folder, "pgqueue"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(folder)) }()
	program := filepath.Join(folder, "node.mjs")
	if err := errors.Join(
		os.CopyFS(filepath.Join(folder, "worker"), os.DirFS("../clients/node/worker")),
		os.WriteFile(filepath.Join(folder, "package.json"), []byte(`{"type": "module"}`), 0o644),
		os.WriteFile(program, source, 0o644),
	); err != nil {
		return fmt.Errorf("copy the Node package, which needs bench/ as the working directory: %w", err)
	}
	return run(program)
}
