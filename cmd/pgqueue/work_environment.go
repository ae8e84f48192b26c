package main

import (
	"os"
	"slices"
	"strings"
)

// withheldEnv names an environment variable that "pgqueue work" sets for its shell commands when it does not pass them its database URL. If
// such a command runs pgqueue without a URL, the variable makes pgqueue fail instead of falling back to the local development server. Tasks
// enqueued on that server would never reach the worker's database.
const withheldEnv = "PGQUEUE_DATABASE_WITHHELD"

// commandEnvironment returns the environment for a worker's shell commands. This is the worker's own environment without the database
// settings and the web UI's token. The variables named in wanted (from --env) are always kept. If the worker has a database URL and does
// not pass it on, the result also sets withheldEnv.
func (a *app) commandEnvironment(wanted []string) []string {
	environment := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return confidential(name) && !slices.Contains(wanted, name)
	})
	if a.givenURL() != "" && !slices.Contains(wanted, databaseEnv) {
		environment = append(environment, withheldEnv+"=1")
	}
	return environment
}

// confidential reports whether an environment variable may hold a database address, credentials or the web UI's token. This includes all
// PostgreSQL client settings, such as PGHOST and PGPASSWORD, which it recognizes by their prefix.
func confidential(name string) bool {
	return name == databaseEnv || name == tokenEnv || strings.HasPrefix(name, "PG") && !strings.HasPrefix(name, "PGQUEUE_")
}
