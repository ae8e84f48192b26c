// Package mutation introduces deliberate bugs into the queue's functions, one at a time, to verify that the tests detect them. It changes
// only the test databases, never a file.
package mutation

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
)

// Env is the environment variable that names the mutation for a test binary to apply to its databases.
const Env = "PGQUEUE_TEST_MUTATION"

// Edit replaces a fragment of a function's definition, as printed by pg_get_functiondef.
type Edit struct {
	Function string
	Old, New string
}

// Mutation is one deliberate bug.
type Mutation struct {
	Name  string
	Edits []Edit
	// Tests is a go test -run pattern for the tests that should detect it.
	Tests string
}

// FromEnv applies the mutation that the environment names, if any.
func FromEnv(ctx context.Context, conn *pgx.Conn) error {
	name := os.Getenv(Env)
	if name == "" {
		return nil
	}
	for _, m := range All {
		if m.Name == name {
			return m.Apply(ctx, conn)
		}
	}
	return fmt.Errorf("%s: there is no mutation %q", Env, name)
}

// ApplyError is the start of the error message when a mutation cannot be applied, for example because the text that it replaces is no
// longer in the function.
const ApplyError = "mutation not applied"

// Apply makes the edits in the database. Each fragment must occur exactly once in its function.
func (m Mutation) Apply(ctx context.Context, conn *pgx.Conn) error {
	definitions := map[string]string{}
	for _, edit := range m.Edits {
		text, read := definitions[edit.Function]
		if !read {
			err := conn.QueryRow(ctx, "select pg_get_functiondef(('pgqueue.' || $1)::regproc)", edit.Function).Scan(&text)
			if err != nil {
				return fmt.Errorf("%s: %s: %w", ApplyError, m.Name, err)
			}
		}
		if n := strings.Count(text, edit.Old); n != 1 {
			return fmt.Errorf("%s: %s: function %s has %q %d times, want once", ApplyError, m.Name, edit.Function, edit.Old, n)
		}
		definitions[edit.Function] = strings.Replace(text, edit.Old, edit.New, 1)
	}
	for _, text := range definitions {
		if _, err := conn.Exec(ctx, text); err != nil {
			return fmt.Errorf("%s: %s: %w", ApplyError, m.Name, err)
		}
	}
	return nil
}
