package main

import (
	"os"
	"slices"
	"strings"
)

// withheldEnv is set for the shell commands of pgqueue work if the worker does not pass them its database URL. If such a command runs
// pgqueue without a URL, pgqueue must fail rather than use the development server, where the tasks that it enqueues would be lost.
const withheldEnv = "PGQUEUE_DATABASE_WITHHELD"

// commandEnvironment returns the environment for a worker's shell commands: the worker's own, without the database settings and the web
// UI's token. wanted, from --env, names variables to keep anyway. If it withholds the database URL, it sets withheldEnv.
func (a *app) commandEnvironment(wanted []string) []string {
	environment := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return confidential(name) && !slices.Contains(wanted, name)
	})
	if (a.databaseURL != "" || os.Getenv(databaseEnv) != "") && !slices.Contains(wanted, databaseEnv) {
		environment = append(environment, withheldEnv+"=1")
	}
	return environment
}

// confidential reports whether a variable holds a database address or credentials, or the web UI's token.
func confidential(name string) bool {
	return name == databaseEnv || name == tokenEnv || strings.HasPrefix(name, "PG") && !strings.HasPrefix(name, "PGQUEUE_")
}
