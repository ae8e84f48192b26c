package main

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"

	"github.com/pgqueue/pgqueue/sql/devserver"
)

const (
	databaseEnv  = "DATABASE_URL"
	namespaceEnv = "PGQUEUE_NAMESPACE"
	// taskEnv is set for the commands that pgqueue work runs.
	taskEnv = "PGQUEUE_TASK_ID"
)

// addressVariables are those of PostgreSQL's variables that select a database. The others, such as PGPASSWORD, only say how to connect.
var addressVariables = []string{"PGHOST", "PGPORT", "PGDATABASE", "PGUSER", "PGSERVICE"}

// withURL runs f with the URL of the database that the operator means. The URL is empty if PostgreSQL's variables select the database,
// because the driver reads them itself.
func (a *app) withURL(ctx context.Context, f func(url string) error) error {
	fromEnv, isSet := os.LookupEnv(databaseEnv)
	switch url := cmp.Or(a.databaseURL, fromEnv); {
	case url != "":
		return f(url)
	case isSet:
		return usagef("%s is empty", databaseEnv)
	case os.Getenv("PGHOSTADDR") != "": // the driver ignores it, and would reach another server than psql
		return usagef("PGHOSTADDR is not supported: use PGHOST instead, or set %s", databaseEnv)
	case slices.ContainsFunc(addressVariables, func(name string) bool { return os.Getenv(name) != "" }):
		return f("")
	case os.Getenv(taskEnv) != "": // the worker may use another database than the development server
		return usagef("commands run by pgqueue work do not inherit its database: start the worker with --env %s, or pass --database-url", databaseEnv)
	}
	url, dataDir, err := devserver.Running(ctx)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return usagef("no database: set %s or pass --database-url, because the development server cannot be used: %v", databaseEnv, err)
	case url == "":
		return usagef("no database: set %s or pass --database-url, or run pgqueue dev in another terminal", databaseEnv)
	}
	a.note("no --database-url and no DATABASE_URL: using the development server in " + dataDir)
	return f(url)
}

// trialURL returns the URL for a command that generates its own workload, or "" if the command must start a temporary server. Only an
// explicit URL sends such a workload to a real database.
func (a *app) trialURL() (string, error) {
	if url := cmp.Or(a.databaseURL, os.Getenv(databaseEnv)); url != "" {
		return url, nil
	}
	return "", unsetClientVariables()
}

// unsetClientVariables removes PostgreSQL's client variables from the environment, for a command that connects only to a server of its
// own. They are meant for another server, and some, such as PGOPTIONS, would apply in spite of the URL.
func unsetClientVariables() error {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); isPostgresVariable(name) && name != "PGBIN" {
			if err := os.Unsetenv(name); err != nil {
				return err
			}
		}
	}
	return nil
}

func isPostgresVariable(name string) bool {
	return strings.HasPrefix(name, "PG") && !strings.HasPrefix(name, "PGQUEUE_")
}

// defaultNamespace returns the namespace of a command without --namespace.
func defaultNamespace() string {
	if namespace, isSet := os.LookupEnv(namespaceEnv); isSet {
		return namespace
	}
	return "default"
}
