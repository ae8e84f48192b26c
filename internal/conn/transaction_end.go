package conn

// This file keeps a handler from ending the transaction that it is lent. The server fails any commit but the worker's. It cannot refuse a
// rollback, after which writes would commit by themselves, so lentTx refuses that before it is sent.

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/pgqueue/pgqueue/gen"
)

var (
	// ErrTxEnded is returned if a handler has tried to end its transaction. None of its writes have committed.
	ErrTxEnded = errors.New(mustNotEnd + ": remove the commit or rollback, or use a savepoint")
	// ErrTxEscaped is returned if a handler has ended its transaction in a way that could not be refused.
	ErrTxEscaped = errors.New("its function has ended the transaction; remove that commit or rollback, because pgqueue commits the " +
		"transaction together with the step. A retry would repeat any writes that were committed")
)

const (
	mustNotEnd = "a handler must not end the transaction of its task"
	// HoldQuery makes every commit fail until ReleaseQuery has run, because a commit runs the query of each held cursor that is still open.
	HoldQuery = "declare pgqueue_open cursor with hold for select pg_catalog.current_setting('" + mustNotEnd + "')" //sql:connection
	// ReleaseQuery fails in any other transaction than the one that has run HoldQuery.
	ReleaseQuery = "close pgqueue_open"

	codeActiveTransaction = "25001"
	codeNoCursor          = "34000"
)

// NeedsFirstQuery reports whether a handler has run SET TRANSACTION, which PostgreSQL allows only before a transaction's first query. It
// must then run again without ours.
func NeedsFirstQuery(err error) bool { return sqlState(err) == codeActiveTransaction }

// LendSQL runs a handler's function f and then save in one transaction. Unless first is empty, it begins with that query and HoldQuery.
// f gets the *sql.Tx itself, so only the server can refuse its statements.
func LendSQL(ctx context.Context, pool *sql.DB, first string, f, save func(gen.DB) error) error {
	return TransactSQL(ctx, pool, sql.TxOptions{}, func(tx gen.DB) error {
		release := "" // even this fails after Commit or Rollback
		if first != "" {
			if _, err := tx.Exec(ctx, first+"; "+HoldQuery); err != nil {
				return err
			}
			release = ReleaseQuery
		}
		failure := f(tx)
		_, err := tx.Exec(ctx, release)
		done := errors.Is(err, sql.ErrTxDone) && ctx.Err() == nil // database/sql also ends a transaction when its context ends
		switch {
		case done && first != "":
			return withFailure(ErrTxEnded, failure)
		case done || sqlState(err) == codeNoCursor:
			return afterUnseenEnd(failure)
		case failure != nil:
			return failure
		case err != nil:
			return err
		}
		return save(tx)
	})
}

// afterUnseenEnd returns the error for a handler whose transaction has turned out to be over. Its later writes have committed by
// themselves, unless it has given up at the commit that the server refused.
func afterUnseenEnd(failure error) error {
	if server := ServerError(failure); server != nil && strings.Contains(server.Message, mustNotEnd) {
		return ErrTxEnded
	}
	return withFailure(ErrTxEscaped, failure)
}

// withFailure only quotes the handler's error, which must not decide what happens to the task.
func withFailure(err, failure error) error {
	if failure == nil || errors.Is(failure, err) {
		return err
	}
	return fmt.Errorf("%w (it returned: %s)", err, failure.Error())
}

// These match SQL in lower case.
var (
	sqlOpening = regexp.MustCompile(`--|/\*|['"]|\$(?:[a-z_[:^ascii:]][\w[:^ascii:]]*)?\$|e'|[a-z_[:^ascii:]][\w$[:^ascii:]]*`)
	sqlMarks   = map[string]*regexp.Regexp{
		"--": regexp.MustCompile(`[\n\r]`), "/*": regexp.MustCompile(`/\*|\*/`), "e'": regexp.MustCompile(`(?s)\\.|''|'`),
	}
	atomicBody    = regexp.MustCompile(`(?s)\bbegin\s+atomic\b.*?;\s*end\b`)
	endingCommand = regexp.MustCompile(`^\s*(commit|end|abort|rollback|prepare\s+transaction)\b`)
	toSavepoint   = regexp.MustCompile(`^\s*rollback\s+((work|transaction)\s+)?to\b`)
)

// endsTransaction reports whether text ends a transaction block, which only a top-level statement can do.
func endsTransaction(text string) bool {
	text = strings.ToLower(text)
	if strings.Contains(text, ";") || strings.Contains(text, "--") || strings.Contains(text, "/*") {
		text = atomicBody.ReplaceAllString(codeOf(text), " ")
	}
	for statement := range strings.SplitSeq(text, ";") {
		if endingCommand.MatchString(statement) && !toSavepoint.MatchString(statement) {
			return true
		}
	}
	return false
}

// codeOf replaces comments, strings and quoted names with spaces.
func codeOf(text string) string {
	var code strings.Builder
	for found := sqlOpening.FindStringIndex(text); found != nil; found = sqlOpening.FindStringIndex(text) {
		before, opening, rest := text[:found[0]], text[found[0]:found[1]], text[found[1]:]
		code.WriteString(before)
		switch {
		case sqlMarks[opening] != nil:
			text, opening = afterMarks(rest, sqlMarks[opening]), " "
		case strings.ContainsAny(opening[:1], `'"$`):
			_, text, _ = strings.Cut(rest, opening)
			opening = " "
		default: // a name, which may contain $ or end in e
			text = rest
		}
		code.WriteString(opening)
	}
	return code.String() + text
}

// afterMarks returns what follows the comment or string whose content begins text.
func afterMarks(text string, marks *regexp.Regexp) string {
	for depth := 1; depth > 0; {
		found := marks.FindStringIndex(text)
		if found == nil {
			return ""
		}
		if mark := text[found[0]:found[1]]; mark == "/*" {
			depth++
		} else if mark == "*/" || len(mark) == 1 {
			depth--
		}
		text = text[found[1]:]
	}
	return text
}
