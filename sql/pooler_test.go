//go:build unix

package sql

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/conn"
	"github.com/pgqueue/pgqueue/internal/slow"
)

// mixedSetTracer fails the test for a message that PgDog refuses: one that has both SET or RESET and other statements.
type mixedSetTracer struct{ t *testing.T }

var (
	opaqueStart  = regexp.MustCompile(`--|'|\$[a-z_]*\$`)
	setStatement = regexp.MustCompile(`(?i)^(re)?set\s`)
)

// outsideQuotes returns text without its line comments and quoted strings.
func outsideQuotes(text string) string {
	at := opaqueStart.FindStringIndex(text)
	if at == nil {
		return text
	}
	end := strings.Replace(text[at[0]:at[1]], "--", "\n", 1)
	_, rest, _ := strings.Cut(text[at[1]:], end)
	return text[:at[0]] + " " + outsideQuotes(rest)
}

func (m mixedSetTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	isSet := map[bool]bool{}
	for statement := range strings.SplitSeq(outsideQuotes(data.SQL), ";") {
		if statement = strings.TrimSpace(statement); statement != "" {
			isSet[setStatement.MatchString(statement)] = true
		}
	}
	if len(isSet) > 1 {
		m.t.Errorf("this message mixes SET with other statements: %.300s", data.SQL)
	}
	return ctx
}

func (mixedSetTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestNoMessageMixesSetWithOtherStatements(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	db, err := conn.Connect(t.Context(), newDatabase(t).url(t), func(c *pgx.ConnConfig) { c.Tracer = mixedSetTracer{t} })
	check(err)
	defer func() { check(db.Close(t.Context())) }()
	unlock, err := lock(t.Context(), db, true, func(string) {})
	check(err)
	check(unlock())
	mustMigrate(t, db, mustLoad(t)[:4])
	mustMigrate(t, db, mustLoad(t))
	execute(t, db, "drop function pgqueue.enqueue_many")
	mustMigrate(t, db, mustLoad(t))
	_, err = Uninstall(t.Context(), db, func(string) {})
	check(err)
}

// The pooler hands out its sessions in turn, so two consecutive queries never get the same one.
func TestL31_DetectRotatingPooler(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	connect := s.pooler(t, 2)
	first, second := connect(), connect()
	for _, statement := range []string{"begin", "commit"} { // makes the pooler open both sessions
		execute(t, first, statement)
		execute(t, second, statement)
	}
	withSecond := func(_ context.Context, f func(*pgx.Conn) error) error { return f(second) }
	for db, want := range map[*pgx.Conn]bool{first: true, s.connect(t): false} {
		if pooled, shared, err := conn.DetectPooler(t.Context(), db, withSecond); err != nil || pooled != want || shared != want {
			t.Errorf("pooled is %t and shared is %t, want %t; the error is %v", pooled, shared, want, err)
		}
	}
}

func TestL31_DetectPoolerWithoutPlpgsql(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	s := newDatabase(t)
	connect := s.pooler(t, 1)
	first, second := connect(), connect()
	execute(t, s.as("postgres").connect(t), "revoke usage on language plpgsql from public")
	withSecond := func(_ context.Context, f func(*pgx.Conn) error) error { return f(second) }
	if _, shared, err := conn.DetectPooler(t.Context(), first, withSecond); err != nil || !shared {
		t.Errorf("shared is %t; the error is %v", shared, err)
	}
}
