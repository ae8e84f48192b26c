package sql

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
)

//go:embed after
var afterFiles embed.FS

// afterStep is an index build or a data repair that runs after the upgrade has committed.
type afterStep struct {
	// Function is the name of a SQL function that exists in the database for as long as the step is unfinished. For a repair, it is also
	// the function that does the work.
	Function string
	// Index is the name of the index to build, or "" for a repair.
	Index string
	// Text is the part of the "create index" statement that starts at "on", or the body of the repair.
	Text string
}

var (
	afterName  = regexp.MustCompile(`^after/((\d{3})_[a-z0-9_]{1,50})\.sql$`)
	afterIndex = regexp.MustCompile(`(?ms)^create index concurrently (\w+)\s+(on .*);`)
)

// loadAfterSteps attaches each file in after/ to the migration with its number.
func loadAfterSteps(files fs.FS, loaded []migration) error {
	names, err := fs.Glob(files, "after/*.sql")
	if err != nil {
		return fmt.Errorf("list after/: %w", err)
	}
	for _, name := range names {
		match := afterName.FindStringSubmatch(name)
		if match == nil {
			return fmt.Errorf("%s: the name must match %s", name, afterName)
		}
		number, err := strconv.Atoi(match[2])
		if err != nil || number < 1 || number > len(loaded) {
			return fmt.Errorf("%s: there is no migration %s", name, match[2])
		}
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return fmt.Errorf("read step: %w", err)
		}
		s := afterStep{Function: "_after_" + match[1], Text: string(text)}
		if index := afterIndex.FindStringSubmatch(s.Text); index != nil {
			s.Index, s.Text = index[1], index[2]
		}
		loaded[number-1].after = append(loaded[number-1].after, s)
	}
	return nil
}

func afterSteps(loaded []migration) []afterStep {
	var steps []afterStep
	for _, m := range loaded {
		steps = append(steps, m.after...)
	}
	return steps
}

// stepNames lists steps by the names of their files.
func stepNames(steps []afterStep) string {
	names := make([]string, len(steps))
	for i, s := range steps {
		names[i] = strings.TrimPrefix(s.Function, "_after_")
	}
	return strings.Join(names, ", ")
}

// runAfterStep builds the step's index or runs its repair, and then drops s.Function to record that the step has finished.
func (m migrator) runAfterStep(ctx context.Context, s afterStep) error {
	if err := checkOwner(ctx, m.conn); err != nil {
		return err
	}
	run := m.repair
	if s.Index != "" {
		run = m.buildIndex
	}
	if err := run(ctx, s); err != nil {
		return err
	}
	return m.exec(ctx, "drop function pgqueue."+s.Function)
}

func (m migrator) buildIndex(ctx context.Context, s afterStep) error {
	if err := m.run(ctx, script{}, "announce wait"); err != nil {
		return err
	}
	return retryOnLockTimeout(ctx, m.conn, m.notify, func() error {
		// An interrupted build leaves an invalid index, so drop any index of this name first.
		if _, err := m.conn.Exec(ctx, "drop index concurrently if exists pgqueue."+s.Index); err != nil {
			return err
		}
		_, err := m.conn.Exec(ctx, "create index concurrently "+s.Index+" "+s.Text)
		return err
	})
}

func (m migrator) repair(ctx context.Context, s afterStep) error {
	var position *string
	for {
		var next *string
		err := m.commit(ctx, func(tx pgx.Tx) error {
			// This timeout is shorter than the default deadlock_timeout. So if the repair deadlocks with an application's call, the repair
			// fails and is retried, and the application's call succeeds.
			if _, err := tx.Exec(ctx, "set local lock_timeout = '500ms'"); err != nil {
				return err
			}
			return tx.QueryRow(ctx, "select pgqueue."+s.Function+"($1::text::jsonb)::text", position).Scan(&next)
		})
		if err != nil || next == nil {
			return err
		}
		position = next
	}
}
