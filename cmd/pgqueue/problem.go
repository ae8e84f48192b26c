package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/mattn/go-runewidth"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// The SQLSTATEs that get their own message or hint.
const (
	codeBadPassword = "28P01"
	codeNoDatabase  = "3D000"
	codeNoSchema    = "3F000"
	codeNoPrivilege = "42501"
	codeNoColumn    = "42703"
	codeNoFunction  = "42883"
	codeNoTable     = "42P01"
	codeRaised      = "P0001"
)

// problem is an error prepared for display, as text or JSON.
type problem struct {
	Code    string `json:"code,omitempty"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
}

// errSilent makes the command fail without a message, because the cause has already been printed.
var errSilent = errors.New("reported already")

// report writes the error on stderr and returns the exit code.
func (a *app) report(command string, err error) int {
	var usage usageError
	if !errors.As(err, &usage) && !a.argsValidated {
		usage = usageError{err.Error()} // The arguments have not passed validation yet, so the error is about the command line.
		err = usage
	}
	if !errors.Is(err, errSilent) {
		a.printError(err)
	}
	if usage.text == "" {
		return exitError
	}
	if !a.json {
		fmt.Fprintf(a.errOut, "Run '%s --help' for usage.\n", command)
	}
	return exitUsage
}

// functionSource matches the line that a migration's error has if a function failed to install.
var functionSource = regexp.MustCompile(`\nin functions/\S+\.sql`)

// printError prints an error to stderr, as text or JSON.
func (a *app) printError(err error) {
	p := explain(err)
	if source := functionSource.FindString(err.Error()); !strings.Contains(p.Message, source) {
		p.Message += source
	}
	if !a.json {
		a.printProblem(p)
		return
	}
	line, err := json.Marshal(map[string]problem{"error": p})
	if err != nil {
		panic(err) // strings always marshal
	}
	fmt.Fprintln(a.errOut, string(line))
}

// printProblem prints a message and its hint to stderr. On a terminal, it wraps the lines that are too long.
func (a *app) printProblem(p problem) {
	text := "Error: " + p.Message
	if p.Hint != "" {
		text += "\nHint:  " + p.Hint
	}
	const column = len("Error: ")
	width := terminalWidth(a.errOut)
	for line := range strings.SplitSeq(text, "\n") {
		if width > column && runewidth.StringWidth(line) > width {
			if strings.HasPrefix(line, "Error: ") || strings.HasPrefix(line, "Hint:  ") {
				line = line[:column] + wrap(line[column:], width, column)
			} else {
				line = wrap(line, width, 0)
			}
		}
		fmt.Fprintln(a.errOut, line)
	}
}

const migrateHint = "run: pgqueue migrate"

// explain turns an error into a message and a hint for the user.
func explain(err error) problem {
	var queue *pgqueue.Error
	var server *pgconn.PgError
	var connect *pgconn.ConnectError
	var aborted abortedFileError
	isServer := errors.As(err, &server)
	switch {
	case errors.As(err, &aborted):
		p := explain(aborted.err)
		p.Message = fmt.Sprintf("stopped at line %d: %s%s; before it %s", aborted.line, p.Message, aborted.doubt, aborted.summary)
		return p
	case errors.As(err, &queue):
		p := problem{Code: queue.Code, Message: queue.Message, Hint: commandHints.Replace(queue.Hint)}
		for _, h := range hints {
			if p.Hint == "" && errors.Is(err, h.kind) {
				p.Hint = h.text
			}
		}
		if fields := queue.DifferingFields(); len(fields) > 0 {
			p.Hint += " The requests differ in " + strings.Join(fields, ", ") + "."
		}
		if errors.Is(err, pgqueue.ErrInvalidWindow) {
			p.Message = strings.ReplaceAll(p.Message, "window_length", "window") // The SQL parameter window_length is called "window" in the CLI.
		}
		return p
	case errors.As(err, &connect):
		return explainConnect(connect, server)
	case errors.Is(err, context.Canceled):
		return problem{Message: "interrupted"}
	case isServer && (server.Code == codeNoSchema || server.Code == codeNoFunction || server.Code == codeNoTable || server.Code == codeNoColumn):
		return problem{Code: server.Code, Message: "this database has no pgqueue schema, or it is incomplete or outdated (" + server.Message + ")", Hint: migrateHint}
	case isServer && server.Code == codeNoPrivilege:
		hint := "This role lacks privileges on the queue. The schema owner or a superuser can grant them."
		return problem{Code: server.Code, Message: server.Message, Hint: cmp.Or(server.Hint, hint)}
	case isServer && server.Code == codeRaised: // pgqueue's own SQL raised the error, with a message written for users.
		return problem{Message: server.Message, Hint: commandHints.Replace(server.Hint)}
	case isServer:
		return problem{Code: server.Code, Message: "server error: " + server.Message, Hint: commandHints.Replace(server.Hint)}
	case errors.Is(err, pgqueue.ErrSchema):
		if message, outdated := strings.CutSuffix(err.Error(), ": run pgqueue migrate"); outdated {
			return problem{Message: strings.TrimPrefix(message, "pgqueue: "), Hint: migrateHint}
		}
	}
	return problem{Message: strings.TrimPrefix(err.Error(), "pgqueue: ")}
}

// withGrantHint names the SQL function that grants what a command needs, if err is about a missing privilege.
func withGrantHint(err error, grant string) error {
	var server *pgconn.PgError
	if errors.As(err, &server) && server.Code == codeNoPrivilege {
		server.Hint = "The schema owner can allow this with `select pgqueue." + grant + "('ROLE')`. With a grant for one namespace, pass --namespace."
	}
	return err
}

func explainConnect(err *pgconn.ConnectError, server *pgconn.PgError) problem {
	p := problem{Hint: "Check --database-url, DATABASE_URL or PGHOST, and that the server is running."}
	reason := err.Unwrap().Error()
	var network *net.OpError
	var name *net.DNSError
	switch {
	case server != nil:
		p.Code, reason = server.Code, server.Message
		switch server.Code {
		case codeNoDatabase:
			p.Hint = "Create the database first, for example with createdb."
		case codeBadPassword:
			p.Hint = "Check the password in the URL, PGPASSWORD or the password file (PGPASSFILE)."
		}
	case errors.As(err, &name):
		reason = "unknown host " + name.Name
	case errors.As(err, &network):
		reason = strings.TrimPrefix(network.Err.Error(), "connect: ")
	}
	p.Message = fmt.Sprintf("cannot connect to database %q at %s as user %q: %s", err.Config.Database, address(err.Config), err.Config.User, reason)
	return p
}

// address returns a server's host and port, or its socket directory.
func address(config *pgconn.Config) string {
	if strings.HasPrefix(config.Host, "/") {
		return config.Host
	}
	return net.JoinHostPort(config.Host, fmt.Sprint(config.Port))
}
