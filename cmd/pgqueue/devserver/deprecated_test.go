//go:build unix

package devserver

import (
	"context"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestStartsTheProgramsItFinds(t *testing.T) {
	slow.Test(t)
	programs, err := FindPrograms()
	if err != nil {
		t.Fatal(err)
	}
	server, err := StartTemporary(t.Context(), Options{Programs: programs, Settings: map[string]string{"cluster_name": "old"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Stop(context.WithoutCancel(t.Context())); err != nil {
			t.Error(err)
		}
	})
	conn, err := pgx.Connect(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	var name string
	if err := conn.QueryRow(t.Context(), "show cluster_name").Scan(&name); err != nil || name != "old" {
		t.Errorf("cluster_name is %q, %v", name, err)
	}
}

func TestMissingPrograms(t *testing.T) {
	t.Setenv("PGBIN", t.TempDir())
	_, err := FindPrograms()
	var missing *NotFoundError
	if !errors.As(err, &missing) || !missing.Is(ErrNoPrograms) { //nolint:staticcheck // the deprecated method is under test
		t.Errorf("got %v, want a NotFoundError", err)
	}
}
