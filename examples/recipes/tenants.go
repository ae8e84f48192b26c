package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/pgqueue"
)

type Import struct {
	Tenant int `json:"tenant"`
	File   int `json:"file"`
}

func tenantKey(i Import) string { return fmt.Sprintf("tenant:%d", i.Tenant) }

var importFile = pgqueue.Define("import_file", pgqueue.TaskOptions[Import]{
	FairnessKey:  tenantKey,
	ResourceKeys: func(i Import) []string { return []string{tenantKey(i)} },
})

func setUpImports(ctx context.Context, worker *pgqueue.Worker) error {
	pgqueue.Handle(worker, importFile, func(ctx context.Context, task *pgqueue.Task[Import]) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "insert into imported values ($1, $2)", task.Args.Tenant, task.Args.File); err != nil {
				return err
			}
			return task.CompleteTx(ctx, tx)
		})
	})
	return client.DeclareScope(ctx, pgqueue.ScopeOptions{Key: "tenant:*", Capacity: new(3)}) // for each tenant
}

// startImports enqueues 30 imports for tenant 1, followed by one for tenant 2.
func startImports(ctx context.Context) error {
	var imports []Import
	for file := range 30 {
		imports = append(imports, Import{Tenant: 1, File: file})
	}
	_, err := importFile.EnqueueMany(ctx, client, append(imports, Import{Tenant: 2}))
	return err
}
