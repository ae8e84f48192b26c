package integration_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/pgqueue/pgqueue/gen"
	"github.com/pgqueue/pgqueue/integration/pgtest"
	"github.com/pgqueue/pgqueue/internal/slow"
	"github.com/pgqueue/pgqueue/internal/testserver"
	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/sql"
	"github.com/pgqueue/pgqueue/sql/devserver"
)

// requireLocalBinaries skips the test if this run targets a container image or a pooler. It is for tests that start their own server from
// the local PostgreSQL binaries, and so would only repeat the result of a default run.
func requireLocalBinaries(t *testing.T) {
	t.Helper()
	if os.Getenv(pgtest.ImageEnv) != "" || os.Getenv(pgtest.PoolerURLEnv) != "" {
		t.Skip("does not depend on the server that the other tests have")
	}
}

// startOwnServer starts a dedicated server with the schema installed. It always uses the local binaries.
func startOwnServer(t *testing.T, settings map[string]string) (*devserver.Server, *pgx.Conn) {
	t.Helper()
	requireLocalBinaries(t)
	server, err := devserver.StartTemporary(t.Context(), testserver.Options(settings))
	if err != nil {
		t.Fatalf("the test needs PostgreSQL's programs on this machine, besides what serves the other tests: %v", err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		if err := server.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	conn := connectPlain(t, server.URL)
	if err := sql.Migrate(t.Context(), conn); err != nil {
		t.Fatal(err)
	}
	return server, conn
}

// A standby rejects every enqueue. It could detect a duplicate without writing, but the answer might be based on stale rows. The test
// always starts its own server from the local PostgreSQL binaries, because it must restart that server as a standby.
func TestStandby(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	server, conn := startOwnServer(t, nil)
	held, fresh := request{TaskName: "send", ActiveKey: ptr("k")}, request{TaskName: "send", ActiveKey: ptr("new")}
	id := wantCreated(t, enqueue(t, conn, held))
	becomeStandby(t, server, conn)

	pool, err := pgxpool.New(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	if _, err := pgqueue.NewClient(t.Context(), pool, pgqueue.Config{}); !errors.Is(err, pgqueue.ErrStandby) {
		t.Errorf("NewClient: %v, want ErrStandby", err)
	}
	if err := sql.Migrate(t.Context(), connectPlain(t, server.URL)); err == nil || !strings.Contains(err.Error(), "standby") {
		t.Errorf("Migrate: %v, want a word on the standby", err)
	}
	if err := runScript(t, connectPlain(t, server.URL)); err == nil || !strings.Contains(err.Error(), "standby") {
		t.Errorf("the script for psql: %v, want a word on the standby", err)
	}

	for name, r := range map[string]request{"duplicate": held, "new": fresh} {
		_, err := gen.EnqueueUnique(t.Context(), pool, r)
		wantError(t, err, "25006")
		_, err = gen.TryEnqueueUnique(t.Context(), pool, gen.TryEnqueueUniqueParams(r))
		wantError(t, err, "25006")
		_, err = gen.Enqueue(t.Context(), pool, gen.EnqueueParams(r))
		wantError(t, err, "25006")
		_, err = gen.EnqueueMany(t.Context(), pool, gen.EnqueueManyParams{Items: []byte(`[{"task_name": "send", "active_key": "` + *r.ActiveKey + `"}]`)})
		if failed := wantError(t, err, "25006"); !strings.Contains(failed.Message, "recovery") {
			t.Errorf("%s: the message is %q", name, failed.Message)
		}
	}
	// Reads are allowed.
	found, err := gen.GetTask(t.Context(), pool, gen.GetTaskParams{TaskID: id})
	if err != nil || len(found) != 1 || found[0].Status != gen.TaskStatusReady {
		t.Errorf("get_task: %s, %v", show(found), err)
	}
	holder, err := gen.PendingHolder(t.Context(), pool, gen.PendingHolderParams{TaskName: "send", ActiveKey: "k"})
	if err != nil || len(holder) != 1 || *holder[0].TaskID != id {
		t.Errorf("pending_holder: %s, %v", show(holder), err)
	}
}

func becomeStandby(t *testing.T, server *devserver.Server, conn *pgx.Conn) {
	t.Helper()
	data := value[string](t, conn, "select current_setting('data_directory')")
	if err := conn.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := server.Halt(t.Context(), devserver.Fast); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(data, "standby.signal"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := server.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
}
